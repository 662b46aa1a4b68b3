//! Frees the pickables that a game builds again in a new level, although the originals have
//! traveled.

use godot::prelude::*;
use synced_protocol::id::NodeId;

use super::{
    XrTools, mirror,
    pickable::{Pickable, Stage},
};
use crate::{
    features::holding::{
        state::HoldingState,
        travel::{
            leaving,
            travelers::{OwnHolder, Resumer},
        },
    },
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
    let journeys = session.with(|state| state.features.travelers().journeys());
    let traveling = journeys
        .iter()
        .filter_map(|journey| match &journey.resumer {
            Some(Resumer::Toolkit(holder)) => Some(holder),
            _ => None,
        });
    let is_original = |old: &&OwnHolder| Some(old.held) != id && old.kind == kind && old.is_at(by);
    let Some(old) = traveling
        .chain(tools.borrow().bringers())
        .find(is_original)
        .cloned()
    else {
        return false;
    };
    let original = old.held;
    let is_duplicate = session.with(|state| {
        if state.features.travelers().journey(original).is_none()
            && state.features.attachments().is_in_hand(original)
            && matches!(pickable.stage, Stage::New { .. })
            && let Some(journey) = leaving::plan(state, original, leaving::arrived())
        {
            state.features.travelers_mut().begin(original, journey);
            state
                .features
                .travelers_mut()
                .resume_with(original, Resumer::Toolkit(old));
        }
        state.features.travelers().journey(original).is_some()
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
