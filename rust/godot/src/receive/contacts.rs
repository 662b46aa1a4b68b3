//! Applies the reports and verdicts of contacts, and emits their signals in the order of the log.

use godot::prelude::*;
use synced_client::event::MethodCall;
use synced_physics::{Arbiter, ReportedContact};
use synced_protocol::{
    contact::{ColliderKind, Sighting, Verdict},
    id::PlayerId,
};

use crate::{
    engine::driven_body::object_id,
    scene::{contacts, physics::PhysicsScene},
    state::{SessionHandle, SessionState},
};

/// Handles the report of a body's mover.
pub(super) fn run(session: &SessionHandle, call: &MethodCall) {
    let Some(report) = session.with(|state| state.admit_contacts(call)) else {
        return;
    };
    for contact in &report.contacts {
        let accepted = session.with(|state| {
            let (node, me) = (state.synced_node(call.node)?, state.connection.me());
            let toucher = state.contacts().confirm(call, me, &report, contact)?;
            let target = match contact {
                ReportedContact::Hit(Some(name)) | ReportedContact::AreaEntry(Some(name)) => {
                    contacts::find(state, name)
                }
                _ => None,
            };
            let is_forged = target
                .as_ref()
                .is_some_and(|target| state.arbiter().protects(object_id(target), call.caller));
            (!is_forged).then(|| (node, target, i64::from(toucher.0)))
        });
        let Some((node, target, toucher)) = accepted else {
            continue;
        };
        match contact {
            ReportedContact::Touch => node.emit("touch_confirmed", vslice![toucher]),
            ReportedContact::Hit(_) => node.emit("hit_confirmed", vslice![target, toucher]),
            ReportedContact::AreaEntry(_) => node.emit(
                "area_entry_confirmed",
                vslice![target.filter(is_area), toucher],
            ),
        }
    }
}

/// Handles a referee's verdict.
pub(super) fn apply_verdict(session: &SessionHandle, call: &MethodCall) {
    let Some(Verdict {
        claim,
        is_repetition,
    }) = session.with(|state| Arbiter::admit(&mut PhysicsScene::new(state), call))
    else {
        return;
    };
    if !is_repetition {
        contacts::announce(session, "contact_confirmed", &claim);
    }
    for (own, other) in [
        (&claim.striker, &claim.target),
        (&claim.target, &claim.striker),
    ] {
        let id = own.collider.anchor;
        let due = session.with(|state| {
            Some((
                state.synced_node(id)?,
                signal_of_body(state, own, other)?,
                state.last_toucher(id).unwrap_or_default(),
            ))
        });
        if let Some((node, (signal, collider), toucher)) = due {
            node.emit(signal, vslice![collider, i64::from(toucher.0)]);
        }
    }
}

/// Returns the signal that a body emits for any other collider too, with its first argument.
fn signal_of_body(
    state: &SessionState,
    own: &Sighting,
    other: &Sighting,
) -> Option<(&'static str, Option<Gd<Node>>)> {
    let id = own.collider.anchor;
    state.scene.get(id).filter(|node| {
        node.body().is_some()
            && node.config().confirms_contacts
            && own.collider.path.is_empty()
            && other.kind != ColliderKind::Ray
    })?;
    let collider = contacts::collider(state, other);
    if collider.as_ref().is_some_and(is_area) {
        return Some(("area_entry_confirmed", collider));
    }
    // A player's collider takes a body over unless its thrower still owns it, and that is a touch.
    let is_touch = own.kind == ColliderKind::Free
        && other.kind != ColliderKind::Free
        && other.player != PlayerId::SERVER
        && state.replicated.get(id)?.owner() != own.player;
    (!is_touch).then_some(("hit_confirmed", collider))
}

fn is_area(node: &Gd<Node>) -> bool {
    node.is_class("Area3D") || node.is_class("Area2D")
}
