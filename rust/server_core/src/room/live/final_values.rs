//! Collects the last live values of a player who leaves the room or a level.
//!
//! Live values are not in the log, so clients that missed a datagram disagree on them. The leader
//! therefore commits its own copy of the values before the stream gets another sender.

use std::collections::BTreeSet;

use synced_protocol::{
    id::PropertyId,
    id::{LogIndex, PlayerId},
    message::FinalValue,
    mutation::Lane,
    replica::LiveSnapshot,
    time::Micros,
    value::BodyState,
    value::Value,
};
use synced_world::{Node, World};

use super::{positions::NodePositions, values::LiveValues};
use crate::config::FINAL_VALUES_ENTRY_BYTES;

/// The maximum size of an entry's index, timestamp, tags, player and count.
const ENTRY_OVERHEAD_BYTES: usize = 64;
/// The maximum size of a value's node, property, index and length.
const VALUE_OVERHEAD_BYTES: usize = 32;

pub(super) fn streamed_by(
    player: PlayerId,
    world: &World,
    values: &LiveValues,
) -> Vec<LiveSnapshot> {
    let nodes = world.nodes().filter(|node| world.may_stream(player, node));
    let entries = nodes.flat_map(|node| values.of_node(node.id()));
    let frames = split_by_size(entries, |entry| &entry.value).into_iter();
    frames
        .map(|live| LiveSnapshot {
            live,
            ..LiveSnapshot::default()
        })
        .collect()
}

/// Returns the values of the player's nodes for which `is_wanted` holds. That includes the bodies
/// in a level that others have open: a player who has just entered may lack their stream.
pub(super) fn owned_by(
    player: PlayerId,
    mut is_wanted: impl FnMut(&Node) -> bool,
    world: &World,
    (values, positions): (&LiveValues, &NodePositions),
    last_entry_before: impl Fn(Micros) -> LogIndex,
) -> Vec<Vec<FinalValue>> {
    let ends = |node: &Node| {
        if !node.is_body() {
            return world.is_sender(player, node);
        }
        [node.owner(), node.simulator().player].contains(&player)
    };
    // Most nodes of a large level rest, and have no value to commit.
    let moving = BTreeSet::from_iter(values.nodes().chain(world.attached_nodes()));
    let nodes = moving.into_iter().filter_map(|id| world.node(id));
    let nodes = nodes.filter(|node| is_wanted(node) && ends(node));
    let entries = nodes.flat_map(|node| {
        let streamed = values.of_node(node.id()).map(|entry| FinalValue {
            node: entry.node,
            property: entry.property,
            newer_than: last_entry_before(entry.stamp),
            value: entry.value,
        });
        streamed.chain(at_holder(node, positions, world))
    });
    split_by_size(entries, |entry| &entry.value)
}

/// Puts a held body where its hand was last reported, because it has no stream of its own.
fn at_holder(node: &Node, positions: &NodePositions, world: &World) -> Option<FinalValue> {
    let mount =
        Some(&node.attachment()?.mount).filter(|mount| mount.is_hand() && !mount.is_streamed)?;
    // The hand may have been hidden since the grab.
    let mut lineage = world.lineage(mount.holder.anchor);
    if !lineage.all(|above| above.visibility().is_public) {
        return None;
    }
    let newer_than = world.log_index();
    let property = node
        .properties()
        .iter()
        .position(|property| property.lane() == Lane::Body)?;
    let state = BodyState {
        position: positions.get(mount.holder.anchor)?,
        rotation: mount.offset.rotation,
        linear_velocity: [0.0; 3],
        angular_velocity: [0.0; 3],
    };
    Some(FinalValue {
        node: node.id(),
        property: PropertyId(property as u8),
        newer_than,
        value: Value::Body(state),
    })
}

/// Splits values into lists that each fit into a frame.
fn split_by_size<T>(
    values: impl Iterator<Item = T>,
    value_of: impl Fn(&T) -> &Value,
) -> Vec<Vec<T>> {
    let mut entries = Vec::new();
    let mut room = 0;
    for value in values {
        let bytes = VALUE_OVERHEAD_BYTES + value_of(&value).frame_weight();
        match entries.last_mut() {
            Some(entry) if bytes <= room => Vec::push(entry, value),
            _ => {
                room = FINAL_VALUES_ENTRY_BYTES - ENTRY_OVERHEAD_BYTES;
                entries.push(vec![value]);
            }
        }
        room = room.saturating_sub(bytes);
    }
    entries
}

#[cfg(test)]
mod tests {
    use synced_protocol::{
        control,
        hlc::HlcTimestamp,
        id::{NodeId, PropertyId},
        limits::MAX_LIVE_VALUE_BYTES,
        message::{Change, LogEntry},
    };

    use super::*;

    /// A value of `bytes` bytes with the largest possible header.
    fn value(bytes: usize) -> FinalValue {
        FinalValue {
            node: NodeId(u64::MAX),
            property: PropertyId(u8::MAX),
            newer_than: LogIndex(u64::MAX),
            value: Value::PackedByteArray(vec![7; bytes - 3]),
        }
    }

    fn frame_bytes(values: Vec<FinalValue>) -> usize {
        let change = Change::FinalValues {
            player: PlayerId::MAX,
            values,
        };
        let message = LogEntry::new(HlcTimestamp(u64::MAX), change);
        control::encode(&message).unwrap().len()
    }

    #[test]
    fn every_value_is_in_an_entry_and_every_entry_fits_its_limit() {
        for bytes in [4, 20, 200, MAX_LIVE_VALUE_BYTES] {
            let count = 3 * FINAL_VALUES_ENTRY_BYTES / bytes;
            let entries = split_by_size((0..count).map(|_| value(bytes)), |entry| &entry.value);
            assert_eq!(entries.iter().map(Vec::len).sum::<usize>(), count);
            let sizes: Vec<_> = entries.into_iter().map(frame_bytes).collect();
            let largest = sizes.iter().max().copied().unwrap();
            assert!(largest <= FINAL_VALUES_ENTRY_BYTES, "{sizes:?}");
            assert!(2 * sizes[0] > FINAL_VALUES_ENTRY_BYTES, "{sizes:?}");
        }
    }

    #[test]
    fn without_values_there_is_no_entry() {
        let nothing = split_by_size(std::iter::empty(), |entry: &FinalValue| &entry.value);
        assert_eq!(nothing, Vec::<Vec<_>>::new());
    }
}
