//! Configuration of a session.

use synced_protocol::view::Observers;
use synced_protocol::{
    hlc::HlcTimestamp,
    input::Precision,
    message::{DeviceKey, Game, ResumeToken, SignedToken},
    presence::RESUME_GRACE,
    push::PushConfig,
    room::RoomRequest,
    time::Micros,
};

use crate::limits::{
    BATCH_INTERVAL_MAX, BATCH_INTERVAL_MIN, LIVE_BYTES_PER_SECOND_MAX, REDUNDANCY_MAX,
};

/// Provides a device key that depends on which server answers.
pub trait DeviceKeySource: std::fmt::Debug + Send + Sync {
    /// Returns the key for the server that the session has connected to.
    fn key(&self) -> Option<DeviceKey>;
}

/// Configuration of a session.
#[derive(Debug, Clone)]
pub struct SessionConfig {
    /// The game and its version, which must match the server's.
    pub game: Game,
    /// The name that other players see.
    pub player_name: String,
    /// The token that authenticates the player, if the server requires authentication.
    pub token: SignedToken,
    /// The room to join or create.
    pub room: RoomRequest,
    /// The secret from which a server derives the identity of a player without an account. Use a
    /// different key for each server, because the server learns it.
    pub device: Option<DeviceKey>,
    /// The latest timestamp that the player has [seen](crate::Session::seen) in earlier sessions
    /// with the same servers, or zero. The room that the player joins is at least as recent.
    pub seen: HlcTimestamp,
    /// The positions from which the player looks at first. Without any, no node with a radius is in
    /// view.
    pub observers: Observers,
    /// The secret that identifies the player who hosts the server.
    pub host_token: Option<ResumeToken>,
    /// Settings for sending live data.
    pub live: LiveConfig,
    /// Settings for playing out other players' live data.
    pub playout: PlayoutConfig,
    /// The policy for retrying after a lost or failed connection.
    pub retry: RetryPolicy,
    /// The number of idle connections to other servers that are kept as hot standbys, at most
    /// [`STANDBY_CONNECTIONS_MAX`](crate::limits::STANDBY_CONNECTIONS_MAX).
    pub standby_connections: usize,
    /// The handshake fails if the server is silent for this long before the whole snapshot has
    /// arrived.
    pub handshake_timeout: Micros,
}

impl SessionConfig {
    /// Creates a configuration with default settings.
    #[must_use]
    pub fn new(game: Game, player_name: impl Into<String>) -> Self {
        Self {
            game,
            player_name: player_name.into(),
            token: SignedToken::default(),
            room: RoomRequest::Default,
            device: None,
            seen: HlcTimestamp::default(),
            observers: Observers::default(),
            host_token: None,
            live: LiveConfig::default(),
            playout: PlayoutConfig::default(),
            retry: RetryPolicy::default(),
            standby_connections: 2,
            handshake_timeout: Micros::from_secs(5),
        }
    }
}

/// Settings for sending live data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LiveConfig {
    /// The interval between datagrams with samples. Clamped between [`BATCH_INTERVAL_MIN`] and
    /// [`BATCH_INTERVAL_MAX`].
    pub send_interval: Micros,
    /// When live values are sent. A server may shorten the refresh interval.
    pub push: PushConfig,
    /// The bandwidth limit for live datagrams, in bytes per second. Near the limit, redundancy is
    /// reduced. Data that exceeds it is queued and sent oldest first.
    pub bytes_per_second_max: u32,
    /// The minimum number of previous batches that each datagram repeats, at most
    /// [`REDUNDANCY_MAX`]. This many consecutive datagrams can be lost without losing a sample.
    /// With [`Self::thinning`], repeated samples that the receiver can interpolate are also
    /// omitted.
    pub redundancy_min: u8,
    /// The maximum number of previous batches to repeat under heavy packet loss, at most
    /// [`REDUNDANCY_MAX`].
    pub redundancy_max: u8,
    /// The precision of live `Vector3`, `Quaternion`, `Basis` and `Transform3D` values, or `None`
    /// to send all values exactly.
    ///
    /// Each coordinate is within the preset's position error. Each axis is within the preset's
    /// orientation error, and its length is accurate to 1/5000. Values outside the preset's range
    /// (1 km for the finest preset) are sent exactly. When a value comes to rest, its exact value
    /// is confirmed.
    pub precision: Option<Precision>,
    /// Whether to omit samples that the receiver can interpolate within the precision. While the
    /// controller is at rest, the tolerance also includes sensor noise.
    pub thinning: bool,
}

impl LiveConfig {
    /// Clamps every setting to its valid range.
    #[must_use]
    pub fn within_limits(self) -> Self {
        let redundancy_max = self.redundancy_max.min(REDUNDANCY_MAX);
        Self {
            send_interval: self
                .send_interval
                .clamp(BATCH_INTERVAL_MIN, BATCH_INTERVAL_MAX),
            redundancy_min: self.redundancy_min.min(redundancy_max),
            redundancy_max,
            ..self
        }
    }
}

impl Default for LiveConfig {
    fn default() -> Self {
        Self {
            send_interval: Micros::from_millis(4),
            push: PushConfig::PLAYER,
            bytes_per_second_max: LIVE_BYTES_PER_SECOND_MAX,
            redundancy_min: 2,
            redundancy_max: 6,
            precision: Some(Precision::Fine),
            thinning: true,
        }
    }
}

/// Limits of the playout delay, which adapts to the network's jitter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlayoutConfig {
    /// The minimum delay.
    pub delay_min: Micros,
    /// The maximum delay, even if the jitter needs more.
    pub delay_max: Micros,
}

impl Default for PlayoutConfig {
    fn default() -> Self {
        Self {
            delay_min: Micros::from_millis(10),
            delay_max: Micros::from_millis(200),
        }
    }
}

/// The policy for reconnecting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetryPolicy {
    /// Whether to retry when the first connection fails.
    pub first_connect: bool,
    /// Whether the player comes from another room of the same servers. The first join is then
    /// retried like a lost session.
    pub is_changing_room: bool,
    /// Whether to reconnect after an established session loses its connection. A failover that
    /// completes within [`FAILOVER_GRACE`](crate::limits::FAILOVER_GRACE) does not count as a loss.
    pub reconnect: bool,
    /// The maximum delay before the first attempt. It doubles with each further attempt.
    pub initial: Micros,
    /// The maximum delay before any attempt.
    pub max: Micros,
    /// The maximum number of consecutive attempts, or `None` for no limit.
    pub attempts_max: Option<u32>,
    /// How long to keep retrying after each connection loss, or `None` to retry forever.
    pub give_up_after: Option<Micros>,
    /// Replaces `give_up_after` for a hosting game that has fallen silent without announcing it,
    /// because such a server does not restart. It follows the transport's three seconds.
    pub give_up_host_after: Micros,
}

impl Default for RetryPolicy {
    fn default() -> Self {
        Self {
            first_connect: false,
            is_changing_room: false,
            reconnect: true,
            initial: Micros::from_millis(250),
            max: Micros::from_secs(5),
            attempts_max: None,
            give_up_after: Some(RESUME_GRACE),
            give_up_host_after: Micros::from_secs(12),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_number_is_clamped_to_its_limits() {
        let config = |millis, min, max| {
            let config = LiveConfig {
                send_interval: Micros::from_millis(millis),
                redundancy_min: min,
                redundancy_max: max,
                ..LiveConfig::default()
            };
            let held = config.within_limits();
            (held.send_interval, held.redundancy_min, held.redundancy_max)
        };
        assert_eq!(config(4, 2, 6), (Micros::from_millis(4), 2, 6));
        assert_eq!(config(0, 5, 3), (BATCH_INTERVAL_MIN, 3, 3));
        let max = (BATCH_INTERVAL_MAX, REDUNDANCY_MAX, REDUNDANCY_MAX);
        assert_eq!(config(500, u8::MAX, u8::MAX), max);
    }
}
