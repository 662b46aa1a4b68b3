//! Compares a sampling thread with the engine's own tracker, and schedules the retries after a
//! fault.

use std::{collections::VecDeque, fmt};

use glam::Vec3;
use synced_protocol::{curve::rotation::rotation_vector_between, input::InputFrame, time::Micros};

/// A longer frame counts only this much, because the whole process may have been stalled.
const STEP_MAX: Micros = Micros::from_millis(50);
/// How long each fault must last. Receivers bridge 50 ms without samples by extrapolation.
const SILENT_MAX: Micros = Micros::from_millis(140);
const FROZEN_MAX: Micros = Micros::from_millis(90);
const APART_MAX: Micros = Micros::from_millis(200);
/// How long both sources must agree before the thread is trusted.
const TRIAL: Micros = Micros::from_millis(250);
/// The engine's pose is predicted for the display, at most this far ahead. After a longer frame
/// than this, the pose may also be too old for a comparison.
const LEAD_MAX: Micros = Micros::from_millis(100);
/// The engine's path is kept for this long, and for at most this many frames.
const PATH_LENGTH: Micros = Micros::from_millis(200);
const PATH_FRAMES_MAX: usize = 64;
/// A prediction leaves the true path by at most the motion of this many seconds.
const PREDICTION_ERROR_S: f32 = 0.035;
/// The next three are pairs of meters and radians. This one is the tolerance at rest.
const TOLERANCE: [f32; 2] = [0.03, 0.1];
/// The thread's pose stands still within this noise, and the engine's has left it beyond this gap.
const NOISE: [f32; 2] = [1e-3, 5e-3];
const LEFT_BEHIND: [f32; 2] = [5e-3, 0.03];

const RETRY_MIN: Micros = Micros::from_secs(2);
const RETRY_MAX: Micros = Micros::from_secs(64);

/// The way in which a sampling thread contradicts the engine's tracker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SamplingFault {
    /// No samples arrive.
    Silent,
    /// The samples repeat one position or one orientation.
    Frozen,
    /// The samples are elsewhere.
    Apart,
}

impl fmt::Display for SamplingFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Silent => "the capture thread gets no pose, although Godot has one",
            Self::Frozen => "the capture thread's pose stands still, although Godot's moves",
            Self::Apart => "the capture thread's pose differs from Godot's",
        })
    }
}

/// Checks the samples of one controller, once per frame.
#[derive(Debug, Default)]
pub struct SamplingCheck {
    /// The engine's recent samples, oldest first.
    path: VecDeque<InputFrame>,
    world_scale: f32,
    /// For the position and the orientation: the sample since which the thread's has stood still,
    /// and its last distance from the engine's.
    rests: [Option<(InputFrame, f32)>; 2],
    evidence: Evidence,
    agreed: Micros,
}

/// For how long each fault has been seen.
#[derive(Debug, Default, PartialEq)]
struct Evidence {
    silent: Micros,
    /// Whether the engine's tracker has changed during the silence. It can be out of date too.
    is_engine_alive: bool,
    frozen: Micros,
    apart: Micros,
}

impl SamplingCheck {
    /// Takes this frame's sample of the engine's tracker, and the thread's newest sample since the
    /// previous call. Positions are in units of which `world_scale` make a meter.
    ///
    /// # Errors
    /// Returns a fault that has lasted for so long that the thread must not be used.
    pub fn update(
        &mut self,
        engine: &InputFrame,
        sampled: Option<InputFrame>,
        world_scale: f32,
    ) -> Result<(), SamplingFault> {
        // The thread learns of a new scale a frame late.
        let is_rescaled = std::mem::replace(&mut self.world_scale, world_scale) != world_scale;
        if engine.is_jump || is_rescaled {
            self.path.clear();
            (self.rests, self.evidence) = Default::default();
        }
        let Some(before) = self.extend_path(engine) else {
            return Ok(());
        };
        let elapsed = engine.sampled_at.since(before.sampled_at);
        let step = elapsed.min(STEP_MAX);
        let Some(sampled) = sampled else {
            let state = |frame: &InputFrame| (frame.position, frame.orientation, frame.controls);
            self.evidence.silent = self.evidence.silent + step;
            self.evidence.is_engine_alive |= state(&before) != state(engine);
            return self.evidence.verdict();
        };
        let is_frozen = [0, 1].map(|axis| self.is_left_behind(axis, &sampled, engine));
        let is_apart = elapsed <= LEAD_MAX && (0..2).any(|axis| self.is_off_path(axis, &sampled));
        let Evidence { frozen, apart, .. } = self.evidence;
        self.evidence = Evidence {
            frozen: Micros(u64::from(is_frozen.contains(&true)) * (frozen + step).0),
            apart: if is_apart {
                apart + step
            } else {
                apart - Micros(step.0 / 2)
            },
            ..Evidence::default()
        };
        self.agreed = if self.evidence == Evidence::default() {
            self.agreed + step
        } else {
            Micros::ZERO
        };
        self.evidence.verdict()
    }

    /// Returns the engine's previous sample.
    fn extend_path(&mut self, engine: &InputFrame) -> Option<InputFrame> {
        let is_old = |frame: &InputFrame| engine.sampled_at.since(frame.sampled_at) > PATH_LENGTH;
        while self.path.len() >= PATH_FRAMES_MAX || self.path.get(1).is_some_and(is_old) {
            self.path.pop_front();
        }
        let before = self.path.back().copied();
        self.path.push_back(*engine);
        before
    }

    /// The translation in meters (axis 0) or the rotation vector (axis 1) between two samples.
    fn offset(&self, axis: usize, from: &InputFrame, to: &InputFrame) -> Vec3 {
        match axis {
            0 => (to.position - from.position) / self.world_scale,
            _ => rotation_vector_between(from.orientation, to.orientation),
        }
    }

    /// Whether the thread stands still while the engine moves away. A prediction that has overshot
    /// a stop moves the other way.
    fn is_left_behind(&mut self, axis: usize, sampled: &InputFrame, engine: &InputFrame) -> bool {
        let gap = self.offset(axis, sampled, engine).length();
        let rest = self.rests[axis]
            .filter(|(since, _)| self.offset(axis, since, sampled).length() <= NOISE[axis]);
        self.rests[axis] = Some((rest.map_or(*sampled, |(since, _)| since), gap));
        rest.is_some_and(|(_, before)| gap > before.max(LEFT_BEHIND[axis]))
    }

    /// Whether a sample is far from where the engine's pose has been, or will be in the next frame.
    fn is_off_path(&self, axis: usize, sampled: &InputFrame) -> bool {
        let (Some(first), Some(last)) = (self.path.front(), self.path.back()) else {
            return false;
        };
        let (mut distance, mut speed) = (f32::INFINITY, 0_f32);
        for (from, to) in self.path.iter().zip(self.path.iter().skip(1)) {
            let (start, step) = (
                self.offset(axis, sampled, from),
                self.offset(axis, from, to),
            );
            let reach = if std::ptr::eq(to, last) { 2.0 } else { 1.0 };
            let along = -start.dot(step) / step.length_squared().max(f32::MIN_POSITIVE);
            distance = distance.min((start + step * along.clamp(0.0, reach)).length());
            let seconds = to.sampled_at.since(from.sampled_at).as_secs_f64() as f32;
            speed = speed.max(step.length() / seconds.max(1e-3));
        }
        last.sampled_at.since(first.sampled_at) >= LEAD_MAX
            && distance > TOLERANCE[axis] + speed * PREDICTION_ERROR_S
    }

    /// Whether the thread has agreed with the engine for long enough to be used.
    pub fn has_passed(&self) -> bool {
        self.agreed >= TRIAL
    }
}

impl Evidence {
    fn verdict(&self) -> Result<(), SamplingFault> {
        if self.silent >= SILENT_MAX && self.is_engine_alive {
            Err(SamplingFault::Silent)
        } else if self.frozen >= FROZEN_MAX {
            Err(SamplingFault::Frozen)
        } else if self.apart >= APART_MAX {
            Err(SamplingFault::Apart)
        } else {
            Ok(())
        }
    }
}

/// Decides when sampling is tried again. The wait doubles while the attempts keep failing.
#[derive(Debug, Default)]
pub struct RetrySchedule {
    wait: Micros,
    /// The time of the next attempt, or of the last one.
    attempt_at: Micros,
    is_waiting: bool,
}

impl RetrySchedule {
    /// Starts to wait.
    pub fn fail(&mut self, now: Micros) {
        let has_lasted = now.since(self.attempt_at) >= RETRY_MAX;
        let wait = if has_lasted { 0 } else { 2 * self.wait.0 };
        self.wait = Micros(wait).clamp(RETRY_MIN, RETRY_MAX);
        (self.attempt_at, self.is_waiting) = (now + self.wait, true);
    }

    /// Whether sampling has failed, and no further attempt has begun.
    pub const fn is_waiting(&self) -> bool {
        self.is_waiting
    }

    /// Ends the wait if it is over, and returns whether it has done so.
    pub fn take_due(&mut self, now: Micros) -> bool {
        let is_due = self.is_waiting && now >= self.attempt_at;
        self.is_waiting &= !is_due;
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::{SamplingFault::*, *};
    use crate::test_motion::{noise, swing};

    const FAULT_AT_MS: u64 = 5_000;

    /// The engine's pose, which is predicted 50 ms ahead from the velocities.
    fn predicted(truth: InputFrame) -> InputFrame {
        InputFrame {
            position: truth.position + truth.linear_velocity * 0.05,
            orientation: glam::Quat::from_scaled_axis(truth.angular_velocity * 0.05)
                * truth.orientation,
            ..truth
        }
    }

    /// Returns the first fault and its time.
    fn first_fault(
        frames: impl Iterator<Item = u64>,
        engine: impl Fn(u64) -> InputFrame,
        thread: impl Fn(u64) -> Option<InputFrame>,
    ) -> Option<(SamplingFault, u64)> {
        let mut check = SamplingCheck::default();
        frames
            .map(|ms| (check.update(&engine(ms), thread(ms), 1.0), ms))
            .find_map(|(verdict, ms)| Some((verdict.err()?, ms)))
    }

    #[test]
    fn each_fault_is_found_so_soon_that_no_hand_stands_still_for_250_ms() {
        type Thread = fn(u64) -> Option<InputFrame>;
        let faults: [(Thread, SamplingFault, u64); 7] = [
            (|_| None, Silent, 200),
            (|_| Some(swing(FAULT_AT_MS)), Frozen, 150),
            (
                |ms| {
                    Some(InputFrame {
                        orientation: swing(FAULT_AT_MS).orientation,
                        ..swing(ms)
                    })
                },
                Frozen,
                300,
            ),
            (
                |ms| {
                    let mut frame = swing(FAULT_AT_MS);
                    frame.position += noise(ms) * 2e-4;
                    frame.orientation *= glam::Quat::from_scaled_axis(noise(ms + 1) * 1e-3);
                    Some(frame)
                },
                Frozen,
                150,
            ),
            (
                |ms| {
                    let mut frame = swing(ms);
                    frame.orientation *= glam::Quat::from_rotation_x(0.5);
                    Some(frame)
                },
                Apart,
                500,
            ),
            (|ms| Some(swing(ms + 500)), Apart, 250),
            (
                |ms| {
                    Some(InputFrame {
                        position: swing(ms).position - Vec3::Y,
                        ..swing(ms)
                    })
                },
                Apart,
                250,
            ),
        ];
        for (faulty, expected, delay_max_ms) in faults {
            for frame_ms in [8, 14, 50] {
                let thread = |ms| match ms {
                    ..FAULT_AT_MS => Some(swing(ms)),
                    _ => faulty(ms),
                };
                let frames = (1..10_000).step_by(frame_ms);
                let (fault, ms) = first_fault(frames, |ms| predicted(swing(ms)), thread).unwrap();
                assert_eq!(fault, expected);
                let in_time = FAULT_AT_MS..=FAULT_AT_MS + delay_max_ms;
                assert!(in_time.contains(&ms), "{fault:?} at {ms} ms");
            }
        }
    }

    #[test]
    fn ten_minutes_on_a_busy_machine_cause_no_fault() {
        // The hand stops dead for one second in four, with the sensor's noise.
        let truth = |ms: u64| {
            let is_resting = ms % 4_000 >= 3_000;
            let frame = swing(ms / 4_000 * 3_000 + (ms % 4_000).min(3_000));
            let speed = if is_resting { 0.0 } else { 1.0 };
            InputFrame {
                sampled_at: Micros::from_millis(ms),
                position: frame.position + noise(ms) * 1e-4,
                linear_velocity: frame.linear_velocity * speed + noise(ms + 1) * 5e-3,
                angular_velocity: frame.angular_velocity * speed,
                ..frame
            }
        };
        // The process stalls for up to 2 s, and the thread alone for 100 ms of each 1.3 s.
        let frames = (1..).scan(0, |ms, frame| {
            *ms += if frame % 97 == 0 { frame % 2_000 } else { 14 };
            Some(*ms)
        });
        let frames: Vec<u64> = frames.take_while(|ms| *ms < 600_000).collect();
        let thread = |ms: u64| {
            let previous = frames[frames.partition_point(|at| *at < ms).saturating_sub(1)];
            (previous + 1..=ms).rfind(|at| at % 1_300 >= 100).map(truth)
        };
        let found = first_fault(frames.iter().copied(), |ms| predicted(truth(ms)), thread);
        assert_eq!(found, None);
    }

    #[test]
    fn neither_a_fast_shake_nor_a_changing_scale_is_a_fault() {
        // At 3 Hz and 28 rad/s, a prediction of 50 ms is far from the true path.
        let shake = |ms: u64| {
            let frame = swing(3 * ms);
            InputFrame {
                sampled_at: Micros::from_millis(ms),
                linear_velocity: frame.linear_velocity * 3.0,
                angular_velocity: frame.angular_velocity * 3.0,
                ..frame
            }
        };
        let frames = (0..10_000).step_by(14);
        let found = first_fault(
            frames.clone(),
            |ms| predicted(shake(ms)),
            |ms| Some(shake(ms)),
        );
        assert_eq!(found, None);
        let mut check = SamplingCheck::default();
        for ms in frames {
            let scale = 1.0 + ms as f32 / 100.0;
            let engine = InputFrame {
                position: swing(0).position * scale,
                ..swing(ms)
            };
            assert_eq!(check.update(&engine, Some(swing(0)), scale), Ok(()));
        }
    }

    #[test]
    fn silence_is_no_fault_while_the_engine_has_no_news_either() {
        let engine = |ms| {
            let mut frame = swing(0);
            frame.sampled_at = Micros::from_millis(ms);
            frame.controls.grip = if ms < FAULT_AT_MS { 0.0 } else { 1.0 };
            frame
        };
        let found = first_fault((0..10_000).step_by(10), engine, |_| None);
        assert_eq!(found, Some((Silent, FAULT_AT_MS)));
    }

    #[test]
    fn only_a_thread_that_agrees_passes_its_trial() {
        let passes_at = |thread: fn(u64) -> Option<InputFrame>| {
            let mut check = SamplingCheck::default();
            (0..2_000).step_by(10).find(|ms| {
                _ = check.update(&swing(*ms), thread(*ms), 1.0);
                check.has_passed()
            })
        };
        assert_eq!(passes_at(|ms| Some(swing(ms))), Some(250));
        assert_eq!(passes_at(|_| None), None);
        assert_eq!(passes_at(|_| Some(swing(0))), None);
        assert_eq!(passes_at(|ms| Some(swing(ms + 500))), None);
    }

    #[test]
    fn retries_slow_down_while_they_fail_and_speed_up_after_a_success() {
        let (mut retries, mut now) = (RetrySchedule::default(), 0);
        let waits = [0, 0, 0, 0, 0, 0, 0, 100].map(|lasted| {
            now += lasted;
            retries.fail(Micros::from_secs(now));
            let wait = (0..).find(|wait| retries.take_due(Micros::from_secs(now + wait)));
            now += wait.unwrap();
            wait.unwrap()
        });
        assert_eq!(waits, [2, 4, 8, 16, 32, 64, 64, 2]);
    }
}
