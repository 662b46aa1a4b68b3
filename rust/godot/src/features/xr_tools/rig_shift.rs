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
    pub(crate) fn follow(&mut self, tools: &Shared<XrTools>) -> Option<()> {
        let known = self.0.take();
        let hand = tools.borrow().hands().any_hand()?.clone().upcast::<Node>();
        let (world, pose) = (root::node()?, root::pose().spatial);
        self.0 = Some((world.instance_id(), pose));
        let (_, before) = known.filter(|it| it.0 == world.instance_id() && it.1 != pose)?;
        let origin = ancestor(&hand, |it| it.is_class("XROrigin3D"))
            .filter(|it| world.is_ancestor_of(it))?;
        let parts = origin
            .find_children_ex("")
            .type_("Node3D")
            .owned(false)
            .done();
        let parts: Vec<_> = parts.iter_shared().map(Gd::cast::<Node3D>).collect();
        for part in parts {
            carry(part, pose.since(before));
        }
        Some(())
    }
}

fn carry(mut part: Gd<Node3D>, step: Isometry) -> Option<()> {
    (part.is_instance_valid() && part.is_inside_tree() && part.is_set_as_top_level())
        .then_some(())?;
    let parent = part.get_parent()?.try_cast::<Node3D>().ok()?;
    let error = |it: Transform3D| it.origin.distance_to(parent.get_global_position());
    let from = part.get_global_transform();
    if !space::has_followed(error(from), error(step.transform(from))) {
        part.set_global_transform(step.transform(from));
    }
    part.is_instance_valid()
        .then(|| placement::shift(&part.upcast(), step))
}
