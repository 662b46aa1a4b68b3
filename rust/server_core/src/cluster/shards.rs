//! Shards: each server can write a log of its own, for [subtrees](super::placement) of the world or for what its players change.
//!
//! A server asks the leader for a shard, and the leader has all servers found its Raft group. The server asks whoever leads that to hand it
//! over, and then the leader again: now the leader opens the shard, so that its entries count ([`MergedLog`](super::merged_log)). The server
//! closes it by its last entry when it is needed no more; if the server is lost, the next leader of the shard does. Proposals that are not
//! decided then are [sent](super::routing) to another log.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use serde_json::{Value, json};
use synced_consensus::TargetMembers;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex, ReplicaId, ServerId},
    limits::MAX_SERVERS,
    replica::{self, LeaderRequest, ShardMessage},
    shard::{ShardChange, WriterState, owner_of, shard_of},
    time::Micros,
};

use super::{
    config::{
        EMPTY_ENTRY_INTERVAL, GROUP, OwnLog, REPORT_INTERVAL_MIN, REPORTS_PER_ROUND_TRIP,
        SHARD_INTERVAL, SHARD_QUIET_MIN, SHARD_RETRY_INTERVAL, SHARD_SILENCE_MAX,
        UNMERGED_ENTRIES_MAX,
    },
    envelope::EnvelopeKind,
    log::{LedLog, ReplicatedLog},
    stats::ShardStats,
};
use crate::server::Server;

/// How this server uses its shard.
#[derive(Debug, Default)]
pub(super) struct ShardUse {
    /// The shard that it writes; else the session's log, if it leads that.
    written: Option<GroupId>,
    wish: OwnLog,
    /// Until when that pays, if nothing more happens.
    pays_until: Micros,
    /// Whether this server's players have changed something since the last check.
    has_changes: bool,
    /// How many proposals this server has written.
    proposals_written: u64,
    /// At how many checks in a row some open log had no leader and the order had not grown. Time in which this server did not run does not count.
    stuck_checks: u64,
    /// The last timestamp in the order at the last check.
    checked: HlcTimestamp,
    /// Whether this server has not reached the leader of an open shard for too long, so that its world stands still.
    is_cut_off: bool,
    /// When it may write its shard again, which it had to give up.
    retry_at: Micros,
    /// To whom this server has last handed each shard.
    passed_to: BTreeMap<GroupId, ServerId>,
    /// How long a message to half of the other servers and back takes at most.
    round_trip: Micros,
    /// The last entry by which this server has created a shard.
    created: HlcTimestamp,
    /// When the logs get another empty entry, if members change.
    next_entry: Micros,
    /// Since when entries wait while the order does not grow, and its last timestamp.
    stalled: (Micros, HlcTimestamp),
    next_check: Micros,
}

impl ShardUse {
    pub(super) fn new(wish: OwnLog) -> Self {
        Self {
            wish,
            ..Self::default()
        }
    }

    /// The log that this server appends to.
    pub(super) fn written(&self) -> GroupId {
        self.written.unwrap_or(GROUP)
    }

    /// Whether the shard is for what this server's players change outside of subtrees, too.
    pub(super) fn is_for_players(&self, now: Micros) -> bool {
        self.wish == OwnLog::Always || now < self.pays_until
    }

    pub(super) const fn is_cut_off(&self) -> bool {
        self.is_cut_off
    }

    /// How long this server waits for a shard.
    pub(super) fn silence_max(&self) -> Micros {
        SHARD_SILENCE_MAX + Micros(4 * self.round_trip.0)
    }

    /// The least time between two reports about the logs.
    pub(super) fn report_interval(&self) -> Micros {
        Micros(self.round_trip.0 / REPORTS_PER_ROUND_TRIP).max(REPORT_INTERVAL_MIN)
    }
}

impl ReplicatedLog {
    pub(super) fn shard_stats(&self) -> ShardStats {
        ShardStats {
            is_written: self.has_shard(),
            wish: self.shards.wish,
            written: self.shards.proposals_written,
        }
    }

    /// Whether this server writes its shard.
    pub(crate) const fn has_shard(&self) -> bool {
        self.shards.written.is_some()
    }

    /// A player of this server changes something.
    pub(super) const fn note_change(&mut self) {
        self.shards.has_changes = true;
    }

    /// This server writes a proposal to a log.
    pub(crate) const fn count_written(&mut self) {
        self.shards.proposals_written += 1;
    }

    /// Writes the session's log from now on, if this server leads that.
    pub(crate) const fn leave_shard(&mut self) {
        self.shards.written = None;
    }

    /// Whether so much waits for its place in the order that nothing more is taken.
    pub(crate) fn is_congested(&self) -> bool {
        self.merged.waiting() >= UNMERGED_ENTRIES_MAX
    }

    /// Whether this server's shard belongs to the order.
    pub(crate) fn is_shard_open(&self) -> bool {
        self.is_of_cluster() && self.merged.is_in_order(shard_of(self.server))
    }

    /// The shards that this server leads.
    fn led_shards(&self) -> Vec<GroupId> {
        let led = self.led.keys().copied();
        led.filter(|group| *group != GROUP).collect()
    }

    /// Whether this server leads a log that belongs to the order and is not about to be closed.
    fn can_write(&self, group: GroupId) -> bool {
        let led = self.led.get(&group);
        let is_closing = |led: &LedLog| led.is_closing && self.merged.merged(group) < led.last.0;
        led.is_some_and(|led| !is_closing(led)) && self.merged.is_open(group)
    }

    /// How long a message to another server and back takes.
    fn delay(&self, server: ServerId) -> Option<Micros> {
        let sample = self.peers.get(server)?.clock.best();
        sample.map(|sample| sample.delay)
    }

    /// How far half of the other servers are from this one at most, and how far the farthest is.
    fn delays(&self) -> Option<(Micros, Micros)> {
        let voters = self.members.voters.iter().map(|voter| voter.server());
        let others = voters.filter(|server| *server != self.server);
        let delays: Option<Vec<_>> = others.map(|server| self.delay(server)).collect();
        let mut delays = delays?;
        delays.sort_unstable();
        let half = delays.len().div_ceil(2).checked_sub(1)?;
        Some((delays[half], delays[delays.len() - 1]))
    }

    /// Whether half of the other servers are nearly as far from this one as the farthest. Else its players would wait for longer if others
    /// wrote logs: with one log a majority is enough.
    pub(crate) fn is_spread(&self) -> bool {
        let delays = self.delays();
        delays.is_some_and(|(half, farthest)| 2 * half.0 >= farthest.0)
    }

    fn leader_of(&self, group: GroupId) -> Option<ServerId> {
        self.consensus.status(group)?.leader
    }

    /// Whether the replicas of a shard are those of the session's log.
    fn has_session_members(&self, shard: GroupId) -> bool {
        let members = self.consensus.members(shard);
        members.is_none_or(|members| members.are_settled() && members.voters == self.members.voters)
    }

    /// Whether this server votes in the session's log, as far as it knows.
    fn is_voter(&self) -> bool {
        self.members
            .voters
            .contains(&self.consensus.config().replica)
    }

    /// Hands a shard to the session's leader, which needs no other server's log to close it. If this server does not reach that one, it takes
    /// the other voters in turn: some voter reaches both, since both reach a majority.
    fn pass_on(&mut self, shard: GroupId) {
        let voters = self
            .consensus
            .members(shard)
            .into_iter()
            .flat_map(|it| &it.voters);
        let mut servers: Vec<_> = voters.map(|voter| voter.server()).collect();
        let last = self.shards.passed_to.entry(shard).or_insert(self.server);
        servers.sort_by_key(|server| (Some(*server) != self.leader, server <= last, *server));
        for server in servers {
            if self.consensus.transfer(shard, Some(server)).is_ok() {
                *last = server;
                break;
            }
        }
    }

    /// Whether some shard has yet to follow a change of the session's members.
    pub(super) fn are_shards_changing(&self) -> bool {
        self.merged
            .groups()
            .any(|log| log != GROUP && !self.has_session_members(log))
    }

    /// Whether a shard is created, and has committed nothing yet. Its voters must not be removed before they have learned of it.
    pub(super) fn is_founding_shard(&self) -> bool {
        let mut positions = self
            .merged
            .groups()
            .filter_map(|log| self.consensus.position(log));
        !self.has_merged(self.shards.created) || positions.any(|it| it.applied <= LogIndex(1))
    }

    /// The logs that this server leads and has not written to yet, if there ever were several; and from time to time all while members change.
    /// No timestamps can be closed then, and a new member needs a snapshot of what is merged after it was added.
    pub(super) fn logs_to_begin(&mut self, now: Micros) -> Vec<GroupId> {
        if self.merged.groups().nth(1).is_none() {
            return Vec::new();
        }
        let (mut is_due, mut is_stalled) = (false, false);
        if self.shards.next_entry <= now && self.has_shards() {
            self.shards.next_entry = now + EMPTY_ENTRY_INTERVAL;
            is_due = !self.members.are_settled() || self.are_shards_changing();
            if self.merged.waiting() == 0 || self.merged.last() != self.shards.stalled.1 {
                self.shards.stalled = (now, self.merged.last());
            }
            // A writer that has merged its entries closes nothing for them again, though the others may never have heard of it.
            is_stalled =
                now.since(self.shards.stalled.0) > self.shards.silence_max() + SHARD_SILENCE_MAX;
        }
        let needs_entry = |group: &GroupId| {
            let (last, _) = self.led[group].last;
            let is_merged = last <= self.merged.merged(*group);
            last == LogIndex::ZERO
                || is_due && !self.is_congested()
                || (is_due || is_stalled) && is_merged
        };
        let led = self.led.keys().copied();
        led.filter(|group| needs_entry(group) && self.can_write(*group))
            .collect()
    }

    /// Whether there are several logs to merge.
    pub(crate) fn has_shards(&self) -> bool {
        self.merged.open_shards().next().is_some()
    }
}

impl Server {
    /// Whether this server could have a shard. The game's rules have to see all changes in one log.
    fn may_have_shard(&self, now: Micros) -> bool {
        let shards = &self.log.shards;
        let is_able = !self.rules.are_there() && !self.is_draining && self.stop_deadline.is_none();
        is_able
            && !self.is_leader
            && self.log.is_voter()
            && shards.wish != OwnLog::Never
            && !shards.is_cut_off
            && shards.retry_at <= now
    }

    /// Whether this server was given subtrees, and somebody is there who could change them.
    fn has_subtrees(&self) -> bool {
        let mut subtrees = self.log.merged.map().iter();
        self.world.players().len() > 0 && subtrees.any(|it| it.server == self.log.server)
    }

    fn wants_shard(&self, now: Micros) -> bool {
        self.may_have_shard(now) && (self.log.shards.is_for_players(now) || self.has_subtrees())
    }

    /// # Errors
    /// Why this session has one log, and what to do for more.
    pub(super) fn check_shards_possible(&self) -> Result<(), String> {
        if !self.log.is_of_cluster() {
            return Err("a server alone has one log: make a cluster to have more".to_owned());
        }
        if self.rules.are_there() {
            return Err("this server runs mods, which have to see all changes in one log: start the servers without --mod to have more".to_owned());
        }
        Ok(())
    }

    /// Follows the operator's wish.
    ///
    /// # Errors
    /// When this server cannot have a shard.
    pub(super) fn choose_shard(&mut self, now: Micros, wish: OwnLog) -> Result<Value, String> {
        if wish == OwnLog::Always {
            self.check_shards_possible()?;
        }
        self.log.shards.wish = wish;
        self.update_shards(now);
        Ok(json!({}))
    }

    /// Writes this server's shard if that is wanted and possible, and closes all others that it leads.
    pub(crate) fn update_shards(&mut self, now: Micros) {
        let own = shard_of(self.log.server);
        let is_wanted = self.wants_shard(now);
        let can_write = self.log.can_write(own);
        let written = (is_wanted && can_write).then_some(own);
        for shard in self.log.led_shards() {
            if Some(shard) != written && self.log.can_write(shard) {
                self.append_order(now, shard, ShardChange::Close);
            }
        }
        if written != self.log.shards.written {
            tracing::info!(has_shard = written.is_some(), "writes another log");
            self.log.shards.written = written;
            self.forget_appended();
            self.log.router.forget_received();
        }
        self.announce_writer_state(now);
        self.reroute_proposals(now);
    }

    fn announce_writer_state(&mut self, now: Micros) {
        let state = if self.log.has_shard() {
            WriterState::Writing
        } else if self.may_have_shard(now) {
            WriterState::Available
        } else {
            WriterState::Unavailable
        };
        let mut untold = Vec::new();
        for (server, peer) in self.log.peers.iter_mut() {
            if mem::replace(&mut peer.writer_told, state) != state {
                untold.push(server);
            }
        }
        for server in untold {
            self.send_shard_message(now, server, &ShardMessage::State(state));
        }
    }

    pub(super) fn send_shard_message(&mut self, now: Micros, to: ServerId, message: &ShardMessage) {
        let hlc = self.stamp(now);
        match replica::encode(message) {
            Ok(body) => self.log.peers.frame(to, EnvelopeKind::Shard, hlc, &body),
            Err(error) => tracing::error!("a message for {to} cannot be sent: {error}"),
        }
    }

    pub(super) fn on_shard_message(&mut self, now: Micros, from: ServerId, message: ShardMessage) {
        match message {
            ShardMessage::State(state) => {
                if let Some(peer) = self.log.peers.get_mut(from) {
                    peer.writer = state;
                }
                self.reroute_proposals(now);
            }
            // Where that fails, the server asks again.
            ShardMessage::TransferLeader => {
                let _ = self.log.consensus.transfer(shard_of(from), Some(from));
            }
            ShardMessage::Propose(proposal, refusal) => {
                self.write_to_shard(now, from, proposal, refusal);
            }
        }
    }

    /// Does from time to time what shards need.
    pub(super) fn tend_shards(&mut self, now: Micros) {
        if now < self.log.shards.next_check || !self.log.is_of_cluster() {
            return;
        }
        self.log.shards.next_check = now + SHARD_INTERVAL;
        self.measure_changes(now);
        self.check_leaders(now);
        self.check_routes(now);
        let own = shard_of(self.log.server);
        if self.wants_shard(now) && !self.log.merged.is_open(own) {
            let is_ready = self.log.led.contains_key(&own);
            let request = LeaderRequest::Shard {
                is_ready,
                if_it_pays: self.log.shards.wish == OwnLog::Automatic && !self.has_subtrees(),
            };
            self.ask_leader(now, request);
            if let Some(leader) = self.log.leader_of(own).filter(|it| *it != self.log.server)
                && self.log.leader.is_some()
            {
                self.send_shard_message(now, leader, &ShardMessage::TransferLeader);
            }
        }
        let shards = self.log.merged.groups().filter(|group| *group != GROUP);
        for shard in shards.collect::<Vec<_>>() {
            if self.needs_shard(now, shard) {
                self.log.consensus.wake(shard, now);
            }
            if self.log.led.contains_key(&shard) {
                self.place_shard(now, shard);
            }
        }
        self.update_shards(now);
    }

    /// Handles a partial partition, in which this server reaches a majority, but not the leader of some log. Neither can close the other's
    /// log then, which holds everybody up: so it hands its shards over. And its players go to a server that has all logs.
    fn check_leaders(&mut self, now: Micros) {
        let log = &mut self.log;
        let lacks_shard = log
            .merged
            .open_shards()
            .any(|it| log.leader_of(it).is_none());
        let last = log.merged.last();
        let has_grown = mem::replace(&mut log.shards.checked, last) != last;
        let is_well = has_grown || !lacks_shard && log.leader_of(GROUP).is_some();
        log.shards.stuck_checks = if is_well {
            0
        } else {
            log.shards.stuck_checks + 1
        };
        let is_stuck =
            Micros(log.shards.stuck_checks * SHARD_INTERVAL.0) > log.shards.silence_max();
        if is_stuck {
            if log.has_shard() {
                // Two servers that do not reach each other should not try again at the same time.
                let stagger = Micros::from_secs(u64::from(log.server.0) % MAX_SERVERS as u64);
                log.shards.retry_at = now + SHARD_RETRY_INTERVAL + stagger;
            }
            for shard in log.led_shards().into_iter().filter(|_| !self.is_leader) {
                log.pass_on(shard);
            }
        }
        let is_cut_off = is_stuck && lacks_shard;
        if mem::replace(&mut log.shards.is_cut_off, is_cut_off) != is_cut_off {
            if is_cut_off {
                tracing::warn!(
                    "this server does not reach the leader of a shard, and confirms nothing until it does: unless servers are just being added or removed, check the network between them"
                );
            }
            self.leader_update_pending = true;
            self.dismiss_unless_serving(now);
        }
    }

    /// Whether a shard has to have a leader: all wait for it while it is open, its server wants to write it, or its members have to change.
    fn needs_shard(&self, now: Micros, shard: GroupId) -> bool {
        let is_wanted = owner_of(shard) == self.log.server && self.wants_shard(now);
        is_wanted || self.log.merged.is_in_order(shard) || !self.log.has_session_members(shard)
    }

    /// As leader of the session, creates or opens a shard for a server.
    pub(crate) fn grant_shard(&mut self, now: Micros, server: ServerId, is_ready: bool) {
        let shard = shard_of(server);
        let members = &self.log.members;
        let is_able = !self.rules.are_there()
            && members.are_settled()
            && !self.log.consensus.has_target_members(GROUP);
        if !is_able || server == self.log.server {
            return;
        }
        if !self.log.merged.is_created(shard) {
            let voters = members.voters.clone();
            self.append_order(now, GROUP, ShardChange::Create { server, voters });
            self.log.shards.created = self.log.last_appended();
        } else if is_ready && !self.log.merged.is_in_order(shard) {
            self.append_order(now, GROUP, ShardChange::Open { server });
        }
    }

    pub(super) fn append_order(&mut self, now: Micros, group: GroupId, change: ShardChange) {
        let hlc = self.stamp_entry(now);
        self.log.append_order(group, hlc, change);
    }

    /// Gives a shard that this server leads the session's members. If nobody writes it, it rests then.
    fn place_shard(&mut self, now: Micros, shard: GroupId) {
        let Some(status) = self.log.consensus.status(shard) else {
            return;
        };
        let members = &self.log.members;
        let servers = |voters: &[ReplicaId]| -> BTreeSet<ServerId> {
            voters.iter().map(|voter| voter.server()).collect()
        };
        let wanted = servers(&members.voters);
        if !self.log.is_voter() {
            // It may have been removed without learning of it.
            self.log.pass_on(shard);
        } else if members.outgoing.is_empty() && servers(&status.members.voters) != wanted {
            let servers = members.addresses.iter();
            let servers = servers.filter(|member| wanted.contains(&member.peer.server));
            let target = TargetMembers {
                servers: servers.cloned().collect(),
            };
            // Where that fails, it is tried again.
            let _ = self.log.consensus.change_members(shard, target);
        } else if !self.needs_shard(now, shard) {
            self.log.consensus.quiesce(shard, now);
        }
    }

    /// Finds out whether a shard pays: it saves this server's players the way to the leader and back.
    fn measure_changes(&mut self, now: Micros) {
        let round_trip = self.log.delays().map(|(half, _)| half);
        let leader = self.log.leader.and_then(|it| self.log.peers.get(it));
        let is_far = leader.is_some_and(|it| !it.is_near && it.clock.best().is_some());
        let shards = &mut self.log.shards;
        shards.round_trip = round_trip.unwrap_or(shards.round_trip);
        if mem::take(&mut shards.has_changes) && is_far {
            shards.pays_until = now + SHARD_QUIET_MIN;
        }
    }
}
