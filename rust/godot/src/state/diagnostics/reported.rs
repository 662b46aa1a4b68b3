//! Remembers which errors were reported, so that each appears once.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet, VecDeque},
    hash::{BuildHasher, Hash},
};

use synced_protocol::id::{NodeId, SpawnerId};

use crate::state::values::synced_property::PropertyKey;

/// The maximum number of remembered messages. Beyond it, messages may be repeated.
const MESSAGES_MAX: usize = 4_096;
/// The maximum number of errors per session that are caused by data from the network.
const REMOTE_ERRORS_MAX: usize = 64;
/// The maximum number of removed nodes' paths that are kept for late rejections.
const FORMER_PATHS_MAX: usize = 256;

/// An error that is reported once per node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NodeError {
    /// The body moves faster than the protocol allows.
    ImplausibleMotion,
    /// This player's ownership request was denied.
    DeniedRequest,
    /// This player may not despawn the node.
    RefusedDespawn,
    /// This player may not teleport the node.
    RefusedTeleport,
}

/// Errors that are reported once per session, because they would otherwise recur every frame.
#[derive(Debug, Default)]
pub(crate) struct ReportedErrors {
    refused_properties: BTreeSet<PropertyKey>,
    node_errors: BTreeMap<NodeId, BTreeSet<NodeError>>,
    forbidden_spawners: BTreeSet<Option<SpawnerId>>,
    has_other_settings: bool,
    has_unaccepted_tracker: bool,
    /// The hashes of reported messages and their nodes.
    messages: HashSet<u64>,
    remote_errors: HashSet<u64>,
    former_paths: VecDeque<(NodeId, String)>,
}

impl ReportedErrors {
    /// Returns whether the message identified by `key` is new.
    pub(crate) fn message(&mut self, key: impl Hash) -> bool {
        if self.messages.len() == MESSAGES_MAX {
            self.messages.clear();
        }
        self.messages.insert(self.messages.hasher().hash_one(key))
    }

    /// Counts an error caused by data from the network. Returns how many more may follow, or `None`
    /// if this one must not be reported.
    pub(crate) fn remote_error(&mut self, key: impl Hash) -> Option<usize> {
        let remaining = REMOTE_ERRORS_MAX.checked_sub(self.remote_errors.len() + 1)?;
        let hash = self.remote_errors.hasher().hash_one(key);
        self.remote_errors.insert(hash).then_some(remaining)
    }

    /// Returns whether this is the first mismatch between a node's settings in the session and in
    /// the scene.
    pub(crate) const fn other_settings(&mut self) -> bool {
        !std::mem::replace(&mut self.has_other_settings, true)
    }

    /// Returns whether this is the session's first tracker that lacks the game's consent.
    pub(crate) const fn unaccepted_tracker(&mut self) -> bool {
        !std::mem::replace(&mut self.has_unaccepted_tracker, true)
    }

    /// Returns whether this is the first time that the node has this error.
    pub(crate) fn node_error(&mut self, node: NodeId, error: NodeError) -> bool {
        self.node_errors.entry(node).or_default().insert(error)
    }

    /// Returns whether this is the first time that this player was denied access to the spawner.
    pub(crate) fn forbidden_spawner(&mut self, spawner: Option<SpawnerId>) -> bool {
        self.forbidden_spawners.insert(spawner)
    }

    /// Returns whether this is the first time that the property, or a local write to it, could not
    /// be sent.
    pub(crate) fn refused_property(&mut self, at: PropertyKey) -> bool {
        self.refused_properties.insert(at)
    }

    /// Remembers the path of a node that is leaving the tree.
    pub(crate) fn remember_path(&mut self, node: NodeId, path: String) {
        self.former_paths.truncate(FORMER_PATHS_MAX - 1);
        self.former_paths.push_front((node, path));
    }

    /// The path of a node that has recently left the tree.
    pub(crate) fn former_path(&self, node: NodeId) -> Option<&str> {
        let mut paths = self.former_paths.iter();
        paths.find_map(|(id, path)| (*id == node).then_some(path.as_str()))
    }

    /// Removes the entries of a despawned node.
    pub(crate) fn forget(&mut self, node: NodeId) {
        self.node_errors.remove(&node);
        let properties = PropertyKey::range_of(node);
        self.refused_properties
            .extract_if(properties, |_| true)
            .for_each(drop);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_from_the_network_are_reported_once_and_up_to_a_limit() {
        let mut reported = ReportedErrors::default();
        let keys = (0..10 * REMOTE_ERRORS_MAX).flat_map(|key| [key, key]);
        let remaining: Vec<_> = keys.filter_map(|key| reported.remote_error(key)).collect();
        assert_eq!(remaining, Vec::from_iter((0..REMOTE_ERRORS_MAX).rev()));
    }
}
