//! The leader keeps the [shard map](super::shard_map): it writes what the [balancer](super::balancer) and the operator want into the log.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{NodeId, ServerId},
    limits::MAX_NAME_BYTES,
    shard::{ShardChange, SplitReason, Subtree, WriterState},
    time::Micros,
};
use synced_world::{Effect, World};

use super::{
    balancer::{Balancer, Candidates},
    change_rates::ChangeSampler,
    config::{BALANCE_INTERVAL, GROUP, SCENE_SUBTREES_MAX, SUBTREES_MAX},
    log::ReplicatedLog,
    rooms::RoomSet,
    shard_map::ShardMap,
    stats::SubtreeStats,
};
use crate::{node_path, server::Server};

/// What the leader observes in order to place subtrees.
#[derive(Debug)]
pub(crate) struct Placement {
    balancer: Balancer,
    /// Changed nodes, and whether the session's log had the change.
    changes: ChangeSampler<(NodeId, bool)>,
    /// The nodes that ask for a shard, once they were looked for.
    rooms: Option<RoomSet>,
    /// Whether the operator was told that some of them have none.
    has_warned: bool,
    /// The last change of the map that this leader has appended.
    appended: HlcTimestamp,
    next_check: Micros,
}

impl Placement {
    pub(super) fn new(split_above: u32) -> Self {
        Self {
            balancer: Balancer::new(split_above),
            changes: ChangeSampler::default(),
            rooms: None,
            has_warned: false,
            appended: HlcTimestamp::ZERO,
            next_check: Micros::ZERO,
        }
    }

    /// This server begins to lead, and has observed nothing lately.
    pub(crate) fn restart(&mut self, now: Micros) {
        self.changes.take_rates(now);
        self.balancer.set_rates(Vec::new());
        (self.rooms, self.appended) = (None, HlcTimestamp::ZERO);
        self.next_check = now + BALANCE_INTERVAL;
    }

    /// An entry was applied with these effects. `changed` is the first node of its transaction, and whether the session's log had that.
    pub(crate) fn observe(
        &mut self,
        world: &World,
        changed: Option<(NodeId, bool)>,
        effects: &[Effect],
    ) {
        if let Some(changed) = changed {
            self.changes.record(changed);
        }
        if let Some(rooms) = &mut self.rooms {
            effects.iter().for_each(|it| rooms.observe(world, it));
        }
    }

    fn rooms(&mut self, world: &World, map: &ShardMap) -> &mut RoomSet {
        self.rooms.get_or_insert_with(|| RoomSet::find(world, map))
    }
}

impl ReplicatedLog {
    fn can_have_subtrees(&self, server: ServerId) -> bool {
        let peer = self.peers.get(server);
        peer.is_some_and(|peer| peer.writer != WriterState::Unavailable)
    }

    /// Every change waits for an answer of each server that writes a log, so those that are far away are no candidates.
    fn candidates(&self) -> Candidates {
        let members: BTreeSet<_> = self.members.voters.iter().map(|it| it.server()).collect();
        let is_near = |server| self.peers.get(server).is_some_and(|it| it.is_near);
        let available = members
            .iter()
            .copied()
            .filter(|it| self.can_have_subtrees(*it) && is_near(*it));
        Candidates {
            leader: self.server,
            available: available.collect(),
            members,
        }
    }
}

impl Server {
    /// As leader, splits, moves and merges subtrees from time to time.
    pub(super) fn balance_subtrees(&mut self, now: Micros) {
        let log = &mut self.log;
        let is_due = log.placement.next_check <= now && log.has_merged(log.placement.appended);
        if !self.is_leader || !log.is_of_cluster() || !is_due {
            return;
        }
        let mut servers = log.candidates();
        if self.rules.are_there() {
            servers.available.clear();
        }
        let (placement, before) = (&mut log.placement, log.merged.map());
        placement.next_check = now + BALANCE_INTERVAL;
        // What servers write to their shards for their own players is spread already.
        let rates = placement.changes.take_rates(now).into_iter();
        let rates = rates.filter_map(|((node, is_of_session), rate)| {
            let path = node_path::of(&self.world, node);
            (is_of_session || before.containing(&path).is_some()).then_some((path, rate))
        });
        placement.balancer.set_rates(rates.collect());
        let rooms = placement.rooms(&self.world, before).admit(&self.world);
        let after = placement.balancer.plan(now, before, &rooms, &servers);
        let merged = before.iter().filter(|it| after.get(&it.path).is_none());
        let merged = merged.map(|it| (it.path.clone(), None));
        let moved = after.iter().filter(|it| before.get(&it.path) != Some(it));
        let moved = moved.map(|it| (it.path.clone(), Some((it.server, it.reason))));
        let changes: Vec<_> = merged.chain(moved).collect();
        let unplaced = placement
            .rooms(&self.world, before)
            .unplaced(&self.world, &after);
        self.warn_of_unplaced(unplaced, &servers);
        for (path, to) in changes {
            self.change_map(now, &path, to);
        }
    }

    fn warn_of_unplaced(&mut self, room: Option<String>, servers: &Candidates) {
        let had_warned = std::mem::replace(&mut self.log.placement.has_warned, room.is_some());
        let Some(room) = room.filter(|_| !had_warned) else {
            return;
        };
        let why = match self.check_shards_possible() {
            Err(why) => why,
            Ok(()) if servers.available.is_empty() => why_no_candidate(servers).to_owned(),
            Ok(()) => format!(
                "at most {SCENE_SUBTREES_MAX} nodes can have one, with paths of up to {MAX_NAME_BYTES} bytes: set Shard to Own only for whole rooms"
            ),
        };
        tracing::warn!(
            "{room:?} asks for a shard of its own, and works without, as may others that `synced shards` does not list: {why}"
        );
    }

    pub(super) fn subtree_stats(&self, now: Micros) -> Vec<SubtreeStats> {
        let map = self.log.merged.map();
        let rates = self.log.placement.balancer.subtree_rates(map);
        let stats = map.iter().map(|subtree| SubtreeStats {
            is_written: self.log.log_of(now, subtree.server).is_some(),
            changes_per_second: rates.get(subtree.path.as_str()).copied().unwrap_or(0),
            path: subtree.path.clone(),
            server: subtree.server,
            reason: subtree.reason,
        });
        stats.collect()
    }

    /// Splits a subtree off for the operator, or moves it. Returns its path, and what the map will have there.
    ///
    /// # Errors
    /// Why not, and what to do.
    pub(super) fn split_subtree(
        &mut self,
        now: Micros,
        given: &str,
        to: Option<ServerId>,
    ) -> Result<Value, String> {
        self.check_shards_possible()?;
        let (path, map) = (node_path::below_root(given), self.log.merged.map());
        let present = map.get(path).map(|it| it.server);
        if present.is_none() {
            self.check_path(given)?;
        }
        if !map.has_room_for(path) {
            return Err(format!(
                "{SUBTREES_MAX} subtrees are split off, which is the most: merge one first"
            ));
        }
        let servers = self.log.candidates();
        let to = match to {
            Some(to) if !servers.members.contains(&to) => {
                return Err(format!(
                    "{to} is no voter of this cluster: `synced status` lists them"
                ));
            }
            Some(to) if to != servers.leader && !self.log.can_have_subtrees(to) => {
                return Err(format!(
                    "{to} cannot write a shard now: it is down, drained or cut off, or its own_log is \"never\""
                ));
            }
            Some(to) => (to, SplitReason::Pinned),
            None => {
                let present = present.filter(|it| servers.available.contains(it));
                let any =
                    present.or_else(|| self.log.placement.balancer.choose_server(map, &servers));
                (
                    any.ok_or(why_no_candidate(&servers))?,
                    SplitReason::Operator,
                )
            }
        };
        Ok(self.change_map(now, path, Some(to)))
    }

    /// Undoes [`Self::split_subtree`], and returns the same.
    ///
    /// # Errors
    /// Why not, and what to do.
    pub(super) fn merge_subtree(&mut self, now: Micros, given: &str) -> Result<Value, String> {
        let path = node_path::below_root(given);
        let Some(subtree) = self.log.merged.map().get(path) else {
            return Err(format!(
                "{given:?} is not split off: `synced shards` lists what is"
            ));
        };
        let rooms = self.log.placement.rooms(&self.world, self.log.merged.map());
        let is_room = rooms.admit(&self.world).contains(path);
        if is_room && subtree.reason == SplitReason::Scene {
            return Err(format!(
                "the SyncedNode of {given:?} has Shard set to Own, so it stays split off; `synced shards move` can give it to the leader"
            ));
        }
        let to = is_room.then_some((subtree.server, SplitReason::Scene));
        Ok(self.change_map(now, path, to))
    }

    fn check_path(&self, given: &str) -> Result<(), String> {
        let wanted = node_path::below_root(given);
        let mut path = String::new();
        for node in self.world.nodes() {
            node_path::write(&self.world, node.id(), &mut path);
            if node_path::ancestors(&path).any(|above| above == wanted) {
                return Ok(());
            }
        }
        Err(if path.is_empty() {
            "the world has no synced node yet: a player has to open the scene first".to_owned()
        } else {
            format!(
                "{given:?} is no subtree: name a node below /root that has a SyncedNode as its child or further down, like \"/root/{}\"",
                path.escape_debug()
            )
        })
    }

    fn change_map(
        &mut self,
        now: Micros,
        path: &str,
        to: Option<(ServerId, SplitReason)>,
    ) -> Value {
        tracing::debug!(?path, ?to, "the shard map changes");
        let answer = json!({ "path": path, "to": to });
        let path = path.to_owned();
        let change = match to {
            Some((server, reason)) => ShardChange::Assign(Subtree {
                path,
                server,
                reason,
            }),
            None => ShardChange::Unassign { path },
        };
        self.append_order(now, GROUP, change);
        self.log.placement.appended = self.log.last_appended();
        answer
    }
}

/// Why no server is given a subtree, and what to do.
fn why_no_candidate(servers: &Candidates) -> &'static str {
    if servers.members.len() == 1 {
        return "this cluster has one server, and so one log: `synced cluster add` adds others";
    }
    "no other server can write a shard: each is down, drained, 10 ms or more from the leader and back, or has own_log \"never\". `synced shards move` can name one that is far away"
}
