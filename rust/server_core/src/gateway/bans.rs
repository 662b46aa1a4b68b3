//! Bans of accounts and networks. All times are session times.

use serde::{Deserialize, Serialize};
use synced_protocol::{
    message::{AccountHash, NetworkHash, Refusal},
    short_text::Reason,
    time::Micros,
};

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

    /// Returns the remaining seconds, rounded up.
    pub(crate) fn seconds_left(&self, now: Micros) -> u32 {
        u32::try_from(self.until.since(now).0.div_ceil(1_000_000)).unwrap_or(u32::MAX)
    }

    pub(crate) fn refusal(&self, now: Micros) -> Refusal {
        Refusal::Removed {
            reason: self.reason,
            minutes: self.seconds_left(now).div_ceil(60),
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

    /// Adds bans in place of those on the same accounts or networks, and drops the expired ones.
    /// Names are not compared, because any player can choose any name.
    pub(crate) fn add(&mut self, now: Micros, bans: Vec<Ban>) {
        self.0.retain(|old| old.until > now);
        // Several servers may each have made their own ban for one request.
        for new in bans {
            self.0
                .retain(|old| (new.account, new.network) != (old.account, old.network));
            self.0.push(new);
        }
    }

    /// Lifts the bans with this name or on this network. Returns whether there was one.
    pub(crate) fn remove(&mut self, who: &str, network: Option<NetworkHash>) -> bool {
        let matches = |ban: &mut Ban| ban.who == who || network.is_some() && ban.network == network;
        self.0.extract_if(.., matches).count() > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn players_with_the_same_name_are_banned_separately() {
        let (now, [first, second]) = (Micros::ZERO, [1, 2].map(NetworkHash));
        let mut bans = BanList::default();
        for network in [first, second, second] {
            let ban = Ban::new(
                "Player",
                None,
                network,
                Micros::from_secs(60),
                Reason::new(""),
            );
            bans.add(now, vec![ban.unwrap()]);
        }
        assert_eq!(bans.all().len(), 2);
        assert!(bans.remove("192.0.2.10", Some(second)));
        assert!(bans.find(now, None, first).is_some() && bans.find(now, None, second).is_none());
    }
}
