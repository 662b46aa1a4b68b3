//! Failover time: how long a cluster has no leader.

use synced_consensus::{ProposeError, QUORUM_SILENCE_TICKS, RaftRole, TICK};
use synced_protocol::{id::ServerId, time::Micros};

use crate::cluster::{GROUP, TestCluster};

/// Measured durations in microseconds.
struct Durations(Vec<u64>);

impl Durations {
    fn print(&mut self, what: &str) {
        self.0.sort_unstable();
        let mean = self.0.iter().sum::<u64>() / self.0.len() as u64;
        println!(
            "{what}: mean {mean} us, p99 {} us, max {} us",
            self.p99(),
            self.0[self.0.len() - 1]
        );
    }

    fn p99(&self) -> u64 {
        self.0[self.0.len() * 99 / 100]
    }
}

/// Proposes 2 KiB every 2 ms.
fn load(cluster: &mut TestCluster, span: Micros) {
    let end = cluster.now() + span;
    while cluster.now() < end {
        if let Some(leader) = cluster.leader() {
            match cluster.propose(leader, GROUP, vec![7; 2048]) {
                Ok(_) | Err(ProposeError::NotLeader { .. }) => {}
                Err(error) => panic!("{error}"),
            }
        }
        let span = Micros(2_000).min(end.since(cluster.now()));
        cluster.run(span);
    }
}

/// Runs until a server other than `before` is the leader and has committed its first entry. Returns
/// the elapsed time.
fn until_another_leads(cluster: &mut TestCluster, before: ServerId) -> u64 {
    let limit = Micros::from_millis(200);
    cluster
        .run_until(limit, |cluster| {
            cluster.leader().is_some_and(|leader| leader != before)
        })
        .0
}

#[test]
fn a_killed_leader_is_replaced_within_8_ms_in_99_of_100_cases() {
    let mut durations = Durations(Vec::new());
    let mut cluster = TestCluster::new(5, 600);
    cluster.elect();
    for _ in 0..600 {
        // Wait until the most recently started server grants votes again.
        let span = Micros(cluster.random.between([70_000, 90_000]));
        load(&mut cluster, span);
        let leader = cluster.leader().unwrap();
        cluster.kill(leader);
        durations.0.push(until_another_leads(&mut cluster, leader));
        let span = Micros(cluster.random.below(20_001));
        load(&mut cluster, span);
        cluster.start(leader);
        cluster.converge(Micros::from_millis(500));
    }
    durations.print("600 kills under load, to the first commit of another leader");
    assert!(durations.p99() <= 8_000);
}

#[test]
fn recovery_from_a_partition_takes_15_ms_in_99_of_100_cases() {
    let (mut minority, mut majority) = (Durations(Vec::new()), Durations(Vec::new()));
    let mut cluster = TestCluster::new(5, 300);
    cluster.elect();
    for _ in 0..300 {
        load(&mut cluster, Micros(20_000));
        let leader = cluster.leader().unwrap();
        minority.0.push(leader_rejoins(&mut cluster, leader));
        cluster.converge(Micros::from_millis(500));
        load(&mut cluster, Micros(20_000));
        majority.0.push(recover_from_full_partition(&mut cluster));
        cluster.converge(Micros::from_millis(500));
    }
    minority.print(
        "300 healed partitions, to the old minority following again with all that was committed",
    );
    majority.print("300 healed partitions of which no part had a quorum, to the first commit");
    assert!(minority.p99() <= 15_000);
    assert!(majority.p99() <= 15_000);
}

/// Isolates the leader and one follower until well after a new leader is elected, then heals the
/// partition.
fn leader_rejoins(cluster: &mut TestCluster, leader: ServerId) -> u64 {
    let others: Vec<ServerId> = cluster
        .alive()
        .into_iter()
        .filter(|id| *id != leader)
        .collect();
    let second = *cluster.random.choose(&others).unwrap();
    for one in [leader, second] {
        cluster
            .network()
            .isolate(one, others.iter().copied().filter(|id| *id != second));
    }
    until_another_leads(cluster, leader);
    let span = Micros(cluster.random.below(100_001));
    load(cluster, span);
    cluster.network().heal();
    let healed_at = cluster.status(cluster.leader().unwrap()).committed;
    let rejoined = |cluster: &TestCluster, id| {
        let status = cluster.status(id);
        status.leader == cluster.leader() && status.applied >= healed_at
    };
    cluster
        .run_until(Micros::from_millis(500), |c| {
            rejoined(c, leader) && rejoined(c, second)
        })
        .0
}

/// Isolates every server for a while, then heals the partition.
fn recover_from_full_partition(cluster: &mut TestCluster) -> u64 {
    let all = cluster.alive();
    for id in &all {
        cluster.network().isolate(*id, all.iter().copied());
    }
    let term = cluster.status(all[0]).term;
    let span = Micros(cluster.random.between([30_000, 300_000]));
    cluster.run(span);
    cluster.network().heal();
    cluster
        .run_until(Micros::from_millis(500), |c| {
            c.leader().is_some_and(|id| c.status(id).term > term)
        })
        .0
}

#[test]
fn a_leader_that_receives_nothing_from_a_quorum_steps_down() {
    let mut durations = Durations(Vec::new());
    for seed in 0..100 {
        let mut cluster = TestCluster::new(5, 7_000 + seed);
        let leader = cluster.elect();
        let span = Micros(cluster.random.between([10_000, 12_000]));
        cluster.run(span);
        cut_inward(&mut cluster, leader);
        durations.0.push(until_another_leads(&mut cluster, leader));
        assert_eq!(cluster.status(leader).counters.leaderships_lost, 1);
        cluster.network().heal();
        cluster.converge(Micros::from_millis(100));
    }
    durations.print("100 leaders that cannot receive, to the first commit of another leader");
    let silence = u64::from(QUORUM_SILENCE_TICKS) * TICK.0;
    assert!(durations.p99() <= silence + 8_000);
}

fn cut_inward(cluster: &mut TestCluster, leader: ServerId) {
    for other in cluster.alive() {
        cluster.network().block((other, leader));
    }
}

#[test]
fn a_leader_whose_messages_are_lost_is_replaced_like_a_dead_one() {
    let mut durations = Durations(Vec::new());
    for seed in 0..100 {
        let mut cluster = TestCluster::new(5, 8_000 + seed);
        let leader = cluster.elect();
        let span = Micros(cluster.random.between([10_000, 12_000]));
        cluster.run(span);
        for other in cluster.alive() {
            cluster.network().block((leader, other));
        }
        durations.0.push(until_another_leads(&mut cluster, leader));
        cluster.run_ms(2);
        assert_ne!(
            cluster.status(leader).role,
            RaftRole::Leader,
            "the old leader follows the new leader"
        );
    }
    durations.print("100 leaders that cannot send, to the first commit of another leader");
    assert!(durations.p99() <= 8_000);
}
