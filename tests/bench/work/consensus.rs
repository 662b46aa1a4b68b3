//! Raft commits: from the proposal until every server knows that the entries are committed. Also
//! the pings between commits. The network and disks take no time.

use std::collections::VecDeque;

use bytes::Bytes;
use synced_consensus::{Consensus, RaftConfig, RaftEvent, RaftOutput};
use synced_protocol::{
    id::{GroupId, LogIndex, ReplicaId, ServerId},
    peer::PeerAddress,
    store::{MemberAddress, Members, StoredGroup},
    time::Micros,
};

use super::{
    benchmark::{Benchmark, BenchmarkVisitor},
    fixtures::opaque,
};

const GROUP: GroupId = GroupId(0);
/// Size of a typical mutation in the log.
const ENTRY_BYTES: usize = 128;
const ELECTION_TIMEOUT: Micros = Micros::from_secs(1);

pub(crate) fn visit(visitor: &mut impl BenchmarkVisitor) {
    for servers in [3, 5] {
        for entries in [1, 64] {
            visitor.visit(&format!("consensus/commit-{servers}/{entries}"), || {
                CommitEntries::new(servers, entries)
            });
        }
    }
    visitor.visit("consensus/pings-5", || Pings::new(5));
}

/// Runs a cluster without proposals for one round of pings.
struct Pings(CommitEntries);

impl Pings {
    fn new(servers: u16) -> Self {
        let mut pings = Self(CommitEntries::new(servers, 0));
        // The group quiesces after its election.
        (0..20).for_each(|_| pings.run(()));
        pings
    }
}

impl Benchmark for Pings {
    type Input = ();
    type Output = ();

    fn input(&mut self) {}

    fn run(&mut self, (): ()) {
        for _ in 0..2 {
            self.0.tick();
            self.0.deliver_all();
        }
    }
}

/// Commits entries that are proposed together.
struct CommitEntries {
    servers: Vec<RaftServer>,
    in_flight: VecDeque<PeerMessage>,
    now: Micros,
    leader: usize,
    entries: usize,
    proposed: u64,
}

struct RaftServer {
    consensus: Consensus,
    leads: bool,
    committed: u64,
    last: LogIndex,
}

struct PeerMessage {
    from: ServerId,
    to: ServerId,
    bytes: Bytes,
}

impl CommitEntries {
    fn new(servers: u16, entries: usize) -> Self {
        let ids: Vec<ServerId> = (1..=servers).map(ServerId).collect();
        let now = Micros::from_secs(1);
        let mut cluster = Self {
            servers: ids
                .iter()
                .map(|id| RaftServer::new(*id, &ids, now))
                .collect(),
            in_flight: VecDeque::new(),
            now,
            leader: 0,
            entries,
            proposed: 0,
        };
        cluster.elect();
        cluster
    }

    fn elect(&mut self) {
        let end = self.now + ELECTION_TIMEOUT;
        loop {
            self.deliver_all();
            if let Some(leader) = self.servers.iter().position(|server| server.leads) {
                self.leader = leader;
                return;
            }
            assert!(self.now < end, "nobody leads");
            self.tick();
        }
    }

    /// Advances the time by a tick.
    fn tick(&mut self) {
        self.now = self.now + Micros::from_millis(1);
        for server in &mut self.servers {
            server.consensus.advance(self.now);
        }
    }

    /// Delivers messages until none is left.
    fn deliver_all(&mut self) {
        loop {
            for server in &mut self.servers {
                server.poll(self.now, &mut self.in_flight);
            }
            if self.in_flight.is_empty() {
                return;
            }
            while let Some(PeerMessage { from, to, bytes }) = self.in_flight.pop_front() {
                let server = &mut self.servers[usize::from(to.0) - 1];
                server.consensus.receive(self.now, from, bytes).unwrap();
            }
        }
    }
}

impl Benchmark for CommitEntries {
    type Input = Vec<Bytes>;
    type Output = ();

    const IN_TURN: bool = true;

    /// Heartbeats are sent and answered between the rounds, so they are not measured.
    fn input(&mut self) -> Vec<Bytes> {
        self.tick();
        self.deliver_all();
        let proposed = self.proposed;
        self.proposed += self.entries as u64;
        let entry = |place| opaque(proposed + place, ENTRY_BYTES);
        (0..self.entries as u64).map(entry).collect()
    }

    fn run(&mut self, entries: Vec<Bytes>) {
        let leader = &mut self.servers[self.leader].consensus;
        for entry in entries {
            leader.propose(GROUP, entry).unwrap();
        }
        self.deliver_all();
        assert_eq!(self.servers[self.leader].committed, self.proposed);
    }
}

impl RaftServer {
    fn new(id: ServerId, servers: &[ServerId], now: Micros) -> Self {
        let config = RaftConfig::new(ReplicaId::new(id, 0));
        let mut consensus = Consensus::new(config, now, vec![initial_group(servers)]).unwrap();
        for other in servers.iter().filter(|other| **other != id) {
            consensus.peer_up(now, *other);
        }
        Self {
            consensus,
            leads: false,
            committed: 0,
            last: LogIndex::ZERO,
        }
    }

    fn poll(&mut self, now: Micros, in_flight: &mut VecDeque<PeerMessage>) {
        let from = self.consensus.config().replica.server();
        loop {
            if let Some((_, event)) = self.consensus.poll_event() {
                self.handle(event);
            } else if let Some(output) = self.consensus.poll_output() {
                match output {
                    RaftOutput::Send { to, bytes, .. } => {
                        in_flight.push_back(PeerMessage { from, to, bytes });
                    }
                    RaftOutput::Store(write) => self.consensus.stored(now, write.id),
                    RaftOutput::Connect { .. } => {}
                }
            } else {
                return;
            }
        }
    }

    fn handle(&mut self, event: RaftEvent) {
        match event {
            RaftEvent::Committed { index, .. } => {
                self.last = index;
                self.committed += 1;
            }
            RaftEvent::Leading { .. } => self.leads = true,
            RaftEvent::Following { .. } => self.leads = false,
            RaftEvent::SnapshotWanted => {
                let parts = vec![Bytes::from_static(b"all of it")];
                self.consensus.snapshot(GROUP, self.last, parts);
            }
            RaftEvent::Restored { .. }
            | RaftEvent::SnapshotOffered { .. }
            | RaftEvent::MembersChanged(_) => {}
        }
    }
}

/// The initial state of each server of a new cluster.
fn initial_group(servers: &[ServerId]) -> StoredGroup {
    let replica = |server: &ServerId| ReplicaId::new(*server, 0);
    let address = |server: &ServerId| MemberAddress {
        peer: PeerAddress {
            server: *server,
            address: format!("peer-{}:1", server.0),
        },
        players: format!("players-{}:2", server.0),
    };
    let members = Members {
        voters: servers.iter().map(replica).collect(),
        addresses: servers.iter().map(address).collect(),
        ..Members::default()
    };
    StoredGroup::new(GROUP, members)
}
