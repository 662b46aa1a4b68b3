//! Moves the top-level parts of the player's rig with the world root.
//!
//! XR Tools detaches its hands and its player body from the `XROrigin3D`. After a shift, they would
//! be streamed at their old place until the next tick, and then collide on their way to the rig.

use godot::prelude::*;

use super::{classes::ancestor, registry::XrTools};
use crate::{
    engine::{
        placement,
        space::{self, Isometry, root},
    },
    state::Shared,
};

/// The world root and its pose, as the rig has last seen them.
#[derive(Debug, Default)]
pub(crate) struct RigShift(Option<(InstanceId, Isometry)>);

impl RigShift {
    /// May run scripts.
    pub(crate) fn follow(&mut self, tools: &Shared<XrTools>) {
        let known = self.0.take();
        let Some(hand) = tools
            .borrow()
            .hands()
            .any_hand()
            .map(|hand| hand.clone().upcast::<Node>())
        else {
            return;
        };
        let Some(world) = root::node() else {
            return;
        };
        let pose = root::pose().spatial;
        self.0 = Some((world.instance_id(), pose));
        let Some((_, before)) =
            known.filter(|known| known.0 == world.instance_id() && known.1 != pose)
        else {
            return;
        };
        let Some(origin) = ancestor(&hand, |node| node.is_class("XROrigin3D"))
            .filter(|origin| world.is_ancestor_of(origin))
        else {
            return;
        };
        let parts = origin
            .find_children_ex("")
            .type_("Node3D")
            .owned(false)
            .done();
        let parts: Vec<_> = parts.iter_shared().map(Gd::cast::<Node3D>).collect();
        for part in parts {
            carry(part, pose.since(before));
        }
    }
}

fn carry(mut part: Gd<Node3D>, step: Isometry) {
    if !(part.is_instance_valid() && part.is_inside_tree() && part.is_set_as_top_level()) {
        return;
    }
    let Some(Ok(parent)) = part.get_parent().map(Gd::try_cast::<Node3D>) else {
        return;
    };
    let error = |pose: Transform3D| pose.origin.distance_to(parent.get_global_position());
    let from = part.get_global_transform();
    if !space::has_followed(error(from), error(step.transform(from))) {
        part.set_global_transform(step.transform(from));
    }
    if part.is_instance_valid() {
        placement::shift(&part.upcast(), step);
    }
}
