//! Converts between Variants and the values that are sent over the network.

use std::{borrow::Cow, fmt};

use glam::Quat;
use godot::{builtin::VariantType, prelude::*};
use synced_protocol::{
    id::NodeId,
    limits::{
        MAX_LIVE_VALUE_BYTES, MAX_LIVE_VALUE_MEMORY_BYTES, MAX_VALUE_BYTES, MAX_VALUE_DEPTH,
        MAX_VALUE_MEMORY_BYTES,
    },
    value::Value,
};

use super::{directory::NodeDirectory, math, raw::EngineValue};

/// The limits of a value that is copied. They lie far above those of a value that is sent.
const COPIED_DEPTH_MAX: usize = 64;
const COPIED_ITEMS_MAX: usize = 2 * MAX_VALUE_BYTES;

/// Why a Variant cannot be sent over the network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unsupported {
    /// The type has no meaning on another machine.
    Type(VariantType),
    /// The value refers to a node that has no `SyncedNode`.
    UnsyncedNode,
    /// The value contains a NaN, or a transform with a component that is too large.
    NotANumber,
    /// Arrays and dictionaries are nested too deeply.
    TooDeep,
    /// The encoded value is longer than `MAX_VALUE_BYTES`.
    TooLarge,
    /// The decoded value takes more memory than `MAX_VALUE_MEMORY_BYTES`.
    TooManyItems,
    /// The value of a live property does not fit into a datagram.
    TooLargeToStream,
}

impl Unsupported {
    /// A short error code for scripts. The server uses the same code when it rejects such a value.
    pub(crate) const fn code(self) -> &'static str {
        if self.is_too_large() {
            "too_large"
        } else {
            "unsupported_value"
        }
    }

    /// Whether a smaller value of the same type could be synced.
    pub(crate) const fn is_too_large(self) -> bool {
        !matches!(self, Self::Type(_) | Self::UnsyncedNode | Self::NotANumber)
    }
}

impl fmt::Display for Unsupported {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Type(kind) => write!(f, "a value of type {kind:?} cannot be synced"),
            Self::UnsyncedNode => f.write_str(
                "a reference to a node can be synced only if that node has a SyncedNode",
            ),
            Self::NotANumber => write!(
                f,
                "the value contains NaN, or a transform with a component above {:e}",
                Value::TRANSFORM_MAX
            ),
            Self::TooDeep => write!(
                f,
                "the value is nested more than {MAX_VALUE_DEPTH} levels deep, contains itself, or \
                 repeats its parts too often"
            ),
            Self::TooLarge => write!(
                f,
                "the value is larger than {MAX_VALUE_BYTES} bytes. Split it, or use a message"
            ),
            Self::TooLargeToStream => write!(
                f,
                "a live value can have at most {MAX_LIVE_VALUE_BYTES} bytes, and \
                 {MAX_LIVE_VALUE_MEMORY_BYTES} in memory, so other players see this one only once \
                 it stops changing. Make it a confirmed property, or split it"
            ),
            Self::TooManyItems => write!(
                f,
                "the value's elements use more than {MAX_VALUE_MEMORY_BYTES} bytes of memory. \
                 Use a packed array, or split the value"
            ),
        }
    }
}

/// Like [`to_value`], with the lower limits of the live lane.
pub(crate) fn to_live_value(
    variant: &Variant,
    directory: &NodeDirectory,
) -> Result<Value, Unsupported> {
    let value = to_value(variant, directory)?;
    let is_too_large = value.has_variable_size()
        && (value.encoded_len() > MAX_LIVE_VALUE_BYTES
            || value.memory_bytes() > MAX_LIVE_VALUE_MEMORY_BYTES);
    if is_too_large {
        return Err(Unsupported::TooLargeToStream);
    }
    Ok(value)
}

/// Whether values of this type can be sent over the network.
pub(crate) fn is_supported(kind: VariantType) -> bool {
    !matches!(
        kind,
        VariantType::RECT2
            | VariantType::RECT2I
            | VariantType::VECTOR4I
            | VariantType::PLANE
            | VariantType::AABB
            | VariantType::PROJECTION
            | VariantType::RID
            | VariantType::CALLABLE
            | VariantType::SIGNAL
    )
}

/// Converts a Variant to a network value.
pub(crate) fn to_value(variant: &Variant, directory: &NodeDirectory) -> Result<Value, Unsupported> {
    let value = value_at(variant, directory, 0, &mut { MAX_VALUE_BYTES })?;
    if !value.has_sound_numbers() {
        return Err(Unsupported::NotANumber);
    }
    if value.has_variable_size() {
        if value.encoded_len() > MAX_VALUE_BYTES {
            return Err(Unsupported::TooLarge);
        }
        if value.memory_bytes() > MAX_VALUE_MEMORY_BYTES {
            return Err(Unsupported::TooManyItems);
        }
    }
    Ok(value)
}

/// Converts a call's arguments to network values.
pub(crate) fn to_values(
    arguments: &AnyArray,
    directory: &NodeDirectory,
) -> Result<Vec<Value>, Unsupported> {
    let arguments = arguments.iter_shared();
    arguments
        .map(|argument| to_value(&argument, directory))
        .collect()
}

/// Like [`to_variant`], for writing to a property.
pub(crate) fn to_engine(value: &Value, directory: &NodeDirectory) -> EngineValue {
    to_variant(value, directory).into()
}

/// Converts a transform or a body state to a `Transform3D`.
pub(crate) fn to_transform(value: &Value) -> Option<Transform3D> {
    match value {
        Value::Transform3D(numbers) => Some(transform3d(numbers)),
        Value::Body(body) => {
            let rotation = Quat::from_array(body.rotation);
            Some(math::transform(body.position.into(), rotation))
        }
        _ => None,
    }
}

/// Converts a network value to a Variant. A reference to a node that is not in the local scene
/// becomes null.
pub(crate) fn to_variant(value: &Value, directory: &NodeDirectory) -> Variant {
    match value {
        Value::Nil => Variant::nil(),
        Value::Bool(value) => value.to_variant(),
        Value::Int(value) => value.to_variant(),
        Value::Float(value) => value.to_variant(),
        Value::String(text) => GString::from(text).to_variant(),
        Value::StringName(text) => StringName::from(text).to_variant(),
        Value::NodePath(text) => NodePath::from(text).to_variant(),
        Value::Vector2(v) => vector2(*v).to_variant(),
        Value::Vector2i([x, y]) => Vector2i::new(*x, *y).to_variant(),
        Value::Vector3(v) => vector3(*v).to_variant(),
        Value::Vector3i([x, y, z]) => Vector3i::new(*x, *y, *z).to_variant(),
        Value::Vector4(v) => vector4(*v).to_variant(),
        Value::Quaternion([x, y, z, w]) => Quaternion::new(*x, *y, *z, *w).to_variant(),
        Value::Basis(columns) => basis(columns).to_variant(),
        Value::Transform2D([ax, ay, bx, by, ox, oy]) => Transform2D::from_cols(
            Vector2::new(*ax, *ay),
            Vector2::new(*bx, *by),
            Vector2::new(*ox, *oy),
        )
        .to_variant(),
        Value::Transform3D(_) | Value::Body(_) => {
            to_transform(value).map_or_else(Variant::nil, |transform| transform.to_variant())
        }
        Value::Color(c) => color(*c).to_variant(),
        Value::Node(node) => directory.root(*node).to_variant(),
        Value::PackedByteArray(items) => PackedByteArray::from(items.as_slice()).to_variant(),
        Value::PackedInt32Array(items) => PackedInt32Array::from(items.as_slice()).to_variant(),
        Value::PackedInt64Array(items) => PackedInt64Array::from(items.as_slice()).to_variant(),
        Value::PackedFloat32Array(items) => PackedFloat32Array::from(items.as_slice()).to_variant(),
        Value::PackedFloat64Array(items) => PackedFloat64Array::from(items.as_slice()).to_variant(),
        Value::PackedStringArray(items) => items
            .iter()
            .map(GString::from)
            .collect::<PackedStringArray>()
            .to_variant(),
        Value::PackedVector2Array(items) => {
            PackedVector2Array::from_iter(items.iter().copied().map(vector2)).to_variant()
        }
        Value::PackedVector3Array(items) => {
            PackedVector3Array::from_iter(items.iter().copied().map(vector3)).to_variant()
        }
        Value::PackedVector4Array(items) => {
            PackedVector4Array::from_iter(items.iter().copied().map(vector4)).to_variant()
        }
        Value::PackedColorArray(items) => {
            PackedColorArray::from_iter(items.iter().copied().map(color)).to_variant()
        }
        Value::Array(items) => items
            .iter()
            .map(|item| to_variant(item, directory))
            .collect::<VarArray>()
            .to_variant(),
        Value::Dictionary(pairs) => {
            let pairs = pairs
                .iter()
                .map(|(key, value)| (to_variant(key, directory), to_variant(value, directory)));
            pairs.collect::<VarDictionary>().to_variant()
        }
    }
}

/// Returns a deep copy of a value that a script has made, or null if that is not
/// [finite](is_finite).
pub(crate) fn copy(value: &EngineValue) -> EngineValue {
    if is_finite(value) {
        detached(value, EngineValue::default).into_owned()
    } else {
        EngineValue::default()
    }
}

/// Whether Godot can copy and compare a value in a bounded time. It follows every path through a
/// container that contains itself.
pub(crate) fn is_finite(value: &Variant) -> bool {
    fn walk(value: &Variant, depth: usize, items_left: &mut usize) -> bool {
        let kind = value.get_type();
        *items_left = items_left.saturating_sub(1);
        let mut inner = |item: &Variant| walk(item, depth + 1, items_left) && *items_left > 0;
        match kind {
            _ if depth > COPIED_DEPTH_MAX => false,
            VariantType::ARRAY => (value.to::<AnyArray>().iter_shared()).all(|item| inner(&item)),
            VariantType::DICTIONARY => (value.to::<AnyDictionary>().iter_shared())
                .all(|(key, value)| inner(&key) && inner(&value)),
            _ => true,
        }
    }
    walk(value, 0, &mut { COPIED_ITEMS_MAX })
}

/// Returns a deep copy of a [finite](is_finite) value, because arrays are shared by reference and a
/// script must not modify the session's copy. `current` returns the value being replaced, which is
/// needed because a typed array can only be replaced by a typed array.
pub(crate) fn detached<'a>(
    variant: &'a EngineValue,
    current: impl FnOnce() -> EngineValue,
) -> Cow<'a, EngineValue> {
    match variant.kind() {
        kind if is_container(kind) => {
            let current = current();
            let is_typed = current.get_type() == variant.get_type()
                && current.call("is_typed", &[]).booleanize();
            let copy = variant.call("duplicate", &[true.to_variant()]);
            if !is_typed {
                return Cow::Owned(copy.into());
            }
            let typed = current.call("duplicate", &[]);
            typed.call("clear", &[]);
            typed.call("assign", &[copy]);
            Cow::Owned(typed.into())
        }
        kind if is_packed(kind) => Cow::Owned(variant.call("duplicate", &[]).into()),
        _ => Cow::Borrowed(variant),
    }
}

/// Whether two positions or rotations are equal up to rounding.
pub(crate) fn nearly_equal(one: &EngineValue, other: &EngineValue) -> bool {
    match one.kind() {
        kind if kind != other.kind() => false,
        VariantType::FLOAT => {
            let [one, other] = [one, other].map(|value| value.to::<f64>());
            (one - other).abs() < 1e-4
        }
        _ => one
            .call("is_equal_approx", &[Variant::clone(other)])
            .booleanize(),
    }
}

/// Whether the type is `Array` or `Dictionary`.
pub(crate) const fn is_container(kind: VariantType) -> bool {
    matches!(kind, VariantType::ARRAY | VariantType::DICTIONARY)
}

const fn is_packed(kind: VariantType) -> bool {
    matches!(
        kind,
        VariantType::PACKED_BYTE_ARRAY
            | VariantType::PACKED_INT32_ARRAY
            | VariantType::PACKED_INT64_ARRAY
            | VariantType::PACKED_FLOAT32_ARRAY
            | VariantType::PACKED_FLOAT64_ARRAY
            | VariantType::PACKED_STRING_ARRAY
            | VariantType::PACKED_VECTOR2_ARRAY
            | VariantType::PACKED_VECTOR3_ARRAY
            | VariantType::PACKED_VECTOR4_ARRAY
            | VariantType::PACKED_COLOR_ARRAY
    )
}

/// Returns a lower bound on a value's encoded size, without the elements of a container.
fn least_bytes(variant: &Variant, kind: VariantType) -> usize {
    1 + match kind {
        VariantType::STRING => variant.to::<GString>().len(),
        VariantType::STRING_NAME => variant.to::<StringName>().len(),
        VariantType::PACKED_STRING_ARRAY => {
            let items: PackedStringArray = variant.to();
            let items = items.as_slice().iter().take(MAX_VALUE_BYTES);
            items.map(|item| 1 + item.len()).sum()
        }
        kind if is_packed(kind) => variant.call("size", &[]).to::<i64>() as usize,
        _ => 0,
    }
}

/// Stops as soon as the value is certain to exceed `bytes_left`, however large it is.
fn value_at(
    variant: &Variant,
    directory: &NodeDirectory,
    depth: usize,
    bytes_left: &mut usize,
) -> Result<Value, Unsupported> {
    if depth > MAX_VALUE_DEPTH {
        return Err(Unsupported::TooDeep);
    }
    let kind = variant.get_type();
    let left = bytes_left.checked_sub(least_bytes(variant, kind));
    *bytes_left = left.ok_or(Unsupported::TooLarge)?;
    let value = match kind {
        VariantType::NIL => Value::Nil,
        VariantType::BOOL => Value::Bool(variant.to()),
        VariantType::INT => Value::Int(variant.to()),
        VariantType::FLOAT => Value::Float(variant.to()),
        VariantType::STRING => Value::String(variant.to::<GString>().to_string()),
        VariantType::STRING_NAME => Value::StringName(variant.to::<StringName>().to_string()),
        VariantType::NODE_PATH => Value::NodePath(variant.to::<NodePath>().to_string()),
        VariantType::VECTOR2 => Value::Vector2(pair(variant.to())),
        VariantType::VECTOR2I => {
            let v: Vector2i = variant.to();
            Value::Vector2i([v.x, v.y])
        }
        VariantType::VECTOR3 => Value::Vector3(triple(variant.to())),
        VariantType::VECTOR3I => {
            let v: Vector3i = variant.to();
            Value::Vector3i([v.x, v.y, v.z])
        }
        VariantType::VECTOR4 => Value::Vector4(quadruple(variant.to())),
        VariantType::QUATERNION => {
            let q: Quaternion = variant.to();
            Value::Quaternion([q.x, q.y, q.z, q.w])
        }
        VariantType::BASIS => Value::Basis(columns(variant.to())),
        VariantType::TRANSFORM2D => {
            let t: Transform2D = variant.to();
            Value::Transform2D([t.a.x, t.a.y, t.b.x, t.b.y, t.origin.x, t.origin.y])
        }
        VariantType::TRANSFORM3D => Value::Transform3D(transform_numbers(variant.to())),
        VariantType::COLOR => Value::Color(channels(variant.to())),
        VariantType::OBJECT => node_reference(variant, directory)?,
        VariantType::ARRAY => {
            let items: AnyArray = variant.to();
            let items = items
                .iter_shared()
                .map(|item| value_at(&item, directory, depth + 1, bytes_left));
            Value::Array(items.collect::<Result<_, _>>()?)
        }
        VariantType::DICTIONARY => {
            let pairs: AnyDictionary = variant.to();
            let pairs = pairs.iter_shared().map(|(key, value)| {
                Ok((
                    value_at(&key, directory, depth + 1, bytes_left)?,
                    value_at(&value, directory, depth + 1, bytes_left)?,
                ))
            });
            Value::Dictionary(pairs.collect::<Result<_, _>>()?)
        }
        _ => packed_value(variant)?,
    };
    Ok(value)
}

fn packed_value(variant: &Variant) -> Result<Value, Unsupported> {
    Ok(match variant.get_type() {
        VariantType::PACKED_BYTE_ARRAY => {
            Value::PackedByteArray(variant.to::<PackedByteArray>().to_vec())
        }
        VariantType::PACKED_INT32_ARRAY => {
            Value::PackedInt32Array(variant.to::<PackedInt32Array>().to_vec())
        }
        VariantType::PACKED_INT64_ARRAY => {
            Value::PackedInt64Array(variant.to::<PackedInt64Array>().to_vec())
        }
        VariantType::PACKED_FLOAT32_ARRAY => {
            Value::PackedFloat32Array(variant.to::<PackedFloat32Array>().to_vec())
        }
        VariantType::PACKED_FLOAT64_ARRAY => {
            Value::PackedFloat64Array(variant.to::<PackedFloat64Array>().to_vec())
        }
        VariantType::PACKED_STRING_ARRAY => {
            let items: PackedStringArray = variant.to();
            Value::PackedStringArray(items.as_slice().iter().map(GString::to_string).collect())
        }
        VariantType::PACKED_VECTOR2_ARRAY => {
            Value::PackedVector2Array(each(&variant.to::<PackedVector2Array>(), pair))
        }
        VariantType::PACKED_VECTOR3_ARRAY => {
            Value::PackedVector3Array(each(&variant.to::<PackedVector3Array>(), triple))
        }
        VariantType::PACKED_VECTOR4_ARRAY => {
            Value::PackedVector4Array(each(&variant.to::<PackedVector4Array>(), quadruple))
        }
        VariantType::PACKED_COLOR_ARRAY => {
            Value::PackedColorArray(each(&variant.to::<PackedColorArray>(), channels))
        }
        kind => return Err(Unsupported::Type(kind)),
    })
}

fn node_reference(variant: &Variant, directory: &NodeDirectory) -> Result<Value, Unsupported> {
    // Unchecked, because the object may have been freed. The lookup then finds no node.
    let Some(object) = variant.object_id_unchecked() else {
        return Ok(Value::Node(NodeId::ROOT));
    };
    directory
        .id_of(object)
        .or_else(|| directory.departed_id(object))
        .map(Value::Node)
        .or_else(|| is_freed(variant).then_some(Value::Nil))
        .ok_or(Unsupported::UnsyncedNode)
}

fn is_freed(variant: &Variant) -> bool {
    variant.get_type() == VariantType::OBJECT
        && (variant.object_id_unchecked()).is_some_and(|object| !object.lookup_validity())
}

/// Replaces a container's freed nodes with null, because a typed container refuses them.
pub(crate) fn without_freed(value: &EngineValue) -> Cow<'_, EngineValue> {
    let living = |item: Variant| {
        if is_freed(&item) {
            Variant::nil()
        } else {
            item
        }
    };
    let copy = match value.kind() {
        VariantType::ARRAY => {
            let items: AnyArray = value.to();
            let copy = || items.iter_shared().map(living).collect::<VarArray>();
            let has_freed = items.iter_shared().any(|item| is_freed(&item));
            has_freed.then(|| copy().to_variant())
        }
        VariantType::DICTIONARY => {
            let pairs: AnyDictionary = value.to();
            let copy = || {
                pairs
                    .iter_shared()
                    .map(|pair| (living(pair.0), living(pair.1)))
            };
            let has_freed =
                (pairs.iter_shared()).any(|pair| is_freed(&pair.0) || is_freed(&pair.1));
            has_freed.then(|| copy().collect::<VarDictionary>().to_variant())
        }
        _ => None,
    };
    copy.map_or(Cow::Borrowed(value), |copy| Cow::Owned(copy.into()))
}

fn each<T: godot::meta::PackedElement + Copy, const N: usize>(
    items: &PackedArray<T>,
    convert: fn(T) -> [f32; N],
) -> Vec<[f32; N]> {
    items.as_slice().iter().copied().map(convert).collect()
}

const fn pair(v: Vector2) -> [f32; 2] {
    [v.x, v.y]
}

pub(crate) const fn triple(v: Vector3) -> [f32; 3] {
    [v.x, v.y, v.z]
}

const fn quadruple(v: Vector4) -> [f32; 4] {
    [v.x, v.y, v.z, v.w]
}

const fn channels(c: Color) -> [f32; 4] {
    [c.r, c.g, c.b, c.a]
}

fn columns(basis: Basis) -> [f32; 9] {
    let [a, b, c] = [basis.col_a(), basis.col_b(), basis.col_c()];
    [a.x, a.y, a.z, b.x, b.y, b.z, c.x, c.y, c.z]
}

fn transform_numbers(transform: Transform3D) -> [f32; 12] {
    let mut numbers = [0.0; 12];
    numbers[..9].copy_from_slice(&columns(transform.basis));
    numbers[9..].copy_from_slice(&triple(transform.origin));
    numbers
}

const fn vector2([x, y]: [f32; 2]) -> Vector2 {
    Vector2::new(x, y)
}

const fn vector3([x, y, z]: [f32; 3]) -> Vector3 {
    Vector3::new(x, y, z)
}

const fn vector4([x, y, z, w]: [f32; 4]) -> Vector4 {
    Vector4::new(x, y, z, w)
}

const fn color([r, g, b, a]: [f32; 4]) -> Color {
    Color::from_rgba(r, g, b, a)
}

fn basis([ax, ay, az, bx, by, bz, cx, cy, cz]: &[f32; 9]) -> Basis {
    Basis::from_cols(
        Vector3::new(*ax, *ay, *az),
        Vector3::new(*bx, *by, *bz),
        Vector3::new(*cx, *cy, *cz),
    )
}

fn transform3d([columns @ .., x, y, z]: &[f32; 12]) -> Transform3D {
    Transform3D::new(basis(columns), Vector3::new(*x, *y, *z))
}
