//! The work of passing an address's live data on to its receivers.
//!
//! This work has rates of its own, so that a class that loads a level keeps its hands moving, and
//! a busy stream delays no confirmed change. It never leads to a debt that closes connections,
//! because other players decide how many receivers there are.

use synced_protocol::rate_limit::RateLimit;

use crate::config::{NETWORK_DATA_WORK, NETWORK_PRESENCE_WORK};

pub(super) const LIMITS: [RateLimit; 2] = [NETWORK_PRESENCE_WORK, NETWORK_DATA_WORK];

/// A kind of work. Among the kinds that share a rate, later ones stop first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Relay {
    Voice,
    Trackers,
    /// Reading and storing live values.
    StoredValues,
    /// Sending values again that were lost. The receiver pays.
    RepeatedValues,
    Messages,
    /// Sending values to their receivers, which can wait without any loss.
    SentValues,
    /// Sending the values of a node that has entered a view. The receiver pays, because it can
    /// cause that at will.
    ShownValues,
}

impl Relay {
    /// The index into [`LIMITS`].
    pub(super) const fn rate(self) -> usize {
        match self {
            Self::Voice | Self::Trackers => 0,
            _ => 1,
        }
    }

    /// The part of the burst that is left to the earlier kinds.
    pub(super) const fn reserve(self) -> usize {
        let percent = match self {
            Self::Voice | Self::StoredValues => 0,
            Self::Trackers | Self::RepeatedValues => 10,
            Self::Messages => 20,
            Self::SentValues => 70,
            Self::ShownValues => 85,
        };
        LIMITS[self.rate()].burst as usize * percent / 100
    }
}
