//! Simulated hand motion of at most 2 m/s and 10 rad/s, sampled at about 1 kHz.

use std::f64::consts::TAU;

use glam::{DQuat, DVec3};
use synced_protocol::{
    input::{Controls, InputFrame},
    time::Micros,
};

/// A trajectory: the pose at a time in seconds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Motion {
    pub(crate) name: &'static str,
    pose: fn(f64) -> (DVec3, DQuat),
}

pub(crate) const CIRCLE: Motion = Motion {
    name: "circle",
    pose: circle,
};
pub(crate) const WAVE: Motion = Motion {
    name: "wave",
    pose: wave,
};
pub(crate) const THROW: Motion = Motion {
    name: "throw",
    pose: throw,
};
pub(crate) const DRUM: Motion = Motion {
    name: "drum",
    pose: drum,
};
pub(crate) const REST: Motion = Motion {
    name: "rest",
    pose: |_| wave(0.3),
};

pub(crate) const MOVING: [Motion; 4] = [CIRCLE, WAVE, THROW, DRUM];

/// A circle with a radius of 25 cm around the shoulder, with the wrist following the rotation.
fn circle(t: f64) -> (DVec3, DQuat) {
    let angle = 7.8 * t;
    let position = DVec3::new(0.25 * angle.cos(), 1.2 + 0.25 * angle.sin(), -0.4);
    let quat = DQuat::from_rotation_z(angle) * DQuat::from_rotation_x(0.4 * (5.0 * t).sin());
    (position, quat)
}

fn wave(t: f64) -> (DVec3, DQuat) {
    let position = DVec3::new(
        0.12 * (7.0 * t).sin() + 0.03 * (17.0 * t).sin(),
        1.1 + 0.1 * (9.0 * t + 1.0).sin() + 0.02 * (23.0 * t).cos(),
        -0.35 + 0.08 * (5.0 * t + 2.0).sin(),
    );
    let quat = DQuat::from_rotation_y(0.8 * (6.0 * t).sin() + 0.1 * (19.0 * t).sin())
        * DQuat::from_rotation_x(0.5 * (8.0 * t + 0.5).sin())
        * DQuat::from_rotation_z(0.3 * (11.0 * t).cos());
    (position, quat)
}

/// Half a meter forward in 0.47 s, back in 0.73 s, each with minimum jerk.
fn throw(t: f64) -> (DVec3, DQuat) {
    let t = t.rem_euclid(1.2);
    let way = if t < 0.47 {
        minimum_jerk(t / 0.47)
    } else {
        1.0 - minimum_jerk((t - 0.47) / 0.73)
    };
    let angle = 2.4 * way - 1.2;
    let position = DVec3::new(0.2, 1.3 + 0.1 * angle.cos(), 0.05 - 0.5 * way);
    (
        position,
        DQuat::from_rotation_x(-angle) * DQuat::from_rotation_y(0.2 * way),
    )
}

fn minimum_jerk(t: f64) -> f64 {
    t * t * t * (10.0 + t * (6.0 * t - 15.0))
}

/// Five drum hits per second. Each hit reverses the stick's direction within 2 ms.
fn drum(t: f64) -> (DVec3, DQuat) {
    let phase = (TAU * 2.5 * t).sin();
    let height = (phase * phase + 1e-4).sqrt();
    let position = DVec3::new(0.15, 0.9 + 0.12 * height, -0.4 + 0.02 * (3.0 * t).sin());
    (
        position,
        DQuat::from_rotation_x(0.6 * height) * DQuat::from_rotation_y(0.3),
    )
}

impl Motion {
    /// The exact sample at a time in seconds.
    fn at(&self, seconds: f64, sampled_at: Micros) -> InputFrame {
        const HALF_SPAN: f64 = 1e-5;
        let (position, quat) = (self.pose)(seconds);
        let (position_before, turn_before) = (self.pose)(seconds - HALF_SPAN);
        let (position_after, turn_after) = (self.pose)(seconds + HALF_SPAN);
        let rotation = (turn_after * turn_before.inverse()).to_scaled_axis();
        InputFrame {
            sampled_at,
            position: position.as_vec3(),
            orientation: quat.as_quat(),
            linear_velocity: ((position_after - position_before) / (2.0 * HALF_SPAN)).as_vec3(),
            angular_velocity: (rotation / (2.0 * HALF_SPAN)).as_vec3(),
            controls: Controls::default(),
            is_jump: false,
        }
    }

    /// Returns `count` samples starting at `begin` seconds, at 1 ms intervals with 0.1 ms of
    /// jitter.
    pub(crate) fn samples(&self, begin: f64, count: usize, origin: Micros) -> Vec<InputFrame> {
        let mut random = Random(begin.to_bits() | 1);
        let mut samples = Vec::with_capacity(count);
        for index in 0..count as u64 {
            let us = index * 1000 + (random.unit() * 200.0) as u64;
            samples.push(self.at(begin + us as f64 * 1e-6, origin + Micros(us)));
        }
        samples
    }
}

/// Adds sensor noise: a third of a millimeter and a tenth of a degree, on each axis.
pub(crate) fn add_noise(samples: &mut [InputFrame]) {
    let mut random = Random(0x5eed);
    for sample in samples {
        let position = random.vector() * 0.3e-3;
        let tilt = random.vector() * 0.1_f64.to_radians();
        sample.position += position.as_vec3();
        sample.orientation = DQuat::from_scaled_axis(tilt).as_quat() * sample.orientation;
    }
}

/// A xorshift generator with a fixed seed.
struct Random(u64);

impl Random {
    /// From 0 to 1.
    fn unit(&mut self) -> f64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 11) as f64 / (1_u64 << 53) as f64
    }

    /// Approximately normal, with mean 0 and deviation 1.
    fn normal(&mut self) -> f64 {
        (0..12).map(|_| self.unit()).sum::<f64>() - 6.0
    }

    fn vector(&mut self) -> DVec3 {
        DVec3::new(self.normal(), self.normal(), self.normal())
    }
}
