//! Limits the instructions that players can make a mod execute: per player, per site, and in total.

use std::collections::BTreeMap;

use synced_mods::FUEL;
use synced_protocol::{id::PlayerId, message::NetworkHash, rate_limit::RateLimit, time::Micros};

use crate::config::NETWORKS_COUNTED_MIN;

/// Instructions are counted in thousands.
const UNIT: u64 = 1_000;
/// The maximum cost of one call of a mod.
const CALL: u32 = (FUEL / UNIT) as u32;
/// The limit per player: a few percent of a core, with a burst of ten maximal calls.
const PLAYER: RateLimit = RateLimit::new(20_000, 10 * CALL);
/// The limit for all players of one [site](NetworkHash::site).
const SITE: RateLimit = RateLimit::new(40_000, 10 * CALL);
/// The share of [`SITE`] that a site always gets, regardless of other sites' usage.
const GUARANTEED: RateLimit = RateLimit::new(1_000, 3 * CALL);
/// The limit for all sites together, on top of their guaranteed shares.
const SHARED: RateLimit = RateLimit::new(80_000, 20 * CALL);

/// Tracks recent fuel usage. Players on the server's own machine are subject only to the per-player
/// limit.
#[derive(Debug, Default)]
pub(crate) struct ModFuel {
    players: BTreeMap<(PlayerId, NetworkHash), Account>,
    /// A site's buckets outlive its players, so that rejoining does not reset them.
    sites: BTreeMap<NetworkHash, SiteAccounts>,
    shared: Account,
}

#[derive(Debug, Default, Clone, Copy)]
struct SiteAccounts {
    total: Account,
    guaranteed: Account,
}

/// A leaky bucket, stored as the time at which it will be empty. It may overflow, since the cost of
/// a call is known only afterwards.
#[derive(Debug, Default, Clone, Copy)]
struct Account {
    empty_at: Micros,
}

impl Account {
    /// Whether enough fuel is left for a decision and for the mod's reaction.
    fn allows(self, now: Micros, limit: RateLimit) -> bool {
        self.empty_at.since(now) <= leak_time(u64::from(limit.burst - 2 * CALL), limit)
    }

    fn charge(&mut self, now: Micros, limit: RateLimit, units: u64) {
        self.empty_at = self.empty_at.max(now) + leak_time(units, limit);
    }
}

/// All visitors have the same id, so each of their networks counts as one player.
fn key(player: PlayerId, network: NetworkHash) -> (PlayerId, NetworkHash) {
    (
        player,
        if player == PlayerId::VISITOR {
            network
        } else {
            NetworkHash::UNKNOWN
        },
    )
}

fn leak_time(units: u64, limit: RateLimit) -> Micros {
    Micros(units * 1_000_000 / u64::from(limit.per_second))
}

impl ModFuel {
    /// Whether this player has enough fuel left for the mod to check a proposal.
    pub(crate) fn allows(&self, now: Micros, player: PlayerId, network: NetworkHash) -> bool {
        let own = self
            .players
            .get(&key(player, network))
            .copied()
            .unwrap_or_default();
        let site = self.sites.get(&network.site()).copied().unwrap_or_default();
        own.allows(now, PLAYER)
            && site.total.allows(now, SITE)
            && (site.guaranteed.allows(now, GUARANTEED) || self.shared.allows(now, SHARED))
    }

    /// Counts the instructions of a call that a player has caused.
    pub(crate) fn charge(
        &mut self,
        now: Micros,
        player: PlayerId,
        network: NetworkHash,
        instructions: u64,
    ) {
        let units = instructions.div_ceil(UNIT);
        if self.players.len() >= NETWORKS_COUNTED_MIN
            && !self.players.contains_key(&key(player, network))
        {
            self.players.retain(|_, account| account.empty_at > now);
            let is_used =
                |site: &SiteAccounts| site.total.empty_at.max(site.guaranteed.empty_at) > now;
            self.sites.retain(|_, site| is_used(site));
        }
        let own = self.players.entry(key(player, network)).or_default();
        own.charge(now, PLAYER, units);
        if network == NetworkHash::UNKNOWN {
            return;
        }
        let site = self.sites.entry(network.site()).or_default();
        site.total.charge(now, SITE, units);
        if site.guaranteed.allows(now, GUARANTEED) {
            site.guaranteed.charge(now, GUARANTEED, units);
        } else {
            self.shared.charge(now, SHARED, units);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Micros = Micros::from_secs(100);
    const SECONDS: u64 = 20;

    /// Returns the instructions per second for players who request a maximal call every 10 ms. Also
    /// asserts that cheap calls from another site are never refused.
    fn instructions_per_second(players: u32, network_of: impl Fn(u32) -> u64) -> u64 {
        let (mut fuel, mut total) = (ModFuel::default(), 0);
        let (honest, elsewhere) = (PlayerId(u32::MAX), NetworkHash(9_999));
        for step in 0..100 * SECONDS {
            let now = START + Micros::from_millis(10 * step);
            for number in 1..=players {
                let (player, network) = (PlayerId(number), NetworkHash(network_of(number)));
                if fuel.allows(now, player, network) {
                    fuel.charge(now, player, network, FUEL);
                    total += FUEL;
                }
            }
            assert!(fuel.allows(now, honest, elsewhere));
            fuel.charge(now, honest, elsewhere, 5_000);
        }
        total / SECONDS
    }

    #[test]
    fn fuel_is_limited_per_player_per_site_and_in_total() {
        let millions = |players, network_of: fn(u32) -> u64| {
            instructions_per_second(players, network_of) / 1_000_000
        };
        assert_eq!(millions(1, |_| 1), 20);
        assert_eq!(millions(16, |_| 1), 40);
        assert_eq!(millions(16, |number| u64::from(number) << 32 | 1), 40);
        assert!((96..104).contains(&millions(16, u64::from)));
        assert!(millions(16, |_| NetworkHash::UNKNOWN.0) >= 16 * 20);
    }

    #[test]
    fn overdrawn_fuel_is_repaid_and_idle_accounts_are_evicted() {
        let (mut fuel, site) = (ModFuel::default(), NetworkHash(1));
        (0..200).for_each(|_| fuel.charge(START, PlayerId(1), site, FUEL));
        let after = |seconds| START + Micros::from_secs(seconds);
        assert!(!fuel.allows(after(9), PlayerId(2), site));
        assert!(fuel.allows(after(10), PlayerId(2), site));
        for number in 100..1_000 {
            fuel.charge(
                after(number),
                PlayerId(number as u32),
                NetworkHash(number),
                1,
            );
        }
        assert!(fuel.players.len().max(fuel.sites.len()) <= NETWORKS_COUNTED_MIN + 1);
    }
}
