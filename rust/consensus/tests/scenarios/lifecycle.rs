//! Groups that are created, unloaded, loaded and removed while their servers run.

use synced_consensus::{GroupPresence, Pace, RaftRole, TargetMembers};
use synced_protocol::{
    id::{GroupId, ReplicaId},
    time::Micros,
};

use crate::cluster::{GROUP, TestCluster, server};

const ROOM: GroupId = GroupId(9);

/// Returns five servers. The first three have created a room, which the third leads.
fn with_room(seed: u64) -> TestCluster {
    let mut cluster = TestCluster::with(5, seed, &[GROUP], |config| {
        config.log_bytes_kept_max = 64 * 1024
    });
    cluster.elect();
    let voters: Vec<_> = (1..=3).map(|id| ReplicaId::new(server(id), 0)).collect();
    for voter in &voters {
        cluster
            .act(voter.server(), |c, now| {
                c.create_group(now, ROOM, voters.clone())
            })
            .unwrap();
    }
    cluster.act(server(3), |c, now| c.campaign(ROOM, now));
    cluster.run_ms(3);
    assert_eq!(
        cluster.leader_of(ROOM),
        Some(server(3)),
        "without a timeout"
    );
    cluster.propose(server(3), ROOM, "first").unwrap();
    cluster.set_pace(ROOM, Pace::Dormant);
    cluster.run_ms(100);
    cluster
}

fn presence(cluster: &TestCluster, id: u16) -> GroupPresence {
    cluster.server(server(id)).consensus().presence(ROOM)
}

#[test]
fn an_unloaded_group_survives_a_restart_and_is_loaded_when_a_candidate_calls() {
    let mut cluster = with_room(1);
    assert!(
        !cluster.act(server(1), |c, _| c.unload_group(ROOM)),
        "not compacted yet"
    );
    for id in [1, 3, 2] {
        assert!(cluster.unload(server(id), ROOM));
    }
    cluster.run_ms(10);
    cluster.kill(server(2));
    cluster.start(server(2));
    cluster.run_ms(200);
    assert!((1..=3).all(|id| presence(&cluster, id) == GroupPresence::Unloaded));
    cluster.act(server(2), |c, _| c.load_group(ROOM));
    cluster.run_ms(50);
    let leader = cluster.leader_of(ROOM).unwrap();
    cluster.propose(leader, ROOM, "second").unwrap();
    cluster.run_ms(10);
    for id in (1..=3).map(server) {
        assert_eq!(cluster.server(id).state(ROOM).entries.len(), 2);
    }
}

#[test]
fn a_group_moves_to_servers_that_did_not_have_it() {
    let mut cluster = with_room(2);
    cluster.shared().creates_wanted_groups = true;
    begin_move(&mut cluster, [3, 4, 5]);
    cluster.run_until(Micros::from_secs(1), |c| {
        !c.server(server(3)).consensus().is_changing_members(ROOM)
    });
    cluster.run_ms(100);
    for id in [1, 2].map(server) {
        cluster.act(id, |c, _| c.remove_group(ROOM));
    }
    cluster.run_ms(10);
    cluster.kill(server(1));
    cluster.start(server(1));
    cluster.run_ms(100);
    assert_eq!(presence(&cluster, 1), GroupPresence::Absent);
    assert_eq!(cluster.status_of(server(5), ROOM).role, RaftRole::Follower);
    assert_eq!(cluster.server(server(5)).state(ROOM).entries.len(), 1);
}

fn begin_move(cluster: &mut TestCluster, voters: [u16; 3]) {
    let target = TargetMembers {
        voters: voters.map(server).to_vec(),
        ..TargetMembers::default()
    };
    cluster
        .act(server(3), |c, _| c.change_members(ROOM, target))
        .unwrap();
}

#[test]
fn returning_replicas_elect_no_leader_among_the_members_of_the_past() {
    let mut cluster = with_room(2);
    cluster.shared().creates_wanted_groups = true;
    begin_move(&mut cluster, [3, 4, 5]);
    cluster.run_ms(500);
    let returning = [1, 2].map(server);
    for id in returning {
        cluster.act(id, |c, _| c.remove_group(ROOM));
    }
    cluster.propose(server(3), ROOM, "second").unwrap();
    cluster.run_ms(100);

    // The leader fails after both have a snapshot, and before they have the entries after it.
    begin_move(&mut cluster, [1, 2, 3]);
    let has_members = |c: &TestCluster, id| {
        let members = c.server(id).consensus().members(ROOM);
        members.is_some_and(|members| !members.voters.is_empty())
    };
    for id in returning {
        cluster.run_until(Micros::from_secs(1), |c| has_members(c, id));
        assert_eq!(cluster.server(server(4)).state(ROOM).entries.len(), 2);
        assert_eq!(cluster.server(id).state(ROOM).entries.len(), 2);
    }
    cluster.kill(server(3));
    cluster.set_pace(ROOM, Pace::Fast);
    cluster.run_ms(1_000);
    let leader = cluster.leader_of(ROOM).unwrap();
    assert_eq!(cluster.server(leader).state(ROOM).entries.len(), 2);
}

#[test]
fn a_replica_that_was_deleted_and_created_empty_does_not_vote() {
    let mut cluster = with_room(3);
    cluster.kill(server(3));
    cluster.shared().creates_wanted_groups = true;
    cluster.act(server(2), |c, _| c.remove_group(ROOM));
    cluster.set_pace(ROOM, Pace::Fast);
    cluster.run_ms(300);
    assert!(
        cluster
            .status_of(server(2), ROOM)
            .counters
            .vote_requests_ignored
            > 5
    );
    assert_eq!(cluster.leader_of(ROOM), None);
}

#[test]
fn a_group_without_traffic_takes_a_snapshot_once_others_have_written_a_lot() {
    let mut cluster = with_room(4);
    let is_compacted = |c: &TestCluster| c.status_of(server(1), ROOM).log_bytes == 0;
    assert!(!is_compacted(&cluster));
    for _ in 0..40 {
        cluster.commit(vec![0; 10_000]);
    }
    assert!(is_compacted(&cluster));
}

#[test]
fn the_directory_keeps_demoted_voters_as_learners_and_replaces_their_lost_stores() {
    let mut cluster = TestCluster::with(5, 5, &[GROUP], |config| config.directory = Some(GROUP));
    let leader = cluster.elect();
    let target = TargetMembers {
        voters: (2..=4).map(server).collect(),
        learners: vec![server(1), server(5)],
        addresses: Vec::new(),
    };
    cluster.run_ms(5);
    cluster
        .act(leader, |c, _| c.change_members(GROUP, target))
        .unwrap();
    cluster.run_ms(100);
    cluster.kill_and_lose_store(server(5), 7);
    cluster.start(server(5));
    cluster.run_ms(200);
    let index = cluster.commit("x");
    cluster.converge(Micros::from_millis(100));
    let mut learners = cluster.status(server(2)).members.learners;
    learners.sort_by_key(|learner| learner.server());
    assert_eq!(
        learners,
        [ReplicaId::new(server(1), 0), ReplicaId::new(server(5), 7)]
    );
    assert_eq!(cluster.state(server(5)).last(), index);
    assert!(
        cluster
            .running()
            .all(|(_, running, _)| !running.consensus().is_changing_members(GROUP))
    );
}
