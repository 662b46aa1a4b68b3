//! Limits how often an address or an account can guess codes and passwords, and ask for rooms.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use synced_protocol::{
    message::{AccountHash, NetworkHash},
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
};

use crate::config::NETWORKS_COUNTED_MIN;

/// Each bucket refills completely in two minutes.
const BUCKET: RateLimit = RateLimit::new(10, 1_200);

/// The party that an attempt or a room counts against.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Requester {
    /// The account of a signed token.
    Account(AccountHash),
    /// An IPv4 address or an IPv6 /48.
    Site(NetworkHash),
}

impl Requester {
    /// The server's own machine has no site.
    pub(crate) fn site_of(network: NetworkHash) -> Option<Self> {
        (network != NetworkHash::UNKNOWN).then(|| Self::Site(network.site()))
    }
}

/// The account and the site of a client, as far as it has them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Requesters([Option<Requester>; 2]);

impl Requesters {
    pub(crate) fn new(account: Option<AccountHash>, network: NetworkHash) -> Self {
        Self([account.map(Requester::Account), Requester::site_of(network)])
    }

    /// Returns the account if there is one, and otherwise the site.
    pub(crate) fn first(self) -> Option<Requester> {
        self.iter().next()
    }

    pub(super) fn iter(self) -> impl Iterator<Item = Requester> {
        self.0.into_iter().flatten()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Attempt {
    /// A wrong code or password: 20 at once, then 10 a minute.
    Guess,
    /// A name that leads to no room yet: 36 at once, then 18 a minute. Honest players use new
    /// names, which must not cost their neighbors the guesses for codes.
    Name,
    /// A new room: 30 at once, then 15 a minute.
    Create,
    /// A list or a search: 240 at once, then 2 a second.
    Search,
}

impl Attempt {
    const fn cost(self) -> usize {
        match self {
            Self::Guess => 60,
            Self::Name => 33,
            Self::Create => 40,
            Self::Search => 5,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Attempts {
    buckets: BTreeMap<(Requester, Attempt), TokenBucket>,
    /// The number of buckets that were left after full ones were last evicted.
    kept: usize,
}

impl Attempts {
    /// Charges an attempt to the account and the site. Returns `false`, and charges nothing, if
    /// either has used up its attempts.
    pub(crate) fn take(&mut self, now: Micros, who: Requesters, attempt: Attempt) -> bool {
        if self.buckets.len() >= NETWORKS_COUNTED_MIN.max(2 * self.kept) {
            self.buckets
                .retain(|_, bucket| !bucket.has(now, BUCKET.burst as usize));
            self.kept = self.buckets.len();
        }
        let has_left = |requester| {
            self.buckets
                .get(&(requester, attempt))
                .is_none_or(|bucket| bucket.has(now, attempt.cost()))
        };
        if !who.iter().all(has_left) {
            return false;
        }
        for requester in who.iter() {
            let bucket = self.buckets.entry((requester, attempt));
            bucket
                .or_insert_with(|| TokenBucket::new(BUCKET, now))
                .take(now, attempt.cost());
        }
        true
    }

    /// Takes back the charge for an attempt that turned out not to be one.
    pub(crate) fn refund(&mut self, who: Requesters, attempt: Attempt) {
        for requester in who.iter() {
            if let Some(bucket) = self.buckets.get_mut(&(requester, attempt)) {
                bucket.refund(attempt.cost());
            }
        }
    }
}
