//! The report's section on the frames of whole games.

use std::time::Duration;

use synced_harness::Outcome;

use super::{
    CALLS, PER_CONTROL,
    Resting::{Bodies, Transforms, Variables},
    Workload::{self, BusyParty, Calls, Level, Party, Spawns},
    games::Exports,
};
use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, find, table},
    section::{Chapter, Section},
    target::FigureTarget,
};

pub(crate) const SECTION: Section = Section {
    name: "frame",
    seconds: 300,
    measure,
    chapter,
};

const ABOUT: &str = "\
Exported games run headless in Godot's release template, with Jolt, at 72 frames and ticks per \
second. *frame* is the mean processor time of the main thread, so it leaves out rendering. The \
*control* is the same game without the addon. The *built-in* uses `MultiplayerSynchronizer` over \
ENet. Its guests freeze their bodies, and it has no humanoids, voice, grabbing or interpolation.

- The *party* has four players, 100 bodies at rest and 10 in motion, 20 sockets, 200 nodes with \
three variables, and 10 animated characters. *added* is the time above the control's. In the *busy \
party*, the sockets are filled, and the host and the guest each hold two things and speak.
- In a *level*, nothing changes. *added* is the time above that of an empty session. A *scan* is \
the time in which a script reads the three variables of every node. *slowest change* is the \
longest time until a write to a resting node was proposed.
- *calls* and *spawns* are made by the host in one frame. *added* is what they add to that frame \
and the next one.";

/// A quick run leaves out the last two.
const WORKLOADS: [Workload; 9] = [
    Party,
    BusyParty,
    Calls(1_200),
    Spawns(200, 1_200),
    Level(Variables, 5_000),
    Level(Transforms, 5_000),
    Level(Bodies, 5_000),
    Level(Transforms, 20_000),
    Level(Bodies, 20_000),
];
/// A workload, a player, and the largest ratio of that player's frame to the control's.
const TARGETS: [(Workload, &str, f64); 4] = [
    (Party, "host", 2.0),
    (Party, "guest", 2.0),
    (Level(Transforms, 5_000), "host", 1.0),
    (Level(Bodies, 5_000), "host", 1.0),
];
const SMALLEST: [Workload; 5] = [
    Party,
    BusyParty,
    Calls(10),
    Spawns(2, 10),
    Level(Bodies, 10),
];

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let workloads = bench.by_length(&WORKLOADS[..], &WORKLOADS[..7], &SMALLEST[..]);
    let span = Duration::from_secs(bench.by_length(3, 2, 1));
    let exports = Exports::create(SECTION.name)?;
    bench.repeat(workloads, settings, |_, workload| {
        workload.measure(&exports, span)
    })
}

fn settings(workload: Workload) -> RunSettings {
    match workload {
        Party => RunSettings::new([("game", "party")]),
        BusyParty => RunSettings::new([("game", "busy party")]),
        Level(Variables, count) => RunSettings::new([("level_of_nodes_with_variables", count)]),
        Level(Transforms, count) => RunSettings::new([("level_of_transforms", count)]),
        Level(Bodies, count) => RunSettings::new([("level_of_sleeping_bodies", count)]),
        Calls(nodes) => RunSettings::new([("calls", CALLS), ("nodes", nodes)]),
        Spawns(bodies, nodes) => RunSettings::new([("spawns", bodies), ("nodes", nodes)]),
    }
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let targets = TARGETS.map(|(workload, player, at_most)| FigureTarget {
        what: format!(
            "whole games, {}: {player}, {PER_CONTROL}",
            settings(workload)
        ),
        measured: find(samples, player, &settings(workload), PER_CONTROL),
        unit: "times",
        at_most,
    });
    Ok(Chapter {
        title: "The frames of whole games",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: targets.into(),
        ..Chapter::default()
    })
}
