//! A node's transforms over recent frames, for computing its velocity.

use std::collections::VecDeque;

use godot::prelude::*;
use synced_client::playout::{FittedVelocity, fit_velocity};
use synced_protocol::{input::InputFrame, time::Micros};

use crate::engine::math;

/// The number of frames kept. Covers the velocity window of a throw at 240 fps.
const FRAMES: usize = 64;
/// A faster motion that begins suddenly is treated as an undeclared teleport, and adds no velocity
/// to a throw.
const PLAUSIBLE_METERS_PER_SEC: f32 = 20.0;

/// The most recent transforms of one node, in shared space.
#[derive(Debug, Default)]
pub(crate) struct MotionHistory {
    frames: VecDeque<InputFrame>,
    /// The time that physics had simulated by each frame.
    simulated: VecDeque<Micros>,
}

impl MotionHistory {
    pub(crate) fn clear(&mut self) {
        self.frames.clear();
        self.simulated.clear();
    }

    pub(crate) fn record(&mut self, at: Micros, simulated: Micros, transform: &Transform3D) {
        if self.frames.back().is_some_and(|last| last.sampled_at >= at) {
            return;
        }
        if self.frames.len() == FRAMES {
            self.frames.pop_front();
            self.simulated.pop_front();
        }
        self.simulated.push_back(simulated);
        let pose = math::pose(*transform);
        self.frames.push_back(InputFrame {
            sampled_at: at,
            position: pose.position,
            orientation: pose.orientation,
            ..InputFrame::default()
        });
    }

    /// Dates the frames by their ticks if the node stands still between those, as a vehicle does.
    fn dated_frames(&self) -> Vec<InputFrame> {
        let mut frames = Vec::from(self.frames.clone());
        let mut tickless =
            (1..frames.len()).filter(|&index| self.simulated[index - 1] == self.simulated[index]);
        let is_still = |index: usize| {
            (frames[index - 1].position, frames[index - 1].orientation)
                == (frames[index].position, frames[index].orientation)
        };
        let is_pause = |index: usize| index > 1 && !is_still(index - 1);
        if tickless.clone().any(is_pause) && tickless.all(is_still) {
            frames
                .iter_mut()
                .zip(&self.simulated)
                .for_each(|(frame, at)| frame.sampled_at = *at);
            frames.dedup_by_key(|frame| frame.sampled_at);
        }
        frames
    }

    /// The node's velocity, fitted over `window` but over at least two frames. Zero after a jump.
    pub(crate) fn motion(&self, window: Micros) -> FittedVelocity {
        let frames = self.dated_frames();
        let mut times = frames.iter().rev().map(|frame| frame.sampled_at);
        let step = times
            .next()
            .zip(times.next())
            .map(|(newest, before)| newest - before);
        let window = window.max(step.unwrap_or_default());
        let motion = fit_velocity(&frames, window).unwrap_or_default();
        let earlier = fit_velocity(&frames[..frames.len() * 3 / 4], window).unwrap_or_default();
        if motion
            .linear
            .length()
            .min(motion.linear.distance(earlier.linear))
            < PLAUSIBLE_METERS_PER_SEC
        {
            motion
        } else {
            FittedVelocity::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn history(step_ms: u64, positions: &[f32]) -> MotionHistory {
        let mut history = MotionHistory::default();
        for (number, x) in (0..).zip(positions) {
            let transform = Transform3D::new(Basis::IDENTITY, Vector3::new(*x, 0.0, 0.0));
            let at = Micros::from_millis(1_000 + step_ms * number);
            history.record(at, Micros(at.0 / 16_000 * 16_000), &transform);
        }
        history
    }

    #[test]
    fn two_frames_of_any_length_give_a_velocity() {
        let motion = history(200, &[0.0, 0.1, 0.3]).motion(Micros::from_millis(50));
        assert!((motion.linear.x - 1.0).abs() < 1e-4, "{motion:?}");
        assert_eq!(
            history(10, &[3.0]).motion(Micros::from_millis(50)),
            FittedVelocity::default()
        );
    }

    #[test]
    fn the_oldest_frames_are_dropped() {
        let long = history(4, &[0.0; FRAMES + 9]);
        assert_eq!(long.frames.len(), FRAMES);
        assert_eq!(
            long.frames[0].sampled_at,
            Micros::from_millis(1_000 + 4 * 9)
        );
    }

    #[test]
    fn a_fast_vehicle_that_moves_in_ticks_has_its_exact_velocity() {
        for frames in 40..50_u16 {
            let positions = Vec::from_iter(
                (0..frames).map(|frame| f32::from((1_000 + 11 * frame) / 16) * 0.48),
            );
            let motion = history(11, &positions).motion(Micros::from_millis(50));
            assert!((motion.linear.x - 30.0).abs() < 0.05, "{motion:?}");
        }
    }

    #[test]
    fn a_teleport_has_no_velocity() {
        let motion = history(10, &[0.0, 0.0, 0.0, 4.0]).motion(Micros::from_millis(50));
        assert_eq!(motion, FittedVelocity::default());
    }
}
