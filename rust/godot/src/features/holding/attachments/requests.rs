//! Proposes this player's changes of attachments.

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::{Mutation, OnOwnerLeft},
};

use crate::{
    features::holding::state::HoldingState,
    state::{OptimisticChange, Proposal, SessionState},
};

/// Proposes the unsent requests of these nodes as one transaction. The steps of `proposal`
/// follow theirs. A request waits until its node and its holder are in the session.
pub(crate) fn send(
    state: &mut SessionState,
    nodes: &[NodeId],
    mut proposal: Proposal,
) -> Option<ClientSeq> {
    let (me, mut released) = (state.connection.me(), Vec::new());
    let later = std::mem::take(&mut proposal.transaction.steps);
    for &id in nodes {
        // A session may have begun in this frame.
        state.features.attachments_mut().get_mut(id)?.rename(me);
        let outgoing = state.features.attachments().get(id)?.outgoing(id, me)?;
        let is_known = |step: &Mutation| match step {
            Mutation::Attach { attachment, .. } => {
                let anchor = attachment.mount.holder.anchor;
                let is_unbound = |id| {
                    state
                        .scene
                        .get(id)
                        .is_some_and(|node| node.binding().is_none())
                        && !state.proposals.has(&OptimisticChange::Declare(id))
                };
                !is_unbound(id) && !is_unbound(anchor)
            }
            _ => true,
        };
        if !outgoing.transaction.steps.iter().all(is_known) {
            return None;
        }
        let is_kept = matches!(outgoing.transaction.steps[..], [Mutation::Detach { .. }])
            && is_reserved(state, id);
        released.extend((outgoing.releases && !is_kept).then_some(id));
        proposal
            .transaction
            .guards
            .extend(outgoing.transaction.guards);
        proposal
            .transaction
            .steps
            .extend(outgoing.transaction.steps);
        proposal.changes.push(if outgoing.takes {
            OptimisticChange::Grab(id)
        } else {
            OptimisticChange::Attachment(id)
        });
    }
    proposal.transaction.steps.extend(later);
    let seq = state.propose(proposal)?;
    for &id in nodes {
        state.features.attachments_mut().entry(id).sent(seq);
    }
    for node in released {
        state.propose(Proposal::new(
            Mutation::TransferOwnership {
                node,
                to: PlayerId::SERVER,
            },
            OptimisticChange::Return(node),
        ));
    }
    Some(seq)
}

/// Whether the owner keeps a node that leaves the hand. A restarted game lets go of what it held,
/// and may not have the instance yet.
fn is_reserved(state: &SessionState, id: NodeId) -> bool {
    match state.scene.get(id) {
        Some(node) => node.config().is_reserved,
        None => (state.replicated.get(id))
            .is_some_and(|node| node.spawn().policy.on_owner_left == OnOwnerLeft::Despawn),
    }
}
