//! [`Pace`]: how quickly a group must notice that its leader has failed.

use synced_protocol::time::Micros;

use crate::config::RaftConfig;

/// How quickly a group must notice that its leader has failed. A slower pace needs fewer messages.
/// Paces are ordered from fastest to slowest.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Pace {
    /// The leader makes contact every tick, or half as often while it gets prompt answers.
    #[default]
    Fast,
    /// Every 4 ticks. The group also leaves time for others, by limiting its rate of batches.
    Active,
    /// Every 20 ticks.
    Idle,
    /// Every 200 ticks. The leader's lease may lapse between contacts.
    Dormant,
}

impl Pace {
    /// The length of a tick at this pace.
    pub(crate) const fn tick(self, config: &RaftConfig) -> Micros {
        let factor = match self {
            Self::Fast => 1,
            Self::Active => 4,
            Self::Idle => 20,
            Self::Dormant => 200,
        };
        Micros(config.tick.0 * factor)
    }
}
