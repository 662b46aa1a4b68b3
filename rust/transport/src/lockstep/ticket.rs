//! What a process needs to know in order to take part.

use std::{fmt, str::FromStr};

use synced_protocol::time::Micros;

/// The environment variable that holds a process's [`Ticket`].
pub const TICKET_VARIABLE: &str = "SYNCED_NODE_LOCKSTEP";

/// How a game's frames follow each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Pace {
    /// The value of Godot's `--fixed-fps`, or zero for a process without frames.
    pub fixed_fps: u16,
    /// Whether the seed adds a headset's long frames and low frame rates.
    pub has_hitches: bool,
    /// Whether the seed also suspends the game now and then.
    pub has_sleeps: bool,
}

/// Admits one process to a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ticket {
    /// The TCP port of the coordinator. There is no host, because it is always on this machine.
    pub(super) port: u16,
    /// The virtual time since the Unix epoch at which the process starts.
    pub(super) started_at: Micros,
    /// Differs for each process of a run.
    pub seed: u64,
    /// The pace of the process's frames.
    pub pace: Pace,
}

impl fmt::Display for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (port, time, seed, pace) = (self.port, self.started_at.0, self.seed, self.pace);
        let (fps, hitches, sleeps) = (pace.fixed_fps, pace.has_hitches, pace.has_sleeps);
        write!(f, "{port},{time},{seed},{fps},{hitches},{sleeps}")
    }
}

impl FromStr for Ticket {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let [port, time, seed, fps, hitches, sleeps] = *Vec::from_iter(text.split(',')) else {
                return None;
            };
            Some(Self {
                port: port.parse().ok()?,
                started_at: Micros(time.parse().ok()?),
                seed: seed.parse().ok()?,
                pace: Pace {
                    fixed_fps: fps.parse().ok()?,
                    has_hitches: hitches.parse().ok()?,
                    has_sleeps: sleeps.parse().ok()?,
                },
            })
        };
        parse().ok_or_else(|| format!("{text:?} is no ticket of the test runner"))
    }
}
