//! Applies the session's snap zone contents to the scene.

use godot::{
    classes::{Node, Node3D},
    prelude::*,
};

use super::{companions::Companion, pickables, registry::XrTools, script};
use crate::{
    features::held::Attached,
    state::{SessionHandle, Shared},
};

/// Makes a zone hold `wanted`, as if a hand had put it there or taken the previous object out.
pub(crate) fn seat(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    zone: &Gd<Node>,
    wanted: Option<Gd<Node3D>>,
) {
    // The session's content overrides the scene's initial object.
    script::set(zone, "initial_object", &NodePath::default().to_variant());
    let held = script::get(zone, "picked_up_object").try_to::<Gd<Node3D>>();
    let held = held.ok();
    let id = |node: &Gd<Node3D>| node.instance_id_unchecked();
    if held.as_ref().map(id) == wanted.as_ref().map(id) {
        return;
    }
    if let Some(held) = held {
        // Block the pickable's signals: this is not a local drop, so no snap zone may react by
        // taking the object.
        pickables::quietly(session, tools, &held, || {
            _ = script::call(zone, "drop_object", &[])
        });
    }
    // Any player can name any node.
    let fits = |it: &Gd<Node3D>| {
        it.is_instance_valid()
            && zone.is_instance_valid()
            && it.has_method("get_picked_up_by")
            && !it.is_ancestor_of(zone)
    };
    let Some(pickable) = wanted.filter(fits) else {
        return;
    };
    if script::call(&pickable, "is_picked_up", &[]).booleanize() {
        pickables::quietly(session, tools, &pickable, || {
            _ = script::call(&pickable, "drop", &[])
        });
    }
    // The pickable is locked locally while another player owns it.
    let is_enabled = script::get(&pickable, "enabled");
    script::set(&pickable, "enabled", &true.to_variant());
    if pickable.is_instance_valid() {
        script::call(zone, "pick_up_object", vslice![pickable]);
    }
    script::set(&pickable, "enabled", &is_enabled);
    if session.with(|state| state.connection.is_joined()) && !tools.borrow().was_joined() {
        silence(zone);
    }
}

/// Stops the snap sound for objects that were in the zone before this player joined.
fn silence(zone: &Gd<Node>) {
    let zone = Some(zone).filter(|zone| zone.is_instance_valid());
    let zone = zone.map(|zone| snap_path_of(zone).unwrap_or_else(|| zone.clone()));
    if let Some(sound) = zone.and_then(|zone| zone.get_node_or_null("AudioStreamPlayer3D")) {
        script::call(&sound, "stop", &[]);
    }
}

/// The shared `XRToolsSnapPath` that has created a zone for one object.
pub(super) fn snap_path_of(zone: &Gd<Node>) -> Option<Gd<Node>> {
    let path = zone.get_parent().filter(|it| it.is_class("Path3D"))?;
    path.get_parent()
        .filter(|_| Companion::SNAP_PATH.is_below(&path))
}

/// How a pickable is attached to the snap zone that holds it.
pub(super) fn attached(pickable: &Gd<Node3D>) -> Option<Attached> {
    let link: Gd<Node3D> = script::get(pickable, "_grab_driver").try_to().ok()?;
    let grab: Gd<RefCounted> = script::get(&link, "primary").try_to().ok()?;
    let socket: Gd<Node3D> = script::get(&grab, "by").try_to().ok()?;
    let grip: Transform3D = script::get(&grab, "transform").try_to().ok()?;
    socket.has_method("has_snapped_object").then(|| Attached {
        object: pickable.clone(),
        socket,
        offset: grip.affine_inverse(),
        link,
    })
}
