//! Decides which subtrees are split, moved and merged: load-based splitting and rebalancing, as CockroachDB has them for its ranges.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use synced_protocol::{
    id::ServerId,
    shard::{SplitReason, Subtree},
    time::Micros,
};

use super::{config::SHARD_QUIET_MIN, shard_map::ShardMap};
use crate::node_path;

/// A subtree is worth splitting off if it has one in so many of the changes that make a log hot. With half of that it is idle.
const SPLIT_SHARE_MIN: u64 = 16;

/// What the leader knows of the servers.
#[derive(Debug)]
pub(super) struct Candidates {
    pub(super) leader: ServerId,
    /// All voters.
    pub(super) members: BTreeSet<ServerId>,
    /// Those that can be given subtrees.
    pub(super) available: BTreeSet<ServerId>,
}

/// Changes a second, and the number of subtrees, of each server.
type ServerLoads = BTreeMap<ServerId, (u64, usize)>;

/// The load of the world's parts, and what follows from it.
#[derive(Debug)]
pub(super) struct Balancer {
    /// Above so many changes a second a log is hot.
    split_above: u64,
    /// Changes a second, by the paths of nodes.
    rates: Vec<(String, u64)>,
    /// Since when subtrees that were split off for their load have little.
    idle_since: BTreeMap<String, Micros>,
}

impl Balancer {
    pub(super) const fn new(split_above: u32) -> Self {
        Self {
            split_above: split_above as u64,
            rates: Vec::new(),
            idle_since: BTreeMap::new(),
        }
    }

    /// The nodes at these paths have so many changes a second now.
    pub(super) fn set_rates(&mut self, rates: Vec<(String, u64)>) {
        self.rates = rates;
    }

    /// Changes a second by subtree; with an empty path, those outside of all.
    pub(super) fn subtree_rates<'a>(&self, map: &'a ShardMap) -> BTreeMap<&'a str, u64> {
        let mut rates = BTreeMap::new();
        for (path, rate) in &self.rates {
            let subtree = map.containing(path).map_or("", |it| &it.path);
            *rates.entry(subtree).or_default() += rate;
        }
        rates
    }

    /// The server for one more subtree.
    pub(super) fn choose_server(&self, map: &ShardMap, servers: &Candidates) -> Option<ServerId> {
        fewest_subtrees(&self.loads(map, servers))
    }

    /// The map as it should be. `rooms` are the paths of the nodes that ask for a shard.
    pub(super) fn plan(
        &mut self,
        now: Micros,
        map: &ShardMap,
        rooms: &BTreeSet<String>,
        servers: &Candidates,
    ) -> ShardMap {
        let mut map = self.without_unneeded(now, map, rooms);
        self.place(&mut map, rooms, servers);
        let total: u64 = self.rates.iter().map(|(_, rate)| rate).sum();
        // Between the two nothing moves, so that they do not undo each other.
        let moved = if 2 * total > self.split_above {
            self.relieve_hottest(&map, servers)
        } else {
            self.even_out(&map, servers)
        };
        if let Some(subtree) = moved {
            map.assign(subtree);
        }
        map
    }

    fn without_unneeded(
        &mut self,
        now: Micros,
        map: &ShardMap,
        rooms: &BTreeSet<String>,
    ) -> ShardMap {
        let rates = self.subtree_rates(map);
        let idle_before = std::mem::take(&mut self.idle_since);
        let is_busy = |rate: &u64| 2 * SPLIT_SHARE_MIN * rate >= self.split_above;
        let needed = map.iter().filter(|subtree| match subtree.reason {
            SplitReason::Scene => rooms.contains(&subtree.path),
            SplitReason::Load if rooms.contains(&subtree.path) => false,
            SplitReason::Load if !rates.get(subtree.path.as_str()).is_some_and(is_busy) => {
                let since = idle_before.get(&subtree.path).copied().unwrap_or(now);
                self.idle_since.insert(subtree.path.clone(), since);
                now.since(since) < SHARD_QUIET_MIN
            }
            SplitReason::Load | SplitReason::Operator | SplitReason::Pinned => true,
        });
        needed.cloned().collect()
    }

    /// Finds servers for new rooms, and for subtrees whose server cannot have them any more.
    fn place(&self, map: &mut ShardMap, rooms: &BTreeSet<String>, servers: &Candidates) {
        let orphaned = map.iter().filter_map(|it| match it.reason {
            SplitReason::Pinned if servers.members.contains(&it.server) => None,
            SplitReason::Pinned => Some((&it.path, SplitReason::Operator)),
            _ if servers.available.contains(&it.server) => None,
            reason => Some((&it.path, reason)),
        });
        let new = rooms.iter().filter(|path| map.get(path).is_none());
        let unplaced = orphaned.chain(new.map(|path| (path, SplitReason::Scene)));
        let unplaced: Vec<_> = unplaced.map(|(path, why)| (path.clone(), why)).collect();
        let mut loads = self.loads(map, servers);
        for (path, reason) in unplaced {
            if let Some(server) = fewest_subtrees(&loads) {
                loads.entry(server).or_default().1 += 1;
                map.assign(Subtree {
                    path,
                    server,
                    reason,
                });
            }
        }
    }

    /// Gives the coolest server the part of a hot log that comes nearest to half of their difference.
    fn relieve_hottest(&self, map: &ShardMap, servers: &Candidates) -> Option<Subtree> {
        let loads = self.loads(map, servers);
        let (&server, &(least, _)) = loads.iter().min_by_key(|(_, load)| **load)?;
        let mut logs: BTreeMap<ServerId, u64> = BTreeMap::new();
        let mut parts: BTreeMap<(ServerId, &str), u64> = BTreeMap::new();
        for (path, rate) in &self.rates {
            let subtree = map.containing(path);
            let writer = subtree.map_or(servers.leader, |it| it.server);
            *logs.entry(writer).or_default() += rate;
            let may_move = |part: &&str| {
                subtree.is_none_or(|it| match it.reason {
                    SplitReason::Load => part.len() >= it.path.len(),
                    SplitReason::Scene | SplitReason::Operator => *part == it.path,
                    SplitReason::Pinned => false,
                })
            };
            for part in node_path::ancestors(path).filter(may_move) {
                *parts.entry((writer, part)).or_default() += rate;
            }
        }
        let useful = parts.into_iter().filter_map(|((writer, path), rate)| {
            let (load, gap) = (logs[&writer], logs[&writer].saturating_sub(least));
            let pays = SPLIT_SHARE_MIN * rate >= self.split_above && 4 * rate <= 3 * gap;
            (load > self.split_above && pays).then_some((
                Reverse(load),
                gap.abs_diff(2 * rate),
                path,
            ))
        });
        let (_, _, path) = useful.min()?;
        let reason = map.get(path).map_or(SplitReason::Load, |it| it.reason);
        Some(Subtree {
            path: path.to_owned(),
            server,
            reason,
        })
    }

    /// Moves a subtree from a server that has at least two more than another.
    fn even_out(&self, map: &ShardMap, servers: &Candidates) -> Option<Subtree> {
        let loads = self.loads(map, servers);
        let server = fewest_subtrees(&loads)?;
        let count = |server| loads.get(&server).map_or(0, |(_, count)| *count);
        let movable = map.iter().filter(|it| it.reason != SplitReason::Pinned);
        let subtree = movable.max_by_key(|it| count(it.server))?;
        (count(subtree.server) >= count(server) + 2).then(|| Subtree {
            server,
            ..subtree.clone()
        })
    }

    fn loads(&self, map: &ShardMap, servers: &Candidates) -> ServerLoads {
        let rates = self.subtree_rates(map);
        let mut loads: ServerLoads = servers.available.iter().map(|it| (*it, (0, 0))).collect();
        for subtree in map.iter() {
            if let Some((rate, count)) = loads.get_mut(&subtree.server) {
                *rate += rates.get(subtree.path.as_str()).unwrap_or(&0);
                *count += 1;
            }
        }
        loads
    }
}

fn fewest_subtrees(loads: &ServerLoads) -> Option<ServerId> {
    let fewest = loads.iter().min_by_key(|(_, (rate, count))| (count, rate));
    fewest.map(|(server, _)| *server)
}
