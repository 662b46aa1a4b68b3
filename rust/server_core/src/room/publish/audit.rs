//! Sends players the digests of their views, so that each can prove that its world agrees.
//!
//! A digest travels in the stream of updates, so both sides compute it at the same log index.

use bytes::Bytes;
use synced_protocol::{
    control, link::ConnectionId, message::ServerMessage, sketch::Occasion, time::Micros,
};
use synced_world::World;

use crate::{
    config::AUDIT_INTERVAL,
    room::{
        io::{RoomIo, for_client},
        views::Views,
    },
};

/// The number of nodes and players that one step may visit, and the pause that follows.
const WORK_MAX: usize = 4_000;
const PAUSE: Micros = Micros::from_millis(10);

/// The audits of a room. A room without commits has none.
#[derive(Debug, Default)]
pub(crate) struct ViewAudits {
    next_at: Option<Micros>,
    /// The players that remain in the current audit, and the time of its next step.
    remaining: Vec<ConnectionId>,
    step_at: Micros,
}

impl ViewAudits {
    pub(crate) fn on_commit(&mut self, now: Micros, has_players: bool) {
        if has_players {
            self.next_at.get_or_insert(now + AUDIT_INTERVAL);
        }
    }

    pub(crate) const fn deadline(&self) -> Option<Micros> {
        if self.remaining.is_empty() {
            self.next_at
        } else {
            Some(self.step_at)
        }
    }

    pub(in crate::room) fn tick(&mut self, world: &World, views: &Views, io: &mut RoomIo<'_>) {
        if self.deadline().is_none_or(|at| io.now < at) {
            return;
        }
        if self.remaining.is_empty() {
            self.next_at = None;
            self.remaining
                .extend(io.gateway.connections().map(|(id, _)| id));
        }
        let mut work = 0;
        while work < WORK_MAX
            && let Some(id) = self.remaining.pop()
        {
            work += 1;
            if io.gateway.is_in_debt(io.now, id) {
                continue;
            }
            if let Some(frame) = for_client(io, id, |_| views.digest(id, world, &mut work))
                .and_then(|digest| digest_frame(digest, Occasion::Audit))
            {
                io.gateway.send(id, frame);
            }
        }
        // One view can exceed the limit many times over, which a longer pause pays for.
        self.step_at = io.now + Micros(PAUSE.0 * (work / WORK_MAX).max(1) as u64);
    }
}

pub(crate) fn digest_frame(digest: u64, occasion: Occasion) -> Option<Bytes> {
    control::encode(&ServerMessage::Digest { digest, occasion }).ok()
}
