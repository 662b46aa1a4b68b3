//! Shares the nodes of XR Tools as they enter the scene.

use godot::{
    classes::{Node, Node3D},
    prelude::*,
};

use super::{
    classes::{DRIVEN, XrClass, ancestor, is_worn, is_xr_class},
    pickable::Pickable,
    pickables,
    registry::SnapZone,
    script,
};
use crate::{
    classes::{node::SyncedNode, session::with_state, snap_zone::SyncedSnapZone},
    scene::{report, tree::self_and_ancestors},
};

/// The properties that say where a handle has moved a node.
const DRIVEN_PROPERTIES: [&str; 4] = [
    "hinge_position",
    "slider_position",
    "joystick_x_position",
    "joystick_y_position",
];
/// Properties that have a body's place. Any of them on the live lane will do.
const PLACE_PROPERTIES: [&str; 4] = [
    "transform",
    "global_transform",
    "position",
    "global_position",
];

/// Shares what is in the tree below a node. What enters later is shared by [`share`].
pub(crate) fn share_all(top: &Gd<Node>) {
    if !top.is_instance_valid() || !top.is_inside_tree() {
        return;
    }
    // First, since sharing a node adds others, which may run scripts.
    let children: Vec<_> = top.get_children().iter_shared().collect();
    share(top);
    children.iter().for_each(share_all);
}

/// Shares a node, if it is one of XR Tools that is not shared yet.
pub(crate) fn share(node: &Gd<Node>) {
    let class = match XrClass::of(node) {
        Ok(Some(class)) => class,
        Ok(None) => return,
        Err(fault) => {
            report::error(node, &fault);
            return;
        }
    };
    let Ok(spatial) = node.clone().try_cast::<Node3D>() else {
        return;
    };
    match class {
        XrClass::Seen => with_state(|state| state.xr_tools.hands.add(&spatial)),
        XrClass::Pickup => share_holder(node),
        XrClass::Pickable if !is_worn(node) => share_pickable(spatial),
        XrClass::SnapZone if !is_worn(node) => share_snap_zone(spatial),
        XrClass::SnapZone => share_holder(node),
        // Before its handle enters the tree: then no child could be added here.
        XrClass::Driven if !is_worn(node) => _ = synced_driven(node),
        XrClass::Pickable | XrClass::Driven => {}
    }
}

fn share_pickable(pickable: Gd<Node3D>) {
    let id = pickable.instance_id();
    if with_state(|state| state.xr_tools.pickables.contains_key(&id)) {
        return;
    }
    let node = pickable.clone().upcast::<Node>();
    let synced = match ancestor(&node, |above| is_xr_class(above, DRIVEN)) {
        Some(driven) => synced_driven(&driven),
        None => synced_node(&node, &PLACE_PROPERTIES[..1], &PLACE_PROPERTIES),
    };
    let synced = synced.filter(|synced| synced.is_instance_valid() && node.is_instance_valid());
    let Some(synced) = synced else { return };
    with_state(|state| {
        let pickable = Pickable::new(pickable.clone(), synced);
        state.xr_tools.pickables.insert(id, pickable);
    });
    connect(&node, "picked_up", |pickable| {
        pickables::picked_up(&pickable)
    });
    connect(&node, "dropped", |pickable| pickables::dropped(&pickable));
    if script::call(&node, "is_picked_up", &[]).booleanize() {
        pickables::picked_up(&pickable);
    }
}

/// Whether the node is a part of a spawned scene, so that players may despawn it like the other
/// parts.
fn is_in_spawned_scene(node: &Gd<Node>) -> bool {
    with_state(|state| {
        let mut ids = self_and_ancestors(node).map(|it| state.directory.id_of(it.instance_id()));
        ids.any(|id| id.is_some_and(|id| id.spawner().is_some()))
    })
}

/// The `SyncedNode` that shares what a handle moves.
fn synced_driven(driven: &Gd<Node>) -> Option<Gd<SyncedNode>> {
    let has = |name: &&str| !script::get(driven, name).is_nil();
    let there: Vec<_> = DRIVEN_PROPERTIES.into_iter().filter(has).collect();
    synced_node(driven, &there, &there)
}

/// The `SyncedNode` that shares a node by one of the `accepted` properties. If the game's author has given it none, it gets one for
/// those that are `wanted`.
fn synced_node(root: &Gd<Node>, wanted: &[&str], accepted: &[&str]) -> Option<Gd<SyncedNode>> {
    let children = root.get_children();
    let authored = children
        .iter_shared()
        .filter_map(|child| child.try_cast::<SyncedNode>().ok())
        .find(|synced| synced.bind().get_root().as_ref() == Some(root));
    let Some(authored) = authored else {
        let synced = SyncedNode::for_live(wanted, is_in_spawned_scene(root));
        return Some(add_to(root, &synced));
    };
    if accepted.is_empty() || authored.bind().streams_any(accepted) {
        return Some(authored);
    }
    let message = format!(
        "others do not see where this is, so XR Tools cannot share it: add \"{}\" to live_properties",
        wanted.join("\" and \"")
    );
    report::error(&authored, &message);
    None
}

fn share_snap_zone(zone: Gd<Node3D>) {
    let id = zone.instance_id();
    let node = zone.clone().upcast::<Node>();
    // XRToolsSnapPath makes zones while the game runs, one for each thing in it, with a name of the engine.
    let is_everywhere = !node.get_path().to_string().contains('@');
    let is_known = with_state(|state| state.xr_tools.snap_zone(id).is_some());
    if is_known || !is_everywhere {
        return;
    }
    let initial = script::get(&zone, "initial_object").try_to::<NodePath>();
    let initial = initial.ok().filter(|path| !path.is_empty());
    let initial = initial.and_then(|path| zone.try_get_node_as::<Node3D>(&path));
    let mut synced = SyncedSnapZone::new_alloc();
    synced.set_name("SyncedSnapZone");
    synced.bind_mut().announce(initial);
    synced.add_child(&SyncedNode::for_anyone("snapped"));
    let synced = add_to(&node, &synced);
    if !synced.is_instance_valid() {
        return;
    }
    with_state(|state| {
        state
            .xr_tools
            .snap_zones
            .push(SnapZone { zone: id, synced })
    });
    share_holder(&node);
}

/// Adds a child whose path is the same on every machine.
fn add_to<T: Inherits<Node>>(parent: &Gd<Node>, child: &Gd<T>) -> Gd<T> {
    parent
        .clone()
        .add_child_ex(child)
        .force_readable_name(true)
        .done();
    child.clone()
}

/// A hand or a snap zone. It may enter the tree more than once.
fn share_holder(holder: &Gd<Node>) {
    let id = holder.instance_id();
    if !with_state(|state| state.xr_tools.holders.insert(id)) {
        return;
    }
    let by = holder.clone();
    connect(holder, "has_picked_up", move |pickable| {
        if by.is_instance_valid() {
            pickables::check_hold(&by, &pickable);
        }
    });
    drop_when_freed(holder);
}

/// XR Tools itself leaves in the air what a freed hand or snap zone has held.
fn drop_when_freed(holder: &Gd<Node>) {
    let leaving = holder.clone();
    let callable = Callable::from_fn("tree_exiting", move |_: &[&Variant]| {
        let is_freed = |node: &Gd<Node>| node.is_queued_for_deletion();
        if is_freed(&leaving) || ancestor(&leaving, is_freed).is_some() {
            script::call(&leaving, "drop_object", &[]);
        }
    });
    holder.clone().connect("tree_exiting", &callable);
}

/// Calls `heard` with the node that a signal is about.
fn connect(node: &Gd<Node>, signal: &'static str, heard: impl Fn(Gd<Node3D>) + 'static) {
    let callable = Callable::from_fn(signal, move |arguments: &[&Variant]| {
        let about = arguments.first().and_then(|about| about.try_to().ok());
        about.into_iter().for_each(&heard);
    });
    node.clone().connect(signal, &callable);
}
