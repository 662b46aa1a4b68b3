//! A synced node.

use std::sync::Arc;

use synced_protocol::{
    attachment::Attachment,
    dormant::DormantValue,
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    limits::{
        MAX_DORMANT_VALUES, MAX_LISTED_PLAYERS, MAX_NAME_BYTES, MAX_PROPERTIES, MAX_VALUE_BYTES,
        MAX_VALUE_DEPTH, MAX_VALUE_MEMORY_BYTES,
    },
    memory,
    message::{NetworkHash, NodeEntry, Tombstone},
    mutation::{
        Access, Lane, Limit, Origin, ParentRef, Policy, PropertySpec, Rejection, Reshape, Spawn,
        Transfer,
    },
    player_data::{RECORD_USED_UNTIL, record_id},
    scene_file::SceneFile,
    short_text::Role,
    simulation::Simulator,
    sketch::{Item, Slot},
    time::Micros,
    value::Value,
    versions::Format,
    view::{Audience, Location, Sight, Visibility},
    whereabouts::{Round, SceneKey},
};

use crate::{
    digest::{self, NodeHeader},
    shares::Amount,
};

/// The current state of a synced node.
#[derive(Debug, Clone)]
pub struct Node {
    id: NodeId,
    origin: Origin,
    parent: ParentRef,
    /// The anchor below which the node was spawned.
    home: NodeId,
    name: Box<str>,
    policy: Policy,
    owner: PlayerId,
    is_gift: bool,
    simulator: Simulator,
    last_toucher: PlayerId,
    audience: Option<Box<Audience>>,
    location: Option<Location>,
    attachment: Option<Box<Attachment>>,
    round: Round,
    /// The network of the player who spawned the node. Not included in client snapshots.
    creator: NetworkHash,
    is_uninvited: bool,
    properties: Vec<Property>,
    /// Only servers have these values.
    dormant: Option<Arc<Dormant>>,
    /// An upper bound on the size of this node in a snapshot.
    bytes: usize,
    memory_bytes: usize,
    header_hash: u64,
}

/// A property of a node.
#[derive(Debug, Clone)]
pub struct Property {
    pub(crate) path: String,
    pub(crate) lane: Lane,
    pub(crate) versioned: VersionedValue,
}

/// The dormant values of a node, the oldest first.
#[derive(Debug)]
struct Dormant {
    values: Vec<DormantValue>,
    /// An upper bound on their size in a snapshot.
    bytes: usize,
    memory_bytes: usize,
    hash: u64,
}

/// A value with its version, size and hash.
#[derive(Debug, Clone)]
pub(crate) struct VersionedValue {
    value: Value,
    version: LogIndex,
    value_bytes: usize,
    memory_bytes: usize,
    pub(crate) hash: u64,
}

/// An upper bound on the size of a node's ids, tags, counts and lengths in a snapshot. Most of
/// these fields take up to 9 bytes.
const NODE_OVERHEAD_BYTES: usize = 147;
/// The corresponding upper bound for a visibility that is not the default, with its role.
const VISIBILITY_BYTES: usize = 56;
/// The corresponding upper bound for a listed player.
const LISTED_PLAYER_BYTES: usize = 5;
/// The corresponding upper bound for a property.
const PROPERTY_OVERHEAD_BYTES: usize = 16;
/// The corresponding upper bound for the known file of a spawned scene.
const FILE_BYTES: usize = 18;

const _: () = assert!(size_of::<Node>() + 104 <= memory::NODE_BYTES);
const _: () = assert!(size_of::<Property>() + 32 <= memory::PROPERTY_BYTES + size_of::<Value>());

impl Node {
    /// The id that names the node on all servers and clients.
    #[must_use]
    pub const fn id(&self) -> NodeId {
        self.id
    }

    /// How the corresponding Godot node is created.
    #[must_use]
    pub const fn origin(&self) -> Origin {
        self.origin
    }

    /// Where in the scene tree the node is.
    #[must_use]
    pub const fn parent(&self) -> &ParentRef {
        &self.parent
    }

    /// The anchor below which the node was spawned. The anchor may no longer exist.
    #[must_use]
    pub const fn home(&self) -> NodeId {
        self.home
    }

    /// The node's name in Godot.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// What players may do with the node.
    #[must_use]
    pub const fn policy(&self) -> Policy {
        self.policy
    }

    /// The owner: a player in the session, or [`PlayerId::SERVER`].
    #[must_use]
    pub const fn owner(&self) -> PlayerId {
        self.owner
    }

    /// Whether a player owns the node without having spawned, requested or accepted it. Anyone may
    /// have made such a node, so it must not stand for its owner.
    #[must_use]
    pub const fn is_gift(&self) -> bool {
        self.is_gift
    }

    /// The player who simulates the node, if it is an unowned physics body.
    #[must_use]
    pub const fn simulator(&self) -> Simulator {
        self.simulator
    }

    /// The current visibility: that of the [audience](Self::audience), or else of the policy.
    #[must_use]
    pub fn visibility(&self) -> &Visibility {
        self.audience()
            .map_or(&self.policy.visibility, |audience| &audience.visibility)
    }

    /// The visibility and the listed players, if they were changed at run time.
    #[must_use]
    pub fn audience(&self) -> Option<&Audience> {
        self.audience.as_deref()
    }

    /// The round in which the node was spawned. It is the default if nobody was in any level.
    #[must_use]
    pub const fn round(&self) -> Round {
        self.round
    }

    /// Whether the node is unowned, and this level's authority stands in for its owner.
    #[must_use]
    pub fn follows(&self, level: SceneKey) -> bool {
        self.round.level == level && self.owner == PlayerId::SERVER && self.policy.follows_level()
    }

    /// Whether the node's policy has it despawned when this player leaves.
    #[must_use]
    pub fn goes_with(&self, player: PlayerId) -> bool {
        self.policy
            .on_owner_left
            .ends_with(player, self.id, self.owner)
    }

    /// What holds the node.
    #[must_use]
    pub fn attachment(&self) -> Option<&Attachment> {
        self.attachment.as_deref()
    }

    /// The last reported location.
    #[must_use]
    pub const fn location(&self) -> Option<Location> {
        self.location
    }

    /// Whether this is a [mirror](synced_protocol::player_data) that has its player's values.
    #[must_use]
    pub fn is_loaded_mirror(&self) -> bool {
        self.id().is_mirror()
            && self
                .properties()
                .last()
                .is_some_and(|property| *property.value() != Value::Nil)
    }

    /// Whether the node is a physics body, which players simulate while it is unowned.
    #[must_use]
    pub fn is_body(&self) -> bool {
        let mut lanes = self.properties.iter().map(Property::lane);
        lanes.any(|lane| lane == Lane::Body)
    }

    /// All properties, indexed by [`PropertyId`].
    #[must_use]
    pub fn properties(&self) -> &[Property] {
        &self.properties
    }

    /// Returns the property with this id, if it exists.
    #[must_use]
    pub fn property(&self, property: PropertyId) -> Option<&Property> {
        self.properties.get(usize::from(property.0))
    }

    /// Returns the first property with this path, if there is one.
    #[must_use]
    pub fn property_at(&self, path: &str) -> Option<&Property> {
        self.properties
            .iter()
            .find(|property| property.path == path)
    }

    /// The values of the properties that updates have removed, the oldest first. Only servers have
    /// them.
    #[must_use]
    pub fn dormant(&self) -> &[DormantValue] {
        self.dormant.as_ref().map_or(&[], |kept| &kept.values)
    }

    /// The size of the dormant values in a snapshot, in bytes.
    #[must_use]
    pub fn dormant_bytes(&self) -> usize {
        self.dormant.as_ref().map_or(0, |kept| kept.bytes)
    }

    pub(crate) fn dormant_hash(&self) -> u64 {
        self.dormant.as_ref().map_or(0, |kept| kept.hash)
    }

    /// Overwrites `scratch`.
    pub(crate) fn set_dormant(
        &mut self,
        values: Vec<DormantValue>,
        scratch: &mut Vec<u8>,
    ) -> Result<(), Rejection> {
        if let Some(before) = self.dormant.take() {
            self.bytes -= before.bytes;
            self.memory_bytes -= before.memory_bytes;
        }
        if !values.is_empty() {
            let dormant = Dormant::build(self.id, values, scratch)?;
            self.bytes += dormant.bytes;
            self.memory_bytes += dormant.memory_bytes;
            self.dormant = Some(Arc::new(dormant));
        }
        Ok(())
    }

    /// Whether both nodes have the same policy, and the same paths and lanes in the same order.
    #[must_use]
    pub fn has_shape_of(&self, other: &Self) -> bool {
        let mut pairs = self.properties.iter().zip(&other.properties);
        self.policy == other.policy
            && self.properties.len() == other.properties.len()
            && pairs.all(|(one, other)| (&one.path, one.lane) == (&other.path, other.lane))
    }

    /// The node's size in bytes, as counted against
    /// [`MAX_NODE_BYTES`](synced_protocol::limits::MAX_NODE_BYTES).
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// The node's [`memory`] cost, in bytes.
    #[must_use]
    pub const fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// Returns the node's snapshot entry.
    #[must_use]
    pub fn entry(&self) -> NodeEntry {
        let properties = self.properties.iter().map(|property| PropertySpec {
            path: property.path.clone(),
            lane: property.lane,
            value: property.value().clone(),
        });
        let spawn = Spawn {
            node: self.id,
            origin: self.origin,
            parent: self.parent.clone(),
            name: self.name.to_string(),
            policy: self.policy,
            owner: self.owner,
            properties: properties.collect(),
        };
        NodeEntry {
            spawn,
            versions: self.properties.iter().map(Property::version).collect(),
            simulator: self.simulator,
            moved_from: (self.home != self.parent.anchor).then_some(self.home),
            audience: self.audience.clone(),
            attachment: self.attachment.clone(),
            location: self.location,
            is_gift: self.is_gift,
            round: self.round,
            last_toucher: self.last_toucher,
        }
    }

    /// Returns the entry for a player with this sight. Withheld values are null and have the
    /// version 0.
    #[must_use]
    pub fn entry_for(&self, sight: Sight) -> NodeEntry {
        let mut entry = self.entry();
        let values = entry.spawn.properties.iter_mut().zip(&mut entry.versions);
        for (index, (spec, version)) in (0..).zip(values) {
            if sight != Sight::Full && self.visibility().is_owner_only(PropertyId(index)) {
                (spec.value, *version) = (Value::Nil, LogIndex::ZERO);
            }
        }
        entry
    }

    /// Creates a node from its entry. Overwrites `scratch`.
    ///
    /// # Errors
    /// Returns a [`Rejection`] if a name or a value is invalid or exceeds a limit.
    pub fn from_entry(entry: NodeEntry, scratch: &mut Vec<u8>) -> Result<Self, Rejection> {
        let mut node = Self::build(entry.spawn, entry.versions.into_iter(), scratch)?;
        (node.simulator, node.location) =
            (entry.simulator, entry.location.filter(Location::is_valid));
        (node.is_gift, node.round) = (entry.is_gift, entry.round);
        node.last_toucher = entry.last_toucher;
        node.home = entry.moved_from.unwrap_or(node.home);
        node.set_audience(entry.audience)?;
        node.set_attachment(entry.attachment)?;
        Ok(node)
    }

    /// Creates a node. `versions` yields the version of each property. Overwrites `scratch`.
    pub(crate) fn build(
        spawn: Spawn,
        versions: impl Iterator<Item = LogIndex>,
        scratch: &mut Vec<u8>,
    ) -> Result<Self, Rejection> {
        check_name(&spawn.name)?;
        check_name(&spawn.parent.path)?;
        if spawn.properties.len() > MAX_PROPERTIES {
            return Err(Rejection::TooLarge(Limit::Properties));
        }
        let mut node = Self {
            id: spawn.node,
            origin: spawn.origin,
            bytes: NODE_OVERHEAD_BYTES
                + role_bytes(spawn.policy)
                + usize::from(spawn.policy.visibility != Visibility::OPEN) * VISIBILITY_BYTES
                + usize::from(spawn.origin.file() != SceneFile::UNKNOWN) * FILE_BYTES
                + spawn.name.len()
                + spawn.parent.path.len(),
            home: spawn.parent.anchor,
            memory_bytes: spawn.memory_bytes(),
            parent: spawn.parent,
            name: spawn.name.into(),
            policy: spawn.policy,
            owner: spawn.owner,
            is_gift: false,
            last_toucher: PlayerId::SERVER,
            simulator: Simulator::default(),
            audience: None,
            attachment: None,
            location: None,
            round: Round::default(),
            creator: NetworkHash::default(),
            is_uninvited: false,
            properties: Vec::with_capacity(spawn.properties.len()),
            dormant: None,
            header_hash: 0,
        };
        for ((index, spec), version) in (0..).zip(spawn.properties).zip(versions) {
            node.add(PropertyId(index), spec, version, scratch)?;
        }
        node.header_hash = node.compute_header_hash();
        Ok(node)
    }

    /// Returns the node as it is after `reshape`, with these synced properties and dormant values.
    /// Overwrites `scratch`.
    ///
    /// All properties get the new `version`, so that a guard or a final value that was made for an
    /// old property id does not apply to another property.
    pub(crate) fn reshaped(
        &self,
        reshape: &Reshape,
        (mut properties, dormant): (Vec<PropertySpec>, Vec<DormantValue>),
        (version, format): (LogIndex, Format),
        scratch: &mut Vec<u8>,
    ) -> Result<Self, Rejection> {
        let before = self.entry().spawn;
        properties.extend(
            before
                .properties
                .into_iter()
                .filter(|spec| spec.lane == Lane::Spawn),
        );
        let mut spawn = Spawn {
            policy: reshape.policy,
            properties,
            ..before
        };
        if format.includes(24) && reshape.file != SceneFile::UNKNOWN && self.origin.is_listed() {
            spawn.origin.set_file(reshape.file);
        }
        let mut node = Self::build(spawn, std::iter::repeat(version), scratch)?;
        if format.includes(24) {
            node.set_dormant(dormant, scratch)?;
        }
        (node.creator, node.simulator) = (self.creator, self.simulator);
        node.last_toucher = self.last_toucher;
        (node.home, node.location, node.round) = (self.home, self.location, self.round);
        (node.is_uninvited, node.is_gift) = (self.is_uninvited, self.is_gift);
        // What a script has hidden stays hidden, and the other settings are those of the new scene.
        let audience = self.audience.clone().map(|mut audience| {
            let (old, new, set) = (
                self.policy.visibility,
                reshape.policy.visibility,
                audience.visibility,
            );
            audience.visibility = Visibility {
                is_public: if set.is_public == old.is_public {
                    new.is_public
                } else {
                    set.is_public
                },
                team: if set.team == old.team {
                    new.team
                } else {
                    set.team
                },
                radius_cm: if set.radius_cm == old.radius_cm {
                    new.radius_cm
                } else {
                    set.radius_cm
                },
                ..new
            };
            audience
        });
        node.set_audience(audience)?;
        node.set_attachment(self.attachment.clone())?;
        Ok(node)
    }

    /// Returns the node as it waits for its next declaration. What a script has hidden stays
    /// hidden, and what it has shown is hidden again.
    pub(crate) fn vacated(&self) -> Result<Self, Rejection> {
        let mut node = Self {
            owner: PlayerId::SERVER,
            is_gift: false,
            last_toucher: PlayerId::SERVER,
            simulator: Simulator::default(),
            location: None,
            ..self.clone()
        };
        node.set_round(Round {
            number: Round::VACANT,
            ..self.round
        });
        node.set_attachment(None)?;
        let is_hidden = self.policy.visibility.is_public && !self.visibility().is_public;
        let visibility = Visibility {
            is_public: false,
            ..self.policy.visibility
        };
        node.set_audience(is_hidden.then(|| {
            Box::new(Audience {
                visibility,
                players: Vec::new(),
            })
        }))?;
        Ok(node)
    }

    /// Returns the node with the declared values, except for the saved ones. A player cannot
    /// change its settings that way. Overwrites `scratch`.
    pub(crate) fn renewed(
        &self,
        declared: &Spawn,
        version: LogIndex,
        scratch: &mut Vec<u8>,
    ) -> Result<Self, Rejection> {
        let mut entry = self.vacated()?.entry();
        for (index, property) in entry.spawn.properties.iter_mut().enumerate() {
            let given = declared
                .properties
                .iter()
                .take(MAX_PROPERTIES)
                .find(|given| given.path == property.path);
            if let Some(given) = given.filter(|_| !self.policy.is_saved(index)) {
                (property.value, entry.versions[index]) = (given.value.clone(), version);
            }
        }
        let mut node = Self::from_entry(entry, scratch)?;
        node.creator = self.creator;
        let saved = self.dormant().iter().filter(|kept| kept.is_saved);
        node.set_dormant(saved.cloned().collect(), scratch)?;
        Ok(node)
    }

    pub(crate) fn set_round(&mut self, round: Round) {
        if std::mem::replace(&mut self.round, round) != round {
            self.header_hash = self.compute_header_hash();
        }
    }

    /// What the node leaves when it is despawned. No round brings back a node with saved state, or
    /// one that needs a role.
    pub(crate) fn tombstone(&self) -> Tombstone {
        let level = if self.policy.saved == 0 && self.policy.required_roles().next().is_none() {
            self.round.level
        } else {
            SceneKey::NONE
        };
        Tombstone {
            node: self.id,
            level,
        }
    }

    /// The network whose quota the node counts against. Only servers know this value.
    #[must_use]
    pub const fn creator(&self) -> NetworkHash {
        self.creator
    }

    /// Whether this node of a data room is a player's record.
    #[must_use]
    pub fn is_record(&self) -> bool {
        self.id == record_id(&self.name)
    }

    /// For a [record](synced_protocol::player_data), the session time after which its player has
    /// not played.
    #[must_use]
    pub fn used_until(&self) -> Option<Micros> {
        match *self.property(RECORD_USED_UNTIL)?.value() {
            Value::Int(time) => time.try_into().ok().map(Micros),
            _ => None,
        }
    }

    pub(crate) const fn set_creator(&mut self, creator: NetworkHash) {
        self.creator = creator;
    }

    /// Whether the node was put into a spawned scene by a player who has no right to that scene.
    /// Only servers know this.
    pub(crate) const fn is_uninvited(&self) -> bool {
        self.is_uninvited
    }

    pub(crate) const fn set_uninvited(&mut self, is_uninvited: bool) {
        self.is_uninvited = is_uninvited;
    }

    /// The usage that the node adds to its creator's quota.
    pub(crate) const fn amount(&self) -> Amount {
        Amount {
            nodes: 1,
            bytes: self.bytes,
            memory_bytes: self.memory_bytes,
        }
    }

    /// The node's part of the [digest](crate::World::digest) of a view with this sight.
    #[must_use]
    pub fn digest_for(&self, sight: Sight) -> u64 {
        let mut withheld = Vec::new();
        let hash = |(index, property): (u8, &Property)| {
            if sight == Sight::Full || !self.visibility().is_owner_only(PropertyId(index)) {
                return property.versioned.hash;
            }
            withheld.clear();
            Value::Nil.encode(&mut withheld);
            digest::hash_value(self.id, PropertyId(index), LogIndex::ZERO, &withheld)
        };
        match sight {
            Sight::Hidden => 0,
            _ => (0..)
                .zip(&self.properties)
                .map(hash)
                .fold(self.header_hash, u64::wrapping_add),
        }
    }

    /// The items of a sketch, each with its version and the hash of its content.
    pub(crate) fn items(&self) -> impl Iterator<Item = (Item, [u64; 2])> {
        let values = (0..).zip(&self.properties).map(|(index, property)| {
            (
                Slot::of(PropertyId(index)),
                [property.version().0, property.versioned.hash],
            )
        });
        [(Slot::HEADER, [0, self.header_hash])]
            .into_iter()
            .chain(values)
            .map(|(slot, content)| {
                (
                    Item {
                        id: self.id.0,
                        slot,
                    },
                    content,
                )
            })
    }

    /// The sum of the hashes of header and values.
    pub(crate) fn hash(&self) -> u64 {
        let contents = self
            .properties
            .iter()
            .map(|property| property.versioned.hash);
        contents.fold(self.header_hash, u64::wrapping_add)
    }

    /// Returns the previous parent.
    pub(crate) fn set_parent(&mut self, parent: ParentRef) -> ParentRef {
        self.bytes = self.bytes - self.parent.path.len() + parent.path.len();
        self.memory_bytes = self.memory_bytes - self.parent.path.len() + parent.path.len();
        let before = std::mem::replace(&mut self.parent, parent);
        self.header_hash = self.compute_header_hash();
        before
    }

    pub(crate) fn set_audience(
        &mut self,
        audience: Option<Box<Audience>>,
    ) -> Result<(), Rejection> {
        if audience
            .as_ref()
            .is_some_and(|audience| audience.players.len() > MAX_LISTED_PLAYERS)
        {
            return Err(Rejection::TooLarge(Limit::ListedPlayers));
        }
        let size = |audience: &Option<Box<Audience>>| {
            audience.as_ref().map_or(0, |audience| {
                VISIBILITY_BYTES + LISTED_PLAYER_BYTES * audience.players.len()
            })
        };
        self.bytes = self.bytes - size(&self.audience) + size(&audience);
        self.memory_bytes = self.memory_bytes - 2 * size(&self.audience) + 2 * size(&audience);
        self.audience = audience;
        self.header_hash = self.compute_header_hash();
        Ok(())
    }

    pub(crate) fn set_attachment(
        &mut self,
        attachment: Option<Box<Attachment>>,
    ) -> Result<(), Rejection> {
        if attachment == self.attachment {
            return Ok(());
        }
        for mount in attachment.iter().flat_map(|held| held.mounts()) {
            check_name(&mount.holder.path)?;
            if !mount.is_in_reach() {
                return Err(Rejection::OutOfReach(self.id));
            }
        }
        let [before, now] = [&self.attachment, &attachment]
            .map(|held| held.as_deref().map_or(0, Attachment::bytes));
        self.bytes = self.bytes - before + now;
        self.memory_bytes = self.memory_bytes - before + now;
        self.attachment = attachment;
        self.header_hash = self.compute_header_hash();
        Ok(())
    }

    /// Returns the previous location.
    pub(crate) fn set_location(&mut self, location: Option<Location>) -> Option<Location> {
        let before = std::mem::replace(&mut self.location, location);
        self.header_hash = self.compute_header_hash();
        before
    }

    /// Returns the previous owner, and whether the node was a gift.
    pub(crate) fn set_owner(&mut self, owner: PlayerId, is_gift: bool) -> (PlayerId, bool) {
        let before = (self.owner, self.is_gift);
        (self.owner, self.is_gift) = (owner, is_gift);
        self.header_hash = self.compute_header_hash();
        before
    }

    /// The player of the last confirmed touch, who may have left, or [`PlayerId::SERVER`].
    #[must_use]
    pub const fn last_toucher(&self) -> PlayerId {
        self.last_toucher
    }

    /// Returns the previous last toucher.
    pub(crate) fn set_last_toucher(&mut self, player: PlayerId) -> PlayerId {
        let before = std::mem::replace(&mut self.last_toucher, player);
        self.header_hash = self.compute_header_hash();
        before
    }

    /// Returns the previous simulator.
    pub(crate) fn set_simulator(&mut self, simulator: Simulator) -> Simulator {
        let before = std::mem::replace(&mut self.simulator, simulator);
        self.header_hash = self.compute_header_hash();
        before
    }

    /// Returns the previous value.
    pub(crate) fn replace_value(
        &mut self,
        property: PropertyId,
        versioned: VersionedValue,
    ) -> Option<VersionedValue> {
        let slot = &mut self.properties.get_mut(usize::from(property.0))?.versioned;
        self.bytes = self.bytes - slot.value_bytes + versioned.value_bytes;
        self.memory_bytes = self.memory_bytes - slot.memory_bytes + versioned.memory_bytes;
        Some(std::mem::replace(slot, versioned))
    }

    fn add(
        &mut self,
        id: PropertyId,
        spec: PropertySpec,
        version: LogIndex,
        scratch: &mut Vec<u8>,
    ) -> Result<(), Rejection> {
        check_name(&spec.path)?;
        if !spec.lane.can_hold(&spec.value) {
            return Err(Rejection::InvalidBodyValue(self.id));
        }
        let versioned = VersionedValue::build((self.id, id), spec.value, version, scratch)?;
        self.bytes += PROPERTY_OVERHEAD_BYTES + spec.path.len() + versioned.value_bytes;
        self.properties.push(Property {
            path: spec.path,
            lane: spec.lane,
            versioned,
        });
        Ok(())
    }

    fn compute_header_hash(&self) -> u64 {
        let header = NodeHeader {
            id: self.id,
            origin: self.origin,
            parent: &self.parent,
            home: self.home,
            name: &self.name,
            policy: self.policy,
            owner: self.owner,
            simulator: self.simulator,
            audience: self.audience(),
            attachment: self.attachment(),
            location: self.location,
            is_gift: self.is_gift,
            round: self.round,
            last_toucher: self.last_toucher,
        };
        let properties = self.properties.iter();
        digest::hash_header(
            &header,
            properties.map(|property| (property.path(), property.lane)),
        )
    }
}

impl Property {
    /// The property path, relative to the synced node.
    #[must_use]
    pub fn path(&self) -> &str {
        &self.path
    }

    /// How the property is replicated.
    #[must_use]
    pub const fn lane(&self) -> Lane {
        self.lane
    }

    /// The confirmed value.
    #[must_use]
    pub const fn value(&self) -> &Value {
        &self.versioned.value
    }

    /// Whether the property can take this value. The value's numbers must be
    /// [sound](Value::has_sound_numbers). For a physics body, the value must also have the same
    /// type and be [valid for a body](Value::is_valid_for_body).
    #[must_use]
    pub fn accepts(&self, value: &Value) -> bool {
        if self.lane != Lane::Body {
            return value.has_sound_numbers();
        }
        let present = self.value();
        value.is_valid_for_body() && (value.has_type_of(present) || *present == Value::Nil)
    }

    /// The log index of the entry that set the value.
    #[must_use]
    pub const fn version(&self) -> LogIndex {
        self.versioned.version
    }
}

impl Dormant {
    /// Checks the limits of the values. Overwrites `scratch`.
    fn build(
        node: NodeId,
        values: Vec<DormantValue>,
        scratch: &mut Vec<u8>,
    ) -> Result<Self, Rejection> {
        if values.len() > MAX_DORMANT_VALUES {
            return Err(Rejection::TooLarge(Limit::Properties));
        }
        let (mut bytes, mut hash) = (0, node.0);
        for kept in &values {
            check_name(&kept.path)?;
            encode_value(&kept.value, scratch)?;
            bytes += PROPERTY_OVERHEAD_BYTES + kept.path.len() + scratch.len();
            bytes += kept.sealed_for.map_or(0, |identity| identity.0.len());
            hash = digest::hash_dormant(hash, kept, scratch);
        }
        Ok(Self {
            memory_bytes: DormantValue::memory_bytes(&values),
            values,
            bytes,
            hash,
        })
    }
}

impl VersionedValue {
    pub(crate) fn build(
        (node, property): (NodeId, PropertyId),
        value: Value,
        version: LogIndex,
        scratch: &mut Vec<u8>,
    ) -> Result<Self, Rejection> {
        let memory_bytes = encode_value(&value, scratch)?;
        Ok(Self {
            memory_bytes,
            value,
            version,
            value_bytes: scratch.len(),
            hash: digest::hash_value(node, property, version, scratch),
        })
    }
}

/// Whether a node becomes a [gift](Node::is_gift) when `proposer` makes `owner` its new owner.
pub(crate) fn is_gift_from(proposer: PlayerId, owner: PlayerId) -> bool {
    ![PlayerId::SERVER, proposer].contains(&owner)
}

/// Encodes a value into `out` and checks its limits. Returns its memory cost in bytes.
pub(crate) fn encode_value(value: &Value, out: &mut Vec<u8>) -> Result<usize, Rejection> {
    if value.depth() > MAX_VALUE_DEPTH {
        return Err(Rejection::TooLarge(Limit::ValueDepth));
    }
    if !value.has_sound_numbers() {
        return Err(Rejection::TooLarge(Limit::Numbers));
    }
    out.clear();
    value.encode(out);
    let memory_bytes = value.memory_bytes();
    if out.len() > MAX_VALUE_BYTES || memory_bytes > MAX_VALUE_MEMORY_BYTES {
        return Err(Rejection::TooLarge(Limit::ValueBytes));
    }
    Ok(memory_bytes)
}

/// Returns the size of the role names in a policy, in bytes.
fn role_bytes(policy: Policy) -> usize {
    let of_access = |access| match access {
        Access::Role(role) => Some(role),
        Access::Owner | Access::Anyone | Access::Server => None,
    };
    let of_transfer = match policy.transfer {
        Transfer::Role(role) => Some(role),
        Transfer::WhenFree | Transfer::Always | Transfer::ByOwner => None,
    };
    let roles: [Option<Role>; 3] = [of_access(policy.write), of_access(policy.call), of_transfer];
    roles
        .iter()
        .flatten()
        .map(|role| 1 + role.as_str().len())
        .sum()
}

pub(crate) const fn check_name(name: &str) -> Result<(), Rejection> {
    if name.len() > MAX_NAME_BYTES {
        return Err(Rejection::TooLarge(Limit::NameBytes));
    }
    Ok(())
}
