//! The directory leader's decisions: which servers vote in the directory, and which hold each room.

use std::collections::BTreeMap;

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
        let is_needed = |server| {
            let holds = |room: &RoomRecord| {
                room.target.contains(&server)
                    || cluster.directory().contains(server)
                        && !self.is_lost(server, now, config)
                        && room.involves(server)
            };
            state.rooms_from(GroupId::DEFAULT_ROOM).any(holds)
        };
        let (staying, leaving): (Vec<_>, Vec<_>) = state
            .servers()
            .partition(|(id, server)| !server.is_leaving || is_needed(*id));
        let directory = cluster.directory();
        let current: Vec<_> = directory.voters().collect();
        let voters = self.choose(&current, DIRECTORY_VOTERS, &[], |server| server.0);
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
        let is_fit = |server| {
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
        let cost = |server| {
            (
                !state.is_in_region(server, region),
                state.load(server).replicas,
            )
        };
        let target = self.choose(&room.target, replicas, &room.damaged, cost);
        (!target.is_empty() && target != room.target).then_some(target)
    }

    /// Returns up to `count` servers. Current servers keep their positions where possible, and the
    /// available servers with the lowest cost fill the gaps.
    fn choose<C: Ord>(
        &self,
        current: &[ServerId],
        count: usize,
        excluded: &[ServerId],
        cost: impl Fn(ServerId) -> C,
    ) -> Vec<ServerId> {
        let rank = |server: ServerId, fitness| match (
            current.iter().position(|it| *it == server),
            fitness,
        ) {
            (Some(position), Fitness::Unwanted) => Some((2, position)),
            (Some(position), _) => Some((0, position)),
            (None, Fitness::Available) => Some((1, 0)),
            (None, _) => None,
        };
        let candidates = self
            .servers
            .iter()
            .filter(|(server, _)| !excluded.contains(server));
        let mut ranked: Vec<_> = candidates
            .filter_map(|(&server, &fitness)| Some((rank(server, fitness)?, cost(server), server)))
            .collect();
        ranked.sort();
        let chosen: Vec<_> = ranked
            .into_iter()
            .take(count)
            .map(|(.., server)| server)
            .collect();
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
            let replicas = find_move(
                state,
                servers,
                |server| state.load(server).replicas,
                |room, from, to| {
                    let replace = |server: &ServerId| if *server == from { to } else { *server };
                    (room.target.contains(&from) && !room.target.contains(&to))
                        .then(|| room.target.iter().map(replace).collect())
                },
            );
            replicas.or_else(|| {
                find_move(
                    state,
                    servers,
                    |server| state.load(server).leaders,
                    |room, from, to| {
                        let position = room
                            .target
                            .iter()
                            .position(|server| *server == to)
                            .filter(|_| room.target[0] == from)?;
                        let mut target = room.target.clone();
                        target.swap(0, position);
                        Some(target)
                    },
                )
            })
        })
    }
}

/// Returns a room whose move from the most to the least loaded server is worthwhile, and the target
/// that `retarget` gives it. Rooms with players are preferred, because they are the actual work.
fn find_move(
    state: &DirectoryState,
    servers: &[ServerId],
    load: impl Fn(ServerId) -> u32,
    retarget: impl Fn(&RoomRecord, ServerId, ServerId) -> Option<Vec<ServerId>>,
) -> Option<(GroupId, Vec<ServerId>)> {
    let from = *servers.iter().max_by_key(|server| load(**server))?;
    let to = *servers.iter().min_by_key(|server| load(**server))?;
    let difference = load(from) - load(to);
    if difference <= (load(from) / IMBALANCE_DIVISOR).max(2) {
        return None;
    }
    [true, false].into_iter().find_map(|is_in_play| {
        let rooms = state.rooms_from(GroupId::FIRST_ROOM).filter(|room| {
            (room.status.players > 0) == is_in_play
                && 2 * room.weight() < difference
                && !room.is_pinned
                && room.damaged.is_empty()
                && room.has_arrived()
        });
        rooms
            .into_iter()
            .find_map(|room| Some((room.id, retarget(room, from, to)?)))
    })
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
