//! Recognizes XR Tools nodes, and checks that the installed version has the required API.

use godot::{
    classes::{Node, ProjectSettings, XrCamera3D},
    prelude::*,
};

use super::script;

/// The role of an XR Tools node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum XrClass {
    Pickable,
    SnapZone,
    /// A node that is moved by a handle, such as a lever, a door or a slider.
    Driven,
    /// A hand's pickup function.
    Pickup,
    /// A node that represents the player's hand or view.
    Seen,
    PlayerBody,
    Button,
    /// A node that returns its pickable to a snap zone.
    ReturnTimer,
    /// A grab point or an area that gives hands a pose.
    Posing,
    Staging,
}

/// The XR Tools classes, each with the signals and methods that are required. The first match wins.
const CLASSES: [(&str, XrClass, &[&str], &[&str]); 11] = [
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
    (
        "XRToolsPlayerBody",
        XrClass::PlayerBody,
        &["player_teleported"],
        &[],
    ),
    (
        "XRToolsInteractableAreaButton",
        XrClass::Button,
        &["button_pressed", "button_released"],
        &["_on_button_entered", "_on_button_exited"],
    ),
    (
        "XRToolsReturnToSnapZone",
        XrClass::ReturnTimer,
        &[],
        &["_on_picked_up", "_on_dropped"],
    ),
    (
        "XRToolsStaging",
        XrClass::Staging,
        &["scene_exiting", "scene_visible"],
        &["load_scene"],
    ),
    ("XRToolsHandPoseArea", XrClass::Posing, &[], &[]),
    (DRIVEN, XrClass::Driven, &[], &[]),
    ("XRToolsHand", XrClass::Seen, &[], &[]),
    ("XRToolsCollisionHand", XrClass::Seen, &[], &[]),
];

pub(super) const DRIVEN: &str = "XRToolsInteractableHandleDriven";

/// The method by which XR Tools nodes name their class.
const IS_XR_CLASS: &str = "is_xr_class";

const NOT_INSTALLED: &str =
    "Godot XR Tools is not installed in this project, so this node has no effect.";

impl XrClass {
    /// Classifies a node. Most nodes yield `None`, because they have no script or no
    /// `is_xr_class()` method.
    ///
    /// # Errors
    /// Returns a message if the installed version of XR Tools lacks a required signal or method.
    pub(super) fn of(node: &Gd<Node>) -> Result<Option<Self>, String> {
        if node.get_script().is_none() {
            let is_camera = node.clone().try_cast::<XrCamera3D>().is_ok();
            return Ok(is_camera.then_some(Self::Seen));
        }
        if !node.has_method(IS_XR_CLASS) {
            // Grab points do not name their class.
            return Ok(node.has_method("_set_hand_pose").then_some(Self::Posing));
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
                "this version of XR Tools has no {name}.{lacking}, so this node is not synced. \
                 Use XR Tools 4.3 or newer"
            )),
        }
    }
}

/// Whether a node is an instance of an XR Tools class or of a subclass.
pub(super) fn is_xr_class(node: &Gd<Node>, name: &str) -> bool {
    node.has_method(IS_XR_CLASS) && script::call(node, IS_XR_CLASS, vslice![name]).booleanize()
}

/// The nearest ancestor that matches `is_wanted`.
pub(super) fn ancestor(node: &Gd<Node>, is_wanted: impl Fn(&Gd<Node>) -> bool) -> Option<Gd<Node>> {
    let mut above = node.get_parent();
    while let Some(node) = above.take_if(|node| !is_wanted(node)) {
        above = node.get_parent();
    }
    above
}

/// Whether a node moves with the player. Such a node has the same path for every player, but a
/// different position.
pub(super) fn is_worn(node: &Gd<Node>) -> bool {
    ancestor(node, |above| above.is_class("XROrigin3D")).is_some()
}

/// The editor's configuration warning if XR Tools is not installed.
pub(crate) fn warning() -> Option<&'static str> {
    let classes = ProjectSettings::singleton().get_global_class_list();
    let name = "XRToolsPickable".to_variant();
    let is_installed = classes
        .iter_shared()
        .any(|class| class.get("class") == Some(name.clone()));
    (!is_installed).then_some(NOT_INSTALLED)
}
