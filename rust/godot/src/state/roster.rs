//! The players and servers of the session.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{PlayerId, ServerId},
    message::{PlayerEntry, ServerEntry},
    short_text::Role,
};

/// The session's players and servers.
#[derive(Debug, Default)]
pub(crate) struct SessionRoster {
    players: BTreeMap<PlayerId, PlayerEntry>,
    /// The host, if a player hosts the session.
    host: Option<PlayerId>,
    /// The player whose remote call is running; [`PlayerId::SERVER`] outside of a call.
    caller: PlayerId,
    /// The server that this player is connected to. Zero for a standalone server or without a
    /// connection.
    server: ServerId,
    /// Ordered by likelihood of becoming the next leader. Empty for a standalone server.
    servers: Vec<ServerEntry>,
}

impl SessionRoster {
    pub(crate) const fn players(&self) -> &BTreeMap<PlayerId, PlayerEntry> {
        &self.players
    }

    /// Returns whether the player is new.
    pub(crate) fn add_player(&mut self, player: PlayerEntry) -> bool {
        if player.hosts {
            self.host = Some(player.player);
        }
        self.players.insert(player.player, player).is_none()
    }

    /// The player's roles, from their signed token.
    pub(crate) fn roles(&self, player: PlayerId) -> &[Role] {
        let player = self.players.get(&player);
        player.map_or(&[], |player| &player.roles)
    }

    /// Whether the server runs in a player's game.
    pub(crate) const fn is_hosted(&self) -> bool {
        self.host.is_some()
    }

    /// Whether `player` is the host.
    pub(crate) fn is_host(&self, player: PlayerId) -> bool {
        self.host == Some(player)
    }

    /// The player whose remote call is running; [`PlayerId::SERVER`] outside of a call.
    pub(crate) const fn caller(&self) -> PlayerId {
        self.caller
    }

    /// Sets the player whose remote call is running, and returns the previous one.
    pub(crate) const fn replace_caller(&mut self, caller: PlayerId) -> PlayerId {
        std::mem::replace(&mut self.caller, caller)
    }

    /// All players in the order in which they take over abandoned bodies, starting with the host.
    pub(crate) fn simulators(&self) -> impl Iterator<Item = PlayerId> + '_ {
        let host = self.host.filter(|host| self.players.contains_key(host));
        let others = self.players.keys().copied();
        host.into_iter()
            .chain(others.filter(move |player| Some(*player) != host))
    }

    pub(crate) fn remove_player(&mut self, player: PlayerId) {
        self.players.remove(&player);
    }

    pub(crate) const fn server(&self) -> ServerId {
        self.server
    }

    /// Returns the previous server.
    pub(crate) const fn set_server(&mut self, server: ServerId) -> ServerId {
        std::mem::replace(&mut self.server, server)
    }

    pub(crate) fn servers(&self) -> &[ServerEntry] {
        &self.servers
    }

    pub(crate) fn set_servers(&mut self, servers: Vec<ServerEntry>) {
        self.servers = servers;
    }
}
