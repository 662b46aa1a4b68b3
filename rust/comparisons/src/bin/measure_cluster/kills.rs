//! Measures failover time by repeatedly killing the leader.

use std::time::{Duration, Instant};

use synced_protocol::time::Micros;
use synced_tests::{
    Outcome,
    cluster::SyncedCluster,
    counter_workload::CounterWorkload,
    folder,
    stalls::{self, Stalls},
};
use synced_transport::clock;

use synced_comparisons::distribution::Distribution;

use crate::{
    game::{GAME, options},
    log_time,
};

/// Stalls of at least this length are reported with a kill.
const STALL_MIN: Duration = Duration::from_millis(2);
/// The interval between a player's writes, which limits the precision of the measured gaps.
const WRITE_INTERVAL: Duration = Duration::from_micros(1_500);
/// The number of writes confirmed between two kills.
const WRITES_BETWEEN: u64 = 200;

/// Options of `measure-cluster kills`.
#[derive(Debug, clap::Args)]
pub(crate) struct Kills {
    /// Number of times to kill the leader
    #[arg(long, default_value_t = 100)]
    kills: u32,
    /// Print every kill
    #[arg(long)]
    each: bool,
}

/// One kill of the leader.
struct LeaderKill {
    at: Instant,
    /// The same instant on the players' clock.
    local: Micros,
    /// When another server became leader, on the players' clock.
    replaced: Micros,
    /// The time from the kill to the next leader's first commit, according to its log.
    served_after: Option<Duration>,
}

impl Kills {
    pub(crate) fn run(&self) -> Outcome {
        let folder = folder::fresh("measure-kills")?;
        let mut cluster = SyncedCluster::start(&folder, &options())?;
        let steady = CounterWorkload::begin([cluster.url(), cluster.url()], GAME, WRITE_INTERVAL)?;
        steady.wait_for_more(WRITES_BETWEEN)?;
        let watch = Stalls::watch(STALL_MIN);
        let mut kills = Vec::new();
        for _ in 0..self.kills {
            kills.push(kill(&mut cluster)?);
            steady.wait_for_more(WRITES_BETWEEN)?;
        }
        let story = steady.end()?;
        let stalls = watch.end();
        story.check()?;
        let mut table = KillTable::default();
        for kill in &kills {
            let gap = story
                .gap_between(kill.local, kill.replaced)
                .unwrap_or_default();
            let gap = Duration::from_micros(gap.0);
            let stall = stalls::longest_between(&stalls, kill.at, kill.at + gap);
            if self.each {
                println!(
                    "first commit after {:?}, gap between confirmations {gap:?}, stall {stall:?}",
                    kill.served_after
                );
            }
            table.add(kill, gap, stall);
        }
        table.print();
        cluster.end()
    }
}

/// Kills the leader, waits for a new leader, and restarts the killed server.
fn kill(cluster: &mut SyncedCluster) -> Outcome<LeaderKill> {
    let leader = cluster.leader()?;
    let (local, wall) = (clock::now(), clock::unix_now());
    let at = cluster.kill(leader)?;
    let next = cluster.leader()?;
    let replaced = clock::now();
    let log = cluster.process(next)?.output();
    let served_after = log_time::since(&log, "this server is the leader", wall);
    cluster.run(leader)?;
    cluster.until("the restarted server is a follower", |status| {
        let answer = SyncedCluster::answer(status, leader);
        (answer["role"] == "follower").then_some(())
    })?;
    Ok(LeaderKill {
        at,
        local,
        replaced,
        served_after: served_after.map(|after| Duration::from_micros(after.0)),
    })
}

#[derive(Default)]
struct KillTable {
    served: Distribution,
    confirmed: Distribution,
    quiet_served: Distribution,
    quiet_confirmed: Distribution,
    stalled: u32,
}

impl KillTable {
    fn add(&mut self, kill: &LeaderKill, gap: Duration, stall: Duration) {
        let millis = |span: Duration| 1e3 * span.as_secs_f64();
        let is_quiet = stall < STALL_MIN;
        self.stalled += u32::from(!is_quiet);
        if let Some(served) = kill.served_after {
            self.served.add(millis(served));
            if is_quiet {
                self.quiet_served.add(millis(served));
            }
        }
        self.confirmed.add(millis(gap));
        if is_quiet {
            self.quiet_confirmed.add(millis(gap));
        }
    }

    fn print(&self) {
        println!("| ms | mean | p50 | p99 | longest |");
        println!("|---|---|---|---|---|");
        let rows = [
            ("kill to the next leader's first commit", &self.served),
            ("gap between confirmations", &self.confirmed),
            ("kill to first commit, without stalls", &self.quiet_served),
            (
                "gap between confirmations, without stalls",
                &self.quiet_confirmed,
            ),
        ];
        for (what, spread) in rows {
            println!(
                "| {what} | {:.1} | {:.1} | {:.1} | {:.1} |",
                spread.mean(),
                spread.median(),
                spread.quantile(0.99),
                spread.quantile(1.0)
            );
        }
        println!(
            "An idle thread stalled for {STALL_MIN:?} or longer during {} kills.",
            self.stalled
        );
    }
}
