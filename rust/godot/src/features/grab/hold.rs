//! A node in a hand of this player.

use godot::{
    classes::{Node3D, RigidBody3D},
    prelude::*,
};
use synced_protocol::time::Micros;

use super::motion_history::MotionHistory;
use crate::{
    classes::{grab::SyncedGrab, node::SyncedNode},
    engine::{math, rigid_body::RigidBody},
};

/// What the session has answered to the request for the held node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HoldState {
    /// Nothing yet.
    Requested,
    /// This player owns the node.
    Confirmed,
}

#[derive(Debug)]
pub(crate) struct Hold {
    pub grab: Gd<SyncedGrab>,
    /// The `SyncedNode` of what is held.
    pub synced: Gd<SyncedNode>,
    pub root: Gd<Node3D>,
    pub hand: Gd<SyncedNode>,
    pub hand_root: Gd<Node3D>,
    /// The root's transform relative to the hand.
    pub offset: Transform3D,
    pub(super) state: HoldState,
    /// Whether the hand's grip began it, and will end it.
    pub is_automatic: bool,
    pub hand_history: MotionHistory,
    pub parent_history: MotionHistory,
}

impl Hold {
    /// # Errors
    /// What the game has done wrong.
    pub(super) fn new(
        grab: &Gd<SyncedGrab>,
        hand: &Gd<SyncedNode>,
        is_automatic: bool,
    ) -> Result<Self, String> {
        if !hand.is_instance_valid() {
            return Err("the hand was freed".to_owned());
        }
        let (root, synced) = grab.bind().parts()?;
        let hand_root = hand.bind().get_root();
        let hand_root = hand_root.and_then(|root| root.try_cast::<Node3D>().ok());
        let hand_root = hand_root.ok_or("the hand's root is no Node3D")?;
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
            is_automatic,
            state: HoldState::Requested,
            hand_history: MotionHistory::default(),
            parent_history: MotionHistory::default(),
        })
    }

    pub(crate) fn is_alive(&self) -> bool {
        let is_hand_there = self.hand.is_instance_valid() && self.hand_root.is_instance_valid();
        is_hand_there && self.hand_root.is_inside_tree() && self.has_root()
    }

    /// Whether the held node still exists, even if its hand does not.
    pub(crate) fn has_root(&self) -> bool {
        let is_there = self.grab.is_instance_valid()
            && self.synced.is_instance_valid()
            && self.root.is_instance_valid();
        is_there && self.root.is_inside_tree()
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

    /// Keeps the scale that a script or an animation has given to the root: a hand only moves it.
    pub(super) fn adopt_scale(&mut self) {
        let held = self.offset.basis.get_scale();
        let present = self.root.get_global_transform().basis.get_scale();
        let factor = present / held;
        // A scale of zero would lose the rotation.
        let is_usable = factor.is_finite() && factor.x * factor.y * factor.z != 0.0;
        if is_usable && factor.distance_to(Vector3::ONE) > 1e-4 {
            self.offset.basis = self.offset.basis * Basis::from_scale(factor.abs());
        }
    }

    /// Records where the hand is, for a throw.
    pub(crate) fn record(&mut self, now: Micros) {
        let (hand, parent) = (self.hand_transform(), self.parent_transform());
        self.hand_history.record(now, &hand);
        self.parent_history.record(now, &parent);
    }

    /// Keeps the body where the hand puts it, or gives it back to the game. The property `freeze` stays as it is: where it is synced, the body
    /// would hang in the air for everyone once this player is gone.
    pub(crate) fn keep_body(&self, is_kept: bool) {
        if let Some(mut body) = RigidBody::of(&self.root.clone().upcast()) {
            body.set_frozen(is_kept);
        }
    }

    pub(crate) fn body(&self) -> Option<Gd<RigidBody3D>> {
        self.root.clone().try_cast().ok()
    }
}
