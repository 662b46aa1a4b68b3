//! Frees the pickables that a game builds again in a new level, although the originals have
//! traveled.

use godot::prelude::*;
use synced_protocol::id::NodeId;

use super::{
    XrTools, mirror,
    pickable::{OwnHolder, Pickable, Stage},
};
use crate::{
    scene::travel,
    state::{SessionHandle, Shared},
};

/// Returns whether the game has built a pickable again for a holder that has brought its own, as
/// single-player games do. The holder then gets the original back.
pub(super) fn refuse(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    pickable: &Pickable,
    by: &Gd<Node3D>,
) -> bool {
    let id = pickable.id();
    if pickable.node.get_owner().is_some() || !id.is_none_or(NodeId::is_derived) {
        return false;
    }
    let kind = OwnHolder::new(NodeId::ROOT, &pickable.node, by.clone()).kind;
    let is_original = |old: &&OwnHolder| Some(old.held) != id && old.kind == kind && old.is_at(by);
    let Some(original) = tools.with(|tools| Some(tools.traveling().iter().find(is_original)?.held))
    else {
        return false;
    };
    let is_duplicate = session.with(|state| {
        if state.travelers.journey(original).is_none()
            && matches!(pickable.stage, Stage::New { .. })
            && let Some(journey) = travel::plan(state, original, travel::arrived())
        {
            state.travelers.begin(original, journey);
        }
        state.travelers.journey(original).is_some()
            && !state.roots.has_home(&Gd::clone(&pickable.node).upcast())
    });
    if is_duplicate {
        tools.with(|tools| tools.set_stage(&pickable.node, Stage::Duplicate));
    }
    is_duplicate
}

pub(super) fn free(session: &SessionHandle, tools: &Shared<XrTools>, pickable: &Pickable) {
    if pickable.node.is_instance_valid() {
        Gd::clone(&pickable.node).queue_free();
        mirror::drop(session, tools, &pickable.node);
    }
}
