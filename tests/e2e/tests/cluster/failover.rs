//! Failover when servers are killed or frozen.

use std::{thread, time::Duration};

use synced_harness::{Outcome, bot::Bot, cluster::SyncedCluster, workload::counters::Counters};
use synced_transport::clock;

use crate::{
    GAME, WRITE_INTERVAL, WRITES, assert_same_worlds, follower, start_five, start_workload,
};

#[test]
fn players_who_know_only_a_follower_survive_two_killed_leaders() -> Outcome {
    let mut cluster = start_five("two-kills")?;
    let follower = follower(&mut cluster)?;
    let known = cluster.url_of(follower)?;
    let workload = Counters::start_pair([&known, cluster.url()], GAME, WRITE_INTERVAL)?;
    workload.wait_for_more(WRITES)?;
    let mut killed = Vec::new();
    for _ in 0..2 {
        let leader = cluster.leader()?;
        killed.push((leader, clock::now()));
        cluster.kill(leader)?;
        workload.wait_for_more(WRITES)?;
        assert_ne!(cluster.leader()?, leader);
    }
    let history = workload.end()?;
    for (server, at) in killed {
        let gap = history.gap_at(at).unwrap();
        println!(
            "server {server} was killed: {} ms without a confirmation",
            gap.0 / 1_000
        );
    }
    assert_same_worlds(cluster)
}

#[test]
fn players_who_join_while_the_leader_dies_are_added_exactly_once() -> Outcome {
    const JOINING: u32 = 12;
    let mut cluster = start_five("joining")?;
    let leader = cluster.leader()?;
    let joining: Vec<_> = (0..JOINING)
        .map(|index| {
            let url = cluster.url().to_owned();
            let mut config = Bot::config(GAME.0, GAME.1, &format!("player {index}"));
            config.retry.first_connect = true;
            thread::spawn(move || {
                thread::sleep(Duration::from_millis(2) * index);
                Bot::join(&url, config)
            })
        })
        .collect();
    thread::sleep(Duration::from_millis(12));
    cluster.kill(leader)?;
    let joined = joining.into_iter().map(|thread| thread.join().unwrap());
    let players = joined.collect::<Outcome<Vec<_>>>()?;
    let counted = cluster.until("the leader counts its players", |status| {
        Some(status.stats_of(status.leader?)?.players as u64)
    })?;
    assert_eq!(counted, u64::from(JOINING));
    drop(players);
    assert_same_worlds(cluster)
}

#[test]
fn with_three_of_five_servers_down_nothing_is_confirmed() -> Outcome {
    let mut cluster = start_five("three-kills")?;
    let workload = start_workload(&cluster)?;
    workload.wait_for_more(WRITES)?;
    let gone: Vec<_> = cluster.running().into_iter().take(3).collect();
    for server in &gone {
        cluster.kill(*server)?;
    }
    cluster.until("no leader", |status| status.leader.is_none().then_some(()))?;
    let confirmed = workload.confirmed();
    thread::sleep(Duration::from_secs(1));
    assert_eq!(
        workload.confirmed(),
        confirmed,
        "confirmed without a quorum"
    );
    let refused = cluster.command(&["status"]).output().unwrap();
    assert_eq!(refused.status.code(), Some(8));
    let output = String::from_utf8_lossy(&refused.stderr);
    assert!(output.contains("a majority of the voters"), "{output}");

    cluster.run(gone[0])?;
    workload.wait_for_more(WRITES)?;
    workload.end()?;
    assert_same_worlds(cluster)
}

#[test]
fn a_frozen_leader_is_replaced_and_confirms_nothing_when_it_resumes() -> Outcome {
    let mut cluster = start_five("freeze")?;
    let workload = start_workload(&cluster)?;
    workload.wait_for_more(WRITES)?;
    let leader = cluster.leader()?;
    cluster.process(leader)?.freeze()?;
    let since = cluster.until("another leads", |status| {
        let now = status.leader.filter(|now| *now != leader)?;
        Some(status.view_of(now)?.term)
    })?;
    workload.wait_for_more(WRITES)?;
    cluster.process(leader)?.unfreeze()?;
    workload.wait_for_more(WRITES)?;
    workload.end()?;
    cluster.until("the frozen server has rejoined", |status| {
        SyncedCluster::takes_part(status, leader, since).then_some(())
    })?;
    assert_same_worlds(cluster)
}
