//! Leader transfers.

use synced_consensus::{ChangeError, ProposeError};
use synced_protocol::time::Micros;

use crate::cluster::{GROUP, TestCluster, server};

#[test]
fn a_transfer_takes_two_round_trips_and_ends_the_lease_at_once() {
    let mut cluster = TestCluster::new(5, 40);
    let leader = cluster.elect();
    cluster.run_ms(10);
    assert!(cluster.holds_lease(leader));
    let to = cluster.act(leader, |c, _| c.transfer(GROUP, Some(server(4))));
    assert_eq!(to, Ok(server(4)));
    assert!(!cluster.holds_lease(leader));
    assert_eq!(
        cluster.propose(leader, GROUP, "x"),
        Err(ProposeError::NotLeader { leader: None })
    );
    let elapsed = cluster.run_until(Micros::from_millis(10), |c| c.leader() == Some(server(4)));
    assert!(elapsed <= Micros(1_500), "{elapsed:?}");
    assert_eq!(
        cluster.status(leader).counters.leaderships_lost,
        0,
        "a transfer is not a loss"
    );
}

#[test]
fn a_transfer_under_load_loses_no_accepted_proposal() {
    let mut cluster = TestCluster::new(5, 41);
    cluster.elect();
    let mut with_initial_index = Vec::new();
    for number in 0_u32..1_000 {
        if let Some(leader) = cluster.leader() {
            if let Ok(index) = cluster.propose(leader, GROUP, number.to_le_bytes().to_vec()) {
                with_initial_index.push((index, number));
            }
            if number.is_multiple_of(100) {
                cluster.act(leader, |c, _| c.transfer(GROUP, None)).unwrap();
            }
        }
        cluster.run(Micros(100));
    }
    cluster.converge(Micros::from_millis(100));
    let entries = &cluster.state(server(5)).entries;
    assert!(
        with_initial_index.len() > 850,
        "{}",
        with_initial_index.len()
    );
    for (index, number) in with_initial_index {
        assert_eq!(entries[&index.0], number.to_le_bytes().to_vec());
    }
}

#[test]
fn a_transferee_that_lags_is_caught_up_first() {
    let mut cluster = TestCluster::new(3, 42);
    let leader = cluster.elect();
    for _ in 0..50 {
        cluster.propose(leader, GROUP, vec![0; 10_000]).unwrap();
    }
    cluster
        .act(leader, |c, _| c.transfer(GROUP, Some(server(3))))
        .unwrap();
    cluster.run_until(Micros::from_millis(20), |c| c.leader() == Some(server(3)));
    cluster.converge(Micros::from_millis(20));
    assert_eq!(cluster.state(server(3)).entries.len(), 50);
}

#[test]
fn an_unreachable_transferee_is_rejected() {
    let mut cluster = TestCluster::new(3, 43);
    let leader = cluster.elect();
    cluster.kill(server(2));
    cluster.run_ms(200);
    let to =
        |cluster: &mut TestCluster, id| cluster.act(leader, |c, _| c.transfer(GROUP, Some(id)));
    assert_eq!(
        to(&mut cluster, server(2)),
        Err(ChangeError::InvalidTransferee(server(2)))
    );
    assert_eq!(
        to(&mut cluster, leader),
        Err(ChangeError::InvalidTransferee(leader))
    );
    assert_eq!(
        to(&mut cluster, server(9)),
        Err(ChangeError::InvalidTransferee(server(9)))
    );
    let at_follower = cluster.act(server(3), |c, _| c.transfer(GROUP, None));
    assert_eq!(
        at_follower,
        Err(ChangeError::NotLeader {
            leader: Some(leader)
        })
    );
    cluster.commit("on");
    cluster.kill(server(3));
    cluster.run_ms(10);
    let nobody = cluster.act(leader, |c, _| c.transfer(GROUP, None));
    assert_eq!(nobody, Err(ChangeError::NoTransferee));
}

#[test]
fn a_late_timeout_now_message_never_causes_two_leases() {
    for late_ms in [1, 3, 6, 10, 30] {
        let mut cluster = TestCluster::new(5, 44);
        let leader = cluster.elect();
        cluster.run_ms(10);
        // Only TimeoutNow to the transferee is delayed.
        cluster.set_delay_us([late_ms * 1_000; 2]);
        cluster
            .act(leader, |c, _| c.transfer(GROUP, Some(server(3))))
            .unwrap();
        cluster.set_delay_us([100, 300]);
        // Every event checks that there is at most one lease.
        cluster.run_ms(100);
        cluster.converge(Micros::from_millis(100));
        cluster.commit("on");
    }
}

#[test]
fn a_dead_transferee_costs_one_election() {
    let mut cluster = TestCluster::new(5, 45);
    let leader = cluster.elect();
    cluster.run_ms(10);
    cluster.kill(server(3));
    cluster
        .act(leader, |c, _| c.transfer(GROUP, Some(server(3))))
        .unwrap();
    let term = cluster.status(leader).term;
    let elapsed = cluster.run_until(Micros::from_millis(50), |c| {
        c.leader().is_some_and(|id| c.status(id).term > term)
    });
    assert!(elapsed <= Micros::from_millis(15), "{elapsed:?}");
    cluster.commit("on");
}

/// A transferee may campaign late, regardless of later transfer requests.
#[test]
fn a_second_transfer_does_not_restore_the_lease() {
    for second in [3, 4].map(server) {
        let mut cluster = TestCluster::new(5, 46);
        let leader = cluster.elect();
        cluster.run_ms(10);
        let to = |cluster: &mut TestCluster, id| {
            let result = cluster.act(leader, |c, _| c.transfer(GROUP, Some(id)));
            assert_eq!(result, Ok(id));
        };
        cluster.network().block((leader, server(4)));
        cluster.propose(leader, GROUP, "4 lacks it").unwrap();
        cluster.run_ms(1);
        // TimeoutNow is delayed. It is not sent at all to a transferee that lacks entries.
        cluster.set_delay_us([20_000; 2]);
        to(&mut cluster, server(3));
        cluster.set_delay_us([100, 300]);
        cluster.run_ms(1);
        to(&mut cluster, second);
        let term = cluster.status(leader).term;
        let end = cluster.now() + Micros::from_millis(40);
        while cluster.now() < end {
            let led = cluster.status(leader).term == term;
            assert!(!(led && cluster.holds_lease(leader)), "{second}");
            cluster.run(Micros(100));
        }
        cluster.network().heal();
        cluster.converge(Micros::from_millis(100));
        cluster.commit("on");
    }
}
