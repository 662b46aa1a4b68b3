//! The `[export]` section: where the confirmed changes of rooms are sent.

use serde::Deserialize;

#[cfg(feature = "redis")]
use super::redis_url::RedisUrl;
use super::values::{BoundedInt, FilePath, Text};

/// A server without Redis only notices that the URL is set, and refuses to start.
#[cfg(not(feature = "redis"))]
type RedisUrl = serde::de::IgnoredAny;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(
    not(feature = "redis"),
    expect(dead_code, reason = "every build accepts the same configuration file")
)]
pub(crate) struct ExportSettings {
    pub(crate) dir: Option<FilePath>,
    pub(crate) redis: Option<RedisUrl>,
    pub(crate) redis_prefix: Text<64>,
    pub(crate) redis_events_max: BoundedInt<1, 1_000_000_000>,
    pub(crate) history_bytes: BoundedInt<10_000, 4_000_000_000>,
}

impl ExportSettings {
    pub(crate) const fn is_enabled(&self) -> bool {
        self.dir.is_some() || self.redis.is_some()
    }
}
