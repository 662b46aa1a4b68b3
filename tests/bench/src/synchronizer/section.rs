//! The comparison with Godot's `MultiplayerSynchronizer`.

use std::time::Duration;

use synced_harness::Outcome;

use super::{GodotPlayers, replication::Replication};
use crate::{
    moving_objects::MovingObjects,
    report::{
        bench::Bench,
        chart::Chart,
        samples::{Sample, find, ratio, ratios, table},
        section::{Chapter, Section},
        target::FigureTarget,
    },
};

pub(crate) const SECTION: Section = Section {
    name: "synchronizer",
    seconds: 110,
    measure,
    chapter,
};

const OURS: Replication = Replication::SyncedNode;
const THEIRS: Replication = Replication::MultiplayerSynchronizer;
const BYTES: &str = "IP bytes per update";
/// The bytes per update, with all headers, for the [`TYPICAL`] workload.
const BYTES_TARGET: f64 = 12.0;
const TYPICAL: MovingObjects = MovingObjects::new(100, 4);
/// The latency with [`MANY`] objects, as a multiple of `MultiplayerSynchronizer`'s.
const LATENCY_TARGET: f64 = 1.3;
const MANY: MovingObjects = MovingObjects::new(500, 4);
const WORKS: [MovingObjects; 6] = [
    TYPICAL,
    lossy(5),
    MANY,
    MovingObjects::new(1, 4),
    MovingObjects::new(20, 4),
    MovingObjects::new(100, 16),
];

const SMALLEST: [MovingObjects; 1] = [MovingObjects::new(3, 1)];

const ABOUT: &str = "\
One player hosts and moves objects 60 times per second, and the other players observe them. \
SyncedNode and `MultiplayerSynchronizer` over ENet run alternately in the same Godot processes, \
with default settings. ENet's packets are unencrypted, and SyncedNode's use TLS 1.3. *IP bytes per \
update* counts whole packets in both directions, per object update that a client received. \
*latency* is the time from a change to the end of the first frame that shows it. *age* \
is how long ago an object really was where a frame shows it. With interpolation it is half a \
frame less than the latency, because a frame shows part of the next change. *gap* is the time \
between two frames in which an object moves. *error* is the distance between an object's \
displayed position and its true position at the same moment, at 1.6 m/s. *overshoot* is its \
distance from the true path. Unlike trackers, these properties are not predicted. \
CPU is in percent of one core, \
and the host counts as the server.

The second table shows the ratio of SyncedNode's figures to `MultiplayerSynchronizer`'s. Ratios in \
**bold** favor `MultiplayerSynchronizer`.";

const fn lossy(loss_percent: u16) -> MovingObjects {
    MovingObjects {
        loss_percent,
        ..MovingObjects::new(20, 4)
    }
}

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let works = bench.by_length(&WORKS[..], &WORKS[..3], &SMALLEST);
    let times_ms = bench.by_length([1_000, 1_500], [1_000, 1_500], [200, 500]);
    let clients = works
        .iter()
        .map(|work| work.clients)
        .max()
        .unwrap_or_default();
    let mut players =
        GodotPlayers::start(clients, bench.seed(), times_ms.map(Duration::from_millis))?;
    bench.repeat(works, MovingObjects::settings, |_, work| {
        Ok([players.measure(OURS, work)?, players.measure(THEIRS, work)?].concat())
    })?;
    players.quit()
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let is_drawn = |sample: &&Sample| {
        let settings = &sample.settings;
        sample.figure == BYTES
            && settings.number("clients") == Some(4.0)
            && settings.number("loss_percent") == Some(0.0)
    };
    let drawn: Vec<_> = samples.iter().filter(is_drawn).cloned().collect();
    let chart = Chart::new(
        ("bytes-by-objects.svg", "IP bytes per update, four clients"),
        ("objects", "bytes"),
        &drawn,
    )?;
    let target = FigureTarget {
        what: format!("{} in Godot: {BYTES} of one object", TYPICAL.settings()),
        measured: find(samples, OURS.name(), &TYPICAL.settings(), BYTES),
        unit: "B",
        at_most: BYTES_TARGET,
    };
    let limits = [
        (MANY, "age p50", LATENCY_TARGET),
        (lossy(5), "error mean", 1.0),
    ];
    let lateness = limits.map(|(work, figure, at_most)| {
        let measured = ratio(
            samples,
            [OURS.name(), THEIRS.name()],
            &work.settings(),
            figure,
        );
        FigureTarget {
            what: format!(
                "{} in Godot: {figure} relative to {}",
                work.settings(),
                THEIRS.name()
            ),
            measured: (measured.count() > 0).then_some(measured),
            unit: "times",
            at_most,
        }
    });
    let ratios = ratios(samples, OURS.name(), THEIRS.name());
    Ok(Chapter {
        title: "Compared with MultiplayerSynchronizer",
        text: format!("{ABOUT}\n\n{}\n{ratios}", table(samples)),
        charts: chart.into_iter().collect(),
        targets: [target].into_iter().chain(lateness).collect(),
    })
}
