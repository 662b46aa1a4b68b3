//! Hands, compared with `MultiplayerSynchronizer`.

use std::time::Duration;

use synced_harness::{
    Outcome,
    hands::{Bandwidth, Errors, HandsComparison, HandsSetup, Measurement},
};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, find, ratio, table},
    section::{Chapter, Section},
    target::FigureTarget,
};

pub(crate) const SECTION: Section = Section {
    name: "hands",
    seconds: 150,
    measure,
    chapter,
};

const SUBJECTS: [&str; 2] = ["SyncedNode", "MultiplayerSynchronizer"];
/// The times from sender to receiver in milliseconds.
const TRANSITS: [u64; 3] = [0, 20, 50];
/// For some of those times, the limits of [`ERRORS`] without loss in millimeters.
const ERRORS_MAX: [(u64, [f64; 2]); 2] = [(20, [6.0, 30.0]), (50, [30.0, 120.0])];
const ERRORS: [&str; 2] = ["error mean", "error p99"];
const LOSS_PERCENTS: [u64; 2] = [0, 5];
const OVERSHOOT_MM_MAX: f64 = 15.0;
/// The limit on loopback.
const UNPREDICTED_AGE_MS_MAX: f64 = 20.0;
const UNPREDICTED_AGE: &str = "unpredicted age p50";
const STUTTER: &str = "stutter p99";

const ABOUT: &str = "\
Two players stand 2 m apart, and one displays the other's hands at 90 fps, with default settings. \
The hands move like recorded controllers: at 0.73 m/s on average, and at over 3 m/s at most. Both \
systems run at the same time, and their packets cross two equal links, which together take \
*transit*. The loss applies to each link. With *Wi-Fi*, each link takes 3 ms, and holds its \
packets for 20 to 40 ms about three times per second. *prediction off* is on loopback.

*error* is the distance between the displayed hand and the real hand at the same moment. \
*overshoot* is the distance from the hand's true path, and *age* is how long ago the hand passed \
the nearest point of that path. *unpredicted age* is that of the measured pose from which the \
prediction starts. *stutter* is how much a frame's movement differs from the true one. \
*bandwidth* counts whole packets in both directions of the busier link.";

#[derive(Debug, Clone, Copy)]
enum Case {
    Wired { transit_ms: u64, loss_percent: u64 },
    WiFi,
    Unpredicted,
}

impl Case {
    const fn wired(transit_ms: u64, loss_percent: u64) -> Self {
        Self::Wired {
            transit_ms,
            loss_percent,
        }
    }

    /// The conditions of each link. Two links take one round trip from sender to receiver.
    fn link(self) -> NetworkConditions {
        match self {
            Self::Wired {
                transit_ms,
                loss_percent,
            } => NetworkConditions::losing(loss_percent as f64 / 100.0)
                .with_round_trip(Micros::from_millis(transit_ms)),
            Self::WiFi => NetworkConditions::wifi(),
            Self::Unpredicted => NetworkConditions::default(),
        }
    }

    fn settings(self) -> RunSettings {
        match self {
            Self::Wired {
                transit_ms,
                loss_percent,
            } => RunSettings::new([("transit_ms", transit_ms), ("loss_percent", loss_percent)]),
            Self::WiFi => RunSettings::new([("links", "Wi-Fi")]),
            Self::Unpredicted => RunSettings::new([("prediction", "off")]),
        }
    }
}

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let motion = bench.hand_motion();
    let clip = motion.clip()?;
    let repetitions = bench.by_length(if motion.is_recorded() { 1 } else { 3 }, 1, 1);
    let seconds = (clip.period() / 2.0).min(bench.by_length(300.0, 12.0, 2.0));
    let wired = TRANSITS
        .into_iter()
        .flat_map(|ms| LOSS_PERCENTS.map(|loss| Case::wired(ms, loss)));
    let cases = wired.chain([Case::WiFi, Case::Unpredicted]);
    // Each case has new players, because congestion control takes a rising latency for a queue.
    for case in cases.take(bench.by_length(usize::MAX, usize::MAX, 1)) {
        let total = seconds * f64::from(repetitions);
        let setup = HandsSetup {
            predicts: !matches!(case, Case::Unpredicted),
            ..HandsSetup::playing(&clip, total, case.link(), bench.seed())
        };
        let mut comparison = HandsComparison::begin("report-hands", setup)?;
        for repetition in 1..=repetitions {
            bench.once(&case.settings(), repetition, || {
                Ok(values(
                    &comparison.measure(Duration::from_secs_f64(seconds))?,
                ))
            })?;
        }
        comparison.end()?;
    }
    Ok(())
}

fn values(measured: &Measurement) -> Vec<Sample> {
    let of = |subject, errors: Errors, unpredicted_ms, bandwidth: Bandwidth| {
        let more = [
            (UNPREDICTED_AGE, "ms", unpredicted_ms),
            ("angle p99", "degrees", errors.p99_deg),
            (STUTTER, "mm", errors.stutter_mm),
            ("bandwidth", "kB/s", bandwidth.bytes_per_second / 1e3),
        ];
        Sample::list(subject, &[errors.accuracy.figures(), more].concat())
    };
    [
        of(
            SUBJECTS[0],
            measured.synced.errors,
            measured.synced.delay_msec,
            measured.synced_bandwidth(),
        ),
        of(
            SUBJECTS[1],
            measured.built_in.errors,
            f64::NAN,
            measured.built_in_bandwidth(),
        ),
    ]
    .concat()
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let absolute = |case: Case, figure: &str, unit, at_most| FigureTarget {
        what: format!("hands ({}): {figure}", case.settings()),
        measured: find(samples, SUBJECTS[0], &case.settings(), figure),
        unit,
        at_most,
    };
    let relative = |case: Case, figure: &str, at_most| FigureTarget {
        what: format!(
            "hands ({}): {figure} relative to {}",
            case.settings(),
            SUBJECTS[1]
        ),
        measured: Some(ratio(samples, SUBJECTS, &case.settings(), figure))
            .filter(|ratios| ratios.count() > 0),
        unit: "times",
        at_most,
    };
    let mut targets = vec![absolute(
        Case::Unpredicted,
        "age p50",
        "ms",
        UNPREDICTED_AGE_MS_MAX,
    )];
    for (transit_ms, limits_mm) in ERRORS_MAX {
        for (figure, limit_mm) in ERRORS.into_iter().zip(limits_mm) {
            targets.push(absolute(Case::wired(transit_ms, 0), figure, "mm", limit_mm));
        }
    }
    targets.extend([
        absolute(Case::wired(20, 0), "overshoot p99", "mm", OVERSHOOT_MM_MAX),
        relative(Case::WiFi, STUTTER, 0.4),
    ]);
    Ok(Chapter {
        title: "Hands",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets,
        ..Chapter::default()
    })
}
