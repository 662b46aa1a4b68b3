//! Clock synchronization: keeps session time the same on all servers, and continuous over changes of leader.

use synced_protocol::{id::ServerId, time::Micros};

use super::{clock::ClockSample, config::GROUP};
use crate::server::Server;

impl Server {
    /// Adopts session time from the other servers, until this server leads and is certain of it: then its own clock continues
    /// it.
    pub(super) fn sync_time(&mut self, now: Micros) {
        if !self.is_leader {
            self.follow_leader_time(now);
        } else if !self.clock.is_synced() {
            self.keep_time_as_leader(now);
        }
        self.check_disagreement(now);
        self.check_wall_clock(now);
    }

    /// Follows the leader. A server that cannot know the leader yet, because its wall clock is too far from session time,
    /// follows all peers.
    fn follow_leader_time(&mut self, now: Micros) {
        let leader = self
            .log
            .leader
            .and_then(|leader| self.log.peers.get(leader));
        let best = leader.and_then(|leader| leader.clock.best());
        let offset_us = match best {
            Some(best) => best.is_synced.then_some(best.offset_us),
            None if self.clock.is_synced() => None,
            None => {
                let peers = self.log.peers.iter();
                let bests = peers.filter_map(|(_, peer)| peer.clock.best());
                self.median_offset(&bests.collect::<Vec<_>>())
            }
        };
        if let Some(offset_us) = offset_us {
            self.adopt_offset(now, offset_us);
        }
    }

    /// Adopts the median session time of the voters that are certain of it. If none is, this server starts it.
    fn keep_time_as_leader(&mut self, now: Micros) {
        let voters = &self.log.members.voters;
        let voters: Vec<ServerId> = voters.iter().map(|voter| voter.server()).collect();
        let others = voters.iter().filter(|server| **server != self.log.server);
        let clocks = others.filter_map(|server| self.log.peers.get(*server)?.clock.best());
        let samples: Vec<ClockSample> = clocks.collect();
        if 2 * (samples.len() + 1) <= voters.len() {
            return;
        }
        let synced = samples.iter().filter(|sample| sample.is_synced).count();
        match self.median_offset(&samples) {
            Some(offset_us) => self.adopt_offset(now, offset_us),
            // The others know session time, but this server's clock is too wrong to accept it.
            None if 2 * synced > samples.len() => self.step_down(),
            None => self.start_session_time(now, &samples),
        }
    }

    /// The median of all plausible session offsets.
    fn median_offset(&self, samples: &[ClockSample]) -> Option<i64> {
        let synced = samples.iter().filter(|sample| sample.is_synced);
        let offsets = synced.map(|sample| sample.offset_us);
        let mut plausible: Vec<i64> = offsets.filter(|it| self.is_offset_plausible(*it)).collect();
        plausible.sort_unstable();
        plausible.get(plausible.len() / 2).copied()
    }

    fn step_down(&mut self) {
        if self.log.is_raft_leader() {
            let _ = self.log.consensus.transfer(GROUP, None);
        }
    }

    /// Starts session time when no server knows it: at the median of the wall clocks, or at the earlier of two, which both
    /// servers accept. If all servers were suspended together, their clocks were right to jump ahead; a clock that
    /// differs from the others' has jumped alone, and nobody would accept its time. It never starts before the last timestamp
    /// in the log.
    fn start_session_time(&mut self, now: Micros, samples: &[ClockSample]) {
        let pause_us = self.log.clock.uncertainty().0.cast_signed();
        let least = self.clock.latest().physical().offset_from(now);
        let (clock, before_us) = (&self.log.clock, self.clock.offset_us());
        let wall_us = self.median_wall_offset(samples);
        let offset_us = if pause_us == 0 {
            wall_us
        } else if clock.are_close(wall_us, clock.wall_offset_us) {
            before_us + pause_us
        } else {
            wall_us.clamp(before_us, before_us + pause_us)
        };
        self.sync_clock(offset_us.max(least));
    }

    fn median_wall_offset(&self, samples: &[ClockSample]) -> i64 {
        let mut walls: Vec<i64> = samples.iter().map(|sample| sample.wall_offset_us).collect();
        walls.push(self.log.clock.wall_offset_us);
        walls.sort_unstable();
        let middle = walls.get((walls.len() - 1) / 2);
        middle.copied().unwrap_or(self.clock.offset_us())
    }

    /// Whether an offset may be session time. It must be close to this server's own; or, if this server is not synced, to that
    /// of a synced peer whose wall clock agrees with this server's. Session time may differ from all wall clocks by then.
    fn is_offset_plausible(&self, offset_us: i64) -> bool {
        let clock = &self.log.clock;
        let confirms = |sample: ClockSample| {
            sample.is_synced
                && clock.has_close_wall_clock(&sample)
                && clock.are_close(sample.offset_us, offset_us)
        };
        let mut bests = self.log.peers.iter();
        clock.is_plausible(offset_us, self.clock.offset_us())
            || !self.clock.is_synced()
                && bests.any(|(_, peer)| peer.clock.best().is_some_and(confirms))
    }

    fn adopt_offset(&mut self, now: Micros, offset_us: i64) {
        if self.is_offset_plausible(offset_us) {
            self.sync_clock(offset_us);
        } else {
            self.log.peers.counters.answers_refused += 1;
            self.log_rejected_offset(now, offset_us.saturating_sub(self.clock.offset_us()));
        }
    }

    fn sync_clock(&mut self, offset_us: i64) {
        if self.clock.sync(offset_us) {
            // A leader can serve from now on.
            self.leader_update_pending = true;
        }
        self.log.clock.clear_uncertainty();
    }

    /// If most others have another session time, a leader steps down, and a follower syncs again.
    fn check_disagreement(&mut self, now: Micros) {
        let mine_us = self.clock.offset_us();
        let bests = self
            .log
            .peers
            .iter()
            .filter_map(|(_, peer)| peer.clock.best());
        let is_other = |best: &ClockSample| {
            best.is_synced && !self.log.clock.is_plausible(best.offset_us, mine_us)
        };
        let others = bests.filter(is_other).count();
        let peers = self.log.members.addresses.len().saturating_sub(1);
        let disagrees = self.log.clock.disagrees_for_long(now, 2 * others > peers);
        self.log.peers.counters.disagrees = disagrees;
        if disagrees && self.is_leader {
            self.step_down();
        } else if disagrees && self.clock.is_synced() {
            self.reset_to_wall_clock();
        }
    }

    /// Falls back to the wall clock.
    fn reset_to_wall_clock(&mut self) {
        self.log.clock.clear_uncertainty();
        self.clock.lose_sync(self.log.clock.wall_offset_us);
    }

    fn log_rejected_offset(&mut self, now: Micros, ahead_us: i64) {
        if self.log.clock.peer_log.allows(now) {
            let leader = self.log.leader.map_or(0, |leader| leader.0);
            tracing::warn!(leader, ahead_us, "another server's clock is not believed");
        }
    }
}
