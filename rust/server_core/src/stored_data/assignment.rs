//! Finds the value that an operator sets.

use synced_events::json;
use synced_protocol::{
    id::{NodeId, PropertyId},
    limits::{MAX_VALUE_BYTES, MAX_VALUE_DEPTH, MAX_VALUE_MEMORY_BYTES},
    mutation::{Mutation, Transaction},
    value::Value,
};
use synced_world::{Node, World};

use super::json_value::{key_text, parse_like};
use crate::requests::Assignment;

pub(super) fn plan(assignment: &Assignment, world: &World) -> Result<Transaction, String> {
    let (node, property, mut value) = find(assignment, world)?;
    let element = assignment.keys.iter().try_fold(&mut value, |outer, key| {
        element(outer, key)
            .ok_or_else(|| format!("the value has no element {key:?}: see `synced rooms state`"))
    })?;
    *element = parse_like(element, &assignment.value)?;
    // An entry beyond these limits could not be decoded, so the world could not even reject it.
    let mut encoded = Vec::new();
    value.encode(&mut encoded);
    if encoded.len() > MAX_VALUE_BYTES
        || value.memory_bytes() > MAX_VALUE_MEMORY_BYTES
        || value.depth() > MAX_VALUE_DEPTH
    {
        return Err(format!(
            "the value is too large: a property holds {MAX_VALUE_BYTES} bytes when encoded, \
             {MAX_VALUE_MEMORY_BYTES} in memory, and {MAX_VALUE_DEPTH} levels"
        ));
    }
    let properties = vec![(property, value)];
    Ok(Mutation::SetProperties { node, properties }.into())
}

/// Searches all nodes, because the world's index of paths omits the hidden ones.
fn find(assignment: &Assignment, world: &World) -> Result<(NodeId, PropertyId, Value), String> {
    let Assignment {
        node: path,
        property: name,
        ..
    } = assignment;
    let path = path.strip_prefix("/root/").unwrap_or(path);
    let id = u64::from_str_radix(path, 16)
        .ok()
        .filter(|_| path.len() == 16);
    let is_named = |node: &&Node| match id {
        Some(id) => node.id().0 == id,
        None => path.ends_with(node.name()) && json::path(world, node.id()) == path,
    };
    let mut found = super::identity::stored_nodes(world)
        .filter(is_named)
        .filter_map(|node| {
            let (index, property) = (0..)
                .zip(node.properties())
                .find(|(_, property)| json::property_name(property) == name)?;
            Some((node.id(), PropertyId(index), property.value().clone()))
        });
    match (found.next(), found.next()) {
        (Some(only), None) => Ok(only),
        (Some(_), Some(_)) => Err(format!(
            "several nodes are at {path:?}: use an id from `synced rooms state --json`"
        )),
        (None, _) => Err(format!(
            "the room has no node {path:?} with the property {name:?}: see `synced rooms state`"
        )),
    }
}

fn element<'a>(outer: &'a mut Value, key: &str) -> Option<&'a mut Value> {
    match outer {
        Value::Array(items) => items.get_mut(key.parse::<usize>().ok()?),
        Value::Dictionary(pairs) => pairs
            .iter_mut()
            .find(|(own, _)| key_text(own) == key)
            .map(|(_, item)| item),
        _ => None,
    }
}
