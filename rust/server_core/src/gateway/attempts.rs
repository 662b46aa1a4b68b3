//! Limits how often an address or an account can guess codes and passwords, and ask for rooms.

use serde::{Deserialize, Serialize};
use synced_protocol::{
    message::{AccountHash, NetworkHash},
    rate_limit::RateLimit,
};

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

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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
    /// The limit of each kind. It refills completely in two minutes.
    pub(super) const LIMITS: [RateLimit; 4] = [RateLimit::new(10, 1_200); 4];

    pub(super) const fn cost(self) -> usize {
        match self {
            Self::Guess => 60,
            Self::Name => 33,
            Self::Create => 40,
            Self::Search => 5,
        }
    }
}
