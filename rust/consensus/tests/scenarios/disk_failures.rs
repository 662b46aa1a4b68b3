//! Disk failures.

use synced_consensus::{ProposeError, RaftConfig, RaftRole};
use synced_protocol::{store::Durability, time::Micros};

use crate::cluster::{GROUP, TestCluster, server};

#[test]
fn a_leader_with_a_full_disk_transfers_its_leadership_and_fails() {
    for durability in [Durability::Memory, Durability::Disk] {
        let mut cluster = TestCluster::with(5, 70, &[GROUP], |config: &mut RaftConfig| {
            config.durability = durability
        });
        let leader = cluster.elect();
        cluster.run_ms(20);
        let index = cluster.commit("before");
        cluster.machine_mut(leader).disk.fill();
        let _ = cluster.propose(leader, GROUP, "x");
        let elapsed = cluster.run_until(Micros::from_millis(50), |c| {
            c.leader().is_some_and(|id| id != leader)
        });
        let bound = if durability == Durability::Memory {
            1_500
        } else {
            8_000
        };
        assert!(elapsed <= Micros(bound), "{elapsed:?}");
        cluster.commit("after");
        cluster.run_ms(20);
        let status = cluster.status(leader);
        assert_eq!(
            (status.role, status.failure.as_deref()),
            (RaftRole::Failed, Some("no space left on the disk"))
        );
        assert_eq!(status.counters.leaderships_lost, 0);
        assert_eq!(
            status.leader,
            cluster.leader(),
            "the failed server still knows the leader"
        );
        let rejected = cluster.propose(leader, GROUP, "y");
        assert_eq!(
            rejected,
            Err(ProposeError::NotLeader {
                leader: cluster.leader()
            })
        );
        assert_eq!(cluster.state(server(4)).entries[&index.0], "before");
    }
}

#[test]
fn a_follower_with_a_failed_disk_neither_votes_nor_acknowledges() {
    let mut cluster = TestCluster::new(3, 71);
    let leader = cluster.elect();
    cluster.machine_mut(server(3)).disk.fill();
    cluster.commit("x");
    cluster.run_ms(10);
    assert_eq!(cluster.status(server(3)).role, RaftRole::Failed);
    cluster.commit("on");
    let matched = cluster
        .status(leader)
        .peers
        .iter()
        .find(|p| p.replica.server() == server(3))
        .unwrap()
        .matched;
    assert!(matched < cluster.status(leader).committed);
    // One voter is left, which is not a quorum.
    cluster.kill(leader);
    cluster.run_ms(300);
    assert_eq!(cluster.leader(), None);
}
