//! The election timer of a replica: tick length, election timeout and leader stickiness.

use synced_protocol::{
    id::{GroupId, ReplicaId},
    store::Members,
    time::Micros,
};

use super::io::GroupIo;
use crate::{
    adaptive_timeout::{AdaptiveTimeout, stickiness_max, ticks_less_half},
    config::RaftConfig,
    members,
    pace::Pace,
};

/// The maximum number of missed ticks to run after a stall. This lets queued messages be handled
/// before the leader is presumed dead.
const CATCH_UP_TICKS_MAX: u64 = 2;

/// A longer gap in local time may be a clock jump.
pub(crate) const CLOCK_JUMP_MIN: Micros = Micros::from_millis(200);

/// The maximum number of times that the election timeout doubles.
pub(super) const TIMEOUT_DOUBLINGS_MAX: u32 = 5;

/// The campaigns of dormant groups are spread over this many steps of a sixteenth of their tick, so
/// that they do not delay each other or the groups that have players.
const DORMANT_STEPS: usize = 64;
/// The maximum number of times that the tick doubles while campaigns find no quorum.
const BACKOFF_DOUBLINGS_MAX: u32 = 8;

/// Timers and counters for elections.
#[derive(Debug)]
pub(super) struct ElectionTimer {
    /// The current tick length. A follower uses its leader's tick length.
    tick: Micros,
    pace: Pace,
    /// Rotates the order in which voters campaign, so that the groups of a failed leader elect
    /// different successors.
    rotation: usize,
    /// The time of the next tick.
    next_tick: Micros,
    /// The time of the last contact with a leader.
    last_contact: Option<Micros>,
    /// Whether heartbeats were expected after that contact, so that a gap counts as silence.
    expects_heartbeats: bool,
    /// The last known leader.
    last_leader: Option<ReplicaId>,
    /// The number of campaigns since the last contact with a leader.
    campaigns: u32,
    /// Campaigns that won the pre-vote but not the election.
    failed_elections: u32,
    /// The start of the last campaign.
    campaigned_at: Micros,
    /// The time from which that campaign is repeated, because its votes may be split.
    retry_at: Option<Micros>,
    adaptive_timeout: AdaptiveTimeout,
    /// The time until which this replica has promised a leader not to vote for another candidate.
    no_votes_until: Micros,
    /// The send time of the heartbeat being answered, on the leader's clock.
    heartbeat_sent_at: Micros,
}

impl ElectionTimer {
    pub(super) fn new(io: &GroupIo<'_>, group: GroupId, no_votes_until: Micros) -> Self {
        Self {
            tick: io.config.tick,
            pace: Pace::default(),
            rotation: group.0.saturating_sub(1) as usize,
            next_tick: io.now,
            last_contact: None,
            expects_heartbeats: false,
            last_leader: None,
            campaigns: 0,
            failed_elections: 0,
            campaigned_at: Micros::ZERO,
            retry_at: None,
            adaptive_timeout: AdaptiveTimeout::new(io.now),
            no_votes_until,
            heartbeat_sent_at: Micros::ZERO,
        }
    }

    pub(super) const fn no_votes_until(&self) -> Micros {
        self.no_votes_until
    }

    pub(super) const fn next_tick(&self) -> Micros {
        self.next_tick
    }

    pub(super) const fn tick(&self) -> Micros {
        self.tick
    }

    /// Adopts the leader's tick length, clamped to this replica's limits.
    pub(super) fn follow_tick(&mut self, config: &RaftConfig, tick: Micros) {
        self.tick = tick.clamp(config.tick, Pace::Idle.tick(config));
    }

    pub(super) const fn set_heartbeat_sent_at(&mut self, sent_at: Micros) {
        self.heartbeat_sent_at = sent_at;
    }

    pub(super) const fn heartbeat_sent_at(&self) -> Micros {
        self.heartbeat_sent_at
    }

    /// Returns the number of ticks that are due.
    pub(super) fn due_ticks(&mut self, now: Micros) -> u64 {
        if now < self.next_tick {
            return 0;
        }
        let due_ticks = now.since(self.next_tick).0 / self.tick.0 + 1;
        self.next_tick = self.next_tick + Micros(due_ticks * self.tick.0);
        due_ticks.min(CATCH_UP_TICKS_MAX)
    }

    /// Detects forward clock jumps, such as after the process was suspended. The leader's clock may
    /// not have jumped, so the promise not to vote is extended by the size of the jump.
    pub(super) fn notice_time(&mut self, before: Micros, now: Micros) {
        let late = now.since(self.next_tick.max(before));
        if late >= CLOCK_JUMP_MIN && self.no_votes_until > before {
            self.no_votes_until = self.no_votes_until + late;
        }
    }

    /// Chooses the tick length for the leader and its followers. Ticks are longer at a slow pace.
    /// They also grow when heartbeat responses are late, as on a busy machine, because the lease
    /// must last until the responses arrive.
    pub(super) fn pace_leader(&mut self, io: &GroupIo<'_>) {
        self.tick = self
            .adaptive_timeout
            .tick(io.now, io.config)
            .max(self.paced_tick(io.config));
    }

    /// The tick length for the pace. Only pings are ever slower than the idle pace, so that a
    /// dormant group gets its work done and quiesces.
    fn paced_tick(&self, config: &RaftConfig) -> Micros {
        self.pace.min(Pace::Idle).tick(config)
    }

    /// Records that a quorum has acknowledged a heartbeat sent after `before`. Delay that results
    /// from the leader's lengthened ticks does not count as silence.
    pub(super) fn record_quorum_contact(&mut self, io: &GroupIo<'_>, before: Micros) {
        let waited = self.tick.since(io.config.tick);
        let silence = io.now.since(before).since(waited);
        let adaptive_timeout = &mut self.adaptive_timeout;
        adaptive_timeout.record_silence(io.now, silence, io.config.tick);
    }

    /// The time until which this replica grants no votes.
    pub(super) fn sticks_until(&self, io: &GroupIo<'_>) -> Micros {
        let least = ticks_less_half(io.config.election_ticks.into(), io.config.tick);
        let after_contact = self.last_contact.map(|at| at + least);
        self.no_votes_until.max(after_contact.unwrap_or_default())
    }

    pub(super) const fn last_leader(&self) -> Option<ReplicaId> {
        self.last_leader
    }

    pub(super) const fn last_contact(&self) -> Option<Micros> {
        self.last_contact
    }

    /// Promises not to vote until this replica's own election timeout is about to expire, and
    /// returns that duration for the heartbeat response. This keeps the lease of a busy leader from
    /// expiring between late heartbeats.
    pub(super) fn stick_to_leader(&mut self, io: &GroupIo<'_>) -> Micros {
        let stickiness = self.stickiness(io).min(stickiness_max(io.config));
        let until = io.now + stickiness;
        self.no_votes_until = until.max(self.no_votes_until);
        stickiness
    }

    /// Returns half a tick less than the shortest election timeout.
    fn stickiness(&self, io: &GroupIo<'_>) -> Micros {
        let ticks = self.adapted_timeout(io, io.config.election_ticks as usize);
        ticks_less_half(ticks as u64, self.tick)
    }

    /// Returns the shortest election timeout in ticks of the current length, and at least `least`.
    fn adapted_timeout(&self, io: &GroupIo<'_>, least: usize) -> usize {
        self.adaptive_timeout
            .ticks_of(io.now, io.config, self.tick, least)
    }

    /// Returns the election timeout in ticks. Timeouts are staggered by server id. In the first
    /// campaign, the previous leader has the longest timeout, and the timeout adapts to recent
    /// silences of live leaders. It doubles after each failed election, because votes may have
    /// arrived too late.
    pub(super) fn election_timeout(
        &self,
        io: &GroupIo<'_>,
        members: &Members,
        own: ReplicaId,
    ) -> usize {
        let config = io.config;
        let longer =
            (1 << self.failed_elections.min(TIMEOUT_DOUBLINGS_MAX)) * config.election_ticks;
        let base = if self.campaigns == 0 {
            self.adapted_timeout(io, longer as usize)
        } else {
            longer as usize
        };
        base + config.stagger_ticks as usize * self.election_rank(members, own)
    }

    /// Returns a voter's position in the order of campaigns.
    pub(super) fn election_rank(&self, members: &Members, own: ReplicaId) -> usize {
        let voters = members::all_voters(members);
        let count = voters.len().max(1);
        let place = |replica: ReplicaId| {
            (voters.range(..replica).count() + count - self.rotation % count) % count
        };
        let before = place(own);
        match self.last_leader.filter(|leader| voters.contains(leader)) {
            Some(leader) if self.campaigns == 0 => {
                if leader == own {
                    voters.len() - 1
                } else {
                    before - usize::from(place(leader) < before)
                }
            }
            _ => before,
        }
    }

    /// Records any message from the leader of the current term.
    pub(super) fn record_leader_contact(
        &mut self,
        io: &GroupIo<'_>,
        leader: ReplicaId,
        expects_heartbeats: bool,
    ) {
        // If this replica has campaigned since, the silence was a partition rather than a slow
        // leader.
        if let Some(last_contact) = self.last_contact
            && self.expects_heartbeats
            && self.last_leader == Some(leader)
            && self.campaigns == 0
        {
            let silence = io.now.since(last_contact);
            let expected = self.tick.since(io.config.tick);
            let adaptive_timeout = &mut self.adaptive_timeout;
            adaptive_timeout.record_silence(io.now, silence.since(expected), io.config.tick);
        }
        self.last_contact = Some(io.now);
        self.expects_heartbeats = expects_heartbeats;
        self.last_leader = Some(leader);
        self.campaigns = 0;
        (self.failed_elections, self.retry_at) = (0, None);
        self.next_tick = io.now + self.tick;
    }

    /// Resets the campaign state after this replica has become the leader.
    pub(super) fn start_leading(&mut self, io: &GroupIo<'_>, own: ReplicaId) {
        self.set_tick(io, io.config.tick);
        self.last_leader = Some(own);
        self.campaigns = 0;
        (self.failed_elections, self.retry_at) = (0, None);
    }

    pub(super) const fn pace(&self) -> Pace {
        self.pace
    }

    pub(super) const fn set_pace(&mut self, pace: Pace) {
        self.pace = pace;
    }

    /// Changes the tick length, and brings the next tick forward if it is shorter.
    fn set_tick(&mut self, io: &GroupIo<'_>, tick: Micros) {
        self.tick = tick;
        self.next_tick = self.next_tick.min(io.now + tick);
    }

    /// Makes a leader tick at once.
    pub(super) fn tick_now(&mut self, io: &GroupIo<'_>) {
        self.pace_leader(io);
        self.next_tick = io.now;
    }

    /// Makes a follower tick again, at its own pace.
    pub(super) fn restart(&mut self, io: &GroupIo<'_>) {
        self.tick = self.paced_tick(io.config);
        self.next_tick = io.now + self.tick;
    }

    /// Applies a new pace to a replica without a leader.
    pub(super) fn pace_election(&mut self, io: &GroupIo<'_>) {
        self.campaigns = self.campaigns.min(1);
        self.set_tick(
            io,
            if self.campaigns == 0 {
                self.paced_tick(io.config)
            } else {
                io.config.tick
            },
        );
    }

    /// Sets the next tick to the time at which this replica campaigns, given that the leader's last
    /// ping was at `last_ping`. A group whose pace is slower than its pair's waits longer. `None`
    /// means that the leader has crashed, so that only the order of campaigns is kept.
    pub(super) fn schedule_campaign(
        &mut self,
        io: &GroupIo<'_>,
        last_ping: Option<Micros>,
        members: &Members,
        own: ReplicaId,
    ) {
        let config = io.config;
        let (ticks, tick) = (u64::from(config.election_ticks), self.pace.tick(config).0);
        let steps = if self.pace == Pace::Dormant {
            self.rotation % DORMANT_STEPS
        } else {
            0
        };
        let timeout = last_ping.map_or(io.now, |at| at + Micros(tick * ticks));
        let timeout = timeout + Micros(tick / 16 * steps as u64);
        // The other followers also stick to the leader after its last entry.
        let unstuck = last_ping
            .and(self.last_contact)
            .map(|at| at + Micros(config.tick.0 * ticks));
        let stagger =
            (self.paced_tick(config).0 / 2).max(config.tick.0) * u64::from(config.stagger_ticks);
        let rank = self.election_rank(members, own) as u64;
        self.next_tick =
            io.now.max(timeout).max(unstuck.unwrap_or_default()) + Micros(stagger * rank);
        self.tick = config.tick;
    }

    /// Grants no votes before `until`.
    pub(super) fn promise(&mut self, until: Micros) {
        self.no_votes_until = self.no_votes_until.max(until);
    }

    /// The time until which the last leader contact is too recent for this replica to campaign.
    pub(super) fn recent_until(&self, io: &GroupIo<'_>) -> Micros {
        self.last_contact
            .map_or(Micros::ZERO, |at| at + self.stickiness(io))
    }

    /// Shortens the timeout of a candidate that has a rival. The remaining votes get as much time
    /// as the campaign has taken so far, which covers a round trip at any distance.
    pub(super) fn retry_soon(&mut self, io: &GroupIo<'_>) {
        let wait = io.now.since(self.campaigned_at).max(self.tick);
        self.retry_at.get_or_insert(io.now + wait);
    }

    pub(super) fn is_retry_due(&self, now: Micros) -> bool {
        self.retry_at.is_some_and(|at| at <= now)
    }

    pub(super) const fn record_failed_election(&mut self) {
        self.failed_elections = self.failed_elections.saturating_add(1);
    }

    /// Counts a campaign. Repeated campaigns slow down to the group's pace, so that a server
    /// without a quorum is not kept busy by its many groups.
    pub(super) fn record_campaign(&mut self, io: &GroupIo<'_>) {
        let tick = Micros(io.config.tick.0 << (self.campaigns / 2).min(BACKOFF_DOUBLINGS_MAX));
        self.set_tick(io, tick.min(self.pace.tick(io.config)));
        self.campaigns = self.campaigns.saturating_add(1);
        (self.campaigned_at, self.retry_at) = (io.now, None);
    }
}
