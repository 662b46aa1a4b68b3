//! Error smoothing: hides corrections of a controller's shown pose.

use glam::{Quat, Vec3};
use synced_protocol::{input::InputFrame, time::Micros};

use super::{rotation, trajectory::Trajectory};

/// The time constant with which an error decays to 1/e. The error is invisible after five time
/// constants.
pub const SMOOTHING: Micros = Micros::from_millis(20);
/// Larger errors, in meters, are shown as a jump instead of being smoothed.
pub const SMOOTHED_M_MAX: f32 = 1.0;

/// Shows a trajectory without visible corrections.
///
/// Extrapolated poses can turn out to be wrong, and late samples change poses that were already
/// shown. In both cases, the error of the last shown pose is added to the following poses as a
/// decaying offset. A real jump of the controller is still shown as a jump.
#[derive(Debug, Clone, Default)]
pub struct PoseSmoother {
    last: Option<LastShown>,
    offset: Vec3,
    rotation_offset: Quat,
}

#[derive(Debug, Clone, Copy)]
struct LastShown {
    /// The session time that was shown.
    at: Micros,
    /// The trajectory's pose at that time, as it was known then.
    truth: InputFrame,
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

    /// Returns the pose to show at session time `at`, which must not decrease between calls. The
    /// velocities come from the trajectory.
    pub fn show(&mut self, trajectory: &Trajectory, at: Micros) -> Option<InputFrame> {
        let (truth, newest) = trajectory.sample_at(at).zip(trajectory.newest())?;
        if let Some(last) = self.last {
            self.correct(&last, trajectory, at);
        }
        self.last = Some(LastShown {
            at,
            truth,
            newest: newest.sampled_at,
        });
        Some(InputFrame {
            position: truth.position + self.offset,
            orientation: (self.rotation_offset * truth.orientation).normalize(),
            ..truth
        })
    }

    fn correct(&mut self, last: &LastShown, trajectory: &Trajectory, at: Micros) {
        let Some(known) = trajectory.sample_at(last.at) else {
            return;
        };
        self.offset += last.truth.position - known.position;
        let rotation_offset = last.truth.orientation * known.orientation.conjugate();
        self.rotation_offset = (self.rotation_offset * rotation_offset).normalize();
        let jumped = trajectory.jumped(last.at.min(last.newest), at);
        if jumped || self.offset.length() > SMOOTHED_M_MAX {
            self.offset = Vec3::ZERO;
            self.rotation_offset = Quat::IDENTITY;
        } else {
            self.shrink(at.since(last.at));
        }
    }

    fn shrink(&mut self, span: Micros) {
        let left = (-span.as_secs_f64() / SMOOTHING.as_secs_f64()).exp() as f32;
        self.offset *= left;
        self.rotation_offset = rotation::exp(rotation::log(self.rotation_offset) * left);
    }
}
