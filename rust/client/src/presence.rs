//! Tells the server whether this player is away from the game.

use bytes::Bytes;
use synced_protocol::{control::encode, message::ClientMessage, time::Micros};

/// The shortest time between two reports. Faster changes are merged, so that no script can exceed
/// the server's rate limit.
const REPORT_INTERVAL_MIN: Micros = Micros::from_millis(100);

#[derive(Debug, Default)]
pub(crate) struct Presence {
    /// `None` until the player is away for the first time, because servers assume presence.
    is_away: Option<bool>,
    /// The last report on the current connection.
    sent: Option<bool>,
    next_at: Micros,
}

impl Presence {
    pub(crate) const fn set_away(&mut self, is_away: bool) {
        if is_away || self.is_away.is_some() {
            self.is_away = Some(is_away);
        }
    }

    pub(crate) fn is_away(&self) -> bool {
        self.is_away == Some(true)
    }

    /// Handles a new connection. The last report may have been lost with the previous one.
    pub(crate) const fn connected(&mut self) {
        self.sent = None;
    }

    pub(crate) fn poll_frame(&mut self, now: Micros) -> Option<Bytes> {
        if self.poll_deadline()? > now {
            return None;
        }
        self.sent = self.is_away;
        self.next_at = now + REPORT_INTERVAL_MIN;
        encode(&ClientMessage::Away(self.is_away?)).ok()
    }

    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        (self.sent != self.is_away).then_some(self.next_at)
    }
}
