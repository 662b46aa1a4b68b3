//! The ages and errors of the shown hands, by distance. They are computed after the measurement,
//! so that they cost it no CPU time.

use std::sync::Arc;

use glam::Vec3;
use synced_harness::{
    accuracy::{Accuracy, Deviation},
    distribution::Distribution,
};
use synced_protocol::time::Micros;

use super::people::{HEAD, Person};
use crate::report::samples::Sample;

/// The upper bound of each band of distances between heads, in meters, and its name.
const BANDS: [(f64, &str); 5] = [
    (2.0, "up to 2 m"),
    (5.0, "2 to 5 m"),
    (10.0, "5 to 10 m"),
    (20.0, "10 to 20 m"),
    (f64::INFINITY, "beyond 20 m"),
];
const NEAREST: usize = 4;

/// What one viewer has shown in one frame.
pub(super) struct ShownFrame {
    pub(super) people: Arc<[Person]>,
    pub(super) viewer: usize,
    /// The session time.
    pub(super) at: Micros,
    pub(super) poses: Vec<ShownPose>,
    /// The number of trackers without a pose.
    pub(super) missing: usize,
}

pub(super) struct ShownPose {
    pub(super) person: usize,
    pub(super) tracker: usize,
    pub(super) position: Vec3,
    pub(super) age: Micros,
    pub(super) unpredicted_age: Micros,
}

struct HandError {
    band: usize,
    is_among_nearest: bool,
    deviation: Deviation,
    unpredicted_age_ms: f64,
}

/// Returns the figures of all hands, of those of the nearest players, and of each band.
pub(super) fn samples(subject: &str, frames: &[ShownFrame]) -> Vec<Sample> {
    let missing: usize = frames.iter().map(|frame| frame.missing).sum();
    let shown: usize = frames.iter().map(|frame| frame.poses.len()).sum();
    let percent = 100.0 * missing as f64 / (shown + missing) as f64;
    let mut samples = vec![Sample::new(subject, "not shown", "%", percent)];
    let errors: Vec<_> = frames.iter().flat_map(ShownFrame::errors).collect();
    samples.extend(summary(subject, errors.iter()));
    let nearest = errors.iter().filter(|error| error.is_among_nearest);
    samples.extend(summary(&format!("{subject}: four nearest"), nearest));
    for (band, (_, name)) in BANDS.iter().enumerate() {
        let within = errors.iter().filter(|error| error.band == band);
        samples.extend(summary(&format!("{subject}: {name}"), within));
    }
    samples
}

impl ShownFrame {
    /// Heads are left out, because their slow motion would dilute the errors.
    fn errors(&self) -> impl Iterator<Item = HandError> {
        let head = |person: &Person| person.at(HEAD, self.at).position;
        let eye = head(&self.people[self.viewer]);
        let distances: Vec<_> = self
            .people
            .iter()
            .map(|person| head(person).distance(eye))
            .collect();
        // The viewer itself comes first.
        let last = NEAREST.min(distances.len() - 1);
        let nearest_m = *distances
            .clone()
            .select_nth_unstable_by(last, f64::total_cmp)
            .1;
        let hands = self.poses.iter().filter(|pose| pose.tracker != HEAD);
        hands.map(move |pose| {
            let truth = |age_ms: f64| {
                let at = self.at.shifted((age_ms * -1e3) as i64);
                self.people[pose.person].at(pose.tracker, at).position
            };
            let (distance_m, age_ms) = (distances[pose.person], pose.age.as_secs_f64() * 1e3);
            HandError {
                band: BANDS.partition_point(|(end, _)| *end < distance_m),
                is_among_nearest: distance_m <= nearest_m,
                // The age of a single pose is more exact from its timestamp than from the path.
                deviation: Deviation {
                    age_ms,
                    ..Deviation::of(pose.position.as_dvec3(), age_ms, truth)
                },
                unpredicted_age_ms: pose.unpredicted_age.as_secs_f64() * 1e3,
            }
        })
    }
}

fn summary<'a>(subject: &str, errors: impl Iterator<Item = &'a HandError> + Clone) -> Vec<Sample> {
    let accuracy: Accuracy = errors.clone().map(|error| error.deviation).collect();
    let ages: Distribution = errors.clone().map(|error| error.deviation.age_ms).collect();
    let unpredicted: Distribution = errors.map(|error| error.unpredicted_age_ms).collect();
    if ages.count() == 0 {
        return Vec::new();
    }
    let more = [
        ("age p99", "ms", ages.quantile(0.99)),
        ("age max", "ms", ages.quantile(1.0)),
        ("unpredicted age p50", "ms", unpredicted.median()),
        ("unpredicted age p99", "ms", unpredicted.quantile(0.99)),
        ("unpredicted age max", "ms", unpredicted.quantile(1.0)),
    ];
    Sample::list(subject, &[&accuracy.figures()[..], &more].concat())
}
