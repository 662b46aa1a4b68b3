//! Hands the game a copy of the world, to save it.

use std::sync::mpsc::Sender;

use synced_world::World;

use super::{Phase, Session, WantedCopy};

impl Session {
    pub(super) fn want_world_copy(&mut self, receiver: Sender<World>) {
        let after = self.proposals.last_wire_seq();
        self.wanted_copy = Some(WantedCopy { after, receiver });
        self.send_world_copy();
    }

    /// Sends the copy once the earlier proposals are decided, or never will be.
    pub(super) fn send_world_copy(&mut self) {
        let has_ended = matches!(self.phase, Phase::Ended);
        let is_due =
            |wanted: &mut WantedCopy| has_ended || self.proposals.are_decided(wanted.after);
        if let Some(wanted) = self.wanted_copy.take_if(is_due)
            && let Some(world) = &self.replica
        {
            // The game may have stopped waiting.
            let _ = wanted.receiver.send(world.clone());
        }
    }
}
