//! The limits and timeouts of the API.

use std::time::Duration;

use synced_protocol::{limits::MAX_WORLD_BYTES, rate_limit::RateLimit};
use synced_transport::limits::STREAM_WINDOW_BYTES;

/// The maximum size of a request's headers, in bytes.
pub const HEAD_BYTES_MAX: usize = 16 * 1024;
/// The maximum size of a request's body, in bytes.
pub const BODY_BYTES_MAX: usize = 256 * 1024;
/// The maximum size of a backup, which is hex-encoded, and of any other response that is not a
/// stream, in bytes.
pub const BACKUP_BYTES_MAX: usize = 4 * MAX_WORLD_BYTES;
/// The timeout for receiving a request's headers, and again for its body.
pub const RECEIVE_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for receiving a backup.
pub const BACKUP_TIMEOUT: Duration = Duration::from_secs(120);

/// The number of connections that may wait for the API's thread.
pub const CONNECTIONS_QUEUED_MAX: usize = 256;
/// The maximum number of connections that have not shown a token.
pub const ANONYMOUS_CONNECTIONS_MAX: usize = 128;
/// The maximum number of connections for each token.
pub const TOKEN_CONNECTIONS_MAX: usize = 128;
/// The maximum number of connections with a certificate.
pub const CERTIFICATE_CONNECTIONS_MAX: usize = 1024;
/// A connection is closed if it has not shown a token after this time.
pub const ANONYMOUS_TIME_MAX: Duration = Duration::from_secs(30);
/// A connection for HTTP/3 is closed if it has sent this many bytes without showing a token.
/// It is below the initial receive window, so that the client can reach it.
pub const ANONYMOUS_BYTES_MAX: u64 = STREAM_WINDOW_BYTES as u64 / 2;
/// The same for the bytes of one of its streams, which leave room for the largest headers.
pub const ANONYMOUS_STREAM_BYTES_MAX: usize = HEAD_BYTES_MAX + 2 * 1024;
/// The bytes that each piece of such a stream counts in addition to its own.
pub const ANONYMOUS_PIECE_BYTES: usize = 64;
/// The CPU time for the connections without a token of one IPv4 address or IPv6 /48, in
/// microseconds.
pub const ANONYMOUS_WORK: RateLimit = RateLimit::new(100_000, 20_000);

/// The rate limit for requests without a token, from one IPv4 address or IPv6 /48.
pub const ANONYMOUS_REQUESTS: RateLimit = RateLimit::new(20, 200);
/// How long the response waits if a request without a token exceeds that limit.
pub const ANONYMOUS_DELAY: Duration = Duration::from_millis(100);
/// The rate limit for requests with the read-only token.
pub const READER_REQUESTS: RateLimit = RateLimit::new(100, 200);
/// The rate limit for requests with the operator's token.
pub const OPERATOR_REQUESTS: RateLimit = RateLimit::new(200, 1_000);
/// The maximum number of sites whose rate is tracked.
pub const SITES_MAX: usize = 4_096;

/// How long a request waits for a leader or a commit before it fails with 503.
pub const LEADER_TIMEOUT: Duration = Duration::from_secs(3);
/// The same for each part of a backup, which can take longer to commit.
pub const BACKUP_PART_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for the response of this server's own thread.
pub const OWN_RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for connecting to another server.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// The timeout for another server's response.
pub const PEER_RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// The same for a server that seems to be down.
pub const DOWN_PEER_TIMEOUT: Duration = Duration::from_millis(300);
/// How long a connection to another server is reused. It costs keep-alive packets meanwhile.
pub const REUSE_TIME_MAX: Duration = Duration::from_secs(30);
/// How often a request is passed on to another server.
pub const HOPS_MAX: u8 = 2;

/// The maximum number of event streams and recordings of one server. Each has a copy of its world.
pub const SUBSCRIPTIONS_MAX: usize = 64;
/// How many of them the read-only token may have, so that the others remain for the operator.
pub const READER_SUBSCRIPTIONS_MAX: usize = 32;
/// The size of the log entries that may wait for one stream, in bytes. A reader that falls further
/// behind continues with a snapshot.
pub const SUBSCRIPTION_BYTES_MAX: usize = 4 * 1024 * 1024;
