//! The value of `export.redis`.

use std::{fmt, str::FromStr};

use super::values::deserialize_from_text;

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
