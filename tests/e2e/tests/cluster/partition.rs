//! Network partitions, with each server on a separate emulated host.

use std::{
    net::{Ipv4Addr, SocketAddrV4},
    thread,
    time::{Duration, Instant},
};

use synced_harness::{
    Outcome,
    bot::Bot,
    cluster::SyncedCluster,
    folder,
    lan::{HERE, IcmpForger, Lan, LanCluster},
    workload::{Workload, counters::Counters},
};

use crate::{GAME, WRITES, assert_same_worlds, options, start_workload};

const ALL: [u8; 5] = [1, 2, 3, 4, 5];
/// The packet loss among the remaining servers.
const LOSS_PERCENT: u8 = 20;
/// Long enough for an incorrect confirmation or join to appear.
const OBSERVED: Duration = Duration::from_secs(1);

/// Five servers on separate hosts. The workload's players run outside the emulated network.
struct PartitionedCluster {
    cluster: SyncedCluster,
    lan: Lan,
    workload: Workload<Counters>,
    leader: u8,
}

impl PartitionedCluster {
    fn begin(test: &str) -> Outcome<Self> {
        let folder = folder::fresh(&format!("cluster-{test}"))?;
        let LanCluster { mut cluster, lan } = LanCluster::start(&folder, options())?;
        let workload = start_workload(&cluster)?;
        workload.wait_for_more(WRITES)?;
        Ok(Self {
            leader: host(cluster.leader()?),
            cluster,
            lan,
            workload,
        })
    }

    /// All servers except the first leader.
    fn others(&self) -> Vec<u8> {
        all_but(&[self.leader])
    }

    /// Waits until one of these servers is the leader and returns its term.
    fn wait_for_leader(&mut self, some: &[u8]) -> Outcome<u64> {
        self.cluster
            .until("another server is the leader", |status| {
                let leader = status.leader?;
                let term = status.view_of(leader).map(|view| view.term);
                term.filter(|_| some.contains(&host(leader)))
            })
    }

    /// Heals the network, waits for the old leader to rejoin, and checks that no server lost a
    /// confirmed write.
    fn end(mut self, since: u64) -> Outcome {
        self.lan.heal()?;
        let before = u16::from(self.leader);
        self.cluster
            .until("the old leader has rejoined", |status| {
                SyncedCluster::takes_part(status, before, since).then_some(())
            })?;
        self.same_worlds()
    }

    /// Checks the players' history, and that all servers have the same world.
    fn same_worlds(self) -> Outcome {
        self.workload.wait_for_more(WRITES)?;
        self.workload.end()?;
        assert_same_worlds(self.cluster)
    }
}

fn host(server: u16) -> u8 {
    u8::try_from(server).unwrap()
}

fn all_but(some: &[u8]) -> Vec<u8> {
    ALL.into_iter().filter(|one| !some.contains(one)).collect()
}

/// Applies a fault between the leader and the other servers. Asserts that a new leader is elected
/// and the players make progress.
fn assert_leader_is_replaced(
    test: &str,
    fault: impl Fn(&mut Lan, u8, &[u8]) -> Outcome,
) -> Outcome {
    let mut partitioned = PartitionedCluster::begin(test)?;
    let others = partitioned.others();
    fault(&mut partitioned.lan, partitioned.leader, &others)?;
    let since = partitioned.wait_for_leader(&others)?;
    partitioned.workload.wait_for_more(WRITES)?;
    partitioned.end(since)
}

#[test]
fn a_flood_of_forged_icmp_errors_causes_no_election_and_moves_no_player() -> Outcome {
    let folder = folder::fresh("cluster-forged-icmp")?;
    // With long ticks, a busy machine causes no election either.
    let options = options().set("cluster_tick_us", 100_000);
    let LanCluster { mut cluster, lan } = LanCluster::start(&folder, options)?;
    let workload = start_workload(&cluster)?;
    workload.wait_for_more(WRITES)?;
    let leadership = |cluster: &mut SyncedCluster| {
        cluster.until("there is a leader", |status| {
            Some((status.leader?, status.view_of(status.leader?)?.term))
        })
    };
    let (before, forger) = (leadership(&mut cluster)?, IcmpForger::new()?);
    let at_port = |port| ALL.map(|host| SocketAddrV4::new(lan.address(host), port));
    let peers = at_port(cluster.peer_address(1)?.port());
    let players = IcmpForger::own_ports()?.into_iter();
    let players = players.map(|port| SocketAddrV4::new(Ipv4Addr::LOCALHOST, port));
    let mut victims = Vec::from_iter(players.map(|player| (player, at_port(LanCluster::PORT))));
    assert!(victims.len() >= 2, "each player has a socket");
    victims.extend(peers.map(|peer| (peer, peers)));
    let (began, mut guess) = (Instant::now(), 0_u8);
    while began.elapsed() < 2 * OBSERVED {
        guess = guess.wrapping_add(1);
        for (victim, servers) in &victims {
            for closed in servers {
                forger.port_unreachable(*victim, *closed, guess)?;
            }
        }
    }
    workload.wait_for_more(WRITES)?;
    assert_eq!(leadership(&mut cluster)?, before);
    let history = workload.end()?;
    assert_eq!((history.server_changes(), history.reconnects()), (0, 0));
    assert_same_worlds(cluster)
}

#[test]
fn a_leader_reachable_only_by_players_is_replaced() -> Outcome {
    assert_leader_is_replaced("leader-cut-off", |lan, leader, others| {
        lan.partition(&[&[leader], others])
    })
}

#[test]
fn an_unreachable_leader_is_replaced() -> Outcome {
    assert_leader_is_replaced("leader-gone", |lan, leader, others| {
        lan.partition(&[&[leader], &[others, &[HERE]].concat()])
    })
}

#[test]
fn a_leader_that_receives_nothing_from_servers_is_replaced() -> Outcome {
    assert_leader_is_replaced("leader-deaf", |lan, leader, others| {
        lan.cut(others, &[leader])
    })
}

#[test]
fn a_leader_whose_messages_reach_no_server_is_replaced() -> Outcome {
    assert_leader_is_replaced("leader-mute", |lan, leader, others| {
        lan.cut(&[leader], others)
    })
}

#[test]
fn three_of_five_servers_make_progress_despite_packet_loss() -> Outcome {
    let mut partitioned = PartitionedCluster::begin("minority-and-loss")?;
    let minority = [partitioned.leader, partitioned.others()[0]];
    let majority = all_but(&minority);
    partitioned.lan.partition(&[&minority, &majority])?;
    partitioned.lan.drop_packets(&majority, LOSS_PERCENT)?;
    let since = partitioned.wait_for_leader(&majority)?;
    partitioned.workload.wait_for_more(WRITES)?;
    partitioned.end(since)
}

#[test]
fn without_a_majority_nothing_is_confirmed_and_nobody_can_join() -> Outcome {
    let mut partitioned = PartitionedCluster::begin("no-majority")?;
    partitioned.lan.partition(&[&[1, 2], &[3, 4], &[5]])?;
    partitioned
        .cluster
        .until("no leader", |status| status.leader.is_none().then_some(()))?;
    let confirmed = partitioned.workload.confirmed();
    // A joining player receives a snapshot, which could be stale without a majority.
    let newcomer = thread::spawn({
        let url = partitioned.cluster.url().to_owned();
        move || Bot::join(&url, Bot::config(GAME.0, GAME.1, "newcomer"))
    });
    thread::sleep(OBSERVED);
    assert_eq!(
        partitioned.workload.confirmed(),
        confirmed,
        "confirmed without a majority"
    );
    assert!(
        !newcomer.is_finished(),
        "a player joined without a majority"
    );
    partitioned.lan.heal()?;
    newcomer.join().unwrap()?.leave()?;
    partitioned.same_worlds()
}
