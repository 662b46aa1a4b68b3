//! Returns pickables to this player's holders in another level or room.

use godot::prelude::*;
use synced_protocol::id::NodeId;

use super::{XrTools, mirror, pickables};
use crate::{
    features::holding::{
        attachments::holders,
        state::HoldingState,
        travel::travelers::{OwnHolder, Resumer},
    },
    state::{SessionHandle, Shared},
};

/// Gives a pickable that has arrived back to its holder, once that exists.
pub(super) fn take_back(session: &SessionHandle, tools: &Shared<XrTools>, id: NodeId) {
    let found = session.with(
        |state| match &state.features.travelers().journey(id)?.resumer {
            Some(Resumer::Toolkit(old)) => holders::root(state, id).zip(successor(tools, old)),
            _ => None,
        },
    );
    let Some((mut root, holder)) = found else {
        return;
    };
    let now = OwnHolder::new(id, &root, holder.clone());
    root.set_global_position(holder.get_global_position());
    mirror::drop(session, tools, &root);
    mirror::pick_up(session, tools, &root, &holder);
    if pickables::picked_up(session, tools, &root) {
        session.with(|state| state.features.travelers_mut().finish(id));
        tools.with(|tools| tools.set_brought_by(root.instance_id_unchecked(), Some(now)));
    }
}

fn successor(tools: &Shared<XrTools>, old: &OwnHolder) -> Option<Gd<Node3D>> {
    if old.node.is_instance_valid() && old.node.is_inside_tree() {
        return Some(Gd::clone(&old.node));
    }
    tools.with(|tools| {
        tools
            .local_holders()
            .filter_map(|holder| holder.node().clone().try_cast::<Node3D>().ok())
            .find(|node| node.is_inside_tree() && old.is_at(node))
    })
}
