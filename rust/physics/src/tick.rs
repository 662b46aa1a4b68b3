//! The inputs of one physics tick.

use glam::Vec3;
use synced_protocol::{
    id::{LogIndex, PlayerId},
    time::Micros,
};

use crate::{
    contacts::{Contact, Contacts, Party},
    engine::EngineBody,
    flight::{Appointment, Surroundings},
    ownership::NodeOwnership,
};

/// What all bodies have in common in one tick.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tick {
    pub(crate) now: Micros,
    pub(crate) session_time: Micros,
    /// The session time at which the tick really runs. The two times above are smoothed.
    pub(crate) ran_at: Micros,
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

/// What lies ahead of a fast body.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Outlook {
    /// Whether no other player can take the body over.
    pub(crate) is_reserved: bool,
    /// Whether it can hit the body of a player, who may dodge.
    pub(crate) is_threat: bool,
    /// The change of its velocity that makes up for the motion of that player, in m/s.
    pub(crate) lead: Option<Vec3>,
    /// Its meeting with another body, and the seconds until that is due on this screen.
    pub(crate) meeting: Option<(Appointment, f32)>,
}

/// What one body works with in one tick.
pub(crate) struct Step<'a> {
    pub(crate) tick: &'a Tick,
    pub(crate) engine: &'a mut dyn EngineBody,
    pub(crate) ownership: &'a NodeOwnership,
    pub(crate) contacts: Contacts<'a>,
    pub(crate) surroundings: &'a Surroundings,
    /// The body's playout time if another player moves it, in session time.
    pub(crate) shown_at: Micros,
    pub(crate) outlook: Outlook,
}

impl Step<'_> {
    /// Whether the body has hit a collider of this player, or its body in a meeting that it leads.
    pub(crate) fn is_touched(&self) -> bool {
        let partner = self
            .outlook
            .meeting
            .filter(|(meeting, _)| meeting.leader == self.tick.me)
            .map(|(meeting, _)| meeting.partner);
        self.contacts.0.iter().any(|contact| match *contact {
            Contact::Collision(object, party) => party == Party::Me || Some(object) == partner,
            _ => false,
        })
    }
}
