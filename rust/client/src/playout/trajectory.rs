//! The trajectory of a controller: its latest samples, sorted by time.

use std::collections::{VecDeque, vec_deque::Iter};

use synced_protocol::{input::InputFrame, time::Micros};

use super::curve::{Curve, extrapolate};

/// The duration that a trajectory covers.
pub const HISTORY: Micros = Micros::from_secs(2);
/// The maximum number of samples: slightly more than [`HISTORY`] at 1 kHz.
pub const TRAJECTORY_SAMPLES_MAX: usize = 2_048;

/// The latest samples of one controller, which may arrive in any order.
#[derive(Debug, Clone, Default)]
pub struct Trajectory {
    /// The samples, sorted by time and without duplicates. They span at most [`HISTORY`].
    frames: VecDeque<InputFrame>,
}

impl Trajectory {
    /// Creates an empty trajectory. It allocates until it reaches its full length.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a sample; returns `false` if it is a duplicate or older than [`HISTORY`].
    pub fn insert(&mut self, frame: InputFrame) -> bool {
        let mut index = self.index_after(frame.sampled_at);
        let is_known = index
            .checked_sub(1)
            .and_then(|before| self.frames.get(before))
            .is_some_and(|before| before.sampled_at == frame.sampled_at);
        if is_known || self.is_too_old(frame.sampled_at) {
            return false;
        }
        if self.frames.len() == TRAJECTORY_SAMPLES_MAX {
            self.frames.pop_front();
            index -= 1;
        }
        self.frames.insert(index, frame);
        self.drop_history();
        true
    }

    /// Removes all samples, such as after the node changed owner or was reparented.
    pub fn clear(&mut self) {
        self.frames.clear();
    }

    /// The newest sample.
    #[must_use]
    pub fn newest(&self) -> Option<&InputFrame> {
        self.frames.back()
    }

    /// The oldest sample.
    #[must_use]
    pub fn oldest(&self) -> Option<&InputFrame> {
        self.frames.front()
    }

    /// Returns the samples between two session times, inclusive, oldest first.
    pub fn range(&self, from: Micros, to: Micros) -> Iter<'_, InputFrame> {
        let first = self.frames.partition_point(|frame| frame.sampled_at < from);
        let end = self.index_after(to).max(first);
        self.frames.range(first..end)
    }

    /// Returns the controller's state at a session time, or `None` if there are no samples. Between
    /// samples, the state is interpolated with a [`Curve`]. After the newest sample, it is computed
    /// by [`extrapolate`]. Before the oldest sample, it equals that sample.
    ///
    /// The result's `sampled_at` is the time for which it is valid, and its velocities come from
    /// the curve.
    #[must_use]
    pub fn sample_at(&self, session_time: Micros) -> Option<InputFrame> {
        let after = self.index_after(session_time);
        let Some(before) = after.checked_sub(1) else {
            return self.frames.front().copied();
        };
        let before = self.frames.get(before)?;
        Some(match self.frames.get(after) {
            Some(after) => Curve::between(before, after).at(session_time),
            None => extrapolate(before, session_time),
        })
    }

    /// Whether the controller jumped in the interval from `after` (exclusive) to `until`
    /// (inclusive).
    #[must_use]
    pub fn jumped(&self, after: Micros, until: Micros) -> bool {
        let first = self.index_after(after);
        let end = self.index_after(until);
        (first.max(1)..end).any(|index| {
            let [from, to] = [index - 1, index].map(|index| self.frames.get(index));
            from.zip(to)
                .is_some_and(|(from, to)| Curve::between(from, to).is_jump())
        })
    }

    /// Returns the index of the first sample after `time`. Checks the newest sample first, because
    /// `time` is usually later than all samples.
    fn index_after(&self, time: Micros) -> usize {
        match self.frames.back() {
            Some(newest) if newest.sampled_at > time => self
                .frames
                .partition_point(|frame| frame.sampled_at <= time),
            _ => self.frames.len(),
        }
    }

    fn is_too_old(&self, time: Micros) -> bool {
        let is_full = self.frames.len() == TRAJECTORY_SAMPLES_MAX;
        self.newest()
            .is_some_and(|newest| newest.sampled_at.since(time) > HISTORY)
            || (is_full && self.oldest().is_some_and(|oldest| oldest.sampled_at > time))
    }

    fn drop_history(&mut self) {
        let Some(newest) = self.newest().map(|newest| newest.sampled_at) else {
            return;
        };
        while self
            .oldest()
            .is_some_and(|oldest| newest.since(oldest.sampled_at) > HISTORY)
        {
            self.frames.pop_front();
        }
    }
}
