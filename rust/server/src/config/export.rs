//! The `[export]` section: where the confirmed changes of rooms are sent.

use std::{fmt, str::FromStr};

use serde::Deserialize;

use super::values::{BoundedInt, FilePath, Text, deserialize_from_text};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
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

/// The address of a Redis server. It may contain a password, so messages show only the host.
#[derive(Clone)]
pub(crate) struct RedisUrl {
    pub(crate) client: redis::Client,
}

deserialize_from_text!([] RedisUrl);

impl FromStr for RedisUrl {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        Ok(Self {
            client: redis::Client::open(text).map_err(
                |_| "must be a URL such as redis://localhost or rediss://user:password@host:6380/0",
            )?,
        })
    }
}

impl fmt::Debug for RedisUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.client.get_connection_info().addr())
    }
}
