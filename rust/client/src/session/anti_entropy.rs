//! Receives a world after a welcome or as a repair, and compares the replica with the server's
//! view.

use synced_protocol::{
    link::ConnectionId,
    message::{ClientMessage, ServerMessage},
    sketch::{Occasion, SketchCells},
};
use synced_world::World;

use super::{Phase, Session};
use crate::world_transfer::{InvalidTransfer, Transferred};

impl Session {
    /// Offers a world from an earlier session in the same room, so that the join transfers only the
    /// differences. Call this before the session is driven.
    ///
    /// The game never sees the offered world. If it is outdated or belongs to another room, the
    /// join only costs more.
    pub fn offer_world(&mut self, world: World) {
        self.offered = Some(world);
    }

    /// Whether the session has asked for a repair of its world that has not arrived yet. Until
    /// then, it may hold outdated units that are no longer in its range.
    #[must_use]
    pub const fn awaits_repair(&self) -> bool {
        self.repairs.is_requested()
    }

    /// Whether a patch may take the place of the next snapshot.
    pub(super) fn has_world(&mut self) -> bool {
        self.repairs.accepts_patch()
            && (self.replica.is_some()
                || self.offered.is_some()
                || self.device.may_have(&self.room.request()))
    }

    /// Handles a frame while a world is expected.
    pub(super) fn handle_transfer(&mut self, connection: ConnectionId, message: ServerMessage) {
        if let Phase::Joining(joining) = &mut self.phase {
            joining.deadline = self.now + self.config.handshake_timeout;
        }
        let has_sketch = self.transfer.has_sketch();
        match self.continue_transfer(connection, message) {
            Ok(None) => {}
            Ok(Some(transferred)) => {
                self.offered = None;
                self.repairs.on_transferred(transferred.epsilon);
                match &mut self.phase {
                    Phase::Joining(joining)
                        if self.replica.is_none() && transferred.epsilon.is_some() =>
                    {
                        joining.unverified = Some(transferred)
                    }
                    _ => self.adopt_world(connection, transferred),
                }
            }
            Err(InvalidTransfer) => {
                if has_sketch {
                    self.repairs.on_failed();
                }
                self.protocol_error();
            }
        }
    }

    fn continue_transfer(
        &mut self,
        connection: ConnectionId,
        message: ServerMessage,
    ) -> Result<Option<Transferred>, InvalidTransfer> {
        let empty = World::new();
        let base = self
            .replica
            .as_ref()
            .or(self.offered.as_ref())
            .unwrap_or(&empty);
        match message {
            ServerMessage::Snapshot(part) => return self.transfer.add_part(part, base),
            ServerMessage::Patch(corrections) => {
                self.transfer.add_corrections(corrections, base)?
            }
            ServerMessage::SketchRequest(_) if self.replica.is_none() && self.offered.is_none() => {
                let nothing = SketchCells {
                    cells: Vec::new(),
                    counts: Vec::new(),
                };
                self.send_message(connection, &ClientMessage::Sketch(nothing));
            }
            ServerMessage::SketchRequest(request) => {
                for cells in self.transfer.answer(request, base)? {
                    self.send_message(connection, &ClientMessage::Sketch(cells));
                }
            }
            _ => return Err(InvalidTransfer),
        }
        Ok(None)
    }

    /// Completes a join from a cached world if its digest is right, and otherwise asks for another
    /// round that starts from the patched world.
    pub(super) fn verify_cached_join(
        &mut self,
        connection: ConnectionId,
        digest: u64,
        occasion: Occasion,
    ) {
        let Phase::Joining(joining) = &mut self.phase else {
            return;
        };
        let Some(transferred) = joining.unverified.take() else {
            // An audit may have been sent before the request for the next round arrived.
            if !self.repairs.is_requested() {
                self.protocol_error();
            }
            return;
        };
        match self
            .repairs
            .on_digest(transferred.world.digest() == digest, occasion)
        {
            None => self.adopt_world(connection, transferred),
            Some(request) => {
                self.offered = Some(transferred.world);
                self.send_message(connection, &request);
            }
        }
    }

    pub(super) fn check_view(&mut self, connection: ConnectionId, digest: u64, occasion: Occasion) {
        let matches = self
            .replica
            .as_ref()
            .is_some_and(|world| world.digest() == digest);
        if let Some(request) = self.repairs.on_digest(matches, occasion) {
            self.meter.counters.divergences += u64::from(occasion == Occasion::Audit);
            self.send_message(connection, &request);
        }
    }
}
