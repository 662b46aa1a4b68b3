//! Global positions in meters, in 3D and 2D scenes.

use godot::{classes::Node, prelude::*};

use super::{hierarchy, pose::GlobalPose, raw::NodeRef, rigid_body::meters};

/// Returns `None` if the node has no transform, is not in the tree or was freed.
pub(crate) fn position(node: &Gd<Node>) -> Option<[f32; 3]> {
    GlobalPose::of(node).map(|pose| match pose {
        GlobalPose::Spatial(transform) => transform.origin.to_array(),
        GlobalPose::Planar(transform) => meters(transform.origin),
    })
}

/// The position of the main viewport's current camera. A 3D camera takes precedence.
pub(crate) fn camera() -> Option<[f32; 3]> {
    let viewport = hierarchy::tree_root()?.get_viewport()?;
    if let Some(camera) = viewport.get_camera_3d() {
        return position(&camera.upcast());
    }
    // The bindings lack `Camera2D`. Its limits and smoothing are part of the canvas transform.
    // Unlike `Object::call`, the raw call does not allocate.
    let camera = NodeRef::new(&viewport.clone().upcast()).call(&"get_camera_2d".into(), &[])?;
    camera.booleanize().then(|| {
        let center = viewport.get_visible_rect().center();
        meters(viewport.get_canvas_transform().affine_inverse() * center)
    })
}
