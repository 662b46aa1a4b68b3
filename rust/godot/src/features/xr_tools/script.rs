//! Calls the scripts of XR Tools by name. Each of these calls may free any node, so a freed one has no effect, and gives null.

use godot::prelude::*;

/// Calls a method.
pub(super) fn call<T: Inherits<Object>>(
    node: &Gd<T>,
    method: &str,
    arguments: &[Variant],
) -> Variant {
    object(node).map_or_else(Variant::nil, |mut node| node.call(method, arguments))
}

/// Reads a property.
pub(super) fn get<T: Inherits<Object>>(node: &Gd<T>, property: &str) -> Variant {
    object(node).map_or_else(Variant::nil, |node| node.get(property))
}

/// Writes a property.
pub(super) fn set<T: Inherits<Object>>(node: &Gd<T>, property: &str, value: &Variant) {
    if let Some(mut node) = object(node) {
        node.set(property, value);
    }
}

fn object<T: Inherits<Object>>(node: &Gd<T>) -> Option<Gd<Object>> {
    node.is_instance_valid().then(|| node.clone().upcast())
}
