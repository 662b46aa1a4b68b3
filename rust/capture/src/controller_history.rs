//! The last few seconds of a local or remote controller's samples.

use synced_client::playout::{PoseSmoother, Trajectory};
use synced_protocol::{
    input::{InputFrame, Pose},
    time::Micros,
};

/// One controller's samples from the last two seconds, with its aim pose.
///
/// Timestamps are in local time while this player's controller is captured, otherwise in session
/// time.
#[derive(Debug, Default)]
pub struct ControllerHistory {
    trajectory: Trajectory,
    smoother: PoseSmoother,
    predictor: PoseSmoother,
    /// The aim pose, relative to the grip pose.
    aim: Option<Pose>,
    /// The time up to which jumps have been reported.
    jumps_until: Micros,
}

impl ControllerHistory {
    /// Adds a sample, which may arrive out of order.
    pub fn insert(&mut self, frame: InputFrame) {
        self.trajectory.insert(frame);
    }

    /// Sets the aim pose, relative to the grip pose.
    pub const fn set_aim(&mut self, aim: Pose) {
        self.aim = Some(aim);
    }

    /// Discards all samples, after the node's owner or parent has changed.
    pub fn clear(&mut self) {
        self.trajectory.clear();
        self.smoother.clear();
        self.predictor.clear();
        self.aim = None;
        self.jumps_until = Micros::ZERO;
    }

    /// The pose to show at a time, which must not decrease.
    pub fn show(&mut self, at: Micros) -> Option<InputFrame> {
        self.smoother.show(&self.trajectory, at)
    }

    /// The pose to display for `predicted_at`. The playout time `shown_at` must not decrease.
    pub fn predict(&mut self, shown_at: Micros, predicted_at: Micros) -> Option<InputFrame> {
        self.predictor
            .predict(&self.trajectory, shown_at, predicted_at)
    }

    /// Whether the controller jumped between the previous call and `until`.
    pub fn take_jump(&mut self, until: Micros) -> bool {
        let Some(newest) = self.trajectory.newest() else {
            return false;
        };
        let until = until.min(newest.sampled_at);
        let after = self.jumps_until;
        self.jumps_until = after.max(until);
        after < until && after > Micros::ZERO && self.trajectory.jumped(after, until)
    }

    /// The controller's state at a time. `None` before the oldest sample.
    pub fn sample_at(&self, at: Micros) -> Option<InputFrame> {
        let oldest = self.trajectory.oldest()?;
        (at >= oldest.sampled_at)
            .then(|| self.trajectory.sample_at(at))
            .flatten()
            .map(|frame| InputFrame {
                sampled_at: at,
                ..frame
            })
    }

    /// The samples between two times, inclusive.
    pub fn range(&self, from: Micros, to: Micros) -> impl Iterator<Item = &InputFrame> {
        self.trajectory.range(from, to)
    }

    /// The samples in the most recent `window` of time, oldest first.
    pub fn recent(&self, window: Micros) -> impl Iterator<Item = &InputFrame> {
        let newest = self
            .trajectory
            .newest()
            .map_or(Micros::ZERO, |newest| newest.sampled_at);
        self.range(newest - window, newest)
    }

    /// Returns the aim pose, relative to the grip pose.
    pub const fn aim(&self) -> Option<Pose> {
        self.aim
    }
}
