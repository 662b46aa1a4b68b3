//! Decides when the replica must be repaired, and whether another patch is worth trying.

use synced_protocol::{
    message::ClientMessage,
    sketch::{Epsilon, Occasion},
};

#[derive(Debug, Default)]
pub(crate) struct Repairs {
    /// Whether this connection has asked for a repair that has not arrived yet.
    is_requested: bool,
    /// The number of patches since a digest last matched.
    rounds: u8,
    /// Whether patches have failed, so that the next world must be a snapshot.
    needs_snapshot: bool,
}

impl Repairs {
    pub(crate) const fn is_requested(&self) -> bool {
        self.is_requested
    }

    pub(crate) const fn accepts_patch(&self) -> bool {
        !self.needs_snapshot
    }

    /// Returns the request for a repair if the session resumes from a replica that is known to be
    /// wrong, or whose last patch has not been verified.
    pub(crate) fn on_welcomed(&mut self, is_resumed: bool) -> Option<ClientMessage> {
        let is_doubtful = std::mem::take(&mut self.is_requested) || self.rounds > 0;
        if is_resumed && is_doubtful {
            return Some(self.request(Occasion::Resume));
        }
        None
    }

    /// Records a patch with this setting, or a snapshot.
    pub(crate) fn on_transferred(&mut self, epsilon: Option<Epsilon>) {
        self.rounds = epsilon.map_or(0, |_| self.rounds.saturating_add(1));
        self.needs_snapshot = epsilon.is_some_and(|epsilon| self.rounds >= epsilon.rounds());
        self.is_requested = false;
    }

    /// Records that a patch could not be applied.
    pub(crate) const fn on_failed(&mut self) {
        self.needs_snapshot = true;
    }

    /// Handles a digest, and returns the request for a repair if one is needed.
    pub(crate) fn on_digest(&mut self, matches: bool, occasion: Occasion) -> Option<ClientMessage> {
        if self.is_requested {
            return None;
        }
        if matches {
            *self = Self::default();
            return None;
        }
        Some(self.request(occasion))
    }

    fn request(&mut self, occasion: Occasion) -> ClientMessage {
        self.is_requested = true;
        ClientMessage::Repair {
            occasion,
            has_world: self.accepts_patch(),
        }
    }
}
