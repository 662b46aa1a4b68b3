//! Many rooms on five servers.

use clap::ValueEnum as _;
use synced_harness::Outcome;

use super::options::{JOINS_HZ, RoomsMeasurement, RoomsOptions};
use crate::{
    report::{
        bench::Bench,
        samples::{RunSettings, Sample, select, table},
        section::{Chapter, Section},
        target::{FigureTarget, INCONCLUSIVE, Limit},
    },
    setup::Setup,
};

pub(crate) const SECTION: Section = Section {
    name: "rooms",
    seconds: 340,
    measure,
    chapter,
};

/// The names and units of the figures in the table.
const FIGURES: [(&str, &str); 10] = [
    ("p50", "ms"),
    ("p99", "ms"),
    ("CPU", "cores"),
    ("memory", "MB"),
    ("memory", "kB"),
    ("number", "rooms"),
    ("estimated capacity", "rooms"),
    ("ratio", ""),
    (INCONCLUSIVE, ""),
    ("machine busy", "%"),
];
pub(crate) const TARGETS: [Limit; 7] = [
    Limit::new("create and join", "p99", "ms", 50.0),
    Limit::new("rooms in play", "p99", "ms", 50.0),
    Limit::new(super::ADDED_PAUSE, "p99", "ms", 50.0),
    Limit::new("half busy: create and join", "p99", "ms", 50.0),
    Limit::new("half busy: pause that a kill adds", "p99", "ms", 50.0),
    Limit::new("beside a flooded room / rooms in play", "ratio", "", 2.0),
    Limit::new("these servers / three times the servers", "ratio", "", 0.4),
];

const ABOUT: &str = "\
Five server processes and all players share this machine. *stored* persistent rooms are created at \
100 per second. After a restart, a tenth of them are joined and left again, and stay loaded: these \
are the *empty rooms*. CPU time and memory are totals of all servers.

Each of the *playing* rooms has one player, who makes five confirmed writes per second and checks \
that each is confirmed once and in order. In the flooded room, four players write 500 times 1 KB \
per second each, and the ratio compares the p99 of the other rooms. It is the median of \
several alternating rounds, and inconclusive if the machine was saturated even without the flood. \
For a *pause*, all players \
write at the instant at which a server is killed, so it includes the time to work off that burst.

For the rows marked *half busy*, rooms in play are added only until the machine is half busy, and \
further rooms are created at ten per second. The other rows may include waits for a core.

Fifteen servers are not run, because they would compete for this machine's cores. The *estimated \
capacity* is computed from the CPU time that five servers need without rooms, for a quarter of \
the rooms and for all of them. It assumes one core per server, evenly spread rooms, and that the \
CPU time without rooms grows with the number of a server's peers.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let (stored, playing, kills, seconds) =
        bench.by_length((10_000, 200, 3, 5), (1_000, 200, 1, 3), (10, 4, 0, 2));
    let options = RoomsOptions {
        only: RoomsMeasurement::value_variants().into(),
        stored,
        playing,
        replicas: 0,
        all_cores: false,
        joins_hz: JOINS_HZ,
        kills,
        seconds,
    };
    let settings = RunSettings::new([("stored", stored), ("playing", playing)]);
    bench.once(&settings, 1, || {
        Ok(select(
            super::measure(&Setup::default(), &options)?,
            &FIGURES,
        ))
    })
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    Ok(Chapter {
        title: "Rooms",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: FigureTarget::list("rooms", samples, &TARGETS),
        ..Chapter::default()
    })
}
