//! The leader's decisions that concern players' own data.

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, ServerId},
    intent::{Abort, TransactionId},
    message::Change,
    mutation::{Mutation, Rejection, Transaction},
    time::Micros,
};
use synced_world::Blocker;

use super::LeaderState;
use crate::room::{
    context::{LeaderContext, append},
    io::network_of,
    player_data::{expiry, mirror, writes},
    tally::reserve_growth,
    transactions::Obstacle,
};

impl LeaderState {
    /// Whether this is a data room that another room watches.
    pub(in crate::room) fn is_watched(&self, now: Micros) -> bool {
        self.watchers.is_watched(now)
    }

    pub(in crate::room) fn expire_records(
        &self,
        before: Micros,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let now = context.io.now;
        expiry::delete_unused(before, |record| self.watchers.watches(now, record), context);
    }

    /// Handles a mirror or a record that a committed entry has written or unlocked.
    pub(in crate::room) fn on_player_data(
        &mut self,
        node: NodeId,
        context: &mut LeaderContext<'_, '_>,
    ) {
        if node.is_mirror() {
            self.mirrors.watch(node, context);
        } else {
            self.watchers.review(node, context);
        }
    }

    /// Appends a player's mirror, and asks for its values without waiting for the commit. Mods do
    /// not decide on it, because it changes nothing.
    pub(super) fn open_mirror(
        &mut self,
        from: ServerId,
        player: PlayerId,
        seq: ClientSeq,
        request: &Transaction,
        context: &mut LeaderContext<'_, '_>,
    ) {
        if !context.log.speculate(context.world, context.io) {
            return self.refuse(from, player, seq, Rejection::TooMany, context);
        }
        let opened = mirror::open(player, request, context).and_then(|spawn| {
            let (node, transaction) = (spawn.node, Mutation::Spawn(spawn).into());
            reserve_growth(
                player,
                network_of(context.world, player),
                &transaction,
                context,
            )?;
            Ok((node, transaction))
        });
        match opened {
            Ok((node, transaction)) => {
                self.mark_appended(player, seq);
                append(
                    Change::Transaction {
                        player,
                        seq,
                        transaction,
                    },
                    context,
                );
                self.mirrors.watch(node, context);
            }
            Err(reason) => self.refuse(from, player, seq, reason, context),
        }
    }

    /// Begins a transaction between rooms for changes of the rules that write players' data.
    /// Returns its id, unless it has failed at once.
    pub(super) fn begin_for_rules(
        &mut self,
        transaction: Transaction,
        context: &mut LeaderContext<'_, '_>,
    ) -> Result<Option<TransactionId>, Option<Blocker>> {
        let world = context.log.latest_world(context.world);
        let begun = writes::intent_of_rules(world, transaction, context.io)
            .map_err(|reason| Abort { part: None, reason }.into())
            .and_then(|intent| {
                let id = intent.id;
                self.coordinator.begin(intent, context).map(|()| id)
            });
        match begun {
            Ok(id) => {
                self.schedule_review(context);
                Ok(context.latest().intents().get(id).map(|_| id))
            }
            Err(Obstacle::Wait(blocker)) => Err(blocker),
            Err(Obstacle::Refused(Abort { reason, .. })) => {
                tracing::warn!("a change by the game's rules was rejected: {reason}");
                Ok(None)
            }
        }
    }
}
