//! Keeps a write from replacing a value that its author has not seen.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    mutation::{Guard, Lane, Mutation, Rejection, Transaction},
    note::{Former, Note},
    value::Value,
};
use synced_world::{World, agree, last_written, merge};

use crate::room::log::writers::RecentWriters;

/// The number of merges that are remembered for a player. Beyond it, all of them count as recent.
const MERGES_MAX: usize = 1_024;

/// The other players' writes that each player's own writes were merged with.
///
/// A player's undecided writes count as seen, but the parts that a merge has added to them do not.
#[derive(Debug)]
pub(super) struct Merges {
    players: BTreeMap<PlayerId, PlayerMerges>,
    /// An earlier leader may have merged any entry before this one.
    known_from: LogIndex,
}

#[derive(Debug, Default)]
struct PlayerMerges {
    /// The latest version that a write to each property was merged with.
    versions: BTreeMap<(NodeId, PropertyId), LogIndex>,
    /// The latest version that no longer has its place in `versions`.
    forgotten: LogIndex,
}

/// One write to a property that has changed since its author last saw it.
struct LateWrite<'a> {
    present: &'a Value,
    /// Whether only the author's own writes have changed the property.
    is_own: bool,
    former: Option<&'a Former>,
}

impl LateWrite<'_> {
    /// Returns the value to store, or `None` for a conflict.
    fn decide(&self, written: &Value) -> Option<Value> {
        let Some(former) = self.former.filter(|_| !self.is_own) else {
            return agree(written, self.present);
        };
        if former.is(self.present) {
            return Some(written.clone());
        }
        match former.restore(written) {
            Some(base) => merge(&base, written, self.present),
            None => agree(written, self.present),
        }
    }
}

impl Merges {
    pub(super) const fn new(known_from: LogIndex) -> Self {
        Self {
            players: BTreeMap::new(),
            known_from,
        }
    }

    pub(super) fn on_left(&mut self, player: PlayerId) {
        self.players.remove(&player);
    }

    /// Removes a transaction's [`Guard::Seen`] and former values, and merges its writes with those
    /// that it has not seen. `world` must have all appended entries.
    ///
    /// # Errors
    /// Returns [`Rejection::Conflict`] for the first write that cannot be merged. The caller must
    /// not pass that on to a player who may not make the write.
    pub(super) fn resolve(
        &mut self,
        world: &World,
        writers: &RecentWriters,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Result<(), Rejection> {
        let (seen, formers) = (transaction.seen(), take_formers(transaction));
        (transaction.guards).retain(|guard| !matches!(guard, Guard::Seen(_)));
        let Some(seen) = seen else {
            return Ok(());
        };
        for index in 0..transaction.steps.len() {
            let (earlier, later) = transaction.steps.split_at_mut(index);
            let Mutation::SetProperties { node, properties } = &mut later[0] else {
                continue;
            };
            for (property, value) in properties {
                let (node, property) = (*node, *property);
                let stored = world.node(node).and_then(|node| node.property(property));
                let Some(stored) = stored
                    .filter(|stored| stored.lane() == Lane::Confirmed && stored.version() > seen)
                else {
                    continue;
                };
                let (version, former) = (stored.version(), formers.get(&(node, property, index)));
                let is_last = writers.has_written(player, version);
                let is_merged = former.is_some()
                    && (version < self.known_from || self.merged(player, node, property) > seen);
                let write = LateWrite {
                    present: last_written(earlier, node, property).unwrap_or(stored.value()),
                    is_own: is_last && !is_merged,
                    former,
                };
                if !write.is_own {
                    let is_number = matches!(value, Value::Int(_) | Value::Float(_));
                    *value = write.decide(value).ok_or(Rejection::Conflict {
                        node,
                        property,
                        is_number,
                    })?;
                }
                if former.is_some() && (!is_last || version < self.known_from) {
                    self.record(player, (node, property), version);
                }
            }
        }
        Ok(())
    }

    fn merged(&self, player: PlayerId, node: NodeId, property: PropertyId) -> LogIndex {
        self.players.get(&player).map_or(LogIndex::ZERO, |merges| {
            let version = merges.versions.get(&(node, property));
            version.copied().unwrap_or(merges.forgotten)
        })
    }

    fn record(&mut self, player: PlayerId, at: (NodeId, PropertyId), version: LogIndex) {
        let merges = self.players.entry(player).or_default();
        merges.versions.insert(at, version);
        if merges.versions.len() > MERGES_MAX {
            let versions = std::mem::take(&mut merges.versions).into_values();
            merges.forgotten = versions.fold(merges.forgotten, LogIndex::max);
        }
    }
}

/// Removes the former values. Each belongs to the last step before it, whose index is in its key.
fn take_formers(transaction: &mut Transaction) -> BTreeMap<(NodeId, PropertyId, usize), Former> {
    let (mut formers, mut kept) = (BTreeMap::new(), 0_usize);
    transaction.steps.retain(|step| {
        if let Mutation::Note(note) = step
            && let Note::Former(former) = &**note
        {
            let key = (former.node, former.property, kept.wrapping_sub(1));
            formers.insert(key, former.clone());
            return false;
        }
        kept += 1;
        true
    });
    formers
}
