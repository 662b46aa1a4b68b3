//! Quiescence: established groups run no ticks, and share the pings between their servers.

use synced_consensus::Pace;
use synced_protocol::{
    id::{GroupId, ServerId},
    time::Micros,
};

use crate::cluster::{GROUP, TestCluster, server};

/// Returns five servers whose groups are all quiescent.
fn quiescent(seed: u64, groups: u32, pace: Pace) -> TestCluster {
    let groups: Vec<GroupId> = (0..groups).map(GroupId).collect();
    let mut cluster = TestCluster::with(5, seed, &groups, |_| {});
    for group in groups {
        cluster.set_pace(group, pace);
    }
    settle(&mut cluster);
    cluster.run_ms(70);
    cluster
}

fn is_quiescent(cluster: &TestCluster) -> bool {
    cluster.running().all(|(_, server, _)| {
        cluster
            .groups
            .iter()
            .all(|group| server.consensus().is_quiescent(*group))
    })
}

fn settle(cluster: &mut TestCluster) {
    cluster.run_until(Micros::from_secs(3), is_quiescent);
}

fn leaders(cluster: &TestCluster) -> Vec<Option<ServerId>> {
    cluster
        .groups
        .iter()
        .map(|group| cluster.leader_of(*group))
        .collect()
}

#[test]
fn groups_commit_and_hold_their_leases_with_one_ping_per_pair() {
    let mut cluster = quiescent(1, 20, Pace::Active);
    let before = cluster.sent("datagrams");
    for group in cluster.groups.clone() {
        let leader = cluster.leader_of(group).unwrap();
        let index = cluster.propose(leader, group, "x").unwrap();
        cluster.run_ms(10);
        assert!(is_quiescent(&cluster));
        assert!(
            cluster
                .server(leader)
                .consensus()
                .holds_lease(group, cluster.local(leader))
        );
        assert!(
            cluster
                .running()
                .all(|(_, server, _)| server.state(group).last() == index)
        );
    }
    // 20 pairs exchange a ping and a pong every 8 ms.
    let datagrams = cluster.sent("datagrams") - before;
    assert!((960..=1_040).contains(&datagrams), "{datagrams}");
}

#[test]
fn a_flood_is_sent_in_fewer_batches_at_the_active_pace() {
    let [fast, active] = [Pace::Fast, Pace::Active].map(|pace| {
        let mut cluster = quiescent(2, 1, pace);
        let (leader, before) = (cluster.leader().unwrap(), cluster.sent("frames"));
        let mut last = None;
        for _ in 0..400 {
            last = cluster.propose(leader, GROUP, "x").ok();
            cluster.run(Micros(500));
        }
        cluster.run_ms(5);
        assert_eq!(Some(cluster.state(leader).last()), last);
        cluster.sent("frames") - before
    });
    assert!(4 * active < fast, "{active} and {fast} frames");
}

#[test]
fn only_awaited_followers_learn_of_a_commit_before_the_next_ping() {
    let mut cluster = quiescent(5, 1, Pace::Active);
    let leader = cluster.leader().unwrap();
    let awaited = server(leader.0 % 5 + 1);
    cluster.act(leader, |consensus, _| {
        consensus.set_awaited_followers(GROUP, vec![awaited])
    });
    let mut informed_min = usize::MAX;
    // Each round meets the pings at another phase.
    for _ in 0..4 {
        let index = cluster.propose(leader, GROUP, "x").unwrap();
        let informed = |cluster: &TestCluster| {
            let servers = cluster.alive().into_iter();
            Vec::from_iter(servers.filter(|id| cluster.state(*id).last() == index))
        };
        cluster.run_ms(1);
        assert!(informed(&cluster).contains(&awaited));
        informed_min = informed_min.min(informed(&cluster).len());
        cluster.run_ms(9);
        assert_eq!(informed(&cluster).len(), 5);
    }
    assert_eq!(informed_min, 2);
}

#[test]
fn a_killed_server_costs_only_its_own_groups_an_election_within_30_ms() {
    for seed in 0..3 {
        let mut cluster = quiescent(seed, 20, Pace::Active);
        let (before, killed) = (leaders(&cluster), server(2));
        assert!(before.contains(&Some(killed)));
        cluster.kill(killed);
        cluster.run_ms(30);
        for (before, after) in before.into_iter().zip(leaders(&cluster)) {
            assert!(after.is_some() && (before == after || before == Some(killed)));
        }
        // The new leaders do not wait for the connection to time out.
        cluster.run_until(Micros::from_millis(60), is_quiescent);
    }
}

#[test]
fn dormant_groups_replace_a_dead_leader_later_unless_their_pace_is_raised() {
    let mut cluster = quiescent(2, 20, Pace::Dormant);
    let killed = cluster.leader().unwrap();
    cluster.kill(killed);
    cluster.run_ms(500);
    let orphans = |c: &TestCluster| leaders(c).iter().filter(|leader| leader.is_none()).count();
    let before = orphans(&cluster);
    assert!(before > 1);
    cluster.set_pace(GROUP, Pace::Active);
    cluster.run_ms(10);
    assert_eq!(orphans(&cluster), before - 1);
    cluster.run_ms(1_500);
    assert_eq!(orphans(&cluster), 0);
}

#[test]
fn raising_the_pace_renews_a_lapsed_lease_in_one_round_trip() {
    let mut cluster = quiescent(3, 1, Pace::Dormant);
    let leader = cluster.leader().unwrap();
    cluster.run_until(Micros::from_secs(1), |c| !c.holds_lease(leader));
    cluster.set_pace(GROUP, Pace::Active);
    cluster.run_ms(1);
    assert!(cluster.holds_lease(leader));
}

#[test]
fn a_short_outage_of_the_pair_does_not_disturb_its_slow_groups() {
    let mut cluster = quiescent(4, 10, Pace::Idle);
    cluster.set_pace(GROUP, Pace::Fast);
    cluster.run_ms(100);
    let (before, leader) = (leaders(&cluster), cluster.leader().unwrap());
    assert!(before[1..].contains(&Some(leader)));
    let all = cluster.alive();
    cluster.network().isolate(leader, all);
    cluster.run_ms(40);
    cluster.network().heal();
    cluster.run_ms(200);
    assert_ne!(cluster.leader(), Some(leader));
    assert_eq!(leaders(&cluster)[1..], before[1..]);
    assert!(is_quiescent(&cluster));
}

/// The followers' pongs keep arriving, but must no longer count for the group that they have left.
#[test]
fn pongs_give_no_lease_once_the_followers_have_voted_for_another_leader() {
    for seed in 0..10 {
        let mut cluster = quiescent(seed, 10, Pace::Idle);
        cluster.set_pace(GROUP, Pace::Fast);
        cluster.run_ms(100);
        let leader = cluster.leader().unwrap();
        let all = cluster.alive();
        cluster.network().isolate(leader, all.clone());
        cluster.run_until(Micros::from_millis(15), |c| c.leader() != Some(leader));
        let successor = cluster.leader().unwrap();
        cluster.network().heal();
        cluster.network().isolate(leader, [successor]);
        // Every event checks that there is at most one lease.
        cluster.run_ms(50);
        assert!(!cluster.holds_lease(leader));
    }
}

#[test]
fn a_follower_that_returns_catches_up_with_a_quiescent_group() {
    for restarts in [false, true] {
        let mut cluster = quiescent(5, 1, Pace::Active);
        let leader = cluster.leader().unwrap();
        let other = *cluster.alive().iter().find(|id| **id != leader).unwrap();
        if restarts {
            cluster.kill(other);
        } else {
            let all = cluster.alive();
            cluster.network().isolate(other, all);
        }
        let index = cluster.commit("x");
        cluster.run_ms(300);
        assert!(cluster.server(leader).consensus().is_quiescent(GROUP));
        cluster.network().heal();
        if restarts {
            cluster.start(other);
        }
        cluster.run_ms(300);
        assert_eq!(cluster.state(other).last(), index);
        assert_eq!(cluster.leader(), Some(leader));
        assert!(is_quiescent(&cluster));
    }
}
