//! Calls XR Tools scripts by name. Any such call may free any node, so a call on a freed node does
//! nothing and returns null.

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
