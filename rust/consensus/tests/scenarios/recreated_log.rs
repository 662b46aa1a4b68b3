//! Disaster recovery: all servers continue with the log of one survivor.

use synced_consensus::{INDEX_GAP, RaftConfig, RecreatedLog, TERM_GAP};
use synced_protocol::{
    id::{LogIndex, ReplicaId, ServerId},
    store::{EntryKind, Members, StoredGroup},
    time::Micros,
};
use synced_testbed::SimulatedDisk;

use crate::{
    cluster::{GROUP, TestCluster, addresses, server},
    server::AppliedEntries,
};

const INCARNATION: u32 = 1_700_000_000;

fn with_a_short_log(config: &mut RaftConfig) {
    config.log_bytes_kept_max = 600;
}

/// A cluster that has committed 40 entries and was stopped.
fn stopped_cluster(seed: u64, set: impl Fn(&mut RaftConfig)) -> TestCluster {
    let mut cluster = TestCluster::with(5, seed, &[GROUP], set);
    cluster.elect();
    for number in 0..40_u8 {
        cluster.commit(vec![number]);
    }
    cluster.run_ms(50);
    for id in cluster.alive() {
        cluster.kill(id);
    }
    cluster.run_ms(300);
    cluster
}

fn stored(cluster: &TestCluster, id: ServerId) -> StoredGroup {
    cluster.machine(id).disk.stored(GROUP).unwrap()
}

/// The store that all servers start with, recreated from one server's former store.
fn recreated(cluster: &TestCluster, from: ServerId) -> StoredGroup {
    let former = stored(cluster, from);
    let mut state = AppliedEntries::from_parts(&former.snapshot.parts);
    let changes = former
        .entries
        .iter()
        .filter(|entry| entry.kind == EntryKind::Normal && !entry.data.is_empty());
    state
        .entries
        .extend(changes.map(|entry| (entry.index.0, entry.data.clone())));
    let voters = (1..=5).map(|id| ReplicaId::new(server(id), INCARNATION));
    let members = Members {
        voters: voters.collect(),
        addresses: addresses(&cluster.server_ids()),
        ..Members::default()
    };
    RecreatedLog::after(former.last(), members).into_group(GROUP, state.parts())
}

fn store_on(cluster: &mut TestCluster, ids: impl IntoIterator<Item = u16>, stored: &StoredGroup) {
    for id in ids.into_iter().map(server) {
        cluster.configs.get_mut(&id).unwrap().replica = ReplicaId::new(id, INCARNATION);
        cluster.machine_mut(id).disk = SimulatedDisk::new(vec![stored.clone()]);
    }
}

fn start(cluster: &mut TestCluster, ids: impl IntoIterator<Item = u16>) {
    ids.into_iter().for_each(|id| cluster.start(server(id)));
}

/// Returns the committed data, ignoring its indexes.
fn contents(state: &AppliedEntries) -> Vec<u8> {
    state.entries.values().map(|data| data[0]).collect()
}

#[test]
fn new_replicas_continue_with_all_entries_of_the_survivor() {
    for (seed, set) in [
        (70, (|_| {}) as fn(&mut RaftConfig)),
        (71, with_a_short_log),
    ] {
        let mut cluster = stopped_cluster(seed, set);
        let recreated = recreated(&cluster, server(4));

        store_on(&mut cluster, 1..=5, &recreated);
        start(&mut cluster, 1..=5);
        cluster.elect();
        let index = cluster.commit(vec![40]);
        assert!(index > LogIndex(INDEX_GAP));
        cluster.converge(Micros::from_millis(200));
        for id in cluster.alive() {
            assert_eq!(contents(cluster.state(id)), (0..=40).collect::<Vec<u8>>());
            assert!(cluster.status(id).term.0 > TERM_GAP);
        }
    }
}

#[test]
fn a_former_replica_is_ignored_until_its_store_is_wiped() {
    let mut cluster = stopped_cluster(73, |_| {});
    let recreated = recreated(&cluster, server(1));
    store_on(&mut cluster, 1..=4, &recreated);
    start(&mut cluster, 1..=4);
    let leader = cluster.elect();
    let term = cluster.status(leader).term;
    start(&mut cluster, [5]);
    for number in 40..60_u8 {
        cluster.commit(vec![number]);
        cluster.run_ms(20);
    }
    assert_eq!(
        (cluster.leader(), cluster.status(leader).term),
        (Some(leader), term)
    );
    assert!(cluster.status(server(5)).last < LogIndex(INDEX_GAP));
    cluster.kill_and_lose_store(server(5), INCARNATION + 60);
    start(&mut cluster, [5]);
    let new = ReplicaId::new(server(5), INCARNATION + 60);
    cluster.run_until(Micros::from_secs(2), |cluster| {
        let members = cluster.status(leader).members;
        members.voters.contains(&new) && members.outgoing.is_empty()
    });
    cluster.converge(Micros::from_millis(200));
    assert_eq!(
        contents(cluster.state(server(5))),
        (0..60).collect::<Vec<u8>>()
    );
}

#[test]
fn a_quorum_of_former_replicas_does_not_affect_new_ones() {
    let mut cluster = stopped_cluster(74, |_| {});
    let recreated = recreated(&cluster, server(4));
    store_on(&mut cluster, 4..=5, &recreated);
    start(&mut cluster, 1..=5);
    cluster.elect();
    for number in 40..60_u8 {
        cluster.commit(vec![number]);
        cluster.run_ms(20);
    }
    for id in [4, 5].map(server) {
        let status = cluster.status(id);
        assert_eq!(status.last, recreated.snapshot.index);
        assert_eq!(stored(&cluster, id).entries, recreated.entries);
        assert_eq!(status.failure, None);
    }
    let voters = cluster.status(server(1)).members.voters;
    assert!(
        voters.iter().all(|voter| voter.incarnation() == 0),
        "{voters:?}"
    );
}
