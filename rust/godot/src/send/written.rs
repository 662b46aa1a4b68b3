//! Sends a script's writes before its next call, spawn or other operation.
//!
//! Godot does not signal property writes, so they are detected by polling. Change detection polls
//! at the end of the frame, which is too late for an operation that happens before then.

use synced_protocol::{
    id::{NodeId, PropertyId},
    value::Value,
};
use synced_transport::clock;

use super::change_detection;
use crate::{
    engine::{raw::EngineValue, variant},
    scene::{departure, shift},
    state::{PropertyKey, SessionHandle, SessionState, WatchList, WatchedProperty},
};

/// Proposes the pending local changes: despawns of freed and pooled nodes, teleports, and writes to
/// confirmed properties. `subject` is the node that the next operation acts on. Runs getters, which
/// may free any node.
pub(crate) fn flush(session: &SessionHandle, subject: Option<NodeId>) {
    shift::follow(session);
    departure::run_if_final(session);
    let taken = session.with(|state| {
        if !state.connection.is_joined() {
            return None;
        }
        let order = &mut state.write_order;
        subject.into_iter().for_each(|node| order.touched(node));
        let nodes: Option<Vec<_>> = order.limited_to().map(Iterator::collect);
        Some((state.take_watch_list()?, nodes))
    });
    let Some((list, nodes)) = taken else { return };
    let values = read(&list, nodes.as_deref());
    let written: Vec<_> = session.with(|state| {
        state.write_order.searched(values.len(), list.all().len());
        let nodes = values.chunk_by(|(one, _), (next, _)| one.node == next.node);
        let mut written: Vec<_> = nodes.filter_map(|values| written(state, values)).collect();
        for node in state.write_order.take_teleported() {
            let is_listed = written.iter().any(|(other, _)| *other == node);
            if !is_listed && state.may_write(node) {
                written.push((node, Vec::new()));
            }
        }
        written
    });
    for (node, values) in written {
        change_detection::propose_with_jumps(session, node, values, clock::now());
    }
    // Put the watch list back last, so that a getter that makes an RPC cannot start a nested scan.
    session.with(|state| state.restore_watch_list(list));
}

/// Reads the confirmed properties that this player may have written. If `nodes` is given, reads
/// only those nodes.
fn read(list: &WatchList, nodes: Option<&[NodeId]>) -> Vec<(PropertyKey, EngineValue)> {
    let read = |watched: &WatchedProperty| {
        let is_wanted = watched.is_read && watched.is_confirmed;
        Some((watched.at, is_wanted.then(|| watched.target.read())??))
    };
    match nodes {
        Some(nodes) => {
            let properties = nodes.iter().flat_map(|node| list.of(*node));
            properties.filter_map(read).collect()
        }
        None => list.all().iter().filter_map(read).collect(),
    }
}

/// Returns the changed values of one node. Refused writes are left for change detection to report.
fn written(
    state: &mut SessionState,
    values: &[(PropertyKey, EngineValue)],
) -> Option<(NodeId, Vec<(PropertyId, Value)>)> {
    let written = values.iter().filter_map(|(at, value)| {
        let property = state.scene.property_mut(*at)?;
        let value = property.is_written(value).then_some(value)?;
        let value = variant::to_value(value, &state.directory);
        Some((at.property, value.ok()?))
    });
    let written: Vec<_> = written.collect();
    let node = values[0].0.node;
    if !written.is_empty() && !state.write_order.is_applying(node) && state.may_write(node) {
        state.write_order.touched(node);
        return Some((node, written));
    }
    None
}
