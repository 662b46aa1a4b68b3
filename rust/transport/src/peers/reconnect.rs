//! Keeps a server connected to a peer by reconnecting with backoff.

use std::{net::SocketAddr, time::Duration};

use quinn::ConnectionError;
use synced_protocol::{log_throttle::LogThrottle, peer::PeerAddress};
use tokio::time::{self, Instant};

use super::{
    connect::{ConnectContext, PeerConnector},
    streams,
};
use crate::{
    clock,
    connection::{
        event::{ConnectionEvent, EstablishedConnection},
        quic,
    },
    limits,
};

/// Connects to one peer, and reconnects whenever the connection is lost. Runs on the server with
/// the lower id.
#[derive(Debug)]
pub(super) struct Reconnector {
    context: ConnectContext,
    peer: PeerAddress,
    attempts: usize,
    backoff: ReconnectBackoff,
    unreachable_log: LogThrottle<String>,
}

impl Reconnector {
    pub(super) fn new(context: ConnectContext, peer: PeerAddress) -> Self {
        Self {
            context,
            peer,
            attempts: 0,
            backoff: ReconnectBackoff::default(),
            unreachable_log: LogThrottle::new(limits::PEER_FAILURES_LOGGED_MAX),
        }
    }

    /// Runs until the task is aborted or the driver has ended.
    pub(super) async fn run(mut self) {
        let mut last_address = None;
        loop {
            match self.connect(last_address.take()).await {
                Ok(established) => {
                    let (since, connection) = (Instant::now(), established.connection.clone());
                    let event =
                        ConnectionEvent::Established(self.peer.server, Box::new(established));
                    if self.context.events.send(event).await.is_err() {
                        return;
                    }
                    let end = connection.closed().await;
                    last_address = Some(connection.remote_address());
                    self.backoff.after_connection(since.elapsed(), &end);
                }
                Err(why) => log_unreachable(&mut self.unreachable_log, &self.peer, &why),
            }
            time::sleep(self.backoff.next()).await;
        }
    }

    /// `last_address` is the address of the previous connection, for fast reconnect attempts.
    async fn connect(
        &mut self,
        last_address: Option<SocketAddr>,
    ) -> Result<EstablishedConnection, String> {
        self.attempts += 1;
        let Self {
            context,
            peer,
            unreachable_log,
            ..
        } = self;
        let mut connector = PeerConnector::new(context, peer, self.attempts)?;
        let on_timeout = || log_unreachable(unreachable_log, peer, "no answer");
        let connection = connector.until_connected(last_address, on_timeout).await?;
        quic::require_datagrams(&connection).map_err(|reason| reason.to_string())?;
        Ok(EstablishedConnection {
            streams: Some(streams::open(&connection).await?),
            connection,
            endpoint: None,
            slot: None,
            is_tunneled: None,
        })
    }
}

/// Each reason is throttled separately, so that a frequent reason does not hide a rare one.
fn log_unreachable(throttle: &mut LogThrottle<String>, peer: &PeerAddress, why: &str) {
    let PeerAddress { server, address } = peer;
    match throttle.check(clock::now(), why.to_owned()) {
        Some(suppressed) => {
            tracing::warn!(suppressed, "no connection to {server} at {address}: {why}");
        }
        None => tracing::debug!("no connection to {server} at {address}: {why}"),
    }
}

/// The delay before the next attempt, which doubles with each refusal.
#[derive(Debug, Default)]
struct ReconnectBackoff(Duration);

impl ReconnectBackoff {
    /// Resets the delay if the connection was stable or timed out. Any other short-lived connection
    /// may have been refused, so the backoff continues.
    fn after_connection(&mut self, time: Duration, end: &ConnectionError) {
        if time >= limits::PEER_STABLE_TIME_MIN || *end == ConnectionError::TimedOut {
            self.0 = Duration::ZERO;
        }
    }

    fn next(&mut self) -> Duration {
        let next = (self.0 * 2).clamp(limits::PEER_BACKOFF_MIN, limits::PEER_BACKOFF_MAX);
        std::mem::replace(&mut self.0, next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::{PEER_BACKOFF_MAX, PEER_BACKOFF_MIN, PEER_STABLE_TIME_MIN};

    #[test]
    fn the_delay_doubles_and_resets_after_a_stable_connection_or_a_timeout() {
        let (refused, timed_out) = (ConnectionError::Reset, ConnectionError::TimedOut);
        let short = PEER_STABLE_TIME_MIN - Duration::from_millis(1);
        let mut backoff = ReconnectBackoff::default();
        assert_eq!(backoff.next(), Duration::ZERO);
        assert_eq!(backoff.next(), PEER_BACKOFF_MIN);
        assert_eq!(backoff.next(), 2 * PEER_BACKOFF_MIN);
        let later: Vec<_> = (0..10).map(|_| backoff.next()).collect();
        assert!(
            later.is_sorted() && later[9] == PEER_BACKOFF_MAX,
            "{later:?}"
        );
        backoff.after_connection(short, &refused);
        assert_eq!(backoff.next(), PEER_BACKOFF_MAX);
        backoff.after_connection(PEER_STABLE_TIME_MIN, &refused);
        assert_eq!(backoff.next(), Duration::ZERO);
        assert_eq!(backoff.next(), PEER_BACKOFF_MIN);
        backoff.after_connection(short, &timed_out);
        assert_eq!(backoff.next(), Duration::ZERO);
    }
}
