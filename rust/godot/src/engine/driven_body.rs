//! Answers the queries of a body's state machine, and executes its commands.

use glam::Vec3;
use godot::{classes::Node, prelude::*};
use synced_physics::{
    AnchorFrame, Command, EngineBody, Mode, ObjectId, Obstruction, Response, Velocities,
};
use synced_protocol::value::BodyState;

use super::{
    joints::{Anchor, SEARCH_INTERVAL_TICKS},
    rigid_body::RigidBody,
};

#[derive(Debug)]
pub(crate) struct DrivenBody {
    body: RigidBody,
    id: ObjectId,
    /// The colliders that the body passes through.
    ignored: Vec<Rid>,
    anchor: Anchor,
    /// For how many more queries the anchor counts as known.
    anchor_uses_left: u32,
}

impl DrivenBody {
    pub(crate) fn new(body: RigidBody) -> Self {
        Self {
            id: object_id(&body.node()),
            body,
            ignored: Vec::new(),
            anchor: Anchor::default(),
            anchor_uses_left: 0,
        }
    }

    pub(crate) const fn body(&self) -> &RigidBody {
        &self.body
    }

    /// Where the body's anchor is drawn, in shared space.
    pub(crate) fn drawn_anchor(&self) -> AnchorFrame {
        let mut frame = AnchorFrame::default();
        if let RigidBody::Solid(body, ..) = &self.body {
            frame.pose = Anchor::of(body).drawn();
        }
        self.to_shared(frame)
    }

    fn to_shared(&self, global: AnchorFrame) -> AnchorFrame {
        global.converted(|state| self.body.space().inverse().state(state))
    }
}

impl EngineBody for DrivenBody {
    fn id(&self) -> ObjectId {
        self.id
    }

    fn is_alive(&self) -> bool {
        self.body.is_alive()
    }

    fn mode(&self) -> Mode {
        match &self.body {
            body if body.is_frozen() => {
                if body.is_freeze_enabled() && body.is_enabled() {
                    Mode::Pinned
                } else {
                    Mode::Frozen
                }
            }
            body if !body.is_enabled() => Mode::Stopped,
            body if body.is_sleeping() => Mode::Asleep,
            _ => Mode::Awake,
        }
    }

    fn is_frozen(&self) -> bool {
        self.body.is_frozen()
    }

    fn state(&self) -> BodyState {
        self.body.state()
    }

    fn regular_state(&self) -> Option<BodyState> {
        self.body.regular_state()
    }

    fn assigned_velocities(&self) -> Velocities {
        self.body.node_velocities()
    }

    fn velocities(&self) -> Velocities {
        self.body.server_velocities()
    }

    fn colliders(&self, visit: &mut dyn FnMut(ObjectId)) {
        self.body.colliders(visit);
    }

    fn touches_moving(&self, speed_m_s: f32, counts: &dyn Fn(ObjectId) -> bool) -> bool {
        let is_moving = |other, velocity: Vec3| velocity.length() > speed_m_s && counts(other);
        self.body.find_contact(is_moving).is_some()
    }

    fn gravity(&self) -> Vec3 {
        self.body.gravity()
    }

    fn contains(&self, node: ObjectId) -> bool {
        node == self.id
            || node_in_tree(node).is_some_and(|node| self.body.node().is_ancestor_of(&node))
    }

    fn overlaps(&self, area: ObjectId) -> bool {
        node_in_tree(area).is_some_and(|mut area| {
            area.call("overlaps_body", &[self.body.node().to_variant()])
                .booleanize()
        })
    }

    fn can_collide_with(&self, other: ObjectId) -> bool {
        let other = node_in_tree(other).and_then(|node| RigidBody::of(&node));
        other.is_some_and(|other| self.body.can_collide_with(&other))
    }

    fn would_collide(&self, from: Vec3, to: Vec3) -> bool {
        self.body.would_collide(from, to)
    }

    fn cast(&self, from: &BodyState, way: Vec3) -> Option<Obstruction> {
        self.body.cast(from, way)
    }

    fn response(&self, other: ObjectId) -> Option<Response> {
        self.body.response(node_in_tree(other)?)
    }

    fn anchor(&mut self) -> Option<AnchorFrame> {
        if let (0, RigidBody::Solid(body, ..)) = (self.anchor_uses_left, &self.body) {
            (self.anchor, self.anchor_uses_left) = (Anchor::of(body), SEARCH_INTERVAL_TICKS);
        }
        self.anchor_uses_left = self.anchor_uses_left.saturating_sub(1);
        Some(self.to_shared(self.anchor.simulated()?))
    }

    fn passes_through(&self) -> bool {
        !self.ignored.is_empty()
    }

    fn execute(&mut self, command: Command) {
        match command {
            Command::Freeze => self.body.set_frozen(true),
            Command::Thaw => self.body.set_frozen(false),
            Command::Wake => self.body.set_sleeping(false),
            Command::SetVelocities(velocities) => self.body.set_velocities(velocities),
            Command::Shift(offset) => self.body.shift(&offset),
            Command::PassThrough {
                root,
                center,
                radius_m,
            } => {
                if let Some(root) = node_in_tree(root) {
                    self.body
                        .ignore_colliders(root, (center, radius_m), &mut self.ignored);
                }
            }
            Command::RestoreCollisions => {
                while let Some(other) = self.ignored.pop() {
                    self.body.set_ignored(other, false);
                }
            }
        }
    }
}

pub(crate) fn object_id(node: &Gd<Node>) -> ObjectId {
    ObjectId(node.instance_id_unchecked().to_i64().cast_unsigned())
}

pub(crate) fn node_in_tree(object: ObjectId) -> Option<Gd<Node>> {
    let id = InstanceId::try_from_i64(object.0.cast_signed())?;
    Gd::<Node>::try_from_instance_id(id)
        .ok()
        .filter(|node| node.is_inside_tree())
}
