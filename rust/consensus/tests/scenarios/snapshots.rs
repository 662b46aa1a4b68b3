//! Log compaction, and snapshot transfer to followers.

use synced_consensus::RaftConfig;
use synced_protocol::{
    id::{GroupId, LogIndex},
    time::Micros,
};

use crate::cluster::{GROUP, TestCluster, server};

const KEPT: usize = 256 * 1024;

fn compacting(seed: u64) -> TestCluster {
    TestCluster::with(5, seed, &[GROUP], |config: &mut RaftConfig| {
        config.log_bytes_kept_max = KEPT
    })
}

fn load(cluster: &mut TestCluster, entries: u32) {
    for _ in 0..entries {
        if let Some(leader) = cluster.leader() {
            let _ = cluster.propose(leader, GROUP, vec![1; 8_000]);
        }
        cluster.run(Micros(500));
    }
}

#[test]
fn logs_are_compacted_in_memory_and_on_disk() {
    let mut cluster = compacting(60);
    cluster.elect();
    load(&mut cluster, 500);
    cluster.converge(Micros::from_millis(100));
    for id in cluster.alive() {
        let status = cluster.status(id);
        assert!(status.log_bytes <= 2 * KEPT, "{}", status.log_bytes);
        assert!(status.snapshot > LogIndex(400), "{}", status.snapshot);
        let on_disk = cluster.machine(id).disk.stored(GROUP).unwrap();
        assert!(on_disk.entries.len() * 8_000 <= 2 * KEPT);
    }
}

#[test]
fn a_quiet_group_takes_a_snapshot_when_other_groups_fill_the_log() {
    const QUIET: GroupId = GroupId(1);
    let mut cluster = TestCluster::with(5, 65, &[GROUP, QUIET], |config: &mut RaftConfig| {
        config.log_bytes_kept_max = KEPT
    });
    cluster.elect();
    cluster.run_ms(100);
    let leader = cluster.leader_of(QUIET).unwrap();
    let index = cluster
        .propose(leader, QUIET, "all that it writes")
        .unwrap();
    load(&mut cluster, 100);
    assert!(cluster.status_of(leader, QUIET).snapshot < index);
    load(&mut cluster, 300);
    for id in cluster.alive() {
        assert_eq!(cluster.status_of(id, QUIET).snapshot, index);
    }
}

#[test]
fn a_follower_behind_the_compacted_log_catches_up_by_snapshot_under_load() {
    let mut cluster = compacting(61);
    let leader = cluster.elect();
    load(&mut cluster, 20);
    cluster.kill(server(5));
    load(&mut cluster, 600);
    cluster.start(server(5));
    let missing = cluster.status(leader).last.0 - cluster.status(server(5)).last.0;
    let before = cluster.status(leader).committed;
    while cluster.status(server(5)).committed < before {
        load(&mut cluster, 1);
    }
    let during = cluster.status(leader).committed.0 - before.0;
    assert!(missing > 250 && during > 5, "{missing} {during}");
    cluster.converge(Micros::from_millis(100));
    assert_eq!(cluster.status(server(5)).counters.snapshots_received, 1);
    // The leader counts a snapshot at its next tick.
    cluster.run_ms(1);
    assert_eq!(cluster.status(leader).counters.snapshots_sent, 1);
    assert_eq!(cluster.state(server(5)), cluster.state(leader));
}

#[test]
fn a_follower_that_lags_a_little_needs_no_snapshot() {
    let mut cluster = compacting(62);
    let leader = cluster.elect();
    load(&mut cluster, 20);
    let taken = cluster.status(leader).snapshot;
    while cluster.status(leader).snapshot == taken {
        cluster.kill(server(5));
        load(&mut cluster, 10);
        cluster.start(server(5));
    }
    cluster.converge(Micros::from_millis(100));
    assert_eq!(cluster.status(server(5)).counters.snapshots_received, 0);
}

#[test]
fn a_snapshot_transfer_resumes_after_a_reconnect() {
    let mut cluster = compacting(63);
    let leader = cluster.elect();
    cluster.kill(server(5));
    load(&mut cluster, 400);
    cluster.start(server(5));
    let is_sending = |cluster: &TestCluster| {
        let peers = cluster.status(leader).peers;
        peers.iter().any(|peer| peer.in_snapshot)
    };
    cluster.run_until(Micros::from_millis(10), is_sending);
    // Without load the snapshot stays the same.
    cluster.run(Micros(2_000));
    assert!(is_sending(&cluster));
    cluster.shared().sent.clear();
    for (one, other) in [(leader, server(5)), (server(5), leader)] {
        cluster.act(one, |c, now| c.peer_down(now, other));
        cluster.act(one, |c, now| c.peer_up(now, other));
    }
    cluster.converge(Micros::from_millis(200));
    assert_eq!(cluster.state(server(5)), cluster.state(leader));
    let parts = cluster.state(leader).parts().len() as u64;
    assert!(
        parts > 40 && cluster.shared().sent["bulk"] < parts,
        "{:?} of {parts}",
        cluster.shared().sent
    );
}

#[test]
fn a_snapshot_transfer_survives_lost_chunks() {
    let mut cluster = compacting(64);
    let leader = cluster.elect();
    cluster.kill(server(5));
    load(&mut cluster, 200);
    cluster.start(server(5));
    cluster.shared().loses_frames = true;
    cluster.network().conditions_mut().loss_ppm = 50_000;
    cluster.run_until(Micros::from_secs(10), |c| {
        c.status(server(5)).counters.snapshots_received > 0
    });
    cluster.network().conditions_mut().loss_ppm = 0;
    cluster.converge(Micros::from_secs(1));
    assert_eq!(
        cluster.state(server(5)),
        cluster.state(cluster.leader().unwrap_or(leader))
    );
}

#[test]
fn a_new_leader_restarts_an_interrupted_snapshot_transfer() {
    let mut cluster = compacting(65);
    let leader = cluster.elect();
    cluster.kill(server(5));
    load(&mut cluster, 300);
    cluster.start(server(5));
    cluster.run(Micros(1_500));
    cluster.kill(leader);
    cluster.run_until(Micros::from_millis(50), |c| {
        c.leader().is_some_and(|id| id != leader)
    });
    cluster.converge(Micros::from_millis(500));
    assert_eq!(
        cluster.state(server(5)),
        cluster.state(cluster.leader().unwrap())
    );
}

#[test]
fn a_held_offer_is_installed_from_given_parts_unless_its_leader_was_replaced() {
    for is_replaced in [false, true] {
        let (mut cluster, late) = (compacting(68), server(5));
        let leader = cluster.elect();
        cluster.kill(late);
        load(&mut cluster, 200);
        cluster.start(late);
        cluster.act(late, |c, _| c.report_offers(GROUP));
        cluster.run_ms(250);
        let offered = cluster
            .act(leader, |c, _| c.offered_snapshot(GROUP, late).cloned())
            .unwrap();
        if is_replaced {
            cluster.kill(leader);
            cluster.run_ms(100);
        }
        cluster.act(late, |c, _| {
            c.answer_offer(GROUP, (leader, offered.index), Some(offered.parts.clone()))
        });
        let status = cluster.status(late);
        assert_eq!(status.snapshot == offered.index, !is_replaced);
        assert_eq!(status.counters.snapshots_received, 0);
    }
}

#[test]
fn a_distrusted_state_is_neither_led_with_nor_sent_until_its_snapshot_is_replaced() {
    let (mut cluster, late) = (compacting(69), server(5));
    let wrong = cluster.elect();
    cluster.kill(late);
    load(&mut cluster, 200);
    cluster.act(wrong, |c, _| c.distrust_state(GROUP));
    cluster.run_ms(50);
    let leader = cluster.leader().unwrap();
    assert_ne!(leader, wrong);

    // The new snapshot is refused, so the old one stays.
    cluster.shared().has_oversized_snapshots = true;
    cluster.act(wrong, |c, _| c.trust_state(GROUP));
    cluster
        .act(leader, |c, _| c.transfer(GROUP, Some(wrong)))
        .unwrap();
    cluster.run_ms(50);
    cluster.start(late);
    cluster.run_ms(100);
    assert_eq!(cluster.leader(), Some(wrong));
    assert_eq!(cluster.status(late).counters.snapshots_received, 0);

    cluster.shared().has_oversized_snapshots = false;
    cluster.act(wrong, |c, _| c.trust_state(GROUP));
    cluster.converge(Micros::from_millis(500));
    assert_eq!(cluster.status(late).counters.snapshots_received, 1);
}

#[test]
fn snapshots_that_are_too_large_are_rejected_and_counted() {
    let mut cluster = TestCluster::new(1, 66);
    let leader = cluster.elect();
    let refused = |cluster: &TestCluster| cluster.status(leader).counters.snapshots_refused;
    cluster.shared().has_oversized_snapshots = true;
    load(&mut cluster, 1_200);
    assert!(refused(&cluster) > 0);
    assert_eq!(cluster.status(leader).snapshot, LogIndex(1));
}

#[test]
fn at_most_eight_snapshot_chunks_are_in_flight() {
    let mut cluster = compacting(67);
    let leader = cluster.elect();
    cluster.kill(server(5));
    load(&mut cluster, 400);
    cluster.start(server(5));
    cluster.run_until(Micros::from_millis(50), |c| {
        c.status(leader).peers.iter().any(|peer| peer.in_snapshot)
    });
    cluster.set_delay_us([2_000, 2_000]);
    cluster.run(Micros(2_500));
    cluster.shared().bulk_bytes = 0;
    // Less than a round trip, so nothing sent meanwhile is acknowledged.
    cluster.run(Micros(3_900));
    let bytes = cluster.shared().bulk_bytes;
    assert!(bytes > 0 && bytes <= 9 * 65 * 1024, "{bytes}");
    cluster.set_delay_us([100, 300]);
    cluster.converge(Micros::from_secs(1));
}
