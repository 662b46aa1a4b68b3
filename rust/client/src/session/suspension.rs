//! Sleep: the session has no connection while its game is suspended, and waits for a hosting game
//! that is.

use synced_protocol::{
    link::{CloseCode, CloseReason},
    message::ClientMessage,
    time::Micros,
};

use super::{Phase, Session};
use crate::{
    event::SessionEvent,
    limits::{FAREWELL_TIME_MAX, HOST_REDIAL_INTERVAL},
    suspension::Suspension,
};

const REASON: CloseReason = CloseReason::ByUs(CloseCode::Suspended);

impl Session {
    /// Takes the game's word on whether it is suspended.
    pub(super) fn set_suspended(&mut self, is_suspended: bool) {
        match (self.suspension, is_suspended) {
            (Suspension::Running | Suspension::Woken, true) => {
                self.suspension = Suspension::Announced;
            }
            (Suspension::Announced, false) => {
                // The game waits for the end of its absence, however short the suspension was.
                self.follow_suspension();
                self.suspension = Suspension::Running;
                if matches!(self.phase, Phase::Asleep) {
                    self.wake();
                }
            }
            _ => {}
        }
    }

    /// Returns whether a departure must wait for a connection, because the game has none while it
    /// is suspended.
    pub(super) fn wakes_to_leave(&mut self) -> bool {
        if matches!(self.phase, Phase::Asleep) {
            self.wake();
            self.suspension = Suspension::Leaving(self.now + FAREWELL_TIME_MAX);
        }
        self.suspension.leaves_at().is_some_and(|at| self.now < at)
            && matches!(self.phase, Phase::Waiting { .. } | Phase::Connecting { .. })
    }

    /// Announces a suspension after the last changes, and closes all connections. A session that
    /// is still joining does that once it has joined.
    pub(super) fn follow_suspension(&mut self) {
        if self.suspension == Suspension::Woken && matches!(self.phase, Phase::Up { .. }) {
            self.suspension = Suspension::Running;
        }
        if self.suspension != Suspension::Announced || !self.may_sleep() {
            return;
        }
        if let Phase::Up { connection } = self.phase {
            self.send_proposals(connection);
            self.send_chunks(connection);
            self.send_live(connection);
            self.send_message(connection, &ClientMessage::Suspend);
            self.save_room();
        }
        self.fall_asleep();
    }

    /// Replaces the connections after a sleep that the game has not announced.
    pub(super) fn on_slept(&mut self) {
        if self.may_sleep() {
            self.fall_asleep();
            self.wake();
        }
    }

    fn may_sleep(&self) -> bool {
        self.has_joined()
            && !self.is_leaving()
            && !matches!(self.phase, Phase::Asleep | Phase::Ended)
    }

    fn fall_asleep(&mut self) {
        for connection in Vec::from_iter(self.connections.iter().map(|(id, _)| id)) {
            self.close(connection, CloseCode::Suspended);
        }
        (self.phase, self.suspected_until) = (Phase::Asleep, None);
        self.discovery.restart(self.now, REASON);
        self.emit(SessionEvent::Reconnecting {
            attempt: 1,
            reason: REASON,
        });
    }

    /// Connects at once. The time of the sleep does not count against any limit.
    fn wake(&mut self) {
        if self.suspension != Suspension::Announced {
            self.suspension = Suspension::Woken;
        }
        self.backoff.restart();
        self.limit_wait_for_host();
        self.discovery.restart(self.now, REASON);
        self.phase = Phase::Waiting { until: self.now };
    }

    /// Whether this player is the guest of a hosting game.
    pub(super) fn is_guest(&self) -> bool {
        self.config.host_token.is_none()
            && self.has_joined()
            && self.world().is_some_and(|world| world.is_hosted())
    }

    /// Sets how long a guest tries to reach its hosting game, which does not restart.
    pub(super) fn limit_wait_for_host(&mut self) {
        if self.is_guest() {
            let policy = self.config.retry;
            // A guest who has slept may have missed the announcement.
            let is_announced = self.suspension == Suspension::Woken
                || self
                    .world()
                    .is_some_and(|world| world.is_absent(world.host()));
            let span = if is_announced {
                policy.give_up_after
            } else {
                Some(policy.give_up_host_after)
            };
            self.backoff.limit(span, HOST_REDIAL_INTERVAL);
        }
    }

    /// Returns when a guest replaces an attempt that begins now. QUIC's own retries would soon be
    /// seconds apart, and so miss the moment at which the hosting game wakes.
    pub(super) fn redial_time(&self) -> Option<Micros> {
        let round_trip = self.clock.as_ref()?.last_round_trip();
        self.is_guest()
            .then_some(self.now + HOST_REDIAL_INTERVAL + round_trip + round_trip)
    }

    pub(super) fn redial(&mut self) {
        self.close_all_but(None);
        self.backoff.on_lost(self.now);
        self.try_next_route();
    }
}
