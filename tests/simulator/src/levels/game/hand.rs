//! What a toolkit knows of its hold, from its own grab and the events alone.

use std::mem::take;

use synced_physics::HoldEvent;

#[derive(Debug, Default, Clone, Copy)]
pub(super) struct Hand {
    is_closed: bool,
    awaits_verdict: bool,
}

impl Hand {
    pub(super) const fn close(&mut self) {
        self.awaits_verdict |= !self.is_closed;
        self.is_closed = true;
    }

    /// Returns `false` for a second verdict on a grab, or a second end of it.
    pub(super) fn follow(&mut self, event: HoldEvent) -> bool {
        match event {
            HoldEvent::Granted => take(&mut self.awaits_verdict),
            HoldEvent::Denied(_) => take(&mut self.awaits_verdict) | take(&mut self.is_closed),
            HoldEvent::Lost => take(&mut self.is_closed),
            HoldEvent::Resumed => self.is_closed,
        }
    }

    /// Whether this is right once all proposals are decided.
    pub(super) const fn agrees(self, is_in_logged_hand: bool) -> bool {
        self.is_closed == is_in_logged_hand && !(self.is_closed && self.awaits_verdict)
    }
}
