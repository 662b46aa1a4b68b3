//! Log replication.

use bytes::Bytes;
use synced_consensus::{ENTRIES_IN_FLIGHT_BYTES_MAX, ProposeError};
use synced_protocol::{
    id::{GroupId, LogIndex},
    limits::MAX_FRAME_BYTES,
    time::Micros,
};

use crate::cluster::{GROUP, TestCluster, server};

#[test]
fn an_entry_is_committed_after_one_round_trip() {
    let mut cluster = TestCluster::new(5, 10);
    let leader = cluster.elect();
    cluster.run_ms(10);
    let start = cluster.now();
    let index = cluster.commit("x");
    assert!(cluster.now().since(start) <= Micros(600));
    cluster.run(Micros(1_300));
    for id in cluster.alive() {
        assert_eq!(cluster.state(id).entries[&index.0], "x");
    }
    assert_eq!(cluster.leader(), Some(leader));
}

#[test]
fn a_proposal_is_committed_at_the_returned_index() {
    let mut cluster = TestCluster::new(5, 11);
    let leader = cluster.elect();
    let mut proposed = Vec::new();
    for number in 0_u32..500 {
        let data = Bytes::copy_from_slice(&number.to_le_bytes());
        let index = cluster.propose(leader, GROUP, data.clone()).unwrap();
        proposed.push((index, data));
        let span = Micros(cluster.random.below(201));
        cluster.run(span);
    }
    cluster.converge(Micros::from_millis(100));
    for id in cluster.alive() {
        let entries = &cluster.state(id).entries;
        assert_eq!(entries.len(), proposed.len());
        assert!(
            proposed
                .iter()
                .all(|(index, data)| entries[&index.0] == *data)
        );
    }
}

#[test]
fn proposals_are_batched_while_others_are_in_flight() {
    let mut cluster = TestCluster::new(3, 12);
    let leader = cluster.elect();
    cluster.run_ms(10);
    cluster.set_delay_us([1_500, 1_500]);
    cluster.shared().sent.clear();
    for _ in 0..100 {
        cluster.propose(leader, GROUP, "x").unwrap();
    }
    cluster.run(Micros(3_500));
    // Expect frames for the first entry, its responses and its commit, then one batch with the
    // other 99 entries.
    assert!(
        cluster.shared().sent["frames"] <= 7,
        "{:?}",
        cluster.shared().sent
    );
    cluster.converge(Micros::from_millis(200));
    assert_eq!(cluster.state(leader).entries.len(), 100);
}

#[test]
fn a_busy_leader_commits_each_entry_about_one_round_trip_later_between_distant_servers() {
    let round_trip = Micros::from_millis(40);
    let mut cluster = TestCluster::with(5, 15, &[GROUP], |config| {
        config.tick = Micros::from_millis(20)
    });
    cluster.run_until(Micros::from_secs(5), |cluster| cluster.leader().is_some());
    let leader = cluster.leader().unwrap();
    cluster.set_delay_us([round_trip.0 / 2; 2]);
    let mut proposed = Vec::new();
    for _ in 0..200 {
        let index = cluster.propose(leader, GROUP, "x").unwrap();
        proposed.push((cluster.now(), index));
        cluster.run_ms(1);
        let due = cluster.now() - round_trip - Micros::from_millis(6);
        if let Some((_, index)) = proposed.iter().rfind(|(at, _)| *at <= due) {
            assert!(cluster.state(leader).last() >= *index, "{index} is late");
        }
    }
}

#[test]
fn entries_up_to_the_maximum_size_are_replicated() {
    let mut cluster = TestCluster::new(3, 13);
    let leader = cluster.elect();
    for _ in 0..10 {
        cluster
            .propose(leader, GROUP, vec![1; MAX_FRAME_BYTES])
            .unwrap();
    }
    let larger = cluster.propose(leader, GROUP, vec![1; MAX_FRAME_BYTES + 1]);
    assert_eq!(larger, Err(ProposeError::Size));
    assert_eq!(
        cluster.propose(leader, GROUP, Bytes::new()),
        Err(ProposeError::Size)
    );
    cluster.converge(Micros::from_millis(100));
    assert_eq!(cluster.state(server(3)).entries.len(), 10);
}

#[test]
fn bytes_in_flight_are_limited_until_they_are_committed() {
    let mut cluster = TestCluster::new(3, 14);
    let leader = cluster.elect();
    cluster.network().isolate(leader, [server(2), server(3)]);
    let entry = vec![1; MAX_FRAME_BYTES];
    let fits = ENTRIES_IN_FLIGHT_BYTES_MAX / MAX_FRAME_BYTES;
    for _ in 0..fits {
        cluster.propose(leader, GROUP, entry.clone()).unwrap();
    }
    assert_eq!(
        cluster.propose(leader, GROUP, entry.clone()),
        Err(ProposeError::InFlight)
    );
    cluster.network().heal();
    cluster.converge(Micros::from_millis(500));
    let leader = cluster.leader().unwrap();
    assert!(cluster.propose(leader, GROUP, entry).is_ok());
}

#[test]
fn followers_reject_proposals_and_name_the_leader() {
    let mut cluster = TestCluster::new(3, 15);
    let leader = cluster.elect();
    cluster.run_ms(5);
    let rejected = cluster.propose(server(2), GROUP, "x");
    assert_eq!(
        rejected,
        Err(ProposeError::NotLeader {
            leader: Some(leader)
        })
    );
    let unknown = cluster.propose(leader, GroupId(9), "x");
    assert_eq!(unknown, Err(ProposeError::NotLeader { leader: None }));
}

#[test]
fn uncommitted_entries_of_a_deposed_leader_are_replaced() {
    let mut cluster = TestCluster::new(5, 16);
    let old = cluster.elect();
    cluster.commit("common");
    cluster.network().isolate(old, (2..=5).map(server));
    for _ in 0..20 {
        cluster.propose(old, GROUP, "lost").unwrap();
    }
    cluster.run_until(Micros::from_millis(50), |c| {
        c.leader().is_some_and(|id| id != old)
    });
    let index = cluster.commit("kept");
    assert!(index <= LogIndex(10), "at the index of a lost entry");
    cluster.network().heal();
    cluster.converge(Micros::from_millis(100));
    assert_eq!(cluster.state(old).entries[&index.0], "kept");
    assert!(
        !cluster
            .state(old)
            .entries
            .values()
            .any(|data| data == "lost")
    );
}

#[test]
fn replication_survives_lost_duplicated_and_reordered_frames() {
    let mut cluster = TestCluster::new(5, 17);
    cluster.elect();
    cluster.shared().loses_frames = true;
    cluster.network().conditions_mut().loss_ppm = 100_000;
    cluster.network().conditions_mut().duplication_ppm = 100_000;
    cluster.set_delay_us([50, 2_000]);
    let mut committed = Vec::new();
    for number in 0..200_u32 {
        cluster.run_until(Micros::from_secs(1), |cluster| cluster.leader().is_some());
        let leader = cluster.leader().unwrap();
        if let Ok(index) = cluster.propose(leader, GROUP, number.to_le_bytes().to_vec()) {
            committed.push(index);
        }
        cluster.run_ms(3);
    }
    cluster.network().conditions_mut().loss_ppm = 0;
    cluster.converge(Micros::from_secs(1));
    assert!(committed.len() > 150);
}

#[test]
fn heartbeats_of_many_groups_to_one_server_share_a_datagram() {
    let groups: Vec<GroupId> = (0..30).map(GroupId).collect();
    let mut cluster = TestCluster::with(3, 18, &groups, |_| {});
    cluster.run_until(Micros::from_secs(1), |c| {
        groups.iter().all(|group| c.leader_of(*group).is_some())
    });
    cluster.run_ms(50);
    for id in (1..=3).map(server) {
        let led = groups
            .iter()
            .filter(|group| cluster.leader_of(**group) == Some(id));
        assert!(led.count() >= 8, "the groups elect different leaders");
    }
    cluster.shared().sent.clear();
    cluster.run_ms(100);
    // Every other tick, each server sends one datagram to each of two followers, and they respond.
    let datagrams = cluster.shared().sent["datagrams"];
    assert!(
        (570..=630).contains(&datagrams),
        "{datagrams} datagrams in 100 ticks"
    );
    assert_eq!(
        cluster.shared().sent.get("frames"),
        None,
        "idle groups send nothing else"
    );
}
