//! The host role, which exactly one player has while there are players.

use synced_protocol::{id::PlayerId, identity::PlayerIdentity, mutation::Rejection};

use crate::{
    digest,
    effect::{ApplyOutcome, Effect},
    node::Node,
    player::Player,
    world::World,
};

impl World {
    /// The host, or [`PlayerId::SERVER`] if there are no players.
    #[must_use]
    pub const fn host(&self) -> PlayerId {
        self.host
    }

    /// Whether a player's game runs the server.
    #[must_use]
    pub fn is_hosted(&self) -> bool {
        self.game_server().is_none() && self.players().any(|(_, player)| player.hosts())
    }

    /// The game server, which is listed among the players and is always the host.
    #[must_use]
    pub fn game_server(&self) -> Option<PlayerId> {
        let identity = self.player(self.host)?.identity;
        (identity == Some(PlayerIdentity::GAME_SERVER)).then_some(self.host)
    }

    /// The number of players, without the game server.
    #[must_use]
    pub fn player_count(&self) -> usize {
        self.players().len() - usize::from(self.game_server().is_some())
    }

    /// Whether the player has [`Access::Server`](synced_protocol::mutation::Access::Server): its
    /// game runs the server, or it is the host and has host rights.
    #[must_use]
    pub fn acts_as_server(&self, player: PlayerId) -> bool {
        self.proposer(player)
            .is_some_and(|proposer| proposer.acts_as_server)
    }

    /// Gives the role to a player who has just joined, if it is the first or runs the server.
    pub(super) fn offer_host_role(&mut self, player: PlayerId, effects: &mut Vec<Effect>) {
        if self.host == PlayerId::SERVER
            || (self.runs_server(player) && !self.runs_server(self.host))
        {
            self.set_host(player, effects);
        }
    }

    /// Gives the role of a player who has just left to the player with the lowest id.
    pub(super) fn pass_on_host_role(&mut self, player: PlayerId, effects: &mut Vec<Effect>) {
        if player == self.host {
            let next = self
                .players()
                .min_by_key(|(id, player)| (!player.hosts, *id));
            self.set_host(next.map_or(PlayerId::SERVER, |(id, _)| id), effects);
        }
    }

    /// Moves the role, unless the host runs the server.
    pub(super) fn change_host(
        &mut self,
        to: PlayerId,
        effects: &mut Vec<Effect>,
    ) -> Result<ApplyOutcome, Rejection> {
        self.player(to).ok_or(Rejection::PlayerMissing(to))?;
        let from = self.host;
        if to == from || (self.runs_server(from) && !self.runs_server(to)) {
            return Ok(ApplyOutcome::Duplicate);
        }
        self.set_host(to, effects);
        let lacks_access = |world: &Self, body: &Node| {
            world
                .proposer(from)
                .is_none_or(|proposer| !proposer.may_simulate(body))
        };
        self.stop_simulating(from, lacks_access, effects)?;
        Ok(ApplyOutcome::Applied)
    }

    fn runs_server(&self, player: PlayerId) -> bool {
        self.player(player).is_some_and(Player::hosts)
    }

    pub(super) fn set_host(&mut self, to: PlayerId, effects: &mut Vec<Effect>) {
        let others = self
            .players_digest
            .wrapping_sub(digest::hash_host(self.host));
        self.players_digest = others.wrapping_add(digest::hash_host(to));
        self.host = to;
        effects.push(Effect::HostChanged { to });
    }
}
