//! Elections.

use synced_consensus::{ELECTION_TICKS, RaftRole, STAGGER_TICKS};
use synced_protocol::time::Micros;

use crate::{
    cluster::{GROUP, TestCluster, server},
    server::ReportedRole,
};

#[test]
fn the_first_server_is_elected_and_all_others_follow_it() {
    let mut cluster = TestCluster::new(5, 1);
    assert_eq!(cluster.elect(), server(1));
    cluster.run_ms(5);
    let Some(ReportedRole::Leading(term)) = cluster.server(server(1)).reported_role(GROUP) else {
        panic!()
    };
    for other in 2..=5 {
        let follows = ReportedRole::Following(term, Some(server(1)));
        assert_eq!(
            cluster.server(server(other)).reported_role(GROUP),
            Some(follows)
        );
        assert_eq!(cluster.status(server(other)).role, RaftRole::Follower);
    }
}

#[test]
fn a_single_server_leads_and_commits() {
    let mut cluster = TestCluster::new(1, 1);
    assert_eq!(cluster.elect(), server(1));
    let index = cluster.commit("alone");
    assert_eq!(cluster.state(server(1)).entries[&index.0], "alone");
    assert!(
        cluster
            .server(server(1))
            .consensus()
            .holds_lease(GROUP, cluster.now() + Micros(1_000))
    );
}

#[test]
fn a_killed_leader_is_replaced_and_comes_back_as_a_follower() {
    let mut cluster = TestCluster::new(5, 2);
    cluster.elect();
    let index = cluster.commit("before");
    cluster.kill(server(1));
    assert_eq!(cluster.elect(), server(2));
    cluster.commit("after");
    cluster.start(server(1));
    cluster.converge(Micros::from_millis(100));
    assert_eq!(cluster.leader(), Some(server(2)));
    assert_eq!(cluster.state(server(1)).entries[&index.0], "before");
    assert_eq!(cluster.status(server(2)).counters.leaderships_lost, 0);
}

#[test]
fn two_of_five_servers_cannot_elect_a_leader() {
    let mut cluster = TestCluster::new(5, 3);
    cluster.elect();
    for id in 1..=3 {
        cluster.kill(server(id));
    }
    let term = cluster.status(server(4)).term;
    cluster.run_ms(500);
    assert_eq!(cluster.leader(), None);
    assert_eq!(
        cluster.status(server(4)).term,
        term,
        "pre-votes raise no term"
    );
}

#[test]
fn at_most_two_missed_ticks_are_run_after_a_stall() {
    let mut cluster = TestCluster::new(3, 4);
    let leader = cluster.elect();
    cluster.run_ms(10);
    let until = cluster.now() + Micros(3_500);
    cluster.pause(leader, until);
    cluster.run(Micros(3_490));
    cluster.shared().sent.clear();
    cluster.run(Micros(20));
    // Each of two followers is sent two heartbeats. They have the same send time, so they may share
    // a datagram.
    let datagrams = cluster.shared().sent["datagrams"];
    assert!((2..=4).contains(&datagrams), "{datagrams}");
    cluster.run_ms(50);
    assert_eq!(cluster.leader(), Some(leader));
    assert_eq!(cluster.status(leader).counters.leaderships_lost, 0);
}

#[test]
fn election_timeouts_are_staggered_by_server() {
    for dead in 1..=2_u16 {
        let mut cluster = TestCluster::new(5, 5);
        let leader = cluster.elect();
        cluster.run_ms(10);
        cluster.kill(leader);
        for id in 2..2 + dead - 1 {
            cluster.kill(server(id));
        }
        let elapsed = cluster.run_until(Micros::from_millis(50), |c| c.leader().is_some());
        let waits = u64::from(ELECTION_TICKS + STAGGER_TICKS * u32::from(dead - 1)) * 1_000;
        assert!(
            (waits - 1_000..waits + 2_000).contains(&elapsed.0),
            "{dead} dead: {elapsed:?}"
        );
        assert_eq!(cluster.leader(), Some(server(dead + 1)));
    }
}
