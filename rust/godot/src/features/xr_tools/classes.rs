//! Recognizes the nodes of XR Tools, and whether its version has what is needed.

use godot::{
    classes::{Node, ProjectSettings, XrCamera3D},
    prelude::*,
};

use super::script;

/// What a node is to this extension.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum XrClass {
    Pickable,
    SnapZone,
    /// Moves with a handle: a lever, a door, a slider.
    Driven,
    /// A hand's pickup function.
    Pickup,
    /// Shows a hand, or the view of the player.
    Seen,
}

/// The classes of XR Tools, the first that fits counts, with what is used of each.
const CLASSES: [(&str, XrClass, &[&str], &[&str]); 6] = [
    (
        "XRToolsPickable",
        XrClass::Pickable,
        &["picked_up", "dropped"],
        &["get_picked_up_by", "is_picked_up", "drop"],
    ),
    (
        "XRToolsSnapZone",
        XrClass::SnapZone,
        &["has_picked_up"],
        &["pick_up_object", "drop_object"],
    ),
    (
        "XRToolsFunctionPickup",
        XrClass::Pickup,
        &["has_picked_up"],
        &["drop_object"],
    ),
    (DRIVEN, XrClass::Driven, &[], &[]),
    ("XRToolsHand", XrClass::Seen, &[], &[]),
    ("XRToolsCollisionHand", XrClass::Seen, &[], &[]),
];

pub(super) const DRIVEN: &str = "XRToolsInteractableHandleDriven";

/// What every node of XR Tools can be asked.
const IS_XR_CLASS: &str = "is_xr_class";

const NOT_THERE: &str = "Godot XR Tools is not in this project: there is nothing to share.";

impl XrClass {
    /// Most nodes of a scene are none of these, and have no script or one without `is_xr_class()`.
    ///
    /// # Errors
    /// What this version of XR Tools lacks.
    pub(super) fn of(node: &Gd<Node>) -> Result<Option<Self>, String> {
        if node.get_script().is_none() {
            let is_camera = node.clone().try_cast::<XrCamera3D>().is_ok();
            return Ok(is_camera.then_some(Self::Seen));
        }
        if !node.has_method(IS_XR_CLASS) {
            return Ok(None);
        }
        let mut classes = CLASSES.iter();
        let found = classes.find(|(name, ..)| is_xr_class(node, name));
        let Some((name, class, signals, methods)) = found else {
            return Ok(None);
        };
        let signal = signals.iter().find(|signal| !node.has_signal(**signal));
        let method = methods.iter().find(|method| !node.has_method(**method));
        match signal.or(method) {
            None => Ok(Some(*class)),
            Some(lacking) => Err(format!(
                "this version of XR Tools has no {name}.{lacking}, so this is not shared: use XR Tools 4.3 or newer"
            )),
        }
    }
}

/// Whether a node is of a class of XR Tools, or derived from it.
pub(super) fn is_xr_class(node: &Gd<Node>, name: &str) -> bool {
    node.has_method(IS_XR_CLASS) && script::call(node, IS_XR_CLASS, vslice![name]).booleanize()
}

/// The nearest node above that `is_wanted`.
pub(super) fn ancestor(node: &Gd<Node>, is_wanted: impl Fn(&Gd<Node>) -> bool) -> Option<Gd<Node>> {
    let mut above = node.get_parent();
    while let Some(node) = above.take_if(|node| !is_wanted(node)) {
        above = node.get_parent();
    }
    above
}

/// Whether a node moves with the player. Every player has one of these at the same path, but not at the same place.
pub(super) fn is_worn(node: &Gd<Node>) -> bool {
    ancestor(node, |above| above.is_class("XROrigin3D")).is_some()
}

/// What is wrong with the project, for the scene tree of the editor.
pub(crate) fn warning() -> Option<&'static str> {
    let classes = ProjectSettings::singleton().get_global_class_list();
    let name = "XRToolsPickable".to_variant();
    let is_there = classes
        .iter_shared()
        .any(|class| class.get("class") == Some(name.clone()));
    (!is_there).then_some(NOT_THERE)
}
