//! The hands and snap zones that carry pickables through this player's jumps.

use godot::{
    classes::{Node, XrNode3D},
    prelude::*,
};

use super::script;
use crate::{engine::hierarchy::self_and_ancestors, features::jumps::Jumps, tracker::FollowerJump};

/// A pickup function or a snap zone below the `XROrigin3D`.
#[derive(Debug)]
pub(super) struct LocalHolder {
    node: Gd<Node>,
    is_tracked: bool,
    is_gripping: bool,
    jump: FollowerJump,
    shift: FollowerJump,
}

impl LocalHolder {
    pub(super) fn new(node: Gd<Node>) -> Self {
        Self {
            node,
            is_tracked: true,
            is_gripping: false,
            jump: FollowerJump::default(),
            shift: FollowerJump::default(),
        }
    }

    pub(super) const fn node(&self) -> &Gd<Node> {
        &self.node
    }

    /// Takes the state of a hand's grip. Returns whether it has just closed.
    pub(super) const fn follow_grip(&mut self, is_gripping: bool) -> bool {
        !std::mem::replace(&mut self.is_gripping, is_gripping) && is_gripping
    }

    pub(super) fn is_alive(&self) -> bool {
        self.node.is_instance_valid()
    }

    /// Returns the node if the world root may have moved it in this frame. The hand measures its
    /// motion in the same or the next frame. Must be called once per frame.
    pub(super) fn follow_root(&mut self, jumps: &Jumps) -> Option<Gd<Node>> {
        self.shift
            .follow(jumps.has_root_jumped(), false)
            .then(|| self.node.clone())
    }

    /// Returns the node if it may have jumped in this frame. Must be called once per frame.
    pub(super) fn follow(&mut self, jumps: &Jumps) -> Option<Gd<Node>> {
        let controller = self_and_ancestors(&self.node)
            .find_map(|ancestor| ancestor.try_cast::<XrNode3D>().ok());
        let is_tracked = controller.is_none_or(|controller| controller.get_has_tracking_data());
        let is_regained = !std::mem::replace(&mut self.is_tracked, is_tracked) && is_tracked;
        let is_jump = is_regained || jumps.is_recentered() || jumps.carries(&self.node);
        self.jump.follow(is_jump, true).then(|| self.node.clone())
    }
}

/// Excludes a holder's motion so far from a throw. XR Tools averages the global steps of the last
/// frames, including jumps, and has no public way to reset them.
pub(super) fn forget_motion(holder: &Gd<Node>) {
    let averager = script::get(holder, "_velocity_averager").try_to::<Gd<RefCounted>>();
    if let Some(averager) = averager
        .ok()
        .filter(|averager| averager.has_method("clear"))
    {
        script::call(&averager, "clear", &[]);
    }
}
