//! The global positions of streamed nodes. Their senders report them, because servers have no
//! geometry. A false position changes the detail at which its node is relayed, and which touches
//! count as within reach.

use std::collections::BTreeMap;

use synced_protocol::{error::DecodeError, id::NodeId, live::Positions};
use synced_world::World;

#[derive(Debug, Default)]
pub(super) struct NodePositions(BTreeMap<NodeId, [f32; 3]>);

impl NodePositions {
    /// Returns the last reported position in meters. It may be about half a second old.
    pub(super) fn get(&self, node: NodeId) -> Option<[f32; 3]> {
        self.0.get(&node).copied()
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = (NodeId, [f32; 3])> {
        self.0.iter().map(|(node, position)| (*node, *position))
    }

    /// Stores the positions of the nodes that the reporting player may stream.
    pub(super) fn store(
        &mut self,
        report: &Positions<'_>,
        world: &World,
    ) -> Result<(), DecodeError> {
        for entry in report.entries() {
            let (node, position) = entry?;
            let node = node.resolve(report.player, |ids| world.only_node_in(ids));
            let node = node.and_then(|node| world.node(node));
            if let Some(node) = node.filter(|node| world.may_stream(report.player, node)) {
                self.0.insert(node.id(), position);
            }
        }
        Ok(())
    }

    pub(super) fn remove(&mut self, node: NodeId) {
        self.0.remove(&node);
    }

    pub(super) fn retain(&mut self, is_kept: impl Fn(NodeId) -> bool) {
        self.0.retain(|node, _| is_kept(*node));
    }
}
