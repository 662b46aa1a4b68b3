//! Where nodes and the local player are in shared space, in meters, in 3D and 2D scenes.

use std::{
    cell::{Cell, RefCell},
    mem::ManuallyDrop,
};

use godot::{
    classes::{Camera3D, Engine, Node, Viewport, XrCamera3D, XrOrigin3D, XrServer},
    prelude::*,
};

use super::{hierarchy, math::meters, pose::GlobalPose, raw::NodeRef, space::root};

/// The group in which the engine keeps the viewports of the tree.
const VIEWPORTS: &str = "_viewports";

thread_local! {
    /// Never dropped, because the thread outlasts the engine.
    static RIG: RefCell<ManuallyDrop<Option<Rig>>> =
        const { RefCell::new(ManuallyDrop::new(None)) };
    /// The last camera that [`is_xr`] has examined, and the result.
    static EXAMINED: Cell<Option<(InstanceId, bool)>> = const { Cell::new(None) };
}

/// The named node, cast only once. Several passes look for the head in each frame.
struct Rig {
    node: Gd<Node>,
    is_origin: bool,
    camera: Option<Gd<Camera3D>>,
}

/// Returns `None` if the node has no transform, is not in the tree or was freed.
pub(crate) fn position(node: &Gd<Node>) -> Option<[f32; 3]> {
    Some(GlobalPose::of(node)?.shared_position().into())
}

/// Names the player's camera or `XROrigin3D`, or else a node in the player's viewport.
pub(crate) fn set_rig(node: &Gd<Node>) {
    RIG.with_borrow_mut(|rig| {
        if rig.as_ref().map(|rig| rig.node.instance_id_unchecked()) != Some(node.instance_id()) {
            **rig = Some(Rig {
                node: node.clone(),
                is_origin: node.clone().try_cast::<XrOrigin3D>().is_ok(),
                camera: node.clone().try_cast().ok(),
            });
        }
    });
}

/// The camera through which the player sees: the named one, that of a headset, or the current one.
/// `near` is a node of the player, whose viewport is tried last.
pub(crate) fn head(near: Option<&Gd<Node>>) -> Option<Gd<Camera3D>> {
    with_rig(Rig::camera).or_else(|| {
        let mut viewports = viewports().chain(near.and_then(|node| node.get_viewport()));
        match viewports.find_map(|viewport| viewport.get_camera_3d()) {
            Some(camera) if is_xr(&camera) => Some(camera),
            current => headset().or(current),
        }
    })
}

/// The position of the [`head`], or else the center of the current 2D camera.
pub(crate) fn player() -> Option<[f32; 3]> {
    if let Some(head) = head(None) {
        return position(&head.upcast());
    }
    // The bindings lack `Camera2D`. Its limits and smoothing are part of the canvas transform.
    // Unlike `Object::call`, the raw call does not allocate.
    let viewport = viewports().find(|viewport| {
        let camera = NodeRef::new(&viewport.clone().upcast()).call(&"get_camera_2d".into(), &[]);
        camera.is_some_and(|camera| camera.booleanize())
    })?;
    let center = viewport.get_visible_rect().center();
    let global = meters(viewport.get_canvas_transform().affine_inverse() * center);
    Some(root::pose().planar.inverse().point(global.into()).into())
}

fn rig() -> Option<Gd<Node>> {
    with_rig(|rig| Some(rig.node.clone()))
}

fn with_rig<T>(read: impl FnOnce(&Rig) -> Option<T>) -> Option<T> {
    RIG.with_borrow(|rig| {
        let rig = rig.as_ref();
        read(rig.filter(|rig| rig.node.is_instance_valid() && rig.node.is_inside_tree())?)
    })
}

/// The viewports that may show the game to the player, the most likely one first.
fn viewports() -> impl Iterator<Item = Gd<Viewport>> {
    let sources = [rig, root::node, hierarchy::tree_root];
    let mut last = None;
    sources
        .into_iter()
        .filter_map(|node| node()?.get_viewport())
        .filter(move |viewport| {
            last.replace(viewport.instance_id()) != Some(viewport.instance_id())
        })
}

impl Rig {
    fn camera(&self) -> Option<Gd<Camera3D>> {
        if !self.is_origin {
            return self.camera.clone();
        }
        (0..self.node.get_child_count())
            .filter_map(|index| self.node.get_child(index)?.try_cast().ok())
            .find(|camera| is_xr(camera) && camera.is_inside_tree())
    }
}

/// The camera of a headset that renders to another viewport than the window.
fn headset() -> Option<Gd<Camera3D>> {
    let (tree, group) = (hierarchy::scene_tree()?, StringName::from(VIEWPORTS));
    // The engine may have been built without XR.
    if tree.get_node_count_in_group(&group) < 2 || !Engine::singleton().has_singleton("XRServer") {
        return None;
    }
    XrServer::singleton().get_tracker("head")?;
    tree.get_nodes_in_group(&group)
        .iter_shared()
        .filter_map(|node| node.try_cast::<Viewport>().ok()?.get_camera_3d())
        .find(is_xr)
}

fn is_xr(camera: &Gd<Camera3D>) -> bool {
    let id = camera.instance_id_unchecked();
    let known = EXAMINED.get().filter(|(examined, _)| *examined == id);
    let (_, is_xr) = known.unwrap_or_else(|| (id, camera.clone().try_cast::<XrCamera3D>().is_ok()));
    EXAMINED.set(Some((id, is_xr)));
    is_xr
}
