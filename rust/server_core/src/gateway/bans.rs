//! Bans of accounts and networks. All times are session times.

use serde::{Deserialize, Serialize};
use synced_protocol::{
    message::{AccountHash, NetworkHash, Refusal},
    short_text::Reason,
    time::Micros,
};

const MINUTE: Micros = Micros::from_secs(60);

/// A temporary ban. Each server has its own list, so admin commands address all servers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ban {
    /// The player, account or address, as the operator named it.
    pub who: String,
    account: Option<AccountHash>,
    network: Option<NetworkHash>,
    until: Micros,
    reason: Reason,
}

impl Ban {
    /// Bans the account if there is one, and otherwise the network. Returns `None` if that would
    /// ban the server's own machine.
    pub(crate) fn new(
        who: &str,
        account: Option<AccountHash>,
        network: NetworkHash,
        until: Micros,
        reason: Reason,
    ) -> Option<Self> {
        let network = account.is_none().then_some(network);
        (network != Some(NetworkHash::UNKNOWN)).then(|| Self {
            who: who.to_owned(),
            account,
            network,
            until,
            reason,
        })
    }

    pub(crate) const fn reason(&self) -> Reason {
        self.reason
    }

    /// Returns the remaining minutes, rounded up.
    pub(crate) fn minutes_left(&self, now: Micros) -> u32 {
        u32::try_from(self.until.since(now).0.div_ceil(MINUTE.0)).unwrap_or(u32::MAX)
    }

    pub(crate) fn refusal(&self, now: Micros) -> Refusal {
        Refusal::Removed {
            reason: self.reason,
            minutes: self.minutes_left(now),
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct BanList(Vec<Ban>);

impl BanList {
    pub(crate) fn all(&self) -> &[Ban] {
        &self.0
    }

    pub(crate) fn active(&self, now: Micros) -> impl Iterator<Item = &Ban> {
        self.0.iter().filter(move |ban| ban.until > now)
    }

    pub(crate) fn find(
        &self,
        now: Micros,
        account: Option<AccountHash>,
        network: NetworkHash,
    ) -> Option<&Ban> {
        self.active(now)
            .find(|ban| account.is_some() && ban.account == account || ban.network == Some(network))
    }

    pub(crate) fn replace(&mut self, bans: Vec<Ban>) {
        self.0 = bans;
    }

    /// Adds bans, replacing any with the same names, and drops expired bans.
    pub(crate) fn add(&mut self, now: Micros, bans: Vec<Ban>) {
        self.0
            .retain(|old| old.until > now && bans.iter().all(|new| new.who != old.who));
        self.0.extend(bans);
    }

    /// Removes the ban with this name. Returns whether it existed.
    pub(crate) fn remove(&mut self, who: &str) -> bool {
        self.0.extract_if(.., |ban| ban.who == who).count() > 0
    }
}
