//! Transactions, with their mutations, guards and rejection reasons.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::{
    attachment::Attachment,
    bounded,
    contact::Contact,
    dormant::DormantValue,
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    memory,
    network::Resource,
    note::Note,
    player_data::mirror_id,
    room_part::{Operation, RoomFault, RoomPart},
    scene_file::{LevelName, SceneFile},
    short_text::{Reason, Role},
    simulation::SimulationClaim,
    value::Value,
    versions::{Format, Since},
    view::{Location, Team, Visibility, VisibilityChange},
    whereabouts::{LevelEntry, Round, SceneKey, Whereabouts},
};
pub use crate::{origin::Origin, parent_ref::ParentRef};

/// A change to the world.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Mutation {
    /// Spawns a node.
    Spawn(Spawn),
    /// Removes a node and its descendants. Descendants that were reparented below the node (carried
    /// nodes) move to its parent instead. However, a carried spawned scene is removed too if the
    /// player may despawn it and no other player owns it.
    Despawn {
        /// The root of the subtree to remove.
        node: NodeId,
    },
    /// Moves a node to another parent.
    Reparent {
        /// The node to move, with its descendants.
        node: NodeId,
        /// The new parent.
        parent: ParentRef,
    },
    /// Gives properties of one node new confirmed values.
    SetProperties {
        /// The node whose properties are written.
        node: NodeId,
        /// The new values. Each property may appear at most once.
        #[serde(deserialize_with = "bounded::list")]
        properties: Vec<(PropertyId, Value)>,
    },
    /// Changes the owner of a node. For any new owner but the proposer, the node is a
    /// [gift](crate::message::NodeEntry::is_gift). An owner accepts a gift by naming itself.
    TransferOwnership {
        /// The node that changes hands.
        node: NodeId,
        /// The new owner. [`PlayerId::SERVER`] releases the node.
        to: PlayerId,
    },
    /// A remote procedure call (RPC). Each receiver calls the method once, in log order. Calls are
    /// not stored in the world.
    Call {
        /// The node whose method is called.
        node: NodeId,
        /// The method's name.
        #[serde(deserialize_with = "bounded::text")]
        method: String,
        /// The arguments, at most [`MAX_CALL_ARGUMENTS`](crate::limits::MAX_CALL_ARGUMENTS).
        #[serde(deserialize_with = "bounded::list")]
        arguments: Vec<Value>,
        /// The players who receive the call.
        receivers: Receivers,
    },
    /// Claims simulation authority over physics bodies for the proposing player. Skips nodes that
    /// are missing, are not bodies or are owned by another player. Also skips bodies for which the
    /// claim does not succeed.
    Simulate {
        /// The bodies that the player wants to simulate.
        #[serde(deserialize_with = "bounded::list")]
        nodes: Vec<NodeId>,
        /// The grounds for the claim.
        claim: SimulationClaim,
    },
    /// Removes nodes and their descendants, because the host replaces them or an operator is
    /// repairing them. The nodes can be spawned again, even if they were despawned earlier. Skips
    /// nodes that are missing. Only the server and a game that runs it may do this.
    EndScene {
        /// The nodes to remove. [`NodeId::ROOT`] ends all scenes and also clears all tombstones.
        #[serde(deserialize_with = "bounded::list")]
        nodes: Vec<NodeId>,
    },
    /// Gives a node the settings and properties of an updated scene. Only the server and the host
    /// may do this, in a transaction that has no other kind of step.
    Reshape(Reshape),
    /// Guards and steps for another room. They make the transaction one
    /// [between rooms](crate::intent), which is decided after later proposals if those do not need
    /// its nodes. A player has one such transaction in progress at a time.
    InRoom(Box<RoomPart>),
    /// Changes who sees a node. Only its owner may do this, and the player who spawns a scene in
    /// the same transaction.
    SetVisibility {
        /// The node to show or hide.
        node: NodeId,
        /// The visibility setting to change, with its new value.
        change: VisibilityChange,
    },
    /// Puts a player in a team. Only the server and a host with host rights may do this.
    SetTeam {
        /// The player who changes teams.
        player: PlayerId,
        /// The team that the player joins.
        team: Team,
    },
    /// Reports where nodes with a radius are. Skips a node that is missing. Also skips a node that
    /// has a location, unless the player may write or simulate it.
    Locate {
        /// The nodes with their locations.
        #[serde(deserialize_with = "bounded::list")]
        nodes: Vec<(NodeId, Location)>,
    },
    /// Mutes or unmutes a player's voice. Muting another player needs a higher
    /// [rank](crate::moderation::Rank). Unmuting needs the rank of the mute's author, and a higher
    /// one to unmute oneself. The highest rank may do either to anyone.
    SetMuted {
        /// The player to mute or unmute.
        player: PlayerId,
        /// Whether servers drop the player's voice.
        is_muted: bool,
    },
    /// Makes the servers remove a player. The player's departure is a later entry of the log. A
    /// transaction has at most one such step.
    Kick {
        /// The player to remove, whose [rank](crate::moderation::Rank) is below the proposer's.
        /// It may have left [recently](crate::moderation::DEPARTURE_TIME).
        player: PlayerId,
        /// What the player is told, which may be empty.
        reason: Reason,
        /// For how many seconds the room refuses the player. The time is cut to
        /// [`MAX_BAN_S`](crate::moderation::MAX_BAN_S).
        ban_s: u32,
    },
    /// Reports the proposing player's level. It must be the transaction's only step.
    SetWhereabouts(Box<Whereabouts>),
    /// Adds to a number. The leader replaces this step with a write of the sum, so it is never in
    /// the log.
    Add(Addition),
    /// Lifts bans from the room, except those by a higher rank than the proposer's. It counts as
    /// the transaction's one [kick](Self::Kick).
    Unban {
        /// The id that the banned player had, or `None` for all bans.
        player: Option<PlayerId>,
    },
    /// Ends a level's rounds up to this one, and moves the proposer to the next. Nothing happens if
    /// they have ended already. It must be the transaction's only step, and needs
    /// [`Access::Server`] unless the host has [ordered](crate::whereabouts::Destination::ends) it.
    EndRound(Round),
    /// Fixes a node to a holder, in place of its present one. The proposer takes the ownership, and
    /// needs the right to do so, unless it becomes the [partner](Attachment::partner).
    Attach {
        /// The node to hold.
        node: NodeId,
        /// The holder. Its player must be the proposer, and a partner is ignored.
        attachment: Box<Attachment>,
        /// The player whose hold the proposer wants to join, or [`PlayerId::SERVER`]. Of two
        /// players who grab a free node at once, only one gets it.
        beside: PlayerId,
    },
    /// Takes a holder off a node, if it has that holder. The ownership stays, unless a partner
    /// takes over.
    Detach {
        /// The node to let go of.
        node: NodeId,
        /// The player whose hand lets go, or [`PlayerId::SERVER`] for a holder that is no hand.
        /// Any holder but the proposer's own hand needs the owner's rights.
        player: PlayerId,
    },
    /// Records a contact. A touch makes the proposer the body's last toucher. A referee's contact
    /// also counts if its nodes are gone.
    Contact(Box<Contact>),
    /// Replaces the dormant values of a node. Only the server may do this, and a scene that arrives
    /// from another room. Since format 24.
    SetDormant {
        /// The node that keeps the values.
        node: NodeId,
        /// The values, the oldest first.
        #[serde(deserialize_with = "bounded::list")]
        values: Vec<DormantValue>,
    },
    /// Records the file of a level. It must be the transaction's only step. A player without
    /// [`Access::Server`] can only name a level that is new to the world. Since format 24.
    NameLevel(LevelName),
    /// Tells the leader something. It is never in the log.
    Note(Box<Note>),
}

/// An amount to add to whatever value a property has when the transaction takes effect.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Addition {
    /// The node whose property is written.
    pub node: NodeId,
    /// A property that holds an integer or a float.
    pub property: PropertyId,
    /// An integer, or a float if the property holds one. It may be negative.
    pub amount: Value,
    /// The least sum that is accepted.
    pub sum_min: f64,
    /// The greatest sum that is accepted.
    pub sum_max: f64,
}

/// The new settings and property list of an existing node.
///
/// The values of synced properties that are not kept become [dormant](DormantValue). Before format
/// 24, they are dropped. [Spawn properties](Lane::Spawn) are kept, and follow the listed ones.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Reshape {
    /// The node whose settings and properties are replaced.
    pub node: NodeId,
    /// The permissions that replace the node's earlier ones.
    pub policy: Policy,
    /// The synced properties, indexed by their new [`PropertyId`].
    #[serde(deserialize_with = "bounded::list")]
    pub properties: Vec<PropertyShape>,
    /// The file of a spawned scene. [`SceneFile::UNKNOWN`] leaves it as it is.
    #[serde(with = "Since::<24>")]
    pub file: SceneFile,
}

/// A property of a [`Reshape`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PropertyShape {
    /// The property path, relative to the synced node.
    #[serde(deserialize_with = "bounded::text")]
    pub path: String,
    /// How the property is replicated.
    pub lane: Lane,
    /// The new value, or `None` to keep the value that the node has at this path. A dormant value
    /// that suits the property takes the place of a new one, and of a spawn property.
    pub value: Option<Value>,
    /// Whether only a dormant value of that value's type suits the property.
    #[serde(with = "Since::<24>")]
    pub is_typed: bool,
}

/// The players who receive a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Receivers {
    /// All players.
    #[default]
    Everyone,
    /// All players except the caller, who has already called the method locally.
    Others,
    /// A single player.
    Player(PlayerId),
}

impl Receivers {
    /// Whether `player` receives a call made by `caller`.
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
    /// The id, which is [spawned](NodeId::spawned) for [`Origin::Scene`] and
    /// [derived](NodeId::derived) otherwise.
    pub node: NodeId,
    /// How the corresponding Godot node is created.
    pub origin: Origin,
    /// Where in the scene tree the node is placed.
    pub parent: ParentRef,
    /// The node's name in Godot.
    #[serde(deserialize_with = "bounded::text")]
    pub name: String,
    /// What players may do with the node.
    pub policy: Policy,
    /// The initial owner: the proposing player or [`PlayerId::SERVER`]. The server may name anyone.
    pub owner: PlayerId,
    /// The properties, indexed by [`PropertyId`].
    #[serde(deserialize_with = "bounded::list")]
    pub properties: Vec<PropertySpec>,
}

/// The permissions and lifetime settings of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Policy {
    /// The permission to set properties of the node, reparent it and despawn it.
    pub write: Access,
    /// The permission to call the node's methods.
    pub call: Access,
    /// The rule for taking ownership of the node.
    pub transfer: Transfer,
    /// The action to take when the node's owner leaves.
    pub on_owner_left: OnOwnerLeft,
    /// Whether players with write access may despawn an [authored](Origin::Authored) node even if
    /// they are not the host. Ignored for other origins.
    pub players_can_despawn: bool,
    /// Whether the node sticks in what it hits, so that it needs no consent of its holder.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sticks: bool,
    /// The players who see the node, until that is [changed](Mutation::SetVisibility).
    #[serde(default, skip_serializing_if = "is_default")]
    pub visibility: Visibility,
    /// One bit for each property that outlasts a round, or [`Self::SAVED_NODE`].
    #[serde(default, skip_serializing_if = "is_zero")]
    pub saved: u64,
}

impl Policy {
    /// The value of [`Self::saved`] for a node that the end of a round does not touch.
    pub const SAVED_NODE: u64 = u64::MAX;
    /// Only the owner sees the node, only the server changes it, and it outlasts all rounds.
    pub const PRIVATE: Self = Self {
        write: Access::Server,
        call: Access::Server,
        transfer: Transfer::ByOwner,
        on_owner_left: OnOwnerLeft::Release,
        players_can_despawn: false,
        sticks: false,
        visibility: Visibility {
            is_public: false,
            ..Visibility::OPEN
        },
        saved: Self::SAVED_NODE,
    };

    /// Whether the property at this index outlasts a round.
    #[must_use]
    pub const fn is_saved(self, index: usize) -> bool {
        index < u64::BITS as usize && self.saved >> index & 1 == 1
    }

    /// Whether the node follows the authority of its level. Any player could take and read such a
    /// node, so a false report of a level gains nothing. The host stands in for all others.
    #[must_use]
    pub const fn follows_level(self) -> bool {
        matches!(self.write, Access::Owner | Access::Anyone)
            && matches!(self.transfer, Transfer::WhenFree | Transfer::Always)
            && self.visibility.is_public
            && self.visibility.owner_only == 0
    }

    /// Returns the player who stands in for the server as the node's owner, given its level.
    #[must_use]
    pub fn stand_in(self, level: Option<LevelEntry>, host: PlayerId) -> PlayerId {
        let authority = level.map(|level| level.authority);
        authority
            .filter(|player| *player != PlayerId::SERVER && self.follows_level())
            .unwrap_or(host)
    }

    /// Returns the roles that writing the node and taking ownership of it require. The host role
    /// gives no authority over a node to a player who lacks one of them.
    pub fn required_roles(self) -> impl Iterator<Item = Role> {
        let write = match self.write {
            Access::Role(role) => Some(role),
            _ => None,
        };
        let transfer = match self.transfer {
            Transfer::Role(role) => Some(role),
            _ => None,
        };
        write.into_iter().chain(transfer)
    }

    /// Bit 0 is set if the node is despawned when its owner leaves, and bit 2 if players can
    /// despawn it. Bit 1 is set if the visibility is not the default, and bit 3 if anything is
    /// saved. Bit 4, which excludes bit 0, is set if the node is despawned with its maker. Bit 5
    /// is set if it sticks.
    #[must_use]
    pub fn flags(self) -> u8 {
        u8::from(self.on_owner_left == OnOwnerLeft::Despawn)
            | u8::from(self.on_owner_left == OnOwnerLeft::DespawnWithMaker) << 4
            | u8::from(!is_default(&self.visibility)) << 1
            | u8::from(self.players_can_despawn) << 2
            | u8::from(self.saved != 0) << 3
            | u8::from(self.sticks) << 5
    }
}

const fn is_zero(mask: &u64) -> bool {
    *mask == 0
}

fn is_default(visibility: &Visibility) -> bool {
    *visibility == Visibility::OPEN
}

/// Human-readable formats name each field. The wire format has a [flags](Policy::flags) byte, and
/// omits the default visibility and an empty mask of saved properties.
impl Serialize for Policy {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return Self::serialize(self, serializer);
        }
        let head = (self.write, self.call, self.transfer, self.flags());
        match (is_default(&self.visibility), self.saved) {
            (true, 0) => head.serialize(serializer),
            (true, saved) => (head, saved).serialize(serializer),
            (false, 0) => (head, self.visibility).serialize(serializer),
            (false, saved) => (head, self.visibility, saved).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Policy {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            return Self::deserialize(deserializer);
        }
        deserializer.deserialize_tuple(3, PolicyVisitor)
    }
}

struct PolicyVisitor;

impl<'de> de::Visitor<'de> for PolicyVisitor {
    type Value = Policy;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a policy")
    }

    fn visit_seq<A: de::SeqAccess<'de>>(self, mut fields: A) -> Result<Policy, A::Error> {
        let missing = || de::Error::custom("a policy is incomplete");
        let (write, call, transfer, flags): (_, _, _, u8) =
            fields.next_element()?.ok_or_else(missing)?;
        let visibility = if flags & 2 == 0 {
            Visibility::OPEN
        } else {
            fields.next_element()?.ok_or_else(missing)?
        };
        let saved = if flags & 8 == 0 {
            0
        } else {
            fields.next_element()?.ok_or_else(missing)?
        };
        if flags & !0b11_1111 != 0
            || flags & 0b1_0001 == 0b1_0001
            || (flags & 8 == 0) != (saved == 0)
            || (flags & 2 == 0) != is_default(&visibility)
        {
            return Err(de::Error::custom("a policy has invalid flags"));
        }
        let on_owner_left = match flags & 0b1_0001 {
            0 => OnOwnerLeft::Release,
            1 => OnOwnerLeft::Despawn,
            _ => OnOwnerLeft::DespawnWithMaker,
        };
        Ok(Policy {
            write,
            call,
            transfer,
            on_owner_left,
            players_can_despawn: flags & 4 != 0,
            sticks: flags & 32 != 0,
            visibility,
            saved,
        })
    }
}

/// The default settings of a `SyncedNode` in the inspector.
impl Default for Policy {
    fn default() -> Self {
        Self {
            write: Access::Owner,
            call: Access::Anyone,
            transfer: Transfer::WhenFree,
            on_owner_left: OnOwnerLeft::Release,
            players_can_despawn: false,
            sticks: false,
            visibility: Visibility::OPEN,
            saved: 0,
        }
    }
}

/// The set of players who have a permission.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Access {
    /// Only the node's owner.
    Owner,
    /// Every player.
    Anyone,
    /// The server, a player who runs the server, and a host with host rights.
    Server,
    /// Players with this role, the server, and a player who runs the server.
    Role(Role),
}

/// The rule that decides when a player may take ownership of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Transfer {
    /// Only while no player owns the node.
    WhenFree,
    /// Always, even from another player.
    Always,
    /// Never. Only the current owner can transfer ownership.
    ByOwner,
    /// At any time, even from another player, if the player has this role or runs the server.
    Role(Role),
}

/// The action to take on a node when its owner leaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum OnOwnerLeft {
    /// Ownership returns to the server.
    Release,
    /// The node is despawned.
    Despawn,
    /// Ownership returns to the server, and the scene is despawned when the player who has spawned
    /// it leaves, whoever owns it then.
    DespawnWithMaker,
}

impl OnOwnerLeft {
    /// Whether a node with this rule and this owner is despawned when `player` leaves.
    #[must_use]
    pub fn ends_with(self, player: PlayerId, node: NodeId, owner: PlayerId) -> bool {
        match self {
            Self::Release => false,
            Self::Despawn => owner == player,
            Self::DespawnWithMaker => node.spawner() == Some(player),
        }
    }
}

/// A property and its initial value.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PropertySpec {
    /// The property path, relative to the synced node.
    #[serde(deserialize_with = "bounded::text")]
    pub path: String,
    /// How the property is replicated.
    pub lane: Lane,
    /// The value that the property starts with.
    pub value: Value,
}

/// How a property is replicated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lane {
    /// Through the log, in order and exactly once.
    Confirmed,
    /// By datagram, where the latest value wins. When the value stops changing, it is committed
    /// through the log.
    Live,
    /// Like [`Live`](Self::Live), for the transform of a physics body. While the node is unowned,
    /// the player who [simulates](Mutation::Simulate) the body sends it.
    Body,
    /// Once, with the spawn of a scene. These properties follow the synced ones.
    Spawn,
}

impl Lane {
    /// Whether a property on this lane can be stored with this value. A body's value is either
    /// missing or [valid](Value::is_valid_for_body).
    #[must_use]
    pub fn can_hold(self, value: &Value) -> bool {
        self != Self::Body || *value == Value::Nil || value.is_valid_for_body()
    }

    /// Whether the property's changes are sent by datagram.
    #[must_use]
    pub const fn is_live(self) -> bool {
        matches!(self, Self::Live | Self::Body)
    }
}

/// An atomic list of mutations with preconditions.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct Transaction {
    /// The conditions that must all hold, or no step applies.
    #[serde(deserialize_with = "bounded::list")]
    pub guards: Vec<Guard>,
    /// The mutations, in order. Each mutation sees the effects of the previous mutations.
    #[serde(deserialize_with = "bounded::list")]
    pub steps: Vec<Mutation>,
}

impl Transaction {
    /// The transaction's [`memory`] cost, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let steps: usize = self.steps.iter().map(Mutation::memory_bytes).sum();
        self.guards.len() * memory::ITEM_BYTES + steps
    }

    /// Whether any step is addressed to a room, or writes a [player's data](crate::player_data).
    #[must_use]
    pub fn is_between_rooms(&self) -> bool {
        let leaves_room = |step: &Mutation| {
            matches!(step, Mutation::InRoom(_)) || step.written_mirror().is_some()
        };
        self.steps.iter().any(leaves_room)
    }

    /// Replaces the steps that a log of this format cannot hold by one without an effect.
    pub fn restrict_to(&mut self, format: Format) {
        if format.includes(24) {
            return;
        }
        for step in &mut self.steps {
            if matches!(step, Mutation::SetDormant { .. } | Mutation::NameLevel(_)) {
                *step = Mutation::NOTHING;
            }
        }
    }

    /// Removes the notes and the guards that a leader of a release before format 24 cannot read.
    pub fn drop_notes(&mut self) {
        (self.guards).retain(|guard| !matches!(guard, Guard::Seen(_)) && !guard.is_leaders());
        self.steps.retain(|step| !matches!(step, Mutation::Note(_)));
        if self.steps.is_empty() {
            self.steps.push(Mutation::NOTHING);
        }
    }

    /// Whether a step is an [`Addition`].
    #[must_use]
    pub fn has_additions(&self) -> bool {
        let mut steps = self.steps.iter();
        steps.any(|step| matches!(step, Mutation::Add(_)))
    }

    /// Whether a step is a [`Mutation::SetProperties`].
    #[must_use]
    pub fn has_writes(&self) -> bool {
        let mut steps = self.steps.iter();
        steps.any(|step| matches!(step, Mutation::SetProperties { .. }))
    }

    /// The index of the [`Guard::Seen`], if there is one.
    #[must_use]
    pub fn seen(&self) -> Option<LogIndex> {
        self.guards.iter().find_map(|guard| match guard {
            Guard::Seen(index) => Some(*index),
            _ => None,
        })
    }

    /// Whether the leader needs the values of all earlier entries to decide on the transaction.
    #[must_use]
    pub fn reads_latest(&self) -> bool {
        self.has_additions() || self.seen().is_some()
    }
}

const _: () = assert!(size_of::<Mutation>() <= memory::STEP_BYTES);
const _: () = assert!(size_of::<Guard>() <= memory::ITEM_BYTES);
const _: () = assert!(size_of::<PropertySpec>() <= memory::PROPERTY_BYTES);
const _: () = assert!(size_of::<PropertyShape>() <= memory::PROPERTY_BYTES);

impl Mutation {
    /// A step without an effect, which every format has.
    pub const NOTHING: Self = Self::Locate { nodes: Vec::new() };

    /// Returns the values that the step stores or passes on.
    pub fn values(&self) -> impl Iterator<Item = &Value> {
        let (mut specs, mut shapes, mut written) = (&[][..], &[][..], &[][..]);
        let (mut plain, mut operations, mut dormant) = (&[][..], &[][..], &[][..]);
        match self {
            Self::Spawn(spawn) => specs = &spawn.properties,
            Self::Reshape(reshape) => shapes = &reshape.properties,
            Self::SetProperties { properties, .. } => written = properties,
            Self::Call { arguments, .. } => plain = arguments,
            Self::Add(addition) => plain = std::slice::from_ref(&addition.amount),
            Self::InRoom(part) => operations = &part.operations,
            Self::SetDormant { values, .. } => dormant = values,
            _ => {}
        }
        (plain.iter())
            .chain(written.iter().map(|(_, value)| value))
            .chain(specs.iter().map(|spec| &spec.value))
            .chain(shapes.iter().filter_map(|shape| shape.value.as_ref()))
            .chain(operations.iter().flat_map(Operation::values))
            .chain(dormant.iter().map(|kept| &kept.value))
    }

    /// Returns the [mirror](crate::player_data) whose properties the step writes.
    #[must_use]
    pub const fn written_mirror(&self) -> Option<NodeId> {
        match *self {
            Self::SetProperties { node, .. } | Self::Add(Addition { node, .. })
                if node.is_mirror() =>
            {
                Some(node)
            }
            _ => None,
        }
    }

    /// Returns the [id](crate::id::SpawnerId::spawner) of the spawner if the step spawns a scene.
    #[must_use]
    pub const fn spawner(&self) -> Option<NodeId> {
        match self {
            Self::Spawn(Spawn {
                origin: Origin::Scene { spawner, .. },
                ..
            }) => Some(spawner.spawner),
            _ => None,
        }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let slot = |value: &Value| memory::PROPERTY_BYTES + value.memory_bytes();
        let content = match self {
            Self::Spawn(spawn) => spawn.memory_bytes(),
            Self::Reshape(reshape) => reshape.memory_bytes(),
            Self::SetDormant { values, .. } => DormantValue::memory_bytes(values),
            Self::NameLevel(level) => level.name.len(),
            Self::Note(note) => note.memory_bytes(),
            Self::InRoom(part) => part.memory_bytes(),
            Self::Add(addition) => slot(&addition.amount),
            Self::Despawn { .. }
            | Self::TransferOwnership { .. }
            | Self::SetVisibility { .. }
            | Self::SetTeam { .. }
            | Self::Kick { .. }
            | Self::Unban { .. }
            | Self::Detach { .. }
            | Self::EndRound(_)
            | Self::SetMuted { .. } => 0,
            Self::Attach { attachment, .. } => attachment.bytes(),
            Self::Contact(contact) => contact.bytes(),
            Self::SetWhereabouts(_) => Whereabouts::BYTES_MAX,
            Self::Locate { nodes } => nodes.len() * memory::ITEM_BYTES,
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
    /// Returns the [mirror](crate::player_data) of a player's section, as the player proposes it.
    pub fn mirror(
        player: PlayerId,
        section: &str,
        write: Access,
        properties: impl Iterator<Item = (String, Value)>,
    ) -> Self {
        let lane = Lane::Confirmed;
        Self {
            node: mirror_id(player, section),
            origin: Origin::PlayerData,
            parent: ParentRef::at(NodeId::ROOT),
            name: section.to_owned(),
            policy: Policy {
                write,
                on_owner_left: OnOwnerLeft::Despawn,
                ..Policy::PRIVATE
            },
            owner: player,
            properties: properties
                .map(|(path, value)| PropertySpec { path, lane, value })
                .collect(),
        }
    }

    /// Returns the level in which the node is spawned. `level_of` returns that of a synced node.
    #[must_use]
    pub fn level(&self, level_of: impl FnOnce(NodeId) -> Option<SceneKey>) -> SceneKey {
        match self.parent.anchor {
            NodeId::ROOT => SceneKey::around(&self.parent.path, &self.name),
            anchor => level_of(anchor).unwrap_or(SceneKey::NONE),
        }
    }

    /// The node's [`memory`] cost, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let property = |spec: &PropertySpec| {
            memory::PROPERTY_BYTES + spec.path.len() + spec.value.memory_bytes()
        };
        let properties: usize = self.properties.iter().map(property).sum();
        memory::NODE_BYTES + self.name.len() + self.parent.path.len() + properties
    }
}

impl Reshape {
    /// The [`memory`] cost of the properties, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let property = |shape: &PropertyShape| {
            memory::PROPERTY_BYTES
                + shape.path.len()
                + shape.value.as_ref().map_or(0, Value::memory_bytes)
        };
        self.properties.iter().map(property).sum()
    }
}

impl From<Note> for Mutation {
    fn from(note: Note) -> Self {
        Self::Note(Box::new(note))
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
        /// The node that must exist.
        node: NodeId,
    },
    /// The node exists and has this owner.
    OwnerIs {
        /// The node whose owner is checked.
        node: NodeId,
        /// The expected owner.
        owner: PlayerId,
    },
    /// The property has this version, meaning that no later log entry has written it.
    VersionIs {
        /// The node whose property is checked.
        node: NodeId,
        /// The property that must be unchanged.
        property: PropertyId,
        /// The expected version.
        version: LogIndex,
    },
    /// After the steps, the proposer has at most this many scenes of a spawner. Only the leader
    /// adds this guard, and it fails with [`Limit::Spawns`].
    SpawnLimit {
        /// The spawner's [id](crate::id::SpawnerId::spawner).
        spawner: NodeId,
        /// The number of scenes per player.
        limit: u32,
    },
    /// A property of a [mirror](crate::player_data) that the transaction writes has this value.
    /// Unlike a version, a value is known before its write is confirmed. The leader evaluates and
    /// removes this guard, which fails with [`RoomFault::Conflict`].
    ValueIs {
        /// The mirror.
        node: NodeId,
        /// The property, which no other guard of this kind may name.
        property: PropertyId,
        /// The [hash](crate::player_data::value_hash) of the expected value.
        hash: u64,
    },
    /// The proposer had seen the log up to this entry. Its writes to confirmed properties that
    /// others have changed since are merged, or fail with [`Rejection::Conflict`]. The leader
    /// evaluates and removes this guard.
    Seen(LogIndex),
    /// The transaction also holds this many earlier proposals of a [bundle](crate::bundle). Only
    /// the leader adds this guard. Since format 24.
    Covers(u8),
    /// The proposer may write and despawn this node without owning it, because it answers a call
    /// that preceded the change of owner. Only the leader adds this guard. Since format 24.
    WasAuthority(NodeId),
}

impl Guard {
    /// Whether the guard grants something, and so does not count in a player's proposal.
    #[must_use]
    pub const fn is_leaders(self) -> bool {
        matches!(self, Self::Covers(_) | Self::WasAuthority(_))
    }
}

/// Why a transaction was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Rejection {
    /// The node does not exist.
    #[error("{0} is not in the session")]
    NodeMissing(NodeId),
    /// The node already exists.
    #[error("{0} already exists in the session")]
    NodeExists(NodeId),
    /// The node is an authored node that was despawned, so it cannot be spawned again.
    #[error("{0} was despawned and cannot be spawned again")]
    NodeDespawned(NodeId),
    /// The id does not belong to the player, or was used before.
    #[error("the id of {0} was already used or does not belong to this player")]
    ForeignId(NodeId),
    /// The node would become its own ancestor.
    #[error("{0} cannot be a descendant of itself, or hold itself")]
    WouldCycle(NodeId),
    /// The proposing player does not own the node.
    #[error(fmt = not_owner)]
    NotOwner {
        /// The node that the player has tried to change.
        node: NodeId,
        /// The node's actual owner.
        owner: PlayerId,
    },
    /// The node's policy restricts the operation to the server.
    #[error("the session's policy for {0} allows only the server to do this")]
    ServerOnly(NodeId),
    /// The player is not in the session.
    #[error("{0} is not in the session")]
    PlayerMissing(PlayerId),
    /// The node does not have the property.
    #[error("{node} has no {property}")]
    PropertyMissing {
        /// The node that was addressed.
        node: NodeId,
        /// The id that is not in the node's list.
        property: PropertyId,
    },
    /// The guard with this zero-based index failed.
    #[error("guard {0} of the transaction failed")]
    GuardFailed(u8),
    /// A limit was exceeded.
    #[error("limit exceeded: {0}")]
    TooLarge(Limit),
    /// A rate limit was exceeded; the player may try again later.
    #[error("rate limit exceeded: the player's changes are too frequent or too expensive")]
    TooMany,
    /// The game's rules rejected the transaction for this reason.
    #[error("{0}")]
    AgainstRules(Reason),
    /// The game's rules failed with an error while checking the transaction.
    #[error("the game's rules failed with an error: see the server log")]
    RulesFailed,
    /// The node's policy requires a role that the player does not have.
    #[error("the policy of {node} requires the role \"{role}\"")]
    RoleMissing {
        /// The node whose policy has refused the player.
        node: NodeId,
        /// The role that the player lacks.
        role: Role,
    },
    /// The node is authored, and its policy does not
    /// [let players despawn it](Policy::players_can_despawn).
    #[error(
        "{0} is part of the loaded scene, so only the host can despawn it by default: enable \
         players_can_despawn on its SyncedNode"
    )]
    NotDespawnable(NodeId),
    /// The value is [not valid for a physics body](Value::is_valid_for_body), or its type differs
    /// from the property's type.
    #[error(
        "{0} is a physics body, and the value has the wrong type, is out of range or has a scale \
         of zero"
    )]
    InvalidBodyValue(NodeId),
    /// A transaction between rooms has kept the node locked for too long, or has reserved it.
    #[error(
        "{0} is locked by a transaction between rooms, or reserved for a player who is arriving: \
         try again"
    )]
    Locked(NodeId),
    /// A room takes no part in a transaction between rooms.
    #[error("{0}")]
    Room(RoomFault),
    /// The change needs more of a resource than the server has left for it.
    #[error("{0}")]
    Exhausted(Resource),
    /// The property or the amount of an [`Addition`] is no suitable number, or the sum overflows.
    #[error("the property of {0} or the amount is not a number of a suitable type and range")]
    NotANumber(NodeId),
    /// The sum of an [`Addition`] is outside its bounds.
    #[error("the sum for the property of {0} would be out of bounds")]
    OutOfBounds(NodeId),
    /// The player made the change in a round that has ended since.
    #[error("the level of {0} restarted before the change arrived")]
    RoundEnded(NodeId),
    /// The socket holds another node.
    #[error("the socket for {0} is occupied")]
    SocketFull(NodeId),
    /// The offset is [too long](crate::attachment::MAX_REACH_M), or is no pose.
    #[error("{0} is out of its holder's reach")]
    OutOfReach(NodeId),
    /// The write would replace a value that its author had not [seen](Guard::Seen).
    #[error("another player has changed the property of {node} at the same time{}",
        if *.is_number { ": use SyncedTransaction.add_to_property() to count" } else { "" })]
    Conflict {
        /// The written node.
        node: NodeId,
        /// The first property whose changes collide.
        property: PropertyId,
        /// Whether the written value is an integer or a float.
        is_number: bool,
    },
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
    MutationBytes = "transaction size (224 KiB, or 5 MiB in memory)",
    /// [`MAX_VALUE_BYTES`](crate::limits::MAX_VALUE_BYTES), or
    /// [`MAX_VALUE_MEMORY_BYTES`](crate::limits::MAX_VALUE_MEMORY_BYTES).
    ValueBytes = "value size (128 KiB, or 4 MiB in memory)",
    /// [`MAX_VALUE_DEPTH`](crate::limits::MAX_VALUE_DEPTH).
    ValueDepth = "value nesting depth (8)",
    /// [`MAX_PROPERTIES`](crate::limits::MAX_PROPERTIES).
    Properties = "number of properties per node (64)",
    /// [`MAX_NAME_BYTES`](crate::limits::MAX_NAME_BYTES).
    NameBytes = "length of a name or path (256 bytes)",
    /// [`MAX_TRANSACTION_STEPS`](crate::limits::MAX_TRANSACTION_STEPS). Also reported for an empty
    /// transaction.
    Steps = "number of steps (1 to 128) or guards (up to 128) in a transaction",
    /// [`MAX_CALL_ARGUMENTS`](crate::limits::MAX_CALL_ARGUMENTS).
    Arguments = "number of arguments in a call (16)",
    /// [`MAX_NODE_BYTES`](crate::limits::MAX_NODE_BYTES), or
    /// [`MAX_NODE_MEMORY_BYTES`](crate::limits::MAX_NODE_MEMORY_BYTES).
    NodeBytes = "node size (240 KiB, or 5 MiB in memory)",
    /// [`MAX_WORLD_BYTES`](crate::limits::MAX_WORLD_BYTES), or
    /// [`MAX_WORLD_MEMORY_BYTES`](crate::limits::MAX_WORLD_MEMORY_BYTES).
    WorldBytes = "world size (24 MiB, or 96 MiB in memory)",
    /// [`MAX_NODES`](crate::limits::MAX_NODES).
    Nodes = "number of nodes in the world (102,400)",
    /// [`MAX_TREE_DEPTH`](crate::limits::MAX_TREE_DEPTH).
    TreeDepth = "tree depth (64)",
    /// [`MAX_TOUCHED_NODES`](crate::limits::MAX_TOUCHED_NODES). The transaction must be split.
    TouchedNodes = "number of nodes affected by a transaction",
    /// [`Value::has_sound_numbers`]: one is NaN, or too large for a transform.
    Numbers = "numeric range of a value (NaN, or too large for a transform)",
    /// [`MAX_ROLES`](crate::limits::MAX_ROLES).
    Roles = "number of roles per player",
    /// The per-IP quota, which is half of the nodes and bytes that other addresses leave free.
    Share = "per-IP quota of nodes and bytes",
    /// [`MAX_LISTED_PLAYERS`](crate::limits::MAX_LISTED_PLAYERS).
    ListedPlayers = "number of players for whom a node is visible individually (use a team)",
    /// The limit of a [spawner](Guard::SpawnLimit).
    Spawns = "number of scenes per player (despawn some, or raise the spawner's limit_per_player)",
    /// The limits of a [player's data](crate::player_data).
    PlayerData = "size of a player's data (16 KiB in all, 8 sections of 62 properties)",
    /// The [sizes](crate::limits::Sizes::SMALL) of a format before 24.
    BeforeUpgrade = "16 KiB per value and 32 KiB per transaction, until the server's operator runs \
                     `synced maintenance finalize`",
}

impl Rejection {
    /// Returns [`Self::AgainstRules`]. A long reason is cut.
    #[must_use]
    pub fn against_rules(reason: &str) -> Self {
        Self::AgainstRules(Reason::new(reason))
    }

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
            Self::TooLarge(Limit::Spawns) => "spawn_limit",
            Self::TooLarge(_) => "too_large",
            Self::TooMany => "too_many",
            Self::AgainstRules(_) => "against_rules",
            Self::RulesFailed => "rules_failed",
            Self::RoleMissing { .. } => "role_missing",
            Self::NotDespawnable(_) => "not_despawnable",
            Self::InvalidBodyValue(_) => "invalid_body_value",
            Self::Locked(_) => "locked",
            Self::NotANumber(_) => "not_a_number",
            Self::OutOfBounds(_) => "out_of_bounds",
            Self::RoundEnded(_) => "round_ended",
            Self::SocketFull(_) => "socket_full",
            Self::OutOfReach(_) => "out_of_reach",
            Self::Conflict { .. } => "conflict",
            Self::Room(fault) => fault.code(),
            Self::Exhausted(resource) => resource.code(),
        }
    }
}

fn not_owner(node: &NodeId, owner: &PlayerId, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    match *owner {
        PlayerId::SERVER => write!(f, "{node} has no owner: request ownership first"),
        _ => write!(f, "{node} is owned by {owner}"),
    }
}
