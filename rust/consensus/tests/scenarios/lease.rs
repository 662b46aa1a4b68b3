//! The leader lease under partitions, clock drift and restarts. Every event of every test checks
//! that at most one server holds it.

use synced_protocol::{id::ServerId, time::Micros};

use crate::cluster::{GROUP, TestCluster, server};

#[test]
fn a_connected_leader_always_holds_its_lease() {
    let mut cluster = TestCluster::new(5, 30);
    let leader = cluster.elect();
    cluster.run_ms(5);
    for _ in 0..2_000 {
        cluster.run(Micros(137));
        assert!(cluster.holds_lease(leader));
    }
    assert_eq!(cluster.status(leader).counters.leaderships_lost, 0);
}

#[test]
fn a_leader_keeps_its_lease_when_heartbeats_are_late() {
    let mut cluster = TestCluster::new(5, 32);
    cluster.elect();
    // Simulate a busy machine, where a quorum takes longer than the shortest election timeout to
    // respond.
    cluster.set_delay_us([1_000, 12_000]);
    cluster.run_ms(3_000);
    let (mut held, steps) = (0, 2_000);
    for _ in 0..steps {
        cluster.run(Micros(937));
        held += u32::from(
            cluster
                .leader()
                .is_some_and(|leader| cluster.holds_lease(leader)),
        );
    }
    assert!(100 * held >= 99 * steps, "{held} of {steps}");
}

#[test]
fn an_isolated_leader_loses_its_lease_before_the_next_election() {
    for seed in 0..100 {
        let mut cluster = TestCluster::new(5, 3_000 + seed);
        let leader = cluster.elect();
        let span = Micros(cluster.random.between([10_000, 12_000]));
        cluster.run(span);
        cluster.network().isolate(leader, (3..=5).map(server));
        cluster.run_until(Micros::from_millis(10), |c| !c.holds_lease(leader));
        assert_eq!(
            cluster.leader(),
            Some(leader),
            "no other leader is elected yet"
        );
        cluster.run_until(Micros::from_millis(10), |c| c.leader() != Some(leader));
        cluster.run_ms(50);
    }
}

#[test]
fn one_way_partitions_and_clock_drift_never_cause_two_leases() {
    let mut seen = 0;
    for seed in 0..60 {
        let mut cluster = TestCluster::new(5, 4_000 + seed);
        for id in 1..=5 {
            // The maximum drift that the lease allows for: 1/100.
            let drift_ppm = [-5_000, 0, 5_000][usize::try_from(cluster.random.below(3)).unwrap()];
            cluster.kill(server(id));
            let ahead = Micros(u64::from(id) * 77_777);
            cluster.set_clock(server(id), ahead, drift_ppm);
            cluster.start(server(id));
        }
        for _ in 0..40 {
            let all: Vec<ServerId> = cluster.alive();
            let [one, other] = [(); 2].map(|()| *cluster.random.choose(&all).unwrap());
            match cluster.random.below(4) {
                0 => cluster.network().heal(),
                _ => cluster.network().block((one, other)),
            }
            let span = Micros(cluster.random.between([500, 15_000]));
            cluster.run(span);
        }
        seen += cluster.shared().invariants.leases_seen;
    }
    assert!(seen > 70_000, "leases are held most of the time: {seen}");
}

#[test]
fn a_leader_has_no_lease_after_a_long_stall() {
    let mut cluster = TestCluster::new(5, 31);
    let leader = cluster.elect();
    cluster.run_ms(10);
    let until = cluster.now() + Micros::from_millis(40);
    cluster.pause(leader, until);
    cluster.run_until(Micros::from_millis(20), |c| c.leader() != Some(leader));
    assert!(!cluster.holds_lease(leader));
    cluster.run_ms(60);
    cluster.converge(Micros::from_millis(100));
    assert_eq!(
        cluster.status(leader).counters.leaderships_lost,
        1,
        "the lost leadership is counted"
    );
}

/// Simulates a rolling restart that raises the election timeout, starting with the leader.
#[test]
fn a_lease_is_limited_by_the_followers_election_timeout() {
    for seed in 0..20 {
        let mut cluster = TestCluster::with(5, 6_500 + seed, &[GROUP], |config| {
            if config.replica.server() == server(1) {
                (config.election_ticks, config.quorum_silence_ticks) = (40, 160);
            }
        });
        let first = cluster.elect();
        cluster.run_ms(10);
        cluster
            .act(first, |c, _| c.transfer(GROUP, Some(server(1))))
            .unwrap();
        cluster.run_until(Micros::from_millis(20), |c| c.leader() == Some(server(1)));
        cluster.run_ms(10);
        assert!(cluster.holds_lease(server(1)));
        cluster.network().isolate(server(1), (2..=5).map(server));
        cluster.run_until(Micros::from_millis(20), |c| c.leader() != Some(server(1)));
        // Every event checks that there is at most one lease.
        assert!(!cluster.holds_lease(server(1)));
        cluster.run_ms(100);
    }
}

#[test]
fn the_leader_stays_if_all_servers_stall_at_once() {
    let mut stayed = 0;
    for seed in 0..50 {
        let mut cluster = TestCluster::new(5, 5_000 + seed);
        let leader = cluster.elect();
        let term = cluster.status(leader).term;
        cluster.run_ms(10);
        // Simulate a pause of their shared machine, after which they resume at slightly different
        // times.
        for id in cluster.alive() {
            let late = Micros(cluster.random.below(1_001));
            let until = cluster.now() + Micros::from_millis(100) + late;
            cluster.pause(id, until);
        }
        cluster.run_ms(150);
        cluster.converge(Micros::from_millis(100));
        stayed += u32::from(cluster.status(leader).term == term);
    }
    assert_eq!(stayed, 50);
}

#[test]
fn one_follower_that_loses_contact_does_not_depose_the_leader() {
    let mut cluster = TestCluster::new(5, 32);
    let leader = cluster.elect();
    cluster.run_ms(10);
    let term = cluster.status(leader).term;
    cluster.network().block((leader, server(3)));
    cluster.run_ms(200);
    assert_eq!(
        (cluster.leader(), cluster.status(leader).term),
        (Some(leader), term)
    );
    assert!(
        cluster.status(server(3)).counters.elections_started > 10,
        "the follower campaigns"
    );
    assert!(
        cluster.status(server(2)).counters.vote_requests_ignored > 10,
        "the others stick to the leader"
    );
    assert_eq!(cluster.status(leader).counters.leaderships_lost, 0);
    assert!(cluster.holds_lease(leader));
}

/// Two followers lose contact with the leader and try to elect a new leader. The other two
/// followers restart, which erases their memory of the leader.
#[test]
fn restarted_voters_do_not_break_the_lease() {
    for seed in 0..50 {
        let mut cluster = TestCluster::new(5, 9_000 + seed);
        let leader = cluster.elect();
        assert_eq!(leader, server(1));
        cluster.run_ms(10);
        for id in [4, 5].map(server) {
            cluster.network().isolate(leader, [id]);
        }
        let span = Micros(cluster.random.between([20_000, 30_000]));
        cluster.run(span);
        assert_eq!(cluster.leader(), Some(leader));
        for id in [2, 3].map(server) {
            cluster.kill(id);
            cluster.start(id);
            cluster.network().isolate(leader, [id]);
        }
        // Every event checks that there is at most one lease.
        assert!(cluster.holds_lease(leader));
        cluster.run_until(Micros::from_millis(30), |c| c.leader() != Some(leader));
        cluster.run_ms(5);
        assert!(!cluster.holds_lease(leader));
    }
}
