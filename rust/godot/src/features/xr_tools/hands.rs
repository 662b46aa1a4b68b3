//! The nodes that represent this player's hands and view.

use godot::{
    classes::{Node, Node3D, XrNode3D},
    prelude::*,
};

use super::classes::{ancestor, is_xr_class};
use crate::tracker::TrackerTarget;

/// The node that the player sees for each controller. A hand resting on a table is not at its
/// controller's position.
#[derive(Debug, Default)]
pub(crate) struct VisibleHands(Vec<VisibleHand>);

#[derive(Debug)]
struct VisibleHand {
    target: TrackerTarget,
    node: Gd<Node3D>,
    /// If a controller has several hands, the one with the highest rank is used.
    rank: u8,
}

impl VisibleHands {
    /// The node that represents a controller for this player.
    pub(crate) fn get(&self, target: TrackerTarget) -> Option<&Gd<Node3D>> {
        let hands = self.0.iter().filter(|hand| hand.target == target);
        let shown =
            hands.filter(|hand| hand.node.is_instance_valid() && hand.node.is_inside_tree());
        shown.max_by_key(|hand| hand.rank).map(|hand| &hand.node)
    }

    /// Whether there is a hand to show to other players.
    pub(crate) fn has_hand(&self) -> bool {
        self.any_hand().is_some()
    }

    pub(crate) fn any_hand(&self) -> Option<&Gd<Node3D>> {
        let hands = [TrackerTarget::LeftHand, TrackerTarget::RightHand];
        hands.into_iter().find_map(|hand| self.get(hand))
    }

    pub(super) fn add(&mut self, node: &Gd<Node3D>) {
        self.0
            .retain(|hand| hand.node.is_instance_valid() && hand.node != *node);
        let controller = controller_of(node);
        self.0.extend(controller.map(|target| VisibleHand {
            target,
            node: node.clone(),
            rank: rank(node),
        }));
    }
}

/// The controller that a node represents. `None` for other players' hands.
pub(super) fn controller_of(node: &Gd<Node3D>) -> Option<TrackerTarget> {
    let node = node.clone().upcast::<Node>();
    if node.is_class("XRCamera3D") {
        return Some(TrackerTarget::Head);
    }
    let controller = ancestor(&node, |above| above.is_class("XRNode3D"))?;
    let controller = controller.try_cast::<XrNode3D>().ok()?;
    TrackerTarget::parse(&controller.get_tracker().to_string())
}

/// A collision hand ranks above a ghost hand at the controller. Its mesh ranks highest, because it
/// also follows grab points.
fn rank(node: &Gd<Node3D>) -> u8 {
    const COLLIDING: &str = "XRToolsCollisionHand";
    let node = node.clone().upcast::<Node>();
    if is_xr_class(&node, COLLIDING) {
        1
    } else if ancestor(&node, |above| is_xr_class(above, COLLIDING)).is_some() {
        2
    } else {
        0
    }
}
