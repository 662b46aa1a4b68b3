//! Emits the signals of confirmed contacts, in the order of the log.

use godot::prelude::*;
use synced_physics::Arbiter;
use synced_protocol::contact::{ConfirmedContact, Witness};

use crate::{
    scene::{attachments::sticking, contacts, physics::PhysicsScene},
    state::SessionHandle,
};

/// Runs scripts.
pub(super) fn run(session: &SessionHandle, confirmed: &ConfirmedContact) {
    let claim = &confirmed.contact.claim;
    let contact = session.with(|state| {
        let is_new = Arbiter::admit(&mut PhysicsScene::new(state), confirmed);
        let is_here = claim.sides().iter().any(|side| {
            let id = side.collider.anchor;
            state.synced_node(id).is_some() || state.arbiter().remembers(id)
        });
        if is_new {
            sticking::confirm(state, claim);
        }
        (is_new && is_here).then(|| contacts::describe(state, claim, claim.sides()))
    });
    if let Some(contact) = contact {
        contacts::forecast(session, &session.with(|state| state.arbiter().take_news()));
        session.emit("contact_confirmed", vslice![contact]);
        let is_refereed = matches!(confirmed.contact.witness, Witness::Referee { .. });
        contacts::announce(session, "contact_confirmed", claim, is_refereed);
    }
}
