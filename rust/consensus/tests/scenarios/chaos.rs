//! Injects random faults from many seeds. Afterward, the cluster must recover with all committed
//! entries.

use synced_consensus::{Pace, RaftConfig, ReplicaStatus, TargetMembers};
use synced_protocol::{
    id::{GroupId, ReplicaId, ServerId},
    store::Durability,
    time::Micros,
};

use crate::cluster::{GROUP, TestCluster, addresses, server};

/// The number of seeds per test. The environment variable `SYNCED_SEEDS` overrides it.
const SEEDS: u64 = 40;
/// Faults per run.
const FAULTS: u32 = 60;

const OTHER: GroupId = GroupId(7);

fn seeds(from: u64) -> std::ops::Range<u64> {
    let result = std::env::var("SYNCED_SEEDS")
        .ok()
        .and_then(|seeds| seeds.parse().ok());
    from..from + result.unwrap_or(SEEDS)
}

fn chaotic(seed: u64, groups: &[GroupId], durability: Durability) -> TestCluster {
    let set = |config: &mut RaftConfig| {
        config.durability = durability;
        config.log_bytes_kept_max = 64 * 1024;
    };
    let mut cluster = TestCluster::with(5, seed, groups, set);
    cluster.network().conditions_mut().loss_ppm = 50_000;
    cluster.network().conditions_mut().duplication_ppm = 50_000;
    cluster.shared().loses_frames = seed.is_multiple_of(2);
    cluster.set_delay_us([50, if seed.is_multiple_of(3) { 5_000 } else { 400 }]);
    for id in 1..=5 {
        let drift_ppm = i64::try_from(cluster.random.below(10_001)).unwrap() - 5_000;
        let ahead = Micros(cluster.random.below(1_000_001));
        // Clocks do not jump while a server runs.
        cluster.kill(server(id));
        cluster.set_clock(server(id), ahead, drift_ppm);
        cluster.start(server(id));
    }
    cluster
}

fn propose_somewhere(cluster: &mut TestCluster, groups: &[GroupId]) {
    let group = *cluster.random.choose(groups).unwrap();
    let size = usize::try_from(cluster.random.between([1, 3_000])).unwrap();
    // Also propose to deposed leaders, whose entries must be discarded.
    for id in cluster.alive() {
        let data = vec![cluster.random.next_u64().to_le_bytes()[0]; size];
        let _ = cluster.propose(id, group, data);
    }
}

fn inject_fault(cluster: &mut TestCluster) {
    let all: Vec<ServerId> = cluster.server_ids();
    let [one, other] = [(); 2].map(|()| *cluster.random.choose(&all).unwrap());
    let alive = cluster.is_alive(one);
    match cluster.random.below(13) {
        0 | 1 if alive && cluster.alive().len() > 2 => cluster.kill(one),
        0..=3 if !alive => cluster.start(one),
        4 => cluster.network().block((one, other)),
        5 => cluster.network().isolate(one, all),
        6 | 7 => cluster.network().heal(),
        8 => {
            let span = Micros(cluster.random.between([1_000, 60_000]));
            let until = cluster.now() + span;
            cluster.pause(one, until);
        }
        9 if alive => {
            let group = *cluster.random.choose(&cluster.groups).unwrap();
            let _ = cluster.act(one, |consensus, _| consensus.transfer(group, None));
        }
        12 if alive => {
            for group in cluster
                .groups
                .clone()
                .into_iter()
                .filter(|group| *group != GROUP)
            {
                cluster.unload(one, group);
            }
        }
        10 | 11 => change_paces(cluster),
        _ => {}
    }
}

/// Gives each replica a random pace, so that leaders and followers often disagree.
fn change_paces(cluster: &mut TestCluster) {
    let paces = [
        Pace::Fast,
        Pace::Fast,
        Pace::Active,
        Pace::Idle,
        Pace::Dormant,
    ];
    for (id, group) in replicas(cluster) {
        let pace = *cluster.random.choose(&paces).unwrap();
        cluster.act(id, |consensus, now| consensus.set_pace(group, now, pace));
    }
}

fn hurry_all(cluster: &mut TestCluster) {
    for (id, group) in replicas(cluster) {
        cluster.act(id, |consensus, now| {
            consensus.load_group(group);
            consensus.set_pace(group, now, Pace::Fast)
        });
    }
}

fn replicas(cluster: &TestCluster) -> Vec<(ServerId, GroupId)> {
    let groups = |id| cluster.groups.iter().map(move |group| (id, *group));
    cluster.alive().into_iter().flat_map(groups).collect()
}

fn repair(cluster: &mut TestCluster) {
    cluster.network().heal();
    cluster.network().conditions_mut().loss_ppm = 0;
    cluster.network().conditions_mut().duplication_ppm = 0;
    cluster.shared().loses_frames = false;
    cluster.set_delay_us([100, 300]);
    for id in cluster.server_ids() {
        if !cluster.is_alive(id) {
            cluster.start(id);
        }
    }
    hurry_all(cluster);
}

fn run_faults(seed: u64, groups: &[GroupId], durability: Durability) {
    println!("seed {seed}");
    let mut cluster = chaotic(seed, groups, durability);
    for _ in 0..FAULTS {
        inject_fault(&mut cluster);
        for _ in 0..cluster.random.between([1, 8]) {
            propose_somewhere(&mut cluster, groups);
            let span = Micros(cluster.random.between([100, 4_000]));
            cluster.run(span);
        }
    }
    repair(&mut cluster);
    cluster.run_ms(100);
    cluster.elect();
    let index = cluster.commit("at last");
    cluster.converge(Micros::from_secs(2));
    for id in cluster.alive() {
        assert_eq!(cluster.state(id).entries[&index.0], "at last");
        assert_eq!(cluster.status(id).failure, None);
    }
    for &group in groups {
        let is_quiescent = |c: &TestCluster, id| c.server(id).consensus().is_quiescent(group);
        cluster.run_until(Micros::from_secs(2), |c| {
            c.alive().into_iter().all(|id| is_quiescent(c, id))
        });
        let leader = cluster.leader_of(group).unwrap();
        let index = cluster.propose(leader, group, "finally").unwrap();
        cluster.run_until(Micros::from_secs(1), |c| {
            c.running()
                .all(|(_, server, _)| server.state(group).last() == index)
        });
    }
}

#[test]
fn committed_entries_survive_random_faults() {
    for seed in seeds(0) {
        run_faults(seed, &[GROUP], Durability::Memory);
    }
}

#[test]
fn committed_entries_survive_power_failures_with_slow_disks() {
    for seed in seeds(1 << 32) {
        run_faults(seed, &[GROUP], Durability::Disk);
    }
}

#[test]
fn groups_that_share_pings_survive_random_faults() {
    let groups: Vec<GroupId> = (0..6).map(GroupId).collect();
    for seed in seeds(2 << 32).step_by(2) {
        run_faults(seed + seed / 2 % 2, &groups, Durability::Memory);
    }
}

/// Servers join, leave and lose their stores one at a time, while the network fails.
fn run_membership_faults(seed: u64) {
    println!("seed {seed}");
    let mut cluster = TestCluster::with(5, seed, &[GROUP], |c| c.log_bytes_kept_max = 64 * 1024);
    for id in [6, 7] {
        cluster.add(server(id), 1, |c| c.log_bytes_kept_max = 64 * 1024);
        cluster.start(server(id));
    }
    cluster.network().conditions_mut().loss_ppm = 30_000;
    cluster.shared().loses_frames = seed.is_multiple_of(2);
    let mut incarnation = 1;
    for _ in 0..FAULTS {
        change(&mut cluster, &mut incarnation);
        for _ in 0..cluster.random.between([1, 20]) {
            propose_somewhere(&mut cluster, &[GROUP]);
            let span = Micros(cluster.random.between([100, 4_000]));
            cluster.run(span);
        }
    }
    repair(&mut cluster);
    cluster.elect();
    all_seven(&mut cluster);
}

fn change(cluster: &mut TestCluster, incarnation: &mut u32) {
    let all: Vec<ServerId> = cluster.server_ids();
    let [one, other] = [(); 2].map(|()| *cluster.random.choose(&all).unwrap());
    match cluster.random.below(8) {
        0 | 1 => {
            let odd = usize::try_from(cluster.random.between([1, 3])).unwrap() * 2 + 1;
            let first = cluster.random.between([1, 7]);
            let servers =
                (0..odd as u64).map(|n| server(u16::try_from((first + n - 1) % 7 + 1).unwrap()));
            change_members(cluster, &servers.collect::<Vec<_>>());
        }
        // Only one server at a time may lose its store, because a quorum with in-memory durability
        // tolerates no more.
        2 if all_voters_are_current(cluster) => {
            *incarnation += 1;
            cluster.kill_and_lose_store(one, *incarnation);
            cluster.start(one);
        }
        3 => {
            cluster.kill(one);
            cluster.start(one);
        }
        4 => cluster.network().block((one, other)),
        _ => cluster.network().heal(),
    }
}

fn change_members(cluster: &mut TestCluster, servers: &[ServerId]) {
    if let Some(leader) = cluster.leader() {
        let target = TargetMembers::of_voters(addresses(servers));
        let _ = cluster.act(leader, |c, _| c.change_members(GROUP, target));
    }
}

/// Whether every voter is its server's latest incarnation and has the whole log.
fn all_voters_are_current(cluster: &TestCluster) -> bool {
    let Some(leader) = cluster.leader() else {
        return false;
    };
    let status = cluster.status(leader);
    let latest = |voter: &ReplicaId| cluster.configs[&voter.server()].replica == *voter;
    let has_all = |peer: &ReplicaStatus| !peer.voter || peer.matched == status.last;
    status.leader == Some(leader)
        && status.members.outgoing.is_empty()
        && status.members.voters.len() >= 3
        && status.members.voters.iter().all(latest)
        && status.peers.iter().all(has_all)
}

fn all_seven(cluster: &mut TestCluster) {
    let all: Vec<ServerId> = cluster.server_ids();
    let settled = |cluster: &TestCluster| {
        cluster.leader().is_some_and(|leader| {
            let members = cluster.status(leader).members;
            members.voters.len() == 7 && members.outgoing.is_empty() && members.learners.is_empty()
        })
    };
    for _ in 0..100 {
        if settled(cluster) {
            break;
        }
        change_members(cluster, &all);
        cluster.run_ms(30);
    }
    assert!(settled(cluster), "{}", cluster.describe());
    let index = cluster.commit("at last");
    cluster.converge(Micros::from_secs(2));
    for id in cluster.alive() {
        assert_eq!(cluster.state(id).entries[&index.0], "at last");
    }
}

#[test]
fn committed_entries_survive_membership_changes_and_lost_stores() {
    for seed in seeds(3 << 32) {
        run_membership_faults(seed);
    }
}

#[test]
fn the_same_seed_reproduces_the_same_run() {
    let transcript = |seed| {
        let mut cluster = chaotic(seed, &[GROUP, OTHER], Durability::Disk);
        for _ in 0..20 {
            inject_fault(&mut cluster);
            propose_somewhere(&mut cluster, &[GROUP, OTHER]);
            cluster.run_ms(5);
        }
        cluster.shared().transcript
    };
    assert_eq!(transcript(9), transcript(9));
    assert_ne!(transcript(9), transcript(10));
}
