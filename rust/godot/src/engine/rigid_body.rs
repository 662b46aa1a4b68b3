//! A common interface for 2D and 3D rigid bodies. All values are in shared space.

use glam::{Quat, Vec3};
use godot::{
    classes::{
        Node, PhysicsServer2D, PhysicsServer3D, RigidBody2D, RigidBody3D, collision_object_2d,
        collision_object_3d, physics_server_2d, physics_server_3d, rigid_body_2d, rigid_body_3d,
    },
    prelude::*,
};
use synced_physics::{BodyOffset, ObjectId, REPORTED_COLLISIONS, Velocities};
use synced_protocol::value::{BodyState, DETERMINANT_MIN, Value};

use super::{
    math::{meters, pixels, pose, rotated, vec3, vector3},
    physics_interpolation,
    space::{Isometry, root},
};

#[derive(Debug, Clone)]
pub(crate) enum RigidBody {
    Flat(Gd<RigidBody2D>, Gd<PhysicsServer2D>, Rid),
    Solid(Gd<RigidBody3D>, Gd<PhysicsServer3D>, Rid),
}

impl RigidBody {
    pub(crate) fn of(root: &Gd<Node>) -> Option<Self> {
        if let Ok(body) = root.clone().try_cast::<RigidBody3D>() {
            let rid = body.get_rid();
            return Some(Self::Solid(body, PhysicsServer3D::singleton(), rid));
        }
        let body = root.clone().try_cast::<RigidBody2D>().ok()?;
        let rid = body.get_rid();
        Some(Self::Flat(body, PhysicsServer2D::singleton(), rid))
    }

    pub(crate) fn is_alive(&self) -> bool {
        match self {
            Self::Flat(body, ..) => body.is_instance_valid(),
            Self::Solid(body, ..) => body.is_instance_valid(),
        }
    }

    /// Whether the body is static or kinematic in the physics server.
    pub(crate) fn is_frozen(&self) -> bool {
        match self {
            Self::Flat(_, server, rid) => {
                use physics_server_2d::BodyMode;
                let mode = server.body_get_mode(*rid);
                [BodyMode::STATIC, BodyMode::KINEMATIC].contains(&mode)
            }
            Self::Solid(_, server, rid) => {
                use physics_server_3d::BodyMode;
                let mode = server.body_get_mode(*rid);
                [BodyMode::STATIC, BodyMode::KINEMATIC].contains(&mode)
            }
        }
    }

    /// Whether the `freeze` property is set.
    pub(crate) fn is_freeze_enabled(&self) -> bool {
        match self {
            Self::Flat(body, ..) => body.is_freeze_enabled(),
            Self::Solid(body, ..) => body.is_freeze_enabled(),
        }
    }

    /// Freezes or unfreezes the body in the physics server. The `freeze` property keeps the game's
    /// value, because it may be synced, and a script that picks the body up may restore it later.
    pub(crate) fn set_frozen(&mut self, frozen: bool) {
        match self {
            Self::Flat(body, server, rid) => {
                use physics_server_2d::BodyMode;
                let is_frozen = frozen || body.is_freeze_enabled();
                let mode = match body.get_freeze_mode() {
                    rigid_body_2d::FreezeMode::KINEMATIC if is_frozen => BodyMode::KINEMATIC,
                    _ if is_frozen => BodyMode::STATIC,
                    _ if body.is_lock_rotation_enabled() => BodyMode::RIGID_LINEAR,
                    _ => BodyMode::RIGID,
                };
                server.body_set_mode(*rid, mode);
            }
            Self::Solid(body, server, rid) => {
                use physics_server_3d::BodyMode;
                let is_frozen = frozen || body.is_freeze_enabled();
                let mode = match body.get_freeze_mode() {
                    rigid_body_3d::FreezeMode::KINEMATIC if is_frozen => BodyMode::KINEMATIC,
                    _ if is_frozen => BodyMode::STATIC,
                    _ if body.is_lock_rotation_enabled() => BodyMode::RIGID_LINEAR,
                    _ => BodyMode::RIGID,
                };
                server.body_set_mode(*rid, mode);
            }
        }
        if !frozen {
            // An unfrozen body counts as sleeping until it is woken.
            self.set_sleeping(false);
        }
    }

    /// Takes the body out of the simulation, or returns it. As in [`Self::set_frozen`], the node's
    /// properties keep the game's values.
    pub(crate) fn set_suspended(&mut self, is_suspended: bool) {
        let bits = |own: u32| if is_suspended { 0 } else { own };
        match self {
            Self::Flat(body, server, rid) => {
                server.body_set_collision_layer(*rid, bits(body.get_collision_layer()));
                server.body_set_collision_mask(*rid, bits(body.get_collision_mask()));
            }
            Self::Solid(body, server, rid) => {
                server.body_set_collision_layer(*rid, bits(body.get_collision_layer()));
                server.body_set_collision_mask(*rid, bits(body.get_collision_mask()));
            }
        }
        self.set_velocities(Velocities::default());
        self.set_frozen(is_suspended);
    }

    /// Whether the body takes part in physics. It is disabled along with its branch of the scene.
    pub(crate) fn is_enabled(&self) -> bool {
        match self {
            Self::Flat(body, ..) => {
                body.can_process()
                    || body.get_disable_mode() == collision_object_2d::DisableMode::KEEP_ACTIVE
            }
            Self::Solid(body, ..) => {
                body.can_process()
                    || body.get_disable_mode() == collision_object_3d::DisableMode::KEEP_ACTIVE
            }
        }
    }

    pub(crate) fn is_sleeping(&self) -> bool {
        match self {
            Self::Flat(body, ..) => body.is_sleeping(),
            Self::Solid(body, ..) => body.is_sleeping(),
        }
    }

    pub(crate) fn set_sleeping(&mut self, sleeping: bool) {
        match self {
            Self::Flat(body, ..) => body.set_sleeping(sleeping),
            Self::Solid(body, ..) => body.set_sleeping(sleeping),
        }
    }

    /// Converts the body's state from shared to global coordinates.
    pub(crate) fn space(&self) -> Isometry {
        match self {
            Self::Flat(body, ..) => root::around(body),
            Self::Solid(body, ..) => root::around(body),
        }
    }

    /// Converts a global value. Even the identity is too costly for each body in each tick.
    fn to_shared<T>(&self, convert: impl FnOnce(Isometry, T) -> T, global: T) -> T {
        if root::is_displaced() {
            convert(self.space().inverse(), global)
        } else {
            global
        }
    }

    pub(crate) fn state(&self) -> BodyState {
        self.to_shared(Isometry::state, self.global_state().0)
    }

    /// Returns `None` if the transform is singular, which a state cannot express.
    pub(super) fn regular_state(&self) -> Option<BodyState> {
        let (state, determinant) = self.global_state();
        (determinant.abs() >= DETERMINANT_MIN).then(|| self.to_shared(Isometry::state, state))
    }

    /// Also returns the determinant of the basis.
    fn global_state(&self) -> (BodyState, f32) {
        match self {
            Self::Flat(body, ..) => {
                let transform = body.get_global_transform();
                let velocity = body.get_linear_velocity();
                let state = BodyState {
                    position: meters(transform.origin),
                    rotation: Quat::from_rotation_z(transform.rotation()).to_array(),
                    linear_velocity: meters(velocity),
                    angular_velocity: [0.0, 0.0, body.get_angular_velocity()],
                };
                (state, transform.determinant())
            }
            Self::Solid(body, ..) => {
                let transform = body.get_global_transform();
                let pose = pose(transform);
                let state = BodyState {
                    position: pose.position.into(),
                    rotation: pose.orientation.to_array(),
                    linear_velocity: vec3(body.get_linear_velocity()).into(),
                    angular_velocity: vec3(body.get_angular_velocity()).into(),
                };
                (state, transform.basis.determinant())
            }
        }
    }

    /// The position in meters that a shared value of the node's position or transform stands for.
    pub(crate) fn position_at(&self, value: &Value, is_global: bool) -> Option<Vec3> {
        let to_shared = self.space().inverse();
        let is_shared = is_global || root::is_unattached(&self.node());
        match (self, value) {
            (Self::Flat(body, ..), &(Value::Vector2([x, y]) | Value::Transform2D([.., x, y]))) => {
                let parent = (!is_shared).then(|| {
                    to_shared.transform_2d(
                        body.get_global_transform() * body.get_transform().affine_inverse(),
                    )
                });
                Some(meters(parent.unwrap_or_default() * Vector2::new(x, y)).into())
            }
            (
                Self::Solid(body, ..),
                &(Value::Vector3([x, y, z]) | Value::Transform3D([.., x, y, z])),
            ) => {
                let parent = body
                    .get_parent_node_3d()
                    .filter(|_| !is_shared)
                    .map(|parent| to_shared.transform(parent.get_global_transform()));
                Some(vec3(parent.unwrap_or_default() * Vector3::new(x, y, z)))
            }
            _ => None,
        }
    }

    pub(super) fn node(&self) -> Gd<Node> {
        match self {
            Self::Flat(body, ..) => body.clone().upcast(),
            Self::Solid(body, ..) => body.clone().upcast(),
        }
    }

    /// The node's velocities: the result of the last step, or the values that a script assigned.
    pub(crate) fn node_velocities(&self) -> Velocities {
        let global = match self {
            Self::Flat(body, ..) => {
                flat_velocities(body.get_linear_velocity(), body.get_angular_velocity())
            }
            Self::Solid(body, ..) => Velocities {
                linear: vec3(body.get_linear_velocity()),
                angular: vec3(body.get_angular_velocity()),
            },
        };
        self.to_shared(Isometry::velocities, global)
    }

    /// The velocities in the physics server, which include impulses applied since the last step.
    pub(crate) fn server_velocities(&self) -> Velocities {
        let global = match self {
            Self::Flat(_, server, rid) => {
                use physics_server_2d::BodyState as State;
                let linear = server.body_get_state(*rid, State::LINEAR_VELOCITY).try_to();
                let angular = server
                    .body_get_state(*rid, State::ANGULAR_VELOCITY)
                    .try_to();
                flat_velocities(linear.unwrap_or_default(), angular.unwrap_or_default())
            }
            Self::Solid(_, server, rid) => {
                use physics_server_3d::BodyState as State;
                // Mapping an array would copy the large error type, which costs more than the call.
                let read = |state| match server.body_get_state(*rid, state).try_to() {
                    Ok(velocity) => vec3(velocity),
                    Err(_) => Vec3::ZERO,
                };
                Velocities {
                    linear: read(State::LINEAR_VELOCITY),
                    angular: read(State::ANGULAR_VELOCITY),
                }
            }
        };
        self.to_shared(Isometry::velocities, global)
    }

    pub(crate) fn set_velocities(&mut self, velocities: Velocities) {
        let Velocities { linear, angular } = if root::is_displaced() {
            self.space().velocities(velocities)
        } else {
            velocities
        };
        match self {
            Self::Flat(body, ..) => {
                body.set_linear_velocity(pixels(linear));
                body.set_angular_velocity(angular.z);
            }
            Self::Solid(body, ..) => {
                body.set_linear_velocity(vector3(linear));
                body.set_angular_velocity(vector3(angular));
            }
        }
    }

    /// Moves the body in the physics server, which runs no script. The node follows on the next
    /// tick.
    pub(crate) fn shift(&self, offset: &BodyOffset) {
        match self {
            Self::Flat(body, server, rid) => set_flat(server, *rid, shifted_flat(body, offset)),
            Self::Solid(body, server, rid) => set_solid(server, *rid, shifted_solid(body, offset)),
        }
    }

    /// Moves the body and its node at once, so that no intermediate position is drawn. May run
    /// scripts.
    pub(crate) fn jump(&mut self, offset: &BodyOffset) {
        if !self.is_alive() {
            return;
        }
        self.shift(offset);
        let mut moved = self.clone();
        self.without_physics(|| match &mut moved {
            Self::Flat(body, ..) => {
                let transform = shifted_flat(body, offset);
                body.set_global_transform(transform);
                physics_interpolation::skip(body);
            }
            Self::Solid(body, ..) => {
                let transform = shifted_solid(body, offset);
                body.set_global_transform(transform);
                physics_interpolation::skip(body);
            }
        });
    }

    /// Puts the body to sleep at its node's transform. Sets the transform in the physics server
    /// first, or the node's transform notification would wake the body later.
    pub(crate) fn sleep_here(&mut self) {
        match self {
            Self::Flat(body, server, rid) => set_flat(server, *rid, body.get_global_transform()),
            Self::Solid(body, server, rid) => set_solid(server, *rid, body.get_global_transform()),
        }
        self.set_velocities(Velocities::default());
        self.set_sleeping(true);
    }

    /// Changes the node's transform without notifying the physics server. May run scripts, which
    /// may free the body.
    pub(crate) fn without_physics(&mut self, change: impl FnOnce()) {
        let mut set_notifying = |is_enabled| match self {
            _ if !self.is_alive() => {}
            Self::Flat(body, ..) => body.set_notify_transform(is_enabled),
            Self::Solid(body, ..) => body.set_notify_transform(is_enabled),
        };
        set_notifying(false);
        change();
        set_notifying(true);
    }

    /// Enables contact reporting, unless the game has set a higher limit.
    pub(crate) fn report_contacts(&self) {
        match self {
            Self::Flat(body, server, rid)
                if body.get_max_contacts_reported() < REPORTED_COLLISIONS =>
            {
                server
                    .clone()
                    .body_set_max_contacts_reported(*rid, REPORTED_COLLISIONS);
            }
            Self::Solid(body, server, rid)
                if body.get_max_contacts_reported() < REPORTED_COLLISIONS =>
            {
                server
                    .clone()
                    .body_set_max_contacts_reported(*rid, REPORTED_COLLISIONS);
            }
            _ => {}
        }
    }

    /// Visits the collider of each contact point in the last step.
    pub(crate) fn colliders(&self, visit: &mut dyn FnMut(ObjectId)) {
        let mut add = |id: u64| {
            if id != 0 {
                visit(ObjectId(id));
            }
        };
        match self {
            Self::Flat(_, server, rid) => {
                let mut server = server.clone();
                if let Some(state) = server.body_get_direct_state(*rid) {
                    (0..state.get_contact_count())
                        .for_each(|index| add(state.get_contact_collider_id(index)));
                }
            }
            Self::Solid(_, server, rid) => {
                let mut server = server.clone();
                if let Some(state) = server.body_get_direct_state(*rid) {
                    (0..state.get_contact_count())
                        .for_each(|index| add(state.get_contact_collider_id(index)));
                }
            }
        }
    }
}

fn shifted_flat(body: &Gd<RigidBody2D>, offset: &BodyOffset) -> Transform2D {
    let offset = root::around(body).offset(*offset);
    let before = body.get_global_transform();
    let angle = before.rotation() + 2.0 * offset.rotation.z.atan2(offset.rotation.w);
    Transform2D::from_angle_origin(angle, before.origin + pixels(offset.distance))
}

fn shifted_solid(body: &Gd<RigidBody3D>, offset: &BodyOffset) -> Transform3D {
    let offset = root::around(body).offset(*offset);
    let before = body.get_global_transform();
    let origin = vec3(before.origin) + offset.distance;
    Transform3D::new(rotated(before.basis, offset.rotation), vector3(origin))
}

fn flat_velocities(linear: Vector2, angular: f32) -> Velocities {
    Velocities {
        linear: meters(linear).into(),
        angular: Vec3::Z * angular,
    }
}

fn set_flat(server: &Gd<PhysicsServer2D>, body: Rid, transform: Transform2D) {
    let state = physics_server_2d::BodyState::TRANSFORM;
    server
        .clone()
        .body_set_state(body, state, &transform.to_variant());
}

fn set_solid(server: &Gd<PhysicsServer3D>, body: Rid, transform: Transform3D) {
    let state = physics_server_3d::BodyState::TRANSFORM;
    server
        .clone()
        .body_set_state(body, state, &transform.to_variant());
}
