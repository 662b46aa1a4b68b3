//! The confirmed lane: sends proposals, and applies commits and rejections.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId},
    link::ConnectionId,
    mutation::{Rejection, Transaction},
    update::{Cause, Update},
};
use synced_world::Effect;

use super::{Session, prediction::Prediction};
use crate::{
    event::{CommitEnd, SessionEvent},
    proposals::{NeverSent, PendingProposal},
    replica::{self, UpdateParts},
};

impl Session {
    pub(super) fn send_proposals(&mut self, connection: ConnectionId) {
        while let Some(frame) = self.proposals.poll_frame(self.now) {
            let inspected = self
                .meter
                .inspector
                .as_mut()
                .map(|inspector| (inspector, frame.clone()));
            let frame = self.connections.shorten(connection, frame);
            if let Some((inspector, whole)) = inspected {
                inspector.proposal(&whole, frame.len());
            }
            self.send_frame(connection, frame);
        }
    }

    pub(super) fn send_interests(&mut self, connection: ConnectionId) {
        while let Some(frame) = self.interests.poll_frame(self.now) {
            self.send_frame(connection, frame);
        }
    }

    pub(super) fn emit_rejected(&mut self, seq: ClientSeq, reason: Rejection) {
        self.meter.counters.rejected += 1;
        self.emit(SessionEvent::Rejected { seq, reason });
    }

    pub(super) fn propose(&mut self, seq: ClientSeq, transaction: Transaction) {
        if transaction.is_between_rooms() {
            return self.propose_between_rooms(seq, transaction);
        }
        let predicted = self.predict(&transaction);
        if let Err(reason) = self.proposals.add(self.now, seq, transaction) {
            return self.emit_rejected(seq, reason);
        }
        match predicted {
            Some(Prediction::Rejected(reason)) => {
                self.proposals.mark_rejection_reported();
                self.emit_rejected(seq, reason);
            }
            Some(Prediction::Changed(decided)) => self.emit_predicted(seq, decided),
            None => {}
        }
    }

    /// Handles a rejection. Duplicates are ignored, because the server resends rejections after a
    /// reconnection.
    pub(super) fn handle_rejected(&mut self, wire_seq: ClientSeq, reason: Rejection) {
        match self.proposals.resolve(wire_seq) {
            Ok(Some(pending)) if pending.is_rejection_reported => {}
            Ok(Some(pending)) if pending.is_between_rooms => self.emit_aborted(pending.seq, reason),
            Ok(Some(pending)) => match pending.to_repeat(reason) {
                Some(despawn) => self.propose(pending.seq, despawn),
                None => self.emit_rejected(pending.seq, reason),
            },
            Ok(None) => {}
            Err(NeverSent) => self.protocol_error(),
        }
    }

    pub(super) fn handle_update(&mut self, update: Update, frame: &[u8]) {
        if let (Some(inspector), Some(world)) = (&mut self.meter.inspector, &self.replica)
            && (update.cause == Cause::Range || update.log_index > self.replayed_until)
        {
            inspector.update(self.now, &update, frame.len(), world);
        }
        if !update.is_last {
            if !self.update_parts.add(frame) {
                self.protocol_error();
            }
            return;
        }
        let earlier = std::mem::take(&mut self.update_parts);
        let is_entry = update.cause != Cause::Range;
        if is_entry && update.log_index <= self.replayed_until {
            return;
        }
        let wire_seq = match update.cause {
            Cause::Proposal { player, seq } if Some(player) == self.player() => Some(seq),
            _ => None,
        };
        let own = wire_seq.map_or(Ok(None), |wire_seq| self.proposals.find(wire_seq));
        let own = own.map(|own| own.map(|pending| pending.seq));
        let is_in_order = update.log_index > self.log_index()
            || (!is_entry && update.log_index == self.log_index());
        // A transaction between rooms is never committed as it was proposed.
        let is_valid =
            is_in_order && (wire_seq.is_none() || wire_seq != self.proposals.between_rooms());
        let (Ok(own), true) = (own, is_valid) else {
            self.protocol_error();
            return;
        };
        let covered = std::iter::from_fn(|| self.proposals.pop_covered(wire_seq?));
        let covered = Vec::from_iter(covered);
        if !self.apply(earlier, update, &covered, own) {
            // The next tick ends the session, with the true reason.
            if self.events.is_out_of_memory() {
                return;
            }
            self.meter.counters.divergences += 1;
            self.protocol_error();
        } else if let Some(wire_seq) = wire_seq {
            self.proposal_confirmed(wire_seq);
        }
    }

    fn proposal_confirmed(&mut self, wire_seq: ClientSeq) {
        if let Ok(Some(pending)) = self.proposals.resolve(wire_seq) {
            self.count_confirmed(&pending);
        }
    }

    fn count_confirmed(&mut self, pending: &PendingProposal) {
        self.meter.counters.confirmed += 1;
        let span = self.now.since(pending.proposed_at);
        self.meter.confirm.record(span);
    }

    /// Applies an update to the replica and emits its events. Returns `false` if the replica has
    /// diverged. `covered` are the proposals that precede `own` in the same entry.
    fn apply(
        &mut self,
        earlier: UpdateParts,
        update: Update,
        covered: &[PendingProposal],
        own: Option<ClientSeq>,
    ) -> bool {
        let Update { log_index, hlc, .. } = update;
        let end = CommitEnd {
            log_index,
            hlc,
            own,
            received_at: self.now,
        };
        let me = self.player().unwrap_or_default();
        let Some(world) = &mut self.replica else {
            return false;
        };
        let Ok(calls) = replica::apply(
            world,
            earlier,
            update,
            me,
            &mut self.effects,
            &mut self.events,
        ) else {
            return false;
        };
        self.after_commit(&end);
        for pending in covered {
            self.count_confirmed(pending);
            let own = Some(pending.seq);
            self.emit(SessionEvent::CommitEnd(CommitEnd { own, ..end }));
        }
        self.emit(SessionEvent::CommitEnd(end));
        // After a failover, the new server may assume that the replica has a node at the edge of
        // the range. The repair brings the node, but not its calls.
        if calls == replica::Calls::Dropped && self.repairs.is_requested() {
            self.emit(SessionEvent::CommitsSkipped);
        }
        true
    }

    fn after_commit(&mut self, end: &CommitEnd) {
        self.meter.counters.commits += 1;
        self.see(end.hlc);
        // Commits that were missed while disconnected would distort the latency statistics.
        let ordered_at = end.hlc.physical();
        if let Some(clock) = self.clock.as_ref().filter(|_| ordered_at >= self.up_since) {
            let received_at = clock.session_time(end.received_at);
            self.meter.publish.record(received_at.since(ordered_at));
        }
        if let Some(world) = &self.replica {
            self.downstream.committed(end.hlc, &self.effects, world);
        }
        let effects = std::mem::take(&mut self.effects);
        for effect in &effects {
            self.update_upstream(effect, end.hlc);
        }
        self.effects = effects;
    }

    /// Updates this player's live values and interests after a commit.
    fn update_upstream(&mut self, effect: &Effect, hlc: HlcTimestamp) {
        match *effect {
            Effect::PropertySet { node, property } => {
                self.upstream.superseded((node, property), hlc.physical());
            }
            Effect::PlayerReturned { .. }
            | Effect::PresenceChanged { .. }
            | Effect::PlayerLeft { .. } => self.update_message_links(),
            Effect::Reshaped { node } => self.upstream.forget(node),
            Effect::Despawned { node } => {
                self.upstream.remove(node);
                self.interests.forget(node);
            }
            Effect::Spawned { node }
            | Effect::OwnerChanged { node, .. }
            | Effect::ConsentChanged { node, .. }
            | Effect::SimulatorChanged { node, .. } => {
                if self.may_stream(node) {
                    self.upstream.resend(self.now, node);
                } else {
                    self.upstream.forget(node);
                }
            }
            Effect::HostChanged { .. }
            | Effect::LevelChanged {
                is_handed_over: true,
                ..
            } => {
                if let (Some(world), Some(player)) = (&self.replica, self.player()) {
                    self.upstream.replaced(player, world, world);
                }
            }
            _ => {}
        }
    }

    pub(super) fn may_stream(&self, node: NodeId) -> bool {
        let (Some(world), Some(player)) = (&self.replica, self.player()) else {
            return false;
        };
        world
            .node(node)
            .is_some_and(|node| world.may_stream(player, node))
    }

    /// Reports proposals that were decided while this client was disconnected, if the server does
    /// not resend their outcome.
    pub(super) fn report_unknown_outcomes(&mut self, last_wire_seq: ClientSeq) {
        while let Some(pending) = self.proposals.pop_decided(last_wire_seq) {
            self.emit(SessionEvent::OutcomeUnknown { seq: pending.seq });
        }
    }

    pub(super) fn player(&self) -> Option<PlayerId> {
        self.identity.map(|identity| identity.player)
    }
}
