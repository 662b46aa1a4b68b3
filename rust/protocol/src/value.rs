//! Values of replicated properties: the Godot Variant types that can be transferred between
//! machines.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

pub use crate::body_value::DETERMINANT_MIN;
use crate::{
    bytes_io::{Reader, put_text, put_varint, varint_len},
    error::DecodeError,
    id::NodeId,
    limits::{MAX_VALUE_BYTES, MAX_VALUE_DEPTH, MAX_VALUE_MEMORY_BYTES},
    memory::{self, MemoryBudget},
};

/// A Godot Variant.
///
/// NaN never equals itself, so the Godot layer and the servers reject it. See
/// [`Value::has_sound_numbers`].
#[derive(Debug, Clone, PartialEq, Default)]
pub enum Value {
    /// `null`.
    #[default]
    Nil,
    /// `bool`.
    Bool(bool),
    /// `int`.
    Int(i64),
    /// `float`.
    Float(f64),
    /// `String`.
    String(String),
    /// `StringName`.
    StringName(String),
    /// `NodePath`.
    NodePath(String),
    /// `Vector2`: x, y.
    Vector2([f32; 2]),
    /// `Vector2i`: x, y.
    Vector2i([i32; 2]),
    /// `Vector3`: x, y, z.
    Vector3([f32; 3]),
    /// `Vector3i`: x, y, z.
    Vector3i([i32; 3]),
    /// `Vector4`: x, y, z, w.
    Vector4([f32; 4]),
    /// `Quaternion`: x, y, z, w.
    Quaternion([f32; 4]),
    /// `Basis`: its three columns (the axes x, y, z).
    Basis([f32; 9]),
    /// `Transform2D`: its columns x, y, then the origin.
    Transform2D([f32; 6]),
    /// `Transform3D`: the basis as above, then the origin.
    Transform3D([f32; 12]),
    /// `Color`: r, g, b, a.
    Color([f32; 4]),
    /// A reference to a synced node; [`NodeId::ROOT`] is null.
    Node(NodeId),
    /// `PackedByteArray`.
    PackedByteArray(Vec<u8>),
    /// `PackedInt32Array`.
    PackedInt32Array(Vec<i32>),
    /// `PackedInt64Array`.
    PackedInt64Array(Vec<i64>),
    /// `PackedFloat32Array`.
    PackedFloat32Array(Vec<f32>),
    /// `PackedFloat64Array`.
    PackedFloat64Array(Vec<f64>),
    /// `PackedStringArray`.
    PackedStringArray(Vec<String>),
    /// `PackedVector2Array`.
    PackedVector2Array(Vec<[f32; 2]>),
    /// `PackedVector3Array`.
    PackedVector3Array(Vec<[f32; 3]>),
    /// `PackedVector4Array`.
    PackedVector4Array(Vec<[f32; 4]>),
    /// `PackedColorArray`.
    PackedColorArray(Vec<[f32; 4]>),
    /// `Array`.
    Array(Vec<Value>),
    /// `Dictionary`: pairs in insertion order.
    Dictionary(Vec<(Value, Value)>),
    /// A physics body in motion; as a Variant, its transform.
    Body(BodyState),
}

const _: () = assert!(size_of::<Value>() + 24 <= memory::VALUE_BYTES);

/// The state of a physics body, in global coordinates. A 2D body lies in the x-y plane, with 100
/// pixels per meter.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct BodyState {
    /// The position in meters.
    pub position: [f32; 3],
    /// A unit quaternion: x, y, z, w.
    pub rotation: [f32; 4],
    /// The linear velocity in meters per second.
    pub linear_velocity: [f32; 3],
    /// The angular velocity in radians per second.
    pub angular_velocity: [f32; 3],
}

impl BodyState {
    /// The maximum linear and angular speed. It is higher than any speed that physics engines
    /// simulate.
    pub const SPEED_MAX: f32 = 10_000.0;
    /// The maximum distance of a body from the origin along each axis. Beyond it, the rounding
    /// error of a coordinate exceeds a meter.
    pub const POSITION_MAX: f32 = 1e7;
    /// The maximum difference between the squared length of a rotation and 1.
    const ROTATION_ERROR_MAX: f32 = 0.01;

    /// Whether a physics engine could have produced this state: the position is within
    /// [`Self::POSITION_MAX`], the speeds are within [`Self::SPEED_MAX`], and the rotation is a
    /// unit quaternion.
    #[must_use]
    pub fn is_plausible(&self) -> bool {
        let squares = |parts: &[f32]| parts.iter().map(|part| part * part).sum::<f32>();
        let is_slow = |velocity| squares(velocity) <= Self::SPEED_MAX * Self::SPEED_MAX;
        self.position
            .iter()
            .all(|part| part.abs() <= Self::POSITION_MAX)
            && (squares(&self.rotation) - 1.0).abs() <= Self::ROTATION_ERROR_MAX
            && is_slow(&self.linear_velocity)
            && is_slow(&self.angular_velocity)
    }
}

impl Value {
    /// The maximum magnitude of an element of a basis or transform. Engines compute its cube, which
    /// must not overflow.
    pub const TRANSFORM_MAX: f32 = 1e12;

    /// Whether the value contains no NaN and no transform element above [`Self::TRANSFORM_MAX`].
    /// NaN does not equal itself, and an unbounded transform breaks physics. Packed arrays are not
    /// checked.
    #[must_use]
    pub fn has_sound_numbers(&self) -> bool {
        let are_numbers = |parts: &[f32]| !parts.iter().any(|part| part.is_nan());
        let are_bounded =
            |parts: &[f32]| parts.iter().all(|part| part.abs() <= Self::TRANSFORM_MAX);
        match self {
            Self::Float(number) => !number.is_nan(),
            Self::Vector2(parts) => are_numbers(parts),
            Self::Vector3(parts) => are_numbers(parts),
            Self::Vector4(parts) | Self::Quaternion(parts) | Self::Color(parts) => {
                are_numbers(parts)
            }
            Self::Basis(parts) => are_bounded(parts),
            Self::Transform2D(parts) => are_bounded(parts),
            Self::Transform3D(parts) => are_bounded(parts),
            Self::Array(items) => items.iter().all(Self::has_sound_numbers),
            Self::Dictionary(pairs) => pairs
                .iter()
                .all(|(key, value)| key.has_sound_numbers() && value.has_sound_numbers()),
            Self::Body(body) => body.is_plausible(),
            _ => true,
        }
    }

    /// Appends the encoded value: a type tag, then the content, little-endian.
    pub fn encode(&self, out: &mut Vec<u8>) {
        out.push(self.tag());
        match self {
            Self::Nil => {}
            Self::Bool(value) => out.push(u8::from(*value)),
            Self::Int(value) => value.put(out),
            Self::Float(value) => value.put(out),
            Self::String(text) | Self::StringName(text) | Self::NodePath(text) => {
                put_text(out, text)
            }
            Self::Vector2(numbers) => numbers.put(out),
            Self::Vector2i(numbers) => numbers.put(out),
            Self::Vector3(numbers) => numbers.put(out),
            Self::Vector3i(numbers) => numbers.put(out),
            Self::Vector4(numbers) | Self::Quaternion(numbers) | Self::Color(numbers) => {
                numbers.put(out)
            }
            Self::Basis(numbers) => numbers.put(out),
            Self::Transform2D(numbers) => numbers.put(out),
            Self::Transform3D(numbers) => numbers.put(out),
            Self::Body(body) => body.put(out),
            Self::Node(node) => out.extend_from_slice(&node.0.to_le_bytes()),
            Self::PackedByteArray(bytes) => put_bytes(bytes, out),
            Self::PackedInt32Array(items) => put_packed(items, out),
            Self::PackedInt64Array(items) => put_packed(items, out),
            Self::PackedFloat32Array(items) => put_packed(items, out),
            Self::PackedFloat64Array(items) => put_packed(items, out),
            Self::PackedStringArray(items) => put_packed(items, out),
            Self::PackedVector2Array(items) => put_packed(items, out),
            Self::PackedVector3Array(items) => put_packed(items, out),
            Self::PackedVector4Array(items) | Self::PackedColorArray(items) => {
                put_packed(items, out)
            }
            Self::Array(items) => {
                put_varint(out, items.len());
                items.iter().for_each(|item| item.encode(out));
            }
            Self::Dictionary(pairs) => {
                put_varint(out, pairs.len());
                for (key, value) in pairs {
                    key.encode(out);
                    value.encode(out);
                }
            }
        }
    }

    /// Decodes the next value within a memory budget.
    pub(crate) fn decode(
        reader: &mut Reader<'_>,
        budget: &mut MemoryBudget,
    ) -> Result<Self, DecodeError> {
        budget.charge(memory::VALUE_BYTES)?;
        Self::decode_at(reader, budget, 0, 0)
    }

    /// Decodes a value that spans all of `bytes`. Allocates at most one [`Value`] per input byte.
    ///
    /// # Errors
    /// Returns [`DecodeError::TooLong`] if the value exceeds [`MAX_VALUE_BYTES`] or
    /// [`MAX_VALUE_MEMORY_BYTES`], or another [`DecodeError`] if it is malformed.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, DecodeError> {
        if bytes.len() > MAX_VALUE_BYTES {
            return Err(DecodeError::TooLong {
                what: "value",
                limit: MAX_VALUE_BYTES,
            });
        }
        let mut reader = Reader::new(bytes);
        let mut budget = MemoryBudget::new("value memory", MAX_VALUE_MEMORY_BYTES);
        let value = Self::decode(&mut reader, &mut budget)?;
        reader.finish()?;
        memory::charge_message(budget.used())?;
        Ok(value)
    }

    /// The value's [`memory`] cost, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        memory::VALUE_BYTES + self.heap_bytes()
    }

    /// Whether the value's memory cost depends on its content, as it does for strings, arrays and
    /// dictionaries.
    #[must_use]
    pub const fn has_variable_size(&self) -> bool {
        matches!(self.tag(), 4..=6 | 18..=29)
    }

    /// Whether the value is an array, a dictionary or a packed array.
    #[must_use]
    pub const fn is_container(&self) -> bool {
        matches!(self.tag(), 18..=29)
    }

    /// The value's [`frame_weight`](memory::frame_weight), in bytes.
    #[must_use]
    pub fn frame_weight(&self) -> usize {
        memory::frame_weight(self.encoded_len(), self.memory_bytes())
    }

    fn heap_bytes(&self) -> usize {
        match self {
            Self::Nil
            | Self::Bool(_)
            | Self::Int(_)
            | Self::Float(_)
            | Self::Vector2(_)
            | Self::Vector2i(_)
            | Self::Vector3(_)
            | Self::Vector3i(_)
            | Self::Vector4(_)
            | Self::Quaternion(_)
            | Self::Color(_)
            | Self::Node(_) => 0,
            Self::Basis(_) | Self::Transform2D(_) | Self::Transform3D(_) | Self::Body(_) => {
                memory::TRANSFORM_BYTES
            }
            Self::String(text) => memory::text_bytes(text),
            Self::StringName(text) => memory::NAME_BYTES + memory::text_bytes(text),
            Self::NodePath(text) => {
                let parts = text.split(['/', ':']).count();
                (1 + parts) * memory::NAME_BYTES + memory::text_bytes(text)
            }
            Self::PackedByteArray(items) => packed_memory(items),
            Self::PackedInt32Array(items) => packed_memory(items),
            Self::PackedInt64Array(items) => packed_memory(items),
            Self::PackedFloat32Array(items) => packed_memory(items),
            Self::PackedFloat64Array(items) => packed_memory(items),
            Self::PackedVector2Array(items) => packed_memory(items),
            Self::PackedVector3Array(items) => packed_memory(items),
            Self::PackedVector4Array(items) | Self::PackedColorArray(items) => packed_memory(items),
            Self::PackedStringArray(items) => {
                let item = |text: &String| memory::ITEM_BYTES + memory::text_bytes(text);
                memory::ARRAY_BYTES + items.iter().map(item).sum::<usize>()
            }
            Self::Array(items) => {
                array_memory(items.len()) + items.iter().map(Self::heap_bytes).sum::<usize>()
            }
            Self::Dictionary(pairs) => {
                let pair = |(key, value): &(Self, Self)| key.heap_bytes() + value.heap_bytes();
                dictionary_memory(pairs.len()) + pairs.iter().map(pair).sum::<usize>()
            }
        }
    }

    /// The size of the encoded value, in bytes.
    #[must_use]
    pub fn encoded_len(&self) -> usize {
        let content = match self {
            Self::Nil => 0,
            Self::Bool(_) => 1,
            Self::Int(_) | Self::Float(_) | Self::Node(_) => 8,
            Self::String(text) | Self::StringName(text) | Self::NodePath(text) => text_len(text),
            Self::Vector2(numbers) => size_of_val(numbers),
            Self::Vector2i(numbers) => size_of_val(numbers),
            Self::Vector3(numbers) => size_of_val(numbers),
            Self::Vector3i(numbers) => size_of_val(numbers),
            Self::Vector4(numbers) | Self::Quaternion(numbers) | Self::Color(numbers) => {
                size_of_val(numbers)
            }
            Self::Basis(numbers) => size_of_val(numbers),
            Self::Transform2D(numbers) => size_of_val(numbers),
            Self::Transform3D(numbers) => size_of_val(numbers),
            Self::Body(_) => BodyState::MIN_BYTES,
            Self::PackedByteArray(items) => packed_len(items),
            Self::PackedInt32Array(items) => packed_len(items),
            Self::PackedInt64Array(items) => packed_len(items),
            Self::PackedFloat32Array(items) => packed_len(items),
            Self::PackedFloat64Array(items) => packed_len(items),
            Self::PackedStringArray(items) => {
                varint_len(items.len()) + items.iter().map(|text| text_len(text)).sum::<usize>()
            }
            Self::PackedVector2Array(items) => packed_len(items),
            Self::PackedVector3Array(items) => packed_len(items),
            Self::PackedVector4Array(items) | Self::PackedColorArray(items) => packed_len(items),
            Self::Array(items) => {
                varint_len(items.len()) + items.iter().map(Self::encoded_len).sum::<usize>()
            }
            Self::Dictionary(pairs) => {
                let pair_len =
                    |(key, value): &(Self, Self)| key.encoded_len() + value.encoded_len();
                varint_len(pairs.len()) + pairs.iter().map(pair_len).sum::<usize>()
            }
        };
        1 + content
    }

    /// The nesting depth of arrays and dictionaries, or 0 for other values.
    #[must_use]
    pub fn depth(&self) -> usize {
        match self {
            Self::Array(items) => 1 + items.iter().map(Self::depth).max().unwrap_or(0),
            Self::Dictionary(pairs) => {
                1 + pairs
                    .iter()
                    .map(|(key, value)| key.depth().max(value.depth()))
                    .max()
                    .unwrap_or(0)
            }
            _ => 0,
        }
    }

    /// Decodes a value at nesting level `depth`. The last `reserved` bytes of the input belong to
    /// the enclosing arrays and dictionaries. A container is charged to the budget before it is
    /// allocated.
    fn decode_at(
        reader: &mut Reader<'_>,
        budget: &mut MemoryBudget,
        depth: usize,
        reserved: usize,
    ) -> Result<Self, DecodeError> {
        match reader.u8()? {
            28 | 29 if depth >= MAX_VALUE_DEPTH => Err(DecodeError::TooDeep),
            28 => {
                let count = take_count(reader, reserved, 1)?;
                budget.charge(array_memory(count))?;
                let item =
                    |following| Self::decode_at(reader, budget, depth + 1, reserved + following);
                take_items(count, item).map(Self::Array)
            }
            29 => {
                let count = take_count(reader, reserved, 2)?;
                budget.charge(dictionary_memory(count))?;
                let pair = |following: usize| {
                    let reserved = reserved + 2 * following;
                    let key = Self::decode_at(reader, budget, depth + 1, reserved + 1)?;
                    Ok((key, Self::decode_at(reader, budget, depth + 1, reserved)?))
                };
                take_items(count, pair).map(Self::Dictionary)
            }
            tag => {
                let value = Self::decode_flat(tag, reader, reserved)?;
                budget.charge(value.heap_bytes())?;
                Ok(value)
            }
        }
    }

    /// Decodes the content of a value that contains no other values.
    fn decode_flat(tag: u8, reader: &mut Reader<'_>, reserved: usize) -> Result<Self, DecodeError> {
        Ok(match tag {
            0 => Self::Nil,
            1 => Self::Bool(reader.flag("bool")?),
            2 => Self::Int(reader.i64()?),
            3 => Self::Float(reader.f64()?),
            4 => Self::String(String::take(reader)?),
            5 => Self::StringName(String::take(reader)?),
            6 => Self::NodePath(String::take(reader)?),
            7 => Self::Vector2(Encoded::take(reader)?),
            8 => Self::Vector2i(Encoded::take(reader)?),
            9 => Self::Vector3(Encoded::take(reader)?),
            10 => Self::Vector3i(Encoded::take(reader)?),
            11 => Self::Vector4(Encoded::take(reader)?),
            12 => Self::Quaternion(Encoded::take(reader)?),
            13 => Self::Basis(Encoded::take(reader)?),
            14 => Self::Transform2D(Encoded::take(reader)?),
            15 => Self::Transform3D(Encoded::take(reader)?),
            16 => Self::Color(Encoded::take(reader)?),
            17 => Self::Node(NodeId(reader.u64()?)),
            18 => Self::PackedByteArray(take_bytes(reader, reserved)?),
            19 => Self::PackedInt32Array(take_packed(reader, reserved)?),
            20 => Self::PackedInt64Array(take_packed(reader, reserved)?),
            21 => Self::PackedFloat32Array(take_packed(reader, reserved)?),
            22 => Self::PackedFloat64Array(take_packed(reader, reserved)?),
            23 => Self::PackedStringArray(take_packed(reader, reserved)?),
            24 => Self::PackedVector2Array(take_packed(reader, reserved)?),
            25 => Self::PackedVector3Array(take_packed(reader, reserved)?),
            26 => Self::PackedVector4Array(take_packed(reader, reserved)?),
            27 => Self::PackedColorArray(take_packed(reader, reserved)?),
            30 => Self::Body(Encoded::take(reader)?),
            tag => return Err(DecodeError::BadTag { what: "value", tag }),
        })
    }

    const fn tag(&self) -> u8 {
        match self {
            Self::Nil => 0,
            Self::Bool(_) => 1,
            Self::Int(_) => 2,
            Self::Float(_) => 3,
            Self::String(_) => 4,
            Self::StringName(_) => 5,
            Self::NodePath(_) => 6,
            Self::Vector2(_) => 7,
            Self::Vector2i(_) => 8,
            Self::Vector3(_) => 9,
            Self::Vector3i(_) => 10,
            Self::Vector4(_) => 11,
            Self::Quaternion(_) => 12,
            Self::Basis(_) => 13,
            Self::Transform2D(_) => 14,
            Self::Transform3D(_) => 15,
            Self::Color(_) => 16,
            Self::Node(_) => 17,
            Self::PackedByteArray(_) => 18,
            Self::PackedInt32Array(_) => 19,
            Self::PackedInt64Array(_) => 20,
            Self::PackedFloat32Array(_) => 21,
            Self::PackedFloat64Array(_) => 22,
            Self::PackedStringArray(_) => 23,
            Self::PackedVector2Array(_) => 24,
            Self::PackedVector3Array(_) => 25,
            Self::PackedVector4Array(_) => 26,
            Self::PackedColorArray(_) => 27,
            Self::Array(_) => 28,
            Self::Dictionary(_) => 29,
            Self::Body(_) => 30,
        }
    }
}

/// Content with a fixed encoding.
trait Encoded: Sized {
    const MIN_BYTES: usize;
    fn put(&self, out: &mut Vec<u8>);
    fn take(reader: &mut Reader<'_>) -> Result<Self, DecodeError>;
}

macro_rules! encoded_numbers {
    ($($kind:ident),+) => {$(
        impl Encoded for $kind {
            const MIN_BYTES: usize = size_of::<Self>();

            fn put(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&self.to_le_bytes());
            }

            fn take(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
                reader.$kind()
            }
        }
    )+};
}

encoded_numbers!(i32, i64, f32, f64);

impl Encoded for String {
    const MIN_BYTES: usize = 1;

    fn put(&self, out: &mut Vec<u8>) {
        put_text(out, self);
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.text("text", MAX_VALUE_BYTES).map(str::to_owned)
    }
}

impl<T: Encoded + Copy + Default, const N: usize> Encoded for [T; N] {
    const MIN_BYTES: usize = N * T::MIN_BYTES;

    fn put(&self, out: &mut Vec<u8>) {
        self.iter().for_each(|number| number.put(out));
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut numbers = [T::default(); N];
        for number in &mut numbers {
            *number = T::take(reader)?;
        }
        Ok(numbers)
    }
}

impl Encoded for BodyState {
    const MIN_BYTES: usize = size_of::<Self>();

    fn put(&self, out: &mut Vec<u8>) {
        self.position.put(out);
        self.rotation.put(out);
        self.linear_velocity.put(out);
        self.angular_velocity.put(out);
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            position: Encoded::take(reader)?,
            rotation: Encoded::take(reader)?,
            linear_velocity: Encoded::take(reader)?,
            angular_velocity: Encoded::take(reader)?,
        })
    }
}

/// Numbers have the same size when encoded as in memory.
fn packed_len<T: Copy>(items: &[T]) -> usize {
    varint_len(items.len()) + size_of_val(items)
}

const fn packed_memory<T: Copy>(items: &[T]) -> usize {
    memory::ARRAY_BYTES + 2 * size_of_val(items)
}

/// The cost of an array, excluding the heap memory of its items.
const fn array_memory(items: usize) -> usize {
    memory::ARRAY_BYTES + items * memory::VALUE_BYTES
}

/// The cost of a dictionary, excluding the heap memory of its keys and values.
const fn dictionary_memory(pairs: usize) -> usize {
    memory::DICTIONARY_BYTES + pairs * (memory::ENTRY_BYTES + 2 * memory::VALUE_BYTES)
}

fn text_len(text: &str) -> usize {
    varint_len(text.len()) + text.len()
}

fn put_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    put_varint(out, bytes.len());
    out.extend_from_slice(bytes);
}

fn put_packed<T: Encoded>(items: &[T], out: &mut Vec<u8>) {
    put_varint(out, items.len());
    items.iter().for_each(|item| item.put(out));
}

fn take_bytes(reader: &mut Reader<'_>, reserved: usize) -> Result<Vec<u8>, DecodeError> {
    take_count(reader, reserved, 1).and_then(|count| Ok(reader.take(count)?.to_vec()))
}

fn take_packed<T: Encoded>(
    reader: &mut Reader<'_>,
    reserved: usize,
) -> Result<Vec<T>, DecodeError> {
    let count = take_count(reader, reserved, T::MIN_BYTES)?;
    take_items(count, |_| T::take(reader))
}

/// Reads `count` items. Each call of `item` receives the number of items that remain after it.
fn take_items<T>(
    count: usize,
    mut item: impl FnMut(usize) -> Result<T, DecodeError>,
) -> Result<Vec<T>, DecodeError> {
    let mut items = Vec::with_capacity(count);
    for following in (0..count).rev() {
        items.push(item(following)?);
    }
    Ok(items)
}

/// Reads the length of an array. Fails before allocating if the items cannot fit in the remaining
/// input, excluding the bytes `reserved` for enclosing arrays. A value therefore allocates at most
/// one item per input byte, and each array is allocated once.
fn take_count(
    reader: &mut Reader<'_>,
    reserved: usize,
    item_bytes: usize,
) -> Result<usize, DecodeError> {
    let count = reader.varint("array", MAX_VALUE_BYTES)?;
    if count * item_bytes > reader.rest().len().saturating_sub(reserved) {
        return Err(DecodeError::Truncated);
    }
    Ok(count)
}

/// Messages embed a value as encoded bytes, because serde does not limit recursion depth.
impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        crate::scratch::with_buffer(|bytes| {
            self.encode(bytes);
            serializer.serialize_bytes(bytes)
        })
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = <&serde_bytes::Bytes>::deserialize(deserializer)?;
        Self::from_bytes(bytes).map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn nested(depth: usize) -> Value {
        (0..depth).fold(Value::Nil, |inner, _| Value::Array(vec![inner]))
    }

    #[test]
    fn nesting_is_limited_to_the_maximum_depth() {
        let round_trip = |value: &Value| {
            let mut bytes = Vec::new();
            value.encode(&mut bytes);
            Value::from_bytes(&bytes)
        };
        let deepest = nested(MAX_VALUE_DEPTH);
        assert_eq!(deepest.depth(), MAX_VALUE_DEPTH);
        assert_eq!(round_trip(&deepest), Ok(deepest.clone()));
        assert_eq!(
            round_trip(&nested(MAX_VALUE_DEPTH + 1)),
            Err(DecodeError::TooDeep)
        );
    }

    #[test]
    fn nan_and_huge_transforms_are_invalid() {
        let still = BodyState {
            rotation: [0.0, 0.0, 0.0, 1.0],
            ..BodyState::default()
        };
        let far = |distance| BodyState {
            position: [distance, 0.0, 0.0],
            ..still
        };
        assert!(Value::Body(far(1e6)).has_sound_numbers());
        let unsound = [
            Value::Body(BodyState::default()),
            Value::Body(far(1e8)),
            Value::Body(far(f32::NAN)),
            Value::Transform3D([1e13; 12]),
            Value::Array(vec![Value::Float(f64::NAN)]),
        ];
        for value in unsound {
            assert!(!value.has_sound_numbers(), "{value:?}");
        }
    }

    #[test]
    fn items_that_do_not_fit_the_remaining_bytes_are_refused() {
        let (array, dictionary, bytes, numbers) = (28, 29, 18, 19);
        let cases: [&[u8]; 5] = [
            &[bytes, 0xff, 0x7f],
            &[numbers, 2, 0, 0, 0, 0, 0, 0, 0],
            &[array, 2, 0],
            &[dictionary, 2, 0, 0, 0],
            &[array, 3, array, 2, 0, 0, 0],
        ];
        for bytes in cases {
            assert_eq!(Value::from_bytes(bytes), Err(DecodeError::Truncated));
        }
    }

    #[test]
    fn an_oversized_value_is_refused() {
        let bytes = vec![0; MAX_VALUE_BYTES + 1];
        assert_matches!(Value::from_bytes(&bytes), Err(DecodeError::TooLong { .. }));
    }
}
