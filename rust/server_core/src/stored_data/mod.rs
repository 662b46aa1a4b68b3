//! Finds saved values for operators, and turns their edits into transactions of the server. Errors
//! are messages for the operator.

mod assignment;
pub(crate) mod identity;
mod json_value;

use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Mutation, Transaction},
};
use synced_world::World;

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
}

impl OperatorEdit {
    /// Returns the next transactions. They replace whole properties, so they must directly follow
    /// `world` in the log.
    pub(crate) fn plan(&self, world: &World) -> Result<Vec<Transaction>, String> {
        match self {
            Self::Set(assignment) => Ok(vec![assignment::plan(assignment, world)?]),
            Self::Erase(identity) => Ok(identity::plan_erasure(identity, world)),
            Self::Unban(id) => Ok(vec![Mutation::Unban { player: Some(*id) }.into()]),
            Self::End(nodes) => Ok(plan_end(nodes, world)),
        }
    }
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
