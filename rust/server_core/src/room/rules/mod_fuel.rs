//! Limits the instructions that players can make a mod execute: per player, per site, and in total.

use synced_mods::FUEL;
use synced_protocol::{
    id::PlayerId,
    message::NetworkHash,
    rate_limit::{Buckets, RateLimit, TokenBucket},
    time::Micros,
};

/// Instructions are counted in thousands.
const UNIT: u64 = 1_000;
/// The maximum cost of one call of a mod.
const CALL: u32 = (FUEL / UNIT) as u32;
/// The fuel that must be left for a decision and for the mod's reaction.
const RESERVE: usize = 2 * CALL as usize;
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
#[derive(Debug)]
pub(crate) struct ModFuel {
    players: Buckets<(PlayerId, NetworkHash)>,
    /// The buckets for [`SITE`] and [`GUARANTEED`]. They outlive a site's players, so that
    /// rejoining does not reset them.
    sites: Buckets<NetworkHash, [TokenBucket; 2]>,
    shared: TokenBucket,
}

impl Default for ModFuel {
    fn default() -> Self {
        Self {
            players: Buckets::new(),
            sites: Buckets::new(),
            shared: TokenBucket::new(SHARED, Micros::ZERO),
        }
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

impl ModFuel {
    /// Whether this player has enough fuel left for the mod to check a proposal.
    pub(crate) fn allows(&self, now: Micros, player: PlayerId, network: NetworkHash) -> bool {
        let has_fuel = |bucket: &TokenBucket| bucket.has(now, RESERVE);
        self.players.get(&key(player, network)).is_none_or(has_fuel)
            && self
                .sites
                .get(&network.site())
                .is_none_or(|[total, guaranteed]| {
                    has_fuel(total) && (has_fuel(guaranteed) || has_fuel(&self.shared))
                })
    }

    /// Counts the instructions of a call that a player has caused.
    pub(crate) fn charge(
        &mut self,
        now: Micros,
        player: PlayerId,
        network: NetworkHash,
        instructions: u64,
    ) {
        let units = instructions.div_ceil(UNIT) as usize;
        let full = |limit| TokenBucket::new(limit, now);
        self.players
            .entry(now, key(player, network), || full(PLAYER))
            .overdraw(now, units);
        if network == NetworkHash::UNKNOWN {
            return;
        }
        let [total, guaranteed] = self
            .sites
            .entry(now, network.site(), || [SITE, GUARANTEED].map(full));
        total.overdraw(now, units);
        if guaranteed.has(now, RESERVE) {
            guaranteed.overdraw(now, units);
        } else {
            self.shared.overdraw(now, units);
        }
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::rate_limit::KEPT_KEYS;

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
        assert!(fuel.players.key_count().max(fuel.sites.key_count()) <= KEPT_KEYS);
    }
}
