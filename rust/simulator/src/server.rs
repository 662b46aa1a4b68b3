//! A simulated server: its logic, and the state of its driver, clock and disk.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{
    id::{LogIndex, ReplicaId, ServerId},
    link::{ConnectionId, Event},
    peer::{PeerAddress, PeerEvent},
    store::MemberAddress,
    time::Micros,
};

use synced_testbed::{SimulatedDisk, VirtualClock};

use crate::{event::HostId, system::SystemUnderTest};

/// The most servers in a run.
pub const SERVERS_MAX: usize = 9;

/// An input of a server.
#[derive(Debug)]
pub enum Incoming {
    /// From a peer, the disk or an operator.
    Peer(PeerEvent),
    /// From a player, or a timer.
    Player(Event),
}

/// The steps of an entry at the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CommitStep {
    /// The entry is in the leader's log.
    Appended,
    /// A quorum has stored the entry.
    Committed,
}

/// Where the leader crashes.
#[derive(Debug, Clone, Copy)]
pub struct CrashPoint {
    /// The entry.
    pub entry: LogIndex,
    /// The step after which it crashes.
    pub step: CommitStep,
    /// Whether it still sends what follows from this step.
    pub sends: bool,
}

/// A server across all of its restarts.
pub struct SimulatedServer<S: SystemUnderTest> {
    /// The host.
    pub host: HostId,
    /// The process; `None` while it is down.
    pub logic: Option<S::Server>,
    /// Counts its starts.
    pub generation: u32,
    /// Its current replica in the cluster.
    pub replica: ReplicaId,
    /// Its monotonic clock.
    pub clock: VirtualClock,
    /// The error of its wall clock, in microseconds.
    pub wall_error_us: i64,
    /// The sum of clock jumps since its start.
    pub jumped: Micros,
    /// The disk, which survives restarts.
    pub disk: SimulatedDisk,
    /// Additional time of a sync, injected as a fault.
    pub disk_delay: Micros,
    /// Whether the disk is syncing.
    pub is_syncing: bool,
    /// Inputs that arrived while it was stalled.
    pub inbox: VecDeque<Incoming>,
    /// The number of faults that stall it now.
    pub stalls: u32,
    /// The logic's deadline, in local time.
    pub wake: Option<Micros>,
    /// The peers that it wants connections to.
    pub wanted: Vec<ServerId>,
    /// Connections to peers, by server.
    pub peers: [Option<u32>; SERVERS_MAX + 1],
    /// Which peers it is trying to reach.
    pub is_dialing: [bool; SERVERS_MAX + 1],
    /// Connections of players.
    pub players: BTreeMap<ConnectionId, u32>,
    /// The last name given to a player's connection.
    pub last_name: u64,
    /// The last applied entry that was checked since its start.
    pub applied: LogIndex,
    /// Whether it also supports the next version of the peer protocol, as during a rolling upgrade.
    pub is_upgraded: bool,
    /// The last committed entry that was checked since its start.
    pub committed: LogIndex,
    /// Whether it has stored an entry of a new term since the last check.
    pub began_term: bool,
    /// Where it is going to crash as the leader.
    pub crash_point: Option<CrashPoint>,
    /// Whether a graceful stop was requested.
    pub is_stopping: bool,
    /// Whether it is to run, or to restart after a crash.
    pub is_wanted: bool,
}

impl<S: SystemUnderTest> SimulatedServer<S> {
    /// A server that has not started yet.
    #[must_use]
    pub fn new(id: ServerId, clock: VirtualClock, wall_error_us: i64, disk: SimulatedDisk) -> Self {
        Self {
            host: HostId(id.0),
            logic: None,
            generation: 0,
            replica: ReplicaId::new(id, 0),
            clock,
            wall_error_us,
            jumped: Micros::ZERO,
            disk,
            disk_delay: Micros::ZERO,
            is_syncing: false,
            inbox: VecDeque::new(),
            stalls: 0,
            wake: None,
            wanted: Vec::new(),
            peers: [None; SERVERS_MAX + 1],
            is_dialing: [false; SERVERS_MAX + 1],
            players: BTreeMap::new(),
            last_name: 0,
            applied: LogIndex::ZERO,
            is_upgraded: false,
            committed: LogIndex::ZERO,
            began_term: false,
            crash_point: None,
            is_stopping: false,
            is_wanted: false,
        }
    }

    /// The server's id.
    #[must_use]
    pub const fn id(&self) -> ServerId {
        ServerId(self.host.0)
    }

    /// Whether it runs and is not stalled.
    #[must_use]
    pub const fn is_awake(&self) -> bool {
        self.logic.is_some() && self.stalls == 0
    }

    /// Whether it wants a connection to this peer.
    #[must_use]
    pub fn wants(&self, other: HostId) -> bool {
        self.wanted.contains(&ServerId(other.0))
    }

    /// Ends the process; the disk is handled separately.
    pub fn end(&mut self) {
        self.logic = None;
        self.is_syncing = false;
        self.inbox.clear();
        self.stalls = 0;
        self.wake = None;
        self.wanted.clear();
        self.peers = [None; SERVERS_MAX + 1];
        self.is_dialing = [false; SERVERS_MAX + 1];
        self.players.clear();
        self.is_stopping = false;
        self.applied = LogIndex::ZERO;
        self.committed = LogIndex::ZERO;
        self.crash_point = None;
    }
}

/// The addresses of a simulated server.
#[must_use]
pub fn address(server: ServerId) -> MemberAddress {
    MemberAddress {
        peer: PeerAddress {
            server,
            address: format!("peer{}:1", server.0),
        },
        players: format!("play{}:1", server.0),
    }
}

/// The server with this address for players.
#[must_use]
pub fn server_at(address: &str) -> Option<HostId> {
    let number = address.strip_prefix("play")?.strip_suffix(":1")?;
    number.parse().ok().map(HostId)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_for_players_leads_to_the_server() {
        assert_eq!(server_at(&address(ServerId(12)).players), Some(HostId(12)));
        assert_eq!(server_at("elsewhere:1"), None);
    }
}
