//! Typed arrays and dictionaries. Their items are sent without types, so a receiver takes the type
//! from its own script.

use godot::{
    classes::{Node, ProjectSettings, Script},
    global::str_to_var,
    obj::EngineEnum as _,
    prelude::*,
};

use super::variant;

/// Whether the items of `value` can be assigned to `container` without an engine error. Always true
/// unless both are arrays or both are dictionaries.
pub(crate) fn accepts(container: &Variant, value: &Variant) -> bool {
    let all_fit = |part: &str, items: &Variant| {
        let item_type = ItemType::of(container, part);
        let items = items.try_to::<AnyArray>();
        item_type.kind == VariantType::NIL
            || items.is_ok_and(|items| items.iter_shared().all(|item| item_type.accepts(&item)))
    };
    match value.get_type() {
        kind if kind != container.get_type() => true,
        VariantType::ARRAY => all_fit("", value),
        VariantType::DICTIONARY => {
            all_fit("key_", &value.call("keys", &[]))
                && all_fit("value_", &value.call("values", &[]))
        }
        _ => true,
    }
}

/// Converts array and dictionary arguments to the types of the method's parameters. An argument
/// with unsuitable items stays untyped, so that the call fails.
pub(crate) fn convert_arguments(node: &Gd<Node>, method: &StringName, arguments: &mut [Variant]) {
    let is_container = |argument: &Variant| variant::is_container(argument.get_type());
    if !arguments.iter().any(is_container) {
        return;
    }
    let Some(parameters) = parameters(node, method) else {
        return;
    };
    for (argument, parameter) in arguments.iter_mut().zip(parameters.iter_shared()) {
        if let Some(typed) = empty_container(&parameter)
            && typed.get_type() == argument.get_type()
            && accepts(&typed, argument)
        {
            typed.call("assign", std::slice::from_ref(argument));
            *argument = typed;
        }
    }
}

fn parameters(node: &Gd<Node>, method: &StringName) -> Option<AnyArray> {
    let name = GString::from(method);
    let methods = node.get_script()?.get_script_method_list();
    let mut methods = methods.iter_shared();
    let found = methods.find(|entry| {
        entry
            .get("name")
            .is_some_and(|listed| listed.stringify() == name)
    })?;
    found.get("args")?.try_to().ok()
}

/// An empty container of a parameter's type, if that is a typed array or dictionary.
fn empty_container(parameter: &Variant) -> Option<Variant> {
    let parameter = parameter.try_to::<AnyDictionary>().ok()?;
    let hint = parameter.get("hint_string")?.to_string();
    let (container, empty) = match VariantType::from_ord(parameter.get("type")?.try_to().ok()?) {
        _ if hint.is_empty() => return None,
        VariantType::ARRAY => ("Array", "[]"),
        VariantType::DICTIONARY => ("Dictionary", "{}"),
        _ => return None,
    };
    let types: Vec<_> = hint.split(';').map(type_literal).collect();
    // The text comes from the local script only.
    let literal = format!("{container}[{}]({empty})", types.join(", "));
    Some(str_to_var(&literal))
}

/// Converts a type name from a property hint to the syntax of `str_to_var()`.
fn type_literal(name: &str) -> String {
    if name.contains('.') {
        // An enum.
        return "int".to_owned();
    }
    let classes = ProjectSettings::singleton().get_global_class_list();
    let mut classes = classes.iter_shared();
    let class = classes.find(|entry| {
        entry
            .get("class")
            .is_some_and(|listed| listed.to_string() == name)
    });
    let path = class.and_then(|class| class.get("path"));
    path.map_or_else(|| name.to_owned(), |path| format!("Resource(\"{path}\")"))
}

/// The type of an array's items, or of a dictionary's keys or values.
struct ItemType {
    /// `NIL` for any type.
    kind: VariantType,
    class: GString,
    script: Option<Gd<Script>>,
}

impl ItemType {
    /// `part` is empty for an array, and `key_` or `value_` for a dictionary.
    fn of(container: &Variant, part: &str) -> Self {
        let get = |name: &str| container.call(&format!("get_typed_{part}{name}"), &[]);
        Self {
            kind: VariantType::from_ord(get("builtin").to()),
            class: get("class_name").stringify(),
            script: get("script").try_to().ok(),
        }
    }

    fn accepts(&self, item: &Variant) -> bool {
        use VariantType as T;
        match (item.get_type(), self.kind) {
            (T::OBJECT, T::OBJECT) => item.try_to().is_ok_and(|node| self.accepts_node(&node)),
            (T::NIL, T::OBJECT)
            | (T::INT | T::FLOAT, T::INT | T::FLOAT)
            | (T::STRING | T::STRING_NAME, T::STRING | T::STRING_NAME) => true,
            (kind, wanted) => kind == wanted,
        }
    }

    fn accepts_node(&self, node: &Gd<Node>) -> bool {
        let mut scripts =
            std::iter::successors(node.get_script(), |script| script.get_base_script());
        let wanted = self.script.as_ref();
        node.is_class(&self.class)
            && wanted.is_none_or(|wanted| scripts.any(|script| script == *wanted))
    }
}
