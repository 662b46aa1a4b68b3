//! Followers that are slow or lose heartbeats must not depose the leader.

use synced_protocol::{id::ServerId, time::Micros};

use crate::cluster::{GROUP, TestCluster, server};

fn elections_started(cluster: &TestCluster) -> u64 {
    let of = |id: &ServerId| cluster.status(*id).counters.elections_started;
    cluster.alive().iter().map(of).sum()
}

/// A cluster whose leader has led for 10 ms.
fn led(seed: u64) -> (TestCluster, ServerId) {
    let mut cluster = TestCluster::new(5, seed);
    let leader = cluster.elect();
    cluster.run_ms(10);
    (cluster, leader)
}

#[test]
fn append_entries_messages_prevent_a_campaign_without_heartbeats() {
    let (mut cluster, leader) = led(60);
    cluster.network().conditions_mut().loss_ppm = 1_000_000;
    let before = elections_started(&cluster);
    for _ in 0..300 {
        cluster.propose(leader, GROUP, "data").unwrap();
        cluster.run_ms(1);
    }
    assert_eq!(cluster.leader(), Some(leader));
    assert_eq!(elections_started(&cluster), before);
    cluster.run_ms(20);
    assert!(
        elections_started(&cluster) > before,
        "the follower campaigns once messages stop"
    );
}

#[test]
fn heartbeats_are_sent_every_other_tick_under_any_load() {
    let (mut cluster, leader) = led(61);
    let conditions = *cluster.network().conditions_mut();
    let delay_max = conditions.delay + conditions.jitter;
    let before = elections_started(&cluster);
    for _ in 0..30 {
        for _ in 0..10 {
            let _ = cluster.propose(leader, GROUP, vec![1; 60_000]);
            cluster.run(Micros(100));
        }
        for peer in cluster.status(leader).peers {
            let silence = peer.silence.unwrap();
            assert!(silence <= Micros(2_000) + delay_max + delay_max, "{peer:?}");
        }
    }
    assert!(cluster.state(leader).entries.len() > 150);
    assert_eq!(elections_started(&cluster), before);
}

#[test]
fn a_single_stalled_follower_does_not_campaign() {
    for stall_ms in [3, 10, 100, 1_000] {
        let (mut cluster, leader) = led(62);
        let term = cluster.status(leader).term;
        let before = elections_started(&cluster);
        for id in [2, 5].map(server) {
            let until = cluster.now() + Micros::from_millis(stall_ms);
            cluster.pause(id, until);
            cluster.run_ms(stall_ms + 20);
        }
        assert_eq!(cluster.leader(), Some(leader));
        assert_eq!(cluster.status(leader).term, term);
        assert_eq!(elections_started(&cluster), before, "{stall_ms} ms");
    }
}

#[test]
fn a_follower_rejoins_in_the_same_term_after_a_failed_campaign() {
    for deaf in 2..=5 {
        let (mut cluster, leader) = led(63);
        let term = cluster.status(leader).term;
        cluster.network().block((leader, server(deaf)));
        cluster.run_ms(60);
        let tried = cluster.status(server(deaf)).counters.elections_started;
        assert!(tried > 2, "{tried}");
        cluster.network().heal();
        cluster.converge(Micros::from_millis(20));
        for id in cluster.alive() {
            let status = cluster.status(id);
            assert_eq!((status.leader, status.term), (Some(leader), term));
        }
        let after = elections_started(&cluster);
        cluster.run_ms(100);
        assert_eq!(elections_started(&cluster), after);
        assert_eq!(cluster.status(leader).counters.leaderships_lost, 0);
    }
}

#[test]
fn the_election_timeout_adapts_to_a_leader_that_stalls_often() {
    let (mut cluster, leader) = led(64);
    let stall = |cluster: &mut TestCluster, stall_ms| {
        let before = elections_started(cluster);
        let until = cluster.now() + Micros::from_millis(stall_ms);
        cluster.pause(leader, until);
        cluster.run_ms(stall_ms + 2);
        elections_started(cluster) - before
    };
    for stall_ms in [3, 4, 5, 7] {
        for _ in 0..4 {
            assert_eq!(stall(&mut cluster, stall_ms), 0, "{stall_ms} ms");
        }
    }
    cluster.run_ms(4_200);
    assert!(
        stall(&mut cluster, 7) > 0,
        "old stalls no longer raise the timeout"
    );
}
