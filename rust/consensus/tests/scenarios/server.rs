//! A simulated server: Raft with a state machine for each group.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher},
    rc::Rc,
};

use bytes::Bytes;
use synced_consensus::{Consensus, PeerLane, RaftEvent, RaftOutput};
use synced_protocol::{
    id::{GroupId, LogIndex, ServerId, Term},
    limits::PART_BYTES,
    link::{Event, Logic, Output},
    peer::{PeerEvent, PeerLogic, PeerOutput},
    time::Micros,
};
use synced_testbed::address;

use crate::invariants::Invariants;

/// The highest id of a server.
const SERVERS_MAX: u16 = 7;

/// The state machine: it stores the entries themselves.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) struct AppliedEntries {
    pub(crate) entries: BTreeMap<u64, Bytes>,
}

impl AppliedEntries {
    pub(crate) fn last(&self) -> LogIndex {
        LogIndex(self.entries.keys().next_back().copied().unwrap_or_default())
    }

    pub(crate) fn parts(&self) -> Vec<Bytes> {
        let mut parts = vec![Vec::new()];
        for (index, data) in &self.entries {
            if parts.last().unwrap().len() + data.len() + 12 > PART_BYTES {
                parts.push(Vec::new());
            }
            let part = parts.last_mut().unwrap();
            part.extend_from_slice(&index.to_le_bytes());
            part.extend_from_slice(&u32::try_from(data.len()).unwrap().to_le_bytes());
            part.extend_from_slice(data);
        }
        parts.into_iter().map(Bytes::from).collect()
    }

    pub(crate) fn from_parts(parts: &[Bytes]) -> Self {
        let mut entries = BTreeMap::new();
        for part in parts {
            let mut rest = part.clone();
            while !rest.is_empty() {
                let index = u64::from_le_bytes(rest.split_to(8)[..].try_into().unwrap());
                let length = u32::from_le_bytes(rest.split_to(4)[..].try_into().unwrap());
                entries.insert(index, rest.split_to(usize::try_from(length).unwrap()));
            }
        }
        Self { entries }
    }
}

/// The last `Leading` or `Following` event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReportedRole {
    Leading(Term),
    Following(Term, Option<ServerId>),
}

/// State that all servers of a cluster share with the test.
#[derive(Debug, Default)]
pub(crate) struct Shared {
    pub(crate) invariants: Invariants,
    /// The number of messages sent, by lane.
    pub(crate) sent: BTreeMap<&'static str, u64>,
    pub(crate) bulk_bytes: usize,
    /// A hash of all messages, with their time, sender and receiver.
    pub(crate) transcript: u64,
    /// Whether frames are lost, duplicated and reordered like datagrams.
    pub(crate) loses_frames: bool,
    /// Whether snapshots have too many parts.
    pub(crate) has_oversized_snapshots: bool,
    /// Whether servers create an empty replica of an absent group that another server addresses.
    pub(crate) creates_wanted_groups: bool,
}

/// The process of a server.
pub(crate) struct TestServer {
    id: ServerId,
    now: Micros,
    consensus: Consensus,
    states: BTreeMap<GroupId, AppliedEntries>,
    roles: BTreeMap<GroupId, ReportedRole>,
    has_requested_peers: bool,
    shared: Rc<RefCell<Shared>>,
}

impl TestServer {
    pub(crate) fn new(
        id: ServerId,
        now: Micros,
        consensus: Consensus,
        groups: &[GroupId],
        shared: Rc<RefCell<Shared>>,
    ) -> Self {
        let states = groups
            .iter()
            .map(|group| (*group, AppliedEntries::default()))
            .collect();
        Self {
            id,
            now,
            consensus,
            states,
            roles: BTreeMap::new(),
            has_requested_peers: false,
            shared,
        }
    }

    pub(crate) const fn consensus(&self) -> &Consensus {
        &self.consensus
    }

    pub(crate) const fn consensus_mut(&mut self) -> &mut Consensus {
        &mut self.consensus
    }

    pub(crate) fn state(&self, group: GroupId) -> &AppliedEntries {
        &self.states[&group]
    }

    pub(crate) fn reported_role(&self, group: GroupId) -> Option<ReportedRole> {
        self.roles.get(&group).copied()
    }

    /// Checks that at most one of the servers holds the lease of each group.
    pub(crate) fn check_leases(servers: &[(ServerId, &Self, Micros)]) {
        let Some((_, first, _)) = servers.first() else {
            return;
        };
        for group in first.states.keys() {
            let holders = servers
                .iter()
                .filter(|(_, server, now)| server.consensus.holds_lease(*group, *now));
            let holders: Vec<_> = holders.map(|(id, ..)| *id).collect();
            first
                .shared
                .borrow_mut()
                .invariants
                .leases(*group, &holders);
        }
    }

    fn apply(&mut self, group: GroupId, event: RaftEvent) {
        let (id, state) = (self.id, self.states.entry(group).or_default());
        let shared = &mut *self.shared.borrow_mut();
        match event {
            RaftEvent::Committed { index, term, data } => {
                assert!(index > state.last(), "{id} applied {index} out of order");
                shared.invariants.commit(group, index, term, &data);
                state.entries.insert(index.0, data);
            }
            RaftEvent::Restored { index, parts } => {
                *state = AppliedEntries::from_parts(&parts);
                assert!(state.last() <= index);
                let log = &shared.invariants.committed;
                let is_committed = |(index, data): (&u64, &Bytes)| {
                    log.get(&(group, *index))
                        .is_some_and(|known| known.1 == *data)
                };
                assert!(
                    state.entries.iter().all(is_committed),
                    "{id} restored uncommitted entries"
                );
            }
            RaftEvent::Leading { term } => {
                shared.invariants.lead(group, term, id);
                self.roles.insert(group, ReportedRole::Leading(term));
            }
            RaftEvent::Following { term, leader } => {
                self.roles
                    .insert(group, ReportedRole::Following(term, leader));
            }
            RaftEvent::MembersChanged(_) | RaftEvent::SnapshotOffered { .. } => {}
            RaftEvent::SnapshotWanted => {
                let parts = if shared.has_oversized_snapshots {
                    vec![Bytes::new(); 5_000]
                } else {
                    state.parts()
                };
                self.consensus.snapshot(group, state.last(), parts);
            }
        }
    }

    fn send(&self, server: ServerId, lane: PeerLane, bytes: Bytes) -> PeerOutput {
        let shared = &mut *self.shared.borrow_mut();
        let name = match lane {
            PeerLane::Frame => "frames",
            PeerLane::Bulk => "bulk",
            PeerLane::Datagram => "datagrams",
        };
        *shared.sent.entry(name).or_default() += 1;
        if name == "bulk" {
            shared.bulk_bytes += bytes.len();
        }
        let mut hasher = DefaultHasher::new();
        (shared.transcript, self.now.0, self.id, server, &bytes).hash(&mut hasher);
        shared.transcript = hasher.finish();
        match lane {
            PeerLane::Frame if !shared.loses_frames => PeerOutput::Frame { server, bytes },
            PeerLane::Bulk if !shared.loses_frames => PeerOutput::Bulk { server, bytes },
            _ => PeerOutput::Datagram { server, bytes },
        }
    }
}

impl Logic for TestServer {
    fn handle(&mut self, now: Micros, _: Event) {
        self.now = now;
        self.consensus.advance(now);
    }

    fn poll_output(&mut self) -> Option<Output> {
        None
    }

    fn poll_deadline(&self) -> Option<Micros> {
        self.consensus.poll_deadline()
    }

    fn is_finished(&self) -> bool {
        false
    }
}

impl PeerLogic for TestServer {
    fn handle_peer(&mut self, now: Micros, event: PeerEvent) {
        self.now = now;
        match event {
            PeerEvent::Up { server } => {
                self.consensus.peer_down(now, server);
                self.consensus.peer_up(now, server);
            }
            PeerEvent::Down { server } => self.consensus.peer_down(now, server),
            PeerEvent::PortClosed { server } => self.consensus.peer_port_closed(now, server),
            PeerEvent::Frame { server, bytes }
            | PeerEvent::Bulk { server, bytes }
            | PeerEvent::Datagram { server, bytes } => {
                self.consensus.receive(now, server, bytes).unwrap()
            }
            PeerEvent::Stored { write } => self.consensus.stored(now, write),
            PeerEvent::Loaded { stored, .. } => {
                self.consensus.loaded(now, stored.unwrap()).unwrap()
            }
            PeerEvent::StoreFailed { reason } => self.consensus.store_failed(now, reason),
            PeerEvent::Request { .. } => {}
        }
    }

    fn poll_peer_output(&mut self) -> Option<PeerOutput> {
        // Connect all servers, so that non-members have the opportunity to disrupt the group.
        if !std::mem::replace(&mut self.has_requested_peers, true) {
            let peers = (1..=SERVERS_MAX)
                .map(|id| address(ServerId(id)).peer)
                .collect();
            return Some(PeerOutput::Connect { peers });
        }
        loop {
            while let Some((group, event)) = self.consensus.poll_event() {
                self.apply(group, event);
            }
            while let Some(group) = self.consensus.poll_wanted() {
                self.consensus.load_group(group);
                if self.shared.borrow().creates_wanted_groups {
                    self.consensus
                        .create_group(self.now, group, Vec::new())
                        .unwrap();
                }
            }
            match self.consensus.poll_output()? {
                RaftOutput::Send { to, lane, bytes } => return Some(self.send(to, lane, bytes)),
                RaftOutput::Store(write) => return Some(PeerOutput::Store(write)),
                RaftOutput::Connect { .. } => {}
            }
        }
    }
}
