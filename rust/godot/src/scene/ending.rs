//! Removes nodes from the session for every player. Only the host may do this.

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::Mutation,
};

use crate::state::{OptimisticChange, Proposal, ReplicatedNode, SessionState};

/// The number of nodes removed in one transaction.
const NODES_PER_TRANSACTION: usize = 256;

/// Proposes removing these nodes from the session, because their scene has ended. Returns the
/// last proposal's sequence number.
pub(crate) fn propose_end(state: &mut SessionState, nodes: &[NodeId]) -> Option<ClientSeq> {
    let mut sequence = None;
    for nodes in nodes.chunks(NODES_PER_TRANSACTION) {
        state.waiting.begin_ending(nodes);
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

/// On the host, removes a node that a player spawned without permission. The server cannot check
/// the permission until the spawner is in the host's scene. Returns whether the node is being
/// removed.
pub(crate) fn end_forbidden(state: &mut SessionState, id: NodeId) -> bool {
    let is_forbidden = state.connection.is_hosting() && is_forbidden(state, id);
    if is_forbidden {
        propose_end(state, &[id]);
    }
    is_forbidden
}

/// Whether another player spawned the node without permission, according to the local spawner's
/// access rule.
fn is_forbidden(state: &SessionState, id: NodeId) -> bool {
    let spawner = state.replicated.get(id).and_then(ReplicatedNode::scene);
    spawner.zip(id.spawner()).is_some_and(|((spawner, _), by)| {
        let roles = state.roster.roles(by);
        let access = state.scene.spawner_policies();
        is_spawned_by_guest(state, id) && !access.allows(spawner.spawner, roles)
    })
}

/// In a hosting game, whether a guest of this session spawned the scene. The players of a saved
/// world have lower ids than the host, and the guests have higher ones. A scene that came from
/// another room can only be part of a saved world.
pub(super) fn is_spawned_by_guest(state: &SessionState, scene: NodeId) -> bool {
    scene
        .spawner()
        .is_some_and(|by| by > state.connection.me() && by != PlayerId::VISITOR)
}
