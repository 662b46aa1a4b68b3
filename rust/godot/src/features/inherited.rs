//! Releases the grabbable nodes that this player owns without holding them: those that it has
//! spawned, and those that it had when its game ended. Nobody else could pick them up.

use synced_protocol::id::NodeId;

use crate::{
    features::holding::state::HoldingState,
    send::propose,
    state::{SessionHandle, SessionState},
};

#[derive(Debug, Default)]
pub(crate) struct InheritedPass {
    /// The scene generation when the pass last ran.
    seen: Option<u64>,
}

impl InheritedPass {
    /// Runs after the frame's writes have been proposed.
    pub(crate) fn run(&mut self, session: &SessionHandle) {
        let dropped = session.with(|state| {
            let generation = Some(state.scene.generation());
            if std::mem::replace(&mut self.seen, generation) == generation {
                Vec::new()
            } else {
                let mut inherited = state.take_inherited();
                inherited.retain(|id| is_loose(state, *id));
                inherited
            }
        });
        for id in dropped {
            propose::give_back(session, id);
        }
    }
}

/// Whether this player has a grabbable node, and neither holds nor wears it.
fn is_loose(state: &SessionState, id: NodeId) -> bool {
    let (node, held) = (state.scene.get(id), state.features.attachments().shown(id));
    node.is_some_and(|node| node.config().is_grabbable && node.is_claimed_by(state.connection.me()))
        && !state.proposals.may_transfer(id)
        && held.is_none_or(|held| !held.travels && !held.mount.needs_owner())
}
