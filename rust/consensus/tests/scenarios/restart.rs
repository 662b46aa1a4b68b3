//! Restarts, with and without the store.

use std::sync::Arc;

use synced_consensus::{Consensus, ConsensusError, RaftConfig, RaftRole};
use synced_protocol::{
    id::{LogIndex, ReplicaId, Term},
    store::{Durability, EntryKind, HardState, LogSnapshot, Members, RaftEntry, StoredGroup},
    time::Micros,
};

use synced_testbed::initial_group;

use crate::cluster::{GROUP, TestCluster, addresses, server};

fn with_disk(config: &mut RaftConfig) {
    config.durability = Durability::Disk;
}

#[test]
fn committed_entries_survive_a_restart_of_all_servers() {
    for set in [|_: &mut RaftConfig| {}, with_disk] {
        let mut cluster = TestCluster::with(5, 20, &[GROUP], set);
        cluster.elect();
        let indexes: Vec<LogIndex> = (0..20_u8).map(|n| cluster.commit(vec![n])).collect();
        for id in cluster.alive() {
            cluster.kill(id);
        }
        for id in 1..=5 {
            cluster.start(server(id));
        }
        cluster.elect();
        cluster.converge(Micros::from_millis(200));
        for id in cluster.alive() {
            let entries = &cluster.state(id).entries;
            assert!(
                (0..20_u8)
                    .zip(&indexes)
                    .all(|(n, index)| entries[&index.0] == vec![n])
            );
        }
    }
}

#[test]
fn nothing_is_committed_before_it_is_stored() {
    let mut cluster = TestCluster::with(3, 21, &[GROUP], with_disk);
    for id in cluster.alive() {
        cluster.machine_mut(id).disk_delay = Micros(8_000);
    }
    let leader = cluster.elect();
    cluster.run_ms(50);
    let start = cluster.now();
    cluster.propose(leader, GROUP, "x").unwrap();
    cluster.run(Micros(7_900));
    assert_eq!(
        cluster.state(leader).entries.len(),
        0,
        "no server has stored the entry yet"
    );
    cluster.run_until(Micros::from_millis(5), |c| {
        !c.state(leader).entries.is_empty()
    });
    assert!(cluster.now().since(start) >= Micros(8_000));
    assert_eq!(
        cluster.leader(),
        Some(leader),
        "heartbeats do not wait for disks"
    );
}

#[test]
fn a_leader_with_a_slow_disk_commits_once_a_quorum_has_stored_the_entry() {
    let mut cluster = TestCluster::with(3, 22, &[GROUP], with_disk);
    let leader = cluster.elect();
    cluster.run_ms(50);
    cluster.machine_mut(leader).disk_delay = Micros(30_000);
    cluster.propose(leader, GROUP, "x").unwrap();
    cluster.run_ms(20);
    let status = cluster.status(leader);
    assert_eq!(
        (status.committed, status.applied),
        (status.last, LogIndex(status.last.0 - 1))
    );
    cluster.run_ms(15);
    assert_eq!(cluster.status(leader).applied, status.last);
}

#[test]
fn a_server_that_lost_its_store_becomes_a_voter_again() {
    let mut cluster = TestCluster::new(5, 23);
    cluster.elect();
    let index = cluster.commit("before");
    cluster.kill_and_lose_store(server(3), 1_700_000_000);
    cluster.run_ms(20);
    cluster.start(server(3));
    let new = ReplicaId::new(server(3), 1_700_000_000);
    cluster.run_until(Micros::from_secs(1), |c| {
        c.status(server(1)).members.voters.contains(&new)
            && c.status(server(1)).members.outgoing.is_empty()
    });
    cluster.converge(Micros::from_millis(100));
    let members = cluster.status(server(3)).members;
    assert_eq!(members.voters.len(), 5);
    assert!(
        !members.voters.contains(&ReplicaId::new(server(3), 0)),
        "the previous incarnation is removed"
    );
    assert_eq!(members.learners, []);
    assert_eq!(members.addresses.len(), 5);
    assert_eq!(cluster.status(server(3)).role, RaftRole::Follower);
    assert_eq!(cluster.state(server(3)).entries[&index.0], "before");
    // The server must be a voter, because it completes a quorum of three out of five.
    cluster.kill(server(1));
    cluster.kill(server(2));
    cluster.elect();
    cluster.commit("after");
}

#[test]
fn each_new_incarnation_replaces_the_previous_one_whatever_their_numbers() {
    let mut cluster = TestCluster::new(3, 27);
    let leader = cluster.elect();
    for incarnation in [u32::MAX, 7, 3, 900] {
        let index = cluster.commit("before");
        cluster.kill_and_lose_store(server(3), incarnation);
        cluster.start(server(3));
        cluster.run_ms(500);
        let members = cluster.status(leader).members;
        assert!(
            members
                .voters
                .contains(&ReplicaId::new(server(3), incarnation))
        );
        assert_eq!((members.voters.len(), members.learners.len()), (3, 0));
        assert_eq!(cluster.state(server(3)).entries[&index.0], "before");
    }
}

#[test]
fn a_new_incarnation_does_not_vote_before_it_has_caught_up() {
    let mut cluster = TestCluster::new(3, 24);
    cluster.elect();
    cluster.commit("x");
    cluster.kill(server(2));
    cluster.kill_and_lose_store(server(3), 5);
    cluster.start(server(3));
    cluster.kill(server(1));
    cluster.start(server(1));
    cluster.run_ms(500);
    // Only one of the three voters still has its log; a replica with an empty log must not outvote
    // it.
    assert_eq!(cluster.leader(), None);
    assert_eq!(cluster.status(server(3)).role, RaftRole::Learner);
    cluster.start(server(2));
    cluster.elect();
    cluster.run_ms(500);
    cluster.converge(Micros::from_millis(100));
    assert_eq!(cluster.status(server(3)).role, RaftRole::Follower);
}

#[test]
fn a_replica_that_lost_acknowledged_entries_fails() {
    let mut cluster = TestCluster::new(3, 25);
    let leader = cluster.elect();
    for n in 0..10_u8 {
        cluster.commit(vec![n]);
    }
    cluster.run_ms(5);
    // The store is reset without a new incarnation, and the server restarts before its peers
    // notice.
    cluster.kill_and_lose_store(server(3), 0);
    cluster.start(server(3));
    cluster.run_ms(20);
    let status = cluster.status(server(3));
    assert_eq!(status.role, RaftRole::Failed);
    assert!(status.failure.unwrap().contains("its log ends at"));
    assert_eq!(cluster.leader(), Some(leader), "the other servers continue");
    cluster.commit("on");
}

#[test]
fn restarted_followers_elect_no_leader_while_a_lease_may_be_valid() {
    let mut cluster = TestCluster::new(3, 26);
    cluster.elect();
    cluster.run_ms(10);
    // The leader's lease depends on the responses that server 2 sent before it restarted.
    cluster.kill(server(2));
    cluster.start(server(2));
    cluster.run_ms(1);
    assert!(cluster.holds_lease(server(1)));
    cluster.network().isolate(server(1), [server(2), server(3)]);
    cluster.kill(server(3));
    cluster.start(server(3));
    cluster.run(Micros(3_000));
    let withheld = cluster.status(server(2)).counters.vote_requests_ignored
        + cluster.status(server(3)).counters.vote_requests_ignored;
    assert_eq!(
        (withheld, cluster.leader()),
        (0, Some(server(1))),
        "no server campaigns this soon"
    );
    cluster.run_until(Micros::from_millis(50), |c| c.leader() != Some(server(1)));
}

fn start(stored: StoredGroup) -> Result<Consensus, ConsensusError> {
    Consensus::new(
        RaftConfig::new(ReplicaId::new(server(1), 0)),
        Micros::ZERO,
        vec![stored],
    )
}

fn entry(index: u64, term: u64) -> RaftEntry {
    RaftEntry {
        index: LogIndex(index),
        term: Term(term),
        kind: EntryKind::Normal,
        data: "x".into(),
    }
}

fn stored(entries: Vec<RaftEntry>, committed: u64) -> StoredGroup {
    let new = initial_group(3);
    let snapshot = LogSnapshot {
        index: LogIndex(1),
        term: Term(1),
        ..(*new.snapshot).clone()
    };
    StoredGroup {
        hard_state: HardState {
            term: Term(4),
            vote: None,
            committed: LogIndex(committed),
        },
        snapshot: Arc::new(snapshot),
        entries,
        ..new
    }
}

#[test]
fn an_invalid_stored_log_is_rejected_with_the_reason() {
    assert!(start(stored(vec![entry(2, 2), entry(3, 4)], 3)).is_ok());
    let membership = RaftEntry {
        kind: EntryKind::Membership,
        ..entry(2, 2)
    };
    let twice = Members {
        voters: vec![ReplicaId::new(server(1), 0); 2],
        addresses: addresses(&[server(1); 2]),
        ..Members::default()
    };
    let invalid = [
        (
            stored(vec![entry(2, 2), entry(4, 4)], 2),
            "cannot follow log index 2",
        ),
        (
            stored(vec![entry(2, 3), entry(3, 2)], 2),
            "cannot follow log index 2",
        ),
        (
            stored(vec![entry(2, 5)], 2),
            "the log ends at log index 2 of term 5",
        ),
        (stored(vec![entry(2, 2)], 3), "log index 3 is committed"),
        (
            stored(vec![membership], 2),
            "membership change at log index 2",
        ),
        (
            StoredGroup {
                entries: vec![entry(1, 1)],
                ..initial_group(1)
            },
            "has no initial snapshot",
        ),
        (StoredGroup::new(GROUP, twice), "listed twice"),
    ];
    for (stored, expected) in invalid {
        let error = start(stored).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
