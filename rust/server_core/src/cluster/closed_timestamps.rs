//! Closed timestamps: up to when a log gets no other entry. CockroachDB has them for reads on followers (Taft et al., SIGMOD 2020).
//!
//! With them a change gets its place in the order of all logs after one round trip, whether or not the other logs are written. A server that
//! appends to its log asks the others how theirs stand. Another log is closed up to a committed entry of this one if
//! - the other log's leader answers with a later timestamp: all that it appends from then on is later,
//! - and more than half of the other log's voters have stored the entry, and answer with a later timestamp without knowing of a later leader.
//!   One of them votes for the next leader, which thereby hears of a later timestamp, too.
//!
//! So a server that restarts goes on from the latest timestamp in its logs, and answers count as long as the connection lasts. What is closed
//! is not stored; in its place, each leader begins with an entry.

use std::{collections::BTreeSet, mem};

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex, ReplicaId, ServerId},
    message::LogEntry,
    replica,
    shard::{ClosedTimestamp, LogReport, LogState, ShardChange},
    store::{EntryKind, RaftEntry, StoredGroup},
    time::Micros,
};

use super::{config::ASK_AGAIN, envelope::EnvelopeKind, log::ReplicatedLog};
use crate::server::Server;

/// How far a server has merged a log.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct MergeProgress {
    /// The last entry that has a place in the order.
    pub merged: LogIndex,
    /// Up to when the server expects no other entry.
    pub closed: ClosedTimestamp,
}

/// What this server has asked the others, and knows of the logs beyond what it has of them.
#[derive(Debug, Default)]
pub(super) struct OrderProgress {
    /// The last entry of this server about which the others were asked.
    asked: HlcTimestamp,
    /// When they are asked again, if something waits for its place in the order.
    ask_at: Option<Micros>,
    /// Who waits for an answer.
    owed: BTreeSet<ServerId>,
    /// Whether there is something to report, and when that may be.
    is_due: bool,
    report_at: Micros,
    /// Closed timestamps of logs whose entries up to there are not all here.
    ahead: Vec<(GroupId, ClosedTimestamp)>,
    /// Whether this server has found one that the others do not know.
    has_news: bool,
    /// Whether more may be closed than when that was last looked into.
    may_close: bool,
}

impl OrderProgress {
    /// When [`Server::keep_order`] must be called at the latest.
    pub(super) fn deadline(&self) -> Option<Micros> {
        if self.is_due {
            Some(self.report_at)
        } else {
            self.ask_at
        }
    }

    /// A log has changed.
    pub(super) const fn reconsider(&mut self) {
        self.may_close = true;
    }
}

/// The latest timestamp in the stored logs.
pub(super) fn latest_stamp(groups: &[StoredGroup]) -> HlcTimestamp {
    let has_stamp = |entry: &&RaftEntry| entry.kind == EntryKind::Normal && !entry.data.is_empty();
    let last = groups
        .iter()
        .filter_map(|group| group.entries.iter().rev().find(has_stamp));
    let stamps = last.filter_map(|entry| replica::decode::<LogEntry>(&entry.data).ok());
    stamps.map(|entry| entry.hlc).max().unwrap_or_default()
}

impl ReplicatedLog {
    /// Closes logs as far as that is certain. Returns whether something may have its place now.
    pub(super) fn close_logs(&mut self) -> bool {
        if !mem::take(&mut self.order.may_close) || !self.has_shards() {
            return false;
        }
        let mut found = Vec::new();
        for led in self.led.keys() {
            let others = self.merged.groups().filter(|log| log != led);
            let closed = |log| Some((log, self.closed_up_to_entry(log, *led)?));
            found.extend(others.filter_map(closed));
        }
        for (log, closed) in found {
            self.order.has_news |= self.learn_closed(log, closed);
        }
        let mut is_closed = false;
        self.order.ahead.retain(|(log, closed)| {
            let position = self.consensus.position(*log);
            let is_here = position.is_some_and(|position| position.applied >= closed.index);
            is_closed |= is_here && self.merged.close(*log, *closed);
            !is_here
        });
        is_closed
    }

    /// Up to when `log` is closed, by the last waiting entry of `led` for which that can be said.
    fn closed_up_to_entry(&self, log: GroupId, led: GroupId) -> Option<ClosedTimestamp> {
        let members = self.consensus.members(log)?;
        let voters = members.voters.iter();
        let states = voters.filter_map(|voter| self.state_at(log, *voter));
        let leading = states.filter_map(|(hlc, state)| Some((state.term, hlc, state.last_led?)));
        let (term, known, last) = leading.max()?;
        let (index, hlc) = self.merged.last_waiting(led, known)?;
        if !members.are_settled() || self.merged.closed(log).hlc >= hlc {
            return None;
        }
        let agrees = |voter: &&ReplicaId| {
            let state = self.state_at(log, **voter);
            state.is_some_and(|(known, state)| known > hlc && state.term <= term)
                && self.consensus.knows_stored(led, **voter, index)
        };
        let agree = members.voters.iter().filter(agrees).count();
        (2 * agree > members.voters.len()).then_some(ClosedTimestamp { index: last, hlc })
    }

    /// A log as a replica has told of it, and the timestamp of that.
    fn state_at(&self, log: GroupId, replica: ReplicaId) -> Option<(HlcTimestamp, LogState)> {
        if replica.server() == self.server {
            // This server's next timestamp is later than all that it knows.
            return Some((HlcTimestamp(u64::MAX), self.log_state(log)?));
        }
        let (hlc, report) = &self.peers.get(replica.server())?.log_report;
        let state = report.logs.iter().find(|state| state.log == log)?;
        Some((*hlc, *state))
    }

    fn log_state(&self, log: GroupId) -> Option<LogState> {
        let position = self.consensus.position(log)?;
        // Others may have the entries already for which this server still waits.
        let ahead = self.order.ahead.iter().rfind(|(other, _)| *other == log);
        Some(LogState {
            log,
            term: position.term,
            last_led: position.last_led,
            closed: ahead.map_or(self.merged.closed(log), |(_, closed)| *closed),
        })
    }

    /// Another server has told how its logs stand.
    pub(super) fn on_report(&mut self, from: ServerId, hlc: HlcTimestamp, report: LogReport) {
        self.order.reconsider();
        if report.wants_answer {
            self.order.owed.insert(from);
        }
        for state in &report.logs {
            self.learn_closed(state.log, state.closed);
        }
        if let Some(peer) = self.peers.get_mut(from) {
            peer.log_report = (hlc, report);
        }
    }

    /// Returns whether that is new.
    fn learn_closed(&mut self, log: GroupId, closed: ClosedTimestamp) -> bool {
        let ahead = self.order.ahead.iter();
        let mut known = ahead
            .filter(|(other, _)| *other == log)
            .map(|(_, it)| it.hlc);
        let is_new = self.merged.closed(log).hlc < closed.hlc && known.all(|hlc| hlc < closed.hlc);
        if is_new {
            self.order.ahead.push((log, closed));
        }
        is_new
    }
}

impl Server {
    /// How far this server has merged a log.
    #[must_use]
    pub fn merge_progress(&self, log: GroupId) -> MergeProgress {
        MergeProgress {
            merged: self.log.merged.merged(log),
            closed: self.log.merged.closed(log),
        }
    }

    /// Sees to it that nothing waits for long for its place in the order.
    pub(crate) fn keep_order(&mut self, now: Micros) {
        for group in self.log.logs_to_begin(now) {
            self.append_order(now, group, ShardChange::Begin);
        }
        let log = &mut self.log;
        let has_shards = log.has_shards();
        // An entry gets no place before the next report anyway, so it is sent with that, in a larger batch.
        log.consensus.hold_proposals(has_shards);
        // Another server may still have to learn what this one knew when it merged the last of several logs.
        if !has_shards && log.order.owed.is_empty() {
            log.order = OrderProgress::default();
            return;
        }
        let last = log.merged.last();
        let appended = log.led.values().map(|led| led.last.1).max();
        let appended = appended.unwrap_or_default();
        let waits = has_shards && (appended > last || log.merged.waiting() > 0);
        let order = &mut log.order;
        order.ask_at = waits.then(|| order.ask_at.unwrap_or(now + ASK_AGAIN));
        let is_new = appended > order.asked && order.asked <= last;
        let is_late = order.ask_at.is_some_and(|at| at <= now);
        let wants_answer = waits && (is_new || is_late);
        order.is_due = wants_answer || order.has_news || !order.owed.is_empty();
        if !order.is_due || now < order.report_at {
            return;
        }
        let owed = mem::take(&mut order.owed);
        let to_all = mem::take(&mut order.has_news) || wants_answer;
        if wants_answer {
            (order.asked, order.ask_at) = (appended, Some(now + ASK_AGAIN));
        }
        (order.is_due, order.report_at) = (false, now + log.shards.report_interval());
        let peers = log.peers.iter().map(|(server, _)| server);
        let receivers: Vec<_> = peers.filter(|it| to_all || owed.contains(it)).collect();
        self.report_logs(now, &receivers, wants_answer);
    }

    /// Tells other servers how the logs stand, after it has sent what waits to be appended to them.
    fn report_logs(&mut self, now: Micros, to: &[ServerId], wants_answer: bool) {
        for group in self.log.led.keys() {
            self.log.consensus.send_proposals(*group);
        }
        let hlc = self.stamp(now);
        let logs = self.log.merged.groups();
        let logs = logs.filter_map(|log| self.log.log_state(log)).collect();
        match replica::encode(&LogReport { wants_answer, logs }) {
            Ok(body) => {
                for server in to {
                    let kind = EnvelopeKind::LogReport;
                    self.log.peers.frame(*server, kind, hlc, &body);
                }
            }
            Err(error) => tracing::error!("the others cannot be told of the logs: {error}"),
        }
    }
}
