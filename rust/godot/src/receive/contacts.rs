//! Applies the reports of a body's contacts, and emits their signals in the order of the log.

use godot::prelude::*;
use synced_client::event::MethodCall;
use synced_protocol::{id::PlayerId, mutation::ParentRef};

use crate::{
    engine::hierarchy,
    scene::tree,
    state::{Contact, ContactReport, SessionHandle, SessionState},
};

/// The number of players who tell others the last toucher. One of them may be the one who asks.
const WITNESSES: usize = 2;

pub(super) fn run(session: &SessionHandle, call: &MethodCall) {
    let Some(report) = session.with(|state| admit(state, call)) else {
        return;
    };
    let has_touch = report.contacts.contains(&Contact::Touch);
    for contact in &report.contacts {
        let accepted = session.with(|state| {
            let node = state.synced_node(call.node)?;
            let record = state.contacts.entry_in_commit(call.node);
            let is_handover = has_touch && record.confirmed.last_toucher() != call.caller;
            if !record.confirmed.accept(call.caller, report.seen, contact) {
                return None;
            }
            if call.caller != state.connection.me() {
                if is_handover {
                    record.local.hand_over(call.caller);
                } else {
                    record.local.confirm(contact);
                }
            }
            Some((
                node,
                i64::from(record.confirmed.last_toucher().0).to_variant(),
            ))
        });
        let Some((node, toucher)) = accepted else {
            continue;
        };
        match contact {
            Contact::Touch => node.emit("touch_confirmed", &[toucher]),
            Contact::Hit(target) => {
                let collider = find(session, target.as_ref(), ["Node3D", "Node2D"]);
                node.emit("hit_confirmed", &[collider.to_variant(), toucher]);
            }
            Contact::AreaEntry(target) => {
                let area = find(session, target.as_ref(), ["Area3D", "Area2D"]);
                node.emit("area_entry_confirmed", &[area.to_variant(), toucher]);
            }
        }
    }
}

/// Returns the report if its sender moves the body at this position of the log. A refusal is
/// silent, because an honest player can lose the body while its report is under way.
fn admit(state: &mut SessionState, call: &MethodCall) -> Option<ContactReport> {
    state
        .scene
        .get(call.node)
        .filter(|it| it.config().confirms_contacts)?;
    let node = state.replicated.get(call.node)?;
    let mover = match node.owner() {
        PlayerId::SERVER => node.simulator().player,
        owner => owner,
    };
    let is_witness = |player| {
        player == mover
            || state
                .roster
                .simulators()
                .take(WITNESSES)
                .any(|it| it == player)
    };
    if call.arguments.is_empty() && is_witness(state.connection.me()) {
        state.contacts.add_question(call.node);
    }
    let report = ContactReport::parse(&call.arguments).filter(|_| is_witness(call.caller))?;
    state
        .contacts
        .entry(call.node)
        .confirmed
        .learn(report.last_toucher);
    (call.caller == mover).then_some(report)
}

fn find(
    session: &SessionHandle,
    target: Option<&ParentRef>,
    classes: [&str; 2],
) -> Option<Gd<Node>> {
    let node = session.with(|state| tree::resolve_parent(state, target?, &hierarchy::tree_root()?));
    node.filter(|node| classes.into_iter().any(|class| node.is_class(class)))
}
