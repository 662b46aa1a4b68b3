//! Crowds of VR players.

use std::time::Duration;

use synced_bench::VR_CROWD_TARGETS;
use synced_harness::{Outcome, meter::Watch};

use super::{
    bench_output::BenchOutput,
    section::{Chapter, Section},
};
use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, table},
    target::FigureTarget,
};

pub(super) const SECTION: Section = Section {
    name: "vr-crowd",
    seconds: 250,
    measure,
    chapter,
};

const TIME_MAX: Duration = Duration::from_secs(900);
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

const ABOUT: &str = "\
Each player sends a head and two hands, sampled at 1 kHz, or at 250 Hz with more than 100 players. \
The motion is synthetic: hands mostly \
gesture or rest with sensor noise, and sometimes throw or circle at 2 m/s. One player in five \
walks. About four players show the others at 90 fps as the addon does, and compare each pose with \
the true motion at the time that is shown. A pixel is 0.7 mm per meter of distance, and at least \
0.7 mm. The other players only count bytes.

*room* has 8 players in 5 x 5 m, and *rooms* has 25 such rooms. *crowd* has 200 players in 30 x 30 \
m, with a `player_bandwidth` of 56 kB/s, and *hall* is half of it. An overloaded server lowers that \
budget. These run on one server process, which shares this machine \
with all players. *cluster* has 500 players at the same density and budget on five servers. It runs \
in virtual time with a round trip of 20 ms, so its packet headers are estimated, without QUIC's \
acknowledgments. In *talking crowd*, 20 players of the crowd talk at 16 kbit/s.

In *world*, 20 players stand in a world of 10,000 changing nodes that have a visibility radius. \
*seen nodes* is the same without the nodes that nobody sees. In *slow link*, one of 40 players has a \
round trip of 50 ms and drops to 1 Mbit/s. Its figures are measured from 2 s after the drop.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let (percent, seconds) = bench.by_length((100, 4), (20, 3), (1, 1));
    let arguments = [
        ("percent", percent.to_string()),
        ("seconds", seconds.to_string()),
    ];
    let watch = Watch::begin();
    let output = BenchOutput::of_command(Some("vr-crowd"), &arguments, TIME_MAX)?;
    bench.add(
        &RunSettings::new([("percent", percent)]),
        1,
        output.figures(&FIGURES),
        watch.end(),
    );
    Ok(())
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    Ok(Chapter {
        title: "VR crowds",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: FigureTarget::list("VR", samples, &VR_CROWD_TARGETS),
        ..Chapter::default()
    })
}
