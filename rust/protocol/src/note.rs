//! What a game tells the leader beside its changes. The leader removes each note from its
//! transaction, so the log, the rules and other players never see one.

use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    edit::Edit,
    id::{NodeId, PropertyId},
    memory,
    player_data::value_hash,
    value::Value,
};

/// A former value is sent whole up to this encoded size, if no edit describes it.
const WHOLE_BYTES_MAX: usize = 256;
/// The same for a dictionary, whose remaining keys can be merged however much of it has changed.
const WHOLE_DICTIONARY_BYTES_MAX: usize = 4_096;

/// The content of a [`Mutation::Note`](crate::mutation::Mutation::Note).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Note {
    /// As the first step, makes the transaction a [bundle](crate::bundle). Has the number of steps
    /// of each proposal.
    Bundle(#[serde(with = "bounded::bytes")] Vec<u8>),
    /// The value that the author of a write has replaced.
    Former(Former),
    /// The game has these nodes, which its scripts have built. It says so before it declares them.
    Holds(#[serde(deserialize_with = "bounded::list")] Vec<NodeId>),
    /// The game has freed these nodes. They leave the world once no game holds them.
    Freed(#[serde(deserialize_with = "bounded::list")] Vec<NodeId>),
}

impl Note {
    /// The [`memory`] cost of the content, in bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        match self {
            Self::Bundle(steps) => steps.len(),
            Self::Former(former) => match &former.content {
                FormerContent::Unknown => 0,
                FormerContent::Whole(value) => value.memory_bytes(),
                FormerContent::Edited(edit) => edit.encoded_len(),
            },
            Self::Holds(nodes) | Self::Freed(nodes) => nodes.len() * memory::ITEM_BYTES,
        }
    }
}

/// The value on which a write is based, so that the leader can tell what the write changes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Former {
    /// The node that the transaction writes.
    pub node: NodeId,
    /// The written property.
    pub property: PropertyId,
    hash: u64,
    content: FormerContent,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
enum FormerContent {
    /// The write has replaced most of a large value.
    Unknown,
    Whole(Value),
    /// Builds the former value from the written one.
    Edited(Edit),
}

impl Former {
    /// Describes the value that `written` replaces.
    #[must_use]
    pub fn new(node: NodeId, property: PropertyId, former: &Value, written: &Value) -> Self {
        let whole_max = match former {
            Value::Dictionary(_) => WHOLE_DICTIONARY_BYTES_MAX,
            _ => WHOLE_BYTES_MAX,
        };
        let content = match Edit::between(written, former) {
            Some(edit) => FormerContent::Edited(edit),
            None if former.encoded_len() <= whole_max => FormerContent::Whole(former.clone()),
            None => FormerContent::Unknown,
        };
        Self {
            node,
            property,
            hash: value_hash(former),
            content,
        }
    }

    /// Whether `value` is the former value.
    #[must_use]
    pub fn is(&self, value: &Value) -> bool {
        value_hash(value) == self.hash
    }

    /// Returns the former value, if it follows from the written one.
    #[must_use]
    pub fn restore(&self, written: &Value) -> Option<Value> {
        match &self.content {
            FormerContent::Unknown => None,
            FormerContent::Whole(value) => Some(value.clone()),
            FormerContent::Edited(edit) => edit.apply(written).ok(),
        }
    }

    /// The encoded size of the difference to the written value, if that is an edit.
    #[must_use]
    pub const fn edit_bytes(&self) -> Option<usize> {
        match &self.content {
            FormerContent::Edited(edit) => Some(edit.encoded_len()),
            _ => None,
        }
    }
}
