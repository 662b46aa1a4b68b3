//! Keeps session time the same on all servers, and continuous across changes of leader.
//!
//! Session time is the leader's clock. Every server measures its offset to all others, as NTP does.
//! A follower adopts the leader's session time and keeps it after winning an election, so that no
//! player's clock jumps. A server is *not synchronized* if it has too few samples, or if its clock
//! may have been changed. It then derives its timestamps from the latest timestamp that it
//! received, instead of from its own clock.
//!
//! The wall clock is read only when no server has session time, and only to measure the downtime.
//! If that is negative or exceeds [`DOWNTIME_MAX`], session time continues from the stored time.
//!
//! An *offset* is a clock's time minus this server's local time, in microseconds.

mod samples;
pub(super) mod time_sync;
mod wall_clock;

use std::collections::BTreeMap;

use synced_protocol::{
    error::DecodeError,
    hlc::{ClockAhead, HlcClock, HlcTimestamp},
    id::ServerId,
    log_throttle::LogThrottle,
    time::Micros,
};

use self::{
    samples::{ClockSample, Disagreement, PeerClock},
    time_sync::{TimeResponse, TimeSync},
    wall_clock::WallClock,
};
use super::{
    config::{CLOCK_STEP_MAX, DOWNTIME_MAX, TIME_RECORD_INTERVAL},
    membership::Membership,
    stats::ClusterStats,
};

/// The servers of a new cluster count their timestamps up from zero until they are synchronized.
const FIRST_REAL_TIME: Micros = Micros::from_secs(1);

/// Session time as this server knows it, with a hybrid logical clock on top.
#[derive(Debug)]
pub(super) struct ClusterClock {
    hlc: HlcClock,
    /// Session time minus local time.
    offset_us: i64,
    is_synced: bool,
    max_offset: Micros,
    /// How far the local clock has jumped ahead since it was last synchronized.
    uncertainty: Micros,
    last_event_at: Option<Micros>,
    /// No other server that stopped together with this one has stored a later time. It is zero from
    /// the first synchronization on.
    stopped_before: Micros,
    wall: WallClock,
    peers: BTreeMap<ServerId, PeerClock>,
    /// Tracks whether most peers have a different session time.
    disagreement: Disagreement,
    offsets_refused: u64,
    log_throttle: LogThrottle,
}

impl ClusterClock {
    /// `epoch_offset` is the Unix time at which the local clock was zero.
    pub(super) fn new(max_offset: Micros, epoch_offset: Micros) -> Self {
        let offset_us = epoch_offset.0.cast_signed();
        Self {
            hlc: HlcClock::new(max_offset),
            offset_us,
            is_synced: false,
            max_offset,
            uncertainty: Micros::ZERO,
            last_event_at: None,
            stopped_before: Micros::ZERO,
            wall: WallClock::new(offset_us, max_offset),
            peers: BTreeMap::new(),
            disagreement: Disagreement::default(),
            offsets_refused: 0,
            log_throttle: LogThrottle::default(),
        }
    }

    /// Continues after the latest timestamp of this server's store.
    pub(super) fn resume(&mut self, now: Micros, stored: HlcTimestamp) {
        self.hlc.adopt(stored);
        self.stopped_before = stored.physical() + TIME_RECORD_INTERVAL;
        self.offset_us = self.without_long_downtime(now, self.offset_us);
    }

    /// Returns the wall clock minus session time, in microseconds. It is cut to whole seconds, so
    /// that it is zero on a healthy server.
    pub(super) const fn wall_lead_us(&self) -> i64 {
        self.wall.offset_us().saturating_sub(self.offset_us) / 1_000_000 * 1_000_000
    }

    /// Returns a message for the operator if session time is far from the wall clock.
    pub(super) fn calendar_error(&self) -> Option<String> {
        self.wall
            .calendar_error(self.last_event_at(), self.offset_us)
    }

    pub(super) const fn session_time(&self, now: Micros) -> Micros {
        now.shifted(self.offset_us)
    }

    pub(super) const fn is_synced(&self) -> bool {
        self.is_synced
    }

    pub(super) fn last_event_at(&self) -> Micros {
        self.last_event_at.unwrap_or_default()
    }

    pub(super) fn stamp(&mut self, now: Micros) -> HlcTimestamp {
        if self.is_synced {
            self.hlc.now(self.session_time(now))
        } else {
            self.hlc.after_latest()
        }
    }

    /// Returns a timestamp that is no less than all earlier ones, and less than all later ones.
    pub(super) fn read_stamp(&mut self, now: Micros) -> HlcTimestamp {
        if self.is_synced {
            // The first event of this microsecond still gets the counter 0.
            let first = HlcTimestamp::from_physical(self.session_time(now));
            self.hlc.adopt(HlcTimestamp(first.0.saturating_sub(1)));
        }
        self.hlc.latest()
    }

    pub(super) fn adopt(&mut self, committed: HlcTimestamp) {
        self.hlc.adopt(committed);
    }

    pub(super) fn observe(&mut self, now: Micros, remote: HlcTimestamp) -> Result<(), ClockAhead> {
        let mut latest = self.session_time(now) + self.uncertainty;
        if !self.is_synced {
            // The servers have stored different times, and need a leader to agree on one.
            latest = latest
                .max(now.shifted(self.wall.offset_us()))
                .max(self.stopped_before);
        }
        self.hlc.observe(remote, latest)
    }

    /// Records the local time. A server with peers wakes up at every tick, so a long gap means that
    /// the process was suspended or the clock was changed. The gap is then excluded from session
    /// time until the clock is synchronized again.
    pub(super) fn record_time(&mut self, now: Micros, has_peers: bool) {
        let step = now.since(self.last_event_at.replace(now).unwrap_or(now));
        if !has_peers {
            self.uncertainty = Micros::ZERO;
        } else if step > CLOCK_STEP_MAX {
            self.uncertainty = self.uncertainty + step;
            self.offset_us -= step.0.cast_signed();
            self.is_synced = false;
            self.peers
                .values_mut()
                .for_each(|peer| *peer = PeerClock::new(now));
        }
    }

    pub(super) fn set_wall_clock(&mut self, now: Micros, wall: Micros) {
        self.wall.set_offset(wall.offset_from(now));
    }

    pub(super) fn add_peer(&mut self, now: Micros, server: ServerId) {
        self.peers.insert(server, PeerClock::new(now));
    }

    pub(super) fn remove_peer(&mut self, server: ServerId) {
        self.peers.remove(&server);
    }

    pub(super) fn next_probe_at(&self) -> Option<Micros> {
        self.peers.values().map(PeerClock::next_probe_at).min()
    }

    /// Returns a peer whose probe is due, and schedules that peer's next probe.
    pub(super) fn take_due_probe(&mut self, now: Micros) -> Option<ServerId> {
        let (server, peer) = self
            .peers
            .iter_mut()
            .find(|(_, peer)| peer.next_probe_at() <= now)?;
        peer.on_probe_sent(now, self.is_synced);
        Some(*server)
    }

    pub(super) const fn respond(&self, now: Micros, requested_at: Micros) -> TimeSync {
        TimeSync::Response(TimeResponse {
            requested_at,
            session_time: self.session_time(now),
            wall: now.shifted(self.wall.offset_us()),
            is_synced: self.is_synced,
        })
    }

    /// Records a response to a probe. Returns `false` if its sender is not connected.
    pub(super) fn add_sample(
        &mut self,
        now: Micros,
        from: ServerId,
        response: &TimeResponse,
    ) -> Result<bool, DecodeError> {
        if response.requested_at > now {
            return Err(DecodeError::OutOfRange {
                what: "request time",
            });
        }
        let peer = self.peers.get_mut(&from);
        Ok(peer
            .map(|peer| peer.push(ClockSample::new(now, response)))
            .is_some())
    }

    /// Adopts session time from the peers, unless this server is a synchronized leader. Returns
    /// `true` if this server leads with a wrong clock and must step down.
    pub(super) fn sync(&mut self, now: Micros, membership: &Membership) -> bool {
        let mut must_step_down = false;
        if !membership.is_leader() {
            self.follow_leader(now, membership.leader());
        } else if !self.is_synced {
            must_step_down = !self.sync_as_leader(now, membership);
        }
        let others = self
            .best_samples()
            .filter(|(_, best)| best.is_synced && !self.is_near(best.offset_us));
        let most_disagree = 2 * others.count() > membership.peer_count();
        if self.disagreement.update(now, most_disagree) {
            if membership.is_leader() {
                must_step_down = true;
            } else if self.is_synced {
                self.uncertainty = Micros::ZERO;
                self.offset_us = self.without_long_downtime(now, self.wall.offset_us());
                self.is_synced = false;
            }
        }
        self.check_wall_clock(now, membership.peer_count());
        if self.is_synced {
            self.wall.compare_with_session(now, self.offset_us);
        }
        must_step_down
    }

    pub(super) fn add_stats(&self, stats: &mut ClusterStats) {
        stats.time_is_sure = self.is_synced;
        stats.clock_trouble = self.wall_clock_error();
        stats.counters.answers_refused = self.offsets_refused;
        stats.counters.disagrees = self.disagreement.has_lasted(self.last_event_at());
        for peer in &mut stats.peers {
            if let Some(best) = self.best_sample(ServerId(peer.server)) {
                peer.clock_offset_us = Some(best.offset_us.saturating_sub(self.offset_us));
                peer.wall_offset_us =
                    Some(best.wall_offset_us.saturating_sub(self.wall.offset_us()));
                peer.delay_us = Some(best.delay.0);
            }
        }
    }

    fn best_sample(&self, server: ServerId) -> Option<ClockSample> {
        self.peers.get(&server)?.best()
    }

    fn best_samples(&self) -> impl Iterator<Item = (ServerId, ClockSample)> {
        self.peers
            .iter()
            .filter_map(|(server, peer)| Some((*server, peer.best()?)))
    }

    /// A server whose wall clock is far from session time ignores all Raft messages, and so does
    /// not know the leader. Such a server follows the median of its peers.
    fn follow_leader(&mut self, now: Micros, leader: Option<ServerId>) {
        let offset_us = match leader.and_then(|leader| self.best_sample(leader)) {
            Some(best) => best.is_synced.then_some(best.offset_us),
            None if self.is_synced => None,
            None => self.median_offset(self.best_samples().map(|(_, best)| best)),
        };
        let Some(offset_us) = offset_us else {
            return;
        };
        if self.is_plausible(offset_us) {
            return self.set_synced(offset_us);
        }
        self.offsets_refused += 1;
        if self.log_throttle.allows(now) {
            let leader = leader.map_or(0, |leader| leader.0);
            let ahead_us = offset_us.saturating_sub(self.offset_us);
            tracing::warn!(
                leader,
                ahead_us,
                "rejected the implausible session time of another server"
            );
        }
    }

    /// Adopts the median session time of the synchronized voters, or initializes session time if no
    /// voter is synchronized. Returns `false` if this server's clock is too far off to accept their
    /// time.
    fn sync_as_leader(&mut self, now: Micros, membership: &Membership) -> bool {
        let others = membership
            .voters()
            .filter(|server| *server != membership.own_id());
        let samples: Vec<_> = others
            .filter_map(|server| self.best_sample(server))
            .collect();
        if 2 * (samples.len() + 1) <= membership.voters().count() {
            return true;
        }
        let synced = samples.iter().filter(|sample| sample.is_synced).count();
        match self.median_offset(samples.iter().copied()) {
            Some(offset_us) => self.set_synced(offset_us),
            None if 2 * synced > samples.len() => return false,
            None => return self.start_session_time(now, &samples),
        }
        true
    }

    /// Initializes session time to the median of the wall clocks, but never earlier than the latest
    /// timestamp. With two clocks, the earlier one is used, because both servers accept it.
    ///
    /// After a jump of the local clock, the wall clocks show whether all servers were suspended
    /// together. If only this server's clock jumped, the other servers would reject its time.
    ///
    /// Returns `false` if this server cannot start it. The others accept a time that is far from
    /// their wall clocks only from a server whose wall clock agrees with theirs.
    fn start_session_time(&mut self, now: Micros, samples: &[ClockSample]) -> bool {
        let mut walls: Vec<_> = samples.iter().map(|sample| sample.wall_offset_us).collect();
        walls.push(self.wall.offset_us());
        walls.sort_unstable();
        let wall_us = walls[(walls.len() - 1) / 2];
        let pause_us = self.uncertainty.0.cast_signed();
        let offset_us = if pause_us == 0 {
            wall_us
        } else if self.wall.is_close(wall_us) {
            self.offset_us + pause_us
        } else {
            wall_us.clamp(self.offset_us, self.offset_us + pause_us)
        };
        let bounded_us = self.without_long_downtime(now, offset_us);
        if bounded_us != offset_us && !self.wall.is_close(wall_us) {
            return false;
        }
        self.set_synced(bounded_us.max(self.hlc.latest().physical().offset_from(now)));
        true
    }

    /// Returns `offset_us`, or the offset of the latest timestamp if that is too long before it.
    fn without_long_downtime(&self, now: Micros, offset_us: i64) -> i64 {
        let latest = self.hlc.latest().physical();
        if latest >= FIRST_REAL_TIME && now.shifted(offset_us).since(latest) > DOWNTIME_MAX {
            latest.offset_from(now)
        } else {
            offset_us
        }
    }

    fn median_offset(&self, samples: impl Iterator<Item = ClockSample>) -> Option<i64> {
        let offsets = samples
            .filter(|sample| sample.is_synced)
            .map(|sample| sample.offset_us);
        let mut plausible: Vec<_> = offsets
            .filter(|offset| self.is_plausible(*offset))
            .collect();
        plausible.sort_unstable();
        plausible.get(plausible.len() / 2).copied()
    }

    /// Whether an offset is within the allowed distance of this server's session time.
    fn is_near(&self, offset_us: i64) -> bool {
        let behind_max = self.max_offset.0.cast_signed();
        let ahead_max = (self.max_offset + self.uncertainty).0.cast_signed();
        (-behind_max..=ahead_max).contains(&offset_us.saturating_sub(self.offset_us))
    }

    /// Whether an offset is plausible as session time. Session time may have drifted from all wall
    /// clocks, so an unsynchronized server also trusts a peer whose wall clock agrees with its own.
    fn is_plausible(&self, offset_us: i64) -> bool {
        let confirms = |(_, sample): (_, ClockSample)| {
            sample.is_synced
                && self.wall.is_close(sample.wall_offset_us)
                && sample.offset_us.abs_diff(offset_us) <= self.max_offset.0
        };
        self.is_near(offset_us) || !self.is_synced && self.best_samples().any(confirms)
    }

    const fn set_synced(&mut self, offset_us: i64) {
        self.offset_us = offset_us;
        self.is_synced = true;
        (self.uncertainty, self.stopped_before) = (Micros::ZERO, Micros::ZERO);
    }

    /// Logs an error if the wall clock keeps differing from the wall clocks of most peers. An
    /// unsynchronized server counts only the peers that respond.
    fn check_wall_clock(&mut self, now: Micros, peer_count: usize) {
        let peers = if self.is_synced {
            peer_count
        } else {
            self.best_samples().count()
        };
        let far = self
            .best_samples()
            .filter(|(_, best)| !self.wall.is_close(best.wall_offset_us));
        let is_wrong = 2 * far.count() > peers;
        if self.wall.should_log(now, is_wrong)
            && let Some(error) = self.wall_clock_error()
        {
            tracing::error!("{error}");
        }
    }

    fn wall_clock_error(&self) -> Option<String> {
        let peers = self
            .best_samples()
            .map(|(server, best)| (server, best.wall_offset_us));
        self.wall.error(self.last_event_at(), peers, self.is_synced)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_jump_widens_the_accepted_range_until_the_next_synchronization() {
        let mut clock = ClusterClock::new(Micros::from_millis(250), Micros::ZERO);
        let (start, jump) = (Micros::from_secs(5), Micros::from_secs(10));
        clock.set_synced(0);
        clock.record_time(start, true);
        clock.record_time(start + CLOCK_STEP_MAX, true);
        assert!(clock.is_synced());
        clock.record_time(start + CLOCK_STEP_MAX + jump, true);
        let paused_us = -jump.0.cast_signed();
        assert_eq!((clock.is_synced(), clock.offset_us), (false, paused_us));
        assert!(clock.is_near(0) && clock.is_near(paused_us));
        assert!(!clock.is_near(250_001) && !clock.is_near(paused_us - 250_001));
        clock.set_synced(paused_us);
        assert!(!clock.is_near(0));
    }

    #[test]
    fn a_stall_soon_after_a_restart_does_not_admit_the_timestamps_of_a_wrong_clock() {
        let mut clock = ClusterClock::new(Micros::from_millis(250), Micros::ZERO);
        let [start, woken, ahead] = [5, 6, 9].map(Micros::from_secs);
        clock.resume(start, HlcTimestamp::from_physical(start));
        clock.set_synced(0);
        clock.record_time(start, true);
        clock.record_time(woken, true);
        assert!(
            clock
                .observe(woken, HlcTimestamp::from_physical(woken))
                .is_ok()
        );
        assert!(
            clock
                .observe(woken, HlcTimestamp::from_physical(ahead))
                .is_err()
        );
    }
}
