//! Handles messages from other replicas.

use raft::{
    ProgressState, StateRole,
    eraftpb::{Message as EngineMessage, MessageType},
};
use synced_protocol::{
    id::{LogIndex, ReplicaId, ServerId},
    time::Micros,
};

use super::{Group, GroupIo};
use crate::{
    adaptive_timeout::promise_end,
    codec::{AppendResponse, GroupMessage, Heartbeat, INDEX_LIMIT, Message},
    engine::message_into,
};

/// The longest time for which a follower without players is not told of a commit. A player who
/// resumes there has to wait for it.
const ANNOUNCEMENT_DELAY_MAX: Micros = Micros::from_millis(10);

impl Group {
    pub(crate) fn receive(&mut self, io: &mut GroupIo<'_>, from: ReplicaId, message: GroupMessage) {
        if self.failure.is_some() {
            return;
        }
        self.notice_abdication(io, from, &message);
        if matches!(message, GroupMessage::VoteRequest(_)) {
            self.renew_support(io, from.server());
        }
        self.lease.record_contact(from);
        let (matched, announced) = (self.matched(from), self.announced);
        match message {
            GroupMessage::SnapshotOffer(offer) => self.receive_snapshot_offer(io, from, offer),
            GroupMessage::SnapshotChunk(chunk) => self.receive_snapshot_chunk(io, from, chunk),
            GroupMessage::SnapshotResponse(response) => {
                self.receive_snapshot_response(io, from, response)
            }
            GroupMessage::Committed { term, index } => self.learn_commit(io, from, term, index),
            GroupMessage::Fortify { term, tick } => self.receive_fortify(io, from, term, tick),
            GroupMessage::FortifyResponse { term, epoch } => {
                self.receive_fortify_response(io, from, term, epoch)
            }
            GroupMessage::Defortify { .. } => {}
            message => self.receive_raft_message(io, from, message),
        }
        self.process_ready(io);
        self.review_follower(io, from);
        if self.is_leader() && matched < announced && matched < self.matched(from) {
            self.announce_to(io, from);
        }
    }

    /// The last entry that a replica is known to have.
    pub(super) fn matched(&self, replica: ReplicaId) -> u64 {
        let progress = self.engine.raft.prs().get(replica.0);
        progress.map_or(0, |progress| progress.matched)
    }

    /// Sends a follower the commit index, capped at its match index. If the message is lost with
    /// its connection, the next heartbeat carries the index.
    pub(super) fn announce_to(&self, io: &mut GroupIo<'_>, follower: ReplicaId) {
        let committed = GroupMessage::Committed {
            term: self.term(),
            index: self.announced.min(self.matched(follower)),
        };
        if self.may_announce_later(io, follower) {
            (io.peers).send_later(follower, &Message::Group(self.id, committed));
        } else {
            self.send_frame(io, follower, committed);
        }
    }

    /// Whether nobody waits for a follower's commits, and its next ping is near.
    fn may_announce_later(&self, io: &GroupIo<'_>, follower: ReplicaId) -> bool {
        let is_awaited = |servers: &Vec<ServerId>| servers.contains(&follower.server());
        let pinger = self.fortification.supporter(io.liveness, follower);
        !self.awaited_followers.as_ref().is_none_or(is_awaited)
            && pinger.is_some_and(|pinger| pinger.gap_max() <= ANNOUNCEMENT_DELAY_MAX)
    }

    pub(crate) fn set_awaited_followers(&mut self, servers: Vec<ServerId>) {
        self.awaited_followers = Some(servers);
    }

    fn learn_commit(&mut self, io: &GroupIo<'_>, from: ReplicaId, term: u64, index: u64) {
        if self.follows(from, term) && index <= self.engine.raft.raft_log.last_index() {
            self.record_leader_contact(io, from);
            self.engine.raft.raft_log.commit_to(index);
        }
    }

    /// Whether this replica is a follower of `leader` in `term`.
    pub(super) fn follows(&self, leader: ReplicaId, term: u64) -> bool {
        let raft = &self.engine.raft;
        raft.state == StateRole::Follower && (raft.term, raft.leader_id) == (term, leader.0)
    }

    fn receive_raft_message(&mut self, io: &GroupIo<'_>, from: ReplicaId, message: GroupMessage) {
        if !self.is_valid(&message) {
            self.counters.messages_refused += 1;
            return;
        }
        match &message {
            GroupMessage::AppendEntries(append) if append.term >= self.term() => {
                self.record_leader_contact(io, from)
            }
            GroupMessage::AppendResponse(response) if self.rejects_matched(from, *response) => {
                return;
            }
            GroupMessage::VoteRequest(request) if self.ignores_vote_request(io, *request) => {
                self.counters.vote_requests_ignored += 1;
                return self.hold_pre_vote(io, from, *request);
            }
            GroupMessage::VoteRequest(request) => self.notice_rival(io, from, *request),
            GroupMessage::TimeoutNow { term } if !self.accepts_timeout_now(from, *term) => return,
            _ => {}
        }
        if let Some(message) = message_into(from, message) {
            self.step(message);
        }
    }

    /// Whether raft-rs can handle a message. It panics on some messages that no correct replica
    /// sends.
    fn is_valid(&self, message: &GroupMessage) -> bool {
        match message {
            GroupMessage::AppendEntries(append) => {
                append.previous.0 + (append.entries.len() as u64) < INDEX_LIMIT
            }
            GroupMessage::AppendResponse(response) => {
                !self.is_leader()
                    || response.term != self.term()
                    || response.rejected.is_some()
                    || response.index <= self.engine.raft.raft_log.last_index()
            }
            _ => true,
        }
    }

    /// Whether a follower rejects an entry that it has acknowledged. While probing, raft-rs 0.7
    /// would go back below the match index, and never notice that a snapshot for it has arrived.
    fn rejects_matched(&self, from: ReplicaId, response: AppendResponse) -> bool {
        response.rejected.is_some()
            && self.is_leader()
            && response.term == self.term()
            && response.index <= self.matched(from)
    }

    /// Whether to accept TimeoutNow. It must come from the leader of the current term. A single
    /// voter ignores it, because that voter would win immediately.
    fn accepts_timeout_now(&self, from: ReplicaId, term: u64) -> bool {
        let raft = &self.engine.raft;
        term == raft.term
            && raft.leader_id == from.0
            && self.members.voters.len() > 1
            && !self.has_unstored_snapshot()
    }

    pub(super) fn step(&mut self, message: EngineMessage) {
        // raft-rs rejects messages from replicas that are no longer members.
        if self.engine.step(message).is_err() {
            self.counters.messages_stale += 1;
        }
    }

    /// Handles a heartbeat that the leader sent at `sent_at` on its own clock, and adopts the
    /// leader's tick length.
    pub(crate) fn receive_heartbeat(
        &mut self,
        io: &mut GroupIo<'_>,
        from: ReplicaId,
        sent_at: Micros,
        tick: Micros,
        heartbeat: Heartbeat,
    ) {
        if self.failure.is_some() {
            return self.receive_heartbeat_as_failed(io, from, heartbeat);
        }
        let last = self.engine.raft.raft_log.last_index();
        if heartbeat.committed > last && heartbeat.term >= self.term() {
            let has = LogIndex(heartbeat.committed);
            self.fail(io, format!(
                "this replica has lost data: its log ends at {}, but it has acknowledged {has}. \
                 Recreate its data directory so that it rejoins as a new replica",
                LogIndex(last)
            ));
            return;
        }

        if heartbeat.term >= self.term() {
            self.election.follow_tick(io.config, tick);
            self.record_leader_contact(io, from);
        }
        if self.is_keep_alive(from, heartbeat) {
            return self.respond_directly(io, from, sent_at);
        }
        self.election.set_heartbeat_sent_at(sent_at);
        self.step(heartbeat_into(MessageType::MsgHeartbeat, from, heartbeat));
        self.process_ready(io);
    }

    /// Whether a heartbeat contains nothing new.
    fn is_keep_alive(&self, from: ReplicaId, heartbeat: Heartbeat) -> bool {
        let raft = &self.engine.raft;
        self.follows(from, heartbeat.term)
            && heartbeat.committed <= raft.raft_log.committed
            && raft.pending_request_snapshot == raft::INVALID_INDEX
    }

    /// Responds as raft-rs would, without calling it. This fast path handles almost every
    /// heartbeat.
    fn respond_directly(&mut self, io: &mut GroupIo<'_>, from: ReplicaId, sent_at: Micros) {
        let raft = &mut self.engine.raft;
        raft.election_elapsed = 0;
        let response = Heartbeat {
            group: self.id,
            term: raft.term,
            committed: raft.raft_log.committed,
        };
        let stickiness = self.election.stick_to_leader(io);
        io.peers
            .send_heartbeat_response(from, sent_at, stickiness, response);
    }

    /// Handles a heartbeat after this replica has failed. The replica still tracks the leader, in
    /// order to report it.
    fn receive_heartbeat_as_failed(
        &mut self,
        io: &mut GroupIo<'_>,
        from: ReplicaId,
        heartbeat: Heartbeat,
    ) {
        if self
            .reported_leader
            .is_none_or(|(term, _)| heartbeat.term >= term)
        {
            self.report_following(io, heartbeat.term, Some(from.server()));
        }
    }

    /// Handles the response to the heartbeat sent at `sent_at`. The follower promises not to vote
    /// for another candidate for `stickiness`.
    pub(crate) fn receive_heartbeat_response(
        &mut self,
        io: &mut GroupIo<'_>,
        from: ReplicaId,
        sent_at: Micros,
        stickiness: Micros,
        heartbeat: Heartbeat,
    ) {
        if self.failure.is_some() {
            return;
        }
        if self.is_leader() && heartbeat.term == self.term() {
            let before = self.lease.answered(&self.members, self.own);
            self.lease.acknowledge(from, sent_at);
            self.lease
                .extend(from, promise_end(io.config, sent_at, stickiness));
            if let Some(before) = before
                && before >= self.fortification.woke_at()
                && self.lease.answered(&self.members, self.own) > Some(before)
            {
                self.election.record_quorum_contact(io, before);
            }
            if !self.needs_heartbeat_response(from, io.now) {
                return;
            }
        }
        self.step(heartbeat_into(
            MessageType::MsgHeartbeatResponse,
            from,
            heartbeat,
        ));
        self.process_ready(io);
    }

    /// Handles a lost or new connection to a server. All messages in flight are lost.
    pub(crate) fn reset_peer(&mut self, io: &mut GroupIo<'_>, server: ServerId) {
        self.forget_leader(io, server);
        if !self.is_leader() {
            return;
        }
        self.forget_follower(io, server);
        let replicas: Vec<ReplicaId> = crate::members::all(&self.members)
            .filter(|replica| replica.server() == server)
            .collect();
        for replica in replicas {
            self.cancel_snapshot(replica);
            self.engine.report_unreachable(replica.0);
        }
        self.review_quiescence(io);
        self.process_ready(io);
    }

    /// Stops participating in the group. A leader transfers its leadership first.
    pub(crate) fn fail(&mut self, io: &mut GroupIo<'_>, reason: String) {
        if self.failure.is_some() {
            return;
        }
        if self.is_leader() {
            self.hand_over_and_step_down(io);
        }
        self.process_ready(io);
        self.withdraw_support(io);
        self.failure = Some(reason);
        self.unstored.clear();
        self.incoming_snapshot = None;
    }

    /// Whether raft-rs needs a follower's heartbeat response.
    fn needs_heartbeat_response(&mut self, replica: ReplicaId, now: Micros) -> bool {
        let last = self.engine.raft.raft_log.last_index();
        let Some(progress) = self.engine.raft.mut_prs().get_mut(replica.0) else {
            return false;
        };
        // raft-rs would keep probing a follower that lacks nothing until the next entry.
        if progress.state == ProgressState::Probe && progress.matched == last {
            progress.become_replicate();
        }
        let replicates = progress.state == ProgressState::Replicate && !progress.ins.full();
        let matched = progress.matched;
        !replicates || self.stall_detector.has_stalled(replica, matched, now) && matched < last
    }
}

fn heartbeat_into(kind: MessageType, from: ReplicaId, heartbeat: Heartbeat) -> EngineMessage {
    let mut out = EngineMessage {
        from: from.0,
        term: heartbeat.term,
        commit: heartbeat.committed,
        ..EngineMessage::default()
    };
    out.set_msg_type(kind);
    out
}
