//! The test oracle: a world that applies the committed log.

use synced_protocol::{
    bundle,
    hlc::HlcTimestamp,
    message::{Change, LogEntry},
    mutation::Mutation,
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
    /// The operations that the last entry has applied.
    ops: Vec<Op>,
    history: Option<History>,
    levels: Option<LevelReferee>,
}

/// The effect of an entry.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct EntryEffect {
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

    /// Returns the operations that took effect in the last entry.
    #[must_use]
    pub fn applied_ops(&self) -> &[Op] {
        &self.ops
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
        self.ops.clear();
        let Ok(LogEntry {
            hlc,
            change,
            format,
        }) = replica::decode::<LogEntry>(&entry.data)
        else {
            return Ok(self.state());
        };
        self.effects.clear();
        let skips = match &change {
            Change::Transaction {
                player,
                seq,
                transaction,
            } => {
                let last = self.world.player(*player).map(|player| player.last_seq());
                last.is_some_and(|last| bundle::first_covered(transaction, *seq) > last.next())
            }
            _ => false,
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
        let calls = Vec::from_iter(calls_of(&entry_of_log.change).filter(|_| applied));
        self.ops.extend(calls.iter().map(|call| Op(call.op)));
        if let Some(history) = &mut self.history {
            let author = match entry_of_log.change {
                Change::Transaction { player, .. } => Some(player),
                _ => None,
            };
            history.record(&self.world, author, calls);
        }
        if let Some(levels) = self
            .levels
            .as_mut()
            .filter(|_| outcome != Ok(ApplyOutcome::Duplicate))
        {
            levels.check(&entry_of_log.change, outcome.err(), &self.world)?;
        }
        Ok(EntryEffect {
            skips,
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

/// The calls that end an entry's proposals, of which it holds several if it covers a bundle.
fn calls_of(change: &Change) -> impl Iterator<Item = CommittedCall> {
    let (caller, ends) = match change {
        Change::Transaction {
            player,
            seq,
            transaction,
        } => {
            let count = seq.0 - bundle::first_covered(transaction, *seq).0 + 1;
            let first = transaction.steps.len().saturating_sub(count as usize);
            (*player, &transaction.steps[first..])
        }
        _ => (Default::default(), &[][..]),
    };
    ends.iter().filter_map(move |step| match step {
        Mutation::Call {
            node,
            arguments,
            receivers,
            ..
        } => Some(CommittedCall {
            op: op_in(arguments)?.0,
            node: *node,
            caller,
            receivers: *receivers,
        }),
        _ => None,
    })
}

/// The operation in the arguments of a call.
pub(super) fn op_in(arguments: &[Value]) -> Option<Op> {
    match arguments {
        [Value::Int(op), ..] => Some(Op(op.cast_unsigned())),
        _ => None,
    }
}
