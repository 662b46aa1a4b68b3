//! Servers restart, one after another or all at once.

use synced_harness::{Outcome, cluster::SyncedCluster, folder};

use crate::{
    WRITES, all_caught_up, assert_same_worlds, follower, options, start_five, start_workload,
};

const ALL: [u16; 5] = [1, 2, 3, 4, 5];

#[test]
fn a_killed_server_restarts_as_the_same_replica_and_catches_up() -> Outcome {
    let mut cluster = start_five("restart")?;
    let workload = start_workload(&cluster)?;
    let server = follower(&mut cluster)?;
    let before = incarnation(&cluster, server)?;
    workload.wait_for_more(WRITES)?;
    cluster.kill(server)?;
    workload.wait_for_more(WRITES)?;
    cluster.run(server)?;
    all_caught_up(&mut cluster, &ALL)?;
    assert_eq!(incarnation(&cluster, server)?, before);
    workload.end()?;
    assert_same_worlds(cluster)
}

#[test]
fn a_leader_that_restarts_at_once_on_its_port_is_not_mistaken_for_dead() -> Outcome {
    // With long ticks, a busy machine causes no election.
    let options = options().set("cluster_tick_us", 100_000);
    let mut cluster = SyncedCluster::start(&folder::fresh("cluster-same-port")?, &options)?;
    let workload = start_workload(&cluster)?;
    let server = cluster.leader()?;
    cluster.kill(server)?;
    cluster.run(server)?;
    workload.wait_for_more(WRITES)?;
    all_caught_up(&mut cluster, &ALL)?;
    cluster.run_command(&["cluster", "transfer", "--to", &server.to_string()])?;
    let term = |cluster: &mut SyncedCluster| {
        cluster.until("the restarted server leads", |status| {
            let view = status.view_of(server)?;
            (status.leader == Some(server)).then_some(view.term)
        })
    };
    let before = term(&mut cluster)?;
    workload.wait_for_more(4 * WRITES)?;
    assert_eq!(term(&mut cluster)?, before);
    workload.end()?;
    assert_same_worlds(cluster)
}

#[test]
fn a_server_that_lost_its_disk_returns_as_a_new_replica() -> Outcome {
    let mut cluster = start_five("lost-disk")?;
    let workload = start_workload(&cluster)?;
    let server = follower(&mut cluster)?;
    let before = incarnation(&cluster, server)?;
    workload.wait_for_more(WRITES)?;
    cluster.kill(server)?;
    cluster.lose_disk(server)?;
    workload.wait_for_more(WRITES)?;
    cluster.run(server)?;
    all_caught_up(&mut cluster, &ALL)?;
    assert_ne!(incarnation(&cluster, server)?, before);
    assert!(cluster.process(server)?.output().contains("new replica"));
    workload.end()?;
    assert_same_worlds(cluster)
}

#[test]
fn a_rolling_restart_under_load_shows_players_no_error() -> Outcome {
    rolling_restart("rolling", options())
}

#[test]
fn a_rolling_restart_with_commits_on_disk_shows_players_no_error() -> Outcome {
    rolling_restart("rolling-on-disk", options().on_disk())
}

fn rolling_restart(name: &str, options: synced_harness::cluster::ClusterOptions) -> Outcome {
    let folder = synced_harness::folder::fresh(&format!("cluster-{name}"))?;
    let mut cluster = SyncedCluster::start(&folder, &options)?;
    let workload = start_workload(&cluster)?;
    workload.wait_for_more(WRITES)?;
    for server in ALL {
        cluster.stop(server)?;
        cluster.run(server)?;
        all_caught_up(&mut cluster, &ALL)?;
        workload.wait_for_more(WRITES)?;
    }
    let history = workload.end()?;
    let longest = history
        .gap_after(synced_protocol::time::Micros::ZERO)
        .unwrap();
    println!(
        "players changed their server {} times; {} connections lost; \
         at most {} ms without a confirmation",
        history.server_changes(),
        history.reconnects(),
        longest.0 / 1_000
    );
    assert_same_worlds(cluster)
}

#[test]
fn confirmed_writes_survive_killing_all_servers() -> Outcome {
    let mut cluster = start_five("all-killed")?;
    let workload = start_workload(&cluster)?;
    workload.wait_for_more(WRITES)?;
    for server in ALL {
        cluster.kill(server)?;
    }
    for server in ALL {
        cluster.run(server)?;
    }
    workload.wait_for_more(WRITES)?;
    workload.end()?;
    assert_same_worlds(cluster)
}

/// The incarnation of a server's replica.
fn incarnation(cluster: &SyncedCluster, server: u16) -> Outcome<u64> {
    let status = cluster.status()?;
    Ok(status.view_of(server).unwrap().incarnation.into())
}
