//! Balances: integer properties, such as coins, that players can move but not create.
//!
//! No room sees the state of another, so the check has two halves. The home checks that the
//! additions to each balance name in a request sum to zero. Each room checks that its own balances
//! stay valid.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::{Lane, Mutation, Rejection, Transaction},
    room_part::Action,
    value::Value,
    view::Sight,
};
use synced_world::{Property, World};

const ONLY_ADDITIONS: &str = "a balance changes only by add_to_property(), with an integer";

/// The paths of the synced properties that are balances, in whichever node they occur.
#[derive(Debug, Default, Clone)]
pub(crate) struct Balances(Arc<BTreeSet<String>>);

impl Balances {
    pub(super) fn new(paths: BTreeSet<String>) -> Self {
        Self(Arc::new(paths))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn contains(&self, path: &str) -> bool {
        self.0.contains(path)
    }

    /// Checks a transaction as the player has sent it, with the parts of all rooms. `world` must
    /// have all appended entries.
    pub(crate) fn check_request(
        &self,
        world: &World,
        player: PlayerId,
        request: &Transaction,
    ) -> Result<(), Rejection> {
        for (node, id, _) in writes(request) {
            // An earlier step could reveal a hidden balance, and another answer would betray one.
            let is_new =
                |step: &Mutation| matches!(step, Mutation::Spawn(spawn) if spawn.node == node);
            if world.sight(player, node) == Sight::Hidden && !request.steps.iter().any(is_new) {
                return Err(Rejection::NodeMissing(node));
            }
            if self.find(world, player, node, id).is_some() {
                return Err(Rejection::against_rules(ONLY_ADDITIONS));
            }
        }
        let operations = request.steps.iter().flat_map(|step| match step {
            Mutation::InRoom(part) => part.operations.as_slice(),
            _ => &[],
        });
        let mut sums = BTreeMap::<&str, i128>::new();
        for step in &request.steps {
            // An addition to a node that the player does not see fails when it is resolved.
            if let Mutation::Add(addition) = step
                && let Some(balance) = self.find(world, player, addition.node, addition.property)
            {
                let Value::Int(amount) = addition.amount else {
                    return Err(Rejection::against_rules(ONLY_ADDITIONS));
                };
                *sums.entry(balance.path()).or_default() += i128::from(amount);
            }
        }
        for operation in operations {
            match &operation.action {
                Action::Add {
                    property,
                    value: Value::Int(amount),
                } if self.contains(property) => {
                    *sums.entry(property).or_default() += i128::from(*amount);
                }
                Action::Add { property, .. } | Action::Set { property, .. }
                    if self.contains(property) =>
                {
                    return Err(Rejection::against_rules(ONLY_ADDITIONS));
                }
                _ => {}
            }
        }
        if sums.values().any(|sum| *sum != 0) {
            return Err(Rejection::against_rules(
                "a transaction must subtract from balances as much as it adds to them",
            ));
        }
        Ok(())
    }

    /// Checks one room's steps, in which the additions have become writes.
    pub(crate) fn check_part(
        &self,
        world: &World,
        player: PlayerId,
        part: &Transaction,
    ) -> Result<(), Rejection> {
        for (node, id, value) in writes(part) {
            // The request was checked against the nodes that exist now.
            let is_new_balance = |step: &Mutation| match step {
                Mutation::Spawn(spawn) if spawn.node == node => spawn
                    .properties
                    .get(usize::from(id.0))
                    .is_some_and(|property| self.contains(&property.path)),
                _ => false,
            };
            if part.steps.iter().any(is_new_balance) {
                return Err(Rejection::against_rules(ONLY_ADDITIONS));
            }
            match (
                self.find(world, player, node, id).map(Property::lane),
                value,
            ) {
                (None, _) | (Some(Lane::Confirmed), Value::Int(0..)) => {}
                _ => return Err(Rejection::against_rules("a balance cannot become negative")),
            }
        }
        Ok(())
    }

    /// Returns a property if it is a balance of a node that the player sees.
    fn find<'a>(
        &self,
        world: &'a World,
        player: PlayerId,
        node: NodeId,
        id: PropertyId,
    ) -> Option<&'a Property> {
        let property = world.node(node)?.property(id)?;
        (self.contains(property.path()) && world.sight(player, node) != Sight::Hidden)
            .then_some(property)
    }
}

fn writes(transaction: &Transaction) -> impl Iterator<Item = (NodeId, PropertyId, &Value)> {
    let steps = transaction.steps.iter().filter_map(|step| match step {
        Mutation::SetProperties { node, properties } => Some((*node, properties)),
        _ => None,
    });
    steps.flat_map(|(node, values)| values.iter().map(move |(id, value)| (node, *id, value)))
}
