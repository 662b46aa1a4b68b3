//! Crowds of VR players.

use clap::ValueEnum as _;
use synced_harness::Outcome;

use super::options::{VrCrowdOptions, VrScenario};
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

/// The names and units of the figures in the table.
const FIGURES: [(&str, &str); 16] = [
    ("players", ""),
    ("received mean", "IP kB/s"),
    ("received max", "IP kB/s"),
    ("server CPU", "cores"),
    ("players' CPU", "cores"),
    ("not shown", "%"),
    ("error p50", "mm"),
    ("error p99", "mm"),
    ("visible p99", "pixels"),
    ("delay p50", "ms"),
    ("join bytes", "kB"),
    ("join time", "ms"),
    ("received ratio", ""),
    ("join bytes ratio", ""),
    ("join time ratio", ""),
    ("confirmation p95", "ms"),
];

pub(crate) const TARGETS: [Limit; 17] = [
    Limit::new("room", "received max", "IP kB/s", 80.0),
    Limit::new("room", "visible p99", "pixels", 1.0),
    Limit::new("room", "not shown", "%", 0.0),
    Limit::new("rooms", "server CPU", "cores", 1.0),
    Limit::new("rooms", "visible p99", "pixels", 1.0),
    Limit::new("crowd", "received max", "IP kB/s", 56.0),
    Limit::new("crowd", "server CPU", "cores", 0.7),
    Limit::new("crowd", "not shown", "%", 0.0),
    Limit::new("crowd: nearest hands", "error p99", "mm", 2.0),
    Limit::new("talking crowd", "received max", "IP kB/s", 76.0),
    Limit::new("talking crowd: nearest hands", "error p99", "mm", 2.0),
    Limit::new("cluster", "received max", "IP kB/s", 56.0),
    Limit::new("cluster", "not shown", "%", 0.0),
    Limit::new("world / seen nodes", "received ratio", "", 1.5),
    Limit::new("world / seen nodes", "join bytes ratio", "", 1.5),
    Limit::new("world / seen nodes", "join time ratio", "", 1.5),
    Limit::new("slow link", "confirmation p95", "ms", 100.0),
];

const ABOUT: &str = "\
Each player sends a head and two hands, sampled at 1 kHz, or at 250 Hz with more than 100 players. \
The motion is synthetic: hands mostly \
gesture or rest with sensor noise, and sometimes throw or circle at 2 m/s. One player in five \
walks. About four players show the others at 90 fps as the addon does, and compare each pose with \
the true motion at the time that is shown. A pixel is 0.7 mm per meter of distance, and at least \
0.7 mm. The other players only count bytes.

*room* has 8 players in 5 x 5 m, and *rooms* has 25 such rooms. *crowd* has 200 players in 30 x 30 \
m, with a `player_bandwidth` of 56 kB/s, and *hall* is half of it. An overloaded server lowers \
that budget. These run on one server process, which shares this machine with all players. \
*cluster* has 500 players at the same density and budget on five servers. It runs in virtual time \
with a round trip of 20 ms, so its packet headers are estimated, without QUIC's acknowledgments. \
In *talking crowd*, 20 players of the crowd talk at 16 kbit/s.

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
    };
    bench.once(&RunSettings::new([("percent", percent)]), 1, || {
        Ok(select(
            super::measure(&Setup::default(), &options)?,
            &FIGURES,
        ))
    })
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    Ok(Chapter {
        title: "VR crowds",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: FigureTarget::list("VR", samples, &TARGETS),
        ..Chapter::default()
    })
}
