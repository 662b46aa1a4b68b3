//! One hand that pulls a body.

use glam::Vec3;
use godot::{
    classes::{PhysicsDirectBodyState3D, PhysicsServer3D, RigidBody3D},
    prelude::*,
};
use synced_physics::{Arm, Grip, HandTrack, Pull, Velocities};
use synced_protocol::{
    id::{NodeId, PlayerId},
    input::Pose,
};

use crate::engine::{
    joints::{Anchor, PinnedMass},
    math::{self, vec3, vector3},
};

/// The part of its force that a loosening hand keeps from one tick to the next.
const LOOSENING_SHARE: f32 = 0.55;

/// What the attachments say of a hand. A change of it makes another hand.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct HandKey {
    pub held: NodeId,
    pub body: InstanceId,
    pub player: PlayerId,
    pub offset: Pose,
    /// Whether only the holder's game has the hand, and therefore streams the mechanism.
    pub is_streamed: bool,
    pub is_second: bool,
}

#[derive(Debug)]
pub(super) struct PullingHand {
    key: HandKey,
    body: Gd<RigidBody3D>,
    arm: Arm,
    mass: PinnedMass,
    anchor: Anchor,
    /// In the anchor's frame, because the ticks move a vehicle and the frames move a hand.
    track: HandTrack,
    /// The grip's velocity relative to the anchor in the last pull, and the change that the hand
    /// has asked for.
    last_velocity: Vec3,
    last_change: Vec3,
}

impl PullingHand {
    pub(super) fn new(
        key: HandKey,
        body: &Gd<RigidBody3D>,
        grip: Grip,
        arm: Arm,
        anchor: Anchor,
    ) -> Self {
        Self {
            key,
            body: body.clone(),
            arm,
            mass: PinnedMass::new(body, vector3(grip.offset.inverse().position), arm.mass_kg),
            track: HandTrack::new(anchor.drawn().inverse() * grip.holder),
            anchor,
            last_velocity: Vec3::ZERO,
            last_change: Vec3::ZERO,
        }
    }

    pub(super) const fn key(&self) -> HandKey {
        self.key
    }

    pub(super) const fn arm(&self) -> Arm {
        self.arm
    }

    pub(super) fn is_pinned(&self) -> bool {
        self.mass.is_pinned()
    }

    pub(super) const fn anchor(&self) -> &Anchor {
        &self.anchor
    }

    pub(super) fn slack_m(&self) -> f32 {
        self.track.slack_m()
    }

    /// See [`HandTrack::record`]. The pose is global.
    pub(super) fn record(&mut self, pose: Pose, seconds: f32, delay_s: f32) -> Option<Pose> {
        let relative = self.anchor.drawn().inverse() * pose;
        self.track.record(relative, seconds, delay_s)
    }

    pub(super) const fn body(&self) -> &Gd<RigidBody3D> {
        &self.body
    }

    fn body_state(&self) -> Option<Gd<PhysicsDirectBodyState3D>> {
        let rid = self.is_pinned().then(|| self.body.get_rid())?;
        PhysicsServer3D::singleton().body_get_direct_state(rid)
    }

    /// Reads the body for a tick of `seconds`. Returns `None` while it is not simulated.
    pub(super) fn sense(&mut self, seconds: f32, slack_m: f32) -> Option<Pull> {
        let state = self.body_state()?;
        let body = math::pose(state.get_transform());
        let grip = body * self.key.offset.inverse();
        let lever = vector3(grip.position - body.position);
        let velocities = Velocities {
            linear: vec3(state.get_velocity_at_local_position(lever)),
            angular: vec3(state.get_angular_velocity()),
        };
        let anchor = self.anchor.simulated().unwrap_or_default();
        Some(Pull {
            arm: self.arm,
            hand: anchor.carry(self.track.next_tick(seconds)),
            grip: (grip, velocities),
            slack_m,
        })
    }

    /// The global velocity that the anchor gives a grip.
    fn carried_at(&self, grip: Pose) -> Vec3 {
        self.anchor
            .simulated()
            .unwrap_or_default()
            .velocity_at(grip.position)
    }

    /// Keeps the grip at its last velocity for a tick of `seconds`, with a part of the last force.
    pub(super) fn loosen(&mut self, seconds: f32) {
        if let Some(Pull {
            grip: (grip, _), ..
        }) = self.sense(seconds, 0.0)
        {
            self.last_change *= LOOSENING_SHARE;
            self.mass.launch(
                vector3(grip.position),
                vector3(self.carried_at(grip) + self.last_velocity + self.last_change),
            );
        }
    }

    /// Has the next step change the velocities of the grip, as far as the joints allow.
    pub(super) fn apply(&mut self, pull: &Pull, change: Velocities, seconds: f32) {
        let (grip, velocities) = pull.grip;
        (self.last_velocity, self.last_change) =
            (velocities.linear - self.carried_at(grip), change.linear);
        self.mass.launch(
            vector3(grip.position),
            vector3(velocities.linear + change.linear),
        );
        let Some(mut state) = self.body_state() else {
            return;
        };
        let (axes, inverse) = (
            state.get_principal_inertia_axes(),
            vec3(state.get_inverse_inertia()),
        );
        let inertia = inverse.map(|inverse| if inverse > 0.0 { inverse.recip() } else { 0.0 });
        let spin = vec3(axes.transposed() * vector3(change.angular));
        state.apply_torque_impulse(axes * vector3(self.arm.twist(inertia, spin, seconds)));
    }
}
