//! Alternates between writing to five SyncedNode servers and to five etcd members, with all files
//! in memory.

use std::time::Duration;

use synced_harness::{
    Failure, Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    setup,
};
use synced_protocol::message::Game;
use tempfile::TempDir;

use super::{
    cluster::{EtcdCluster, EtcdPeers},
    load::{ClusterTarget, Pace, WriteFigures, WriteLoad, write_to_cluster, write_to_etcd},
};
use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, WRITES, ratios, table},
    section::{Chapter, Section},
};

pub(crate) const SECTION: Section = Section {
    name: "etcd",
    seconds: 90,
    measure,
    chapter,
};

const GAME: (&str, &str) = ("report", "1");
const OURS: &str = "SyncedNode";
const THEIRS: &str = "etcd";
/// The size of the values in bytes, and the pace.
const LOADS: [(usize, Pace); 3] = [
    (2_048, Pace::PerSecond(500)),
    (2_048, Pace::InFlight(256)),
    (128, Pace::InFlight(256)),
];
/// A file system in memory. Otherwise the result would measure the disk.
const MEMORY: &str = "/dev/shm";
/// Disables the per-player rate limits, which are not the subject of the measurement.
const NO_LIMIT: u32 = 1_000_000;
const NO_LIMIT_BYTES: u32 = 1_000_000_000;

/// The maximum number of attempts for a load that a leader change interrupts.
const ATTEMPTS_MAX: u32 = 4;

const ABOUT: &str = "\
One client writes values through the leader of five SyncedNode servers, and of five etcd members. \
All files are in memory. At a fixed rate, latency counts from the time at which a write was due. \
At full load, 256 writes are always in flight. SyncedNode encrypts all traffic, and etcd's client \
never does. etcd does more for each write: it keeps a history of revisions in a database.

The second table shows the ratio of SyncedNode's figures to etcd's. Ratios in **bold** favor etcd.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let program = setup::path("etcd")?;
    let span = Duration::from_millis(bench.by_length(2_500, 1_000, 300));
    let loads = LOADS.map(|(value_bytes, pace)| WriteLoad {
        value_bytes,
        pace,
        span,
    });
    let options = ClusterOptions::new(GAME.0, GAME.1)
        .set("proposals_per_second_max", NO_LIMIT)
        .set("proposals_burst_max", NO_LIMIT)
        .set("bytes_per_second_max", NO_LIMIT_BYTES)
        .set("bytes_burst_max", NO_LIMIT_BYTES);
    // One interrupted load does not end the others.
    let (mut failure, mut interrupted) = (None, Vec::new());
    for round in 1..=bench.by_length(3, 1, 1) {
        let mut run = |subject, write: &mut dyn FnMut(WriteLoad) -> Outcome<WriteFigures>| {
            for load in loads {
                let settings = settings((load.value_bytes, load.pace));
                let outcome = bench.once(&settings, round, || Ok(values(subject, &write(load)?)));
                failure = failure.take().or(outcome.err());
            }
        };
        {
            let folder = memory_folder()?;
            let mut cluster = SyncedCluster::start(folder.path(), &options)?;
            run(OURS, &mut |load| {
                write_to_leader(&mut cluster, load, &mut interrupted)
            });
            cluster.end()?;
        }
        for (subject, peers) in [
            (THEIRS, EtcdPeers::Clear),
            ("etcd with peer TLS", EtcdPeers::Tls),
        ] {
            let folder = memory_folder()?;
            let mut cluster = EtcdCluster::start(&program, folder.path(), 5, peers)?;
            run(subject, &mut |load| write_to_etcd(cluster.leader()?, load));
        }
    }
    for settings in interrupted {
        bench.remark(format!(
            "**Repeated measurement.** A load on SyncedNode ({settings}) was interrupted without \
             a result."
        ));
    }
    failure.map_or(Ok(()), Err)
}

fn settings((bytes, pace): (usize, Pace)) -> RunSettings {
    let pace = match pace {
        Pace::PerSecond(rate) => ("per_second", rate as usize),
        Pace::InFlight(count) => ("in_flight", count),
    };
    RunSettings::new([("bytes", bytes), pace])
}

fn values(subject: &str, figures: &WriteFigures) -> Vec<Sample> {
    let times = &figures.latencies;
    Sample::list(
        subject,
        &[
            ("p50", "ms", times.quantile_ms(0.5)),
            ("p99", "ms", times.quantile_ms(0.99)),
            (
                WRITES,
                "1/s",
                times.count() as f64 / figures.span.as_secs_f64(),
            ),
            ("failed", "", figures.failures as f64),
        ],
    )
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let compared: Vec<_> = samples
        .iter()
        .filter(|sample| sample.figure != "failed")
        .cloned()
        .collect();
    Ok(Chapter {
        title: "Compared with etcd",
        text: format!(
            "{ABOUT}\n\n{}\n{}",
            table(samples),
            ratios(&compared, OURS, THEIRS)
        ),
        ..Chapter::default()
    })
}

/// Runs a load against the leader. The writer does not follow a leader change, so in that case the
/// load is repeated, and added to `interrupted`.
fn write_to_leader(
    cluster: &mut SyncedCluster,
    load: WriteLoad,
    interrupted: &mut Vec<RunSettings>,
) -> Outcome<WriteFigures> {
    let mut attempts = 0;
    loop {
        let leader = cluster.leader()?;
        let target = ClusterTarget {
            url: cluster.url_of(leader)?,
            game: Game {
                name: GAME.0.to_owned(),
                version: GAME.1.to_owned(),
            },
        };
        attempts += 1;
        match write_to_cluster(&target, load) {
            Err(failure) if attempts < ATTEMPTS_MAX => {
                eprintln!("repeating {load:?}: {failure}");
                interrupted.push(settings((load.value_bytes, load.pace)));
            }
            done => return done,
        }
    }
}

fn memory_folder() -> Outcome<TempDir> {
    TempDir::with_prefix_in("synced-report-", MEMORY)
        .map_err(Failure::of(format!("cannot create a folder in {MEMORY}")))
}
