//! Tests idle clusters, which send few heartbeats and become active again immediately.

use synced_consensus::Pace;
use synced_protocol::{id::ServerId, time::Micros};

use crate::cluster::{GROUP, TestCluster};

/// Returns a cluster whose leader has been idle for a while.
fn idle(seed: u64) -> (TestCluster, ServerId) {
    let mut cluster = TestCluster::new(5, seed);
    let leader = cluster.elect();
    cluster.run_ms(5);
    set_idle(&mut cluster, leader, true);
    cluster.run_ms(100);
    (cluster, leader)
}

fn set_idle(cluster: &mut TestCluster, leader: ServerId, is_idle: bool) {
    cluster.act(leader, |consensus, now| {
        consensus.set_pace(GROUP, now, if is_idle { Pace::Idle } else { Pace::Fast });
    });
}

fn datagrams_in_a_second(cluster: &mut TestCluster) -> u64 {
    let before = cluster.sent("datagrams");
    cluster.run_ms(1_000);
    cluster.sent("datagrams") - before
}

#[test]
fn an_idle_cluster_keeps_its_leader_and_sends_a_twentieth_of_the_heartbeats() {
    let (mut cluster, leader) = idle(1);
    let idle = datagrams_in_a_second(&mut cluster);
    set_idle(&mut cluster, leader, false);
    let working = datagrams_in_a_second(&mut cluster);
    assert!(
        (15..=25).contains(&(working / idle)),
        "{idle} and {working}"
    );
    assert_eq!(cluster.leader(), Some(leader));
    assert_eq!(cluster.status(leader).counters.leaderships_lost, 0);
}

#[test]
fn a_follower_that_answers_at_once_gets_half_of_the_pings() {
    let [prompt, slow] = [[50, 100], [550, 600]].map(|delay_us| {
        let mut cluster = TestCluster::new(5, 2);
        cluster.set_delay_us(delay_us);
        cluster.elect();
        cluster.run_ms(100);
        datagrams_in_a_second(&mut cluster)
    });
    // Four followers each get a ping, and send a pong.
    assert_eq!([prompt, slow], [4_000, 8_000]);
}

#[test]
fn an_idle_leader_always_holds_its_lease() {
    for seed in 0..20 {
        let (mut cluster, leader) = idle(seed);
        for is_idle in [true, false, true] {
            set_idle(&mut cluster, leader, is_idle);
            for _ in 0..500 {
                cluster.run(Micros(137));
                assert!(cluster.holds_lease(leader));
            }
        }
    }
}

#[test]
fn a_dead_leader_of_an_idle_cluster_is_replaced() {
    for seed in 0..50 {
        let (mut cluster, leader) = idle(seed);
        cluster.kill(leader);
        let limit = Micros::from_millis(400);
        cluster.run_until(limit, |cluster| {
            cluster.leader().is_some_and(|other| other != leader)
        });
        cluster.commit(vec![1]);
    }
}
