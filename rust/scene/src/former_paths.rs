//! Remembers the paths of removed nodes, for the messages about late rejections.

use std::collections::VecDeque;

use synced_protocol::id::NodeId;

const FORMER_PATHS_MAX: usize = 256;

/// The paths of the nodes that have left the tree most recently.
#[derive(Debug, Default)]
pub struct FormerPaths(VecDeque<(NodeId, String)>);

impl FormerPaths {
    /// Remembers a node's path.
    pub fn insert(&mut self, node: NodeId, path: String) {
        self.0.truncate(FORMER_PATHS_MAX - 1);
        self.0.push_front((node, path));
    }

    /// The node's last path, if it is still remembered.
    pub fn get(&self, node: NodeId) -> Option<&str> {
        let mut paths = self.0.iter();
        paths.find_map(|(id, path)| (*id == node).then_some(path.as_str()))
    }
}
