//! Sets up synchronization for XR Tools nodes as they enter the scene.

use godot::{
    classes::Engine,
    classes::{Node, Node3D},
    prelude::*,
};

use super::{
    classes::{DRIVEN, XrClass, ancestor, is_worn, is_xr_class},
    companions::{Companion, is_everywhere},
    handles::XrToolsClass,
    local_holder::LocalHolder,
    mirror,
    pickable::{Pickable, Stage},
    pickables,
    registry::XrTools,
    script,
};
use crate::{
    engine::hierarchy::self_and_ancestors,
    features::holding::travel::leaving,
    scene::report,
    state::{NodeHandle, SessionHandle, Shared},
};

/// The group in which the addon's `hand_model.gd` looks for poses.
const POSE_GROUP: &str = "_synced_hand_poses";
/// The properties that hold the position of a handle-driven node.
const DRIVEN_PROPERTIES: [&str; 4] = [
    "hinge_position",
    "slider_position",
    "joystick_x_position",
    "joystick_y_position",
];
/// The properties that include a body's position. One of them must be live.
const POSE_PROPERTIES: [&str; 4] = [
    "transform",
    "global_transform",
    "position",
    "global_position",
];

/// Sets up synchronization for a node and its current descendants. [`share`] handles nodes that are
/// added later.
pub(crate) fn share_all(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    owner: &dyn XrToolsClass,
    top: &Gd<Node>,
) {
    if !top.is_instance_valid() || !top.is_inside_tree() {
        return;
    }
    // List the children first, because `share` adds nodes, which may run scripts.
    let children: Vec<_> = top.get_children().iter_shared().collect();
    share(session, tools, owner, top);
    for child in &children {
        share_all(session, tools, owner, child);
    }
}

/// Whether [`share`] has anything to do for a node. Most nodes are not XR Tools nodes.
pub(crate) fn is_shareable(node: &Gd<Node>) -> bool {
    !matches!(XrClass::of(node), Ok(None))
}

/// Sets up synchronization for an XR Tools node. Does nothing for other nodes, or if it is already
/// set up.
pub(crate) fn share(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    owner: &dyn XrToolsClass,
    node: &Gd<Node>,
) {
    let class = match XrClass::of(node) {
        Ok(Some(class)) => class,
        Ok(None) => return,
        Err(fault) => {
            report::error(node, &fault);
            return;
        }
    };
    if class == XrClass::ReturnTimer {
        return Companion::RETURN_TIMER.add_to(node);
    }
    let Ok(spatial) = node.clone().try_cast::<Node3D>() else {
        return;
    };
    match class {
        XrClass::Seen => tools.with(|tools| tools.add_hand(&spatial)),
        XrClass::PlayerBody => share_player_body(tools, node),
        XrClass::Pickup => share_holder(session, tools, node),
        XrClass::Pickable if !is_worn(node) => share_pickable(session, tools, owner, spatial),

        XrClass::SnapZone => share_holder(session, tools, node),
        // Add the `SyncedNode` now. Once the handle is entering the tree, no child can be added to
        // this node.
        XrClass::Driven if !is_worn(node) => {
            if synced_driven(session, owner, node).is_some() && is_everywhere(session, node) {
                Companion::DRIVEN.add_to(node);
            }
        }
        XrClass::Button if is_everywhere(session, node) => Companion::BUTTON.add_to(node),
        XrClass::Posing => _ = script::call(node, "add_to_group", vslice![POSE_GROUP]),
        XrClass::Staging => Companion::STAGING.add_deferred(node.clone()),
        XrClass::Pickable | XrClass::Driven | XrClass::Button | XrClass::ReturnTimer => {}
    }
}

fn share_player_body(tools: &Shared<XrTools>, body: &Gd<Node>) {
    if !tools.with(|tools| tools.add_connected(body.instance_id())) {
        return;
    }
    let (tools, teleported) = (tools.clone(), body.clone());
    let callable = Callable::from_fn("player_teleported", move |_: &[&Variant]| {
        if let Ok(origin) = script::get(&teleported, "origin_node").try_to::<Gd<Node>>() {
            tools.with(|tools| tools.set_teleported(origin.instance_id()));
        }
    });
    body.clone().connect("player_teleported", &callable);
}

fn share_pickable(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    owner: &dyn XrToolsClass,
    pickable: Gd<Node3D>,
) {
    let id = pickable.instance_id();
    if tools.borrow().pickable(id).is_some() {
        return;
    }
    let node = pickable.clone().upcast::<Node>();
    let driven = ancestor(&node, |above| is_xr_class(above, DRIVEN));
    let is_handle = driven.is_some();
    let synced = match driven {
        Some(driven) => synced_driven(session, owner, &driven),
        None => synced_node(
            session,
            owner,
            &node,
            &POSE_PROPERTIES[..1],
            &POSE_PROPERTIES,
        ),
    };
    let synced = synced.filter(|synced| synced.is_instance_valid() && node.is_instance_valid());
    let Some(synced) = synced else { return };
    let stage = Stage::New {
        frame: Engine::singleton().get_process_frames(),
        is_created: false,
    };
    tools.with(|tools| {
        tools.add_pickable(
            id,
            Pickable {
                node: pickable.clone().into(),
                synced: synced.into(),
                is_handle,
                stage,
                initial_zone: None,
                brought_by: None,
            },
        )
    });
    for (signal, is_pressed) in [("action_pressed", true), ("action_released", false)] {
        if node.has_signal(signal) {
            connect(
                session,
                tools,
                &node,
                signal,
                move |session, tools, node| pickables::acted(session, tools, node, is_pressed),
            );
        }
    }
    drop_when_unloaded(session, tools, &pickable);
    connect(
        session,
        tools,
        &node,
        "picked_up",
        |session, tools, node| {
            pickables::picked_up(session, tools, node);
        },
    );
    connect(session, tools, &node, "dropped", pickables::dropped);
    if script::call(&node, "is_picked_up", &[]).booleanize() {
        pickables::picked_up(session, tools, &pickable);
    }
}

/// Whether the node is part of a spawned scene, so that players may despawn it like the other
/// parts.
fn is_in_spawned_scene(session: &SessionHandle, node: &Gd<Node>) -> bool {
    session.with(|state| {
        let mut ids =
            self_and_ancestors(node).map(|ancestor| state.directory.id_of(ancestor.instance_id()));
        ids.any(|id| id.is_some_and(|id| id.spawner().is_some()))
    })
}

/// The `SyncedNode` for a handle-driven node.
fn synced_driven(
    session: &SessionHandle,
    owner: &dyn XrToolsClass,
    driven: &Gd<Node>,
) -> Option<NodeHandle> {
    let has = |name: &&str| !script::get(driven, name).is_nil();
    let present: Vec<_> = DRIVEN_PROPERTIES.into_iter().filter(has).collect();
    synced_node(session, owner, driven, &present, &present)
}

/// Finds the node's `SyncedNode`, which must stream one of the `accepted` properties. If the node
/// has none, adds one that streams the `wanted` properties.
fn synced_node(
    session: &SessionHandle,
    owner: &dyn XrToolsClass,
    root: &Gd<Node>,
    wanted: &[&str],
    accepted: &[&str],
) -> Option<NodeHandle> {
    let children = root.get_children();
    let authored = children
        .iter_shared()
        .filter_map(|child| session.as_node(&child))
        .find(|synced| synced.class().get_root().as_ref() == Some(root));
    let Some(authored) = authored else {
        let synced = owner.new_live_node(
            wanted,
            root.has_method("get_picked_up_by") || is_in_spawned_scene(session, root),
        );
        add_to(root, &synced);
        return Some(synced);
    };
    if accepted.is_empty() || authored.class().config().streams_any(accepted) {
        return Some(authored);
    }
    let message = format!(
        "the pose of this XR Tools node is not replicated: add \"{}\" to live_properties",
        wanted.join("\" and \"")
    );
    report::error(&authored, &message);
    None
}

/// Adds a child whose path is the same on every machine.
fn add_to(parent: &Gd<Node>, child: &Gd<Node>) {
    parent
        .clone()
        .add_child_ex(child)
        .force_readable_name(true)
        .done();
}

/// Connects the signals of a hand or a snap zone, which may enter the tree more than once.
fn share_holder(session: &SessionHandle, tools: &Shared<XrTools>, holder: &Gd<Node>) {
    let id = holder.instance_id();
    if !tools.with(|tools| tools.add_connected(id)) {
        return;
    }
    if is_worn(holder) {
        tools.with(|tools| tools.add_local_holder(LocalHolder::new(holder.clone())));
    }
    let by = holder.clone();
    connect(
        session,
        tools,
        holder,
        "has_picked_up",
        move |_, _, pickable| pickables::check_hold(&by, pickable),
    );
    drop_when_freed(session, tools, holder);
}

/// Makes a hand or snap zone drop its object when it is freed. XR Tools would leave the object in
/// the air.
fn drop_when_freed(session: &SessionHandle, tools: &Shared<XrTools>, holder: &Gd<Node>) {
    let (session, tools, leaving) = (session.clone(), tools.clone(), holder.clone());
    let callable = Callable::from_fn("tree_exiting", move |_: &[&Variant]| {
        let is_freed = |node: &Gd<Node>| node.is_queued_for_deletion();
        if !self_and_ancestors(&leaving).any(|above| is_freed(&above)) {
            return;
        }
        let content = script::get(&leaving, "picked_up_object").try_to::<Gd<Node3D>>();
        // The pickable may only be traveling, so the next pass decides on its attachment.
        if let Ok(content) = content {
            if tools.borrow().pickable(content.instance_id()).is_some() {
                mirror::drop(&session, &tools, &content);
            } else {
                script::call(&leaving, "drop_object", &[]);
            }
        }
    });
    holder.clone().connect("tree_exiting", &callable);
}

/// Resets a pickable that travels, because its driver is freed with its level. The game's handlers
/// do not expect a signal outside the tree.
fn drop_when_unloaded(session: &SessionHandle, tools: &Shared<XrTools>, pickable: &Gd<Node3D>) {
    let (session, tools, mut node) = (session.clone(), tools.clone(), pickable.clone());
    let callable = Callable::from_fn("tree_exited", move |_: &[&Variant]| {
        if node
            .get_parent()
            .is_none_or(|parent| !parent.is_inside_tree())
            && session.with(|state| leaving::may_travel(state, &node.clone().upcast()))
        {
            node.set_block_signals(true);
            mirror::drop(&session, &tools, &node);
            node.is_instance_valid()
                .then(|| node.set_block_signals(false));
        }
    });
    pickable.clone().connect("tree_exited", &callable);
}

/// Connects a signal to `handler`, which receives the node that the signal refers to.
fn connect(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    node: &Gd<Node>,
    signal: &'static str,
    handler: impl Fn(&SessionHandle, &Shared<XrTools>, &Gd<Node3D>) + 'static,
) {
    let (session, tools) = (session.clone(), tools.clone());
    let callable = Callable::from_fn(signal, move |arguments: &[&Variant]| {
        let about = arguments.first().and_then(|about| about.try_to().ok());
        if let Some(about) = about {
            handler(&session, &tools, &about);
        }
    });
    node.clone().connect(signal, &callable);
}
