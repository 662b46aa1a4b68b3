//! The main-thread cost of applying other players' writes in Godot.

use std::time::Duration;

use synced_harness::{
    Outcome,
    apply::{self, ApplyLoad, frame_times::FrameTimes},
};
use synced_protocol::mutation::Lane;

use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, find, table},
    section::{Chapter, Section},
    target::FigureTarget,
};

pub(crate) const SECTION: Section = Section {
    name: "apply",
    seconds: 150,
    measure,
    chapter,
};

/// The lane, and the updates per frame.
const LOADS: [(Lane, u32); 4] = [
    (Lane::Confirmed, 100),
    (Lane::Confirmed, 1_000),
    (Lane::Live, 100),
    (Lane::Live, 1_000),
];
/// Some of the loads, and the p99 target for their frames in milliseconds.
const TARGETS_MS: [((Lane, u32), f64); 2] = [(LOADS[1], 2.0), (LOADS[2], 0.3)];

const ABOUT: &str = "\
Clients without an engine write properties of nodes in a headless Godot instance, so that each \
batch of updates arrives within one frame. The addon measures its own main-thread time in that \
frame: reading messages, setting properties, emitting signals and detecting local changes. Each \
*confirmed* update arrives in its own commit, which is the most expensive case. *Live* updates \
arrive in datagrams. *By a script* is the time that GDScript takes to set the same properties on a \
list of nodes, which shows the engine's share of the cost.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let loads = bench.by_length(&LOADS[..], &LOADS[..2], &LOADS[..1]);
    let span = Duration::from_secs(bench.by_length(3, 3, 1));
    let loads_min = bench.by_length(50, 12, 1);
    bench.repeat(
        loads,
        |(_, updates)| settings(updates),
        |_, (lane, updates)| {
            let load = match lane {
                Lane::Confirmed | Lane::Spawn => ApplyLoad::confirmed(updates),
                Lane::Live | Lane::Body => ApplyLoad::live(updates),
            };
            // Large loads arrive only a few times a second, and a percentile needs many.
            let span = span.max(Duration::from_secs(loads_min) * load.every / load.frames_hz);
            let figures = apply::measure(&load, span)?;
            let of = |subject: &str, times: &FrameTimes| {
                Sample::latencies(subject, [times.mean_ms, times.p50_ms, times.p99_ms])
            };
            let by_script = format!("{} by a script", name(lane));
            Ok([
                of(name(lane), &figures.times),
                of(&by_script, &figures.by_script),
            ]
            .concat())
        },
    )
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let targets = TARGETS_MS.map(|((lane, updates), at_most)| FigureTarget {
        what: format!(
            "main thread in Godot, a frame that applies {updates} {} updates, p99",
            name(lane)
        ),
        measured: find(samples, name(lane), &settings(updates), "p99"),
        unit: "ms",
        at_most,
    });
    Ok(Chapter {
        title: "Main-thread time in Godot",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: targets.into(),
        ..Chapter::default()
    })
}

const fn name(lane: Lane) -> &'static str {
    match lane {
        Lane::Confirmed | Lane::Spawn => "confirmed",
        Lane::Live | Lane::Body => "live",
    }
}

fn settings(updates: u32) -> RunSettings {
    RunSettings::new([("updates", updates)])
}
