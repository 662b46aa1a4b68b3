//! A node held by one of this player's hands.

use godot::{
    classes::{Node3D, RigidBody3D},
    prelude::*,
};
use synced_protocol::time::Micros;

use super::{handle::GrabHandle, motion_history::MotionHistory};
use crate::{
    engine::{math, rigid_body::RigidBody},
    features::jumps::Jumps,
    state::NodeHandle,
};

/// The status of the ownership request for the held node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HoldState {
    /// The request is pending.
    Requested,
    /// This player owns the node.
    Confirmed,
}

#[derive(Debug)]
pub(crate) struct Hold {
    grab: GrabHandle,
    /// The held node's `SyncedNode`.
    synced: NodeHandle,
    root: Gd<Node3D>,
    hand: NodeHandle,
    hand_root: Gd<Node3D>,
    /// The root's transform relative to the hand.
    offset: Transform3D,
    state: HoldState,
    trigger: Trigger,
    /// Whether the hold has come from another room, and its new hand has not reported a closed grip
    /// yet. A new tracker starts with an open grip, which must not drop the node.
    awaits_grip: bool,
    hand_history: MotionHistory,
    parent_history: MotionHistory,
}

/// What has started a hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trigger {
    Script,
    /// Auto-grab also ends the hold, when the grip opens.
    AutoGrab,
}

impl Hold {
    /// # Errors
    /// Returns a message if the hand or the node is freed, misconfigured or outside the tree.
    pub(super) fn new(
        grab: &GrabHandle,
        hand: &NodeHandle,
        trigger: Trigger,
    ) -> Result<Self, String> {
        let (root, synced) = grab.class().parts()?;
        let hand_root = hand.class().get_root();
        let hand_root = hand_root.and_then(|root| root.try_cast::<Node3D>().ok());
        let hand_root = hand_root.ok_or("the hand's root is not a Node3D")?;
        if !root.is_inside_tree() || !hand_root.is_inside_tree() {
            return Err("the hand or the node is outside the tree".to_owned());
        }
        let hand_transform = math::unscaled(hand_root.get_global_transform());
        Ok(Self {
            offset: hand_transform.affine_inverse() * root.get_global_transform(),
            grab: grab.clone(),
            hand: hand.clone(),
            synced,
            root,
            hand_root,
            trigger,
            awaits_grip: false,
            state: HoldState::Requested,
            hand_history: MotionHistory::default(),
            parent_history: MotionHistory::default(),
        })
    }

    pub(super) const fn grab(&self) -> &GrabHandle {
        &self.grab
    }

    pub(super) const fn synced(&self) -> &NodeHandle {
        &self.synced
    }

    pub(super) const fn root(&self) -> &Gd<Node3D> {
        &self.root
    }

    pub(super) const fn hand(&self) -> &NodeHandle {
        &self.hand
    }

    pub(super) const fn offset(&self) -> Transform3D {
        self.offset
    }

    pub(super) const fn trigger(&self) -> Trigger {
        self.trigger
    }

    pub(super) const fn await_grip(&mut self) {
        self.awaits_grip = true;
    }

    /// Takes the state of the hand's grip. Returns whether auto-grab must release the node.
    pub(super) const fn follow_grip(&mut self, is_open: bool) -> bool {
        self.awaits_grip &= is_open;
        matches!(self.trigger, Trigger::AutoGrab) && is_open && !self.awaits_grip
    }

    pub(super) const fn state(&self) -> HoldState {
        self.state
    }

    pub(super) const fn set_state(&mut self, state: HoldState) {
        self.state = state;
    }

    pub(super) const fn hand_history(&self) -> &MotionHistory {
        &self.hand_history
    }

    pub(super) const fn parent_history(&self) -> &MotionHistory {
        &self.parent_history
    }

    /// Moves the held node to the hand of `to`. Returns `false` if that is the same hand.
    pub(super) fn change_hand(&mut self, to: &Self) -> bool {
        if self.hand.is_same(&to.hand) {
            return false;
        }
        self.hand = to.hand.clone();
        self.hand_root = to.hand_root.clone();
        self.offset = to.offset;
        self.trigger = to.trigger;
        self.awaits_grip = false;
        self.forget_motion();
        true
    }

    /// Whether one of this frame's jumps has moved the hand.
    pub(super) fn is_moved_by(&self, jumps: &Jumps) -> bool {
        jumps.carries(&self.hand_root.clone().upcast())
            || jumps.is_recentered()
            || (jumps.was_recentered() && self.hand_root.is_class("XRNode3D"))
    }

    /// Excludes the motion so far from a throw.
    pub(super) fn forget_motion(&mut self) {
        self.hand_history.clear();
        self.parent_history.clear();
    }

    /// Records the hand's motion. Returns the root and its new global transform.
    pub(super) fn follow_hand(&mut self, now: Micros) -> (Gd<Node3D>, Transform3D) {
        self.record(now);
        self.adopt_scale();
        (self.root.clone(), self.hand_transform() * self.offset)
    }

    pub(crate) fn is_alive(&self) -> bool {
        let is_hand_valid = self.hand.is_instance_valid() && self.hand_root.is_instance_valid();
        is_hand_valid && self.hand_root.is_inside_tree() && self.has_root()
    }

    /// Whether the held node still exists, even if its hand does not.
    pub(crate) fn has_root(&self) -> bool {
        let is_valid = self.grab.is_instance_valid()
            && self.synced.is_instance_valid()
            && self.root.is_instance_valid();
        is_valid && self.root.is_inside_tree()
    }

    /// The hand's global transform, without its scale.
    pub(crate) fn hand_transform(&self) -> Transform3D {
        math::unscaled(self.hand_root.get_global_transform())
    }

    /// The global transform of the space that the hand moves in.
    pub(crate) fn parent_transform(&self) -> Transform3D {
        let parent = self.hand_root.get_parent_node_3d();
        parent.map_or(Transform3D::IDENTITY, |parent| {
            parent.get_global_transform()
        })
    }

    /// Adopts any scale that a script or an animation has applied to the root, because a hand only
    /// moves and rotates it.
    fn adopt_scale(&mut self) {
        let held = self.offset.basis.get_scale();
        let present = self.root.get_global_transform().basis.get_scale();
        let factor = present / held;
        // A scale of zero would lose the rotation.
        let is_usable = factor.is_finite() && factor.x * factor.y * factor.z != 0.0;
        if is_usable && factor.distance_to(Vector3::ONE) > 1e-4 {
            self.offset.basis = self.offset.basis * Basis::from_scale(factor.abs());
        }
    }

    /// Records the hand's pose, for computing a throw.
    fn record(&mut self, now: Micros) {
        let (hand, parent) = (self.hand_transform(), self.parent_transform());
        self.hand_history.record(now, &hand);
        self.parent_history.record(now, &parent);
    }

    /// Freezes or unfreezes the body without changing its `freeze` property. The property may be
    /// synced, and would then leave the body frozen in midair for everyone if this player
    /// disconnected.
    pub(crate) fn set_frozen(&self, is_frozen: bool) {
        if let Some(mut body) = RigidBody::of(&self.root.clone().upcast()) {
            body.set_frozen(is_frozen);
        }
    }

    pub(crate) fn body(&self) -> Option<Gd<RigidBody3D>> {
        self.root.clone().try_cast().ok()
    }
}
