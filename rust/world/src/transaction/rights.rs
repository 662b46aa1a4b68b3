//! The check of rights, which every step passes before it changes the world.
//!
//! A declaration and an arrival are spawns, and a transfer is a despawn. The leader has already
//! given each spawn the policy of its scene. `SECURITY.md` has the same rules as a table.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    limits::SPAWN_LIMITS_OF_ABSENT_PLAYERS,
    message::NetworkHash,
    moderation::Rank,
    mutation::{Access, Lane, Limit, Mutation, Origin, Rejection, Spawn},
    value::Value,
    view::Sight,
};

use super::TransactionExecutor;
use crate::{
    absence::Possession, intents::Intents, moderation::Moderation, node::Node,
    permissions::Proposer, player::Player, spawn::check_id, spawn_counts::Account,
};

impl TransactionExecutor<'_> {
    /// Checks that the proposer has the rights for a step. A hidden node counts as missing, and the
    /// reason for a rejection does not depend on one.
    pub(super) fn authorize(
        &self,
        step: &Mutation,
        moderation: &Moderation,
    ) -> Result<(), Rejection> {
        let proposer = self.proposer;
        match *step {
            Mutation::Spawn(ref spawn) => self.authorize_spawn(spawn),
            Mutation::Despawn { node } => proposer.may_despawn(self.get_current(node)?),
            Mutation::Reparent { node, ref parent } => {
                let target = self.get_current(node)?;
                proposer.may_write(target)?;
                self.authorize_transit(target, parent)?;
                self.check_anchor(parent.anchor)
            }
            Mutation::SetProperties { node, .. } if node.is_mirror() => {
                match self.tree.get(node)? {
                    mirror if proposer.sight(mirror) == Sight::Full => {
                        proposer.may_write_mirror(mirror)
                    }
                    _ => Err(Rejection::NodeMissing(node)),
                }
            }
            Mutation::SetProperties {
                node,
                ref properties,
            } => self.authorize_write(self.get(node)?, properties),
            Mutation::TransferOwnership { node, to } => {
                self.authorize_transfer(self.get_current(node)?, to)
            }
            Mutation::Attach {
                node,
                ref attachment,
                beside,
            } => self.authorize_attach(node, attachment, beside),
            Mutation::Detach { node, player } => self.authorize_detach(node, player),
            Mutation::Contact(ref contact) => self.authorize_contact(contact),
            Mutation::Call { node, .. } => proposer.may_call(self.get(node)?),
            Mutation::SetVisibility { node, .. } => match self.get(node)? {
                // A player could have spawned its own scene as the owner, but not an authored node.
                target if target.origin() != Origin::Authored && self.has_spawned(node) => Ok(()),
                target => proposer.may_govern(target),
            },
            Mutation::Reshape(ref reshape) => {
                proposer.may_use(Access::Server, reshape.node)?;
                // A new policy could reveal what another player hides from the host.
                match self.get(reshape.node)? {
                    target if proposer.sight(target) == Sight::Full => Ok(()),
                    target => proposer.may_govern(target),
                }
            }
            Mutation::EndScene { .. } if proposer.hosts => Ok(()),
            Mutation::EndScene { ref nodes } => Err(Rejection::ServerOnly(
                nodes.first().copied().unwrap_or(NodeId::ROOT),
            )),
            Mutation::EndRound(round) => self.authorize_end(round),
            Mutation::SetWhereabouts(_) | Mutation::NameLevel(_) => Ok(()),
            // Servers write the steps of an arrival, from the nodes that have left the other room.
            Mutation::SetDormant { node, .. } => match proposer.player {
                PlayerId::SERVER => Ok(()),
                PlayerId::VISITOR if self.has_spawned(node) => Ok(()),
                _ => Err(Rejection::ServerOnly(node)),
            },
            Mutation::SetTeam { .. } => proposer.may_use(Access::Server, NodeId::ROOT),
            // Searching the departures is not worth it for a player who outranks nobody.
            Mutation::Kick { .. } if proposer.rank() == Rank::Player => {
                Err(Rejection::ServerOnly(NodeId::ROOT))
            }
            Mutation::Kick { player, .. } => {
                match moderation.rank_of(player, self.players, self.host) {
                    Some(rank) if proposer.rank() > rank => Ok(()),
                    Some(_) => Err(Rejection::ServerOnly(NodeId::ROOT)),
                    None => Err(Rejection::PlayerMissing(player)),
                }
            }
            Mutation::SetMuted { player, is_muted } => {
                self.authorize_mute(player, is_muted, moderation.muted_by(player))
            }
            Mutation::Unban { .. } if proposer.rank() > Rank::Player => Ok(()),
            Mutation::Unban { .. } => Err(Rejection::ServerOnly(NodeId::ROOT)),
            // These steps skip each node that fails `may_simulate` or `may_locate`.
            Mutation::Simulate { .. } | Mutation::Locate { .. } => Ok(()),
            // The leader replaces these steps before a transaction enters the log.
            Mutation::InRoom(_) | Mutation::Add(_) | Mutation::Note(_) => {
                Err(Rejection::TooLarge(Limit::Steps))
            }
        }
    }

    /// Checks a change of the owner. What an absent player has left behind counts as unowned.
    pub(super) fn authorize_transfer(&self, node: &Node, to: PlayerId) -> Result<(), Rejection> {
        let proposer = self.proposer;
        proposer.may_transfer(node, to).or_else(|rejection| {
            let may_take = to == proposer.player
                && self.has_absent_owner(node)
                && proposer.may_take(node.id(), node.policy(), PlayerId::SERVER)
                && Possession::of(node).is_left_behind(|id| self.possession(id));
            may_take.then_some(()).ok_or(rejection)
        })
    }

    /// Whether the content of a socket is an absent player, who must give up that seat.
    pub(super) fn yields_seat(&self, content: NodeId) -> bool {
        self.tree.node(content).is_some_and(|node| {
            self.has_absent_owner(node) && Possession::of(node).is_seated(|id| self.possession(id))
        })
    }

    /// An absence gives an intent no rights, because it can end at any time.
    fn has_absent_owner(&self, node: &Node) -> bool {
        !self.proposer.is_deferred
            && self
                .players
                .get(&node.owner())
                .is_some_and(Player::is_absent)
    }

    fn possession(&self, id: NodeId) -> Option<Possession<'_>> {
        self.tree.node(id).map(Possession::of)
    }

    pub(super) fn may_simulate(&self, node: NodeId) -> bool {
        self.get(node)
            .is_ok_and(|node| self.proposer.may_simulate(node))
    }

    pub(super) fn may_locate(&self, node: NodeId) -> bool {
        self.get_placeable(node).is_ok_and(|node| {
            node.location().is_none()
                || self.proposer.simulates(node)
                || self.proposer.may_write(node).is_ok()
        })
    }

    /// Checks the right to the spawned scene that contains `anchor`, if there is one. A node that
    /// is placed without this right is [uninvited](Node::is_uninvited).
    pub(super) fn check_invitation(&self, anchor: NodeId) -> Result<(), Rejection> {
        match self
            .tree
            .lineage(anchor)
            .find(|node| node.origin() != Origin::Part)
        {
            Some(scene) if scene.origin() != Origin::Authored && !self.has_spawned(scene.id()) => {
                self.proposer.may_fill(scene)
            }
            _ => Ok(()),
        }
    }

    /// Checks the proposer's scenes of a spawner, including those that open intents will add.
    pub(super) fn check_spawn_limit(
        &self,
        spawner: NodeId,
        limit: usize,
        intents: &Intents,
    ) -> Result<(), Rejection> {
        let count = |account| {
            let promised = intents
                .open()
                .map(|intent| &intent.part)
                .filter(|part| {
                    Account::both(part.rights.player, part.rights.network).contains(&account)
                })
                .flat_map(|part| &part.transaction.steps)
                .filter(|step| step.spawner() == Some(spawner));
            self.tree.spawn_counts().get(spawner, account) + promised.count()
        };
        let limit_of = |account| match account {
            Account::Player(PlayerId::VISITOR)
            | Account::Site(NetworkHash::UNKNOWN)
            | Account::Declarer(_) => usize::MAX,
            Account::Player(_) => limit,
            // A new player id costs nothing, so the scenes that an address leaves behind count too.
            Account::Site(site) => {
                let present = self
                    .players
                    .values()
                    .filter(|player| player.network.site() == site);
                limit.saturating_mul(present.count() + SPAWN_LIMITS_OF_ABSENT_PLAYERS)
            }
        };
        let accounts = Account::both(self.proposer.player, self.proposer.network);
        if accounts
            .into_iter()
            .any(|account| count(account) > limit_of(account))
        {
            return Err(Rejection::TooLarge(Limit::Spawns));
        }
        Ok(())
    }

    fn authorize_mute(
        &self,
        player: PlayerId,
        is_muted: bool,
        muted_by: Option<Rank>,
    ) -> Result<(), Rejection> {
        let target = Proposer::find(self.players, self.levels, self.host, player);
        let target = target.ok_or(Rejection::PlayerMissing(player))?;
        let (rank, muted_by) = (self.proposer.rank(), muted_by.unwrap_or(Rank::Host));
        let is_allowed = match (is_muted, player == self.proposer.player) {
            _ if rank == Rank::Server => true,
            (true, false) => rank > target.rank(),
            (true, true) => rank > Rank::Player,
            (false, false) => rank >= muted_by,
            // A muted player could otherwise become the host and unmute itself.
            (false, true) => rank > muted_by,
        };
        is_allowed
            .then_some(())
            .ok_or(Rejection::ServerOnly(NodeId::ROOT))
    }

    fn authorize_spawn(&self, spawn: &Spawn) -> Result<(), Rejection> {
        let (player, anchor) = (self.proposer.player, spawn.parent.anchor);
        let is_own = |id: NodeId| id.spawner() == Some(player) || id.is_part_spawned_by(player);
        check_id(spawn)?;
        // This comes first, because the next check would reveal whether a hidden scene exists.
        let is_foreign = spawn.origin != Origin::Authored && !is_own(spawn.node);
        if is_foreign || spawn.origin.taken_from().is_some() {
            return Err(Rejection::ForeignId(spawn.node));
        }
        if !self.is_renewal(spawn) {
            self.tree.check_unused(spawn.node)?;
        }
        check_owner(&self.proposer, spawn)?;
        if spawn.parent.left_level().is_some() {
            return Err(Rejection::OutOfReach(spawn.node));
        }
        self.check_anchor(anchor)?;
        match spawn.origin {
            // The ids of another player's future parts are predictable.
            Origin::Part if !is_own(self.tree.get(anchor)?.id()) => {
                Err(Rejection::ForeignId(spawn.node))
            }
            Origin::Part => self.check_invitation(anchor),
            // The leader checks and completes a mirror only if it is proposed alone.
            Origin::PlayerData if self.proposer.is_deferred => {
                Err(Rejection::TooLarge(Limit::Steps))
            }
            Origin::Authored | Origin::Scene { .. } | Origin::PlayerData => Ok(()),
        }
    }

    fn authorize_write(
        &self,
        node: &Node,
        values: &[(PropertyId, Value)],
    ) -> Result<(), Rejection> {
        if !self.levels.is_empty()
            && !values
                .iter()
                .all(|(id, _)| node.policy().is_saved(id.0.into()))
        {
            self.get_current(node.id())?;
        }
        let is_body_value = |(id, _): &(PropertyId, Value)| {
            node.property(*id)
                .is_some_and(|property| property.lane() == Lane::Body)
        };
        if self.proposer.simulates(node) && values.iter().all(is_body_value) {
            return Ok(());
        }
        self.proposer.may_write(node)
    }

    fn check_anchor(&self, anchor: NodeId) -> Result<(), Rejection> {
        match anchor {
            NodeId::ROOT => Ok(()),
            _ => self.get_placeable(anchor).map(drop),
        }
    }
}

/// Checks the initial owner. Only the host may own an authored node when it is spawned. For other
/// players the owner must be the server, because the first player to load a scene spawns its nodes
/// for everyone. The server may name any owner.
fn check_owner(proposer: &Proposer<'_>, spawn: &Spawn) -> Result<(), Rejection> {
    let (node, owner) = (spawn.node, spawn.owner);
    if owner == PlayerId::SERVER || proposer.player == PlayerId::SERVER {
        return Ok(());
    }
    if owner != proposer.player {
        return Err(Rejection::NotOwner { node, owner });
    }
    if spawn.origin == Origin::Authored && !proposer.governs(spawn.policy) {
        return Err(Rejection::ServerOnly(node));
    }
    Ok(())
}
