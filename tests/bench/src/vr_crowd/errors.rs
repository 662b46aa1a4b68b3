//! The differences between shown and true poses, by distance.

use synced_protocol::time::Micros;

use crate::report::samples::{LatencyHistogram, Sample};

/// The size of a headset's pixel per meter of distance, in meters.
const PIXEL_M: f64 = 0.7e-3;
/// Anything nearer counts as this far, because its pixel is smaller than the sensor's noise.
const PIXEL_DISTANCE_M_MIN: f64 = 1.0;
/// The upper bound of each band of distances, in meters, and its name.
const BANDS: [(f64, &str); 5] = [
    (2.0, "up to 2 m"),
    (5.0, "2 to 5 m"),
    (10.0, "5 to 10 m"),
    (20.0, "10 to 20 m"),
    (f64::INFINITY, "beyond 20 m"),
];

/// The error of one tracker in one frame.
#[derive(Debug, Clone, Copy)]
pub(super) struct PoseError {
    /// The distance from the viewer's head.
    pub(super) distance_m: f64,
    pub(super) position_m: f64,
    pub(super) angle_rad: f64,
    /// How far in the past the shown pose is.
    pub(super) delay: Micros,
}

/// The errors of all viewers.
#[derive(Default)]
pub(super) struct PoseErrors {
    all: Band,
    bands: [Band; BANDS.len()],
    nearest_hands: Band,
    /// How often a tracker had no pose to show.
    missing: u64,
}

/// Histograms in thousandths of their units, as latencies are in thousandths of a millisecond.
#[derive(Default)]
struct Band {
    mm: LatencyHistogram,
    pixels: LatencyHistogram,
    degrees: LatencyHistogram,
    delay: LatencyHistogram,
}

impl PoseErrors {
    /// Records an error, or `None` for a tracker without a pose.
    pub(super) fn record(&mut self, error: Option<PoseError>, is_nearest_hand: bool) {
        let Some(error) = error else {
            self.missing += 1;
            return;
        };
        self.all.record(error);
        self.bands[BANDS.partition_point(|(end, _)| *end < error.distance_m)].record(error);
        if is_nearest_hand {
            self.nearest_hands.record(error);
        }
    }

    pub(super) fn samples(&self, subject: &str) -> Vec<Sample> {
        let percent = 100.0 * self.missing as f64 / (self.all.mm.count() + self.missing) as f64;
        let mut samples = vec![Sample::new(subject, "not shown", "%", percent)];
        samples.extend(self.all.samples(subject));
        samples.extend(
            self.nearest_hands
                .samples(&format!("{subject}: nearest hands")),
        );
        for (band, (_, name)) in self.bands.iter().zip(BANDS) {
            samples.extend(band.samples(&format!("{subject}: {name}")));
        }
        samples
    }
}

impl Band {
    fn record(&mut self, error: PoseError) {
        let thousandths = |value: f64| Micros((value * 1e3) as u64);
        let pixel_m = PIXEL_M * error.distance_m.max(PIXEL_DISTANCE_M_MIN);
        self.mm.record(thousandths(error.position_m * 1e3));
        self.pixels.record(thousandths(error.position_m / pixel_m));
        self.degrees
            .record(thousandths(error.angle_rad.to_degrees()));
        self.delay.record(error.delay);
    }

    fn samples(&self, subject: &str) -> Vec<Sample> {
        if self.mm.count() == 0 {
            return Vec::new();
        }
        let figures = [
            ("error p50", "mm", self.mm.quantile_ms(0.5)),
            ("error p99", "mm", self.mm.quantile_ms(0.99)),
            ("visible p99", "pixels", self.pixels.quantile_ms(0.99)),
            ("angle p99", "degrees", self.degrees.quantile_ms(0.99)),
            ("delay p50", "ms", self.delay.quantile_ms(0.5)),
        ];
        Sample::list(subject, &figures)
    }
}
