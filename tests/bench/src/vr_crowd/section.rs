//! Crowds of VR players.

use clap::ValueEnum as _;
use synced_harness::Outcome;

use super::options::{VIEWERS, VrCrowdOptions, VrScenario};
use crate::{
    report::{
        bench::Bench,
        samples::{RunSettings, Sample, select, table},
        section::{Chapter, Section},
        target::{FigureTarget, Limit},
    },
    setup::Setup,
};

pub(crate) const SECTION: Section = Section {
    name: "vr-crowd",
    seconds: 250,
    measure,
    chapter,
};

/// The names and units of the figures in the two tables.
const COSTS: [(&str, &str); 13] = [
    ("players", ""),
    ("received mean", "IP kB/s"),
    ("received max", "IP kB/s"),
    ("server CPU", "cores"),
    ("players' CPU", "cores"),
    ("machine busy", "%"),
    ("not shown", "%"),
    ("join bytes", "kB"),
    ("join time", "ms"),
    ("received ratio", ""),
    ("join bytes ratio", ""),
    ("join time ratio", ""),
    ("confirmation p95", "ms"),
];
const ERRORS: [(&str, &str); 9] = [
    ("error mean", "mm"),
    ("error p99", "mm"),
    ("overshoot p99", "mm"),
    ("age p50", "ms"),
    ("age p99", "ms"),
    ("age max", "ms"),
    ("unpredicted age p50", "ms"),
    (UNPREDICTED_P99, "ms"),
    ("unpredicted age max", "ms"),
];
const UNPREDICTED_P99: &str = "unpredicted age p99";
pub(crate) const TARGETS: [Limit; 7] = [
    Limit::new("room", UNPREDICTED_P99, "ms", 20.0),
    Limit::new("rooms", UNPREDICTED_P99, "ms", 25.0),
    Limit::new("crowd: four nearest", "age p99", "ms", 25.0),
    Limit::new("crowd", "received max", "IP kB/s", 56.0),
    Limit::new("talking crowd: four nearest", "age p99", "ms", 25.0),
    Limit::new("world / seen nodes", "received ratio", "", 1.5),
    Limit::new("slow link", "confirmation p95", "ms", 100.0),
];

const ABOUT: &str = "\
Each player sends a head and two hands. The hands move as in the chapter on hands, and one player \
in five walks. About four players show the others at 90 fps as the addon does. *error* is the \
distance between a shown hand and the real hand at the same moment, and *overshoot* is its \
distance from the true path. *age* is how far the shown pose is behind the present, and \
*unpredicted age* is the same before prediction. The other players run in a cheap generator \
with real QUIC connections, and only count what they receive. \
*machine busy* is the share of all cores that was in use: near 100%, the ages include waits for a \
core.

*room* has 8 players in 10 x 10 m, and *rooms* has 25 such rooms. *crowd* has 200 players in \
30 x 30 m, \
with a `player_bandwidth` of 56 kB/s, and *hall* is half of it. An overloaded server lowers \
that budget. These run on one server process, which shares this machine with all players. \
*cluster* has 500 players at the same density and budget on five servers. It runs in virtual time \
with a round trip of 20 ms, so its packet headers are estimated, without QUIC's acknowledgments. \
In *talking crowd*, ten players of the crowd talk at 32 kbit/s, and the budget is 21 kB/s larger.

In *world*, 20 players stand in a world of 10,000 changing nodes that have a visibility radius. \
*seen nodes* is the same without the nodes that nobody sees. In *slow link*, one of 40 players has \
a round trip of 50 ms and drops to 1 Mbit/s. Its figures are measured from 2 s after the drop.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let (percent, seconds) = bench.by_length((100, 4), (20, 3), (1, 1));
    let options = VrCrowdOptions {
        only: VrScenario::value_variants().into(),
        virtual_time: false,
        percent,
        seconds,
        viewers: VIEWERS,
        objects: None,
        link: None,
        motion: bench.hand_motion(),
    };
    bench.once(&RunSettings::new([("percent", percent)]), 1, || {
        Ok(select(
            super::measure(&Setup::default(), &options)?,
            &[&COSTS[..], &ERRORS].concat(),
        ))
    })
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let [costs, errors] =
        [&COSTS[..], &ERRORS].map(|columns| table(&select(samples.into(), columns)));
    Ok(Chapter {
        title: "VR crowds",
        text: format!("{ABOUT}\n\n{costs}\n{errors}"),
        targets: FigureTarget::list("VR", samples, &TARGETS),
        ..Chapter::default()
    })
}
