//! Shared test data: nodes, values and log entries.

use bytes::Bytes;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId, SpawnerId},
    message::{Change, Game, LogEntry},
    mutation::{
        Access, Lane, Mutation, OnOwnerLeft, Origin, ParentRef, Policy, PropertySpec, Spawn,
        Transaction, Transfer,
    },
    time::Micros,
    update::Update,
    value::Value,
};

/// Session time at local time zero.
pub(crate) const EPOCH: Micros = Micros::from_secs(1_700_000_000);
/// Duration of a game's frame (90 Hz).
pub(crate) const FRAME: Micros = Micros(11_111);
/// Interval of sample batches.
pub(crate) const BATCH: Micros = Micros::from_millis(4);
/// The confirmed property of [`cup`].
pub(crate) const PLACE: PropertyId = PropertyId(0);
/// The live property of [`cup`].
pub(crate) const POSE: PropertyId = PropertyId(1);
/// Size of a large value, in bytes.
pub(crate) const KILOBYTE: usize = 1024;

pub(crate) fn game() -> Game {
    Game {
        name: "cups".to_owned(),
        version: "1.0".to_owned(),
    }
}

/// An instance of a scene with a confirmed and a live transform.
pub(crate) fn cup(player: PlayerId, counter: u32) -> Spawn {
    let property = |path: &str, lane| PropertySpec {
        path: path.to_owned(),
        lane,
        value: transform(0),
    };
    Spawn {
        node: NodeId::spawned(player, counter),
        origin: Origin::listed(SpawnerId::opened("World/Spawner"), 0),
        parent: ParentRef {
            anchor: NodeId::ROOT,
            path: "World/Table".to_owned(),
        },
        name: "Cup".to_owned(),
        policy: Policy {
            write: Access::Owner,
            call: Access::Anyone,
            transfer: Transfer::WhenFree,
            on_owner_left: OnOwnerLeft::Release,
            players_can_despawn: false,
            sticks: false,
            visibility: Default::default(),
            saved: 0,
        },
        owner: player,
        properties: vec![
            property(":transform", Lane::Confirmed),
            property("Body:transform", Lane::Live),
        ],
    }
}

/// A different transform for each number.
pub(crate) fn transform(number: u64) -> Value {
    let along = (number % 1_000) as f32 * 0.01;
    Value::Transform3D([
        1.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 1.0, along, 1.2, -along,
    ])
}

pub(crate) fn kilobyte(number: u64) -> Value {
    Value::PackedByteArray(vec![(number % 251) as u8; KILOBYTE])
}

pub(crate) fn set(node: NodeId, value: Value) -> Mutation {
    let properties = vec![(PLACE, value)];
    Mutation::SetProperties { node, properties }
}

pub(crate) fn entry(
    player: PlayerId,
    number: u64,
    transaction: impl Into<Transaction>,
) -> LogEntry {
    LogEntry::new(
        HlcTimestamp::from_physical(EPOCH + Micros(number)),
        Change::Transaction {
            player,
            seq: ClientSeq(number),
            transaction: transaction.into(),
        },
    )
}

/// The update for an entry that spawns or writes nodes.
pub(crate) fn commit(log_index: u64, entry: LogEntry) -> Update {
    synced_testbed::literal_update(LogIndex(log_index), entry)
}

/// Opaque data of a log entry, different for each number.
pub(crate) fn opaque(number: u64, length: usize) -> Bytes {
    let mut bytes = vec![(number % 251) as u8; length];
    bytes[..8].copy_from_slice(&number.to_le_bytes());
    bytes.into()
}
