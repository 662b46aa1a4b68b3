//! A node's poses over recent frames, for computing its velocity.

use std::collections::VecDeque;

use synced_client::playout::{FittedVelocity, fit_velocity};
use synced_protocol::{
    input::{InputFrame, Pose},
    time::Micros,
};

/// The number of frames kept. Covers the velocity window of a throw at 240 fps.
const FRAMES: usize = 64;
/// A faster motion that begins suddenly is treated as an undeclared teleport, and adds no velocity
/// to a throw.
const PLAUSIBLE_METERS_PER_SEC: f32 = 20.0;

/// Another clock replaces the real one if it makes the motion this many times as even.
const EVENNESS_FACTOR: f32 = 2.0;

/// The clocks of one frame. A script may move a node by any of them, and they disagree while Godot
/// catches up after a long frame.
#[derive(Debug, Clone, Copy)]
pub struct FrameClocks {
    /// The local time.
    pub real: Micros,
    /// The time that physics has simulated so far.
    pub simulated: Micros,
    /// The frame's `delta`, without the time scale.
    pub delta: Micros,
}

/// The most recent poses of one node, in shared space.
#[derive(Debug, Default)]
pub struct MotionHistory {
    frames: VecDeque<(InputFrame, FrameClocks)>,
}

impl MotionHistory {
    /// Forgets all frames, because the node has jumped.
    pub fn clear(&mut self) {
        self.frames.clear();
    }

    /// Adds the pose at the end of a frame.
    pub fn record(&mut self, clocks: FrameClocks, pose: Pose) {
        if self
            .frames
            .back()
            .is_some_and(|(_, last)| last.real >= clocks.real)
        {
            return;
        }
        if self.frames.len() == FRAMES {
            self.frames.pop_front();
        }
        let frame = InputFrame {
            position: pose.position,
            orientation: pose.orientation,
            ..InputFrame::default()
        };
        self.frames.push_back((frame, clocks));
    }

    /// Dates the frames by the clock that has moved the node.
    fn dated_frames(&self) -> Vec<InputFrame> {
        let mut by_ticks = self.dated_by(|clocks| clocks.simulated);
        if pauses_between_ticks(&by_ticks) {
            by_ticks.dedup_by_key(|frame| frame.sampled_at);
            return by_ticks;
        }
        let (real, mut sum) = (self.dated_by(|clocks| clocks.real), Micros::ZERO);
        let by_deltas = self.dated_by(|clocks| {
            sum = sum + clocks.delta;
            sum
        });
        let candidates = [
            (real, 1.0),
            (by_deltas, EVENNESS_FACTOR),
            (by_ticks, EVENNESS_FACTOR),
        ];
        let rated = candidates.map(|(frames, factor)| (unevenness(&frames) * factor, frames));
        let best = rated
            .into_iter()
            .min_by(|one, other| one.0.total_cmp(&other.0));
        best.map(|(_, frames)| frames).unwrap_or_default()
    }

    fn dated_by(&self, mut clock: impl FnMut(&FrameClocks) -> Micros) -> Vec<InputFrame> {
        let dated = self.frames.iter().map(|(frame, clocks)| InputFrame {
            sampled_at: clock(clocks),
            ..*frame
        });
        dated.collect()
    }

    /// The node's velocity, fitted over `window` but over at least two frames. Zero after a jump.
    pub fn motion(&self, window: Micros) -> FittedVelocity {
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

/// Whether a node stands still in the frames without a tick, as a vehicle does.
fn pauses_between_ticks(frames: &[InputFrame]) -> bool {
    let mut tickless =
        (1..frames.len()).filter(|&index| frames[index - 1].sampled_at == frames[index].sampled_at);
    let is_still = |index: usize| frames[index - 1] == frames[index];
    let is_pause = |index: usize| index > 1 && !is_still(index - 1);
    tickless.clone().any(is_pause) && tickless.all(is_still)
}

/// The sum of all changes of velocity, in m/s. It is infinite if the frames' clock has stood still.
fn unevenness(frames: &[InputFrame]) -> f32 {
    let velocity = |from: &InputFrame, to: &InputFrame| {
        (to.position - from.position) / to.sampled_at.since(from.sampled_at).as_secs_f64() as f32
    };
    if !frames.is_sorted_by(|one, next| one.sampled_at < next.sampled_at) {
        return f32::INFINITY;
    }
    let changes = frames
        .array_windows()
        .map(|[first, second, third]| velocity(first, second).distance(velocity(second, third)));
    changes.sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on_axis(x: f32) -> Pose {
        Pose {
            position: glam::Vec3::X * x,
            ..Pose::default()
        }
    }

    fn history(step_ms: u64, positions: &[f32]) -> MotionHistory {
        let mut history = MotionHistory::default();
        for (number, x) in (0..).zip(positions) {
            let at = Micros::from_millis(1_000 + step_ms * number);
            history.record(clocks(at, Micros::from_millis(step_ms)), on_axis(*x));
        }
        history
    }

    fn clocks(real: Micros, delta: Micros) -> FrameClocks {
        let simulated = Micros(real.0 / 16_000 * 16_000);
        FrameClocks {
            real,
            simulated,
            delta,
        }
    }

    #[test]
    fn a_hand_keeps_its_speed_while_godot_catches_up_after_a_long_frame() {
        // The real lengths and the deltas of frames with `Engine.max_fps`, in microseconds.
        let frames = [[11_100; 2]; 9].into_iter().chain([
            [302_000, 88_200],
            [1_000, 11_100],
            [6_900, 2_600],
        ]);
        for moved_by in 0..2 {
            let (mut history, mut now, mut x) = (MotionHistory::default(), Micros::ZERO, 0.0);
            for (number, frame) in frames.clone().enumerate() {
                (now, x) = (now + Micros(frame[0]), x + 5e-6 * frame[moved_by] as f32);
                history.record(clocks(now, Micros(frame[1])), on_axis(x));
                let speed = history.motion(Micros::from_millis(50)).linear.x;
                assert!(
                    number < 3 || (speed - 5.0).abs() < 0.05,
                    "{speed}, {frame:?}"
                );
            }
        }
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
        assert_eq!(long.frames[0].1.real, Micros::from_millis(1_000 + 4 * 9));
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
