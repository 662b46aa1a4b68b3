//! Calls the engine's C interface directly, for the thousands of calls in a frame.
//!
//! At each call gdext checks that this is the main thread and that the object is alive, which takes longer than most of these calls.
//! Both still hold here: a [`Variant`] cannot be sent to another thread, and an object in a Variant is stored by its id, which the
//! engine looks up at each access.

#![allow(unsafe_code)]

use std::{mem::ManuallyDrop, ops::Deref, sync::OnceLock};

use godot::{
    builtin::{VariantOperator, VariantType},
    classes::{ClassDb, Engine, Node, class_db::ApiType},
    obj::{EngineEnum, InstanceId},
    prelude::*,
    sys,
};
use synced_protocol::time::Micros;

/// The hash of the signature of `Object.has_connections`, by which all versions of the engine find the method.
const HAS_CONNECTIONS: i64 = 2_619_796_661;
/// The same for `Node3D.set_transform`.
const SET_TRANSFORM: i64 = 2_952_846_383;

/// A Variant that is copied, compared and dropped without gdext's checks.
#[derive(Debug)]
pub(crate) struct EngineValue(ManuallyDrop<Variant>);

impl EngineValue {
    /// As [`Variant::get_type`].
    pub(crate) fn kind(&self) -> VariantType {
        // SAFETY: the value lives.
        let kind = unsafe { (interface().variant_get_type)(self.var_sys()) };
        VariantType::from_ord(kind)
    }
}

impl Default for EngineValue {
    /// Null.
    fn default() -> Self {
        Variant::nil().into()
    }
}

impl From<Variant> for EngineValue {
    fn from(value: Variant) -> Self {
        Self(ManuallyDrop::new(value))
    }
}

impl Deref for EngineValue {
    type Target = Variant;

    fn deref(&self) -> &Variant {
        &self.0
    }
}

impl Clone for EngineValue {
    fn clone(&self) -> Self {
        // SAFETY: the engine writes a copy of the living value to uninitialized memory.
        let copy = unsafe {
            Variant::new_with_var_uninit(|copy| {
                (interface().variant_new_copy)(copy, self.var_sys())
            })
        };
        copy.into()
    }
}

impl Drop for EngineValue {
    fn drop(&mut self) {
        // SAFETY: the Variant is dropped only here, and not used afterwards.
        unsafe { (interface().variant_destroy)(self.0.var_sys_mut()) }
    }
}

impl PartialEq for EngineValue {
    fn eq(&self, other: &Self) -> bool {
        let mut is_valid = sys::GDExtensionBool::default();
        // SAFETY: both values live, and the engine always writes a result.
        unsafe {
            let answer = Self::from(Variant::new_with_var_uninit(|answer| {
                (interface().variant_evaluate)(
                    VariantOperator::EQUAL.ord() as sys::GDExtensionVariantOperator,
                    self.var_sys(),
                    other.var_sys(),
                    answer,
                    &raw mut is_valid,
                );
            }));
            is_valid != 0 && (interface().variant_booleanize)(answer.var_sys()) != 0
        }
    }
}

/// A node by its id. Once it is freed, reading gives nothing and writing does nothing.
#[derive(Debug)]
pub(crate) struct NodeRef(Variant);

impl NodeRef {
    pub(crate) fn new(node: &Gd<Node>) -> Self {
        Self(node.to_variant())
    }

    /// Writes a property, if the node lives and has it; may run a script's setter.
    pub(crate) fn set(&self, name: &StringName, value: &Variant) {
        let mut is_valid = sys::GDExtensionBool::default();
        // SAFETY: all three live. The Variant itself is not changed, since it is an object.
        unsafe {
            (interface().variant_set_named)(
                sys::SysPtr::force_mut(self.0.var_sys()),
                name.string_sys(),
                value.var_sys(),
                &raw mut is_valid,
            );
        }
    }

    /// Calls a method. Returns false, without an error message, if the node is freed or the method
    /// does not take these arguments. gdext's `try_call` would format the arguments, and aborts the
    /// process on a typed dictionary.
    pub(crate) fn call(&self, method: &StringName, arguments: &[Variant]) -> bool {
        let pointers: Vec<_> = arguments.iter().map(Variant::var_sys).collect();
        let mut error = sys::default_call_error();
        // SAFETY: all values live during the call, and the engine always writes a result. The
        // Variant itself is not changed, since it is an object.
        drop(unsafe {
            Variant::new_with_var_uninit(|result| {
                (interface().variant_call)(
                    sys::SysPtr::force_mut(self.0.var_sys()),
                    method.string_sys(),
                    pointers.as_ptr(),
                    pointers.len() as i64,
                    result,
                    &raw mut error,
                );
            })
        });
        error.error == sys::GDEXTENSION_CALL_OK
    }

    /// Reads a property, if the node lives and has it; may run a script's getter.
    pub(crate) fn get(&self, name: &StringName) -> Option<EngineValue> {
        let mut is_valid = sys::GDExtensionBool::default();
        // SAFETY: both live, and the engine always writes a value.
        let value = unsafe {
            Variant::new_with_var_uninit(|value| {
                (interface().variant_get_named)(
                    self.0.var_sys(),
                    name.string_sys(),
                    value,
                    &raw mut is_valid,
                );
            })
        };
        let value = EngineValue::from(value);
        (is_valid != 0).then_some(value)
    }
}

/// Whether a node is alive and something is connected to its signal.
pub(crate) fn is_connected(node: InstanceId, signal: &StringName) -> bool {
    let mut is_connected = sys::GDExtensionBool::default();
    // SAFETY: nothing is freed between the lookup of the object and the call. The method, argument and result are of the types that
    // the hash stands for.
    unsafe {
        let object = (interface().object_get_instance_from_id)(node.to_i64().cast_unsigned());
        if object.is_null() {
            return false;
        }
        let arguments = [signal.string_sys().cast()];
        (interface().object_method_bind_ptrcall)(
            has_connections().0,
            object,
            arguments.as_ptr(),
            (&raw mut is_connected).cast(),
        );
    }
    is_connected != 0
}

/// Whether a node's `transform` is that of `Node3D`, without a `_set` that wants to know of it.
pub(crate) fn is_plain_node_3d(node: &Gd<Node>) -> bool {
    let classes = ClassDb::singleton();
    let is_of_engine = || {
        let kind = classes.class_get_api_type(&node.get_class().to_string());
        kind == ApiType::CORE
    };
    node.is_class("Node3D") && !node.has_method("_set") && is_of_engine()
}

/// The real time between two physics ticks, which `Engine.time_scale` does not change.
pub(crate) fn tick_length() -> Micros {
    let ticks_per_second = Engine::singleton().get_physics_ticks_per_second();
    Micros(1_000_000 / u64::from(ticks_per_second.max(1).unsigned_abs()))
}

/// How many nodes are fetched from memory at the same time.
const FETCHED_TOGETHER: usize = 8;

/// Moves each `Node3D` that lives.
///
/// Between two frames a game's nodes leave the processor's caches, and waiting for each in turn would take longer than moving it.
pub(crate) fn set_transforms(transforms: &[(InstanceId, Transform3D)]) {
    for together in transforms.chunks(FETCHED_TOGETHER) {
        for (node, _) in together {
            fetch(*node);
        }
        for (node, transform) in together {
            set_transform(*node, transform);
        }
    }
}

/// Reads the beginning of an object, if it lives.
fn fetch(object: InstanceId) {
    // SAFETY: nothing is freed between the lookup and the read, and each object begins with the address of its virtual functions.
    unsafe {
        let object = (interface().object_get_instance_from_id)(object.to_i64().cast_unsigned());
        if !object.is_null() {
            object.cast::<usize>().read_volatile();
        }
    }
}

/// Moves a `Node3D`, if it lives.
pub(crate) fn set_transform(node: InstanceId, transform: &Transform3D) {
    static METHOD: OnceLock<sys::ClassMethodBind> = OnceLock::new();
    let method = METHOD.get_or_init(|| find_method("Node3D", "set_transform", SET_TRANSFORM));
    // SAFETY: as above.
    unsafe {
        let object = (interface().object_get_instance_from_id)(node.to_i64().cast_unsigned());
        if !object.is_null() {
            let arguments = [std::ptr::from_ref(transform).cast()];
            (interface().object_method_bind_ptrcall)(
                method.0,
                object,
                arguments.as_ptr(),
                std::ptr::null_mut(),
            );
        }
    }
}

fn has_connections() -> &'static sys::ClassMethodBind {
    static METHOD: OnceLock<sys::ClassMethodBind> = OnceLock::new();
    METHOD.get_or_init(|| find_method("Object", "has_connections", HAS_CONNECTIONS))
}

fn find_method(class: &str, method: &str, hash: i64) -> sys::ClassMethodBind {
    let [class, method] = [class, method].map(StringName::from);
    // SAFETY: both names live.
    let found = unsafe {
        (interface().classdb_get_method_bind)(class.string_sys(), method.string_sys(), hash)
    };
    assert!(!found.is_null(), "gdext found it when it was loaded");
    sys::ClassMethodBind(found)
}

/// The engine's functions, looked up once.
fn interface() -> &'static sys::GDExtensionInterface {
    static INTERFACE: OnceLock<&sys::GDExtensionInterface> = OnceLock::new();
    // SAFETY: there is no Variant before the engine has passed its functions.
    INTERFACE.get_or_init(|| unsafe { sys::get_interface() })
}
