//! Tests quiescence, in which an unused group stops ticking until it is woken.

use synced_protocol::{id::ServerId, time::Micros};

use crate::cluster::{GROUP, TestCluster, server};

/// Returns a cluster that has committed `entries` entries and then quiesced.
fn quiescent(seed: u64, entries: usize) -> (TestCluster, ServerId) {
    let mut cluster = TestCluster::new(5, seed);
    let leader = cluster.elect();
    for _ in 0..entries {
        cluster.propose(leader, GROUP, "x").unwrap();
        cluster.run(Micros(300));
    }
    cluster.run_ms(10);
    quiesce(&mut cluster, leader);
    cluster.run_ms(10);
    (cluster, leader)
}

fn quiesce(cluster: &mut TestCluster, leader: ServerId) {
    cluster.act(leader, |consensus, now| consensus.quiesce(GROUP, now));
}

fn datagrams(cluster: &TestCluster) -> u64 {
    cluster
        .shared()
        .sent
        .get("datagrams")
        .copied()
        .unwrap_or_default()
}

#[test]
fn a_quiescent_group_sends_no_heartbeats_and_keeps_its_leader() {
    for seed in 0..20 {
        let (mut cluster, leader) = quiescent(seed, 5);
        let before = datagrams(&cluster);
        cluster.run_ms(5_000);
        assert_eq!(datagrams(&cluster), before);
        assert_eq!(cluster.leader(), Some(leader));
        cluster.propose(leader, GROUP, "y").unwrap();
        cluster.run_ms(100);
        assert!(datagrams(&cluster) > before, "heartbeats resume");
        assert_eq!(cluster.leader(), Some(leader));
        assert_eq!(cluster.state(server(3)).entries.len(), 6);
    }
}

#[test]
fn waking_a_group_with_a_dead_leader_elects_a_new_leader() {
    for seed in 0..20 {
        let (mut cluster, leader) = quiescent(seed, 5);
        cluster.kill(leader);
        cluster.run_ms(1_000);
        assert_eq!(cluster.leader(), None);
        let other = cluster.alive()[seed as usize % 4];
        cluster.act(other, |consensus, now| consensus.wake(GROUP, now));
        cluster.run_until(Micros::from_millis(200), |cluster| {
            cluster.leader().is_some()
        });
        cluster.commit("y");
    }
}

#[test]
fn waking_a_group_with_a_live_leader_keeps_the_leader() {
    let (mut cluster, leader) = quiescent(7, 5);
    let other = *cluster.alive().iter().find(|id| **id != leader).unwrap();
    cluster.act(other, |consensus, now| consensus.wake(GROUP, now));
    cluster.run_ms(100);
    assert_eq!(cluster.leader(), Some(leader));
    assert_eq!(cluster.status(leader).counters.leaderships_lost, 0);
}

#[test]
fn a_group_does_not_quiesce_while_a_follower_lags() {
    let mut cluster = TestCluster::new(3, 4);
    let leader = cluster.elect();
    cluster.run_ms(10);
    cluster.propose(leader, GROUP, "x").unwrap();
    quiesce(&mut cluster, leader);
    let before = datagrams(&cluster);
    cluster.run_ms(100);
    assert!(datagrams(&cluster) > before + 100);
}

#[test]
fn a_restarted_follower_catches_up_with_a_quiescent_group() {
    let (mut cluster, leader) = quiescent(5, 5);
    let other = *cluster.alive().iter().find(|id| **id != leader).unwrap();
    cluster.kill(other);
    cluster.commit("y");
    // Wait until the leader considers the follower unreachable.
    cluster.run_ms(300);
    quiesce(&mut cluster, leader);
    cluster.run_ms(300);
    cluster.start(other);
    cluster.run_ms(300);
    assert_eq!(cluster.state(other).entries.len(), 6);
    assert_eq!(cluster.leader(), Some(leader));
}
