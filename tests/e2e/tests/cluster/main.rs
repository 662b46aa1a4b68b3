//! Tests a local cluster of five real servers, with bots that keep playing through every fault.
//!
//! Confirmed writes must survive, and other players must see them exactly once and in order.
//! [`Counters`] checks this. No test asserts a duration. The files of each test's last run are in
//! `target/runs`.

mod api;
mod backup;
mod backup_load;
mod catching_up;
mod certificates;
mod disk;
mod drills;
mod erasure;
mod export;
mod failover;
mod health;
mod linearizable;
mod membership;
mod monitoring;
mod moving;
mod operator;
mod overload;
mod partition;
mod recording;
mod recover;
mod refusals;
mod restarts;
mod room_recovery;
mod stalled_disk;

use std::{
    collections::BTreeSet,
    env, thread,
    time::{Duration, Instant},
};

use serde_json::Value;
use synced_harness::{
    Failure, Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    workload::{Workload, counters::Counters},
};
use synced_server_core::requests::ClusterStatus;

const GAME: (&str, &str) = ("Cluster tests", "1");
/// The interval between two writes of a player.
const WRITE_INTERVAL: Duration = Duration::from_millis(5);
/// The timeout for a command or a log line. Allows for a busy machine.
const CLUSTER_COMMAND_TIME: Duration = Duration::from_secs(60);
/// The resume grace period. It is long, because on a busy machine players may be slow to find the
/// next leader.
const RESUME_GRACE_MSEC: u32 = 60_000;
/// The number of confirmed writes that demonstrates progress.
const WRITES: u64 = 200;

fn start_five(test: &str) -> Outcome<SyncedCluster> {
    SyncedCluster::start(&folder::fresh(&format!("cluster-{test}"))?, &options())
}

fn options() -> ClusterOptions {
    ClusterOptions::new(GAME.0, GAME.1).set("resume_grace_ms", RESUME_GRACE_MSEC)
}

/// Starts the workload with players who know all servers.
fn start_workload(cluster: &SyncedCluster) -> Outcome<Workload<Counters>> {
    Counters::start_pair([cluster.url(), cluster.url()], GAME, WRITE_INTERVAL)
}

/// Returns the number of rounds of faults, which `SYNCED_NODE_ROUNDS` overrides.
fn rounds(default: usize) -> usize {
    env::var("SYNCED_NODE_ROUNDS").map_or(default, |rounds| rounds.parse().unwrap())
}

/// Polls a condition until it holds.
fn until(what: &str, mut holds: impl FnMut() -> Outcome<bool>) -> Outcome {
    let deadline = Instant::now() + CLUSTER_COMMAND_TIME;
    while !holds()? {
        if Instant::now() > deadline {
            return Err(Failure::new(format!("timed out waiting until {what}")));
        }
        thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}

/// Returns a running follower.
fn follower(cluster: &mut SyncedCluster) -> Outcome<u16> {
    let leader = cluster.leader()?;
    let found = cluster
        .running()
        .into_iter()
        .find(|server| *server != leader);
    Ok(found.unwrap())
}

/// Waits until exactly these servers are voters and each has applied all committed entries.
fn all_caught_up(cluster: &mut SyncedCluster, servers: &[u16]) -> Outcome {
    let wanted: BTreeSet<_> = servers.iter().copied().collect();
    let earlier = std::cell::Cell::new(None);
    cluster.until("all servers have caught up", |status| {
        let leader = status.view_of(status.leader?)?;
        let is_complete = !leader.changing && BTreeSet::from_iter(leader.voters.clone()) == wanted;
        // While players write, a busy leader answers last, and is ahead in every single status.
        let goal = earlier
            .replace(Some(leader.committed))
            .unwrap_or(leader.committed);
        (is_complete && have_applied(status, servers, goal)).then_some(())
    })
}

/// Returns whether each of these servers has applied all committed entries, or `None` if there is
/// no leader.
fn have_applied_all(status: &ClusterStatus, servers: &[u16]) -> Option<bool> {
    let committed = status.view_of(status.leader?)?.committed;
    Some(have_applied(status, servers, committed))
}

fn have_applied(status: &ClusterStatus, servers: &[u16], index: u64) -> bool {
    let applied = |server: &u16| status.view_of(*server).map(|view| view.applied);
    servers.iter().all(|server| applied(server) >= Some(index))
}

/// Stops all servers, and checks that their final worlds are the same.
fn assert_same_worlds(mut cluster: SyncedCluster) -> Outcome {
    let running = cluster.running();
    cluster.until("all running servers have caught up", |status| {
        let indexes = running
            .iter()
            .map(|server| status.stats_of(*server).map(|stats| stats.log_index));
        let indexes: BTreeSet<_> = indexes.collect();
        (have_applied_all(status, &running)? && indexes.len() == 1).then_some(())
    })?;
    let folders: Vec<_> = running
        .iter()
        .map(|server| cluster.folder(*server))
        .collect();
    cluster.end()?;
    let digests = folders.iter().map(|folder| {
        let stats = std::fs::read(folder.join("stats.json")).unwrap();
        let stats: Value = serde_json::from_slice(&stats).unwrap();
        (
            stats["server"]["log_index"].to_string(),
            stats["server"]["digest"].to_string(),
        )
    });
    let digests: BTreeSet<_> = digests.collect();
    assert_eq!(
        digests.len(),
        1,
        "the servers have different worlds: {digests:?}"
    );
    Ok(())
}
