//! The election timer, campaigns and leader stickiness. Leader stickiness means that a replica
//! grants no votes for a while after contact with a leader.
//!
//! raft-rs counts ticks, which have an arbitrary phase and may be late. Two things need a real
//! clock: leader stickiness, on which the leader lease depends, and the order in which followers
//! campaign, which determines how long an election takes. A follower therefore restarts its ticks
//! on every message from the leader, and withholds the tick that starts a campaign until leader
//! stickiness has ended.

use raft::StateRole;
use synced_protocol::{id::ReplicaId, time::Micros};

use super::{Group, GroupIo, HeldPreVote};
use crate::{
    codec::{GroupMessage, VoteRequest},
    liveness::Watcher,
    members,
    pace::Pace,
};

impl Group {
    /// Accounts for a possible jump of the local clock from `before` to `now`.
    pub(crate) fn notice_time(&mut self, before: Micros, now: Micros) {
        self.election.notice_time(before, now);
    }

    /// Runs the timers, once the [deadline](Self::deadline) has passed.
    pub(crate) fn advance(&mut self, io: &mut GroupIo<'_>) {
        let is_due = |deadline: Option<Micros>| deadline.is_some_and(|at| at <= io.now);
        if is_due(self.proposals.deadline()) {
            self.expedite();
        }
        let is_timer_due = is_due(self.timer_deadline());
        if let Some(held) = self.held_pre_vote.take_if(|held| held.until <= io.now) {
            return self.release_pre_vote(io, held);
        }
        if !is_timer_due {
            return;
        }
        if self.fortification.is_quiescent() {
            return self.run_watchdog(io);
        }
        for _ in 0..self.election.due_ticks(io.now) {
            if self.needs_ticks() {
                self.tick(io);
            }
        }
    }

    pub(crate) fn deadline(&self) -> Option<Micros> {
        let held = self.held_pre_vote.map(|held| held.until);
        let deadlines = [self.timer_deadline(), self.proposals.deadline(), held];
        deadlines.into_iter().flatten().min()
    }

    fn timer_deadline(&self) -> Option<Micros> {
        if self.needs_ticks() {
            Some(self.election.next_tick())
        } else {
            self.fortification.watchdog()
        }
    }

    /// Whether this replica ticks. A leader without followers, a replica that cannot campaign and a
    /// quiescent replica do not.
    pub(crate) fn needs_ticks(&self) -> bool {
        if self.failure.is_some()
            || self.fortification.is_quiescent()
            || self.is_quiescent_follower()
        {
            return false;
        }
        if self.is_leader() {
            !self.is_serving() || !self.is_only_member() || self.target_members.is_some()
        } else {
            self.engine.raft.promotable()
        }
    }

    pub(crate) fn set_pace(&mut self, io: &mut GroupIo<'_>, pace: Pace) {
        if pace == self.election.pace() {
            return;
        }
        self.change_ping_pace(io, pace);
        self.election.set_pace(pace);
        if self.is_leader() {
            self.election.tick_now(io);
        } else if self.lost_leader.is_some() {
            self.schedule_campaign(io);
        } else if self.engine.raft.leader_id == raft::INVALID_ID {
            self.election.pace_election(io);
        }
    }

    /// The time until which this replica has promised not to vote.
    pub(crate) const fn no_votes_until(&self) -> Micros {
        self.election.no_votes_until()
    }

    /// Starts a pre-vote without waiting for the election timeout, unless there is a leader or an
    /// election is under way.
    pub(crate) fn campaign(&mut self, io: &mut GroupIo<'_>) {
        let raft = &self.engine.raft;
        let is_free = matches!(raft.state, StateRole::Follower | StateRole::PreCandidate);
        if self.failure.is_some()
            || !is_free
            || !raft.promotable()
            || self.has_unstored_vote()
            || self.is_quiescent_follower()
            || io.now < self.election.recent_until(io)
            || !self.may_campaign(io)
        {
            return;
        }
        // raft-rs refuses while a membership change is not applied. The timeout then takes over.
        let _ = self.engine.campaign();
        self.engine.raft.election_elapsed = 0;
        self.record_campaign(io);
        self.process_ready(io);
    }

    fn tick(&mut self, io: &mut GroupIo<'_>) {
        if self.is_leader() {
            self.election.pace_leader(io);
            self.engine.tick();
            self.tick_leader(io);
        } else {
            self.tick_follower(io);
        }
        self.process_ready(io);
    }

    fn tick_leader(&mut self, io: &mut GroupIo<'_>) {
        self.end_leader_transfer();
        self.lease.tick(&self.members, self.own);
        self.count_pongs(io);
        if self.lease.quorum_silence(&self.members, self.own) >= io.config.quorum_silence_ticks {
            self.step_down();
        }
        self.retry_snapshots(io);
        self.advance_membership(io);
        self.fortify(io);
    }

    fn tick_follower(&mut self, io: &GroupIo<'_>) {
        // An election may take as long as the voters' disk writes.
        if self.has_unstored_vote() {
            return;
        }
        let timeout = self.election.election_timeout(io, &self.members, self.own);
        let raft = &mut self.engine.raft;
        raft.set_randomized_election_timeout(timeout);
        let is_split = raft.state == StateRole::Candidate && self.election.is_retry_due(io.now);
        if self.lost_leader.is_some() || is_split {
            raft.election_elapsed = timeout;
        }
        let campaign_due = raft.promotable() && raft.election_elapsed + 1 >= timeout;
        if campaign_due && !self.may_campaign(io) {
            return;
        }
        if campaign_due && self.engine.raft.state == StateRole::Candidate {
            self.election.record_failed_election();
        }
        self.engine.tick();
        if campaign_due && self.engine.raft.state != StateRole::Follower {
            self.record_campaign(io);
        }
    }

    fn record_campaign(&mut self, io: &GroupIo<'_>) {
        self.lost_leader = None;
        self.election.record_campaign(io);
        self.counters.elections_started += 1;
    }

    /// The time until which this replica has promised a leader not to vote.
    fn sticks_until(&self, io: &GroupIo<'_>) -> Micros {
        if self.has_leader_crashed(io) {
            return Micros::ZERO;
        }
        let promised = self.watcher(io).map(Watcher::promised_until);
        (self.election.sticks_until(io)).max(promised.unwrap_or_default())
    }

    fn sticks_to_leader(&self, io: &GroupIo<'_>) -> bool {
        io.now < self.sticks_until(io)
    }

    /// The time until which this replica grants no pre-votes.
    fn no_pre_votes_until(&self, io: &GroupIo<'_>) -> Micros {
        if self.has_leader_crashed(io) {
            return Micros::ZERO;
        }
        let recent = match self.watcher(io).filter(|_| self.is_quiescent_follower()) {
            Some(watcher) => watcher.recent_until(),
            None => self.election.recent_until(io),
        };
        recent.max(self.sticks_until(io))
    }

    /// Keeps the first ignored pre-vote until it can be answered. The followers of a failed leader
    /// have not all had its last message, and the candidate would otherwise wait for another
    /// timeout. To Raft, this is only a delayed message.
    pub(super) fn hold_pre_vote(
        &mut self,
        io: &GroupIo<'_>,
        from: ReplicaId,
        request: VoteRequest,
    ) {
        let until = self.no_pre_votes_until(io);
        if request.pre_vote && io.now < until && !self.is_leader() {
            let earlier = self.held_pre_vote.filter(|held| self.is_current(io, held));
            self.held_pre_vote = Some(earlier.unwrap_or(HeldPreVote {
                from,
                request,
                received_at: io.now,
                until,
            }));
        }
    }

    /// Whether there has been no sign of a leader since a pre-vote arrived.
    fn is_current(&self, io: &GroupIo<'_>, held: &HeldPreVote) -> bool {
        let contact = self.watcher(io).map(Watcher::last_contact);
        !self.is_leader() && contact.max(self.election.last_contact()) <= Some(held.received_at)
    }

    fn release_pre_vote(&mut self, io: &mut GroupIo<'_>, held: HeldPreVote) {
        if self.is_current(io, &held) {
            self.receive(io, held.from, GroupMessage::VoteRequest(held.request));
        }
    }

    /// Handles the request of another candidate in the same term. Their votes may be split, so the
    /// one that ranks first campaigns again without waiting for its timeout.
    pub(super) fn notice_rival(&mut self, io: &GroupIo<'_>, from: ReplicaId, request: VoteRequest) {
        let rank = |replica| self.election.election_rank(&self.members, replica);
        if self.engine.raft.state == StateRole::Candidate
            && !request.pre_vote
            && request.term == self.term()
            && rank(self.own) < rank(from)
        {
            self.election.retry_soon(io);
        }
    }

    /// Whether this replica may campaign. A single voter waits until its entries are stored,
    /// because it wins immediately and raft-rs does not expect unstored entries at that point.
    fn may_campaign(&self, io: &GroupIo<'_>) -> bool {
        !self.sticks_to_leader(io)
            && !self.has_unstored_snapshot()
            && (self.unstored.is_empty() || members::all_voters(&self.members).len() > 1)
    }

    /// Whether to ignore a vote request. Requests are ignored while there is a current leader, or
    /// while a promise made before a restart may still hold. Pre-votes are also ignored while
    /// leader contact is too recent for this replica to campaign.
    ///
    /// An empty replica never votes, because it may have had this group before, and deleted its log
    /// and its vote.
    pub(super) fn ignores_vote_request(&self, io: &GroupIo<'_>, request: VoteRequest) -> bool {
        if self.members.voters.is_empty() {
            return true;
        }
        if request.leader_transfer {
            return false;
        }

        self.sticks_to_leader(io)
            || (request.pre_vote && io.now < self.no_pre_votes_until(io))
            || (self.is_leader() && self.leader_transfer.is_none())
    }

    /// Steps down without naming a successor. The followers' election timeouts will expire.
    pub(super) fn step_down(&mut self) {
        let term = self.term();
        self.engine.raft.become_follower(term, raft::INVALID_ID);
    }

    /// Restarts the election timeout after any message from the leader of the current term.
    pub(super) fn record_leader_contact(&mut self, io: &GroupIo<'_>, leader: ReplicaId) {
        self.engine.raft.election_elapsed = 0;
        if self.lost_leader.take().is_some() {
            self.election.restart(io);
        }
        self.election
            .record_leader_contact(io, leader, self.support.is_none());
    }
}
