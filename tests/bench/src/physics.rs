//! Networked physics, compared with `MultiplayerSynchronizer`.

use std::time::Duration;

use synced_harness::{
    Outcome,
    physics::{self, PhysicsMeasurement, Sharing},
};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, table},
    section::{Chapter, Section},
    target::{FigureTarget, Limit},
};

pub(crate) const SECTION: Section = Section {
    name: "physics",
    seconds: 100,
    measure,
    chapter,
};

const OURS: &str = Sharing::SyncedNode.name();
const APART: &str = "apart p99";
const TARGETS: [Limit; 4] = [
    Limit::new(OURS, "reaction", "ticks", 0.0),
    Limit::new(OURS, "largest jump", "mm", 100.0),
    Limit::new(OURS, "different at rest", "crates", 0.0),
    Limit::new(OURS, "main thread p50", "ms", 0.5),
];

const ABOUT: &str = "\
Four players push over towers of 200 crates, at a round trip of 60 ms and 5% packet loss. With \
`MultiplayerSynchronizer`, the host simulates everything. *reaction* is the median time until a \
crate reacts to a player's own touch, and *largest jump* is that of such a crate. *apart* is the \
distance between two players' positions of a moving crate, each at the time that it is meant to \
show: `get_shown_time_usec()`, or the mean age of the host's updates with \
`MultiplayerSynchronizer`. *apart at once* compares the screens at the \
same instant, and so includes these delays. The bandwidth is that of the busiest \
link and direction, *in play* and while all crates are *in the air*, which is also when the *main \
thread* is timed. Then a player who simulates falling crates hitches for 100 ms, and is finally \
killed.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let (play, seed) = (Duration::from_secs(bench.by_length(10, 5, 3)), bench.seed());
    let network = NetworkConditions::losing(0.05).with_round_trip(Micros::from_millis(60));
    for sharing in [Sharing::SyncedNode, Sharing::MultiplayerSynchronizer] {
        bench.once(&RunSettings::new([("crates", 200)]), 1, || {
            Ok(values(&physics::measure(sharing, network, play, seed)?))
        })?;
    }
    Ok(())
}

fn values(measured: &PhysicsMeasurement) -> Vec<Sample> {
    let busier = |[up, down]: [f64; 2]| up.max(down);
    Sample::list(
        measured.sharing.name(),
        &[
            ("reaction", "ticks", measured.answer_ticks.median()),
            ("largest jump", "mm", measured.jumps_mm.quantile(1.0)),
            (APART, "mm", measured.apart_mm.quantile(0.99)),
            (
                "apart at once p99",
                "mm",
                measured.apart_at_once_mm.quantile(0.99),
            ),
            (
                "largest jump on the host",
                "mm",
                measured.host_jumps_mm.quantile(1.0),
            ),
            ("apart at rest", "mm", measured.rest.apart_mm),
            (
                "different at rest",
                "crates",
                measured.rest.differing as f64,
            ),
            ("in play", "kbit/s", busier(measured.play_kbits)),
            ("in the air", "kbit/s", busier(measured.burst_kbits)),
            (
                "main thread p50",
                "ms",
                measured.main_thread.map_or(f64::NAN, |times| times.p50_ms),
            ),
            (
                "jump of a falling crate",
                "mm",
                measured.hitch_jumps_mm[0].quantile(1.0),
            ),
            (
                "jump after a hitch",
                "mm",
                measured.hitch_jumps_mm[1].quantile(1.0),
            ),
            ("stop after a kill", "ms", measured.after_kill.stop_msec),
            (
                "apart after a kill p99",
                "mm",
                measured.after_kill.apart_mm.quantile(0.99),
            ),
        ],
    )
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    Ok(Chapter {
        title: "Physics",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: FigureTarget::list("physics", samples, &TARGETS),
        ..Chapter::default()
    })
}
