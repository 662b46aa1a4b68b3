//! The rights that a player has on a node. `transaction::rights` lists which of them a step needs.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{NodeId, PlayerId},
    identity::PlayerIdentity,
    intent::Rights,
    message::NetworkHash,
    moderation::Rank,
    mutation::{Access, Origin, Policy, Rejection, Transfer},
    short_text::Role,
    view::{Sight, Team},
    whereabouts::{LevelEntry, SceneKey},
};

use crate::{despawn::Fate, node::Node, player::Player, secrets};

/// The levels that players are in, by their roots.
pub(crate) type Levels = BTreeMap<SceneKey, LevelEntry>;

/// A player with its rights. The world checks each step with it, and a game asks it which steps
/// will pass.
#[derive(Debug, Clone, Copy)]
pub struct Proposer<'a> {
    /// The player's id, or [`PlayerId::SERVER`] for the server and for a game without an id.
    pub player: PlayerId,
    /// Whether the player's game runs the server, which gives the player all permissions.
    pub hosts: bool,
    /// Whether the player has [`Access::Server`]: it runs the server, or is a host with host
    /// rights.
    pub acts_as_server: bool,
    /// The network whose quota is charged for the player's spawns. A hosting game has no quota.
    pub(crate) network: NetworkHash,
    roles: &'a [Role],
    team: Team,
    identity: Option<PlayerIdentity>,
    /// Whether no rule hides anything from the player.
    sees_all: bool,
    /// Whether the transaction is the part of an intent, which runs only once its outcome is known.
    pub(crate) is_deferred: bool,
    /// `None` if the player's authority over levels is unknown or does not count.
    levels: Option<&'a Levels>,
}

impl<'a> Proposer<'a> {
    /// The server itself, which has every permission.
    pub(crate) const SERVER: Self = Self {
        player: PlayerId::SERVER,
        hosts: true,
        acts_as_server: true,
        network: NetworkHash::UNKNOWN,
        roles: &[],
        team: Team::NONE,
        identity: None,
        sees_all: true,
        is_deferred: false,
        levels: None,
    };

    /// A player who owns nothing, and has no role and no team.
    pub(crate) const STRANGER: Self = Self {
        player: PlayerId::VISITOR,
        hosts: false,
        acts_as_server: false,
        sees_all: false,
        ..Self::SERVER
    };

    /// Returns a player without a team. `is_acting_host` tells whether it has both the host role
    /// and host rights.
    #[must_use]
    pub const fn new(
        player: PlayerId,
        hosts: bool,
        is_acting_host: bool,
        roles: &'a [Role],
    ) -> Self {
        Self {
            player,
            hosts,
            acts_as_server: hosts || is_acting_host,
            roles,
            sees_all: hosts,
            ..Self::STRANGER
        }
    }

    /// Returns the proposer of an intent.
    pub(crate) fn with_rights(rights: &'a Rights) -> Self {
        Self {
            player: rights.player,
            hosts: rights.player == PlayerId::SERVER,
            acts_as_server: rights.acts_as_server,
            network: rights.network,
            roles: &rights.roles,
            team: Team::NONE,
            identity: None,
            sees_all: rights.player == PlayerId::SERVER,
            is_deferred: true,
            levels: None,
        }
    }

    /// Adds what the player sees now, which an intent does not store.
    pub(crate) fn with_sight_of(self, player: Option<&Player>) -> Self {
        match player {
            Some(player) => Self {
                team: player.team,
                identity: player.identity,
                sees_all: player.hosts,
                ..self
            },
            None => self,
        }
    }

    /// Lifts the rules of visibility, which may have changed since an intent was checked.
    pub(crate) const fn seeing_all(self) -> Self {
        Self {
            sees_all: true,
            ..self
        }
    }

    /// Returns how much of a node the player receives, provided that it sees the parent.
    pub(crate) fn sight(self, node: &Node) -> Sight {
        let rules = node.visibility();
        let is_sealable = !rules.is_public && node.owner() == PlayerId::SERVER;
        let seal = is_sealable.then(|| secrets::sealed_for(node)).flatten();
        if self.sees_all || seal.is_none() && self.is_authority(node.policy(), node.owner()) {
            return Sight::Full;
        }
        let is_visible = rules.is_public
            || (seal.is_some() && seal == self.identity)
            || (self.team != Team::NONE && self.team == rules.team)
            || rules.role.is_some_and(|role| self.has_role(role))
            || node
                .audience()
                .is_some_and(|audience| audience.players.contains(&self.player));
        match (is_visible, rules.owner_only) {
            (false, _) => Sight::Hidden,
            (true, 0) => Sight::Full,
            (true, _) => Sight::Partial,
        }
    }

    /// Whether the player would receive owner-only values of the node.
    pub(crate) fn sees_secrets_of(self, node: &Node) -> bool {
        self.sees_all
            || self.player == PlayerId::SERVER
            || self.is_authority(node.policy(), node.owner())
    }

    /// Whether a node's secrets go with it if the player changes its owner. A player who sees them
    /// could pass them on anyway.
    pub(crate) fn passes_secrets_of(self, node: &Node) -> bool {
        self.sees_all || self.player == node.owner()
    }

    /// Checks that the player has the rights of the owner.
    pub(crate) fn may_govern(self, node: &Node) -> Result<(), Rejection> {
        self.may(Access::Owner, node)
    }

    pub(crate) fn rights(self) -> Rights {
        Rights {
            player: self.player,
            acts_as_server: self.acts_as_server,
            network: self.network,
            roles: self.roles.to_vec(),
        }
    }

    /// Looks up a player in the session.
    pub(crate) fn find(
        players: &'a BTreeMap<PlayerId, Player>,
        levels: &'a Levels,
        host: PlayerId,
        player: PlayerId,
    ) -> Option<Self> {
        let known = players.get(&player)?;
        let network = if known.hosts {
            NetworkHash::UNKNOWN
        } else {
            known.network
        };
        let is_acting_host = known.host_rights && player == host;
        Some(Self {
            network,
            team: known.team,
            identity: known.identity,
            levels: Some(levels),
            ..Self::new(player, known.hosts, is_acting_host, &known.roles)
        })
    }

    /// Whether the player has the owner's rights. The host and the level's authority have them for
    /// the server's nodes.
    pub(crate) fn owns(self, node: &Node) -> bool {
        self.player == PlayerId::SERVER
            || self.is_authority(node.policy(), node.owner())
            || self.leads(node)
    }

    /// Whether the node is unowned, and follows this player as the authority of its level.
    fn leads(self, node: &Node) -> bool {
        let level = node.round().level;
        node.follows(level)
            && self
                .levels
                .and_then(|levels| levels.get(&level))
                .is_some_and(|entry| entry.authority == self.player)
    }

    /// Whether the player is the `owner` of a node, or stands in for the server as its owner.
    #[must_use]
    pub fn is_authority(self, policy: Policy, owner: PlayerId) -> bool {
        match owner {
            PlayerId::SERVER => self.governs(policy),
            _ => owner == self.player,
        }
    }

    /// Whether the player has a permission on a node with this policy and owner.
    #[must_use]
    pub fn has_access(self, access: Access, policy: Policy, owner: PlayerId) -> bool {
        match access {
            Access::Owner => self.is_authority(policy, owner),
            Access::Anyone => true,
            Access::Server => self.acts_as_server,
            Access::Role(role) => self.has_role(role),
        }
    }

    /// Whether the player stands in for the server as the owner of a node with this policy.
    #[must_use]
    pub fn governs(self, policy: Policy) -> bool {
        self.acts_as_server && policy.required_roles().all(|role| self.has_role(role))
    }

    /// The rank that decides whom the player may moderate.
    #[must_use]
    pub fn rank(self) -> Rank {
        Rank::of(self.hosts, self.acts_as_server, self.roles)
    }

    pub(crate) fn may_write(self, node: &Node) -> Result<(), Rejection> {
        self.may(node.policy().write, node)
    }

    /// Checks a write to the mirror of a player's data, which only that player and the server see.
    /// The host role gives no right, because a player is the host of any room that it creates.
    pub(crate) fn may_write_mirror(self, node: &Node) -> Result<(), Rejection> {
        match node.policy().write {
            _ if self.player == PlayerId::SERVER => Ok(()),
            // Any other write would not reach the record.
            _ if !self.is_deferred => Err(Rejection::NodeMissing(node.id())),
            Access::Server | Access::Role(_) if self.sees_all => Ok(()),
            Access::Server => Err(Rejection::ServerOnly(node.id())),
            _ => self.may_write(node),
        }
    }

    pub(crate) fn may_despawn(self, node: &Node) -> Result<(), Rejection> {
        if is_protected(node) && !self.governs(node.policy()) {
            return Err(Rejection::NotDespawnable(node.id()));
        }
        // The player could take ownership first, so skip that step. Collecting a coin should need
        // only a despawn.
        let is_makers = node.id().spawner() == Some(self.player);
        let is_free = (is_from_level(node) || is_makers) && node.owner() == PlayerId::SERVER;
        if is_free && self.may_come_to_write(node.policy()) {
            return Ok(());
        }
        self.may_write(node)
    }

    /// Decides what becomes of a descendant when the player despawns a node with the origin `top`.
    pub(crate) fn fate_of(self, node: &Node, top: Origin) -> Fate {
        // The log does not tell a transfer from the despawn of a scene in the same kind of part.
        let may_be_transfer = self.is_deferred && matches!(top, Origin::Scene { .. });
        let is_unclaimed = [self.player, PlayerId::SERVER].contains(&node.owner());
        match node.origin() {
            _ if may_be_transfer && !self.takes_along(node) => Fate::Stays,
            _ if is_from_level(node) => Fate::GoesUnlessCarried,
            Origin::Scene { .. } if is_unclaimed && self.may_write(node).is_ok() => Fate::Goes,
            _ => Fate::GoesUnlessCarried,
        }
    }

    /// Whether a descendant may follow a scene that the player transfers. The answer depends only
    /// on state that the intent locks, which excludes the player's team.
    pub(crate) fn takes_along(self, node: &Node) -> bool {
        let has_secrets = !node.visibility().is_public || node.visibility().owner_only != 0;
        match node.origin() {
            _ if is_from_level(node) => false,
            Origin::Scene { .. } => !node.is_uninvited() && (!has_secrets || self.owns(node)),
            Origin::Part => true,
            Origin::Authored | Origin::PlayerData => false,
        }
    }

    /// Checks that the player may decide what a spawned scene contains.
    pub(crate) fn may_fill(self, scene: &Node) -> Result<(), Rejection> {
        let may_take = scene.owner() == PlayerId::SERVER && self.may_come_to_write(scene.policy());
        if self.hosts || self.owns(scene) || may_take {
            Ok(())
        } else {
            self.may_write(scene)
        }
    }

    /// Whether the player may choose the first values of a node, because it could write them later.
    pub(crate) fn may_initialize(self, origin: Origin, policy: Policy) -> bool {
        // A player may spawn a scene as its owner.
        self.may_come_to_write(policy)
            || origin != Origin::Authored && policy.write == Access::Owner
    }

    /// Whether the player has simulation authority over an unowned body. It gives an intent no
    /// rights, because it can change at any time.
    pub(crate) fn simulates(self, node: &Node) -> bool {
        node.simulator().player == self.player && !self.is_deferred && self.may_simulate(node)
    }

    /// Any player may simulate an unowned body, unless write access is restricted to the server or
    /// a role.
    pub(crate) fn may_simulate(self, node: &Node) -> bool {
        node.owner() == PlayerId::SERVER
            && self.may_simulate_unowned(node.policy())
            && node.is_body()
            && node.attachment().is_none()
    }

    /// Whether the player may simulate a body with this policy while no player owns it.
    #[must_use]
    pub fn may_simulate_unowned(self, policy: Policy) -> bool {
        policy.write == Access::Owner || self.has_access(policy.write, policy, PlayerId::SERVER)
    }

    /// Whether the player could write an unowned node with this policy, taking ownership first if
    /// necessary.
    #[must_use]
    pub fn may_come_to_write(self, policy: Policy) -> bool {
        match (policy.write, policy.transfer) {
            (Access::Anyone, _) | (Access::Owner, Transfer::WhenFree | Transfer::Always) => true,
            (Access::Owner, Transfer::ByOwner) | (Access::Server, _) => self.acts_as_server,
            (Access::Role(role), _) | (Access::Owner, Transfer::Role(role)) => self.has_role(role),
        }
    }

    pub(crate) fn may_call(self, node: &Node) -> Result<(), Rejection> {
        self.may(node.policy().call, node)
    }

    /// Checks a permission on an object that no player owns.
    pub(crate) fn may_use(self, access: Access, node: NodeId) -> Result<(), Rejection> {
        match access {
            Access::Owner | Access::Server if !self.acts_as_server => {
                Err(Rejection::ServerOnly(node))
            }
            Access::Role(role) if !self.has_role(role) => {
                Err(Rejection::RoleMissing { node, role })
            }
            _ => Ok(()),
        }
    }

    pub(crate) fn may_transfer(self, node: &Node, to: PlayerId) -> Result<(), Rejection> {
        let takes = to == self.player;
        let may =
            self.owns(node) || self.rule_allows(node.id(), node.policy(), node.owner(), takes)?;
        if may { Ok(()) } else { Err(not_owner(node)) }
    }

    /// Whether the player may take the ownership of a node with this policy and owner.
    #[must_use]
    pub fn may_take(self, node: NodeId, policy: Policy, owner: PlayerId) -> bool {
        self.is_authority(policy, owner) || self.rule_allows(node, policy, owner, true) == Ok(true)
    }

    /// Whether the node's transfer rule allows a transfer by a player who is not its authority.
    fn rule_allows(
        self,
        node: NodeId,
        policy: Policy,
        owner: PlayerId,
        takes: bool,
    ) -> Result<bool, Rejection> {
        match policy.transfer {
            // The owner is the RPC authority. The default rule must therefore not grant ownership
            // if write access is restricted to the server or a role.
            Transfer::WhenFree if takes && owner == PlayerId::SERVER => match policy.write {
                Access::Owner => Ok(true),
                write => self.may_use(write, node).map(|()| true),
            },
            Transfer::WhenFree | Transfer::ByOwner => Ok(false),
            Transfer::Role(role) if !self.has_role(role) => {
                Err(Rejection::RoleMissing { node, role })
            }
            Transfer::Always | Transfer::Role(_) => Ok(takes),
        }
    }

    fn may(self, access: Access, node: &Node) -> Result<(), Rejection> {
        match access {
            _ if self.player == PlayerId::SERVER => Ok(()),
            _ if self.has_access(access, node.policy(), node.owner()) => Ok(()),
            Access::Owner if self.leads(node) => Ok(()),
            Access::Owner => Err(not_owner(node)),
            _ => self.may_use(access, node.id()),
        }
    }

    fn has_role(self, role: Role) -> bool {
        self.hosts || self.roles.contains(&role)
    }
}

/// Whether only the server and the host may despawn the node.
pub(crate) fn is_protected(node: &Node) -> bool {
    is_from_level(node) && !node.policy().players_can_despawn
}

/// Whether the node is authored, or has replaced an authored one.
fn is_from_level(node: &Node) -> bool {
    node.origin() == Origin::Authored || node.origin().taken_from().is_some()
}

pub(crate) const fn not_owner(node: &Node) -> Rejection {
    Rejection::NotOwner {
        node: node.id(),
        owner: node.owner(),
    }
}
