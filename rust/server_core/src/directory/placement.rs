//! The directory leader's decisions: which servers vote in the directory, and which hold each room.

use std::{cell::LazyCell, collections::BTreeMap};

use synced_consensus::TargetMembers;
use synced_protocol::{
    id::{GroupId, ServerId},
    time::Micros,
};

use super::{
    change::DirectoryChange,
    record::{RoomRecord, ServerRecord},
    state::DirectoryState,
};
use crate::{
    cluster::{Cluster, config::DIRECTORY_VOTERS},
    config::RoomsConfig,
};

/// The number of rooms that move at the same time.
const MOVES_MAX: usize = 16;
/// After this time, a move no longer counts against [`MOVES_MAX`]. Its room may lack a quorum.
const MOVE_TIME_MAX: Micros = Micros::from_secs(5);
/// Rooms are moved until the servers of a region differ by at most this fraction of their load.
const IMBALANCE_DIVISOR: u32 = 8;

/// A server's fitness for holding replicas. The variants are ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fitness {
    Available,
    /// The server keeps its replicas, but gets no new ones.
    Interrupted,
    /// The server is drained or has been down for long. It keeps only the replicas that no other
    /// server can take.
    Unwanted,
}

/// The state of placement, which lasts for one term of the directory's leader.
#[derive(Debug, Default)]
pub(super) struct Placement {
    down_since: BTreeMap<ServerId, Micros>,
    /// The start times of the moves in progress.
    moves: BTreeMap<GroupId, Micros>,
    /// The members that are not leaving.
    servers: BTreeMap<ServerId, Fitness>,
}

impl Placement {
    pub(super) fn is_moving_rooms(&self) -> bool {
        !self.moves.is_empty()
    }

    /// Returns the next changes to the directory, and starts changes of its members.
    pub(super) fn plan(
        &mut self,
        now: Micros,
        state: &DirectoryState,
        cluster: &mut Cluster,
        config: &RoomsConfig,
    ) -> Vec<DirectoryChange> {
        let outdated = outdated_servers(state, cluster);
        if !outdated.is_empty() {
            return vec![DirectoryChange::SetServers(outdated)];
        }
        self.assess(now, state, cluster, config);
        let mut changes = self.plan_members(now, state, cluster, config);
        self.moves.retain(|id, since| {
            now < *since + MOVE_TIME_MAX && state.room(*id).is_some_and(|room| !room.has_arrived())
        });
        let repairs = state
            .rooms_from(GroupId::DEFAULT_ROOM)
            .filter_map(|room| Some((room.id, self.repair(room, state, config)?)));
        let mut moves: Vec<_> = repairs
            .take(MOVES_MAX.saturating_sub(self.moves.len()))
            .collect();
        if moves.is_empty() && self.moves.len() < MOVES_MAX {
            moves.extend(self.balance(state));
        }
        for (room, target) in moves {
            self.moves.insert(room, now);
            changes.push(DirectoryChange::Place {
                room,
                target,
                is_pinned: false,
            });
        }
        changes
    }

    fn assess(
        &mut self,
        now: Micros,
        state: &DirectoryState,
        cluster: &Cluster,
        config: &RoomsConfig,
    ) {
        self.down_since.retain(|server, _| !cluster.is_up(*server));
        self.servers.clear();
        for (server, record) in state
            .servers()
            .filter(|(id, _)| cluster.directory().contains(*id))
        {
            if !cluster.is_up(server) {
                self.down_since.entry(server).or_insert(now);
            }
            if record.is_leaving {
                continue;
            }
            let fitness = if self.is_lost(server, now, config) || cluster.is_drained(server) {
                Fitness::Unwanted
            } else if cluster.is_up(server) {
                Fitness::Available
            } else {
                Fitness::Interrupted
            };
            self.servers.insert(server, fitness);
        }
    }

    fn is_lost(&self, server: ServerId, now: Micros, config: &RoomsConfig) -> bool {
        self.down_since
            .get(&server)
            .is_some_and(|since| now >= *since + config.replace_after)
    }

    /// Makes the directory's Raft group follow the list of servers. A leaving server stays until
    /// its rooms have moved, because the members determine who is connected. That also holds while
    /// it is briefly down, because a room may have no quorum without it.
    fn plan_members(
        &self,
        now: Micros,
        state: &DirectoryState,
        cluster: &mut Cluster,
        config: &RoomsConfig,
    ) -> Vec<DirectoryChange> {
        let is_lost = |server| self.is_lost(server, now, config);
        let is_needed = |server| {
            let holds = |room: &RoomRecord| {
                room.target.contains(&server)
                    || cluster.directory().contains(server)
                        && !is_lost(server)
                        && room.may_be_on(server, is_lost)
            };
            state.rooms_from(GroupId::DEFAULT_ROOM).any(holds)
        };
        let (staying, leaving): (Vec<_>, Vec<_>) = state
            .servers()
            .partition(|(id, server)| !server.is_leaving || is_needed(*id));
        let directory = cluster.directory();
        let current: Vec<_> = directory.voters().collect();
        let voters = self.choose(&current, DIRECTORY_VOTERS, &[], |server, chosen| {
            state.count_beside(server, chosen)
        });
        let learners: Vec<_> = staying
            .iter()
            .map(|(id, _)| *id)
            .filter(|id| !voters.contains(id))
            .collect();
        let addresses: Vec<_> = staying
            .iter()
            .map(|(_, server)| server.address.clone())
            .collect();
        let gone = leaving
            .iter()
            .filter(|(id, _)| directory.is_stable() && !directory.contains(*id));
        let changes = gone
            .map(|(id, _)| DirectoryChange::ForgetServer(*id))
            .collect();
        if !voters.is_empty()
            && (!directory.has_voters(&voters) || directory.addresses() != addresses)
        {
            cluster.change_members(
                GroupId::DIRECTORY,
                TargetMembers {
                    voters,
                    learners,
                    addresses,
                },
            );
        }
        changes
    }

    /// Returns a new target for a room that has too few, too many or unfit servers.
    fn repair(
        &self,
        room: &RoomRecord,
        state: &DirectoryState,
        config: &RoomsConfig,
    ) -> Option<Vec<ServerId>> {
        let settings = room.settings.as_deref();
        let replicas = room.replicas(config);
        let is_fit = |server: &ServerId| {
            self.servers
                .get(server)
                .is_some_and(|fitness| *fitness < Fitness::Unwanted)
        };
        let is_complete = room.target.len() == replicas.min(self.servers.len());
        if room.target.is_empty()
            || is_complete && room.damaged.is_empty() && room.target.iter().all(is_fit)
        {
            return None;
        }
        // Without an intact copy, there is nothing to repair the room from.
        if room.members().all(|member| room.damaged.contains(&member)) {
            return None;
        }
        let region = settings.map_or("", |settings| &settings.info.region);
        let neighbors = LazyCell::new(|| {
            let local = self.servers.keys().filter(|server| is_fit(server));
            let local = local.filter(|server| state.is_in_region(**server, region));
            let ring = state.ring(local.copied());
            let leader = room.target.iter().find(|server| is_fit(server));
            leader.map_or_else(Vec::new, |leader| ring.team(*leader).collect())
        });
        let cost = |server, chosen: &[ServerId]| {
            (
                !state.is_in_region(server, region),
                state.count_beside(server, chosen),
                neighbors.iter().position(|neighbor| *neighbor == server),
                state.load(server).replicas,
            )
        };
        let target = self.choose(&room.target, replicas, &room.damaged, cost);
        (!target.is_empty() && target != room.target).then_some(target)
    }

    /// Returns up to `count` servers. Current servers keep their positions where possible, and the
    /// available servers with the lowest cost fill the gaps. `cost` also gets the servers so far.
    fn choose<C: Ord>(
        &self,
        current: &[ServerId],
        count: usize,
        excluded: &[ServerId],
        cost: impl Fn(ServerId, &[ServerId]) -> C,
    ) -> Vec<ServerId> {
        let rank = |server: ServerId, fitness, chosen: &[ServerId]| match (
            current.iter().position(|holder| *holder == server),
            fitness,
        ) {
            (Some(position), Fitness::Unwanted) => Some((2, position, None)),
            (Some(position), _) => Some((0, position, None)),
            (None, Fitness::Available) => Some((1, 0, Some(cost(server, chosen)))),
            (None, _) => None,
        };
        let mut chosen = Vec::new();
        while chosen.len() < count
            && let Some((_, server)) = (self.servers.iter())
                .filter(|(server, _)| !excluded.contains(server) && !chosen.contains(*server))
                .filter_map(|(&server, &fitness)| Some((rank(server, fitness, &chosen)?, server)))
                .min()
        {
            chosen.push(server);
        }
        let mut added = chosen
            .iter()
            .copied()
            .filter(|server| !current.contains(server));
        let mut target: Vec<_> = current
            .iter()
            .filter_map(|server| {
                chosen
                    .contains(server)
                    .then_some(*server)
                    .or_else(|| added.next())
            })
            .collect();
        target.extend(added);
        target
    }

    /// Returns one move that evens out the replicas or the leaders of a region.
    fn balance(&self, state: &DirectoryState) -> Option<(GroupId, Vec<ServerId>)> {
        let mut regions = BTreeMap::<_, Vec<_>>::new();
        for (id, server) in state
            .servers()
            .filter(|(id, _)| self.servers.get(id) == Some(&Fitness::Available))
        {
            regions.entry(&server.region).or_default().push(id);
        }
        regions.values().find_map(|servers| {
            let replicas = Imbalance::of(servers, |server| state.load(server).replicas);
            let leaders = Imbalance::of(servers, |server| state.load(server).leaders);
            replicas
                .and_then(|imbalance| {
                    imbalance
                        .move_room(state, servers)
                        .or_else(|| imbalance.move_replica(state))
                })
                .or_else(|| leaders?.move_leader(state, servers))
        })
    }
}

/// The most and the least loaded server of a region.
#[derive(Debug, Clone, Copy)]
struct Imbalance {
    from: ServerId,
    to: ServerId,
    difference: u32,
}

impl Imbalance {
    /// Returns `None` if the servers are even enough.
    fn of(servers: &[ServerId], load: impl Fn(ServerId) -> u32) -> Option<Self> {
        let from = *servers.iter().max_by_key(|server| load(**server))?;
        let to = *servers.iter().min_by_key(|server| load(**server))?;
        let difference = load(from) - load(to);
        (difference > (load(from) / IMBALANCE_DIVISOR).max(2)).then_some(Self {
            from,
            to,
            difference,
        })
    }

    /// Moves a room to the neighbors of the least loaded server, if they have less load than its
    /// present servers. Unlike the move of one replica, this pairs no distant servers.
    fn move_room(
        self,
        state: &DirectoryState,
        region: &[ServerId],
    ) -> Option<(GroupId, Vec<ServerId>)> {
        let team: Vec<_> = state.ring(region.iter().copied()).team(self.to).collect();
        let load = |servers: &[ServerId]| -> u64 {
            let loads = servers.iter().map(|server| state.load(*server).replicas);
            loads.map(u64::from).sum()
        };
        self.find_move(state, |room| {
            let target = team.get(..room.target.len())?;
            let added = target
                .iter()
                .filter(|server| !room.target.contains(server))
                .count();
            let margin = 2 * u64::from(room.weight()) * added as u64;
            let is_better = room.target.contains(&self.from)
                && !target.contains(&self.from)
                && room.target.iter().all(|server| region.contains(server))
                && load(target) + margin < load(&room.target);
            is_better.then(|| target.to_vec())
        })
    }

    /// Moves one replica, unless its room would then depend more on one machine.
    fn move_replica(self, state: &DirectoryState) -> Option<(GroupId, Vec<ServerId>)> {
        let Self { from, to, .. } = self;
        self.find_move(state, |room| {
            let position = room.target.iter().position(|server| *server == from);
            let position = position.filter(|_| !room.target.contains(&to))?;
            let mut target = room.target.clone();
            target[position] = to;
            let is_spread =
                state.count_beside(to, &target) <= state.count_beside(from, &room.target);
            is_spread.then_some(target)
        })
    }

    /// Passes a room to its follower with the fewest leaders. The least loaded server may be too
    /// far away to share a room.
    fn move_leader(
        self,
        state: &DirectoryState,
        region: &[ServerId],
    ) -> Option<(GroupId, Vec<ServerId>)> {
        let leaders = |server| state.load(server).leaders;
        self.find_move(state, |room| {
            let followers = (1..room.target.len()).filter(|index| {
                room.target[0] == self.from && region.contains(&room.target[*index])
            });
            let position = followers
                .min_by_key(|index| leaders(room.target[*index]))
                .filter(|index| {
                    leaders(room.target[*index]) + 2 * room.weight() < leaders(self.from)
                })?;
            let mut target = room.target.clone();
            target.swap(0, position);
            Some(target)
        })
    }

    /// Returns a room whose move is worthwhile, and the target that `retarget` gives it. Rooms with
    /// players are preferred, because they are the actual work.
    fn find_move(
        self,
        state: &DirectoryState,
        retarget: impl Fn(&RoomRecord) -> Option<Vec<ServerId>>,
    ) -> Option<(GroupId, Vec<ServerId>)> {
        [true, false].into_iter().find_map(|is_in_play| {
            let mut rooms = state.rooms_from(GroupId::FIRST_ROOM).filter(|room| {
                (room.status.players > 0) == is_in_play
                    && 2 * room.weight() < self.difference
                    && !room.is_pinned
                    && room.damaged.is_empty()
                    && room.has_arrived()
            });
            rooms.find_map(|room| Some((room.id, retarget(room)?)))
        })
    }
}

/// Returns the records of the members that are not listed yet, or whose region has changed.
fn outdated_servers(state: &DirectoryState, cluster: &Cluster) -> Vec<ServerRecord> {
    let records = cluster
        .directory()
        .addresses()
        .iter()
        .filter_map(|address| {
            let (listed, region) = (
                state.server(address.peer.server),
                cluster.region_of(address.peer.server),
            );
            match listed {
                None => Some(ServerRecord {
                    address: address.clone(),
                    region: region.unwrap_or_default(),
                    is_leaving: false,
                }),
                Some(listed) => Some(ServerRecord {
                    region: region.filter(|region| *region != listed.region)?,
                    ..listed.clone()
                }),
            }
        });
    records.collect()
}
