//! Alternates between writing to five SyncedNode servers and to five etcd members, with all files
//! in memory.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use synced_comparisons::{
    distribution::Distribution,
    etcd::{EtcdCluster, EtcdPeers},
    load::{ClusterTarget, Pace, WriteFigures, WriteLoad, write_to_cluster, write_to_etcd},
};
use synced_protocol::message::Game;
use synced_tests::{Failure, Outcome, cluster::SyncedCluster, stalls::Stalls};

use crate::game::{GAME, options};

/// Stalls of at least this length are reported.
const STALL_MIN: Duration = Duration::from_millis(1);
/// Disables the per-player rate limits, which are not the subject of the measurement.
const NO_LIMIT: u32 = 1_000_000;
const NO_LIMIT_BYTES: u32 = 1_000_000_000;

/// The maximum number of attempts for a load that a leader change interrupts.
const ATTEMPTS_MAX: u32 = 4;

/// Options of `measure-cluster versus`.
#[derive(Debug, clap::Args)]
pub(crate) struct Versus {
    /// Number of repetitions of each load
    #[arg(long, default_value_t = 3)]
    rounds: u32,
    /// Duration of each load in seconds
    #[arg(long, default_value_t = 5)]
    seconds: u64,
    /// Value sizes in bytes
    #[arg(long, value_delimiter = ',', default_value = "2048,128")]
    bytes: Vec<usize>,
    /// Writes per second in the fixed-rate load
    #[arg(long, default_value_t = 500)]
    per_second: u32,
    /// Numbers of writes in flight at full load
    #[arg(long, value_delimiter = ',', default_value = "64,256")]
    outstanding: Vec<usize>,
    /// Path of the etcd binary, as printed by scripts/setup-etcd
    #[arg(long)]
    etcd: PathBuf,
    /// Folder for both clusters' files; use one in memory, or the result measures the disk
    #[arg(long, default_value = "/dev/shm")]
    memory: PathBuf,
}

/// One load and its results from all rounds.
#[derive(Debug)]
struct ComparedLoad {
    load: WriteLoad,
    ours: ClusterFigures,
    etcd: ClusterFigures,
    etcd_tls: ClusterFigures,
}

#[derive(Debug, Default)]
struct ClusterFigures {
    p50_ms: Distribution,
    p99_ms: Distribution,
    per_second: Distribution,
    failed: u64,
}

impl ClusterFigures {
    fn add(&mut self, figures: &WriteFigures) {
        self.p50_ms.add(figures.latencies.quantile_ms(0.5));
        self.p99_ms.add(figures.latencies.quantile_ms(0.99));
        let per_second = figures.latencies.count() as f64 / figures.span.as_secs_f64();
        self.per_second.add(per_second);
        self.failed += figures.failures;
    }
}

impl Versus {
    pub(crate) fn run(&self) -> Outcome {
        let mut rows: Vec<_> = self.loads().into_iter().map(ComparedLoad::new).collect();
        let stalls = Stalls::watch(STALL_MIN);
        for _ in 0..self.rounds {
            let (clear, tls) = (EtcdPeers::Clear, EtcdPeers::Tls);
            self.measure_etcd(&self.folder("etcd")?, clear, &mut rows)?;
            self.measure_etcd(&self.folder("etcd-tls")?, tls, &mut rows)?;
            self.measure_ours(&self.folder("synced")?, &mut rows)?;
        }
        print(&rows);
        let longest = stalls.end().into_iter().max_by_key(|stall| stall.late);
        let longest = longest.map_or(Duration::ZERO, |stall| stall.late);
        println!(
            "Longest stall of an idle thread during the run: {:.1} ms.",
            1e3 * longest.as_secs_f64()
        );
        Ok(())
    }

    fn loads(&self) -> Vec<WriteLoad> {
        let saturated = self.outstanding.iter().copied().map(Pace::InFlight);
        let paces: Vec<_> = [Pace::PerSecond(self.per_second)]
            .into_iter()
            .chain(saturated)
            .collect();
        let mut loads = Vec::new();
        for &value_bytes in &self.bytes {
            loads.extend(paces.iter().map(|&pace| WriteLoad {
                value_bytes,
                pace,
                span: Duration::from_secs(self.seconds),
            }));
        }
        loads
    }

    fn folder(&self, who: &str) -> Outcome<MemoryFolder> {
        MemoryFolder::new(&self.memory, who)
    }

    fn measure_etcd(
        &self,
        folder: &MemoryFolder,
        among: EtcdPeers,
        rows: &mut [ComparedLoad],
    ) -> Outcome {
        let mut cluster = EtcdCluster::start(&self.etcd, &folder.0, 5, among)?;
        let leader = cluster.leader()?;
        for row in rows {
            let side = match among {
                EtcdPeers::Clear => &mut row.etcd,
                EtcdPeers::Tls => &mut row.etcd_tls,
            };
            side.add(&write_to_etcd(leader, row.load)?);
        }
        Ok(())
    }

    fn measure_ours(&self, folder: &MemoryFolder, rows: &mut [ComparedLoad]) -> Outcome {
        let options = options()
            .set("proposals_per_second_max", NO_LIMIT)
            .set("proposals_burst_max", NO_LIMIT)
            .set("bytes_per_second_max", NO_LIMIT_BYTES)
            .set("bytes_burst_max", NO_LIMIT_BYTES);
        let mut cluster = SyncedCluster::start(&folder.0, &options)?;
        for row in rows {
            row.ours.add(&write_to_leader(&mut cluster, row.load)?);
        }
        cluster.end()
    }
}

/// Runs a load against the leader. The writer does not follow a leader change, so in that case the
/// load is repeated, and the repetition is reported.
fn write_to_leader(cluster: &mut SyncedCluster, load: WriteLoad) -> Outcome<WriteFigures> {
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
                println!("repeating {load:?}: {failure}")
            }
            done => return done,
        }
    }
}

impl ComparedLoad {
    fn new(load: WriteLoad) -> Self {
        Self {
            load,
            ours: ClusterFigures::default(),
            etcd: ClusterFigures::default(),
            etcd_tls: ClusterFigures::default(),
        }
    }
}

fn print(rows: &[ComparedLoad]) {
    println!(
        "| load | SyncedNode | etcd | etcd with peer TLS | ratio to etcd | ratio to etcd with TLS |\n|---|---|---|---|---|---|"
    );
    for row in rows {
        match row.load.pace {
            Pace::PerSecond(rate) => {
                row.line(&format!("{rate}/s: p50 ms"), |side| &side.p50_ms);
                row.line(&format!("{rate}/s: p99 ms"), |side| &side.p99_ms);
            }
            Pace::InFlight(count) => {
                row.line(&format!("{count} in flight: writes/s"), |side| {
                    &side.per_second
                });
                row.line(&format!("{count} in flight: p50 ms"), |side| &side.p50_ms);
            }
        }
        row.print_failures();
    }
}

impl ComparedLoad {
    fn line(&self, what: &str, of: impl Fn(&ClusterFigures) -> &Distribution) {
        let [ours, etcd, tls] = [&self.ours, &self.etcd, &self.etcd_tls].map(of);
        let to = |other: &Distribution| ours.median() / other.median();
        let bytes = self.load.value_bytes;
        println!(
            "| {bytes} B, {what} | {ours} | {etcd} | {tls} | {:.2} | {:.2} |",
            to(etcd),
            to(tls)
        );
    }

    fn print_failures(&self) {
        let [ours, etcd, tls] = [&self.ours, &self.etcd, &self.etcd_tls].map(|side| side.failed);
        if ours + etcd + tls > 0 {
            println!("| failed writes | {ours} | {etcd} | {tls} | | |");
        }
    }
}

/// A cluster's folder in memory, deleted when dropped.
struct MemoryFolder(PathBuf);

impl MemoryFolder {
    fn new(memory: &Path, who: &str) -> Outcome<Self> {
        let folder = memory.join(format!("synced-versus-{}-{who}", std::process::id()));
        fs::create_dir_all(&folder)
            .map_err(Failure::of(format!("cannot create {}", folder.display())))?;
        Ok(Self(folder))
    }
}

impl Drop for MemoryFolder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}
