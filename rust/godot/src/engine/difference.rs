//! Tells a script's write from rounding and from an animation.

use godot::prelude::*;

use super::{hierarchy::self_and_ancestors, property_path::PropertyPath};

/// The numbers of a value, padded with zeros. `None` if it does not consist of numbers.
pub(crate) fn components(value: &Variant) -> Option<[f32; 12]> {
    let padded =
        |numbers: &[f32]| std::array::from_fn(|index| numbers.get(index).copied().unwrap_or(0.0));
    Some(match value.get_type() {
        VariantType::INT => padded(&[value.to::<i64>() as f32]),
        VariantType::FLOAT => padded(&[value.to::<f64>() as f32]),
        VariantType::VECTOR2 => padded(&value.to::<Vector2>().to_array()),
        VariantType::VECTOR3 => padded(&value.to::<Vector3>().to_array()),
        VariantType::COLOR => {
            let Color { r, g, b, a } = value.to();
            padded(&[r, g, b, a])
        }
        VariantType::TRANSFORM2D => {
            let Transform2D { a, b, origin } = value.to();
            padded(
                [a, b, origin]
                    .map(|column| column.to_array())
                    .as_flattened(),
            )
        }
        VariantType::TRANSFORM3D => {
            let Transform3D { basis, origin } = value.to();
            let [x, y, z] = basis.rows;
            padded([x, y, z, origin].map(|row| row.to_array()).as_flattened())
        }
        _ => return None,
    })
}

/// Whether two values differ by more than rounding. `false` for the types where that is unknown.
pub(crate) fn is_clear(one: &Variant, other: &Variant) -> bool {
    match components(one).zip(components(other)) {
        Some((one, other)) => std::iter::zip(one, other)
            .any(|(one, other)| (one - other).abs() > 0.01 + 1e-5 * one.abs()),
        None => matches!(one.get_type(), VariantType::BOOL | VariantType::STRING) && one != other,
    }
}

/// Whether an animation in or around `root` has a track for the node of a property. This is slow.
pub(crate) fn is_animated(root: &Gd<Node>, path: &str) -> bool {
    let path = PropertyPath::parse(path);
    let Some(node) = root.get_node_or_null(path.node()) else {
        return false;
    };
    self_and_ancestors(root).any(|above| {
        let mixers = above
            .find_children_ex("")
            .type_("AnimationMixer")
            .recursive(above == *root)
            .owned(false)
            .done();
        mixers.iter_shared().any(|mixer| animates(mixer, &node))
    })
}

fn animates(mut mixer: Gd<Node>, node: &Gd<Node>) -> bool {
    let Some(base) = mixer.get_node_or_null(&mixer.get("root_node").to::<NodePath>()) else {
        return false;
    };
    let names: PackedStringArray = mixer.call("get_animation_list", &[]).to();
    names.as_slice().iter().any(|name| {
        let animation = mixer.call("get_animation", &[name.to_variant()]);
        (0..animation.call("get_track_count", &[]).to::<i64>()).any(|track| {
            let path: NodePath = animation.call("track_get_path", vslice![track]).to();
            base.get_node_or_null(&path).as_ref() == Some(node)
        })
    })
}
