//! The leader's record of which server each player is connected to, or when a disconnected player's
//! grace period ends.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{PlayerId, ServerId},
    message::{AccountHash, Admission, JoinKeyHash, NetworkHash},
    time::Micros,
};
use synced_world::World;

/// The players as of the last appended log entry, committed or not.
#[derive(Debug, Default)]
pub(crate) struct PlayerRegistry {
    players: BTreeMap<PlayerId, RegisteredPlayer>,
    by_key: BTreeMap<JoinKeyHash, PlayerId>,
    by_account: BTreeMap<AccountHash, PlayerId>,
    /// The last player id that was assigned.
    last_id: PlayerId,
}

#[derive(Debug)]
struct RegisteredPlayer {
    key_hash: JoinKeyHash,
    account: Option<AccountHash>,
    network: NetworkHash,
    /// The number of the newest resume token that the player is known to have.
    token_used: u32,
    /// The server that the player is connected to.
    server: Option<ServerId>,
    /// When the player is removed unless it reconnects.
    leaves_at: Option<Micros>,
}

impl PlayerRegistry {
    /// Creates a new leader's registry. Each player must be reported as connected before
    /// `leaves_at`.
    pub(crate) fn from_world(world: &World, leaves_at: Micros) -> Self {
        let registered = world.players().map(|(id, player)| {
            let registered = RegisteredPlayer {
                key_hash: player.key_hash(),
                network: player.network(),
                account: player.admission().map(|admission| admission.account),
                token_used: player.token_used(),
                server: None,
                leaves_at: Some(leaves_at),
            };
            (id, registered)
        });
        let players: BTreeMap<_, _> = registered.collect();
        let accounts = players
            .iter()
            .filter_map(|(id, it)| Some((it.account?, *id)));
        Self {
            by_key: players.iter().map(|(id, it)| (it.key_hash, *id)).collect(),
            by_account: accounts.collect(),
            players,
            last_id: world.last_player(),
        }
    }

    pub(crate) fn count(&self) -> usize {
        self.players.len()
    }

    pub(crate) fn find(&self, key_hash: JoinKeyHash) -> Option<PlayerId> {
        self.by_key.get(&key_hash).copied()
    }

    /// Returns the player of an account, and its server.
    pub(crate) fn find_account(
        &self,
        account: AccountHash,
    ) -> Option<(PlayerId, Option<ServerId>)> {
        let player = *self.by_account.get(&account)?;
        Some((player, self.players.get(&player)?.server))
    }

    pub(crate) fn count_in_network(&self, network: NetworkHash) -> usize {
        let there = self.players.values().filter(|it| it.network == network);
        there.count()
    }

    pub(crate) fn count_in_site(&self, network: NetworkHash) -> usize {
        let sites = self.players.values().map(|it| it.network.site());
        sites.filter(|site| *site == network.site()).count()
    }

    /// Adds a player who joins through `server`, or returns `None` if all player ids are used up.
    pub(crate) fn add(
        &mut self,
        key_hash: JoinKeyHash,
        admission: Option<Admission>,
        network: NetworkHash,
        server: ServerId,
    ) -> Option<PlayerId> {
        if self.last_id >= PlayerId::MAX {
            return None;
        }
        self.last_id.0 += 1;
        let account = admission.map(|admission| admission.account);
        let registered = RegisteredPlayer {
            key_hash,
            account,
            network,
            token_used: 0,
            server: Some(server),
            leaves_at: None,
        };
        self.players.insert(self.last_id, registered);
        self.by_key.insert(key_hash, self.last_id);
        if let Some(account) = account {
            self.by_account.insert(account, self.last_id);
        }
        Some(self.last_id)
    }

    /// Records a player's server. Returns the previous server if it is different.
    pub(crate) fn attach(&mut self, player: PlayerId, server: ServerId) -> Option<ServerId> {
        let known = self.players.get_mut(&player)?;
        known.leaves_at = None;
        let before = known.server.replace(server);
        before.filter(|before| *before != server)
    }

    /// Records that a player has a resume token. Returns whether the token is newer than the known
    /// one.
    pub(crate) fn use_token(&mut self, player: PlayerId, number: u32) -> bool {
        let known = self.players.get_mut(&player);
        let known = known.filter(|known| known.token_used < number);
        known.map(|known| known.token_used = number).is_some()
    }

    /// Starts a player's grace period. Returns `false` if the player has since connected to another
    /// server. If the player's server is unknown, as it is to a new leader, a report from any
    /// server can shorten the period.
    pub(crate) fn detach(&mut self, player: PlayerId, server: ServerId, leaves_at: Micros) -> bool {
        let known = self.players.get_mut(&player);
        let is_current = |it: &&mut RegisteredPlayer| match it.server {
            Some(connected_to) => connected_to == server,
            None => it.leaves_at.is_none_or(|known| leaves_at < known),
        };
        let Some(known) = known.filter(is_current) else {
            return false;
        };
        known.server = None;
        known.leaves_at = Some(leaves_at);
        true
    }

    /// The players who are connected to a server.
    pub(crate) fn players_at(&self, server: ServerId) -> Vec<PlayerId> {
        let there = self.players.iter();
        let there = there.filter(|(_, known)| known.server == Some(server));
        there.map(|(player, _)| *player).collect()
    }

    pub(crate) fn is_connected(&self, player: PlayerId) -> bool {
        let known = self.players.get(&player);
        known.is_some_and(|known| known.server.is_some())
    }

    pub(crate) fn is_overdue(&self, player: PlayerId, now: Micros) -> bool {
        let leaves_at = self.players.get(&player).and_then(|known| known.leaves_at);
        leaves_at.is_some_and(|leaves_at| leaves_at <= now)
    }

    /// Removes a player. Returns `false` if the player is unknown.
    pub(crate) fn remove(&mut self, player: PlayerId) -> bool {
        let Some(known) = self.players.remove(&player) else {
            return false;
        };
        if self.by_key.get(&known.key_hash) == Some(&player) {
            self.by_key.remove(&known.key_hash);
        }
        if let Some(account) = known.account
            && self.by_account.get(&account) == Some(&player)
        {
            self.by_account.remove(&account);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HERE: ServerId = ServerId(1);
    const THERE: ServerId = ServerId(2);
    const LATER: Micros = Micros::from_secs(9);

    fn with_ann() -> (PlayerRegistry, PlayerId) {
        let mut registry = PlayerRegistry::default();
        let ann = registry
            .add(JoinKeyHash([1; 16]), None, NetworkHash::UNKNOWN, HERE)
            .unwrap_or_default();
        (registry, ann)
    }

    #[test]
    fn losing_a_players_previous_server_does_not_detach_the_player() {
        let (mut registry, ann) = with_ann();
        assert_eq!(registry.attach(ann, THERE), Some(HERE));
        assert!(!registry.detach(ann, HERE, LATER));
        assert_eq!(
            (registry.players_at(HERE), registry.players_at(THERE)),
            (vec![], vec![ann])
        );
        assert!(registry.detach(ann, THERE, LATER));
        assert!(!registry.is_overdue(ann, LATER - Micros(1)) && registry.is_overdue(ann, LATER));
        assert_eq!(registry.attach(ann, THERE), None);
        assert!(!registry.is_overdue(ann, LATER));
    }
}
