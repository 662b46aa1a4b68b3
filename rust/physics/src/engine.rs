//! What the logic reads from a physics engine, and what it tells the engine to do.

use glam::{Mat3, Vec3};
use synced_protocol::{input::Pose, value::BodyState};

use crate::correction::BodyOffset;

/// An engine's handle of a collider, an area or another node. It differs between machines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct ObjectId(pub u64);

/// What an engine does with a body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// The engine moves the body.
    Awake,
    /// The engine moves the body as soon as something disturbs it.
    Asleep,
    /// The body is frozen, but not by the game's own setting.
    Frozen,
    /// The game has frozen the body, like an arrow in its target.
    Pinned,
    /// The game is paused, or the body is disabled.
    Stopped,
}

impl Mode {
    pub(crate) const fn is_dynamic(self) -> bool {
        matches!(self, Self::Awake | Self::Asleep)
    }
}

/// A body has entered an area in the last step.
#[derive(Debug, Clone, Copy)]
pub struct AreaEntry {
    /// The area that monitors the body.
    pub area: ObjectId,
    /// The body's [`EngineBody::id`].
    pub body: ObjectId,
}

/// The linear and angular velocity of a body, or a change in them.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Velocities {
    /// The linear velocity in meters per second.
    pub linear: Vec3,
    /// The angular velocity in radians per second.
    pub angular: Vec3,
}

impl Velocities {
    pub(crate) fn is_plausible(self) -> bool {
        let limit = BodyState::SPEED_MAX * BodyState::SPEED_MAX;
        self.linear.length_squared() <= limit && self.angular.length_squared() <= limit
    }

    /// Returns the pose of `state` with these velocities.
    #[must_use]
    pub fn applied_to(self, state: BodyState) -> BodyState {
        BodyState {
            linear_velocity: self.linear.into(),
            angular_velocity: self.angular.into(),
            ..state
        }
    }
}

impl From<&BodyState> for Velocities {
    fn from(state: &BodyState) -> Self {
        Self {
            linear: state.linear_velocity.into(),
            angular: state.angular_velocity.into(),
        }
    }
}

/// The linear speed of a body, in meters per second.
pub(crate) fn speed(state: &BodyState) -> f32 {
    Vec3::from(state.linear_velocity).length()
}

/// An anchor's pose, with the velocities of its origin. The default is the world.
#[derive(Debug, Clone, Copy, Default)]
pub struct AnchorFrame {
    /// In meters.
    pub pose: Pose,
    /// In the same space as the pose.
    pub velocities: Velocities,
    /// Whether a script or a stream moves the anchor, which then has no inertia.
    pub is_kinematic: bool,
}

/// How a body reacts to a collision with one that does not yield. Vectors are in shared space.
#[derive(Debug, Clone, Copy)]
pub struct Response {
    /// The inverse of the body's mass, in 1/kg.
    pub inverse_mass: f32,
    /// The inverse of its inertia tensor, in 1/(kg·m²).
    pub inverse_inertia: Mat3,
    /// The way from its origin to its center of mass, in meters.
    pub center: Vec3,
    /// The combined restitution of the two materials, from 0 to 1.
    pub restitution: f32,
    /// Their combined coefficient of friction.
    pub friction: f32,
}

/// The first collider on a body's straight way.
#[derive(Debug, Clone, Copy)]
pub struct Obstruction {
    /// The collider.
    pub object: ObjectId,
    /// The bits of the layers that it is on.
    pub layer: u32,
    /// The share of the way that is free.
    pub share: f32,
    /// The point of contact in shared space, in meters.
    pub position: Vec3,
}

/// A change to a body that runs none of the game's scripts.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Command {
    /// Take the body out of the simulation.
    Freeze,
    /// Return the body to the simulation and wake it, unless the game has frozen it too.
    Thaw,
    /// End the body's sleep.
    Wake,
    /// Replace the velocities.
    SetVelocities(Velocities),
    /// Move the body before the next step. The move is drawn as a part of that step.
    Shift(BodyOffset),
    /// Let the body pass through some colliders.
    PassThrough {
        /// The node at or below which the colliders are.
        root: ObjectId,
        /// The center of the sphere that contains their origins.
        center: Vec3,
        /// The radius of that sphere, in meters.
        radius_m: f32,
    },
    /// Undo every [`Self::PassThrough`].
    RestoreCollisions,
}

/// One body in a physics engine. Other methods are called only if [`Self::is_alive`] holds.
pub trait EngineBody {
    /// The handle under which the body appears as a collider.
    fn id(&self) -> ObjectId;
    /// Whether the game has not deleted the body.
    fn is_alive(&self) -> bool;
    /// What the engine does with the body while the game runs.
    fn mode(&self) -> Mode;
    /// The result of the last step, or what a script has assigned since.
    fn state(&self) -> BodyState;
    /// The same, or `None` if the body's transform is singular.
    fn regular_state(&self) -> Option<BodyState> {
        Some(self.state())
    }
    /// The velocities of [`Self::state`], which an engine may read faster.
    fn assigned_velocities(&self) -> Velocities {
        (&self.state()).into()
    }
    /// The velocities with which the next step begins, including the impulses since the last one.
    fn velocities(&self) -> Velocities;
    /// Passes each collider of the last step to `visit`, once or several times.
    fn colliders(&self, visit: &mut dyn FnMut(ObjectId));
    /// Whether a collider of the last step was faster than `speed_m_s`, such as a platform, and is
    /// one that `counts`.
    fn touches_moving(&self, speed_m_s: f32, counts: &dyn Fn(ObjectId) -> bool) -> bool;
    /// The acceleration by gravity, in m/s².
    fn gravity(&self) -> Vec3;
    /// Whether a node is the body or a part of it.
    fn contains(&self, node: ObjectId) -> bool;
    /// Whether the body is in an area.
    fn overlaps(&self, area: ObjectId) -> bool;
    /// Whether the body would collide with another body that is in its way.
    fn can_collide_with(&self, other: ObjectId) -> bool;
    /// Whether the body would hit anything on a straight way.
    fn would_collide(&self, from: Vec3, to: Vec3) -> bool;
    /// Moves the body's shape from the pose of a state along a `way` in meters, and returns what it
    /// hits.
    fn cast(&self, from: &BodyState, way: Vec3) -> Option<Obstruction>;
    /// Returns `None` if the body passes through the other one, because of an exception.
    fn response(&self, other: ObjectId) -> Option<Response>;
    /// Whether [`Command::PassThrough`] is in effect for any collider.
    fn passes_through(&self) -> bool;
    /// Carries out a command at once, so that later queries see its effect.
    fn execute(&mut self, command: Command);

    /// What the body is jointed to after the last step, in shared space, if that can move.
    fn anchor(&mut self) -> Option<AnchorFrame> {
        None
    }

    /// Whether the body is out of the simulation, for the game's sake or the session's.
    fn is_frozen(&self) -> bool {
        matches!(self.mode(), Mode::Frozen | Mode::Pinned)
    }

    /// The state from which the next step begins.
    fn state_for_step(&self) -> BodyState {
        self.velocities().applied_to(self.state())
    }
}
