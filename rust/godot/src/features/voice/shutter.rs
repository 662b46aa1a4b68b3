//! Keeps back the sound that was recorded before the player began to send it.
//!
//! Samples wait in the driver and for the end of a frame, so those that arrive after an unmute or a
//! key press can be older than that.

use synced_protocol::{time::Micros, voice::Scope};

#[derive(Debug, Default)]
pub(super) struct Shutter {
    /// Whom the player has been speaking to since the last frame, if to anyone.
    audience: Option<Scope>,
    /// The local time at which that began, until a later sample has arrived.
    opened_at: Option<Micros>,
}

impl Shutter {
    pub(super) const fn close(&mut self) {
        self.audience = None;
    }

    /// Returns how many of a frame's samples are too old for `audience`. `recorded_after` has a
    /// local time before which each sample cannot have been recorded.
    pub(super) fn count_stale(
        &mut self,
        now: Micros,
        audience: Option<Scope>,
        recorded_after: &[Micros],
    ) -> usize {
        if std::mem::replace(&mut self.audience, audience) != audience {
            self.opened_at = audience.map(|_| now);
        }
        let Some(opened_at) = self.opened_at else {
            return 0;
        };
        let first_new = recorded_after.iter().position(|time| *time >= opened_at);
        self.opened_at.take_if(|_| first_new.is_some());
        first_new.unwrap_or(recorded_after.len())
    }
}
