//! One of the hands that hold a node.

use godot::{classes::Engine, classes::Node3D, prelude::*};
use synced_physics::{FrameClocks, Grip, MotionHistory};
use synced_protocol::{attachment::MAX_REACH_M, input::Pose, time::Micros};

use super::{grip_points, handle::GrabHandle};
use crate::{
    engine::{math, pose, raw::tick_length, space},
    features::{holding::travel::travelers::Trigger, jumps::Jumps},
    state::{NodeHandle, SessionState},
    tracker::TrackerTarget,
};

/// A hand has left a node if their distance has grown by this much since the grab, in meters.
const SLACK: f32 = 0.15;

#[derive(Debug)]
pub(super) struct HoldingHand {
    node: NodeHandle,
    root: Gd<Node3D>,
    /// The held node's transform relative to the hand.
    offset: Transform3D,
    /// The grip point at which the hand holds the node.
    marker: Option<InstanceId>,
    /// The number of consecutive frames in which the hand has been too far from a pulled body.
    strained_frames: u8,
    trigger: Trigger,
    /// Whether the hold has come from another room, and its new hand has not reported a closed grip
    /// yet. A new tracker starts with an open grip, which must not drop the node.
    awaits_grip: bool,
    history: MotionHistory,
    parent_history: MotionHistory,
}

impl HoldingHand {
    /// # Errors
    /// Returns a message if the hand is misconfigured, or if it or `held` is outside the tree.
    pub(super) fn new(
        node: &NodeHandle,
        held: &Gd<Node3D>,
        trigger: Trigger,
    ) -> Result<Self, String> {
        let root = node.class().get_root();
        let root = root.and_then(|root| root.try_cast::<Node3D>().ok());
        let root = root.ok_or("the hand's root is not a Node3D")?;
        if !held.is_inside_tree() || !root.is_inside_tree() {
            return Err("the hand or the node is outside the tree".to_owned());
        }
        let transform = math::unscaled(root.get_global_transform());
        if transform.origin.distance_to(held.get_global_position()) > MAX_REACH_M {
            return Err(format!(
                "the node is more than {MAX_REACH_M} m from the hand. Move it there first"
            ));
        }
        Ok(Self {
            node: node.clone(),
            root,
            offset: transform.affine_inverse() * held.get_global_transform(),
            marker: None,
            strained_frames: 0,
            trigger,
            awaits_grip: false,
            history: MotionHistory::default(),
            parent_history: MotionHistory::default(),
        })
    }

    pub(super) const fn node(&self) -> &NodeHandle {
        &self.node
    }

    pub(super) const fn offset(&self) -> Transform3D {
        self.offset
    }

    pub(super) fn grip(&self) -> Grip {
        Grip {
            holder: math::pose(self.transform()),
            offset: math::pose(self.offset),
        }
    }

    /// Takes the global pose of the body in this frame, if the hand pulls it.
    pub(super) fn measure_strain(&mut self, body: Option<Pose>) {
        let is_strained = body.is_some_and(|body| self.grip().is_torn_off(body));
        self.strained_frames = if is_strained {
            self.strained_frames + 1
        } else {
            0
        };
    }

    /// A body follows a teleport only at the end of the frame, so one frame does not count.
    pub(super) const fn is_torn_off(&self) -> bool {
        self.strained_frames > 1
    }

    pub(super) const fn marker(&self) -> Option<InstanceId> {
        self.marker
    }

    /// Moves the hand's grip to the nearest grip point of the `held` node that is not `taken`.
    pub(super) fn snap(
        &mut self,
        state: &SessionState,
        grab: &GrabHandle,
        held: &Gd<Node3D>,
        taken: Option<InstanceId>,
    ) {
        let tracker = self
            .node
            .class()
            .id()
            .and_then(|id| state.scene.get(id)?.tracker());
        let is_left = tracker.is_some_and(|tracker| tracker.target() == TrackerTarget::LeftHand);
        let at = self.grip().offset.inverse().position;
        let distance = |point: &grip_points::GripPoint| point.pose.position.distance(at);
        let nearest = grip_points::of(grab, held, is_left)
            .min_by(|one, other| distance(one).total_cmp(&distance(other)));
        if let Some(point) = nearest.filter(|point| Some(point.marker) != taken) {
            let offset = point.pose.inverse();
            self.offset = math::transform(offset.position, offset.orientation)
                .scaled_local(self.offset.basis.get_scale());
            self.marker = Some(point.marker);
        }
    }

    /// Holds the node at a global transform, from any distance.
    pub(super) fn hold_at(&mut self, held: Transform3D) {
        self.offset = self.transform().affine_inverse() * held;
    }

    pub(super) const fn trigger(&self) -> Trigger {
        self.trigger
    }

    pub(super) const fn history(&self) -> &MotionHistory {
        &self.history
    }

    pub(super) const fn parent_history(&self) -> &MotionHistory {
        &self.parent_history
    }

    pub(super) const fn await_grip(&mut self) {
        self.awaits_grip = true;
    }

    /// Takes the state of the hand's grip. Returns whether auto-grab must release the hand.
    pub(super) const fn follow_grip(&mut self, is_open: bool) -> bool {
        self.awaits_grip &= is_open;
        matches!(self.trigger, Trigger::AutoGrab) && is_open && !self.awaits_grip
    }

    /// Keeps the node at the global transform to which another hand has moved it. If this hand has
    /// left the node or is at a grip point, the node returns to its old offset instead.
    pub(super) fn take_back(&mut self, held: Transform3D) {
        let offset = self.transform().affine_inverse() * held;
        if self.marker.is_none() && offset.origin.length() <= self.offset.origin.length() + SLACK {
            self.offset = offset;
        }
    }

    /// Returns whether the hand has jumped in this frame. A throw then excludes the motion so far.
    pub(super) fn follow_jumps(&mut self, state: &SessionState, jumps: &Jumps) -> bool {
        let id = self.node.class().id();
        let tracker = id.and_then(|id| state.scene.get(id)?.tracker());
        let has_jumped = tracker.is_some_and(|tracker| tracker.has_jumped())
            || jumps.carries(&self.root.clone().upcast())
            || jumps.is_recentered()
            || (jumps.was_recentered() && self.root.is_class("XRNode3D"));
        if has_jumped {
            self.history.clear();
            self.parent_history.clear();
        }
        has_jumped
    }

    pub(super) fn is_alive(&self) -> bool {
        self.node.is_instance_valid()
            && !self.node.class().is_despawned()
            && self.root.is_instance_valid()
            && self.root.is_inside_tree()
    }

    /// The hand's global transform, without its scale.
    pub(super) fn transform(&self) -> Transform3D {
        math::unscaled(self.root.get_global_transform())
    }

    /// The global transform of the space that the hand moves in.
    pub(super) fn parent_transform(&self) -> Transform3D {
        pose::parent_transform(&self.root)
    }

    /// Records the hand's pose, for computing a throw.
    pub(super) fn record(&mut self, now: Micros) {
        let to_shared = space::root::pose().spatial.inverse();
        let [hand, parent] =
            [self.transform(), self.parent_transform()].map(|pose| to_shared.transform(pose));
        let engine = Engine::singleton();
        let delta_s = self.root.get_process_delta_time() / engine.get_time_scale();
        let clocks = FrameClocks {
            real: now,
            simulated: Micros(engine.get_physics_frames() * tick_length().0),
            delta: Micros((delta_s * 1e6) as u64),
        };
        self.history.record(clocks, math::pose(hand));
        self.parent_history.record(clocks, math::pose(parent));
    }
}
