//! The coins in a player's own data. Neighboring player slots are two devices of one identity.

use std::sync::LazyLock;

use ring::digest::{SHA256, digest};
use synced_protocol::{
    id::{PlayerId, PropertyId},
    message::DeviceKey,
    mutation::{Access, Addition, Mutation, Spawn, Transaction},
    player_data::{mirror_id, record_key},
    room::RoomCode,
    value::Value,
    view::Sight,
};
use synced_world::World;

use crate::plan::BANK_PLAYERS_MAX;

/// The number of data rooms among which the identities are divided.
pub const DATA_ROOMS: u16 = 2;
const SECTION: &str = "wallet";
/// The paths of the coins, and of the last order, which tells the audit what a write belongs to.
pub(super) const COINS: &str = "coins";
pub(super) const ORDER: &str = "order";

/// Returns the code with which the operator creates a data room.
#[must_use]
pub fn room_code(number: u16) -> RoomCode {
    RoomCode::from(1_000_000 + u32::from(number))
}

pub(super) fn room_of(slot: u16) -> RoomCode {
    room_code(slot / 2 % DATA_ROOMS)
}

/// Returns a key whose identity belongs to the slot's data room.
pub(super) fn device_key(slot: u16) -> DeviceKey {
    static KEYS: LazyLock<Vec<DeviceKey>> = LazyLock::new(|| {
        let mut keys = (0..u128::MAX).map(u128::to_le_bytes);
        let room = |key: &[u8; 16]| {
            let identity = digest(&SHA256, &[b"device:", &key[..]].concat());
            u16::from_le_bytes([identity.as_ref()[0], identity.as_ref()[1]]) % 1_024
        };
        (0..BANK_PLAYERS_MAX / 2)
            .filter_map(|pair| keys.find(|key| room(key) == pair % DATA_ROOMS))
            .map(DeviceKey)
            .collect()
    });
    KEYS[usize::from(slot / 2)]
}

pub(super) fn open(player: PlayerId) -> Transaction {
    let properties = [COINS, ORDER].map(|path| (path.to_owned(), Value::Int(0)));
    Mutation::Spawn(Spawn::mirror(
        player,
        SECTION,
        Access::Owner,
        properties.into_iter(),
    ))
    .into()
}

/// Returns the steps of an order's leg. They fail if the wallet lacks the coins.
pub(super) fn pay(player: PlayerId, order: u64, coins: i64) -> [Mutation; 2] {
    let node = mirror_id(player, SECTION);
    [
        Mutation::Add(Addition {
            node,
            property: PropertyId(0),
            amount: Value::Int(coins),
            sum_min: 0.0,
            sum_max: f64::INFINITY,
        }),
        Mutation::SetProperties {
            node,
            properties: vec![(PropertyId(1), Value::Int(order.cast_signed()))],
        },
    ]
}

/// Returns a number from the dictionary of a record.
pub(super) fn stored(record: &Value, path: &str) -> Option<i64> {
    let Value::Dictionary(entries) = record else {
        return None;
    };
    let key = Value::String(record_key(SECTION, path));
    match entries.iter().find(|(other, _)| *other == key)? {
        (_, Value::Int(number)) => Some(*number),
        _ => None,
    }
}

/// Returns the digest of what all players of a room see.
#[must_use]
pub fn shared_digest(world: &World) -> u64 {
    let mirrors = world
        .players()
        .flat_map(|(player, _)| world.mirrors_of(player));
    mirrors.fold(world.digest(), |digest, mirror| {
        digest.wrapping_sub(mirror.digest_for(Sight::Full))
    })
}
