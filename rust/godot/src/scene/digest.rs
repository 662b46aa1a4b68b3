//! Hashes the session's part of the scene tree, to compare it between players.

use synced_protocol::{
    bytes_io::put_text,
    id::{NodeId, PropertyId, mix},
    value::Value,
};

use super::{confirm, tree};
use crate::{
    engine::{property::PropertyTarget, variant},
    state::SessionHandle,
};

/// Sums the hashes of all nodes in the session, so their order does not matter. Each hash covers
/// the node's id, owner, parent, name and local property values.
pub(crate) fn of_scene(session: &SessionHandle) -> u64 {
    let nodes: Vec<NodeId> =
        session.with(|state| state.replicated.iter().map(|(id, _)| id).collect());
    nodes
        .into_iter()
        .map(|id| of_node(session, id))
        .fold(0, u64::wrapping_add)
}

fn of_node(session: &SessionHandle, id: NodeId) -> u64 {
    let targets: Vec<(PropertyId, PropertyTarget)> =
        session.with(|state| confirm::targets(state, id));
    let values: Vec<_> = targets.iter().map(|(_, target)| target.get()).collect();
    session.with(|state| {
        let mut bytes = id.0.to_le_bytes().to_vec();
        if let Some(node) = state.replicated.get(id) {
            bytes.extend_from_slice(&node.owner().0.to_le_bytes());
        }
        if let Some(root) = state.directory.root(id) {
            put_text(&mut bytes, &root.get_name().to_string());
            if let Some(parent) = tree::parent_of(state, &root.clone().into()) {
                let parent = tree::parent_ref(state, &parent);
                bytes.extend_from_slice(&parent.anchor.0.to_le_bytes());
                put_text(&mut bytes, &parent.path);
            }
        }
        for value in &values {
            match variant::to_value(value, &state.directory) {
                Ok(mut value) => {
                    clear_sign_of_zeros(&mut value);
                    value.encode(&mut bytes);
                }
                Err(_) => bytes.push(u8::MAX),
            }
        }
        hash(&bytes)
    })
}

/// A property is not written again if it equals the confirmed value, and `-0.0` equals `0.0`.
fn clear_sign_of_zeros(value: &mut Value) {
    let numbers: &mut [f32] = match value {
        Value::Float(number) => return *number += 0.0,
        Value::Vector2(floats) => floats,
        Value::Vector3(floats) => floats,
        Value::Vector4(floats) | Value::Quaternion(floats) | Value::Color(floats) => floats,
        Value::Transform2D(floats) => floats,
        Value::Basis(floats) => floats,
        Value::Transform3D(floats) => floats,
        _ => return,
    };
    numbers.iter_mut().for_each(|number| *number += 0.0);
}

fn hash(bytes: &[u8]) -> u64 {
    bytes.chunks(8).fold(bytes.len() as u64, |hash, chunk| {
        let mut word = [0; 8];
        word[..chunk.len()].copy_from_slice(chunk);
        mix(hash ^ u64::from_le_bytes(word)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    })
}
