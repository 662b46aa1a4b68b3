//! State and backoff for server discovery, which searches for a server that accepts this player.

use synced_protocol::{
    id::ServerId,
    link::{CloseReason, ConnectionId},
    time::Micros,
};

use crate::limits::{
    ANSWER_TIMEOUT_MIN, DISCOVERY_BACKOFF_MAX, DISCOVERY_BACKOFF_MIN, DISCOVERY_IMMEDIATE_ATTEMPTS,
    DISCOVERY_STABLE_AFTER,
};

/// The search for a server in a cluster. It begins with a lost connection or a redirect, and ends
/// when the session is up again.
#[derive(Debug, Default)]
pub(crate) struct ServerDiscovery {
    search: Option<ServerSearch>,
    /// The number of failed attempts since the session was last stable.
    failures: u32,
    /// The number of consecutive servers that did not respond in time.
    unanswered: u32,
    /// The servers tried in the current round. `None` represents the configured addresses.
    tried: Vec<Option<ServerId>>,
    /// The connection to the server that most recently declined this player.
    last_asked: Option<ConnectionId>,
    /// The server to try first.
    preferred: Option<ServerId>,
    up_since: Option<Micros>,
}

/// A search in progress.
#[derive(Debug)]
pub(crate) struct ServerSearch {
    /// The start time of the search.
    pub(crate) started_at: Micros,
    /// The reason why the connection closed or the last attempt failed.
    pub(crate) reason: CloseReason,
    /// Whether the lost connection has been reported to the game.
    pub(crate) is_reported: bool,
}

/// How long a session was without a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Interruption {
    /// The interruption was too short to report to the game, so all streams continue.
    Short,
    /// The session is starting or reconnecting, so earlier samples are stale.
    Long,
}

impl ServerDiscovery {
    /// Records a lost connection or a failed attempt, and returns the backoff. The first attempts
    /// are immediate because another server is usually available. After that the backoff is
    /// exponential.
    pub(crate) fn failed(&mut self, now: Micros, reason: CloseReason) -> Micros {
        let was_up = self.up_since.take();
        if was_up.is_some_and(|since| now.since(since) >= DISCOVERY_STABLE_AFTER) {
            self.failures = 0;
        }
        match &mut self.search {
            Some(search) => search.reason = reason,
            None => {
                self.search = Some(ServerSearch {
                    started_at: now,
                    reason,
                    is_reported: false,
                });
            }
        }
        self.failures = self.failures.saturating_add(1);
        self.backoff()
    }

    /// Begins a new search, of which the game has been told.
    pub(crate) fn restart(&mut self, now: Micros, reason: CloseReason) {
        *self = Self::default();
        self.search = Some(ServerSearch {
            started_at: now,
            reason,
            is_reported: true,
        });
    }

    /// How long to wait before the next attempt.
    pub(crate) fn backoff(&self) -> Micros {
        let Some(doublings) = self.failures.checked_sub(DISCOVERY_IMMEDIATE_ATTEMPTS + 1) else {
            return Micros::ZERO;
        };
        Micros(DISCOVERY_BACKOFF_MIN.0 << doublings.min(16)).min(DISCOVERY_BACKOFF_MAX)
    }

    /// Returns the response timeout that applies while other servers are available. It doubles with
    /// each timeout, because all servers may be slow.
    pub(crate) fn answer_timeout(&self) -> Micros {
        Micros(ANSWER_TIMEOUT_MIN.0 << self.unanswered.min(16))
    }

    pub(crate) const fn answered(&mut self) {
        self.unanswered = 0;
    }

    /// Records that the server did not respond in time.
    pub(crate) const fn stayed_silent(&mut self) {
        self.unanswered += 1;
    }

    /// Returns the backoff after a server has announced a new leader. It is minimal, because the
    /// announcement is not repeated.
    pub(crate) fn backoff_after_redirect(&self) -> Micros {
        self.backoff().min(DISCOVERY_BACKOFF_MIN)
    }

    /// Restarts from the first route, after receiving new information.
    pub(crate) fn start_over(&mut self) {
        self.tried.clear();
    }

    /// Records a redirect to a server with fewer players.
    pub(crate) const fn prefer(&mut self, server: Option<ServerId>) {
        self.preferred = server;
    }

    /// Takes the server that should be tried first.
    pub(crate) const fn take_preferred(&mut self) -> Option<ServerId> {
        self.preferred.take()
    }

    /// Records that a server declined this player.
    pub(crate) const fn not_serving(&mut self, connection: ConnectionId) {
        self.last_asked = Some(connection);
    }

    /// Whether this server declined most recently. All other servers are tried before it.
    pub(crate) fn was_last_asked(&self, connection: ConnectionId) -> bool {
        self.last_asked == Some(connection)
    }

    /// Returns the index of the first untried route. Starts a new round once all routes have been
    /// tried.
    pub(crate) fn next_of(&mut self, servers: &[Option<ServerId>]) -> usize {
        let next = servers.iter().position(|server| !self.was_tried(*server));
        if next.is_none() {
            self.tried.clear();
        }
        let next = next.unwrap_or_default();
        self.tried.extend(servers.get(next));
        next
    }

    /// Whether this route has been tried in the current round.
    pub(crate) fn was_tried(&self, server: Option<ServerId>) -> bool {
        self.tried.contains(&server)
    }

    /// Records that the session is up, so the next search starts from the first route. Returns the
    /// search that ended, if any.
    pub(crate) fn finish(&mut self, now: Micros) -> Option<ServerSearch> {
        self.up_since = Some(now);
        self.answered();
        self.start_over();
        self.search.take()
    }

    pub(crate) const fn search(&self) -> Option<&ServerSearch> {
        self.search.as_ref()
    }

    pub(crate) const fn search_mut(&mut self) -> Option<&mut ServerSearch> {
        self.search.as_mut()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Micros = Micros::from_secs(1);

    fn fail(discovery: &mut ServerDiscovery, now: Micros) -> Micros {
        discovery.failed(now, CloseReason::TimedOut)
    }

    #[test]
    fn the_first_attempts_are_immediate_and_later_ones_back_off() {
        let mut discovery = ServerDiscovery::default();
        let waits: Vec<_> = (0..12)
            .map(|_| fail(&mut discovery, START).0 / 1_000)
            .collect();
        assert_eq!(waits, [0, 0, 4, 8, 16, 32, 64, 128, 250, 250, 250, 250]);
    }

    #[test]
    fn only_a_stable_session_resets_the_backoff() {
        let mut discovery = ServerDiscovery::default();
        for _ in 0..4 {
            fail(&mut discovery, START);
        }
        assert!(discovery.finish(START).is_some());
        let soon = START + DISCOVERY_STABLE_AFTER - Micros(1);
        assert_eq!(fail(&mut discovery, soon), Micros::from_millis(16));
        assert_eq!(discovery.backoff_after_redirect(), DISCOVERY_BACKOFF_MIN);
        discovery.finish(soon);
        assert_eq!(
            fail(&mut discovery, soon + DISCOVERY_STABLE_AFTER),
            Micros::ZERO
        );
    }

    #[test]
    fn a_search_lasts_from_the_first_disconnect_until_the_session_is_up() {
        let mut discovery = ServerDiscovery::default();
        fail(&mut discovery, START);
        fail(&mut discovery, START + Micros(5));
        assert_eq!(
            discovery.search().map(|search| search.started_at),
            Some(START)
        );
        assert_eq!(
            discovery.finish(START).map(|search| search.started_at),
            Some(START)
        );
        assert!(discovery.search().is_none() && discovery.finish(START).is_none());
    }

    #[test]
    fn each_route_is_tried_once_even_if_other_routes_are_removed() {
        let mut discovery = ServerDiscovery::default();
        let [first, second, third] = [1, 2, 3].map(|id| Some(ServerId(id)));
        assert_eq!(discovery.next_of(&[first, second, third, None]), 0);
        assert_eq!(discovery.next_of(&[second, third, None]), 0);
        assert_eq!(discovery.next_of(&[second, first, third, None]), 2);
        assert_eq!(discovery.next_of(&[first, second, third, None]), 3);
        assert_eq!(discovery.next_of(&[first, second, third, None]), 0);
        discovery.start_over();
        assert_eq!(discovery.next_of(&[first, None]), 0);
    }
}
