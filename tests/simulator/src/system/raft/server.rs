//! A server with Raft, the replicated list, and replies to players.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use synced_consensus::{Consensus, PeerLane, RaftEvent, RaftOutput, TargetMembers};
use synced_protocol::{
    id::LogIndex,
    link::{CloseCode, ConnectionId, Event, Logic, Output},
    peer::{PeerAddress, PeerEvent, PeerLogic, PeerOutput, RequestId},
    store::MemberAddress,
    time::Micros,
};

use super::{
    messages::{PlayerRequest, ServerReply},
    state::{Append, ListState},
};
use crate::system::{AdminRequest, GROUP, Op, ServerBoot};

/// The largest padding of an entry, in bytes.
const PADDING_MAX: u64 = 512;

/// A server.
#[derive(Debug)]
pub struct RaftServer {
    consensus: Consensus,
    state: ListState,
    applied: LogIndex,
    leads: bool,
    /// The players by connection, after their `Hello`.
    players: BTreeMap<ConnectionId, u64>,
    outputs: VecDeque<Output>,
    peer_outputs: VecDeque<PeerOutput>,
}

impl RaftServer {
    /// Starts with the contents of the disk.
    ///
    /// # Errors
    /// Returns an error if Raft cannot start.
    pub fn new(boot: ServerBoot) -> Result<Self, String> {
        let consensus = Consensus::new(boot.consensus, boot.now, boot.groups)
            .map_err(|error| error.to_string())?;
        let mut server = Self {
            consensus,
            state: ListState::default(),
            applied: LogIndex::ZERO,
            leads: false,
            players: BTreeMap::new(),
            outputs: VecDeque::new(),
            peer_outputs: VecDeque::new(),
        };
        server.handle_raft_events();
        Ok(server)
    }

    pub(super) const fn consensus(&self) -> &Consensus {
        &self.consensus
    }

    pub(super) const fn applied(&self) -> LogIndex {
        self.applied
    }

    pub(super) const fn digest(&self) -> u64 {
        self.state.digest()
    }

    pub(super) fn begin_stop(&mut self) {
        // The transfer fails if there is no successor.
        let _ = self.consensus.transfer(GROUP, None);
    }

    fn reply(&mut self, connection: ConnectionId, reply: ServerReply) {
        let bytes = reply.encode();
        self.outputs.push_back(Output::Frame { connection, bytes });
    }

    fn handle_request(&mut self, now: Micros, connection: ConnectionId, bytes: &[u8]) {
        match PlayerRequest::decode(bytes) {
            Some(PlayerRequest::Hello { player }) if self.serves(now) => {
                // A new connection of a player replaces its old one.
                self.players.retain(|_, other| *other != player);
                self.players.insert(connection, player);
                let (index, last_seq) = (self.applied.0, self.state.last_seq(player));
                self.reply(connection, ServerReply::Welcome { index, last_seq });
            }
            Some(PlayerRequest::Append { seq, op }) => self.append(connection, seq, Op(op)),
            _ => self.redirect(connection),
        }
    }

    fn serves(&self, now: Micros) -> bool {
        self.leads && self.consensus.holds_lease(GROUP, now)
    }

    fn append(&mut self, connection: ConnectionId, seq: u64, op: Op) {
        let Some(player) = self.players.get(&connection).copied() else {
            return self.redirect(connection);
        };
        let padding = usize::try_from(op.0 % PADDING_MAX).unwrap_or(0);
        let entry = Append { player, seq, op }.encode(padding);
        if self.consensus.propose(GROUP, entry).is_err() {
            self.redirect(connection);
        }
    }

    fn redirect(&mut self, connection: ConnectionId) {
        self.players.remove(&connection);
        self.reply(connection, ServerReply::NotLeader);
        let code = CloseCode::Done;
        self.outputs.push_back(Output::Close { connection, code });
    }

    fn handle_raft_events(&mut self) {
        while let Some((_, event)) = self.consensus.poll_event() {
            match event {
                RaftEvent::Committed { index, data, .. } => self.committed(index, &data),
                RaftEvent::Restored { parts, .. } => {
                    (self.applied, self.state) = decode_snapshot(&parts).unwrap_or_default();
                }
                RaftEvent::Leading { .. } => self.leads = true,
                RaftEvent::Following { .. } => {
                    self.leads = false;
                    for connection in std::mem::take(&mut self.players).into_keys() {
                        self.redirect(connection);
                    }
                }
                RaftEvent::MembersChanged(_) | RaftEvent::SnapshotOffered { .. } => {}
                RaftEvent::SnapshotWanted => {
                    let parts = encode_snapshot(self.applied, &self.state);
                    self.consensus.snapshot(GROUP, self.applied, parts);
                }
            }
        }
    }

    fn committed(&mut self, index: LogIndex, data: &[u8]) {
        self.applied = index;
        let Some(append) = Append::decode(data) else {
            return;
        };
        self.state.apply(append);
        let of_player = |(_, player): &(&ConnectionId, &u64)| **player == append.player;
        let connection = self.players.iter().find(of_player).map(|(id, _)| *id);
        if let Some(connection) = connection.filter(|_| self.leads) {
            let (index, seq) = (index.0, append.seq);
            self.reply(connection, ServerReply::Appended { index, seq });
        }
    }

    fn handle_admin_request(&mut self, request: RequestId, bytes: &[u8]) {
        let result = match serde_json::from_slice(bytes) {
            Ok(AdminRequest::Transfer) => self.consensus.transfer(GROUP, None).map(drop),
            Ok(AdminRequest::Add { servers }) => {
                let addresses = servers.into_iter().map(|server| MemberAddress {
                    peer: PeerAddress {
                        server: server.server,
                        address: server.peer,
                    },
                    players: server.players,
                });
                self.change_members(|members| members.extend(addresses))
            }
            Ok(AdminRequest::Remove { servers }) => self.change_members(|members| {
                members.retain(|address| !servers.contains(&address.peer.server));
            }),
            _ => return,
        };
        let answer = result.map_or_else(|error| error.to_string(), |()| String::new());
        let bytes = Bytes::from(answer);
        let respond = PeerOutput::Respond { request, bytes };
        self.peer_outputs.push_back(respond);
    }

    fn change_members(
        &mut self,
        change: impl FnOnce(&mut Vec<MemberAddress>),
    ) -> Result<(), synced_consensus::ChangeError> {
        let status = self.consensus.status(GROUP);
        let mut servers = status.map_or_else(Vec::new, |status| status.members.addresses);
        change(&mut servers);
        self.consensus
            .change_members(GROUP, TargetMembers::of_voters(servers))
    }

    fn take_raft_outputs(&mut self) {
        while let Some(output) = self.consensus.poll_output() {
            self.peer_outputs.push_back(match output {
                RaftOutput::Send {
                    to: server,
                    lane,
                    bytes,
                } => match lane {
                    PeerLane::Frame => PeerOutput::Frame { server, bytes },
                    PeerLane::Bulk => PeerOutput::Bulk { server, bytes },
                    PeerLane::Datagram => PeerOutput::Datagram { server, bytes },
                },
                RaftOutput::Store(write) => PeerOutput::Store(write),
                RaftOutput::Connect { peers } => PeerOutput::Connect { peers },
            });
        }
    }
}

/// A snapshot includes the index of the last command, because Raft's index of the snapshot may be
/// that of a later entry of its own, which differs between servers.
fn encode_snapshot(applied: LogIndex, state: &ListState) -> Vec<Bytes> {
    vec![applied.0.to_le_bytes().to_vec().into(), state.encode()]
}

fn decode_snapshot(parts: &[Bytes]) -> Option<(LogIndex, ListState)> {
    let [applied, state] = parts else {
        return None;
    };
    let applied = LogIndex(u64::from_le_bytes(*applied.first_chunk()?));
    Some((applied, ListState::decode(state)?))
}

impl Logic for RaftServer {
    fn handle(&mut self, now: Micros, event: Event) {
        match event {
            Event::Frame { connection, bytes } => self.handle_request(now, connection, &bytes),
            Event::Closed { connection, .. } => {
                self.players.remove(&connection);
            }
            Event::Woken => self.consensus.advance(now),
            Event::Connected { .. } | Event::Datagram { .. } | Event::Measured(_) => {}
        }
        self.handle_raft_events();
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        self.consensus.poll_deadline()
    }

    fn is_finished(&self) -> bool {
        false
    }
}

impl PeerLogic for RaftServer {
    fn handle_peer(&mut self, now: Micros, event: PeerEvent) {
        match event {
            PeerEvent::Up { server } => self.consensus.peer_up(now, server),
            PeerEvent::Down { server } => self.consensus.peer_down(now, server),
            PeerEvent::Frame { server, bytes }
            | PeerEvent::Bulk { server, bytes }
            | PeerEvent::Datagram { server, bytes } => {
                // Ignore the error: Raft counts the messages that it rejects, and only Raft
                // messages are sent here.
                let _ = self.consensus.receive(now, server, bytes);
            }
            PeerEvent::Request { request, bytes } => self.handle_admin_request(request, &bytes),
            PeerEvent::Loaded { .. } => {}
            PeerEvent::Stored { write } => self.consensus.stored(now, write),
            PeerEvent::StoreFailed { reason } => self.consensus.store_failed(now, reason),
        }
        self.handle_raft_events();
    }

    fn poll_peer_output(&mut self) -> Option<PeerOutput> {
        if self.peer_outputs.is_empty() {
            self.take_raft_outputs();
        }
        self.peer_outputs.pop_front()
    }
}
