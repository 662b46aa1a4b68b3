//! Applies the records of transactions between rooms, and tells players the outcomes.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, PlayerId},
    intent::{LocalPart, Outcome, Record, TransactionMessage},
    internal_error,
    message::{Change, Commit, LogEntry, ServerMessage},
    mutation::Rejection,
    room_part::RoomFault,
    time::Micros,
    versions::Format,
};

use super::{Room, io::RoomIo, publish::edits::CommitEdits, tally};
use crate::gateway::event::ConnectionState;

impl Room {
    pub(crate) fn on_transaction_message(
        &mut self,
        message: TransactionMessage,
        io: &mut RoomIo<'_>,
    ) {
        if !self.is_restoring(io.now) {
            self.as_leader(io, |leader, context| {
                leader.on_transaction_message(message, context)
            });
        }
    }

    /// Prepares the room for closing. Returns the end of the seal, in session time, once no other
    /// room depends on this one. Until then, the leader must repeat the call.
    pub(crate) fn seal(&mut self, io: &mut RoomIo<'_>) -> Option<Micros> {
        let mut until = None;
        self.as_leader(io, |leader, context| until = leader.seal(context));
        until
    }

    pub(super) fn apply_record(
        &mut self,
        log_index: LogIndex,
        hlc: HlcTimestamp,
        format: Format,
        record: &Record,
        io: &mut RoomIo<'_>,
    ) {
        self.refund_if_aborted(record, io);
        let proposer = match record {
            Record::Resolve { id, .. } => self
                .world
                .intents()
                .get(*id)
                .map(|intent| intent.part.rights.player),
            record => record.proposal().map(|(player, _)| player),
        };
        match self
            .world
            .apply_record(log_index, hlc, format, record, &mut self.effects)
        {
            Ok(Some(LocalPart {
                rights,
                transaction,
            })) => {
                self.log.count_commit();
                self.react(&rights, &transaction, hlc, io);
                let change = Change::Transaction {
                    player: rights.player,
                    seq: ClientSeq(0),
                    transaction,
                };
                self.publish(
                    Commit {
                        log_index,
                        entry: LogEntry::new(hlc, change),
                    },
                    CommitEdits::default(),
                    io,
                );
            }
            Ok(None) => {}
            Err(reason) => internal_error!(
                "cannot apply this room's part of a committed transaction: {reason}"
            ),
        }
        self.as_leader(io, |leader, context| leader.on_record(record, context));
        self.update_world(io);
        if let Some(player) = proposer
            && let Some((_, Some(outcome))) = self.world.intents().last_of(player)
        {
            if self.leader.is_some() {
                if let (PlayerId::SERVER, Outcome::Aborted(abort)) = (player, outcome)
                    && abort.reason != Rejection::Room(RoomFault::Conflict)
                {
                    tracing::warn!(
                        "a change by the game's rules was rejected: {}",
                        abort.reason
                    );
                }
                self.log
                    .count_outcome(matches!(outcome, Outcome::Committed { .. }));
            }
            self.send_outcome(player, io);
        }
    }

    fn refund_if_aborted(&self, record: &Record, io: &mut RoomIo<'_>) {
        if let Record::Resolve {
            id,
            outcome: Outcome::Aborted(_),
        } = record
            && self.leader.is_some()
            && io.holds_player_data()
            && let Some(intent) = self.world.intents().get(*id)
        {
            let count = tally::count_new_records(&intent.part.transaction.steps);
            tally::refund_records(intent.part.rights.network, count, io);
        }
    }

    /// Sends a player the outcome of its last transaction between rooms, if that has one.
    pub(super) fn send_outcome(&self, player: PlayerId, io: &mut RoomIo<'_>) {
        if let Some((seq, Some(outcome))) = self.world.intents().last_of(player) {
            if let Outcome::Aborted(abort) = outcome
                && let Rejection::Exhausted(resource) = abort.reason
                && let Some(id) = self.players.connection_of(player)
            {
                io.gateway.log_exhausted(io.now, id, resource);
            }
            // The leader's message can be lost or late, and the player needs a timestamp if no
            // commit in this room gives it one.
            if matches!(outcome, Outcome::Committed { .. }) {
                self.send_decided(player, seq, io);
            }

            self.send_to_player(
                player,
                &ServerMessage::Outcome {
                    seq,
                    outcome: outcome.clone(),
                },
                io,
            );
        }
    }

    pub(super) fn send_decided(&self, player: PlayerId, seq: ClientSeq, io: &mut RoomIo<'_>) {
        let hlc = io.cluster.stamp(io.now);
        self.send_to_player(player, &ServerMessage::Decided { seq, hlc }, io);
    }

    /// Sends a message if the player is connected to this server and was welcomed.
    fn send_to_player(&self, player: PlayerId, message: &ServerMessage, io: &mut RoomIo<'_>) {
        if let Some(id) = self.players.connection_of(player).filter(|id| {
            io.gateway
                .state(*id)
                .is_some_and(ConnectionState::is_joined)
        }) {
            io.gateway.send_message(id, message);
        }
    }
}
