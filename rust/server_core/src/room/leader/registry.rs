//! The leader's record of which server each player is connected to, or when a disconnected player's
//! grace period ends.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{PlayerId, ServerId},
    identity::{PlayerIdentity, token_base},
    message::{JoinKeyHash, NetworkHash},
    time::Micros,
};
use synced_world::World;

/// The players as of the last appended log entry, committed or not.
#[derive(Debug, Default)]
pub(crate) struct PlayerRegistry {
    players: BTreeMap<PlayerId, RegisteredPlayer>,
    by_key: BTreeMap<JoinKeyHash, PlayerId>,
    by_identity: BTreeMap<PlayerIdentity, PlayerId>,
    /// The last player id that was assigned.
    last_id: PlayerId,
}

/// The client that a player uses.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Client {
    pub(crate) key_hash: JoinKeyHash,
    pub(crate) identity: Option<PlayerIdentity>,
    pub(crate) network: NetworkHash,
    /// Whether the client's game runs the server.
    pub(crate) hosts: bool,
}

impl Client {
    /// Stands in for the client of a game server that has not connected yet. No key has this hash.
    pub(crate) const RESERVED: Self = Self {
        key_hash: JoinKeyHash([0; 16]),
        identity: Some(PlayerIdentity::GAME_SERVER),
        network: NetworkHash::UNKNOWN,
        hosts: true,
    };

    pub(crate) fn is_reserved(&self) -> bool {
        self.key_hash == Self::RESERVED.key_hash
    }

    pub(crate) fn is_game_server(&self) -> bool {
        self.identity == Some(PlayerIdentity::GAME_SERVER)
    }
}

#[derive(Debug)]
struct RegisteredPlayer {
    client: Client,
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
                client: Client {
                    key_hash: player.key_hash(),
                    identity: player.identity(),
                    network: player.network(),
                    hosts: player.hosts(),
                },
                token_used: player.token_used(),
                server: None,
                leaves_at: Some(leaves_at),
            };
            (id, registered)
        });
        let players: BTreeMap<_, _> = registered.collect();
        let identities = players
            .iter()
            .filter_map(|(id, player)| Some((player.client.identity?, *id)));
        Self {
            by_key: players
                .iter()
                .map(|(id, player)| (player.client.key_hash, *id))
                .collect(),
            by_identity: identities.collect(),
            players,
            last_id: world.last_player(),
        }
    }

    /// The number of players, without the game server.
    pub(crate) fn count(&self) -> usize {
        self.players.len() - usize::from(self.game_server().is_some())
    }

    pub(crate) fn game_server(&self) -> Option<(PlayerId, Client)> {
        self.find_identity(PlayerIdentity::GAME_SERVER)
    }

    pub(crate) fn find(&self, key_hash: JoinKeyHash) -> Option<PlayerId> {
        self.by_key.get(&key_hash).copied()
    }

    /// Returns the player who has an identity, and its client.
    pub(crate) fn find_identity(&self, identity: PlayerIdentity) -> Option<(PlayerId, Client)> {
        let player = *self.by_identity.get(&identity)?;
        Some((player, self.players.get(&player)?.client))
    }

    pub(crate) fn token_used(&self, player: PlayerId) -> u32 {
        self.players
            .get(&player)
            .map_or(0, |known| known.token_used)
    }

    /// Whether a token belongs to a client that another client has replaced.
    pub(crate) fn is_superseded(&self, player: PlayerId, token_used: u32) -> bool {
        token_used < token_base(self.token_used(player))
    }

    /// Returns the player whom the world makes the host when the host leaves, and whether that
    /// player runs the server.
    pub(crate) fn next_host(&self) -> Option<(PlayerId, bool)> {
        let players = self
            .players
            .iter()
            .map(|(player, known)| (*player, known.client.hosts));
        players.min_by_key(|(player, hosts)| (!hosts, *player))
    }

    pub(crate) fn count_in_network(&self, network: NetworkHash) -> usize {
        let there = self
            .players
            .values()
            .filter(|player| player.client.network == network);
        there.count()
    }

    pub(crate) fn count_in_site(&self, network: NetworkHash) -> usize {
        let sites = self
            .players
            .values()
            .map(|player| player.client.network.site());
        sites.filter(|site| *site == network.site()).count()
    }

    /// Adds a player who joins through `server`, or returns `None` if all player ids are used up.
    pub(crate) fn add(&mut self, client: Client, server: ServerId) -> Option<PlayerId> {
        if self.last_id.0 >= PlayerId::VISITOR.0 - 1 {
            return None;
        }
        self.last_id.0 += 1;
        self.set_client(self.last_id, client, 0, server);
        Some(self.last_id)
    }

    /// Gives a player a client that is connected to `server`, replacing any previous client.
    pub(crate) fn set_client(
        &mut self,
        player: PlayerId,
        client: Client,
        token_used: u32,
        server: ServerId,
    ) {
        self.remove(player);
        let registered = RegisteredPlayer {
            client,
            token_used,
            server: Some(server),
            leaves_at: None,
        };
        self.players.insert(player, registered);
        self.by_key.insert(client.key_hash, player);
        self.by_identity
            .extend(client.identity.map(|identity| (identity, player)));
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
        let is_current = |player: &&mut RegisteredPlayer| match player.server {
            Some(connected_to) => connected_to == server,
            None => player.leaves_at.is_none_or(|known| leaves_at < known),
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

    pub(crate) fn server_of(&self, player: PlayerId) -> Option<ServerId> {
        self.players.get(&player)?.server
    }

    pub(crate) fn is_connected(&self, player: PlayerId) -> bool {
        self.server_of(player).is_some()
    }

    /// Treats a player as disconnected, with a grace period that ends at `leaves_at`.
    pub(crate) fn schedule_departure(&mut self, player: PlayerId, leaves_at: Micros) {
        if let Some(known) = self.players.get_mut(&player) {
            (known.server, known.leaves_at) = (None, Some(leaves_at));
        }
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
        if self.by_key.get(&known.client.key_hash) == Some(&player) {
            self.by_key.remove(&known.client.key_hash);
        }
        if let Some(identity) = known.client.identity {
            self.by_identity.remove(&identity);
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
            .add(
                Client {
                    key_hash: JoinKeyHash([1; 16]),
                    ..Client::default()
                },
                HERE,
            )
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
