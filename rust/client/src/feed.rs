//! Ring buffers from a capture thread to the session, for a tracked controller.

use std::fmt;

use rtrb::{Consumer, RingBuffer};
use synced_protocol::input::{Detail, InputFrame, Pose, Precision};

/// The consumer ends of a capture thread's ring buffers. All timestamps are in local time.
///
/// The feed ends when the capture thread drops the producer of `samples`.
pub struct TrackerFeed {
    /// Grip poses with velocities, buttons and axes.
    pub samples: Consumer<InputFrame>,
    /// Aim poses relative to the grip pose. Only the newest pose is used.
    pub aim: Consumer<Pose>,
    /// Fingers, body, face and gaze. Only the newest of each kind is used.
    pub details: Consumer<Detail>,
    /// The precision of the samples on the wire.
    pub precision: Precision,
}

impl TrackerFeed {
    /// Creates a feed with only samples, at the default precision.
    #[must_use]
    pub fn new(samples: Consumer<InputFrame>) -> Self {
        Self {
            samples,
            aim: RingBuffer::new(0).1,
            details: RingBuffer::new(0).1,
            precision: Precision::default(),
        }
    }
}

impl fmt::Debug for TrackerFeed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TrackerFeed")
            .field("precision", &self.precision)
            .finish_non_exhaustive()
    }
}
