//! Turns additions into writes of their sums, which then pass the same checks as any other write.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    limits::MAX_TRANSACTION_STEPS,
    mutation::{Addition, Limit, Mutation, Rejection, Transaction},
    value::Value,
    view::Sight,
};

use crate::world::World;

/// Replaces each [`Mutation::Add`] with a write. `world` must have all appended entries, and the
/// transaction must be the next one.
///
/// # Errors
/// Returns the [`Rejection`] of the first addition that fails. It depends only on values that the
/// player sees before the transaction, because bounds would reveal any other.
pub fn resolve_additions(
    world: &World,
    player: PlayerId,
    transaction: &mut Transaction,
) -> Result<(), Rejection> {
    let steps = &mut transaction.steps;
    for index in 0..steps.len() {
        if let Mutation::Add(addition) = &steps[index] {
            if steps.len() > MAX_TRANSACTION_STEPS {
                return Err(Rejection::TooLarge(Limit::Steps));
            }
            steps[index] = resolve(world, player, addition, &steps[..index])?;
        }
    }
    Ok(())
}

fn resolve(
    world: &World,
    player: PlayerId,
    addition: &Addition,
    earlier: &[Mutation],
) -> Result<Mutation, Rejection> {
    let Addition { node, property, .. } = *addition;
    let sight = world.sight(player, node);
    let target = world.node(node).filter(|_| sight != Sight::Hidden);
    let target = target.ok_or(Rejection::NodeMissing(node))?;
    let stored = target.property(property);
    let stored = stored.ok_or(Rejection::PropertyMissing { node, property })?;
    if sight != Sight::Full && target.visibility().is_owner_only(property) {
        let owner = target.owner();
        return Err(Rejection::NotOwner { node, owner });
    }
    let present = last_written(earlier, node, property).unwrap_or(stored.value());
    let sum = sum(present, &addition.amount).ok_or(Rejection::NotANumber(node))?;
    if !float(&sum).is_some_and(|sum| (addition.sum_min..=addition.sum_max).contains(&sum)) {
        return Err(Rejection::OutOfBounds(node));
    }
    let properties = vec![(property, sum)];
    Ok(Mutation::SetProperties { node, properties })
}

/// Returns the value that a transaction's steps last give to a property.
#[must_use]
pub fn last_written(steps: &[Mutation], id: NodeId, property: PropertyId) -> Option<&Value> {
    steps.iter().rev().find_map(|step| match step {
        Mutation::SetProperties { node, properties } if *node == id => properties
            .iter()
            .rfind(|(set, _)| *set == property)
            .map(|(_, value)| value),
        _ => None,
    })
}

pub(crate) fn sum(present: &Value, amount: &Value) -> Option<Value> {
    match (present, amount) {
        (Value::Int(present), Value::Int(amount)) => present.checked_add(*amount).map(Value::Int),
        (Value::Float(present), _) => Some(present + float(amount)?)
            .filter(|sum| sum.is_finite())
            .map(Value::Float),
        _ => None,
    }
}

pub(crate) const fn float(value: &Value) -> Option<f64> {
    match *value {
        Value::Int(number) => Some(number as f64),
        Value::Float(number) => Some(number),
        _ => None,
    }
}
