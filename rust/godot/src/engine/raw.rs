//! Calls the engine's C interface directly, for calls that are made thousands of times per frame.
//!
//! On every call, gdext checks that it runs on the main thread and that the object is alive, which
//! takes longer than most of these calls. Both guarantees still hold here: a [`Variant`] cannot be
//! sent to another thread, and a Variant stores an object by its id, which the engine looks up on
//! each access.

#![allow(unsafe_code)]

use std::{mem::ManuallyDrop, ops::Deref, sync::OnceLock};

use godot::{
    builtin::{VariantOperator, VariantType},
    classes::{ClassDb, Engine, Node, Skeleton3D, XrBodyTracker, XrHandTracker, class_db::ApiType},
    obj::{EngineEnum, InstanceId},
    prelude::*,
    sys,
};
use synced_protocol::time::Micros;

use super::invertible;

/// The signature hash of `Object.has_connections`, which identifies the method in all engine
/// versions.
const HAS_CONNECTIONS: i64 = 2_619_796_661;
/// The signature hash of `Node3D.set_transform`.
const SET_TRANSFORM: i64 = 2_952_846_383;
/// The signature hash of `XRHandTracker.set_hand_joint_transform`.
const SET_HAND_JOINT: i64 = 2_529_959_613;
/// The signature hash of `XRBodyTracker.set_joint_transform`.
const SET_BODY_JOINT: i64 = 2_635_424_328;
/// The signature hash of `Skeleton3D.set_bone_pose_rotation`.
const SET_BONE_ROTATION: i64 = 2_823_819_782;

/// The layout of a `Transform3D`: the three rows of its basis, and its origin.
type TransformRows = [[f32; 3]; 4];
const _: () = assert!(size_of::<TransformRows>() == size_of::<Transform3D>());

/// A Variant that is copied, compared and dropped without gdext's checks.
#[derive(Debug)]
pub(crate) struct EngineValue(ManuallyDrop<Variant>);

impl EngineValue {
    /// Equivalent to [`Variant::get_type`].
    pub(crate) fn kind(&self) -> VariantType {
        // SAFETY: the value is valid.
        let kind = unsafe { (interface().variant_get_type)(self.var_sys()) };
        VariantType::from_ord(kind)
    }

    /// Whether both values have the same type and content. It is faster than `==`, and NaN is the
    /// same as NaN.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        // SAFETY: both values are valid.
        unsafe { (interface().variant_hash_compare)(self.var_sys(), other.var_sys()) != 0 }
    }
}

impl Default for EngineValue {
    /// Returns null.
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
        // SAFETY: the value is valid, and the engine writes a copy of it to the uninitialized
        // memory.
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
        // SAFETY: both values are valid, and the engine always writes a result.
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

/// A weak reference to a node. Once the node is freed, reads return `None` and writes do nothing.
#[derive(Debug, Clone)]
pub(crate) struct NodeRef(Variant);

impl NodeRef {
    pub(crate) fn new(node: &Gd<Node>) -> Self {
        Self(node.to_variant())
    }

    /// Writes a property, if the node is alive and has it. May run a script's setter.
    pub(crate) fn set(&self, name: &StringName, value: &Variant) {
        let mut is_valid = sys::GDExtensionBool::default();
        // SAFETY: all three arguments are valid. The Variant itself is not modified, because it
        // holds an object.
        unsafe {
            (interface().variant_set_named)(
                sys::SysPtr::force_mut(self.0.var_sys()),
                name.string_sys(),
                value.var_sys(),
                &raw mut is_valid,
            );
        }
    }

    /// Calls a method. Returns `None`, without printing an error, if the node is freed or the
    /// arguments do not match. gdext's `try_call` would format the arguments, which aborts the
    /// process on a typed dictionary.
    pub(crate) fn call(&self, method: &StringName, arguments: &[Variant]) -> Option<Variant> {
        let pointers: Vec<_> = arguments.iter().map(Variant::var_sys).collect();
        let mut error = sys::default_call_error();
        // SAFETY: all values outlive the call, and the engine always writes a result. The Variant
        // itself is not modified, because it holds an object.
        let result = unsafe {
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
        };
        (error.error == sys::GDEXTENSION_CALL_OK).then_some(result)
    }

    /// Reads a property, if the node is alive and has it. May run a script's getter.
    pub(crate) fn get(&self, name: &StringName) -> Option<EngineValue> {
        let mut is_valid = sys::GDExtensionBool::default();
        // SAFETY: both arguments are valid, and the engine always writes a value.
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

/// A component of a built-in value, such as the `origin` of a transform.
pub(crate) fn member(value: &Variant, name: &StringName) -> Option<Variant> {
    Some(Variant::clone(&*NodeRef(value.clone()).get(name)?))
}

/// Replaces a component of a built-in value. Returns `None` if the name or the type is wrong.
pub(crate) fn with_member(
    mut value: Variant,
    name: &StringName,
    member: &Variant,
) -> Option<Variant> {
    let mut is_valid = sys::GDExtensionBool::default();
    // SAFETY: all three arguments are valid, and the modified one is owned.
    unsafe {
        (interface().variant_set_named)(
            value.var_sys_mut(),
            name.string_sys(),
            member.var_sys(),
            &raw mut is_valid,
        );
    }
    (is_valid != 0).then_some(value)
}

/// Whether a node is alive and something is connected to its signal.
pub(crate) fn is_connected(node: InstanceId, signal: &StringName) -> bool {
    let mut is_connected = sys::GDExtensionBool::default();
    // SAFETY: nothing is freed between the object lookup and the call. The argument and result
    // types match the method's signature hash.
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

/// Whether a node's `transform` is the built-in `Node3D` property, with no `_set` that could
/// intercept it.
pub(crate) fn is_plain_node_3d(node: &Gd<Node>) -> bool {
    let classes = ClassDb::singleton();
    let is_engine_class = || {
        let kind = classes.class_get_api_type(&node.get_class().to_string());
        kind == ApiType::CORE
    };
    node.is_class("Node3D") && !node.has_method("_set") && is_engine_class()
}

/// The real time between two physics ticks, which `Engine.time_scale` does not change.
pub(crate) fn tick_length() -> Micros {
    let ticks_per_second = Engine::singleton().get_physics_ticks_per_second();
    Micros(1_000_000 / u64::from(ticks_per_second.max(1).unsigned_abs()))
}

/// The number of nodes that are prefetched together.
const FETCHED_TOGETHER: usize = 8;

/// Sets the transform of each `Node3D` that is still alive.
///
/// A game's nodes drop out of the CPU caches between frames. Without prefetching, each cache miss
/// would take longer than the move itself.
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

/// Prefetches an object by reading its first word, if it is alive.
fn fetch(object: InstanceId) {
    // SAFETY: nothing is freed between the lookup and the read, and every object starts with its
    // vtable pointer.
    unsafe {
        let object = (interface().object_get_instance_from_id)(object.to_i64().cast_unsigned());
        if !object.is_null() {
            object.cast::<usize>().read_volatile();
        }
    }
}

/// Sets the transform of a `Node3D`, if it is alive. A singular one is made [`invertible`].
pub(crate) fn set_transform(node: InstanceId, transform: &Transform3D) {
    static METHOD: OnceLock<sys::ClassMethodBind> = OnceLock::new();
    let method = METHOD.get_or_init(|| find_method("Node3D", "set_transform", SET_TRANSFORM));
    let basis = invertible::corrected(transform.basis).unwrap_or(transform.basis);
    let transform = &Transform3D::new(basis, transform.origin);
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

/// Sets the transforms of a hand's joints, from the first one on.
pub(crate) fn set_hand_joints(tracker: &Gd<XrHandTracker>, joints: &[TransformRows]) {
    static METHOD: OnceLock<sys::ClassMethodBind> = OnceLock::new();
    let find = || find_method("XRHandTracker", "set_hand_joint_transform", SET_HAND_JOINT);
    set_joints(
        METHOD.get_or_init(find),
        tracker.instance_id_unchecked(),
        0,
        joints,
    );
}

/// Sets the transforms of consecutive joints of a body.
pub(crate) fn set_body_joints(tracker: &Gd<XrBodyTracker>, first: i32, joints: &[TransformRows]) {
    static METHOD: OnceLock<sys::ClassMethodBind> = OnceLock::new();
    let find = || find_method("XRBodyTracker", "set_joint_transform", SET_BODY_JOINT);
    set_joints(
        METHOD.get_or_init(find),
        tracker.instance_id_unchecked(),
        first.into(),
        joints,
    );
}

fn set_joints(
    method: &sys::ClassMethodBind,
    tracker: InstanceId,
    first: i64,
    joints: &[TransformRows],
) {
    let call = interface().object_method_bind_ptrcall;
    // SAFETY: both callers hold a reference to a tracker of the method's class. The method takes an
    // index, which it checks, and a transform.
    unsafe {
        let object = (interface().object_get_instance_from_id)(tracker.to_i64().cast_unsigned());
        for (index, rows) in (first..).zip(joints) {
            let arguments = [(&raw const index).cast(), rows.as_ptr().cast()];
            call(method.0, object, arguments.as_ptr(), std::ptr::null_mut());
        }
    }
}

/// Sets the local rotations of bones, if the skeleton is alive.
pub(crate) fn set_bone_rotations(skeleton: &Gd<Skeleton3D>, rotations: &[(i32, Quaternion)]) {
    static METHOD: OnceLock<sys::ClassMethodBind> = OnceLock::new();
    let find = || find_method("Skeleton3D", "set_bone_pose_rotation", SET_BONE_ROTATION);
    let method = METHOD.get_or_init(find);
    let call = interface().object_method_bind_ptrcall;
    let id = skeleton.instance_id_unchecked().to_i64().cast_unsigned();
    // SAFETY: the method runs no script, so nothing is freed after the lookup. It takes an index,
    // which it checks, and a quaternion.
    unsafe {
        let object = (interface().object_get_instance_from_id)(id);
        if object.is_null() {
            return;
        }
        for (bone, rotation) in rotations {
            let bone = i64::from(*bone);
            let arguments = [
                (&raw const bone).cast(),
                std::ptr::from_ref(rotation).cast(),
            ];
            call(method.0, object, arguments.as_ptr(), std::ptr::null_mut());
        }
    }
}

fn has_connections() -> &'static sys::ClassMethodBind {
    static METHOD: OnceLock<sys::ClassMethodBind> = OnceLock::new();
    METHOD.get_or_init(|| find_method("Object", "has_connections", HAS_CONNECTIONS))
}

pub(super) fn find_method(class: &str, method: &str, hash: i64) -> sys::ClassMethodBind {
    let [class, method] = [class, method].map(StringName::from);
    // SAFETY: both names are valid.
    let found = unsafe {
        (interface().classdb_get_method_bind)(class.string_sys(), method.string_sys(), hash)
    };
    assert!(
        !found.is_null(),
        "the engine lacks a method that gdext requires"
    );
    sys::ClassMethodBind(found)
}

/// The engine's functions, looked up once.
pub(super) fn interface() -> &'static sys::GDExtensionInterface {
    static INTERFACE: OnceLock<&sys::GDExtensionInterface> = OnceLock::new();
    // SAFETY: no Variant can exist before the engine has provided its interface.
    INTERFACE.get_or_init(|| unsafe { sys::get_interface() })
}
