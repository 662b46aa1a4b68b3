//! Hands, compared with `MultiplayerSynchronizer`.

use std::time::Duration;

use synced_harness::{
    Outcome,
    hands::{Bandwidth, Errors, HandsComparison, Measurement, Tuning, round},
};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, ratio, table},
    section::{Chapter, Section},
    target::FigureTarget,
};

pub(crate) const SECTION: Section = Section {
    name: "hands",
    seconds: 130,
    measure,
    chapter,
};

const SUBJECTS: [&str; 2] = ["SyncedNode", "MultiplayerSynchronizer"];
/// The loss in percent and the jitter in milliseconds. The playout delay rises faster than it
/// falls, so the networks get worse from one to the next.
const NETWORKS: [(u16, u64); 3] = [(0, 0), LOSSY, (5, 20)];
const LOSSY: (u16, u64) = (5, 0);
/// The time that players get to adapt to a network.
const SETTLING: Duration = Duration::from_secs(4);
/// How much longer than the measurements the hands move.
const MARGIN: Duration = Duration::from_secs(60);

const ABOUT: &str = "\
Two hands circle, throw and drum at up to 2 m/s, and another Godot displays them at 60 fps. Both \
systems run at the same time. Every difference favors `MultiplayerSynchronizer`: its packets cross \
one bad link instead of two, and its errors are computed at the *delay* that makes them smallest. \
Without loss, its error depends on how the two players' frames happen to be aligned. *bandwidth* \
counts whole packets in both directions. The *thrifty* settings are a batch interval of 33 ms, a \
redundancy of 3, coarse precision and a playout delay of at least 110 ms.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let repetitions = bench.by_length(3, 1, 1);
    let networks = bench.by_length(&NETWORKS[..], &NETWORKS[..], &[LOSSY]);
    let span = (SETTLING + round() * repetitions) * networks.len() as u32 + MARGIN;
    for tuning in [Tuning::DEFAULT, Tuning::THRIFTY] {
        let name = format!("report-hands-{}", tuning.name);
        let mut comparison =
            HandsComparison::begin(&name, &tuning, span.as_secs_f64(), bench.seed())?;
        for &(loss, jitter) in networks {
            let network = NetworkConditions::losing(f64::from(loss) / 100.0)
                .with_jitter(Micros::from_millis(jitter));
            for repetition in 1..=repetitions {
                let settling = if repetition == 1 {
                    SETTLING
                } else {
                    Duration::ZERO
                };
                bench.once(&settings(&tuning, (loss, jitter)), repetition, || {
                    Ok(values(&comparison.measure(network, settling, 1)?))
                })?;
            }
        }
        comparison.end()?;
    }
    Ok(())
}

fn settings(tuning: &Tuning, (loss, jitter): (u16, u64)) -> RunSettings {
    RunSettings::new([
        ("tuning", tuning.name.to_owned()),
        ("loss_percent", loss.to_string()),
        ("jitter_ms", jitter.to_string()),
    ])
}

fn values(it: &Measurement) -> Vec<Sample> {
    let of = |subject, errors: Errors, delay, bandwidth: Bandwidth| {
        Sample::list(
            subject,
            &[
                ("error mean", "mm", errors.mean_mm),
                ("error p99", "mm", errors.p99_mm),
                ("angle p99", "degrees", errors.p99_deg),
                ("delay", "ms", delay),
                ("bandwidth", "kB/s", bandwidth.bytes_per_second / 1e3),
            ],
        )
    };
    [
        of(
            SUBJECTS[0],
            it.synced.errors,
            it.synced.delay_msec,
            it.synced_bandwidth(),
        ),
        of(
            SUBJECTS[1],
            it.built_in.errors,
            it.built_in.lag_msec,
            it.built_in_bandwidth(),
        ),
    ]
    .concat()
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let settings = settings(&Tuning::THRIFTY, LOSSY);
    let targets = [("error p99", 0.1), ("bandwidth", 1.0)].map(|(figure, at_most)| FigureTarget {
        what: format!("hands ({settings}): {figure} relative to {}", SUBJECTS[1]),
        measured: Some(ratio(samples, SUBJECTS, &settings, figure)).filter(|it| it.count() > 0),
        unit: "times",
        at_most,
    });
    Ok(Chapter {
        title: "Hands",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: targets.into(),
        ..Chapter::default()
    })
}
