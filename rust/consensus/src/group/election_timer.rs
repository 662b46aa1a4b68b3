//! The election timer of a replica: tick length, election timeout and leader stickiness.

use synced_protocol::{id::ReplicaId, store::Members, time::Micros};

use super::{
    adaptive_timeout::{AdaptiveTimeout, TICKS_MAX},
    io::GroupIo,
};
use crate::{config::RaftConfig, members};

/// Maximum number of missed ticks to run after a stall. Waiting messages are then handled before a leader is taken for dead.
const CATCH_UP_TICKS_MAX: u64 = 2;

/// A longer gap in local time may be a jump of the clock.
const CLOCK_JUMP_MIN: Micros = Micros::from_millis(200);

/// How many times the election timeout doubles at most.
pub(super) const TIMEOUT_DOUBLINGS_MAX: u32 = 5;

/// How many times longer the ticks are while the cluster has nothing to do.
const RESTING_TICK_FACTOR: u64 = 20;

/// Timers and counters for elections.
#[derive(Debug)]
pub(super) struct ElectionTimer {
    /// The present length of a tick. A follower's is that of its leader.
    tick: Micros,
    /// Whether this replica leads and there is nothing to do.
    is_idle: bool,
    /// When the next tick is due.
    next_tick: Micros,
    /// When this replica last heard a leader, or started.
    last_contact: Micros,
    /// The last known leader.
    last_leader: Option<ReplicaId>,
    /// Campaigns since a leader was heard.
    campaigns: u32,
    /// Campaigns that won the pre-vote but not the election.
    failed_elections: u32,
    adaptive_timeout: AdaptiveTimeout,
    /// Until when this replica votes for nobody else, as it has told a leader.
    no_votes_until: Micros,
    /// When the heartbeat that is being answered was sent, by the leader's clock.
    heartbeat_sent_at: Micros,
}

impl ElectionTimer {
    pub(super) fn new(now: Micros, config: &RaftConfig) -> Self {
        Self {
            tick: config.tick,
            is_idle: false,
            next_tick: now,
            last_contact: now,
            last_leader: None,
            campaigns: 0,
            failed_elections: 0,
            adaptive_timeout: AdaptiveTimeout::new(now),
            no_votes_until: now + stickiness_max(config),
            heartbeat_sent_at: Micros::ZERO,
        }
    }

    pub(super) const fn next_tick(&self) -> Micros {
        self.next_tick
    }

    /// Begins anew after quiescence, as if the leader had just been heard: it may be there, and wakes too.
    pub(super) const fn restart(&mut self, now: Micros) {
        self.next_tick = now;
        self.last_contact = now;
    }

    pub(super) const fn tick(&self) -> Micros {
        self.tick
    }

    /// Takes over the length of the leader's ticks, within the limits of this replica's own.
    pub(super) fn follow_tick(&mut self, config: &RaftConfig, tick: Micros) {
        self.tick = tick.clamp(config.tick, resting_tick(config));
    }

    pub(super) const fn set_heartbeat_sent_at(&mut self, sent_at: Micros) {
        self.heartbeat_sent_at = sent_at;
    }

    pub(super) const fn heartbeat_sent_at(&self) -> Micros {
        self.heartbeat_sent_at
    }

    /// How many ticks to run now.
    pub(super) fn due_ticks(&mut self, now: Micros) -> u64 {
        if now < self.next_tick {
            return 0;
        }
        let due_ticks = now.since(self.next_tick).0 / self.tick.0 + 1;
        self.next_tick = self.next_tick + Micros(due_ticks * self.tick.0);
        due_ticks.min(CATCH_UP_TICKS_MAX)
    }

    /// Local time goes on. If it is far past the next tick, the clock may have jumped there, as after a suspended process: then the leader's
    /// has not, and what it was promised lasts so much longer here.
    pub(super) fn notice_time(&mut self, before: Micros, now: Micros) {
        let late = now.since(self.next_tick.max(before));
        if late >= CLOCK_JUMP_MIN && self.no_votes_until > before {
            self.no_votes_until = self.no_votes_until + late;
        }
    }

    /// Chooses the length of the leader's ticks, and with it of its followers'. They are longer while there is nothing to do, and where
    /// heartbeats are answered late, as on a busy machine: the lease has to last until then.
    pub(super) fn pace_leader(&mut self, io: &GroupIo<'_>) {
        let config = io.config;
        self.tick = if self.is_idle {
            resting_tick(config)
        } else {
            let least = config.election_ticks as usize;
            let ticks = self.adaptive_timeout.ticks(io.now, least);
            Micros(config.tick.0 * ticks as u64 / u64::from(config.election_ticks))
        };
    }

    /// Records that a quorum has answered a newer heartbeat than the one sent at `before`. That this leader has waited longer than usual with
    /// the newer one does not count.
    pub(super) fn record_quorum_contact(&mut self, io: &GroupIo<'_>, before: Micros) {
        let waited = self.tick.since(io.config.tick);
        let silence = io.now.since(before).since(waited);
        let adaptive_timeout = &mut self.adaptive_timeout;
        adaptive_timeout.record_silence(io.now, silence, io.config.tick);
    }

    pub(super) fn sticks_to_leader(&self, io: &GroupIo<'_>) -> bool {
        let least = ticks_less_half(io.config.election_ticks.into(), io.config.tick);
        io.now < self.no_votes_until.max(self.last_contact + least)
    }

    /// How long this replica votes for nobody else from now on, for the response to a heartbeat: as long as it would not campaign itself.
    /// So the lease of a leader on a busy machine, whose heartbeats are late, does not end between them.
    pub(super) fn stick_to_leader(&mut self, io: &GroupIo<'_>) -> Micros {
        let stickiness = self.stickiness(io).min(stickiness_max(io.config));
        let until = io.now + stickiness;
        self.no_votes_until = until.max(self.no_votes_until);
        stickiness
    }

    /// Half a tick less than the shortest election timeout, since another follower may have heard the leader that much earlier.
    fn stickiness(&self, io: &GroupIo<'_>) -> Micros {
        let ticks = self.adapted_timeout(io, io.config.election_ticks as usize);
        ticks_less_half(ticks as u64, self.tick)
    }

    /// The shortest election timeout in ticks of the present length, at least `least`.
    fn adapted_timeout(&self, io: &GroupIo<'_>, least: usize) -> usize {
        let adapted = self.adaptive_timeout.ticks(io.now, 0) as u64;
        let adapted = (adapted * io.config.tick.0).div_ceil(self.tick.0);
        least.max(adapted as usize)
    }

    /// The election timeout in ticks. Each voter's is longer than that of the previous one by server number. In the first campaign the last
    /// leader comes last, and the timeout adapts to recent silences of live leaders. It doubles after each failed election, because votes
    /// may have come too late.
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

    fn election_rank(&self, members: &Members, own: ReplicaId) -> usize {
        let voters = members::all_voters(members);
        let before = voters.iter().filter(|voter| **voter < own).count();
        match self.last_leader.filter(|leader| voters.contains(leader)) {
            Some(leader) if self.campaigns == 0 => {
                if leader == own {
                    voters.len() - 1
                } else {
                    before - usize::from(leader < own)
                }
            }
            _ => before,
        }
    }

    /// Records that the leader of the current term was heard, by any message.
    pub(super) fn record_leader_contact(&mut self, io: &GroupIo<'_>, leader: ReplicaId) {
        // If this replica campaigned meanwhile, it was a partition and not a late leader.
        if self.last_leader == Some(leader) && self.campaigns == 0 {
            let silence = io.now.since(self.last_contact);
            let expected = self.tick.since(io.config.tick);
            let adaptive_timeout = &mut self.adaptive_timeout;
            adaptive_timeout.record_silence(io.now, silence.since(expected), io.config.tick);
        }
        self.last_contact = io.now;
        self.last_leader = Some(leader);
        self.campaigns = 0;
        self.failed_elections = 0;
        self.next_tick = io.now + self.tick;
    }

    /// Records that this replica leads.
    pub(super) const fn reset_campaigns(&mut self, own: ReplicaId) {
        self.is_idle = false;
        self.last_leader = Some(own);
        self.campaigns = 0;
        self.failed_elections = 0;
    }

    /// Sets whether the leader is idle. A change takes effect with an immediate tick.
    pub(super) fn set_idle(&mut self, io: &GroupIo<'_>, is_idle: bool) {
        if self.is_idle != is_idle {
            self.is_idle = is_idle;
            self.pace_leader(io);
            self.next_tick = io.now;
        }
    }

    /// Returns whether the last leader contact is too recent for this replica to campaign.
    pub(super) fn has_recent_contact(&self, io: &GroupIo<'_>) -> bool {
        io.now < self.last_contact + self.stickiness(io)
    }

    pub(super) const fn record_failed_election(&mut self) {
        self.failed_elections += 1;
    }

    pub(super) const fn record_campaign(&mut self, config: &RaftConfig) {
        self.tick = config.tick;
        self.campaigns += 1;
    }
}

/// The longest time for which a replica that has heard a leader votes for nobody else, by its own clock. After a restart it votes for nobody
/// for as long.
pub(super) const fn stickiness_max(config: &RaftConfig) -> Micros {
    let ticks = if config.election_ticks as usize > TICKS_MAX {
        config.election_ticks as u64
    } else {
        TICKS_MAX as u64
    };
    ticks_less_half(ticks, config.tick)
}

const fn resting_tick(config: &RaftConfig) -> Micros {
    Micros(config.tick.0 * RESTING_TICK_FACTOR)
}

const fn ticks_less_half(ticks: u64, tick: Micros) -> Micros {
    Micros(tick.0 * ticks - tick.0 / 2)
}
