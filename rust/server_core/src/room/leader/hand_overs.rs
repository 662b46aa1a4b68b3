//! Lets a node's authority answer a call although another player has taken the node since.
//!
//! Each game runs a call with the owner that the node had at the call's place in the log. Only that
//! owner makes the change, which arrives a round trip later.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Access, Guard, Lane, Mutation, Transaction},
    time::Micros,
};
use synced_world::{Node, World};

/// How long after a call its answer is accepted. It limits what a former owner can do.
const ANSWER_TIME: Micros = Micros::from_secs(1);

/// The time of the last call on each node, for each authority that has received one.
#[derive(Debug, Default)]
pub(super) struct OpenCalls {
    calls: BTreeMap<(NodeId, PlayerId), Micros>,
    pruned_at: Micros,
}

impl OpenCalls {
    /// Records a transaction that is about to be appended to `world`.
    pub(super) fn record(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &Transaction,
    ) {
        if now.since(self.pruned_at) > ANSWER_TIME {
            self.pruned_at = now;
            (self.calls).retain(|_, at| now.since(*at) <= ANSWER_TIME);
        }
        for step in &transaction.steps {
            match *step {
                Mutation::Call { node: id, .. } => {
                    let node = world.node(id);
                    let node = node.filter(|node| node.policy().write == Access::Owner);
                    let calls = node.map(|node| ((id, authority(world, node)), now));
                    self.calls.extend(calls);
                }
                // A gift is final.
                Mutation::TransferOwnership { node, to }
                    if ![player, PlayerId::SERVER].contains(&to) =>
                {
                    self.calls.remove(&(node, player));
                }
                _ => {}
            }
        }
    }

    /// Adds a [`Guard::WasAuthority`] to a write or a despawn that answers a call.
    pub(super) fn grant(
        &self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) {
        let (id, written) = match &transaction.steps[..] {
            [Mutation::SetProperties { node, properties }] => (*node, &properties[..]),
            [Mutation::Despawn { node }] => (*node, &[][..]),
            _ => return,
        };
        let call = self.calls.get(&(id, player));
        let is_open = call.is_some_and(|at| now.since(*at) <= ANSWER_TIME);
        let is_confirmed = |node: &Node| {
            let mut written = written.iter().map(|(property, _)| node.property(*property));
            written.all(|property| property.is_some_and(|known| known.lane() == Lane::Confirmed))
        };
        if is_open && world.node(id).is_some_and(is_confirmed) {
            transaction.guards.push(Guard::WasAuthority(id));
        }
    }
}

fn authority(world: &World, node: &Node) -> PlayerId {
    match node.owner() {
        PlayerId::SERVER => world.stand_in(node),
        owner => owner,
    }
}
