//! Predicts a controller's pose for display, and hides the corrections.

use glam::{Quat, Vec3};
use synced_protocol::{input::InputFrame, time::Micros};

use super::{
    curve::{PREDICTION_MAX, SPEED_M_S_MAX, extrapolate},
    rotation,
    trajectory::Trajectory,
};

/// The time constant with which a large error decays to 1/e. The error is invisible after five time
/// constants.
pub const SMOOTHING: Micros = Micros::from_millis(20);
/// Errors below this size, in meters, decay up to twice as fast. Prediction causes one in every
/// frame, and they would add up to an overshoot.
const SMALL_ERROR_M: f32 = 0.04;

/// Returns the session time for which to pose a tracker whose playout time is `shown_at`: the time
/// of display, or as far toward it as `limit` and [`PREDICTION_MAX`] allow.
#[must_use]
pub fn predicted_time(shown_at: Micros, displayed_at: Micros, limit: Micros) -> Micros {
    displayed_at.clamp(shown_at, shown_at + limit.min(PREDICTION_MAX))
}

/// Shows a trajectory without visible corrections.
///
/// Extrapolated poses can turn out to be wrong, and late samples change poses that were already
/// shown. In both cases, the error of the last shown pose is added to the following poses as a
/// decaying offset. Only a declared jump moves the pose faster than [`SPEED_M_S_MAX`].
#[derive(Debug, Clone, Default)]
pub struct PoseSmoother {
    last: Option<LastShown>,
}

#[derive(Debug, Clone, Copy)]
struct LastShown {
    shown_at: Micros,
    predicted_at: Micros,
    position: Vec3,
    orientation: Quat,
    /// The time of the newest sample that was known then.
    newest: Micros,
}

impl PoseSmoother {
    /// Creates a smoother with no history.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Resets the smoother for another controller or owner.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// Returns the pose to show at session time `at`, without prediction.
    pub fn show(&mut self, trajectory: &Trajectory, at: Micros) -> Option<InputFrame> {
        self.predict(trajectory, at, at)
    }

    /// Returns the sample at the playout time `shown_at`, which must not decrease between calls,
    /// with the position and the orientation for the [`predicted_time`]. Returns `None` without
    /// samples.
    ///
    /// A jump appears when the playout time reaches it, together with the live values of its frame.
    pub fn predict(
        &mut self,
        trajectory: &Trajectory,
        shown_at: Micros,
        predicted_at: Micros,
    ) -> Option<InputFrame> {
        let InputFrame {
            mut position,
            mut orientation,
            ..
        } = ahead(trajectory, shown_at, predicted_at)?;
        let is_continued = |last: &LastShown| {
            let mut passed = trajectory.range(last.shown_at.min(last.newest) + Micros(1), shown_at);
            !passed.any(|frame| frame.is_jump)
        };
        if let Some(last) = self.last.filter(is_continued) {
            let known = ahead(trajectory, last.shown_at, last.predicted_at)?;
            let offset = last.position - known.position;
            let seconds = shown_at.since(last.shown_at).as_secs_f64() as f32;
            let size = (offset.length() / SMALL_ERROR_M).min(1.0);
            let left = (-seconds / (SMOOTHING.as_secs_f64() as f32 * size.midpoint(1.0))).exp();
            let turn = rotation::rotation_vector_between(known.orientation, last.orientation);
            position = last
                .position
                .move_towards(position + offset * left, SPEED_M_S_MAX * seconds);
            orientation = (rotation::exp(turn * left) * orientation).normalize();
        }
        self.last = Some(LastShown {
            shown_at,
            predicted_at,
            position,
            orientation,
            newest: trajectory.newest()?.sampled_at,
        });
        Some(InputFrame {
            position,
            orientation,
            ..trajectory.sample_at(shown_at)?
        })
    }
}

/// Returns the state at `predicted_at`, as if the trajectory ended before its next jump.
fn ahead(trajectory: &Trajectory, shown_at: Micros, predicted_at: Micros) -> Option<InputFrame> {
    let jump = trajectory
        .range(shown_at + Micros(1), predicted_at)
        .find(|frame| frame.is_jump);
    match jump.and_then(|jump| trajectory.range(Micros::ZERO, jump.sampled_at).nth_back(1)) {
        Some(before) => Some(extrapolate(before, predicted_at)),
        None => trajectory.sample_at(predicted_at),
    }
}
