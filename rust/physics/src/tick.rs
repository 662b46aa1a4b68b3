//! The inputs of one physics tick.

use synced_protocol::{
    id::{LogIndex, PlayerId},
    time::Micros,
};

use crate::{
    contacts::Contacts, engine::EngineBody, flight::Surroundings, ownership::NodeOwnership,
};

/// What all bodies have in common in one tick.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tick {
    pub(crate) now: Micros,
    pub(crate) session_time: Micros,
    pub(crate) length: Micros,
    /// The simulated time: less than `length` in slow motion, and zero while the game is paused.
    pub(crate) simulated: Micros,
    /// Whether resting bodies are put to sleep. They would wake each other if they took turns.
    pub(crate) puts_to_sleep: bool,
    pub(crate) me: PlayerId,
    /// The last log entry that was applied.
    pub(crate) log_index: LogIndex,
}

impl Tick {
    /// In slow motion, a round trip moves a body less, and its time is not that of the session.
    pub(crate) const fn is_real_time(&self) -> bool {
        self.simulated.0.abs_diff(self.length.0) < self.length.0 / 100
    }

    /// The age of a session time, in seconds.
    pub(crate) fn age_s(&self, stamp: Micros) -> f32 {
        self.session_time.since(stamp).as_secs_f64() as f32
    }
}

/// What one body works with in one tick.
pub(crate) struct Step<'a> {
    pub(crate) tick: &'a Tick,
    pub(crate) engine: &'a mut dyn EngineBody,
    pub(crate) ownership: &'a NodeOwnership,
    pub(crate) contacts: Contacts<'a>,
    pub(crate) surroundings: &'a Surroundings,
    /// The playout time of the player who moves the body, in session time.
    pub(crate) shown_at: Micros,
}
