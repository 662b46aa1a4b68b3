//! Tells the server whether this player is away from the game.

use bytes::Bytes;
use synced_protocol::{control::encode, message::ClientMessage, time::Micros};

use crate::report::Report;

#[derive(Debug, Default)]
pub(crate) struct Presence(Report<bool>);

impl Presence {
    pub(crate) fn set_away(&mut self, is_away: bool) {
        // Servers assume presence.
        if is_away || self.0.current().is_some() {
            self.0.set(is_away, bool::eq);
        }
    }

    pub(crate) fn is_away(&self) -> bool {
        self.0.current() == Some(&true)
    }

    pub(crate) fn connected(&mut self) {
        self.0.connected();
    }

    pub(crate) fn poll_frame(&mut self, now: Micros) -> Option<Bytes> {
        encode(&ClientMessage::Away(self.0.poll(now)?)).ok()
    }

    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        self.0.poll_deadline()
    }
}
