//! This player's transactions between rooms, and the timestamp that orders its visits to rooms.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::ClientSeq,
    intent::{Abort, Outcome},
    message::Welcome,
    mutation::{Mutation, Rejection, Transaction},
};

use super::Session;
use crate::{event::SessionEvent, proposals::NeverSent};

impl Session {
    /// The latest timestamp of any commit, snapshot or decision, including those of earlier
    /// sessions. Pass it to the player's next session as [`seen`](crate::SessionConfig::seen).
    #[must_use]
    pub const fn seen(&self) -> HlcTimestamp {
        self.config.seen
    }

    pub(super) fn see(&mut self, hlc: HlcTimestamp) {
        self.config.seen = self.config.seen.max(hlc);
    }

    /// Makes no prediction, because the outcome depends on worlds that the client does not have.
    pub(super) fn propose_between_rooms(&mut self, seq: ClientSeq, mut transaction: Transaction) {
        // The game would not learn the outcome, or could keep the session from ending.
        if self.is_leaving() {
            return;
        }
        for step in &mut transaction.steps {
            if let Mutation::InRoom(first) = step {
                first.token = self.config.token.clone();
                break;
            }
        }
        if let Err(reason) = self.proposals.add(self.now, seq, transaction) {
            self.emit_aborted(seq, reason);
        }
    }

    pub(super) fn handle_decided(&mut self, wire_seq: ClientSeq, hlc: HlcTimestamp) {
        if let Some(seq) = self.expect_between_rooms(wire_seq)
            && self.proposals.mark_decision_reported()
        {
            self.see(hlc);
            self.emit(SessionEvent::Decided { seq, hlc });
        }
    }

    pub(super) fn handle_outcome(&mut self, wire_seq: ClientSeq, outcome: Outcome) {
        if self.expect_between_rooms(wire_seq).is_some()
            && let Ok(Some(pending)) = self.proposals.resolve(wire_seq)
        {
            self.emit_outcome(pending.seq, outcome);
        }
    }

    /// Aborts the transaction in flight if the log has passed it by. It was then rejected without a
    /// log entry, as happens above the rate limits, and the rejection was lost with the connection.
    pub(super) fn abort_if_skipped(&mut self, welcome: &Welcome) {
        if let Some(wire_seq) = self.proposals.between_rooms()
            && wire_seq <= welcome.last_seq
            && welcome.last_between_rooms != Some(wire_seq)
        {
            self.handle_rejected(wire_seq, Rejection::TooMany);
        }
    }

    pub(super) fn emit_aborted(&mut self, seq: ClientSeq, reason: Rejection) {
        self.emit_outcome(seq, Outcome::Aborted(Abort { part: None, reason }));
    }

    fn emit_outcome(&mut self, seq: ClientSeq, outcome: Outcome) {
        match outcome {
            Outcome::Committed { .. } => self.meter.counters.confirmed += 1,
            Outcome::Aborted(_) => self.meter.counters.rejected += 1,
        }
        let outcome = Box::new(outcome);
        self.emit(SessionEvent::Outcome { seq, outcome });
    }

    /// Returns the game's number for the transaction that a server's message is about. Returns
    /// `None` if it has ended, because servers repeat these messages.
    fn expect_between_rooms(&mut self, wire_seq: ClientSeq) -> Option<ClientSeq> {
        match self.proposals.find(wire_seq) {
            Ok(Some(pending)) if pending.is_between_rooms => return Some(pending.seq),
            Ok(None) => {}
            Ok(Some(_)) | Err(NeverSent) => self.protocol_error(),
        }
        None
    }
}
