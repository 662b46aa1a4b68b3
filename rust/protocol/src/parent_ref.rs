//! References to places in the scene tree.

use serde::{Deserialize, Serialize};

use crate::{bounded, id::NodeId};

/// A parent in the scene tree: a path from a synced node or the session's root.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ParentRef {
    /// A synced node, or [`NodeId::ROOT`].
    pub anchor: NodeId,
    /// The path relative to the anchor. Empty if the parent is the anchor itself.
    #[serde(deserialize_with = "bounded::text")]
    pub path: String,
}

impl ParentRef {
    /// The first name in the path of [`Self::transit`]. No node of the engine can have it.
    pub const TRANSIT: &str = "@";

    /// Returns the reference to a synced node itself, or to the root.
    #[must_use]
    pub const fn at(anchor: NodeId) -> Self {
        Self {
            anchor,
            path: String::new(),
        }
    }

    /// Returns the parent of a held node that has left the level with this name, and has not
    /// reached another one. No game shows such a node, and no round ends it.
    #[must_use]
    pub fn transit(level: &str) -> Self {
        Self {
            anchor: NodeId::ROOT,
            path: format!("{}/{level}", Self::TRANSIT),
        }
    }

    /// Returns the argument of [`Self::transit`], or `None` for any other parent.
    #[must_use]
    pub fn left_level(&self) -> Option<&str> {
        let level = self.path.strip_prefix(Self::TRANSIT)?.strip_prefix('/');
        level.filter(|_| self.anchor == NodeId::ROOT)
    }
}
