//! The test oracle: a world that applies the committed log.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{
    id::{NodeId, ServerId},
    message::{Change, LogEntry},
    mutation::{Mutation, Transaction},
    replica,
    shard::ShardChange,
    store::RaftEntry,
    value::Value,
};
use synced_world::{ApplyOutcome, Effect, World};

use crate::system::{EntryEffect, EntryHeader, Op, Oracle};

/// A world that only applies the committed log.
#[derive(Debug, Default)]
pub struct WorldOracle {
    world: World,
    effects: Vec<Effect>,
    /// The server of each subtree that is split off.
    subtrees: BTreeMap<String, ServerId>,
}

impl Oracle for WorldOracle {
    fn header(data: &[u8]) -> EntryHeader {
        let entry = replica::decode::<LogEntry>(data).ok();
        EntryHeader {
            timestamp: entry.as_ref().map(|entry| entry.hlc),
            shard_change: match entry.map(|entry| entry.change) {
                Some(Change::Shard(change)) => Some(change),
                _ => None,
            },
        }
    }

    fn change_shards(&mut self, change: ShardChange) {
        match change {
            ShardChange::Assign(subtree) => self.subtrees.insert(subtree.path, subtree.server),
            ShardChange::Unassign { path } => self.subtrees.remove(&path),
            _ => None,
        };
    }

    fn apply(&mut self, entry: &RaftEntry) -> EntryEffect {
        let Ok(LogEntry { hlc, change }) = replica::decode::<LogEntry>(&entry.data) else {
            return self.state();
        };
        self.effects.clear();
        let (op, skips, spans_shards) = match &change {
            Change::Transaction {
                player,
                seq,
                transaction,
            } => {
                let last = self.world.player(*player).map(|player| player.last_seq());
                let skips = last.is_some_and(|last| *seq > last.next());
                (op_of(transaction), skips, self.spans_shards(transaction))
            }
            _ => (None, false, false),
        };
        let entry_of_log = LogEntry { hlc, change };
        let outcome = self
            .world
            .apply(entry.index, &entry_of_log, &mut self.effects);
        EntryEffect {
            op,
            skips,
            spans_shards,
            applied: outcome == Ok(ApplyOutcome::Applied),
            ..self.state()
        }
    }
}

impl WorldOracle {
    fn spans_shards(&self, transaction: &Transaction) -> bool {
        let shards = transaction.steps.iter().filter_map(|step| match step {
            Mutation::SetProperties { node, .. } => self.server_of(*node),
            _ => None,
        });
        shards.collect::<BTreeSet<_>>().len() > 1
    }

    /// The server of a node's room, if that is split off.
    fn server_of(&self, node: NodeId) -> Option<ServerId> {
        let parent = self.world.node(node)?.parent();
        self.subtrees
            .get(&parent.path)
            .copied()
            .or_else(|| self.server_of(parent.anchor))
    }

    fn state(&self) -> EntryEffect {
        EntryEffect {
            digest: self.world.replica_digest(),
            view: self.world.digest(),
            ..EntryEffect::default()
        }
    }
}

/// The operation of a transaction, which is in its last step.
pub(super) fn op_of(transaction: &Transaction) -> Option<Op> {
    match transaction.steps.last()? {
        Mutation::Call { arguments, .. } => op_in(arguments),
        _ => None,
    }
}

/// The operation in the arguments of a call.
pub(super) fn op_in(arguments: &[Value]) -> Option<Op> {
    match arguments {
        [Value::Int(op)] => Some(Op(op.cast_unsigned())),
        _ => None,
    }
}
