//! Generates the trajectory of a swinging hand or a swaying head, for testing without a headset.

use glam::{Quat, Vec3};
use synced_protocol::{
    input::{Controls, InputFrame},
    time::Micros,
};

use super::{capture_thread::SampleSource, target::TrackerTarget};

/// A closed curve with known derivatives, so that velocities are exact.
#[derive(Debug, Clone, Copy)]
pub struct Synthetic {
    center: Vec3,
    reach: Vec3,
    /// The angular frequency for each axis, in radians per second.
    rates: Vec3,
    phase: f32,
    presses: bool,
}

impl Synthetic {
    /// Creates the trajectory for a controller.
    pub fn new(target: TrackerTarget) -> Self {
        let hand = |side: f32, phase: f32| Self {
            center: Vec3::new(0.25 * side, 1.2, -0.4),
            reach: Vec3::new(0.15, 0.2, 0.1),
            rates: Vec3::new(4.0, 5.0, 3.0),
            phase,
            presses: true,
        };
        match target {
            TrackerTarget::LeftHand => hand(-1.0, 0.0),
            TrackerTarget::RightHand => hand(1.0, 1.3),
            TrackerTarget::Head => Self {
                center: Vec3::new(0.0, 1.7, 0.0),
                reach: Vec3::new(0.03, 0.02, 0.02),
                rates: Vec3::new(0.7, 1.1, 0.5),
                phase: 0.0,
                presses: false,
            },
        }
    }

    fn at(&self, seconds: f32) -> InputFrame {
        let angles = self.rates * seconds + Vec3::splat(self.phase);
        let sine = Vec3::new(angles.x.sin(), angles.y.sin(), angles.z.sin());
        let cosine = Vec3::new(angles.x.cos(), angles.y.cos(), angles.z.cos());
        InputFrame {
            sampled_at: Micros::ZERO,
            position: self.center + self.reach * sine,
            orientation: Quat::from_rotation_y(0.5 * sine.x),
            linear_velocity: self.reach * self.rates * cosine,
            angular_velocity: Vec3::new(0.0, 0.5 * self.rates.x * cosine.x, 0.0),
            controls: Controls {
                buttons: u16::from(self.presses && sine.y > 0.9),
                trigger: if self.presses { sine.y.max(0.0) } else { 0.0 },
                ..Controls::default()
            },
            is_jump: false,
        }
    }
}

impl SampleSource for Synthetic {
    #[expect(
        clippy::cast_possible_truncation,
        reason = "f32 is precise enough within one period"
    )]
    fn samples(&mut self, elapsed: Micros, each: &mut dyn FnMut(InputFrame)) -> bool {
        // All rates are multiples of 0.1, so the motion repeats every 20π seconds. Wrapping keeps
        // `f32` precise.
        let period = 20.0 * std::f64::consts::PI;
        let frame = self.at((elapsed.as_secs_f64() % period) as f32);
        each(InputFrame {
            sampled_at: elapsed,
            ..frame
        });
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_velocities_are_the_derivatives_of_the_poses() {
        for target in [
            TrackerTarget::LeftHand,
            TrackerTarget::RightHand,
            TrackerTarget::Head,
        ] {
            let synthetic = Synthetic::new(target);
            for step in 0..200 {
                let (t, h) = (step as f32 * 0.05, 1e-3);
                let [before, here, after] = [t - h, t, t + h].map(|t| synthetic.at(t));
                let slope = (after.position - before.position) / (2.0 * h);
                assert!(
                    slope.distance(here.linear_velocity) < 1e-2,
                    "{slope} {}",
                    here.linear_velocity
                );
            }
        }
    }
}
