//! Derives from a property's name how its values are interpolated, and whether it moves its node.

use godot::{classes::Node, prelude::*};
use synced_client::playout::{EulerOrder, Meaning};

use super::pose;

/// Returns how the values of a property of `node` are interpolated. `property` includes subnames,
/// as in `rotation:y`.
pub(crate) fn meaning(node: &Gd<Node>, property: &str) -> Meaning {
    meaning_by_name(property, || {
        let order = node.is_class("Node3D").then(|| node.get("rotation_order"));
        let order = order.and_then(|order| order.try_to().ok());
        order.map_or_else(EulerOrder::default, EulerOrder)
    })
}

/// Whether writing the property changes the transform of `node`.
pub(crate) fn moves(node: &Gd<Node>, property: &str) -> bool {
    let first = property.split(':').next().unwrap_or_default();
    let is_on_path = || node.is_class("PathFollow3D") || node.is_class("PathFollow2D");
    pose::is_part(first) || (first.starts_with("progress") && is_on_path())
}

fn meaning_by_name(property: &str, order: impl FnOnce() -> EulerOrder) -> Meaning {
    let whole = [":x", ":y", ":z"].iter();
    let whole = whole.filter_map(|axis| property.strip_suffix(axis)).next();
    let name = whole.unwrap_or(property).rsplit(':').next();
    let is_component = property.contains(':');
    match name.unwrap_or_default() {
        "rotation" => Meaning::Radians(order()),
        "rotation_degrees" => Meaning::Degrees(order()),
        // Godot ignores `rotation_order` for the global rotation.
        "global_rotation" => Meaning::Radians(EulerOrder::default()),
        "global_rotation_degrees" => Meaning::Degrees(EulerOrder::default()),
        "h" | "ok_hsl_h" if is_component => Meaning::Cycle,
        "progress_ratio" => Meaning::Cycle,
        _ => Meaning::Plain,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn angles_and_hues_are_recognized_as_a_whole_and_by_component() {
        let own = EulerOrder(0);
        for (property, expected) in [
            ("rotation", Meaning::Radians(own)),
            ("rotation_degrees:y", Meaning::Degrees(own)),
            ("global_rotation:x", Meaning::Radians(EulerOrder::default())),
            ("material_override:albedo_color:h", Meaning::Cycle),
            ("h", Meaning::Plain),
            ("position:y", Meaning::Plain),
        ] {
            assert_eq!(meaning_by_name(property, || own), expected, "{property}");
        }
    }
}
