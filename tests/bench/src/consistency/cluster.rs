//! Five servers and their players in virtual time, and the trials that run on them.

use std::net::Ipv4Addr;

use synced_consensus::RaftConfig;
use synced_harness::{Failure, Outcome};
use synced_protocol::{
    id::{ReplicaId, ServerId},
    sketch::Epsilon,
    time::Micros,
};
use synced_server_core::{ClusterConfig, Server, ServerConfig};
use synced_testbed::{EventLoop, NetworkConditions, Purpose, Random, Timeouts, initial_group};

use super::player::{Player, WRITERS, game};

const SERVERS: u16 = 5;
/// One direction between a player and a server.
pub(crate) const PLAYER_LINK: NetworkConditions = NetworkConditions {
    loss_ppm: 20_000,
    delay: Micros::from_millis(20),
    delay_mean: Micros::from_millis(5),
    ..NetworkConditions::CALM
};
/// The idle timeouts are those of the transport.
const TIMEOUTS: Timeouts = Timeouts {
    idle: Micros::from_secs(3),
    connect: Micros::from_secs(5),
};
const PEER_TIMEOUT: Micros = Micros::from_millis(200);
/// The mean time between two writes in the room.
pub(crate) const WRITE_INTERVAL: Micros = Micros::from_millis(20);
/// The load runs for this long before a partition, and again after it.
pub(crate) const MARGIN: Micros = Micros::from_secs(1);
/// Longer than the idle timeout, and shorter than the grace period.
pub(crate) const PARTITION: Micros = Micros::from_secs(4);
/// A write that has not arrived this long after the load has ended counts as lost.
pub(crate) const PATIENCE: Micros = Micros::from_secs(15);
const POLL_INTERVAL: Micros = Micros::from_millis(250);
const JOIN_INTERVAL: Micros = Micros::from_millis(2);

/// Where the servers are.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Layout {
    pub(crate) name: &'static str,
    /// One direction between two servers.
    pub(crate) link: NetworkConditions,
    pub(crate) tick: Micros,
}

pub(crate) const LAYOUTS: [Layout; 2] = [
    Layout {
        name: "one data center",
        link: NetworkConditions {
            loss_ppm: 1_000,
            delay: Micros(200),
            delay_mean: Micros(50),
            ..NetworkConditions::CALM
        },
        tick: Micros::from_millis(1),
    },
    Layout {
        name: "five regions",
        link: NetworkConditions {
            loss_ppm: 1_000,
            delay: Micros::from_millis(14),
            delay_mean: Micros::from_millis(1),
            ..NetworkConditions::CALM
        },
        tick: Micros::from_millis(20),
    },
];

/// How the writers take turns. The room has the same rate of writes in either case.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Load {
    pub(crate) name: &'static str,
    pub(crate) writes_per_turn: usize,
}

/// The live path depends on the load, because the next value of a stream makes up for a lost one.
pub(crate) const LOADS: [Load; 2] = [
    Load {
        name: "sparse",
        writes_per_turn: 1,
    },
    Load {
        name: "streams",
        writes_per_turn: 25,
    },
];

/// What is cut off during a trial.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cut {
    Nothing,
    /// The leader and one follower, together with their players.
    Site,
    /// The leader and one follower. Players still reach all servers.
    Servers,
    /// The last tenth of the players. The load ends with the partition, so that there is a final
    /// state to converge to.
    Players,
}

/// One write on its way to one replica.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Delivery {
    /// The time of the write since the start of the trial.
    pub(crate) written: Micros,
    /// For a lost write, the time for which it was awaited.
    pub(crate) latency: Micros,
    pub(crate) is_superseded: bool,
    pub(crate) is_lost: bool,
    /// Whether the writer or the replica was cut off.
    pub(crate) is_cut_off: bool,
}

/// How long a player who was cut off took to have all final values, in milliseconds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Recovery {
    pub(crate) since_healing: f64,
    pub(crate) since_connecting: f64,
}

pub(crate) struct Trial {
    pub(crate) cut: Cut,
    /// By path.
    pub(crate) deliveries: [Vec<Delivery>; 2],
    /// One for each player who was cut off.
    pub(crate) recoveries: Vec<Recovery>,
    /// The replicas whose confirmed state differed from the leader's in the end.
    pub(crate) diverged: usize,
    pub(crate) patches: u64,
    pub(crate) snapshots: u64,
}

pub(crate) struct Cluster {
    network: EventLoop<Server, Player>,
    random: Random,
    load: Load,
    /// The number of writes of each writer so far.
    writes: [usize; WRITERS],
}

pub(crate) fn milliseconds(time: Micros) -> f64 {
    time.0 as f64 / 1e3
}

pub(crate) const fn round_trip(link: NetworkConditions) -> Micros {
    Micros(2 * (link.delay.0 + link.delay_mean.0))
}

/// About the probe timeout of QUIC, and the mean that the simulator's fault plans use.
const fn retransmission(link: NetworkConditions) -> Micros {
    Micros(2 * round_trip(link).0)
}

impl Cluster {
    /// Returns a cluster whose players have all joined. With `sketches`, the servers use that
    /// epsilon, and keep too few commits to resume a player from its cursor.
    pub(crate) fn start(
        seed: u64,
        replicas: usize,
        (layout, load): (Layout, Load),
        sketches: Option<Epsilon>,
    ) -> Outcome<Self> {
        let mut network = EventLoop::new(seed, layout.link, TIMEOUTS);
        network
            .network()
            .set_retransmission(retransmission(layout.link));
        *network.client_conditions_mut() = PLAYER_LINK;
        network.set_client_retransmission(retransmission(PLAYER_LINK));
        let mut config = ServerConfig {
            players_max: 2 * replicas as u32,
            ..ServerConfig::new(game())
        };
        if let Some(epsilon) = sketches {
            (config.epsilon, config.limits.resume_frames_max) = (epsilon, 16);
        }
        let groups = vec![initial_group(SERVERS)];
        for _ in 0..SERVERS {
            network.add_server(groups.clone());
        }
        for id in network.server_ids() {
            let raft = RaftConfig {
                tick: layout.tick,
                ..RaftConfig::new(ReplicaId::new(id, 0))
            };
            // With the same secret, each server accepts the resume tokens of the others.
            let server = Server::clustered(
                config.clone(),
                ClusterConfig::new("consistency", raft),
                groups.clone(),
                [7; 32],
                network.local(id),
            )
            .map_err(|error| Failure::new(format!("cannot start server {}: {error}", id.0)))?;
            network.start_with(id, |_, _| server);
        }
        network.run(Micros::from_secs(2));
        let mut random = Random::new(seed, Purpose::Players);
        for index in 0..replicas as u32 {
            // Players of one network would share its quotas.
            network.add_client(
                Player::new(random.next_u64()),
                Ipv4Addr::from(0x0a00_0001 + (index << 8)),
                Micros::ZERO,
            );
            network.run(JOIN_INTERVAL);
        }
        network.run(Micros::from_secs(2));
        for writer in 0..WRITERS {
            network.act_as_client(writer, |player, now| player.spawn(now, writer));
        }
        network.run(MARGIN);
        let cluster = Self {
            network,
            random,
            load,
            writes: [0; WRITERS],
        };
        match cluster.diverged()? {
            0 => Ok(cluster),
            count => Err(Failure::new(format!(
                "{count} of {replicas} players lack the world before the first trial"
            ))),
        }
    }

    /// Runs the load before, during and after a partition, and waits for the writes to arrive.
    pub(crate) fn trial(&mut self, cut: Cut) -> Outcome<Trial> {
        let (start, counted_before) = (self.network.now(), self.counters());
        let mut writes = Vec::new();
        self.play(MARGIN, &mut writes);
        let is_cut_off = self.separate(cut)?;
        self.play(PARTITION, &mut writes);
        self.network.end_partitions();
        let healed = self.network.now();
        if cut != Cut::Players {
            self.play(MARGIN, &mut writes);
        }
        let deadline = self.network.now() + PATIENCE;
        while self.network.now() < deadline && !(self.has_delivered_all() && self.diverged()? == 0)
        {
            self.network.run(POLL_INTERVAL);
        }

        let (end, mut deliveries, mut recoveries) =
            (self.network.now(), [Vec::new(), Vec::new()], Vec::new());
        for (replica, player) in self.network.clients().enumerate() {
            let mut complete = healed;
            for &(writer, write, at) in writes.iter().filter(|(writer, ..)| *writer != replica) {
                for (path, deliveries) in deliveries.iter_mut().enumerate() {
                    let arrival = player.arrival(writer, path, write);
                    let arrived = arrival.map_or(end, |arrival| arrival.at);
                    complete = complete.max(arrived);
                    deliveries.push(Delivery {
                        written: at.since(start),
                        latency: arrived.since(at),
                        is_superseded: arrival.is_some_and(|arrival| arrival.is_superseded),
                        is_lost: arrival.is_none(),
                        is_cut_off: is_cut_off[writer] || is_cut_off[replica],
                    });
                }
            }
            if is_cut_off[replica] {
                let connected = player.first_connection_after(healed).unwrap_or(healed);
                recoveries.push(Recovery {
                    since_healing: milliseconds(complete.since(healed)),
                    since_connecting: milliseconds(complete.since(connected)),
                });
            }
        }
        let counted = self.counters();
        Ok(Trial {
            cut,
            deliveries,
            recoveries,
            diverged: self.diverged()?,
            patches: counted[0] - counted_before[0],
            snapshots: counted[1] - counted_before[1],
        })
    }

    /// Makes the writers write in turn, at random times. Records each writer, write and time.
    fn play(&mut self, span: Micros, writes: &mut Vec<(usize, usize, Micros)>) {
        let slot = WRITE_INTERVAL.0;
        for _ in 0..span.0 / slot {
            let writer = self.writes.iter().sum::<usize>() / self.load.writes_per_turn % WRITERS;
            let (wait, write) = (self.random.below(slot), self.writes[writer]);
            self.network.run(Micros(wait));
            self.network
                .act_as_client(writer, |player, now| player.write(now, writer, write));
            writes.push((writer, write, self.network.now()));
            self.writes[writer] += 1;
            self.network.run(Micros(slot - wait));
        }
    }

    /// Starts a partition. Returns for each player whether it is cut off from the majority.
    fn separate(&mut self, cut: Cut) -> Outcome<Vec<bool>> {
        let (leader, all) = (self.leader()?, self.network.server_ids());
        let minority = [leader, ServerId(leader.0 % SERVERS + 1)];
        let majority: Vec<_> = all
            .iter()
            .copied()
            .filter(|id| !minority.contains(id))
            .collect();
        if matches!(cut, Cut::Site | Cut::Servers) {
            self.network.separate_servers(&minority, PEER_TIMEOUT);
        }
        let replicas = self.network.clients().len();
        Ok((0..replicas)
            .map(|replica| {
                let (blocked, is_cut_off): (&[_], _) = match cut {
                    Cut::Site if minority.contains(&self.network.client(replica).server()) => {
                        (&majority, true)
                    }
                    Cut::Site => (&minority, false),
                    Cut::Players if replica >= replicas - replicas / 10 => (&all, true),
                    _ => (&[], false),
                };
                self.network.separate_client(replica, blocked);
                is_cut_off
            })
            .collect())
    }

    fn leader(&self) -> Outcome<ServerId> {
        let leader = self
            .network
            .running()
            .find(|(_, server, now)| server.leads(*now));
        leader
            .map(|(id, ..)| id)
            .ok_or_else(|| Failure::new("the cluster has no leader, although no server is cut off"))
    }

    fn diverged(&self) -> Outcome<usize> {
        let digest = self.network.server(self.leader()?).world().digest();
        Ok(self
            .network
            .clients()
            .filter(|player| player.digest() != Some(digest))
            .count())
    }

    fn has_delivered_all(&self) -> bool {
        self.network.clients().enumerate().all(|(replica, player)| {
            let mut others = (0..WRITERS).filter(|writer| *writer != replica);
            others.all(|writer| {
                (0..2).all(|path| {
                    player
                        .arrival(writer, path, self.writes[writer] - 1)
                        .is_some()
                })
            })
        })
    }

    /// Returns the number of patches and of snapshots that all servers have sent.
    fn counters(&self) -> [u64; 2] {
        let all = self
            .network
            .running()
            .map(|(_, server, _)| server.stats().counters);
        all.fold([0, 0], |sum, counters| {
            [
                sum[0] + counters.reconciliations,
                sum[1] + counters.snapshots_sent,
            ]
        })
    }
}
