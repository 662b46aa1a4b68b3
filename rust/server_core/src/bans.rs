//! Bans of accounts and networks, which the directory holds. All times are session times.

use std::collections::BTreeMap;

use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use synced_protocol::{
    hexadecimal,
    identity::PlayerIdentity,
    limits::MAX_NAME_BYTES,
    message::{AccountHash, NetworkHash, Refusal},
    moderation::KnownPlayer,
    time::Micros,
};
use synced_world::Player;

/// What a ban applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum BanTarget {
    Account(AccountHash),
    Network(NetworkHash),
    Device(PlayerIdentity),
}

impl BanTarget {
    /// Returns the player's account or, without one, the player's network.
    pub(crate) fn of(player: &Player) -> Self {
        let account = player.admission().map(|admission| admission.account);
        account.map_or(Self::Network(player.network()), Self::Account)
    }

    /// Like [`Self::of`], but returns the device of a player on the server's own machine, whose
    /// network cannot be banned.
    pub(crate) const fn of_reported(player: &KnownPlayer) -> Self {
        match (player.account, player.network, player.identity) {
            (Some(account), ..) => Self::Account(account),
            (None, NetworkHash::UNKNOWN, Some(identity)) => Self::Device(identity),
            (None, network, _) => Self::Network(network),
        }
    }

    /// Returns what a player can be banned by, the account first.
    pub(crate) fn all_of(player: &Player) -> impl Iterator<Item = Self> + use<> {
        Self::all(
            player.admission().map(|admission| admission.account),
            player.network(),
        )
        .chain(player.identity().map(Self::Device))
    }

    pub(crate) fn all(
        account: Option<AccountHash>,
        network: NetworkHash,
    ) -> impl Iterator<Item = Self> {
        account
            .map(Self::Account)
            .into_iter()
            .chain([Self::Network(network)])
    }
}

/// A temporary ban from all rooms.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ban {
    /// The player, account or address, as the operator named it.
    pub(crate) who: String,
    pub(crate) target: BanTarget,
    pub(crate) until: Micros,
    pub(crate) reason: String,
}

impl Ban {
    /// Returns `None` for the server's own machine.
    pub(crate) fn new(who: &str, target: BanTarget, until: Micros, reason: &str) -> Option<Self> {
        (target != BanTarget::Network(NetworkHash::UNKNOWN)).then(|| Self {
            // The length of an account is unlimited, but that of a log entry is not.
            who: who.chars().take(MAX_NAME_BYTES).collect(),
            target,
            until,
            reason: reason.to_owned(),
        })
    }

    /// A ban that replaces this one has another id, so that an outdated list cannot lift it.
    pub(crate) fn id(&self) -> String {
        let text = serde_json::json!([self.target, self.until]).to_string();
        hexadecimal::encode(&digest(&SHA256, text.as_bytes()).as_ref()[..6])
    }

    /// Returns the remaining seconds, rounded up.
    pub(crate) fn seconds_left(&self, now: Micros) -> u32 {
        u32::try_from(self.until.since(now).0.div_ceil(1_000_000)).unwrap_or(u32::MAX)
    }

    pub(crate) fn refusal(&self, now: Micros) -> Refusal {
        Refusal::Removed {
            reason: self.reason.clone(),
            minutes: self.seconds_left(now).div_ceil(60),
        }
    }
}

/// At most one ban per target. Names are not unique, because any player can choose any name.
#[derive(Debug, Default, Clone)]
pub(crate) struct BanList(BTreeMap<BanTarget, Ban>);

impl BanList {
    pub(crate) fn active(&self, now: Micros) -> impl Iterator<Item = &Ban> {
        self.0.values().filter(move |ban| ban.until > now)
    }

    pub(crate) fn contains(&self, ban: &Ban) -> bool {
        self.0.get(&ban.target) == Some(ban)
    }

    pub(crate) fn find(
        &self,
        now: Micros,
        account: Option<AccountHash>,
        network: NetworkHash,
    ) -> Option<&Ban> {
        self.find_any(now, BanTarget::all(account, network))
    }

    pub(crate) fn find_any(
        &self,
        now: Micros,
        targets: impl Iterator<Item = BanTarget>,
    ) -> Option<&Ban> {
        targets
            .filter_map(|target| self.0.get(&target))
            .filter(|ban| ban.until > now)
            .max_by_key(|ban| ban.until)
    }

    /// Returns the ban of the same target, if it lasts at least as long.
    pub(crate) fn covering(&self, ban: &Ban) -> Option<&Ban> {
        (self.0.get(&ban.target)).filter(|existing| existing.until >= ban.until)
    }

    /// A ban never shortens another one, which must be lifted first.
    pub(crate) fn insert(&mut self, ban: Ban) {
        if self.covering(&ban).is_none() {
            self.0.insert(ban.target, ban);
        }
    }

    /// Lifts exactly this ban, so that a repeated entry cannot lift a later one.
    pub(crate) fn remove(&mut self, ban: &Ban) {
        if self.contains(ban) {
            self.0.remove(&ban.target);
        }
    }

    /// Moves the end of every ban.
    pub(crate) fn shift(&mut self, by_us: i64) {
        for ban in self.0.values_mut() {
            ban.until = ban.until.shifted(by_us);
        }
    }

    pub(crate) fn drop_expired(&mut self, now: Micros) {
        self.0.retain(|_, ban| ban.until > now);
    }
}
