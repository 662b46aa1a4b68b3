//! The questions about rights and nodes that involve several parts of a game's state.

use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::{Access, Origin, Policy, Spawn},
    short_text::Role,
    whereabouts::SceneKey,
};
use synced_world::{Possession, Proposer};

use crate::{game::Game, proposals::OptimisticChange, replicated::ReplicatedNode};

/// The queries that every [`Game`] has.
pub trait SessionQueries: Game {
    /// This player's id and roles, for checking node policies.
    fn myself(&self) -> Proposer<'_> {
        self.myself_with(self.roster().roles(self.link().me))
    }

    /// Like [`Self::myself`], with a copy of the roles, so that the game is not borrowed.
    fn myself_with<'a>(&self, roles: &'a [Role]) -> Proposer<'a> {
        let (link, roster) = (self.link(), self.roster());
        let hosts = link.is_hosting || roster.is_game_server(link.me);
        Proposer::new(link.me, hosts, roster.acts_as_server(link.me), roles)
    }

    /// The authority of an unowned node with this policy in a level, or [`PlayerId::SERVER`].
    fn stand_in(&self, level: SceneKey, policy: Policy) -> PlayerId {
        let roster = self.roster();
        let host = Some(roster.host()).filter(|host| roster.rights(*host).governs(policy));
        let entry = self.levels().rounds().level(level);
        policy.stand_in(entry, host.unwrap_or(PlayerId::SERVER))
    }

    /// Whether this player may take a node because its owner is absent.
    fn is_left_behind(&self, id: NodeId) -> bool {
        self.replicated().possession(id).is_some_and(|node| {
            self.is_of_absent_player(node)
                && self.myself().may_take(id, node.policy, PlayerId::SERVER)
                && node.is_left_behind(|id| self.replicated().possession(id))
        })
    }

    /// Whether the content of a socket is an absent player, whose seat this player may take.
    fn yields_seat(&self, content: NodeId) -> bool {
        self.replicated().possession(content).is_some_and(|node| {
            self.is_of_absent_player(node) && node.is_seated(|id| self.replicated().possession(id))
        })
    }

    /// Whether another player owns a node, and is absent.
    fn is_of_absent_player(&self, node: Possession<'_>) -> bool {
        self.roster().is_absent(node.owner) && !self.link().is_mine(node.owner)
    }

    /// Whether a player has the level of a node open. An unknown level counts as open.
    fn is_in_level_of(&self, player: PlayerId, id: NodeId) -> bool {
        let level = self.replicated().level_around(id);
        let known = self.roster().whereabouts(player);
        level == SceneKey::NONE
            || self.roster().shares_level(player, self.link().me)
            || known.is_none_or(|known| known.scene(level).is_some())
    }

    /// Whether a player may call the node's `authority` methods. The owner may, or the host and the
    /// level's authority if the node is unowned. The server's mods always may.
    fn is_authority(&self, node: NodeId, player: PlayerId) -> bool {
        let is_authority = |node: &ReplicatedNode| {
            let policy = node.spawn().policy;
            let rights = self.roster().rights(player);
            rights.is_authority(policy, node.owner())
                || node.owner() == PlayerId::SERVER
                    && self.stand_in(node.round().level, policy) == player
        };
        player == PlayerId::SERVER || self.replicated().get(node).is_some_and(is_authority)
    }

    /// Whether a player may call a node outside the log. These are the checks that the server makes
    /// for a call in the log, except that the node must be public.
    fn admits_call(&self, id: NodeId, caller: PlayerId) -> bool {
        let mut ancestry = self.replicated().ancestry(id);
        self.replicated().get(id).is_some()
            && self.roster().players().contains_key(&caller)
            && self.has_call_access(id, Some(caller))
            && ancestry.all(|node| node.visibility().is_public)
    }

    /// Whether a node's call access includes a caller, who may be unknown. A node that the session
    /// does not have refuses nobody.
    fn has_call_access(&self, id: NodeId, caller: Option<PlayerId>) -> bool {
        let Some(node) = self.replicated().get(id) else {
            return true;
        };
        let policy = node.spawn().policy;
        caller.map_or(policy.call == Access::Anyone, |caller| {
            let rights = self.roster().rights(caller);
            rights.has_access(policy.call, policy, node.owner())
                || policy.call == Access::Owner && self.is_authority(id, caller)
        })
    }

    /// The player for whom a node stands: its owner, unless the node is a gift. This player's
    /// pending acceptance counts as granted, like any request.
    fn accepted_owner(&self, id: NodeId) -> Option<PlayerId> {
        let node = self.replicated().get(id)?;
        let is_accepted = !node.is_gift()
            || self.link().is_mine(node.owner())
                && self.proposals().has(&OptimisticChange::Ownership(id));
        (is_accepted && node.owner() != PlayerId::SERVER).then(|| node.owner())
    }

    /// The spawner's scenes that this player owns by its consent, and has not despawned.
    fn own_spawns(&self, spawner: SpawnerId) -> impl Iterator<Item = NodeId> {
        self.replicated().spawned_by(spawner).filter(|id| {
            self.accepted_owner(*id) == Some(self.link().me)
                && !self.is_despawning(*id)
                && !self.lives().is_ending(*id)
        })
    }

    /// Whether this player's despawn of a node is pending.
    fn is_despawning(&self, id: NodeId) -> bool {
        self.proposals().has(&OptimisticChange::Despawn(id))
    }

    /// Whether this player's declaration of a node is pending.
    fn is_declaring(&self, id: NodeId) -> bool {
        self.proposals().has(&OptimisticChange::Declare(id))
    }

    /// Whether the node is in the session, or will be before this player's next proposal.
    fn takes_proposals(&self, id: NodeId) -> bool {
        self.replicated().contains(id) || self.is_declaring(id)
    }

    /// Whether neither a node nor an ancestor is private or has a radius.
    fn is_in_every_view(&self, id: NodeId) -> bool {
        let mut settings = self.replicated().ancestry(id).map(|node| node.visibility());
        settings.all(|visibility| visibility.is_public && visibility.radius().is_none())
    }

    /// Whether every node is in this player's range, whatever its radius.
    fn has_complete_view(&self) -> bool {
        self.roster().acts_as_server(self.link().me) || self.link().is_replaying
    }

    /// Whether this player is responsible for proposing automatic changes to a node. That is the
    /// node's owner, or else the host, or else the first player in this level.
    fn is_first_choice(&self, node: NodeId) -> bool {
        let owner = self.replicated().get(node).map(ReplicatedNode::owner);
        let (owner, me) = (
            owner.filter(|owner| *owner != PlayerId::SERVER),
            self.link().me,
        );
        owner.or_else(|| self.roster().first_near(me)) == Some(me)
    }

    /// Like [`Self::has_write_access`], but a level's node that this player could take counts too,
    /// if players can despawn it.
    fn may_despawn(&self, id: NodeId, is_held: bool) -> bool {
        let is_collectible = self.replicated().get(id).is_some_and(|node| {
            let Spawn {
                origin,
                policy,
                owner,
                ..
            } = *node.spawn();
            (origin == Origin::Authored || origin.taken_from().is_some())
                && policy.players_can_despawn
                && owner == PlayerId::SERVER
                && self.myself().may_come_to_write(policy)
        });
        is_collectible || self.has_write_access(id, is_held)
    }

    /// Whether this player may write a node of the session. `is_held` tells whether it has
    /// requested the ownership, or has it.
    fn has_write_access(&self, id: NodeId, is_held: bool) -> bool {
        self.replicated().get(id).is_some_and(|node| {
            let (me, policy) = (self.myself(), node.spawn().policy);
            let is_own = is_held || self.is_authority(id, me.player);
            let owner = if is_own { me.player } else { node.owner() };
            me.has_access(policy.write, policy, owner)
        })
    }
}

impl<G: Game> SessionQueries for G {}
