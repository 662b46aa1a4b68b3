//! Transactions: mutations of the world, the guards that they depend on, and why they are rejected.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::{
    bounded,
    id::{LogIndex, NodeId, PlayerId, PropertyId, SpawnerId},
    memory,
    short_text::{Reason, Role},
    simulation::SimulationClaim,
    value::Value,
};

/// A change of the world.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Mutation {
    /// Spawns a node.
    Spawn(Spawn),
    /// Removes a node and its descendants. Descendants that the node only carries move to its
    /// parent instead, unless they are spawned scenes that the player may despawn and that no
    /// other player owns.
    Despawn {
        /// The topmost node.
        node: NodeId,
    },
    /// Moves a node to another parent.
    Reparent {
        /// The node.
        node: NodeId,
        /// The new parent.
        parent: ParentRef,
    },
    /// Sets properties.
    SetProperties {
        /// The node.
        node: NodeId,
        /// Each property at most once.
        #[serde(deserialize_with = "bounded::list")]
        properties: Vec<(PropertyId, Value)>,
    },
    /// Changes the owner of a node.
    TransferOwnership {
        /// The node.
        node: NodeId,
        /// The new owner; [`PlayerId::SERVER`] releases the node.
        to: PlayerId,
    },
    /// Calls a method once on each of the receivers' machines, in log order. It leaves no state in the world.
    Call {
        /// The node.
        node: NodeId,
        /// The method's name.
        #[serde(deserialize_with = "bounded::text")]
        method: String,
        /// At most [`MAX_CALL_ARGUMENTS`](crate::limits::MAX_CALL_ARGUMENTS).
        #[serde(deserialize_with = "bounded::list")]
        arguments: Vec<Value>,
        /// Whose machines call it.
        receivers: Receivers,
    },
    /// Makes the proposing player simulate physics bodies. Skips nodes that are missing, are no bodies, belong to another player, or to
    /// which this claim gives no right.
    Simulate {
        /// The bodies.
        #[serde(deserialize_with = "bounded::list")]
        nodes: Vec<NodeId>,
        /// Why.
        claim: SimulationClaim,
    },
    /// A scene has ended for the player who hosts, or the operator repairs it: nodes of it and their descendants are removed, but can be
    /// spawned again, even if they were despawned before. Skips nodes that are missing.
    EndScene {
        /// The nodes. [`NodeId::ROOT`] ends all scenes, and stands for all nodes that were despawned, too.
        #[serde(deserialize_with = "bounded::list")]
        nodes: Vec<NodeId>,
    },
}

/// Whose machines call a method.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Receivers {
    /// All players'.
    #[default]
    Everyone,
    /// All but the caller's, which has called it already.
    Others,
    /// One player's.
    Player(PlayerId),
}

impl Receivers {
    /// Whether `player` receives what `caller` has called.
    #[must_use]
    pub fn include(self, player: PlayerId, caller: PlayerId) -> bool {
        match self {
            Self::Everyone => true,
            Self::Others => player != caller,
            Self::Player(receiver) => player == receiver,
        }
    }
}

/// A new node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Spawn {
    /// The id: [spawned](NodeId::spawned) for [`Origin::Scene`], else [derived](NodeId::derived).
    pub node: NodeId,
    /// Where its scene tree nodes come from.
    pub origin: Origin,
    /// The parent.
    pub parent: ParentRef,
    /// The node's name in Godot.
    #[serde(deserialize_with = "bounded::text")]
    pub name: String,
    /// The permissions.
    pub policy: Policy,
    /// The proposing player, or [`PlayerId::SERVER`].
    pub owner: PlayerId,
    /// The properties, by [`PropertyId`].
    #[serde(deserialize_with = "bounded::list")]
    pub properties: Vec<PropertySpec>,
}

/// Where a node's scene tree nodes come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    /// The scene that every player loads.
    Authored,
    /// A scene that is instantiated on every machine.
    Scene {
        /// The spawner that lists the scene.
        spawner: SpawnerId,
        /// The index of the scene in the spawner's list; [`u16::MAX`] for the spawner's function.
        scene: u16,
    },
    /// The instantiated scene that is its ancestor.
    Part,
}

/// A parent in the scene tree: a path from a synced node or the session's root.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ParentRef {
    /// A synced node, or [`NodeId::ROOT`].
    pub anchor: NodeId,
    /// The path from there; empty for the anchor itself.
    #[serde(deserialize_with = "bounded::text")]
    pub path: String,
}

/// The permissions of a node, and how servers treat it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Policy {
    /// Who may set its properties, reparent and despawn it.
    pub write: Access,
    /// Who may call its methods.
    pub call: Access,
    /// Who may take its ownership.
    pub transfer: Transfer,
    /// What happens when its owner leaves.
    pub on_owner_left: OnOwnerLeft,
    /// Whether a cluster splits its subtree off from the session's log, however little happens there.
    pub has_own_shard: bool,
    /// Whether players who do not host may despawn an [authored](Origin::Authored) node, given
    /// write access. Ignored for other origins.
    pub players_can_despawn: bool,
}

impl Policy {
    /// Bit 0: it is despawned when its owner leaves. Bit 1: it has its own shard. Bit 2: players
    /// can despawn it.
    #[must_use]
    pub const fn flags(self) -> u8 {
        self.on_owner_left as u8
            | (self.has_own_shard as u8) << 1
            | (self.players_can_despawn as u8) << 2
    }
}

/// In text each field has its name. On the wire the last three are one byte, the
/// [flags](Policy::flags).
impl Serialize for Policy {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return Self::serialize(self, serializer);
        }
        (self.write, self.call, self.transfer, self.flags()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Policy {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            return Self::deserialize(deserializer);
        }
        let (write, call, transfer, flags): (_, _, _, u8) = Deserialize::deserialize(deserializer)?;
        if flags > 0b111 {
            return Err(de::Error::custom("a policy has unknown flags"));
        }
        let on_owner_left = if flags & 1 == 0 {
            OnOwnerLeft::Release
        } else {
            OnOwnerLeft::Despawn
        };
        Ok(Self {
            write,
            call,
            transfer,
            on_owner_left,
            has_own_shard: flags & 2 != 0,
            players_can_despawn: flags & 4 != 0,
        })
    }
}

/// Those of a `SyncedNode` whose inspector nobody has touched.
impl Default for Policy {
    fn default() -> Self {
        Self {
            write: Access::Owner,
            call: Access::Anyone,
            transfer: Transfer::WhenFree,
            on_owner_left: OnOwnerLeft::Release,
            has_own_shard: false,
            players_can_despawn: false,
        }
    }
}

/// Who has a permission.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Access {
    /// The owner.
    Owner,
    /// Every player.
    Anyone,
    /// The server, and a player who hosts it.
    Server,
    /// Players who have this role, the server, and a player who hosts it.
    Role(Role),
}

/// When a player may take the ownership of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Transfer {
    /// While no player owns it.
    WhenFree,
    /// Always, even from another player.
    Always,
    /// Never; the owner has to give it.
    ByOwner,
    /// Always, even from another player, if the player has this role or hosts the server.
    Role(Role),
}

/// What happens to a node when its owner leaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum OnOwnerLeft {
    /// It becomes the server's.
    Release,
    /// It is despawned.
    Despawn,
}

/// A property and its initial value.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PropertySpec {
    /// The property path from the synced node.
    #[serde(deserialize_with = "bounded::text")]
    pub path: String,
    /// How it is replicated.
    pub lane: Lane,
    /// The value.
    pub value: Value,
}

/// How a property is replicated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lane {
    /// Through the log: ordered, exactly once.
    Confirmed,
    /// By datagram, the latest wins; the value at which it stops changing goes through the log.
    Live,
    /// As [`Live`](Self::Live), for the transform of a physics body. While nobody owns the node, the player who
    /// [simulates](Mutation::Simulate) the body sends it.
    Body,
}

impl Lane {
    /// Whether the property's changes are sent by datagram.
    #[must_use]
    pub const fn is_live(self) -> bool {
        !matches!(self, Self::Confirmed)
    }
}

/// An atomic list of mutations with preconditions.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct Transaction {
    /// The preconditions.
    #[serde(deserialize_with = "bounded::list")]
    pub guards: Vec<Guard>,
    /// The mutations, in order. Each sees the effects of those before.
    #[serde(deserialize_with = "bounded::list")]
    pub steps: Vec<Mutation>,
}

impl Transaction {
    /// The [`memory`] that the transaction counts, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let steps: usize = self.steps.iter().map(Mutation::memory_bytes).sum();
        self.guards.len() * memory::ITEM_BYTES + steps
    }

    /// The node that the first step changes.
    #[must_use]
    pub fn first_node(&self) -> Option<NodeId> {
        match self.steps.first()? {
            Mutation::Spawn(Spawn { node, .. })
            | Mutation::Despawn { node }
            | Mutation::Reparent { node, .. }
            | Mutation::SetProperties { node, .. }
            | Mutation::TransferOwnership { node, .. }
            | Mutation::Call { node, .. } => Some(*node),
            Mutation::Simulate { nodes, .. } | Mutation::EndScene { nodes } => {
                nodes.first().copied()
            }
        }
    }
}

const _: () = assert!(size_of::<Mutation>() <= memory::STEP_BYTES);
const _: () = assert!(size_of::<Guard>() <= memory::ITEM_BYTES);
const _: () = assert!(size_of::<PropertySpec>() <= memory::PROPERTY_BYTES);

impl Mutation {
    fn memory_bytes(&self) -> usize {
        let slot = |value: &Value| memory::PROPERTY_BYTES + value.memory_bytes();
        let content = match self {
            Self::Spawn(spawn) => spawn.memory_bytes(),
            Self::Despawn { .. } | Self::TransferOwnership { .. } => 0,
            Self::Reparent { parent, .. } => parent.path.len(),
            Self::SetProperties { properties, .. } => {
                properties.iter().map(|(_, value)| slot(value)).sum()
            }
            Self::Call {
                method, arguments, ..
            } => method.len() + arguments.iter().map(slot).sum::<usize>(),
            Self::Simulate { nodes, .. } | Self::EndScene { nodes } => {
                nodes.len() * memory::ITEM_BYTES
            }
        };
        memory::STEP_BYTES + content
    }
}

impl Spawn {
    /// The [`memory`] that the node counts, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let property = |spec: &PropertySpec| {
            memory::PROPERTY_BYTES + spec.path.len() + spec.value.memory_bytes()
        };
        let properties: usize = self.properties.iter().map(property).sum();
        memory::NODE_BYTES + self.name.len() + self.parent.path.len() + properties
    }
}

impl From<Mutation> for Transaction {
    fn from(mutation: Mutation) -> Self {
        Self {
            guards: Vec::new(),
            steps: vec![mutation],
        }
    }
}

/// A precondition of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Guard {
    /// The node exists.
    Exists {
        /// The node.
        node: NodeId,
    },
    /// The node exists and has this owner.
    OwnerIs {
        /// The node.
        node: NodeId,
        /// Its owner.
        owner: PlayerId,
    },
    /// The property has this version: no later log entry has written it.
    VersionIs {
        /// The node.
        node: NodeId,
        /// The property.
        property: PropertyId,
        /// Its version.
        version: LogIndex,
    },
}

/// Why a transaction was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Rejection {
    /// The node does not exist.
    NodeMissing(NodeId),
    /// The node exists already.
    NodeExists(NodeId),
    /// The node was despawned; an authored node cannot be spawned again.
    NodeDespawned(NodeId),
    /// The id does not belong to the player, or was used before.
    ForeignId(NodeId),
    /// The node would become its own ancestor.
    WouldCycle(NodeId),
    /// The node belongs to another player.
    NotOwner {
        /// The node.
        node: NodeId,
        /// The owner.
        owner: PlayerId,
    },
    /// The node's policy requires the server.
    ServerOnly(NodeId),
    /// The player is not in the session.
    PlayerMissing(PlayerId),
    /// The node does not have the property.
    PropertyMissing {
        /// The node.
        node: NodeId,
        /// The property.
        property: PropertyId,
    },
    /// The guard at this index, from 0, did not hold.
    GuardFailed(u8),
    /// A limit was exceeded.
    TooLarge(Limit),
    /// A rate limit was exceeded; the player may try again later.
    TooMany,
    /// The game's own rules do not allow it, for this reason.
    AgainstRules(Reason),
    /// The game's own rules failed on it.
    RulesFailed,
    /// The node's policy requires a role that the player does not have.
    RoleMissing {
        /// The node.
        node: NodeId,
        /// The role.
        role: Role,
    },
    /// The node is authored, and its policy does not
    /// [let players despawn it](Policy::players_can_despawn).
    NotDespawnable(NodeId),
    /// The value [cannot place](Value::can_place_body) the physics body, or has another type than
    /// the property.
    InvalidBodyValue(NodeId),
}

macro_rules! limits {
    ($($(#[$doc:meta])* $name:ident = $text:literal),+ $(,)?) => {
        /// A limit that a transaction exceeds.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
        pub enum Limit {
            $($(#[$doc])* $name,)+
        }

        impl fmt::Display for Limit {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(match self { $(Self::$name => $text,)+ })
            }
        }
    };
}

limits! {
    /// [`MAX_MUTATION_BYTES`](crate::limits::MAX_MUTATION_BYTES), or
    /// [`MAX_MUTATION_MEMORY_BYTES`](crate::limits::MAX_MUTATION_MEMORY_BYTES).
    MutationBytes = "the bytes of a mutation, encoded or in memory,",
    /// [`MAX_VALUE_BYTES`](crate::limits::MAX_VALUE_BYTES), or
    /// [`MAX_VALUE_MEMORY_BYTES`](crate::limits::MAX_VALUE_MEMORY_BYTES).
    ValueBytes = "the bytes of a value, encoded or in memory,",
    /// [`MAX_VALUE_DEPTH`](crate::limits::MAX_VALUE_DEPTH).
    ValueDepth = "the depth of a value",
    /// [`MAX_PROPERTIES`](crate::limits::MAX_PROPERTIES).
    Properties = "the properties of a node",
    /// [`MAX_NAME_BYTES`](crate::limits::MAX_NAME_BYTES).
    NameBytes = "the bytes of a name or path",
    /// [`MAX_TRANSACTION_STEPS`](crate::limits::MAX_TRANSACTION_STEPS), or no mutation at all.
    Steps = "the steps (1 to 128) or guards (up to 128) of a transaction",
    /// [`MAX_CALL_ARGUMENTS`](crate::limits::MAX_CALL_ARGUMENTS).
    Arguments = "the arguments of a call",
    /// [`MAX_NODE_BYTES`](crate::limits::MAX_NODE_BYTES), or
    /// [`MAX_NODE_MEMORY_BYTES`](crate::limits::MAX_NODE_MEMORY_BYTES).
    NodeBytes = "the bytes of a node, encoded or in memory,",
    /// [`MAX_WORLD_BYTES`](crate::limits::MAX_WORLD_BYTES), or
    /// [`MAX_WORLD_MEMORY_BYTES`](crate::limits::MAX_WORLD_MEMORY_BYTES).
    WorldBytes = "the bytes of a world, encoded or in memory,",
    /// [`MAX_NODES`](crate::limits::MAX_NODES).
    Nodes = "the nodes of a world",
    /// [`MAX_TREE_DEPTH`](crate::limits::MAX_TREE_DEPTH).
    TreeDepth = "the depth of the tree",
    /// [`MAX_TOUCHED_NODES`](crate::limits::MAX_TOUCHED_NODES): it has to be split.
    TouchedNodes = "the nodes that a transaction touches",
    /// [`Value::has_sound_numbers`]: one is NaN, or too large for a transform.
    Numbers = "the numbers of a value",
    /// [`MAX_ROLES`](crate::limits::MAX_ROLES).
    Roles = "the roles of a player",
    /// Half of the world's nodes and bytes that other network addresses leave free.
    Share = "what one network address may put into a world",
}

impl Rejection {
    /// A stable identifier for game scripts.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::NodeMissing(_) => "node_missing",
            Self::NodeExists(_) => "node_exists",
            Self::NodeDespawned(_) => "node_despawned",
            Self::ForeignId(_) => "foreign_id",
            Self::WouldCycle(_) => "would_cycle",
            Self::NotOwner { .. } => "not_owner",
            Self::ServerOnly(_) => "server_only",
            Self::PlayerMissing(_) => "player_missing",
            Self::PropertyMissing { .. } => "property_missing",
            Self::GuardFailed(_) => "guard_failed",
            Self::TooLarge(_) => "too_large",
            Self::TooMany => "too_many",
            Self::AgainstRules(_) => "against_rules",
            Self::RulesFailed => "rules_failed",
            Self::RoleMissing { .. } => "role_missing",
            Self::NotDespawnable(_) => "not_despawnable",
            Self::InvalidBodyValue(_) => "invalid_body_value",
        }
    }
}

impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NodeMissing(node) => write!(f, "{node} is not in the session"),
            Self::NodeExists(node) => write!(f, "{node} is in the session already"),
            Self::NodeDespawned(node) => write!(f, "{node} was despawned and does not come back"),
            Self::ForeignId(node) => write!(f, "{node} is not a fresh id of this player"),
            Self::WouldCycle(node) => write!(f, "{node} cannot hang below itself"),
            Self::NotOwner {
                node,
                owner: PlayerId::SERVER,
            } => {
                write!(f, "{node} is owned by nobody: request its ownership first")
            }
            Self::NotOwner { node, owner } => write!(f, "{node} is owned by {owner}"),
            Self::ServerOnly(node) => write!(
                f,
                "the rules of {node}, as this session has them, leave this to the server"
            ),
            Self::PlayerMissing(player) => write!(f, "{player} is not in the session"),
            Self::PropertyMissing { node, property } => write!(f, "{node} has no {property}"),
            Self::GuardFailed(place) => write!(f, "guard {place} of the transaction did not hold"),
            Self::TooLarge(limit) => write!(f, "{limit} are outside the limit"),
            Self::TooMany => {
                f.write_str("more, or more costly, proposals than a player may make in the time")
            }
            Self::AgainstRules(reason) => reason.fmt(f),
            Self::RulesFailed => {
                f.write_str("the game's rules failed on it: the server's log says how")
            }
            Self::RoleMissing { node, role } => write!(
                f,
                "the policy of {node} leaves this to players with the role \"{role}\""
            ),
            Self::NotDespawnable(node) => write!(
                f,
                "{node} is a node of the scene, which only the host can despawn by default: enable players_can_despawn on its SyncedNode"
            ),
            Self::InvalidBodyValue(node) => write!(
                f,
                "{node} is a physics body, and the value has the wrong type, is out of range or has a scale of zero"
            ),
        }
    }
}

impl std::error::Error for Rejection {}
