//! A hand's pose and velocities, and the arm model that produces them.

use glam::{DQuat, DVec3};
use synced_protocol::{input::InputFrame, time::Micros};

/// A hand's pose and velocities at one moment, all in the same space.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct HandState {
    /// The position in meters.
    pub position: DVec3,
    /// A unit quaternion.
    pub orientation: DQuat,
    /// In meters per second.
    pub linear_velocity: DVec3,
    /// In radians per second about each axis of the space.
    pub angular_velocity: DVec3,
}

impl HandState {
    /// Returns the sample of a controller in this state, without pressed buttons.
    #[must_use]
    pub fn frame(&self, sampled_at: Micros) -> InputFrame {
        InputFrame {
            sampled_at,
            position: self.position.as_vec3(),
            orientation: self.orientation.as_quat(),
            linear_velocity: self.linear_velocity.as_vec3(),
            angular_velocity: self.angular_velocity.as_vec3(),
            ..InputFrame::default()
        }
    }
}

/// An arm that swings about an elbow, with a hand fixed to it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Rig {
    elbow: DVec3,
    /// The vector from the elbow to the hand at angle 0.
    arm: DVec3,
    axis: DVec3,
    /// The hand's rotation at angle 0.
    grip: DQuat,
    /// The elbow's displacement per radian, in meters.
    lunge: DVec3,
}

impl Rig {
    /// Creates an arm whose hand is at `home` at angle 0.
    pub(super) fn new(home: DVec3, arm: DVec3, axis: DVec3) -> Self {
        Self {
            elbow: home - arm,
            arm,
            axis,
            grip: DQuat::IDENTITY,
            lunge: DVec3::ZERO,
        }
    }

    pub(super) const fn lunging(mut self, lunge: DVec3) -> Self {
        self.lunge = lunge;
        self
    }

    pub(super) const fn gripping(mut self, grip: DQuat) -> Self {
        self.grip = grip;
        self
    }

    /// Returns the hand's state at `angle` radians and an angular speed of `rate` radians per
    /// second.
    pub(super) fn at(&self, angle: f64, rate: f64) -> HandState {
        let turn = DQuat::from_axis_angle(self.axis, angle);
        let arm = turn * self.arm;
        let angular_velocity = self.axis * rate;
        HandState {
            position: self.elbow + self.lunge * angle + arm,
            orientation: turn * self.grip,
            linear_velocity: self.lunge * rate + angular_velocity.cross(arm),
            angular_velocity,
        }
    }
}
