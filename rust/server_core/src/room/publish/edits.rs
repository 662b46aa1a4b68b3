//! Publishes the large values of a commit as differences from the values that they replace.
//!
//! A player who receives a write has the previous value. A node or an owner-only property that the
//! same commit reveals is sent in its final state instead.

use std::collections::BTreeMap;

use synced_protocol::{
    edit::Edit,
    id::{LogIndex, NodeId, PropertyId},
    limits::MIN_EDITED_VALUE_BYTES,
    message::{Change, LogEntry},
    mutation::Mutation,
    price,
    update::{Update, ViewChange},
    value::Value,
};
use synced_world::World;

/// The properties that a commit sets to a large value. Each has the version of its previous value
/// and the edit for its first such write, or `None` if that write is sent whole.
#[derive(Debug, Default)]
pub(crate) struct CommitEdits(BTreeMap<(NodeId, PropertyId), Option<(LogIndex, Edit)>>);

impl CommitEdits {
    /// Finds the edits of an entry that has not been applied to `world` yet.
    pub(crate) fn find(entry: &LogEntry, world: &World) -> Self {
        let mut edits = Self::default();
        let Change::Transaction { transaction, .. } = &entry.change else {
            return edits;
        };
        for step in &transaction.steps {
            let Mutation::SetProperties { node, properties } = step else {
                continue;
            };
            for (property, value) in properties.iter().filter(|(_, value)| is_large(value)) {
                edits.0.entry((*node, *property)).or_insert_with(|| {
                    let base = world.node(*node)?.property(*property)?;
                    Some((base.version(), Edit::between(base.value(), value)?))
                });
            }
        }
        edits
    }

    /// Puts the edits into the entry's results.
    pub(crate) fn shorten(mut self, update: &mut Update) -> Savings {
        let mut savings = Savings::default();
        for change in &mut update.changes {
            match *change {
                // Any write removes the edit, because it replaces the base.
                ViewChange::Set {
                    node,
                    property,
                    ref value,
                } => {
                    if let Some(Some((base, edit))) = self.0.remove(&(node, property))
                        && is_large(value)
                    {
                        savings.replaced_bytes += value.encoded_len();
                        savings.price += price::of_value(value).saturating_sub(edit.encoded_len());
                        *change = ViewChange::Edit {
                            node,
                            property,
                            base,
                            edit,
                        };
                    }
                }
                // A scene that has ended can be spawned again with other values.
                ViewChange::Enter(ref entry) => {
                    self.0.retain(|(node, _), _| *node != entry.spawn.node)
                }
                _ => {}
            }
        }
        savings
    }
}

/// What the edits of a commit save, in bytes.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Savings {
    /// The size of the values that are not sent whole.
    pub(crate) replaced_bytes: usize,
    /// How much less than those values the edits [cost](price).
    pub(crate) price: usize,
}

fn is_large(value: &Value) -> bool {
    value.encoded_len() >= MIN_EDITED_VALUE_BYTES
}
