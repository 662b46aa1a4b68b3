//! Opens and reads the mirror of a section.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    limits::MAX_RECORD,
    mutation::{Lane, Limit, Mutation, Origin, PropertySpec, Rejection, Spawn, Transaction},
    player_data::{
        DEFAULTS_PATH, LOADED_PATH, MAX_SECTION_PROPERTIES, MAX_SECTIONS, SectionDigest,
        SectionRef, fits_record, is_section_name, record_key,
    },
    room_part::RoomFault,
    value::Value,
};
use synced_world::{Node, Player, Property, World};

use super::{data_room, digest::digest_of};
use crate::room::{context::LeaderContext, io::RoomIo};

pub(super) const TOO_LARGE: Rejection = Rejection::TooLarge(Limit::PlayerData);

/// A mirror, with its properties told apart.
#[derive(Debug, Clone, Copy)]
pub(super) struct Mirror<'a> {
    node: &'a Node,
    player: &'a Player,
    properties: &'a [Property],
    defaults: &'a [Value],
    loaded: &'a Property,
}

impl<'a> Mirror<'a> {
    pub(super) fn find(world: &'a World, id: NodeId) -> Option<Self> {
        let node = world.node(id).filter(|_| id.is_mirror())?;
        let (properties, [defaults, loaded]) = node.properties().split_last_chunk()?;
        let Value::Array(defaults) = defaults.value() else {
            return None;
        };
        Some(Self {
            node,
            player: world.player(node.owner())?,
            properties,
            defaults,
            loaded,
        })
    }

    pub(super) const fn player(self) -> &'a Player {
        self.player
    }

    pub(super) fn keys(self) -> impl Iterator<Item = String> {
        self.properties
            .iter()
            .map(move |property| record_key(self.node.name(), property.path()))
    }

    pub(super) fn values(self) -> impl Iterator<Item = &'a Value> {
        self.properties.iter().map(Property::value)
    }

    /// Returns the entries that the mirror shows, or `None` if its player has no identity.
    pub(super) fn section(self) -> Option<SectionRef> {
        // A write stores all properties, so the record then has exactly the mirror's values.
        let is_written = self
            .properties
            .iter()
            .any(|property| property.version() > self.loaded.version());
        let known = match self.loaded.value() {
            _ if is_written => Some(digest_of(self.values().map(Some))),
            Value::PackedByteArray(bytes) => bytes[..].try_into().ok().map(SectionDigest),
            _ => None,
        };
        Some(SectionRef {
            mirror: self.node.id(),
            identity: self.player.identity()?,
            keys: self.keys().collect(),
            known,
        })
    }

    /// Returns the step that gives the mirror the stored values, or else the defaults.
    pub(super) fn load(self, stored: Vec<Option<Value>>) -> Mutation {
        let SectionDigest(digest) = digest_of(stored.iter().map(Option::as_ref));
        let values = stored
            .into_iter()
            .zip(self.defaults)
            .map(|(value, default)| value.unwrap_or_else(|| default.clone()));
        let mut properties: Vec<_> = (0..).map(PropertyId).zip(values).collect();
        properties
            .retain(|(id, value)| self.node.property(*id).map(Property::value) != Some(value));
        let loaded = PropertyId(self.properties.len() as u8 + 1);
        properties.push((loaded, Value::PackedByteArray(digest.into())));
        Mutation::SetProperties {
            node: self.node.id(),
            properties,
        }
    }
}

/// Whether the players' devices store their data, because the server runs in a player's game.
pub(super) const fn is_on_devices(io: &RoomIo<'_>) -> bool {
    io.config.host_token.is_some()
}

/// Whether a transaction spawns a mirror.
pub(in crate::room) fn is_opening(transaction: &Transaction) -> bool {
    let spawns_mirror = |step| {
        matches!(
            step,
            &Mutation::Spawn(Spawn {
                origin: Origin::PlayerData,
                ..
            })
        )
    };
    transaction.steps.iter().any(spawns_mirror)
}

/// Returns the spawn that enters the log in place of a player's request for a mirror. The latest
/// world must have all appended entries.
pub(in crate::room) fn open(
    player: PlayerId,
    request: &Transaction,
    context: &mut LeaderContext<'_, '_>,
) -> Result<Spawn, Rejection> {
    let [Mutation::Spawn(asked)] = &request.steps[..] else {
        return Err(Rejection::TooLarge(Limit::Steps));
    };
    let world = context.log.latest_world(context.world);
    let known = world
        .player(player)
        .ok_or(Rejection::PlayerMissing(player))?;
    let listed = asked
        .properties
        .iter()
        .map(|property| (property.path.clone(), property.value.clone()));
    let mut spawn = Spawn::mirror(player, &asked.name, asked.policy.write, listed);
    if let Some(scenes) = context.rules.scene_rules() {
        scenes.correct_mirror(&mut spawn, is_on_devices(context.io))?;
    }
    check_shape(&spawn)?;
    if world.mirrors_of(player).count() >= MAX_SECTIONS {
        return Err(TOO_LARGE);
    }
    let (defaults, loaded) = if is_on_devices(context.io) {
        let opened_at = context.io.now + context.io.config.epoch_offset;
        let loaded = if known.hosts() {
            Value::Bool(true)
        } else {
            Value::Int(opened_at.0.cast_signed())
        };
        (Value::Array(Vec::new()), loaded)
    } else {
        let identity = known
            .identity()
            .ok_or(Rejection::Room(RoomFault::NoIdentity))?;
        if let Some(room) = data_room::find(identity, context.io) {
            data_room::admit_load(room, known.network(), context.io)?;
        }
        let defaults = spawn
            .properties
            .iter()
            .map(|property| property.value.clone());
        (Value::Array(defaults.collect()), Value::Nil)
    };
    // The node must have space for the defaults twice, beside the largest record.
    if defaults.encoded_len() > MAX_RECORD.bytes / 4
        || defaults.memory_bytes() > MAX_RECORD.memory_bytes / 4
    {
        return Err(TOO_LARGE);
    }
    for (path, value) in [(DEFAULTS_PATH, defaults), (LOADED_PATH, loaded)] {
        spawn.properties.push(PropertySpec {
            path: path.to_owned(),
            lane: Lane::Spawn,
            value,
        });
    }
    Ok(spawn)
}

fn check_shape(
    Spawn {
        name, properties, ..
    }: &Spawn,
) -> Result<(), Rejection> {
    if !is_section_name(name) {
        return Err(Rejection::TooLarge(Limit::NameBytes));
    }
    let is_repeated = |index: usize| {
        properties[..index]
            .iter()
            .any(|property| property.path == properties[index].path)
    };
    let is_valid = (1..=MAX_SECTION_PROPERTIES).contains(&properties.len())
        && !(0..properties.len()).any(is_repeated)
        && fits_record(
            properties
                .iter()
                .map(|property| (record_key(name, &property.path), &property.value)),
        );
    is_valid.then_some(()).ok_or(TOO_LARGE)
}
