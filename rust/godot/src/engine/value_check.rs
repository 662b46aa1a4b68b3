//! Keeps values of the wrong type, and numbers that are not finite, away from the engine.
//!
//! The engine converts any Variant to the type of a built-in property without an error: a text
//! becomes the identity transform. An infinite position breaks the physics and rendering servers.

use std::{
    cell::{Cell, RefCell},
    collections::HashSet,
};

use godot::{
    classes::{ClassDb, Node},
    obj::EngineEnum as _,
    prelude::*,
};

use super::{raw::EngineValue, typed, variant};

/// The most errors that are printed, so that a peer cannot fill the log.
const ERRORS_MAX: usize = 64;

thread_local! {
    /// The properties that have reported an error. A property may be resolved many times.
    static REPORTED: RefCell<HashSet<(InstanceId, Box<str>)>> = RefCell::default();
}

/// Decides which values one property takes.
#[derive(Debug)]
pub(crate) struct ValueCheck {
    node: Gd<Node>,
    /// The property's name, followed by subnames.
    property: Box<str>,
    /// The type of the property's value when it was resolved.
    usual: VariantType,
    /// The only type that the property takes, or `NIL` for any. The lookup is slow, so it waits for
    /// the first value of an unusual type.
    declared: Cell<Option<VariantType>>,
}

impl ValueCheck {
    pub(crate) fn new(node: Gd<Node>, property: &str, usual: VariantType) -> Self {
        Self {
            node,
            property: property.into(),
            usual,
            declared: Cell::new(None),
        }
    }

    /// Returns whether the property takes the value, and reports an error if it does not. May run
    /// a script's getter.
    pub(crate) fn passes(&self, value: &EngineValue) -> bool {
        let kind = value.kind();
        let is_finite = is_finite(value, kind);
        let is_container = variant::is_container(kind);
        if kind == self.usual && is_finite && !is_container {
            return true;
        }
        if !self.node.is_instance_valid() {
            return false;
        }
        let fault = if !is_finite && !self.is_script_variable() {
            "a number that is not finite".to_owned()
        } else if kind != self.usual && !self.converts(kind) {
            format!("a value of type {kind:?}")
        } else if is_container && !self.accepts_items(value) {
            "an item of another type".to_owned()
        } else {
            return true;
        };
        self.report(&fault);
        false
    }

    fn accepts_items(&self, value: &Variant) -> bool {
        self.node.is_instance_valid()
            && typed::accepts(&self.node.get_indexed(&*self.property), value)
    }

    fn report(&self, fault: &str) {
        let key = (self.node.instance_id_unchecked(), self.property.clone());
        let is_first = REPORTED
            .with_borrow_mut(|reported| reported.len() < ERRORS_MAX && reported.insert(key));
        if !is_first || !self.node.is_instance_valid() {
            return;
        }
        let path = if self.node.is_inside_tree() {
            self.node.get_path().to_string()
        } else {
            format!("{} (outside the tree)", self.node.get_name())
        };
        godot_error!(
            "{} at {path}: property \"{}\" keeps its value, since it cannot take {fault}. Check the type of the value, and that all players run the same version of the game",
            self.node.get_class(),
            self.property
        );
    }

    fn name(&self) -> &str {
        self.property.split(':').next().unwrap_or_default()
    }

    /// Scripts use `INF` as an ordinary value, for example as a best time that nobody has set yet.
    fn is_script_variable(&self) -> bool {
        let class = self.node.get_class().to_string();
        let getter = ClassDb::singleton().class_get_property_getter(&class, self.name());
        // Names with a slash are made up by the engine: bones, blend shapes and the like.
        self.node.get_script().is_some()
            && getter.is_empty()
            && !self.name().contains('/')
            && self.container() != Some(VariantType::OBJECT)
    }

    /// The type of the value that has the subname, if there is a subname.
    fn container(&self) -> Option<VariantType> {
        let (container, _) = self.property.rsplit_once(':')?;
        Some(self.node.get_indexed(container).get_type())
    }

    /// Whether a value of this type has the same meaning after the engine has converted it.
    fn converts(&self, kind: VariantType) -> bool {
        use VariantType as T;
        // A getter may have freed the node.
        if !self.node.is_instance_valid() {
            return false;
        }
        // Not `get_or_init`: the lookup may run a script that leads here again.
        let declared = self.declared.get().unwrap_or_else(|| self.find_declared());
        self.declared.set(Some(declared));
        match (kind, declared) {
            (_, T::NIL)
            | (T::NIL, T::OBJECT)
            | (T::INT | T::FLOAT, T::INT | T::FLOAT)
            | (T::STRING | T::STRING_NAME, T::STRING | T::STRING_NAME | T::NODE_PATH) => true,
            // Null removes a theme override or a shader parameter.
            (T::NIL, _) => self.property.contains('/'),
            (T::ARRAY, _) => declared.ord() >= T::ARRAY.ord(),
            _ => kind == declared,
        }
    }

    fn find_declared(&self) -> VariantType {
        if self.name().starts_with("metadata/") {
            return VariantType::NIL;
        }
        match self.container() {
            Some(VariantType::DICTIONARY | VariantType::ARRAY) => VariantType::NIL,
            Some(_) => self.usual,
            None => {
                let name = Some(self.name().to_variant());
                let properties = self.node.get_property_list();
                let entry = properties.iter_shared().find(|it| it.get("name") == name);
                let kind = entry.and_then(|entry| entry.get("type")?.try_to().ok());
                kind.map_or(self.usual, VariantType::from_ord)
            }
        }
    }
}

fn is_finite(value: &Variant, kind: VariantType) -> bool {
    use VariantType as T;
    let is_finite_color =
        |color: &Color| Vector4::new(color.r, color.g, color.b, color.a).is_finite();
    match kind {
        // Most properties of the engine have single precision.
        T::FLOAT => value.to::<f64>().abs() <= f64::from(f32::MAX),
        T::VECTOR2 => value.to::<Vector2>().is_finite(),
        T::VECTOR3 => value.to::<Vector3>().is_finite(),
        T::VECTOR4 => value.to::<Vector4>().is_finite(),
        T::QUATERNION => value.to::<Quaternion>().is_finite(),
        T::BASIS => value.to::<Basis>().is_finite(),
        T::TRANSFORM2D => value.to::<Transform2D>().is_finite(),
        T::TRANSFORM3D => value.to::<Transform3D>().is_finite(),
        T::COLOR => is_finite_color(&value.to()),
        T::PACKED_FLOAT32_ARRAY => all(value, |number: &f32| number.is_finite()),
        T::PACKED_FLOAT64_ARRAY => all(value, |number: &f64| number.is_finite()),
        T::PACKED_VECTOR2_ARRAY => all(value, |vector: &Vector2| vector.is_finite()),
        T::PACKED_VECTOR3_ARRAY => all(value, |vector: &Vector3| vector.is_finite()),
        T::PACKED_VECTOR4_ARRAY => all(value, |vector: &Vector4| vector.is_finite()),
        T::PACKED_COLOR_ARRAY => all(value, is_finite_color),
        T::ARRAY => value.try_to::<AnyArray>().is_ok_and(|items| {
            items
                .iter_shared()
                .all(|item| is_finite(&item, item.get_type()))
        }),
        T::DICTIONARY => is_finite(&value.call("values", &[]), T::ARRAY),
        _ => true,
    }
}

fn all<T: godot::meta::PackedElement>(packed: &Variant, holds: impl Fn(&T) -> bool) -> bool {
    packed.to::<PackedArray<T>>().as_slice().iter().all(holds)
}
