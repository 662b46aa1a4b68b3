//! Selects the entries of a body's list of contacts that begin something new.

use synced_protocol::time::Micros;

use crate::{
    body::Body,
    contacts::{Contact, Party},
    engine::ObjectId,
    thresholds::{CONTACT_PAUSE, WAKING_TICKS},
    tick::Step,
};

/// The beginning of a contact.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Onset {
    Touch,
    Hit(ObjectId),
    AreaEntry(ObjectId),
}

#[derive(Debug, Default)]
pub(crate) struct Onsets {
    colliders: Lasting,
    areas: Lasting,
    /// The remaining ticks in which a new collider is taken for the body's support.
    waking_ticks: u8,
}

/// The nodes that a body is in contact with, and the time since each was last listed.
#[derive(Debug, Default)]
struct Lasting(Vec<(ObjectId, Micros)>);

impl Lasting {
    /// Returns whether the contact is new.
    fn notice(&mut self, object: ObjectId) -> bool {
        let count = self.0.len();
        self.0.retain(|(known, _)| *known != object);
        self.0.push((object, Micros::ZERO));
        self.0.len() > count
    }

    fn keep_for_one_step(&mut self) {
        for (_, age) in &mut self.0 {
            *age = CONTACT_PAUSE - Micros(1);
        }
    }

    fn age(&mut self, step: Micros, lasts: impl Fn(ObjectId) -> bool) {
        self.0.retain_mut(|(object, age)| {
            let is_recent = *age < CONTACT_PAUSE;
            *age = if lasts(*object) {
                Micros::ZERO
            } else {
                *age + step
            };
            is_recent
        });
    }
}

impl Onsets {
    /// Lets the next entry into an area count as new.
    pub(crate) fn forget_area(&mut self, area: ObjectId) {
        self.areas.0.retain(|(known, _)| *known != area);
    }

    /// Passes the onsets of a tick to `found`. A touch by a collider follows the hits of its step.
    pub(crate) fn select(&mut self, body: &Body, step: &Step<'_>, mut found: impl FnMut(Onset)) {
        // Freezing or reparenting a body makes it enter its areas again.
        self.areas
            .age(step.tick.simulated, |area| step.engine.overlaps(area));
        if body.is_awake() {
            self.colliders.age(step.tick.simulated, |_| false);
        }
        let mut is_touched = false;
        for contact in step.contacts.0 {
            match *contact {
                Contact::Action(_) => found(Onset::Touch),
                Contact::AreaEntry(area) if self.areas.notice(area) => {
                    found(Onset::AreaEntry(area))
                }
                Contact::Collision(object, party) if self.colliders.notice(object) => match party {
                    Party::Me => is_touched = true,
                    // That player takes an unowned body over, and reports a touch.
                    Party::Player(_) if !step.ownership.is_claimed_by(step.tick.me) => {}
                    _ if self.waking_ticks > 0 => {}
                    _ => found(Onset::Hit(object)),
                },
                _ => {}
            }
        }
        if is_touched {
            found(Onset::Touch);
        }
        if body.is_awake() {
            self.waking_ticks = self.waking_ticks.saturating_sub(1);
        } else if !body.is_simulated() {
            // An engine lists a frozen body's old contacts until its next step.
            self.colliders.keep_for_one_step();
            self.waking_ticks = 0;
        } else if self.colliders.0.is_empty() {
            self.waking_ticks = WAKING_TICKS;
        }
    }
}
