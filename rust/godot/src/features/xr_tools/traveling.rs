//! Returns pickables to this player's holders in another level or room.

use godot::prelude::*;
use synced_physics::GripStatus;

use super::{XrTools, mirror, pickable::OwnHolder, pickables};
use crate::{
    scene::attachments::holders,
    state::{SessionHandle, Shared},
};

/// Gives the pickables that have arrived back to their holders.
pub(super) fn take_back(session: &SessionHandle, tools: &Shared<XrTools>) {
    let arrived: Vec<_> = session.with(|state| {
        tools.with(|tools| {
            tools.traveling().retain(|old| {
                state.travelers.journey(old.held).is_some()
                    || state.attachments.status(old.held, state.connection.me()) != GripStatus::Lost
            });
            tools
                .traveling()
                .iter()
                .filter_map(|old| Some((state.travelers.arrived(old.held)?, old.clone())))
                .collect()
        })
    });
    for (id, old) in arrived {
        let root = session.with(|state| holders::root(state, id));
        let Some((mut root, holder)) = root.zip(successor(tools, &old)) else {
            continue;
        };
        let now = OwnHolder::new(id, &root, holder.clone());
        root.set_global_position(holder.get_global_position());
        mirror::drop(session, tools, &root);
        mirror::pick_up(session, tools, &root, &holder);
        tools.with(|tools| tools.traveling().retain(|other| other.held != old.held));
        if pickables::picked_up(session, tools, &root) {
            session.with(|state| state.travelers.finish(old.held));
            tools.with(|tools| tools.traveling().push(now));
        }
    }
}

fn successor(tools: &Shared<XrTools>, old: &OwnHolder) -> Option<Gd<Node3D>> {
    if old.node.is_instance_valid() && old.node.is_inside_tree() {
        return Some(Gd::clone(&old.node));
    }
    tools.with(|tools| {
        tools
            .carriers()
            .filter_map(|carrier| carrier.node().clone().try_cast::<Node3D>().ok())
            .find(|node| node.is_inside_tree() && old.is_at(node))
    })
}
