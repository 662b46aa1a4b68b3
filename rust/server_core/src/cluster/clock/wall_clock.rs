//! Detects and reports a wrong wall clock.

use synced_events::json;
use synced_protocol::{id::ServerId, log_throttle::LogThrottle, time::Micros};

use super::samples::Disagreement;
use crate::cluster::config::CALENDAR_ERROR_MAX;

/// This server's wall clock.
#[derive(Debug)]
pub(super) struct WallClock {
    /// The wall clock minus local time, in microseconds.
    offset_us: i64,
    max_offset: Micros,
    disagreement: Disagreement,
    is_far_from_session: bool,
    log_throttle: LogThrottle,
}

impl WallClock {
    pub(super) fn new(offset_us: i64, max_offset: Micros) -> Self {
        Self {
            offset_us,
            max_offset,
            disagreement: Disagreement::default(),
            is_far_from_session: false,
            log_throttle: LogThrottle::default(),
        }
    }

    pub(super) const fn offset_us(&self) -> i64 {
        self.offset_us
    }

    pub(super) const fn set_offset(&mut self, offset_us: i64) {
        self.offset_us = offset_us;
    }

    /// Whether another wall clock is within the allowed distance of this one.
    pub(super) const fn is_close(&self, offset_us: i64) -> bool {
        offset_us.abs_diff(self.offset_us) <= self.max_offset.0
    }

    /// Logs a warning when this clock has moved far from session time, whose offset is given.
    pub(super) fn compare_with_session(&mut self, now: Micros, session_us: i64) {
        let is_far = session_us.abs_diff(self.offset_us) > CALENDAR_ERROR_MAX.0;
        if !std::mem::replace(&mut self.is_far_from_session, is_far)
            && let Some(error) = self.calendar_error(now, session_us)
        {
            tracing::warn!("{error}");
        }
    }

    /// Returns a message for the operator if the last comparison has found a large difference.
    pub(super) fn calendar_error(&self, now: Micros, session_us: i64) -> Option<String> {
        self.is_far_from_session.then(|| {
            let [wall, session] =
                [self.offset_us, session_us].map(|offset_us| json::time(now.shifted(offset_us)));
            let reason = if self.offset_us > session_us {
                "follows neither a jump of the clock nor a downtime of more than a day, so no ban \
                 or room expires early"
            } else {
                "never goes back by itself"
            };
            format!(
                "the system clock shows {wall}, but the service's time is {session}, and \
                 {reason}. If the clock is wrong, correct it. If it is right, stop all servers \
                 and run `synced maintenance set-time` with their --world-dir or --directory"
            )
        })
    }

    /// Records whether the clock is currently wrong. Returns whether an error should be logged.
    pub(super) fn should_log(&mut self, now: Micros, is_wrong: bool) -> bool {
        self.disagreement.update(now, is_wrong) && self.log_throttle.allows(now)
    }

    /// Returns a message for the operator if the clock has been wrong for too long. `peers` are the
    /// offsets of the other servers' wall clocks.
    pub(super) fn error(
        &self,
        now: Micros,
        peers: impl Iterator<Item = (ServerId, i64)>,
        is_synced: bool,
    ) -> Option<String> {
        if !self.disagreement.has_lasted(now) {
            return None;
        }
        let far = peers.filter(|(_, offset_us)| !self.is_close(*offset_us));
        let differences = far.map(|(server, offset_us)| {
            let direction = if offset_us > self.offset_us {
                "behind"
            } else {
                "ahead of"
            };
            let ms = offset_us.abs_diff(self.offset_us) / 1_000;
            format!("{ms} ms {direction} that of {server}")
        });
        let differences = differences.collect::<Vec<_>>().join(", ");
        let consequence = if is_synced {
            "or the server cannot rejoin the cluster after a restart"
        } else {
            "and the server will join the cluster"
        };
        let allowed_ms = self.max_offset.0 / 1_000;
        Some(format!(
            "this server's clock is {differences}; at most {allowed_ms} ms are allowed. Correct \
             the clock, {consequence}"
        ))
    }
}
