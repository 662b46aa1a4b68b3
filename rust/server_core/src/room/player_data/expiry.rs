//! Notes when each record was last used, and deletes those that the operator wants expired.
//!
//! A record stores the end of the period in which its player last played. It therefore needs one
//! entry per period at most, and never expires early. The time is kept without the setting too,
//! because an operator can add that later.

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, mix},
    limits::MAX_TRANSACTION_STEPS,
    message::Change,
    mutation::Mutation,
    player_data::RECORD_USED_UNTIL,
    time::Micros,
    value::Value,
};
use synced_world::Node;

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
        append_step(Mutation::SetProperties { node, properties }, context);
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
        append_step(Mutation::EndScene { nodes }, context);
    }
}

/// Whether session time is valid, and the next entry would directly follow the latest world.
fn can_append(context: &mut LeaderContext<'_, '_>) -> bool {
    context.io.cluster.is_synced() && context.log.speculate(context.world, context.io)
}

fn append_step(step: Mutation, context: &mut LeaderContext<'_, '_>) {
    let change = Change::Transaction {
        player: PlayerId::SERVER,
        seq: ClientSeq::default(),
        transaction: step.into(),
    };
    append(change, context);
}
