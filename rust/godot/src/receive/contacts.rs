//! Applies the reports of a body's contacts, and emits their signals in the order of the log.

use godot::prelude::*;
use synced_client::event::MethodCall;
use synced_physics::ReportedContact;
use synced_protocol::mutation::ParentRef;

use crate::{engine::hierarchy, scene::tree, state::SessionHandle};

pub(super) fn run(session: &SessionHandle, call: &MethodCall) {
    let Some(report) = session.with(|state| state.admit_contacts(call)) else {
        return;
    };
    for contact in &report.contacts {
        let accepted = session.with(|state| {
            let node = state.synced_node(call.node)?;
            let me = state.connection.me();
            let toucher = state.contacts().confirm(call, me, &report, contact)?;
            Some((node, i64::from(toucher.0).to_variant()))
        });
        let Some((node, toucher)) = accepted else {
            continue;
        };
        match contact {
            ReportedContact::Touch => node.emit("touch_confirmed", &[toucher]),
            ReportedContact::Hit(target) => {
                let collider = find(session, target.as_ref(), ["Node3D", "Node2D"]);
                node.emit("hit_confirmed", &[collider.to_variant(), toucher]);
            }
            ReportedContact::AreaEntry(target) => {
                let area = find(session, target.as_ref(), ["Area3D", "Area2D"]);
                node.emit("area_entry_confirmed", &[area.to_variant(), toucher]);
            }
        }
    }
}

fn find(
    session: &SessionHandle,
    target: Option<&ParentRef>,
    classes: [&str; 2],
) -> Option<Gd<Node>> {
    let node = session.with(|state| tree::resolve_parent(state, target?, &hierarchy::tree_root()?));
    node.filter(|node| classes.into_iter().any(|class| node.is_class(class)))
}
