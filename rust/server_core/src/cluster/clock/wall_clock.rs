//! Detects and reports a wrong wall clock.

use std::fmt::Write as _;

use synced_protocol::{id::ServerId, time::Micros};

use crate::server::Server;

impl Server {
    /// Takes the wall clock's time at local time `now`; the driver reads it about once a second. A server that was excluded for
    /// its wrong clock joins as soon as that is right.
    pub fn notice_wall_clock(&mut self, now: Micros, wall: Micros) {
        self.log.clock.wall_offset_us = wall.offset_from(now);
        self.sync_time(now);
    }

    /// Logs what is wrong with this server's clock, at a limited rate.
    pub(super) fn check_wall_clock(&mut self, now: Micros) {
        let is_off = self.is_wall_off();
        if self.log.clock.is_wall_off_for_long(now, is_off)
            && self.log.clock.own_log.allows(now)
            && let Some(trouble) = self.clock_trouble()
        {
            tracing::error!("{trouble}");
        }
    }

    /// What is wrong with this server's clock and what to do, once that has lasted too long.
    pub(super) fn clock_trouble(&self) -> Option<String> {
        let since = self.log.clock.wall_off_since?;
        if self.last_event_at.since(since) < super::config::DISAGREEMENT_MAX {
            return None;
        }
        let mut trouble = String::from("this server's clock is");
        for (index, (server, ahead_us)) in self.distant_wall_clocks().enumerate() {
            let and = if index == 0 { "" } else { "," };
            let way = if ahead_us > 0 { "behind" } else { "ahead of" };
            let ms = ahead_us.unsigned_abs() / 1_000;
            let _ = write!(trouble, "{and} {ms} ms {way} that of {server}");
        }
        let allowed_ms = self.log.clock.max_offset.0 / 1_000;
        let until = if self.clock.is_synced() {
            "or it takes no part after its next start"
        } else {
            "and it takes part from then on"
        };
        let _ = write!(
            trouble,
            ", where {allowed_ms} ms are allowed: set it, {until}"
        );
        Some(trouble)
    }

    /// Whether this server's wall clock is far from most others'. While this server is not synced, only those that respond
    /// count.
    fn is_wall_off(&self) -> bool {
        let far = self.distant_wall_clocks().count();
        let clocks = self.log.peers.iter();
        let samples = clocks.filter(|(_, peer)| peer.clock.best().is_some());
        let others = if self.clock.is_synced() {
            self.log.members.addresses.len().saturating_sub(1)
        } else {
            samples.count()
        };
        2 * far > others
    }

    /// By how much the wall clocks of others are ahead of this server's, if that is more than allowed.
    fn distant_wall_clocks(&self) -> impl Iterator<Item = (ServerId, i64)> {
        let own = &self.log.clock;
        self.log.peers.iter().filter_map(|(server, peer)| {
            let best = peer
                .clock
                .best()
                .filter(|best| !own.has_close_wall_clock(best))?;
            Some((
                server,
                best.wall_offset_us.saturating_sub(own.wall_offset_us),
            ))
        })
    }
}
