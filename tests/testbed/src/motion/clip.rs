//! A loop of precomputed hand states, from recorded or synthetic poses.

use std::{f64::consts::TAU, sync::Arc};

use glam::{DQuat, DVec3};

use super::hand_state::HandState;

/// The rate of the poses from which a clip is made.
const POSE_HZ: f64 = 90.0;
/// The number of stored states per pose, which gives about one per millisecond.
const STATES_PER_POSE: usize = 11;
const STATE_HZ: f64 = POSE_HZ * STATES_PER_POSE as f64;
/// The slope at the end of a quadratic fit to five points is their sum with these weights, the
/// newest first, divided by 70 (Savitzky and Golay, 1964).
const SLOPE_WEIGHTS: [f64; 5] = [54.0, -13.0, -40.0, -27.0, 26.0];
/// The number of steps that lead from one take to the next.
const BRIDGE_STEPS: u32 = 45;
const LIVELY_POSES: u32 = 720;

/// A position in meters, and a unit quaternion.
pub type ClipPose = (DVec3, DQuat);

/// An endless motion of a hand around the origin. Clones share the states.
///
/// Each velocity is fitted to the preceding poses only, as a tracking system must do. An exact
/// derivative would flatter prediction.
#[derive(Debug, Clone)]
pub struct Clip(Arc<[HandState]>);

impl Clip {
    /// Eight seconds of slow gestures and fast waving, with the speeds of recorded VR controllers:
    /// 0.73 m/s on average, and over 3 m/s at most.
    #[must_use]
    pub fn lively() -> Self {
        let pose = |index: u32| {
            let angle = TAU * f64::from(index) / f64::from(LIVELY_POSES);
            let waves = |cycles: [f64; 3]| {
                (DVec3::from(cycles) * angle + DVec3::new(0.0, 2.0, 4.0)).map(f64::sin)
            };
            let vigor = (0.5 - 0.5 * angle.cos()).powi(6);
            let position = 0.17 * vigor * waves([15.0, 17.0, 19.0]) + 0.08 * waves([4.0, 3.0, 2.0]);
            // The hand turns as if on a forearm of a third of a meter.
            let turn = 3.0 * DVec3::new(position.y, -position.x, position.z);
            (position, DQuat::from_scaled_axis(turn))
        };
        Self::through(&(0..LIVELY_POSES).map(pose).collect::<Vec<_>>())
    }

    /// Plays takes with 90 poses per second one after another. Each is centered on the origin, and
    /// leads to the next within half a second. Returns `None` if no take has two poses.
    #[must_use]
    pub fn of_takes(mut takes: Vec<Vec<ClipPose>>) -> Option<Self> {
        takes.retain(|take| take.len() >= 2);
        for take in &mut takes {
            let center = take.iter().map(|pose| pose.0).sum::<DVec3>() / take.len() as f64;
            take.iter_mut().for_each(|pose| pose.0 -= center);
        }
        let (mut poses, steps) = (Vec::new(), f64::from(BRIDGE_STEPS));
        for (take, next) in takes.iter().zip(takes.iter().cycle().skip(1)) {
            let [before, last] = *take.last_chunk()?;
            let slopes = [last.0 - before.0, next[1].0 - next[0].0].map(|change| change * steps);
            let bridge = |step| between([last, next[0]], slopes, f64::from(step) / steps);
            poses.extend_from_slice(take);
            poses.extend((1..BRIDGE_STEPS).map(bridge));
        }
        (!poses.is_empty()).then(|| Self::through(&poses))
    }

    /// Returns the time after which the clip repeats, in seconds.
    #[must_use]
    pub fn period(&self) -> f64 {
        self.0.len() as f64 / STATE_HZ
    }

    /// Returns the state at `seconds`, of a hand that moves around `home`.
    #[must_use]
    pub fn at(&self, home: DVec3, seconds: f64) -> HandState {
        let place = seconds.max(0.0) * STATE_HZ;
        let index = place as usize;
        let share = place - index as f64;
        let (from, to) = (
            &self.0[index % self.0.len()],
            &self.0[(index + 1) % self.0.len()],
        );
        HandState {
            position: home + from.position.lerp(to.position, share),
            orientation: from.orientation.lerp(to.orientation, share),
            ..*from
        }
    }

    /// Creates the closed Catmull-Rom curve through at least five poses.
    fn through(poses: &[ClipPose]) -> Self {
        let count = poses.len() * STATES_PER_POSE;
        let on_curve = |index: usize| {
            let first = index / STATES_PER_POSE + poses.len() - 1;
            let [a, b, c, d] = [0, 1, 2, 3].map(|step| poses[(first + step) % poses.len()]);
            let share = (index % STATES_PER_POSE) as f64 / STATES_PER_POSE as f64;
            between([b, c], [(c.0 - a.0) / 2.0, (d.0 - b.0) / 2.0], share)
        };
        let curve: Vec<_> = (0..count).map(on_curve).collect();
        let state = |index: usize| {
            let (position, orientation) = curve[index];
            let (mut linear_velocity, mut angular_velocity) = (DVec3::ZERO, DVec3::ZERO);
            for (back, weight) in SLOPE_WEIGHTS.into_iter().enumerate() {
                let past = curve[(index + count - back * STATES_PER_POSE) % count];
                let (turn, weight) = (past.1 * orientation.inverse(), weight * POSE_HZ / 70.0);
                linear_velocity += past.0 * weight;
                angular_velocity += (turn * turn.w.signum()).to_scaled_axis() * weight;
            }
            HandState {
                position,
                orientation,
                linear_velocity,
                angular_velocity,
            }
        };
        Self((0..count).map(state).collect())
    }
}

/// Returns the pose at a share of a Hermite curve, whose slopes are in meters per whole curve.
fn between([from, to]: [ClipPose; 2], [leaving, arriving]: [DVec3; 2], share: f64) -> ClipPose {
    let (way, rest) = (to.0 - from.0, 1.0 - share);
    let bend = (leaving - way) * rest - (arriving - way) * share;
    (
        from.0 + (way + bend * rest) * share,
        from.1.slerp(to.1, share).normalize(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The sorted distances that a hand covers within `span` seconds, in millimeters.
    fn ways_mm(clip: &Clip, span: f64) -> Vec<f64> {
        let at = |seconds| clip.at(DVec3::ZERO, seconds).position;
        let times = (0..(clip.period() * 1e3) as u32).map(|ms| f64::from(ms) / 1e3);
        let mut ways: Vec<_> = times.map(|t| at(t).distance(at(t + span)) * 1e3).collect();
        ways.sort_by(f64::total_cmp);
        ways
    }

    #[test]
    fn the_lively_clip_is_as_fast_as_recorded_controllers() {
        let [steps, late] = [0.001, 0.05].map(|span| ways_mm(&Clip::lively(), span));
        let mean = |ways: &[f64]| ways.iter().sum::<f64>() / ways.len() as f64;
        for (value, recorded) in [
            (mean(&steps), 0.73),
            (mean(&late), 38.0),
            (late[late.len() * 99 / 100], 154.0),
        ] {
            assert!(
                (value / recorded - 1.0).abs() < 0.05,
                "{value} for {recorded}"
            );
        }
    }

    /// A hand that moves at 1 m/s and turns at 1 rad/s, and stops dead after a second.
    fn stopping() -> Vec<ClipPose> {
        let ways = (0..180).map(|index| (f64::from(index) / POSE_HZ).min(1.0));
        ways.map(|way| (DVec3::X * way, DQuat::from_rotation_y(way)))
            .collect()
    }

    #[test]
    fn velocities_do_not_foresee_a_stop() {
        let clip = Clip::of_takes(vec![stopping()]).unwrap();
        let [stop, later] = [1.000_1, 1.1].map(|seconds| clip.at(DVec3::ZERO, seconds));
        assert!(stop.linear_velocity.distance(DVec3::X) < 1e-3, "{stop:?}");
        assert!(stop.angular_velocity.distance(DVec3::Y) < 1e-3, "{stop:?}");
        assert!(later.linear_velocity.length() < 1e-3, "{later:?}");
    }

    #[test]
    fn takes_are_joined_without_a_jump() {
        let clip = Clip::of_takes(vec![stopping(), Vec::new(), stopping()]).unwrap();
        assert!(ways_mm(&clip, 0.001).iter().all(|mm| *mm < 4.0));
        assert!(Clip::of_takes(vec![Vec::new()]).is_none());
    }
}
