//! Evaluates the operations of a part.

use std::cmp::Ordering;

use synced_protocol::{
    id::{PlayerId, PropertyId},
    limits::MAX_TRANSACTION_STEPS,
    mutation::{Guard, Lane, Limit, Mutation, Receivers, Rejection, Transaction},
    room_part::{Action, Comparison, Operation, RoomFault},
    value::Value,
};

use crate::{
    addition::{float, last_written, sum},
    node::Node,
    paths::{ExportedNodes, PathFinder},
    world::World,
};

/// Appends the guards and steps for `operations` to a transaction. Comparisons and sums are
/// evaluated now, so the intent must be the next entry in the log. `exported` is `None` for a
/// server without scene rules.
///
/// # Errors
/// Returns the [`Rejection`] for the first operation that fails. The transaction then has a guard
/// for that operation's node, so that the caller can wait if the node is locked.
pub fn add_operations(
    world: &World,
    operations: &[Operation],
    exported: Option<&dyn ExportedNodes>,
    transaction: &mut Transaction,
) -> Result<(), Rejection> {
    if operations.len() > MAX_TRANSACTION_STEPS {
        return Err(Rejection::TooLarge(Limit::Steps));
    }
    let mut paths = PathFinder::new(world, PlayerId::VISITOR, exported);
    for (index, Operation { path, action }) in (0..).zip(operations) {
        let property = match action {
            Action::Require { property, .. }
            | Action::Set { property, .. }
            | Action::Add { property, .. } => Some(property.as_str()),
            Action::RequireExists | Action::Call { .. } | Action::Despawn => None,
        };
        let node = paths
            .node(path, property)?
            .ok_or(Rejection::Room(RoomFault::PathMissing(index)))?;
        let guard = Guard::Exists { node: node.id() };
        if !transaction.guards.contains(&guard) {
            transaction.guards.push(guard);
        }
        let step =
            evaluate(node, action, transaction).map_err(|fault| Rejection::Room(fault(index)))?;
        transaction.steps.extend(step);
    }
    Ok(())
}

/// A fault that lacks the index of its operation.
type Fault = fn(u8) -> RoomFault;

/// Checks a guard, or returns a step.
fn evaluate(
    node: &Node,
    action: &Action,
    earlier: &Transaction,
) -> Result<Option<Mutation>, Fault> {
    let set = |property, value| Mutation::SetProperties {
        node: node.id(),
        properties: vec![(property, value)],
    };
    Ok(match action {
        Action::RequireExists => None,
        Action::Require {
            property,
            comparison,
            value,
        } => {
            if !holds(find(node, property)?.1, *comparison, value)? {
                return Err(RoomFault::RequirementFailed);
            }
            None
        }
        Action::Set { property, value } => Some(set(find(node, property)?.0, value.clone())),
        Action::Add { property, value } => {
            let (property, stored) = find(node, property)?;
            let present = last_written(&earlier.steps, node.id(), property).unwrap_or(stored);
            Some(set(
                property,
                sum(present, value).ok_or(RoomFault::NotANumber as Fault)?,
            ))
        }
        Action::Call { method, arguments } => Some(Mutation::Call {
            node: node.id(),
            method: method.clone(),
            arguments: arguments.clone(),
            receivers: Receivers::Everyone,
        }),
        Action::Despawn => Some(Mutation::Despawn { node: node.id() }),
    })
}

fn find<'a>(node: &'a Node, path: &str) -> Result<(PropertyId, &'a Value), Fault> {
    let found = (0..)
        .zip(node.properties())
        .find(|(_, property)| property.path() == path && property.lane() != Lane::Spawn);
    found
        .map(|(id, property)| (PropertyId(id), property.value()))
        // A comparison would reveal the value.
        .filter(|(id, _)| !node.visibility().is_owner_only(*id))
        .ok_or(RoomFault::PropertyMissing)
}

fn holds(left: &Value, comparison: Comparison, right: &Value) -> Result<bool, Fault> {
    let order = match (left, right) {
        (Value::Int(left), Value::Int(right)) => Some(left.cmp(right)),
        _ => float(left)
            .zip(float(right))
            .and_then(|(left, right)| left.partial_cmp(&right)),
    };
    match (comparison, order, left, right) {
        // Godot converts between these two types.
        (
            Comparison::Equal,
            _,
            Value::String(left) | Value::StringName(left),
            Value::String(right) | Value::StringName(right),
        ) => Ok(left == right),
        (Comparison::Equal, ..) => Ok(order.map_or_else(|| left == right, Ordering::is_eq)),
        (Comparison::AtLeast, Some(order), ..) => Ok(order.is_ge()),
        (Comparison::AtMost, Some(order), ..) => Ok(order.is_le()),
        _ => Err(RoomFault::NotANumber),
    }
}
