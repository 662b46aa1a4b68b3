//! What a quorum on disk adds to the latency of a quorum in memory.

use super::observations::Observations;
use crate::report::{samples::Sample, target::Limit};

/// The design's budget for the disk.
pub(super) const ADDED: Limit = Limit::new("confirmed, added by the disk", "mean", "ms", 2.0);

/// Returns the latencies with a quorum on disk, and the difference of the means.
pub(super) fn compare(in_memory: &Observations, on_disk: &Observations) -> Vec<Sample> {
    let (Some(in_memory), Some(on_disk)) = (&in_memory.crowd, &on_disk.crowd) else {
        return Vec::new();
    };
    let (before, after) = (&in_memory.confirmed.whole, &on_disk.confirmed.whole);
    let mut samples = Sample::of_histogram("confirmed, on disk", after);
    samples.extend(Sample::of_histogram("live, on disk", &on_disk.live));
    if before.count() > 0 && after.count() > 0 {
        let added_ms = after.mean_ms() - before.mean_ms();
        samples.push(Sample::new(
            ADDED.subject,
            ADDED.figure,
            ADDED.unit,
            added_ms,
        ));
    }
    samples
}
