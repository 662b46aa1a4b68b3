//! Applies the session's snap zone contents to the scene.

use godot::{
    classes::{Node, Node3D},
    prelude::*,
};

use super::{pickables, registry::XrTools, script};
use crate::state::{SessionHandle, Shared};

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
    let Some(pickable) = wanted else { return };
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
    if let Some(sound) = zone.and_then(|zone| zone.get_node_or_null("AudioStreamPlayer3D")) {
        script::call(&sound, "stop", &[]);
    }
}
