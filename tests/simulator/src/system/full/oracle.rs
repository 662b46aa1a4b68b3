//! The test oracle: a world that applies the committed log.

use synced_protocol::{
    hlc::HlcTimestamp,
    message::{Change, LogEntry},
    mutation::{Mutation, Transaction},
    replica,
    store::RaftEntry,
    value::Value,
};
use synced_world::{ApplyOutcome, Effect, World};

use crate::{
    system::{EntryEffect, Op, Oracle},
    views::{CommittedCall, History},
};

/// A world that only applies the committed log.
#[derive(Debug, Default)]
pub struct WorldOracle {
    world: World,
    effects: Vec<Effect>,
    history: Option<History>,
}

impl Oracle for WorldOracle {
    fn timestamp(data: &[u8]) -> Option<HlcTimestamp> {
        replica::decode::<LogEntry>(data)
            .ok()
            .map(|entry| entry.hlc)
    }

    fn history(&self) -> Option<&History> {
        self.history.as_ref()
    }

    fn apply(&mut self, entry: &RaftEntry) -> EntryEffect {
        let Ok(LogEntry { hlc, change }) = replica::decode::<LogEntry>(&entry.data) else {
            return self.state();
        };
        self.effects.clear();
        let (op, skips) = match &change {
            Change::Transaction {
                player,
                seq,
                transaction,
            } => {
                let last = self.world.player(*player).map(|player| player.last_seq());
                let skips = last.is_some_and(|last| *seq > last.next());
                (op_of(transaction), skips)
            }
            _ => (None, false),
        };
        let entry_of_log = LogEntry { hlc, change };
        let outcome = self
            .world
            .apply(entry.index, &entry_of_log, &mut self.effects);
        let applied = outcome == Ok(ApplyOutcome::Applied);
        if let Some(history) = &mut self.history {
            history.record(
                entry.index,
                &self.world,
                call_of(&entry_of_log.change).filter(|_| applied),
            );
        }
        EntryEffect {
            op,
            skips,

            applied,
            ..self.state()
        }
    }
}

impl WorldOracle {
    pub(super) fn new(keeps_history: bool) -> Self {
        Self {
            history: keeps_history.then(History::default),
            ..Self::default()
        }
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

fn call_of(change: &Change) -> Option<CommittedCall> {
    let Change::Transaction {
        player,
        transaction,
        ..
    } = change
    else {
        return None;
    };
    let Mutation::Call {
        node,
        arguments,
        receivers,
        ..
    } = transaction.steps.last()?
    else {
        return None;
    };
    Some(CommittedCall {
        op: op_in(arguments)?.0,
        node: *node,
        caller: *player,
        receivers: *receivers,
    })
}

/// The operation in the arguments of a call.
pub(super) fn op_in(arguments: &[Value]) -> Option<Op> {
    match arguments {
        [Value::Int(op), ..] => Some(Op(op.cast_unsigned())),
        _ => None,
    }
}
