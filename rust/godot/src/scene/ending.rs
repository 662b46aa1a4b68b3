//! Ends nodes for everyone. Only the player who hosts may do that.

use synced_protocol::{
    id::{ClientSeq, NodeId},
    mutation::Mutation,
};

use crate::state::{OptimisticChange, Proposal, ReplicatedNode, SessionState};

/// So many nodes are ended at once.
const NODES_PER_TRANSACTION: usize = 256;

/// Ends the scene of these nodes. Returns the number of the last proposal.
pub(crate) fn propose_end(state: &mut SessionState, nodes: &[NodeId]) -> Option<ClientSeq> {
    let mut sequence = None;
    for nodes in nodes.chunks(NODES_PER_TRANSACTION) {
        state.waiting_mut().begin_ending(nodes);
        let ended = nodes.iter().copied().map(OptimisticChange::EndScene);
        let changes = ended.collect();
        let nodes = nodes.to_vec();
        sequence = state.propose(Proposal {
            transaction: Mutation::EndScene { nodes }.into(),
            changes,
        });
    }
    sequence
}

/// Where this player hosts, ends what somebody has spawned who may not: the server could not know that before the spawner was in this
/// scene. Returns whether it does.
pub(crate) fn end_forbidden(state: &mut SessionState, id: NodeId) -> bool {
    let is_forbidden = state.connection().is_hosting() && is_forbidden(state, id);
    if is_forbidden {
        propose_end(state, &[id]);
    }
    is_forbidden
}

/// Whether another player has spawned the node with a spawner of this scene that is not for that player.
fn is_forbidden(state: &SessionState, id: NodeId) -> bool {
    let spawner = state.replicated().get(id).and_then(ReplicatedNode::scene);
    spawner.zip(id.spawner()).is_some_and(|((spawner, _), by)| {
        let roles = state.roster().roles(by);
        let access = state.scene().spawn_access();
        by != state.connection().me() && !access.allows(spawner.spawner, roles)
    })
}
