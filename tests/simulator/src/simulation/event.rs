//! The events of a simulation.

use synced_protocol::{store::WriteId, time::Micros};
use synced_testbed::{HostId, Input, NetworkEvent, Path};

use crate::plan::Procedure;

/// The maximum number of servers in a run.
pub(super) const SERVERS_MAX: u16 = 9;

pub(super) type Scheduler = synced_testbed::Scheduler<SimulatorEvent>;

/// An event with a `generation` is ignored if the host has restarted since the event was scheduled.
#[derive(Debug)]
pub(super) enum SimulatorEvent {
    Network(NetworkEvent),
    /// A host learns that a server's port is closed.
    Notice(HostId, Input),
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
    /// A player's game runs again after a sleep.
    Wake {
        host: HostId,
        generation: u32,
    },
    /// The nemesis injects the fault with this index in the plan.
    StartFault(usize),
    Recover(Recovery),
    /// The operator compares the members with the desired members.
    CheckMembers,
    /// The operator takes the next step of a procedure.
    ContinueProcedure,
    /// The operator is asked for a procedure.
    BeginProcedure(Procedure),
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
    /// A wrong wall clock is corrected.
    WallClock(HostId),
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
