//! Tells a queue from jitter.

/// The queueing delay that is always tolerated, in seconds.
const TOLERANCE_MIN: f32 = 0.010;
/// The tolerated delay as a multiple of the jitter.
const JITTER_FACTOR: f32 = 6.0;
/// The weight of one sample in the jitter.
const JITTER_GAIN: f32 = 1.0 / 16.0;

/// The round-trip time of a path without a queue, and its jitter. All times are in seconds.
#[derive(Debug, Default, Clone)]
pub(super) struct PathDelay {
    base: Option<f32>,
    jitter: f32,
    last: f32,
    last_change: f32,
}

impl PathDelay {
    pub(super) fn add(&mut self, round_trip: f32) {
        let change = self.base.map_or(0.0, |_| round_trip - self.last);
        // A queue that fills or drains moves in one direction, whereas jitter goes back and forth.
        let has_turned = change * self.last_change < 0.0;
        let swing = change.abs().min(self.last_change.abs());
        self.jitter += (if has_turned { swing } else { 0.0 } - self.jitter) * JITTER_GAIN;
        self.base = Some(self.base.map_or(round_trip, |base| base.min(round_trip)));
        (self.last, self.last_change) = (round_trip, change);
    }

    pub(super) fn base(&self) -> f32 {
        self.base.unwrap_or(0.0)
    }

    /// Accepts a longer round trip as normal.
    pub(super) const fn set_base(&mut self, round_trip: f32) {
        self.base = Some(round_trip);
    }

    /// Returns the delay above the base that is no sign of a queue. `packet_time` is how long the
    /// link takes to transmit one packet.
    pub(super) fn tolerance(&self, packet_time: f32) -> f32 {
        // On a slow link, packets of different sizes look like jitter.
        TOLERANCE_MIN + packet_time.max(JITTER_FACTOR * (self.jitter - packet_time / 2.0))
    }
}
