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

use super::observation::Op;
use crate::{
    checker::Violation,
    levels::LevelReferee,
    views::{CommittedCall, History},
};

/// A world that only applies the committed log.
#[derive(Debug, Default)]
pub struct WorldOracle {
    world: World,
    effects: Vec<Effect>,
    history: Option<History>,
    levels: Option<LevelReferee>,
}

/// The effect of an entry.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct EntryEffect {
    /// The operation, if a player proposed it.
    pub op: Option<Op>,
    /// Whether the operation took effect.
    pub applied: bool,
    /// Whether the player's previous proposal was skipped.
    pub skips: bool,
    /// The digest of a server's state after the entry.
    pub digest: u64,
    /// The digest of a player's view after the entry.
    pub view: u64,
}

impl WorldOracle {
    /// Returns an oracle that also records every state of the world, for players who see only parts
    /// of it.
    #[must_use]
    pub fn with_history() -> Self {
        Self {
            history: Some(History::default()),
            ..Self::default()
        }
    }

    /// Returns an oracle that also checks the rounds and authorities of levels.
    pub fn with_levels() -> Self {
        Self {
            levels: Some(LevelReferee::default()),
            ..Self::default()
        }
    }

    /// Returns the notable events in levels.
    pub fn level_events(&self) -> &[&'static str] {
        self.levels.as_ref().map_or(&[], LevelReferee::events)
    }

    /// Reads the timestamp from an entry's data. Raft's own entries have none.
    #[must_use]
    pub fn timestamp(data: &[u8]) -> Option<HlcTimestamp> {
        replica::decode::<LogEntry>(data)
            .ok()
            .map(|entry| entry.hlc)
    }

    /// Returns all states of the world, if they are recorded.
    #[must_use]
    pub const fn history(&self) -> Option<&History> {
        self.history.as_ref()
    }

    /// Continues with a recovered world, and returns its state.
    pub fn restart(&mut self, world: World) -> EntryEffect {
        self.world = world;
        self.state()
    }

    /// Applies a committed entry.
    ///
    /// # Errors
    /// Returns the violated invariant of levels.
    pub fn apply(&mut self, entry: &RaftEntry) -> Result<EntryEffect, Violation> {
        let Ok(LogEntry {
            hlc,
            change,
            format,
        }) = replica::decode::<LogEntry>(&entry.data)
        else {
            return Ok(self.state());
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
        let entry_of_log = LogEntry {
            hlc,
            change,
            format,
        };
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
        if let Some(levels) = self
            .levels
            .as_mut()
            .filter(|_| outcome != Ok(ApplyOutcome::Duplicate))
        {
            levels.check(&entry_of_log.change, outcome.err(), &self.world)?;
        }
        Ok(EntryEffect {
            op,
            skips,
            applied,
            ..self.state()
        })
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
