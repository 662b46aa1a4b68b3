//! Membership changes.

use std::assert_matches;

use synced_consensus::{ChangeError, RaftRole, TargetMembers};
use synced_protocol::{id::ServerId, time::Micros};

use crate::cluster::{GROUP, TestCluster, addresses, server};

fn target(servers: impl IntoIterator<Item = u16>) -> TargetMembers {
    let servers: Vec<ServerId> = servers.into_iter().map(server).collect();
    TargetMembers::of_voters(addresses(&servers))
}

/// Changes the voters under load and runs until the change is complete. Asserts that few proposals
/// are rejected meanwhile.
fn change(cluster: &mut TestCluster, servers: &[u16]) {
    let leader = cluster.leader().unwrap();
    let requested = target(servers.iter().copied());
    cluster
        .act(leader, |c, _| c.change_members(GROUP, requested.clone()))
        .unwrap();
    let voters: Vec<ServerId> = servers.iter().copied().map(server).collect();
    let mut rejected = 0;
    for _ in 0..2_000 {
        let Some(leader) = cluster.leader() else {
            cluster.run(Micros(500));
            continue;
        };
        let members = cluster.status(leader).members;
        let now: Vec<ServerId> = members.voters.iter().map(|v| v.server()).collect();
        if now == voters && members.outgoing.is_empty() && members.learners.is_empty() {
            assert_eq!(members.addresses, requested.addresses);
            assert!(rejected < 10, "{rejected} proposals were refused");
            return;
        }
        rejected += u32::from(cluster.propose(leader, GROUP, vec![1; 2_000]).is_err());
        cluster.run(Micros(500));
    }
    panic!(
        "the members did not become {servers:?}: {}",
        cluster.describe()
    );
}

fn cluster_with_two_spare_servers(seed: u64) -> TestCluster {
    let mut cluster = TestCluster::new(5, seed);
    cluster.elect();
    for n in 0..20_u8 {
        cluster.commit(vec![n]);
    }
    for id in [6, 7] {
        cluster.add(server(id), 1_000, |_| {});
        cluster.start(server(id));
    }
    cluster
}

#[test]
fn voters_change_from_five_to_seven_and_back_under_load() {
    let mut cluster = cluster_with_two_spare_servers(50);
    change(&mut cluster, &[1, 2, 3, 4, 5, 6, 7]);
    cluster.converge(Micros::from_millis(100));
    assert_eq!(cluster.status(server(7)).role, RaftRole::Follower);
    assert_eq!(cluster.state(server(7)), cluster.state(server(1)));
    change(&mut cluster, &[3, 4, 5, 6, 7]);
    let leader = cluster.leader().unwrap();
    assert!(leader >= server(3), "{leader} was removed");
    for removed in [1, 2] {
        cluster.kill(server(removed));
    }
    cluster.converge(Micros::from_millis(100));
    assert_eq!(cluster.state(server(7)), cluster.state(server(3)));
}

#[test]
fn a_removed_leader_transfers_its_leadership() {
    let mut cluster = TestCluster::new(5, 51);
    assert_eq!(cluster.elect(), server(1));
    change(&mut cluster, &[3, 4, 5]);
    cluster.run_ms(100);
    let leader = cluster.leader().unwrap();
    let term = cluster.status(leader).term;
    assert!(leader >= server(3));
    cluster.run_ms(1_000);
    assert_eq!(
        cluster.status(leader).term,
        term,
        "removed servers cause no election"
    );
    assert_eq!(cluster.status(server(1)).counters.leaderships_lost, 0);
    assert_ne!(cluster.status(server(1)).role, RaftRole::Leader);
    cluster.commit("on");
}

#[test]
fn a_membership_change_survives_the_death_of_its_leader() {
    for after_us in (0..12_000).step_by(400) {
        let mut cluster = cluster_with_two_spare_servers(5_100);
        let leader = cluster.leader().unwrap();
        cluster
            .act(leader, |c, _| c.change_members(GROUP, target(1..=7)))
            .unwrap();
        cluster.run(Micros(after_us));
        cluster.kill(leader);
        cluster.run_until(Micros::from_millis(200), |c| {
            c.leader().is_some_and(|id| id != leader)
        });
        cluster.commit("on");
        cluster.run_ms(100);
        let members = cluster.status(cluster.leader().unwrap()).members;
        assert!(
            members.outgoing.is_empty(),
            "the new leader leaves joint consensus: {members:?}"
        );
        assert!([5, 7].contains(&members.voters.len()), "{members:?}");
        cluster.start(leader);
        cluster.run_ms(20);
        change(&mut cluster, &[1, 2, 3, 4, 5, 6, 7]);
    }
}

#[test]
fn a_membership_change_waits_for_missing_servers_without_blocking_commits() {
    let mut cluster = TestCluster::new(3, 52);
    let leader = cluster.elect();
    cluster
        .act(leader, |c, _| c.change_members(GROUP, target(1..=5)))
        .unwrap();
    cluster.run_ms(100);
    cluster.commit("on");
    assert_eq!(cluster.status(leader).members.voters.len(), 3);
    for id in [4, 5] {
        cluster.add(server(id), 9, |_| {});
        cluster.start(server(id));
    }
    cluster.run_until(Micros::from_secs(1), |c| {
        c.status(leader).members.voters.len() == 5
    });
}

#[test]
fn several_servers_that_lost_their_stores_are_replaced() {
    let mut cluster = TestCluster::new(5, 53);
    let leader = cluster.elect();
    cluster.commit("x");
    for id in [4, 5] {
        cluster.kill_and_lose_store(server(id), 77);
        cluster.start(server(id));
    }
    cluster.run_until(Micros::from_secs(1), |c| {
        let members = c.status(leader).members;
        members.outgoing.is_empty()
            && members
                .voters
                .iter()
                .filter(|v| v.incarnation() == 77)
                .count()
                == 2
    });
    // Lose the store again, soon after the first loss.
    cluster.kill_and_lose_store(server(5), 78);
    cluster.start(server(5));
    cluster.run_until(Micros::from_secs(1), |c| {
        let members = c.status(leader).members;
        members.outgoing.is_empty() && members.voters.iter().any(|v| v.incarnation() == 78)
    });
    cluster.run_ms(50);
    let members = cluster.status(leader).members;
    assert_eq!(
        (members.voters.len(), members.learners.len()),
        (5, 0),
        "{members:?}"
    );
}

#[test]
fn voters_are_not_removed_unless_the_remaining_voters_have_a_quorum() {
    let mut cluster = cluster_with_two_spare_servers(57);
    change(&mut cluster, &[1, 2, 3, 4, 5, 6, 7]);
    let leader = cluster.leader().unwrap();
    let initial_servers = (1..=5).map(server).filter(|id| *id != leader);
    let lost: Vec<_> = initial_servers.take(3).collect();
    for id in &lost {
        cluster.kill_and_lose_store(*id, 77);
    }
    cluster.run_ms(300);
    cluster
        .act(leader, |c, _| c.change_members(GROUP, target(1..=5)))
        .unwrap();
    for number in 0..20_u8 {
        cluster.run_ms(50);
        cluster.commit(vec![number]);
    }
    let leader = cluster.leader().unwrap();
    assert_eq!(cluster.status(leader).members.voters.len(), 7);
    for id in lost {
        cluster.start(id);
    }
    cluster.run_until(Micros::from_secs(2), |cluster| {
        let leader = cluster.leader();
        let members = leader.map(|leader| cluster.status(leader).members);
        members.is_some_and(|members| members.outgoing.is_empty() && members.voters.len() == 5)
    });
    cluster.commit("on");
}

/// Starts a new incarnation of a server. Once the leader has learned of it, the leader's messages
/// to it are blocked.
fn start_without_catching_up(cluster: &mut TestCluster, id: ServerId) {
    let leader = cluster.leader().unwrap();
    cluster.start(id);
    cluster.run_until(Micros::from_millis(100), |cluster| {
        !cluster.status(leader).members.learners.is_empty()
    });
    cluster.network().block((leader, id));
}

#[test]
fn voters_are_not_removed_while_a_remaining_voter_is_being_replaced() {
    let mut cluster = TestCluster::new(5, 58);
    let leader = cluster.elect();
    cluster.commit("x");
    let others: Vec<_> = (1..=5).map(server).filter(|id| *id != leader).collect();
    let (first, second) = (others[0], others[1]);
    cluster.kill_and_lose_store(first, 77);
    start_without_catching_up(&mut cluster, first);
    // The leader waits only for a server that is connected, so both spans end within the idle
    // timeout.
    cluster.run_ms(30);
    let three = target([leader.0, first.0, second.0]);
    cluster
        .act(leader, |c, _| c.change_members(GROUP, three.clone()))
        .unwrap();
    cluster.run_ms(100);
    assert_eq!(cluster.status(leader).members.voters.len(), 5);
    // If the group had shrunk to these three servers, the leader would now be the only working
    // voter.
    cluster.kill_and_lose_store(second, 78);
    cluster.start(second);
    cluster.network().heal();
    cluster.run_until(Micros::from_secs(2), |cluster| {
        let members = cluster.status(leader).members;
        members.are_settled() && members.voters.len() == 3
    });
    cluster.commit("on");
}

#[test]
fn invalid_target_members_are_rejected_with_advice() {
    let mut cluster = TestCluster::new(3, 54);
    let leader = cluster.elect();
    let mut request = |servers: Vec<u16>| {
        let result = cluster.act(leader, |c, _| c.change_members(GROUP, target(servers)));
        match result {
            Err(ChangeError::Members(what)) => what,
            other => panic!("{other:?}"),
        }
    };
    assert!(request(Vec::new()).contains("at least 1"));
    assert!(request(vec![1, 2, 2]).contains("listed twice"));
    assert!(request(vec![0, 1, 2]).contains("at least 1"));
    assert!(request((1..=17).collect()).contains("at most 15"));
    let at_follower = cluster.act(server(2), |c, _| c.change_members(GROUP, target(1..=3)));
    assert_matches!(at_follower, Err(ChangeError::NotLeader { .. }));
}

#[test]
fn a_new_incarnation_that_cannot_catch_up_stays_a_learner() {
    let mut cluster = TestCluster::new(5, 55);
    let leader = cluster.elect();
    cluster.commit("x");
    cluster.kill_and_lose_store(server(5), 99);
    start_without_catching_up(&mut cluster, server(5));
    cluster.run_ms(300);
    let members = cluster.status(leader).members;
    let learners: Vec<u32> = members
        .learners
        .iter()
        .map(|learner| learner.incarnation())
        .collect();
    assert_eq!(learners, [99]);
    assert!(
        members.voters.iter().all(|voter| voter.incarnation() == 0),
        "{members:?}"
    );
    cluster.network().heal();
    cluster.run_until(Micros::from_secs(1), |c| {
        c.status(leader)
            .members
            .voters
            .iter()
            .any(|voter| voter.incarnation() == 99)
    });
}

#[test]
fn voters_restarted_right_after_a_membership_change_do_not_need_removed_voters() {
    let mut cluster = TestCluster::new(7, 59);
    let leader = cluster.elect();
    cluster
        .act(leader, |c, _| c.change_members(GROUP, target(1..=3)))
        .unwrap();
    cluster.run_ms(100);
    (1..=7).for_each(|id| cluster.kill(server(id)));
    (1..=3).for_each(|id| cluster.start(server(id)));
    cluster.elect();
}
