//! The faults of a plan: what is injected, when, for how long, and where.

use serde::Deserialize;
use synced_protocol::time::Micros;

use super::validation::{DRIFT_PPM_MAX, PlanError, probability, within};

/// A fault that is injected repeatedly, or at given times.
#[derive(Debug, Clone)]
pub struct PlannedFault {
    /// The kind of fault.
    pub kind: FaultKind,
    /// The timing.
    pub timing: FaultTiming,
    /// Shortest and longest duration, in microseconds.
    pub duration_us: [u64; 2],
    /// The affected server.
    pub target: FaultTarget,
}

/// When a fault is injected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FaultTiming {
    /// At random, with this mean interval.
    Every(Micros),
    /// Regularly, with this interval.
    Each(Micros),
    /// At these times.
    At(Vec<Micros>),
}

/// The kinds of faults.
#[derive(Debug, Clone, PartialEq)]
pub enum FaultKind {
    /// A server crashes, and restarts after the duration.
    Crash(DataLoss),
    /// A server is paused, as by an overloaded or suspended machine.
    Stall,
    /// A network partition.
    Partition(PartitionShape),
    /// All packets from one server to another are delayed until the fault ends.
    Clog,
    /// The peers and players of a running server are told that its port is closed.
    FalseNotice,
    /// Additional packet loss on all paths.
    Loss(f64),
    /// Additional mean delay on all paths.
    Delay(Micros),
    /// A server's clock jumps ahead by 50 to 100 % of this amount. Small jumps accumulate, because
    /// session time follows the leader's clock. A server whose clock is off by more than
    /// `max_offset` at startup ignores all messages.
    ClockJump(Micros),
    /// A server's clock drifts by up to this many ppm.
    ClockDrift(u32),
    /// A server restarts with a wall clock that is wrong by days or years, in either direction.
    /// The clock is corrected after the duration.
    WrongClock,
    /// The same for all servers at once, as with a faulty time service.
    WrongClocks,
    /// A server's disk is full; the server restarts after the duration.
    DiskFull,
    /// Each sync of a server's disk takes this much longer.
    DiskSlow(Micros),
    /// An operator requests a leadership transfer.
    Transfer,

    /// An operator adds servers up to this number, and removes them after the duration.
    Grow(u16),
    /// All servers are stopped and restarted, one after another.
    RollingRestart,
    /// All servers are killed at once, and restart within the duration.
    RestartAll,
    /// An operator moves a room of the bank to random servers.
    MoveRoom,
    /// An operator closes a room of the bank, and creates another.
    CloseRoom,
    /// An operator carries out a procedure, unless another one is in progress.
    Procedure(Procedure),
    /// A player's connection is lost.
    PlayerDisconnect,
    /// A player crashes, and another one joins.
    PlayerCrash,
    /// A player's game is suspended for the duration. It announces that in half of the cases.
    PlayerSleep,
}

/// A task of the operator, with the accident that calls for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Procedure {
    /// All machines lose power and their unsynced writes, and the cluster is recovered.
    Recover,
    /// All processes are killed, and the cluster is recovered without need. Nothing may be lost.
    ForcedRecover,
    /// Most of a room's disks are lost, and the dead rooms are recovered in the running cluster.
    RecoverRooms,
    /// The running service is backed up.
    Backup,
    /// All servers are replaced by the last backup. If there is none, one is taken first.
    Restore,
    /// A server gets an empty disk, if the servers' status allows that.
    ReplaceDisk,
    /// All servers restart with the next version of the game, or with the previous one again.
    Release,
    /// The next step of an upgrade from the baseline, if the cluster is healthy. The servers are
    /// upgraded one at a time, taken back, upgraded again, and finalized.
    Upgrade,
}

impl FaultKind {
    pub(super) const fn needs_rooms(&self) -> bool {
        matches!(
            self,
            Self::MoveRoom
                | Self::CloseRoom
                | Self::Procedure(_)
                | Self::Partition(PartitionShape::Room)
        )
    }

    /// Returns the name under which the report counts this fault.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Crash(_) => "crash attempts",
            Self::Stall => "stalls",
            Self::Partition(_) => "partitions",
            Self::Clog => "clogged paths",
            Self::FalseNotice => "false notices",
            Self::Loss(_) => "loss periods",
            Self::Delay(_) => "delay periods",
            Self::ClockJump(_) => "clock jumps",
            Self::ClockDrift(_) => "clock drifts",
            Self::WrongClock => "starts with a wrong clock",
            Self::WrongClocks => "starts of all servers with wrong clocks",
            Self::DiskFull => "full disks",
            Self::DiskSlow(_) => "slow disks",
            Self::Transfer => "leadership transfers",

            Self::Grow(_) => "cluster expansions",
            Self::RollingRestart => "rolling restarts",
            Self::RestartAll => "restarts of all servers",
            Self::MoveRoom => "room moves",
            Self::CloseRoom => "room closures",
            Self::Procedure(_) => "calls for a procedure",
            Self::PlayerDisconnect => "player disconnects",
            Self::PlayerCrash => "player crashes",
            Self::PlayerSleep => "player sleeps",
        }
    }
}

/// The data that a crash destroys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DataLoss {
    /// The process is killed. Data that the operating system has received survives.
    Nothing,
    /// A power failure, which loses unsynced writes.
    Power,
    /// The disk is lost, and the server restarts with an empty one.
    Disk,
    /// The store finds a corrupt record when it is opened.
    Record,
}

/// The shape of a network partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PartitionShape {
    /// Two groups without any path between them.
    Halves,
    /// One server without any path to and from the others.
    Isolate,
    /// One server that can receive but not send.
    OneWay,
    /// One server that alternates between isolated and reachable.
    Flapping,
    /// All servers are isolated, so no leader can be elected.
    Alone,
    /// Two servers that cannot reach each other, but reach all other servers.
    Pair,
    /// The servers of one room of the bank, without any path to and from the others.
    Room,
}

/// The server that a fault affects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, Default)]
#[serde(rename_all = "kebab-case")]
pub enum FaultTarget {
    /// Any server.
    #[default]
    Any,
    /// The leader, or any server if there is no leader. In a bank, the leader of a random room.
    Leader,
}

/// A fault in the TOML file.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct FaultEntry {
    kind: FaultName,
    every_ms: Option<u64>,
    each_ms: Option<u64>,
    at_ms: Option<Vec<u64>>,
    lasts_ms: Option<[u64; 2]>,
    target: Option<FaultTarget>,
    loses: Option<DataLoss>,
    procedure: Option<Procedure>,
    shape: Option<PartitionShape>,
    probability: Option<f64>,
    by_us: Option<u64>,
    by_ppm: Option<u32>,
    servers: Option<u16>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum FaultName {
    Crash,
    Stall,
    Partition,
    Clog,
    FalseNotice,
    Loss,
    Delay,
    ClockJump,
    ClockDrift,
    WrongClock,
    WrongClocks,
    DiskFull,
    DiskSlow,
    Transfer,
    Grow,
    RollingRestart,
    RestartAll,
    MoveRoom,
    CloseRoom,
    Operator,
    PlayerDisconnect,
    PlayerCrash,
    PlayerSleep,
}

impl FaultName {
    const fn is_instant(self) -> bool {
        matches!(
            self,
            Self::ClockJump
                | Self::FalseNotice
                | Self::Transfer
                | Self::RollingRestart
                | Self::MoveRoom
                | Self::CloseRoom
                | Self::Operator
                | Self::PlayerDisconnect
                | Self::PlayerCrash
        )
    }

    const fn hits_one_server(self) -> bool {
        matches!(
            self,
            Self::Crash
                | Self::Stall
                | Self::Partition
                | Self::Clog
                | Self::FalseNotice
                | Self::ClockJump
                | Self::ClockDrift
                | Self::WrongClock
                | Self::DiskFull
                | Self::DiskSlow
        )
    }
}

impl FaultEntry {
    /// Validates the fault; `number` counts the faults in the file from 1.
    pub(super) fn check(mut self, number: usize) -> Result<PlannedFault, PlanError> {
        let numbered = |error: PlanError| PlanError::new(format!("fault {number}: {error}"));
        self.parse().map_err(numbered)
    }

    fn parse(&mut self) -> Result<PlannedFault, PlanError> {
        let kind = self.fault_kind()?;
        let fault = PlannedFault {
            kind,
            timing: self.timing()?,
            duration_us: self.duration()?,
            target: self.target()?,
        };
        self.check_unused()?;
        Ok(fault)
    }

    fn fault_kind(&mut self) -> Result<FaultKind, PlanError> {
        Ok(match self.kind {
            FaultName::Crash => FaultKind::Crash(self.loses.take().unwrap_or(DataLoss::Nothing)),
            FaultName::Stall => FaultKind::Stall,
            FaultName::Partition => FaultKind::Partition(require("shape", self.shape.take())?),
            FaultName::Clog => FaultKind::Clog,
            FaultName::FalseNotice => FaultKind::FalseNotice,
            FaultName::Loss => {
                let loss = require("probability", self.probability.take())?;
                probability("probability", loss)?;
                FaultKind::Loss(loss)
            }
            FaultName::Delay => FaultKind::Delay(self.by()?),
            FaultName::ClockJump => FaultKind::ClockJump(self.by()?),
            FaultName::ClockDrift => {
                let ppm = require("by_ppm", self.by_ppm.take())?;
                within("by_ppm", u64::from(ppm), 1, u64::from(DRIFT_PPM_MAX))?;
                FaultKind::ClockDrift(ppm)
            }
            FaultName::WrongClock => FaultKind::WrongClock,
            FaultName::WrongClocks => FaultKind::WrongClocks,
            FaultName::DiskFull => FaultKind::DiskFull,
            FaultName::DiskSlow => FaultKind::DiskSlow(self.by()?),
            FaultName::Transfer => FaultKind::Transfer,

            FaultName::Grow => FaultKind::Grow(self.target_servers()?),
            FaultName::RollingRestart => FaultKind::RollingRestart,
            FaultName::RestartAll => FaultKind::RestartAll,
            FaultName::MoveRoom => FaultKind::MoveRoom,
            FaultName::CloseRoom => FaultKind::CloseRoom,
            FaultName::Operator => {
                FaultKind::Procedure(require("procedure", self.procedure.take())?)
            }
            FaultName::PlayerDisconnect => FaultKind::PlayerDisconnect,
            FaultName::PlayerCrash => FaultKind::PlayerCrash,
            FaultName::PlayerSleep => FaultKind::PlayerSleep,
        })
    }

    fn by(&mut self) -> Result<Micros, PlanError> {
        let by = require("by_us", self.by_us.take())?;
        within("by_us", by, 1, 60_000_000)?;
        Ok(Micros(by))
    }

    fn target_servers(&mut self) -> Result<u16, PlanError> {
        let servers = require("servers", self.servers.take())?;
        within("servers", u64::from(servers), 3, 9)?;
        if servers.is_multiple_of(2) {
            return Err(PlanError::new("servers must be an odd number"));
        }
        Ok(servers)
    }

    fn timing(&mut self) -> Result<FaultTiming, PlanError> {
        let timing = (self.every_ms.take(), self.each_ms.take(), self.at_ms.take());
        match timing {
            (Some(every), None, None) => {
                within("every_ms", every, 1, 3_600_000)?;
                Ok(FaultTiming::Every(Micros::from_millis(every)))
            }
            (None, Some(each), None) => {
                within("each_ms", each, 1, 3_600_000)?;
                Ok(FaultTiming::Each(Micros::from_millis(each)))
            }
            (None, None, Some(at)) => Ok(FaultTiming::At(
                at.into_iter().map(Micros::from_millis).collect(),
            )),
            _ => Err(PlanError::new(
                "one of every_ms (at random), each_ms (regularly) and at_ms is required",
            )),
        }
    }

    fn duration(&mut self) -> Result<[u64; 2], PlanError> {
        if self.kind.is_instant() {
            return Ok([0, 0]);
        }
        let [min, max] = require("lasts_ms", self.lasts_ms.take())?;
        if min > max {
            return Err(PlanError::new("lasts_ms must be [minimum, maximum]"));
        }
        within("lasts_ms", max, 1, 600_000)?;
        Ok([min * 1_000, max * 1_000])
    }

    fn target(&mut self) -> Result<FaultTarget, PlanError> {
        if self.kind.hits_one_server() {
            return Ok(self.target.take().unwrap_or_default());
        }
        Ok(FaultTarget::Any)
    }

    fn check_unused(&self) -> Result<(), PlanError> {
        let values = [
            ("lasts_ms", self.lasts_ms.is_some()),
            ("target", self.target.is_some()),
            ("loses", self.loses.is_some()),
            ("procedure", self.procedure.is_some()),
            ("shape", self.shape.is_some()),
            ("probability", self.probability.is_some()),
            ("by_us", self.by_us.is_some()),
            ("by_ppm", self.by_ppm.is_some()),
            ("servers", self.servers.is_some()),
        ];
        match values.iter().find(|(_, is_set)| *is_set) {
            None => Ok(()),
            Some((name, _)) => Err(PlanError::new(format!(
                "{name} does not apply to this kind of fault"
            ))),
        }
    }
}

fn require<T>(name: &str, value: Option<T>) -> Result<T, PlanError> {
    value.ok_or_else(|| PlanError::new(format!("{name} is missing")))
}

#[cfg(test)]
mod tests {
    use super::super::FaultPlan;
    use super::*;

    fn parse(fault: &str) -> Result<PlannedFault, String> {
        let plan = FaultPlan::parse(&format!("[[fault]]\n{fault}"));
        plan.map(|mut plan| plan.faults.remove(0))
            .map_err(|error| error.to_string())
    }

    #[test]
    fn a_fault_has_a_kind_a_timing_a_duration_and_a_target() {
        let text = "kind = \"crash\"\nloses = \"power\"\nevery_ms = 5\nlasts_ms = [1, 2]\n\
            target = \"leader\"";
        let fault = parse(text).unwrap();
        assert_eq!(fault.kind, FaultKind::Crash(DataLoss::Power));
        assert_eq!(fault.timing, FaultTiming::Every(Micros(5_000)));
        assert_eq!(fault.duration_us, [1_000, 2_000]);
        assert_eq!(fault.target, FaultTarget::Leader);
    }

    #[test]
    fn an_invalid_fault_is_refused_with_its_number_and_the_reason() {
        let cases = [
            (
                "kind = \"crash\"\nlasts_ms = [1, 2]",
                "one of every_ms (at random), each_ms (regularly) and at_ms",
            ),
            ("kind = \"crash\"\nevery_ms = 5", "lasts_ms is missing"),
            (
                "kind = \"crash\"\nevery_ms = 5\nlasts_ms = [3, 2]",
                "must be [minimum, maximum]",
            ),
            (
                "kind = \"loss\"\nevery_ms = 5\nlasts_ms = [1, 2]",
                "probability is missing",
            ),
            (
                "kind = \"transfer\"\nevery_ms = 5\nlasts_ms = [1, 2]",
                "lasts_ms does not apply",
            ),
            (
                "kind = \"loss\"\nprobability = 0.1\nevery_ms = 5\nlasts_ms = [1, 2]\n\
                 target = \"any\"",
                "target does not apply",
            ),
            (
                "kind = \"grow\"\nservers = 6\nevery_ms = 5\nlasts_ms = [1, 2]",
                "an odd number",
            ),
            (
                "kind = \"clock-drift\"\nby_ppm = 900\nevery_ms = 5\nlasts_ms = [1, 2]",
                "between 1 and 500",
            ),
        ];
        for (text, expected) in cases {
            let error = parse(text).unwrap_err();
            assert!(
                error.starts_with("fault 1: ") && error.contains(expected),
                "{text}: {error}"
            );
        }
    }
}
