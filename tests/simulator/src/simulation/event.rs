//! The events of a simulation, and the scheduler that delivers them in the order of virtual time.

use bytes::Bytes;
use synced_protocol::{
    link::{CloseCode, ConnectionId, Target},
    store::WriteId,
    time::Micros,
};
use synced_testbed::{ConnectionLane, Due, EventQueue};

/// The maximum number of servers in a run.
pub(super) const SERVERS_MAX: u16 = 9;
/// The host id of the first player.
pub(super) const PLAYERS_FROM: u16 = 16;

/// A simulated machine. A server's host id is its server id; players start at [`PLAYERS_FROM`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct HostId(pub(super) u16);

impl HostId {
    pub(super) const fn is_server(self) -> bool {
        self.0 < PLAYERS_FROM
    }

    pub(super) const fn index(self) -> usize {
        self.0 as usize
    }
}

/// One direction between two hosts: sender and receiver.
pub(super) type Path = (HostId, HostId);
/// One end of a connection: the connection's index, and the side (0 for the opening end, 1 for the
/// other).
pub(super) type End = (u32, usize);

/// An event with a `generation` is ignored if the host has restarted since the event was scheduled.
#[derive(Debug)]
pub(super) enum SimulatorEvent {
    Network(NetworkEvent),
    /// A disk has synced all writes up to `write`.
    Synced {
        host: HostId,
        generation: u32,
        write: WriteId,
    },
    /// A player joins, acts or leaves.
    Act {
        host: HostId,
        generation: u32,
    },
    /// The nemesis injects the fault with this index in the plan.
    StartFault(usize),
    Recover(Recovery),
    /// The operator compares the members with the desired members.
    CheckMembers,
}

#[derive(Debug)]
pub(super) enum NetworkEvent {
    Deliver(End, ConnectionLane, Bytes),
    /// The handshake is complete at this end.
    Connected(End),
    /// The connection has timed out at this end, or the other end has reset it.
    TimedOut(End),
    /// This end learns that the other end has closed the connection.
    Closed(End, CloseCode),
    /// The host that closed a player's connection has finished closing it.
    CloseDone {
        host: HostId,
        generation: u32,
        id: ConnectionId,
        code: CloseCode,
    },
    /// The path was blocked at the given time, and an idle timeout has passed since.
    PathIdle(Path, Micros),
    /// A server tries to connect to a peer, after this many failed attempts.
    Dial(Path, u32),
    Connect(ConnectAttempt),
}

/// A player's attempt to connect to a server.
#[derive(Debug)]
pub(super) struct ConnectAttempt {
    pub(super) host: HostId,
    pub(super) generation: u32,
    pub(super) id: ConnectionId,
    pub(super) to: Target,
    pub(super) deadline: Micros,
}

/// The end of a fault, or its next step.
#[derive(Debug, Clone)]
pub(super) enum Recovery {
    Restart(HostId),
    /// A stalled server continues.
    Resume(HostId),
    /// A server that has just voted crashes, and restarts soon.
    CrashVoter(HostId),
    Unblock(Vec<Path>),
    /// The paths are blocked and unblocked alternately, `left` more times.
    Flap {
        paths: Vec<Path>,
        is_blocked: bool,
        left: u32,
        period: Micros,
    },
    /// A clogged path clears by itself. This event only updates the failover measurement.
    Unclog,
    /// Packet loss falls by this many millionths.
    Loss(u32),
    /// The mean delay falls by this amount.
    Delay(Micros),
    Drift(HostId),
    DiskSlow(HostId),
    /// The servers that were added are removed.
    Shrink,
    /// The next step of a rolling restart: odd steps stop a server, and even steps restart it.
    RollingRestart(u16),
}

impl From<NetworkEvent> for SimulatorEvent {
    fn from(event: NetworkEvent) -> Self {
        Self::Network(event)
    }
}

impl From<Recovery> for SimulatorEvent {
    fn from(recovery: Recovery) -> Self {
        Self::Recover(recovery)
    }
}

/// Virtual time and pending events. Each host has one timer, with the host's index.
#[derive(Debug, Default)]
pub(super) struct Scheduler {
    queue: EventQueue<SimulatorEvent>,
    now: Micros,
}

impl Scheduler {
    pub(super) const fn now(&self) -> Micros {
        self.now
    }

    pub(super) fn at(&mut self, at: Micros, event: impl Into<SimulatorEvent>) {
        self.queue.schedule(at, event.into());
    }

    pub(super) fn after(&mut self, delay: Micros, event: impl Into<SimulatorEvent>) {
        self.at(self.now + delay, event);
    }

    pub(super) fn set_timer(&mut self, host: HostId, at: Option<Micros>) {
        self.queue.set_timer(host.index(), at);
    }

    /// Advances to the next event and returns it, or advances to `until` if none is due by then.
    pub(super) fn pop(&mut self, until: Micros) -> Option<Due<SimulatorEvent>> {
        let (at, due) = self.queue.pop(until).unzip();
        self.now = at.unwrap_or(until);
        due
    }
}
