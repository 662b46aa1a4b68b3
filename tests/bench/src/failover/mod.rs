//! Measures failover time by repeatedly killing the leader.

mod log_time;

use std::time::Duration;

use synced_harness::{
    Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    distribution::Distribution,
    folder,
    meter::Watch,
    workload::counters::Counters,
};
use synced_protocol::time::Micros;
use synced_transport::clock;

use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, table},
    section::{Chapter, Section},
    target::{FigureTarget, Limit},
};

pub(crate) const SECTION: Section = Section {
    name: "failover",
    seconds: 60,
    measure,
    chapter,
};

const GAME: (&str, &str) = ("report", "1");
/// The interval between a player's writes, which limits the precision of the measured gaps.
const WRITE_INTERVAL: Duration = Duration::from_micros(1_500);
/// The number of writes confirmed between two kills.
const WRITES_BETWEEN: u64 = 200;

const FIRST_COMMIT: &str = "next leader's first commit";
const GAP: &str = "gap between confirmations";
const TARGETS: [Limit; 3] = [
    Limit::new(FIRST_COMMIT, "mean", "ms", 8.0),
    Limit::new(FIRST_COMMIT, "p99", "ms", 12.0),
    Limit::new(GAP, "p99", "ms", 25.0),
];

const ABOUT: &str = "\
Two players write continuously to a room on five server processes. The leader is killed with \
SIGKILL and restarted, again and again. The *next leader's first commit* is timed from the kill. \
The *gap between confirmations* is the pause that the players see. The run fails if a confirmed \
write is lost.";

/// One kill of the leader.
struct LeaderKill {
    /// When it was killed, on the players' clock.
    local: Micros,
    /// When another server became leader, on the players' clock.
    replaced: Micros,
    /// The time from the kill to the next leader's first commit, according to its log.
    served_after: Option<Micros>,
}

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let folder = folder::fresh("report-failover")?;
    let mut cluster = SyncedCluster::start(&folder, &ClusterOptions::new(GAME.0, GAME.1))?;
    let steady = Counters::start_pair([cluster.url(), cluster.url()], GAME, WRITE_INTERVAL)?;
    steady.wait_for_more(WRITES_BETWEEN)?;
    let (watch, mut kills) = (Watch::begin(), Vec::new());
    while kills.len() < bench.by_length(100, 10, 2) && !bench.is_out_of_time() {
        kills.push(kill(&mut cluster)?);
        steady.wait_for_more(WRITES_BETWEEN)?;
    }
    let (surroundings, story) = (watch.end(), steady.end()?);

    let figures = |subject, time: &dyn Fn(&LeaderKill) -> Option<Micros>| {
        let ms: Distribution = kills
            .iter()
            .filter_map(time)
            .map(|micros| micros.0 as f64 / 1e3)
            .collect();
        Sample::latencies(subject, [ms.mean(), ms.median(), ms.quantile(0.99)])
    };
    let values = [
        figures(FIRST_COMMIT, &|kill| kill.served_after),
        figures(GAP, &|kill| story.gap_between(kill.local, kill.replaced)),
    ];
    bench.add(
        &RunSettings::new([("kills", kills.len())]),
        1,
        values.concat(),
        surroundings,
    );
    cluster.end()
}

/// Kills the leader, waits for a new leader, and restarts the killed server.
fn kill(cluster: &mut SyncedCluster) -> Outcome<LeaderKill> {
    let leader = cluster.leader()?;
    let (local, wall) = (clock::now(), clock::unix_now());
    cluster.kill(leader)?;
    let next = cluster.leader()?;
    let replaced = clock::now();
    let log = cluster.process(next)?.output();
    let served_after = log_time::since(&log, "this server is the leader", wall);
    cluster.run(leader)?;
    cluster.until("the restarted server is a follower", |status| {
        (status.view_of(leader)?.role == "follower").then_some(())
    })?;
    Ok(LeaderKill {
        local,
        replaced,
        served_after,
    })
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    Ok(Chapter {
        title: "Failover",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: FigureTarget::list("failover", samples, &TARGETS),
        ..Chapter::default()
    })
}
