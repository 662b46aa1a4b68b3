//! Plays out other players' streams: platforms in each physics tick, everything else once per
//! frame. Trackers are at their predicted poses, except during physics ticks.

use godot::{
    classes::{Engine, Node3D},
    obj::InstanceId,
    prelude::*,
};
use synced_physics::{BodyOffset, NodeOwnership};
use synced_protocol::{id::NodeId, input::InputFrame, time::Micros, value::BodyState};

use crate::{
    engine::{
        math, physics_interpolation, pose, property::PropertyWrite, raw, rigid_body::RigidBody,
        space, variant,
    },
    state::{
        NodeHandle, ReplicatedNode, SceneNode, SceneNodes, SessionHandle, SessionState, SharedBody,
    },
    tracker::{Tracker, openxr},
};

/// The playout pass and its reusable buffers.
#[derive(Debug, Default)]
pub(crate) struct PlayoutPass {
    /// Most streams carry the transform of a `Node3D`, which can be set without a Variant.
    transforms: Vec<(InstanceId, Transform3D)>,
    others: Vec<PropertyWrite>,
    /// The bodies that a recording moves.
    bodies: Vec<(RigidBody, BodyState)>,
    poses: Vec<(Gd<Node3D>, InputFrame)>,
    jumped: Vec<NodeHandle>,
    /// Whether a physics tick has moved the trackers to their measured poses.
    is_measured: bool,
}

impl PlayoutPass {
    /// Applies each stream's value at its sender's playout time.
    pub(crate) fn run(&mut self, session: &SessionHandle) {
        session.with(|state| self.sample(state));
        raw::set_transforms(&self.transforms);
        if !self.transforms.is_empty() && physics_interpolation::is_enabled() {
            let nodes = self.transforms.iter();
            let nodes =
                nodes.filter_map(|(node, _)| Gd::<Node3D>::try_from_instance_id(*node).ok());
            nodes.for_each(|node| physics_interpolation::skip(&node));
        }
        self.transforms.clear();
        for write in self.others.drain(..) {
            write.apply();
        }
        for (mut body, state) in self.bodies.drain(..).filter(|(body, _)| body.is_alive()) {
            body.jump(&BodyOffset::between(&body.state(), &state));
        }
        move_nodes(&mut self.poses);
        emit_jumps(&mut self.jumped);
    }

    /// Moves the predicted trackers to their measured poses, so that a prediction hits nothing.
    pub(crate) fn before_physics(&mut self, session: &SessionHandle) {
        if !std::mem::replace(&mut self.is_measured, true) {
            self.collect_poses(session, |stream| {
                stream.predicted().map(|_| *stream.latest())
            });
            for (mut root, frame) in self.poses.drain(..) {
                move_node(&mut root, &frame);
                pose::flush(&mut root);
            }
        }
    }

    /// Moves the trackers back. Scripts that await `process_frame` run before [`Self::run`], and
    /// would otherwise see them alternate between both poses.
    pub(crate) fn after_physics(&mut self, session: &SessionHandle) {
        if std::mem::take(&mut self.is_measured) {
            self.collect_poses(session, |stream| stream.predicted().copied());
            move_nodes(&mut self.poses);
        }
    }

    fn collect_poses(&mut self, session: &SessionHandle, pose: fn(&Tracker) -> Option<InputFrame>) {
        session.with(|state| {
            let me = state.connection.me();
            let poses = state.scene.trackers().filter_map(|(_, node, tracker)| {
                let is_remote = node.binding().is_some() && !node.is_claimed_by(me);
                let pose = pose(tracker).filter(|_| is_remote && node.is_alive())?;
                Some((tracker.spatial(node.root())?, pose))
            });
            self.poses.extend(poses);
        });
    }

    /// Moves other players' platforms once per physics tick, so that bodies ride on them smoothly.
    pub(crate) fn run_physics(&mut self, session: &SessionHandle) {
        // Events are applied after a frame's ticks, so a tick sees older data.
        let tick = Engine::singleton().get_physics_frames().saturating_sub(1);
        session.with(|state| {
            for stream in state.streams.platforms_mut() {
                let times = state.clock.shown_in_tick(stream.sender(), tick);
                let shown_at = state.clock.stream_time(stream.node(), times);
                self.others
                    .extend(stream.play(shown_at).map(|value| PropertyWrite {
                        target: stream.target().clone(),
                        value: variant::to_engine(&value, &state.directory),
                    }));
            }
        });
        self.others.drain(..).for_each(|write| write.apply());
    }

    fn sample(&mut self, state: &mut SessionState) {
        let me = state.connection.me();
        let tracker = state.scene.trackers().next();
        let display_delay = tracker.and_then(|_| openxr::time_until_display());
        state
            .clock
            .set_display_delay(display_delay.unwrap_or_default());
        // A game server displays nothing, and its scripts judge hits.
        if state.roster.is_game_server(me) {
            state.clock.set_prediction_max(Micros::ZERO);
        }
        state.scene.for_each_tracker(|node| {
            // Without a session, a tracker is captured even if nobody owns it.
            let is_captured = node.tracker().is_some_and(|tracker| tracker.is_capturing());
            if !node.is_claimed_by(me) && !is_captured {
                let sender = node.ownership().map(NodeOwnership::sender);
                let times = state.clock.shown_at(sender.unwrap_or_default());
                let predicted_at = state.clock.predicted_at(sender.unwrap_or_default());
                // A teleport of the rig moves the hand only when the rig's own value is shown.
                let id = || {
                    state
                        .directory
                        .id_of(node.handle().node().instance_id_unchecked())
                };
                let is_on_rig = times.trackers != times.values
                    && id().is_some_and(|id| has_live_ancestor(state.replicated.ancestry(id)));
                let jumped_at = if is_on_rig {
                    times.values
                } else {
                    times.trackers
                };
                self.sample_tracker(node, [times.trackers, predicted_at], jumped_at);
            }
        });
        let is_displaced = space::root::is_displaced();
        for stream in state
            .streams
            .iter_mut()
            .filter(|stream| !stream.moves_platform())
        {
            if stream.is_body() && is_simulated(&state.scene, stream.node()) {
                // The stream of a catch begins when the body has reached the hand.
                let body = state.scene.get(stream.node()).and_then(SceneNode::body);
                if body.is_some_and(|body| body.logic().is_caught()) {
                    continue;
                }
                stream.left_to_scene();
            }
            let times = state.clock.shown_at(stream.sender());
            if let Some(value) = stream.play(state.clock.stream_time(stream.node(), times)) {
                if stream.is_body() && value.is_body_state() {
                    let body = state.scene.alive(stream.node()).and_then(SceneNode::body);
                    self.bodies
                        .extend(body.and_then(|body| body.recorded(&value)));
                    continue;
                }
                let is_plain = !is_displaced || stream.target().converted().is_none();
                match stream
                    .spatial()
                    .filter(|_| is_plain)
                    .zip(variant::to_transform(&value))
                {
                    Some(transform) => self.transforms.push(transform),
                    None => self.others.push(PropertyWrite {
                        target: stream.target().clone(),
                        value: variant::to_engine(&value, &state.directory),
                    }),
                }
            }
        }
    }

    /// Signals the tracker's jumps up to the session time `jumped_at`.
    fn sample_tracker(
        &mut self,
        node: &mut SceneNode,
        [shown_at, predicted_at]: [Micros; 2],
        jumped_at: Micros,
    ) {
        let Some((tracker, handle, root)) = node.tracked() else {
            return;
        };
        let Some(frame) = tracker.remote_at(shown_at, predicted_at) else {
            return;
        };
        if let Some(root) = tracker.spatial(root) {
            self.poses.push((root, frame));
            if tracker.take_jump(jumped_at, 0) {
                self.jumped.push(handle.clone());
            }
        }
    }
}

/// Whether any but the first of these nodes has a live property.
fn has_live_ancestor<'a>(ancestry: impl Iterator<Item = &'a ReplicatedNode>) -> bool {
    let mut properties = ancestry.skip(1).flat_map(|node| &node.spawn().properties);
    properties.any(|property| property.lane.is_live())
}

/// Whether the local scene moves the node's body.
fn is_simulated(scene: &SceneNodes, node: NodeId) -> bool {
    let body = scene.get(node).and_then(SceneNode::body);
    body.is_some_and(SharedBody::is_simulated)
}

/// Moves each node to the pose of its controller. The node's scale is unchanged.
pub(crate) fn move_nodes(poses: &mut Vec<(Gd<Node3D>, InputFrame)>) {
    for (mut node, frame) in poses.drain(..) {
        move_node(&mut node, &frame);
    }
}

fn move_node(node: &mut Gd<Node3D>, frame: &InputFrame) {
    let above = space::root::above(node);
    if node.is_instance_valid() {
        node.set_quaternion(math::quaternion(above.orientation(frame.orientation)));
    }
    // A script's notification handler may have freed the node.
    if node.is_instance_valid() {
        node.set_position(math::vector3(above.point(frame.position)));
        physics_interpolation::skip(node);
    }
}

pub(crate) fn emit_jumps(jumped: &mut Vec<NodeHandle>) {
    for node in jumped.drain(..) {
        if node.is_instance_valid() {
            node.emit("tracker_jumped", &[]);
        }
    }
}
