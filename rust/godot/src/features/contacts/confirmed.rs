//! Emits the signals of confirmed contacts, in the order of the log.

use godot::prelude::*;
use synced_physics::Arbiter;
use synced_protocol::contact::{ConfirmedContact, Witness};

use super::{signals, state::ContactState};
use crate::{
    features::{holding::attachments::sticking, physics::scene::PhysicsScene},
    state::SessionHandle,
};

/// Runs scripts.
pub(crate) fn run(session: &SessionHandle, confirmed: &ConfirmedContact) {
    let claim = &confirmed.contact.claim;
    let contact = session.with(|state| {
        let is_new = Arbiter::admit(&mut PhysicsScene::new(state), confirmed);
        let is_here = claim.sides().iter().any(|side| {
            let id = side.collider.anchor;
            state.synced_node(id).is_some() || state.features.arbiter().remembers(id)
        });
        if is_new {
            sticking::confirm(state, claim);
        }
        (is_new && is_here).then(|| signals::describe(state, claim, claim.sides()))
    });
    if let Some(contact) = contact {
        signals::forecast(
            session,
            &session.with(|state| state.features.arbiter().take_news()),
        );
        session.emit("contact_confirmed", vslice![contact]);
        let is_refereed = matches!(confirmed.contact.witness, Witness::Referee { .. });
        signals::announce(session, "contact_confirmed", claim, is_refereed);
    }
}
