//! Finds saved values for operators, and turns their edits into transactions of the server. Errors
//! are messages for the operator.

mod assignment;
pub(crate) mod identity;
mod json_value;

use synced_protocol::{
    id::{NodeId, PlayerId},
    limits::MAX_TRANSACTION_STEPS,
    message::Change,
    mutation::{Mutation, Transaction},
};
use synced_world::{Node, World};

use crate::requests::{Assignment, IdentityText};

/// The number of nodes that one log entry ends, which keeps the entry below its size limit.
pub(crate) const NODES_PER_ENTRY: usize = 2_048;

/// An operator's change to saved values.
#[derive(Debug)]
pub(crate) enum OperatorEdit {
    Set(Assignment),
    Erase(IdentityText),
    Unban(PlayerId),
    /// Removes spawned scenes and tombstones.
    End(Vec<NodeId>),
    /// Removes the first nodes, and the dormant values of the second ones.
    DeleteDormant(Vec<NodeId>, Vec<NodeId>),
}

impl OperatorEdit {
    /// Returns the next transactions. They replace whole properties, so they must directly follow
    /// `world` in the log.
    pub(crate) fn plan(&self, world: &World) -> Result<Vec<Transaction>, String> {
        match self {
            Self::Set(assignment) => Ok(vec![assignment::plan(assignment, world)?]),
            Self::Erase(identity) => {
                let mut planned = identity::plan_erasure(identity, world);
                if let Some(last) = planned.last_mut() {
                    last.steps.push(Mutation::NOTHING);
                }
                Ok(planned)
            }
            Self::Unban(id) => Ok(vec![Mutation::Unban { player: Some(*id) }.into()]),
            Self::End(nodes) => Ok(plan_end(nodes, world)),
            Self::DeleteDormant(nodes, holders) => Ok(plan_deletion(nodes, holders, world)),
        }
    }
}

/// Whether an operator's entry completes an erasure, which no other edit ends with an empty step.
pub(crate) fn is_erasure(change: &Change) -> bool {
    matches!(change, Change::Transaction { transaction, .. }
        if transaction.steps.last() == Some(&Mutation::NOTHING))
}

fn plan_end(nodes: &[NodeId], world: &World) -> Vec<Transaction> {
    // A scene node that was declared again in the meantime must stay.
    let is_left =
        |id: &NodeId| world.is_despawned(*id) || !id.is_derived() && world.node(*id).is_some();
    let left: Vec<_> = nodes.iter().copied().filter(is_left).collect();
    let chunks = left.chunks(NODES_PER_ENTRY).map(<[_]>::to_vec);
    chunks
        .map(|nodes| Mutation::EndScene { nodes }.into())
        .collect()
}

/// Whether an operator can delete one of a node's dormant values.
pub(crate) fn has_deletable(node: &Node) -> bool {
    node.dormant().iter().any(|kept| !kept.is_mark())
}

fn plan_deletion(nodes: &[NodeId], holders: &[NodeId], world: &World) -> Vec<Transaction> {
    // A private node would be revealed without its seal.
    let empty = |&id: &NodeId| {
        let node = world.node(id).filter(|node| has_deletable(node))?;
        let marks = node.dormant().iter().filter(|kept| kept.is_mark());
        let values = marks.cloned().collect();
        Some(Mutation::SetDormant { node: id, values })
    };
    let steps = Vec::from_iter(holders.iter().filter_map(empty));
    let emptied = steps
        .chunks(MAX_TRANSACTION_STEPS)
        .map(|steps| Transaction {
            guards: Vec::new(),
            steps: steps.to_vec(),
        });
    let left = Vec::from_iter(nodes.iter().copied().filter(|id| world.node(*id).is_some()));
    let chunks = left.chunks(NODES_PER_ENTRY).map(<[_]>::to_vec);
    let ended = chunks.map(|nodes| Mutation::EndScene { nodes }.into());
    emptied.chain(ended).collect()
}
