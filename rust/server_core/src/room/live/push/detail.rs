//! Chooses the precision of a value from its distance, and its rate from the receiver's budget.

use synced_protocol::{push::Detail, time::Micros};

/// The distance in meters from which each LOD errs by less than 0.7 mm per meter.
const LOD_DISTANCES: [f32; 3] = [4.0, 8.0, 32.0];
/// The longest interval. Receivers interpolate over at most 100 ms, and a frame may be added.
pub(super) const INTERVAL_MAX: Micros = Micros::from_millis(60);
/// The distance in meters from which each interval is used under pressure. Without pressure, no
/// value is delayed.
const INTERVALS: [(f32, Micros); 2] = [(24.0, INTERVAL_MAX), (12.0, Micros::from_millis(30))];

/// Values that wait this long for bandwidth raise the pressure.
const LAG_MAX: Micros = Micros::from_millis(30);
/// The shortest times between two changes of the pressure.
const RISE_INTERVAL: Micros = Micros::from_millis(100);
const FALL_INTERVAL: Micros = Micros::from_secs(2);
/// At this pressure, even the nearest values have the least detail.
const PRESSURE_MAX: u8 = 5;

/// How far a receiver's budget falls short. Each step doubles all distances, so near values are the
/// last to lose detail.
#[derive(Debug, Default)]
pub(super) struct Pressure {
    steps: u8,
    changed_at: Micros,
    lagged_at: Micros,
}

/// What a live value describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Subject {
    /// Bodies lose precision only for want of bandwidth, because they collide with what the
    /// receiver simulates.
    Body,
    Other,
}

impl Pressure {
    /// Records how long the oldest value has waited for bandwidth.
    pub(super) fn observe(&mut self, now: Micros, lag: Micros) {
        if lag > LAG_MAX {
            self.lagged_at = now;
            if now.since(self.changed_at) >= RISE_INTERVAL {
                (self.steps, self.changed_at) = (PRESSURE_MAX.min(self.steps + 1), now);
            }
        } else if self.steps > 0 && now.since(self.changed_at.max(self.lagged_at)) >= FALL_INTERVAL
        {
            (self.steps, self.changed_at) = (self.steps - 1, now);
        }
    }

    /// Returns the detail at a distance in meters. An unknown distance counts as near.
    pub(super) fn detail(&self, distance: Option<f32>, subject: Subject) -> Detail {
        let distance = distance.filter(|_| subject != Subject::Body || self.steps > 0);
        let distance = distance.unwrap_or(0.0).max(1.0) * f32::from(1_u8 << self.steps);
        let interval = INTERVALS
            .into_iter()
            .find(|(from, _)| self.steps > 0 && distance >= *from);
        Detail {
            lod: LOD_DISTANCES.partition_point(|from| distance >= *from) as u8,
            interval: interval.map_or(Micros::ZERO, |(_, interval)| interval),
        }
    }
}
