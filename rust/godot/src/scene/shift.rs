//! Keeps everything in its place in shared space when the game moves the world root.

use godot::prelude::*;
use synced_protocol::id::{NodeId, PlayerId};

use crate::{
    engine::{
        placement,
        pose::GlobalPose,
        property::PropertyWrite,
        space::{
            self, Isometry,
            root::{self, RootPose},
        },
    },
    state::{SceneNode, SessionHandle, SharedBody},
};

/// What is needed of a node that has values in global coordinates.
struct ShiftedNode {
    id: NodeId,
    root: Gd<Node>,
    /// The properties in global coordinates, with their last shared values, or null if unknown.
    values: Vec<PropertyWrite>,
    is_held: bool,
    is_body: bool,
    /// Whether the session has placed the node, also without a synced pose.
    is_placed: bool,
    /// The shared position in meters of a body that physics is moving.
    moving_at: Option<glam::Vec3>,
}

/// Catches up with the world root. Godot signals a moved node only later, so this must precede any
/// conversion if scripts may have run. May run scripts if the root has moved.
pub(crate) fn follow(session: &SessionHandle) {
    let (earlier, present) = (root::id(), session.with(|state| state.roots.current()));
    let Some(before) = root::update(present.as_ref()) else {
        return;
    };
    // Another root changes the coordinates, but moves nothing.
    let moved = present.filter(|root| earlier == Some(root.instance_id()));
    let nodes: Vec<_> = session.with(|state| {
        let me = state.connection.me();
        let bound = state
            .scene
            .iter_mut()
            .filter(|(_, node)| node.is_alive() && node.binding().is_some());
        let shifted = bound.filter_map(|(id, node)| {
            let step = step_of(node.root(), before);
            if let Some(body) = node
                .body_mut()
                .filter(|_| moved.is_some() && !step.is_identity())
            {
                body.shifted(step);
            }
            ShiftedNode::of(id, node, me)
        });
        let shifted: Vec<_> = shifted.collect();
        // A shared value changes without a notification if its node stays where it is.
        let global = shifted.iter().filter(|node| !node.values.is_empty());
        for id in global.map(|node| node.id) {
            state.scene.wake(id);
        }
        shifted
    });
    // A root can have several `SyncedNode`s.
    let mut seen = std::collections::HashSet::new();
    for has_pose in [true, false] {
        for node in &nodes {
            if root::is_unattached(&node.root)
                && node.has_pose() == has_pose
                && (has_pose || node.is_placed)
                && seen.insert(node.root.instance_id())
            {
                node.carry(step_of(&node.root, before), moved.as_ref());
            }
        }
    }
    nodes.iter().for_each(|node| node.keep_values(before));
    if let Some(top) = moved.filter(Gd::is_instance_valid) {
        placement::shift(
            &top,
            root::pose().at(&top, &top).since(before.at(&top, &top)),
        );
    }
}

fn step_of(node: &Gd<Node>, before: RootPose) -> Isometry {
    root::around(node).since(before.around(node))
}

impl ShiftedNode {
    fn of(id: NodeId, node: &SceneNode, me: PlayerId) -> Option<Self> {
        let properties = node.binding()?.properties().iter();
        let global = properties.filter(|property| property.target().in_global_space().is_some());
        let values: Vec<_> = global
            .filter_map(|property| {
                property
                    .shown()
                    .or_else(|| Some(property.write(property.live()?.last_value())))
            })
            .collect();
        (!values.is_empty() || root::is_unattached(node.root())).then(|| Self {
            id,
            root: node.root().clone(),
            values,
            is_held: node.is_streamed_by(me),
            is_body: node.body().is_some(),
            is_placed: node.tracker().is_some() || node.spawned_with().is_some(),
            moving_at: node.body().and_then(SharedBody::last_position),
        })
    }

    fn poses(&self) -> impl Iterator<Item = (&space::SpatialProperty, &Variant)> {
        let all = self
            .values
            .iter()
            .filter_map(|write| Some((write.target.in_global_space()?, &*write.value)));
        all.filter(|(property, _)| property.places(&self.root))
    }

    fn has_pose(&self) -> bool {
        self.poses().next().is_some()
    }

    /// Moves a node that inherits no transform from the root, unless the game has done so.
    fn carry(&self, step: Isometry, moved: Option<&Gd<Node>>) {
        let is_inside = moved
            .is_some_and(|moved| moved.is_instance_valid() && moved.is_ancestor_of(&self.root));
        // In mixed reality, the player's rig stays in the real room.
        let stays = self.is_held && self.has_pose() && !is_inside;
        let Some(pose) = GlobalPose::of(&self.root).filter(|_| !stays && !step.is_identity())
        else {
            return;
        };
        let error_after = |step| match self.moving_at {
            Some(position) => pose.moved(step).shared_position().distance(position),
            None => self
                .poses()
                .map(|(spatial, value)| spatial.distance_after(step, value))
                .sum(),
        };
        if space::has_followed(error_after(Isometry::IDENTITY), error_after(step)) {
            return;
        }
        placement::teleport(&self.root, || pose.moved(step).apply(&self.root));
        if self.root.is_instance_valid() {
            self.root.clone().reset_physics_interpolation();
        }
    }

    /// Keeps the shift from counting as a script's write.
    fn keep_values(&self, before: RootPose) {
        for write in &self.values {
            let is_kept = write.target.pin(&write.value, before);
            let is_velocity = write
                .target
                .in_global_space()
                .is_some_and(|spatial| spatial.is_velocity());
            // The rounding of many shifts would add up, and the engine does not turn a velocity.
            let is_due = is_velocity || (is_kept && root::is_unattached(&self.root));
            if is_due && !write.value.is_nil() && !self.is_held && !self.is_body {
                write.apply();
            }
        }
    }
}
