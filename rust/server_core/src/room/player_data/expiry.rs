//! Notes when each record was last used, and deletes those that the operator wants expired.
//!
//! A record stores the end of the period in which its player last played. It therefore needs one
//! entry per period at most, and never expires early. The time is kept without the setting too,
//! because an operator can add that later.

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, mix},
    limits::MAX_TRANSACTION_STEPS,
    message::Change,
    mutation::{Lane, Mutation, PropertyShape, Reshape, Transaction},
    player_data::RECORD_USED_UNTIL,
    scene_file::SceneFile,
    time::Micros,
    value::Value,
};
use synced_world::{Node, World};

use super::record::{DATA_PATH, USED_UNTIL_PATH};
use crate::room::{
    context::{LeaderContext, append},
    io::RoomIo,
};

/// The length of a period, unless the lifetime of records is shorter.
const PERIOD_MAX: Micros = Micros::from_secs(24 * 3_600);

/// Returns the session time at which the current period ends. Each room has its own phase, so that
/// the rooms are not all loaded for their expiry at once.
pub(in crate::room) fn used_until(io: &RoomIo<'_>) -> Micros {
    let lifetime = io.config.rooms.expire_records_after;
    let period = lifetime.unwrap_or(PERIOD_MAX).0.clamp(1, PERIOD_MAX.0);
    let phase = mix(io.cluster.id().0.into()) % period;
    Micros((io.cluster.session_time(io.now).0 + phase).next_multiple_of(period) - phase)
}

/// Notes that a record's player is playing. If the log is busy, the next watch does it.
pub(super) fn renew(node: NodeId, context: &mut LeaderContext<'_, '_>) {
    let until = context.latest().node(node).and_then(Node::used_until);
    if until.is_some_and(|until| until < context.session_time())
        && can_append(context)
        && !context.latest().intents().locks_properties(node)
    {
        let time = Value::Int(used_until(context.io).0.cast_signed());
        let properties = vec![(RECORD_USED_UNTIL, time)];
        append_transaction(Mutation::SetProperties { node, properties }.into(), context);
    }
}

/// Deletes some of the records that were last used before a session time, and are not in use.
pub(in crate::room) fn delete_unused(
    before: Micros,
    is_watched: impl Fn(NodeId) -> bool,
    context: &mut LeaderContext<'_, '_>,
) {
    if !can_append(context) {
        return;
    }
    if let Some(transaction) = date_undated(context.latest(), used_until(context.io)) {
        return append_transaction(transaction, context);
    }
    let world = context.latest();
    let nodes: Vec<_> = world
        .nodes()
        .filter(|record| record.used_until().is_some_and(|until| until < before))
        .map(Node::id)
        .filter(|id| !is_watched(*id) && !world.intents().locks_properties(*id))
        .take(MAX_TRANSACTION_STEPS)
        .collect();
    if !nodes.is_empty() {
        let records = nodes.len();
        tracing::info!(
            records,
            "deleting players' data after rooms.expire_records_after"
        );
        // A despawn would leave a tombstone, and the player could never store anything again.
        append_transaction(Mutation::EndScene { nodes }.into(), context);
    }
}

/// Formats 8 and 9 have stored no time of use, so their records count as used now.
fn date_undated(world: &World, until: Micros) -> Option<Transaction> {
    let shape = |path: &str, value| PropertyShape {
        path: path.to_owned(),
        lane: Lane::Confirmed,
        value,
        is_typed: true,
    };
    let date = |record: &Node| {
        let time = Value::Int(until.0.cast_signed());
        Mutation::Reshape(Reshape {
            node: record.id(),
            policy: record.policy(),
            properties: vec![shape(DATA_PATH, None), shape(USED_UNTIL_PATH, Some(time))],
            file: SceneFile::UNKNOWN,
        })
    };
    let steps: Vec<_> = world
        .nodes()
        .filter(|node| node.used_until().is_none() && node.is_record())
        .filter(|record| !world.intents().locks_properties(record.id()))
        .take(MAX_TRANSACTION_STEPS)
        .map(date)
        .collect();
    let guards = Vec::new();
    (!steps.is_empty()).then_some(Transaction { guards, steps })
}

/// Whether session time is valid, and the next entry would directly follow the latest world.
fn can_append(context: &mut LeaderContext<'_, '_>) -> bool {
    context.io.cluster.is_synced() && context.log.speculate(context.world, context.io)
}

fn append_transaction(transaction: Transaction, context: &mut LeaderContext<'_, '_>) {
    let change = Change::Transaction {
        player: PlayerId::SERVER,
        seq: ClientSeq::default(),
        transaction,
    };
    append(change, context);
}
