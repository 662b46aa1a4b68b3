//! Values in a guest's memory, in the layout of `Variant` in `synced_mod.h`.
//!
//! A variant has 56 bytes: Godot's type number, a count, and 48 bytes with the content or a pointer
//! to it. Data behind a pointer uses the wire encoding, except that strings are NUL-terminated and
//! nested values are variants.

use synced_protocol::{
    bytes_io::put_varint,
    limits::{MAX_VALUE_BYTES, MAX_VALUE_DEPTH},
    value::{BodyState, Value},
};

use crate::{
    fault::Fault,
    guest::{GuestMemory, GuestWriter},
};

pub(crate) const VARIANT_BYTES: usize = 56;
const CONTENT: usize = 8;

/// The memory layout of a type's content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Layout {
    /// This many bytes inside the variant.
    Inline(usize),
    Text,
    /// An array of items of this many bytes each.
    Packed(usize),
    /// An array of pointers to strings.
    Texts,
    /// An array of variants.
    Values,
    /// An array of variants, alternating between keys and values.
    Pairs,
}

/// Godot's type number and the layout of each type, indexed by wire tag.
const TYPES: [(u32, Layout); 30] = [
    (0, Layout::Inline(0)),
    (1, Layout::Inline(1)),
    (2, Layout::Inline(8)),
    (3, Layout::Inline(8)),
    (4, Layout::Text),
    (21, Layout::Text),
    (22, Layout::Text),
    (5, Layout::Inline(8)),
    (6, Layout::Inline(8)),
    (9, Layout::Inline(12)),
    (10, Layout::Inline(12)),
    (12, Layout::Inline(16)),
    (15, Layout::Inline(16)),
    (17, Layout::Inline(36)),
    (11, Layout::Inline(24)),
    (18, Layout::Inline(48)),
    (20, Layout::Inline(16)),
    (24, Layout::Inline(8)),
    (29, Layout::Packed(1)),
    (30, Layout::Packed(4)),
    (31, Layout::Packed(8)),
    (32, Layout::Packed(4)),
    (33, Layout::Packed(8)),
    (34, Layout::Texts),
    (35, Layout::Packed(8)),
    (36, Layout::Packed(12)),
    (38, Layout::Packed(16)),
    (37, Layout::Packed(16)),
    (28, Layout::Values),
    (27, Layout::Pairs),
];

/// Writes a value to the variant at an address. Fails if it does not fit.
pub(crate) fn write(writer: &mut GuestWriter<'_>, at: usize, value: &Value) -> Result<(), Fault> {
    match value {
        Value::Body(body) => return write(writer, at, &transform(body)),
        Value::PackedStringArray(texts) => {
            let pointers = writer.take(8 * texts.len()).ok_or(Fault::Message)?;
            for (index, text) in texts.iter().enumerate() {
                let text = writer.text(text).ok_or(Fault::Message)?;
                writer.put(pointers + 8 * index, &text.to_le_bytes());
            }
            return head(writer, at, 23, texts.len(), Some(pointers));
        }
        Value::Array(items) => {
            let variants = writer
                .take(VARIANT_BYTES * items.len())
                .ok_or(Fault::Message)?;
            for (index, item) in items.iter().enumerate() {
                write(writer, variants + VARIANT_BYTES * index, item)?;
            }
            return head(writer, at, 28, items.len(), Some(variants));
        }
        Value::Dictionary(pairs) => {
            let variants = writer
                .take(2 * VARIANT_BYTES * pairs.len())
                .ok_or(Fault::Message)?;
            for (index, item) in pairs
                .iter()
                .flat_map(|(key, value)| [key, value])
                .enumerate()
            {
                write(writer, variants + VARIANT_BYTES * index, item)?;
            }
            return head(writer, at, 29, pairs.len(), Some(variants));
        }
        _ => {}
    }
    writer.with_scratch(|writer, encoded| {
        value.encode(encoded);
        write_encoded(writer, at, encoded)
    })
}

/// Writes a non-nested value from its wire encoding: a tag, a count for arrays and strings, and the
/// content.
fn write_encoded(writer: &mut GuestWriter<'_>, at: usize, encoded: &[u8]) -> Result<(), Fault> {
    let (&tag, content) = encoded.split_first().ok_or(Fault::Message)?;
    let (_, layout) = *TYPES.get(usize::from(tag)).ok_or(Fault::Message)?;
    let item_bytes = match layout {
        Layout::Inline(_) => {
            head(writer, at, tag, 0, None)?;
            writer.put(at + CONTENT, content);
            return Ok(());
        }
        Layout::Packed(bytes) => bytes,
        _ => 1,
    };
    let digits = 1 + content.iter().take_while(|byte| **byte >= 0x80).count();
    let content = content.get(digits..).ok_or(Fault::Message)?;
    // One more byte for a string's NUL terminator.
    let place = writer.take(content.len() + 1).ok_or(Fault::Message)?;
    writer.put(place, content);
    writer.put(place + content.len(), &[0]);
    head(writer, at, tag, content.len() / item_bytes, Some(place))
}

fn head(
    writer: &mut GuestWriter<'_>,
    at: usize,
    tag: u8,
    count: usize,
    place: Option<usize>,
) -> Result<(), Fault> {
    let (kind, _) = *TYPES.get(usize::from(tag)).ok_or(Fault::Message)?;
    writer.put(at, &kind.to_le_bytes());
    writer.put(
        at + 4,
        &u32::try_from(count)
            .map_err(|_| Fault::Message)?
            .to_le_bytes(),
    );
    writer.put(at + CONTENT, &[0; VARIANT_BYTES - CONTENT]);
    if let Some(place) = place {
        writer.put(at + CONTENT, &(place as u64).to_le_bytes());
    }
    Ok(())
}

/// Reads the variant at an address. Returns `None` if it is not a valid property value.
pub(crate) fn read(memory: GuestMemory<'_>, at: u64) -> Option<Value> {
    let mut encoded = Vec::new();
    encode(memory, at, 0, &mut encoded).ok()?;
    Value::from_bytes(&encoded).ok()
}

/// Appends a variant in the wire encoding, which the caller validates afterwards.
fn encode(memory: GuestMemory<'_>, at: u64, depth: usize, out: &mut Vec<u8>) -> Result<(), Fault> {
    let kind = memory.u32(at).ok_or(Fault::Answer)?;
    let count = memory.u32(at + 4).ok_or(Fault::Answer)? as usize;
    let content = at + CONTENT as u64;
    let tag = TYPES
        .iter()
        .position(|(number, _)| *number == kind)
        .ok_or(Fault::Answer)?;
    if depth > MAX_VALUE_DEPTH || count > MAX_VALUE_BYTES || out.len() > MAX_VALUE_BYTES {
        return Err(Fault::Answer);
    }
    out.push(u8::try_from(tag).map_err(|_| Fault::Answer)?);
    let layout = TYPES[tag].1;
    if let Layout::Inline(bytes) = layout {
        out.extend_from_slice(memory.bytes(content, bytes).ok_or(Fault::Answer)?);
        return Ok(());
    }
    let place = memory.u64(content).ok_or(Fault::Answer)?;
    put_varint(out, count);
    match layout {
        Layout::Inline(_) => {}
        Layout::Text => out.extend_from_slice(memory.bytes(place, count).ok_or(Fault::Answer)?),
        Layout::Packed(bytes) if count * bytes > MAX_VALUE_BYTES => return Err(Fault::Answer),
        Layout::Packed(bytes) => {
            out.extend_from_slice(memory.bytes(place, count * bytes).ok_or(Fault::Answer)?)
        }
        Layout::Texts => {
            for index in 0..count as u64 {
                let pointer = place.checked_add(8 * index).ok_or(Fault::Answer)?;
                let start = memory.u64(pointer).ok_or(Fault::Answer)?;
                let text = memory.text(start, MAX_VALUE_BYTES).ok_or(Fault::Answer)?;
                put_varint(out, text.len());
                out.extend_from_slice(text);
                if out.len() > MAX_VALUE_BYTES {
                    return Err(Fault::Answer);
                }
            }
        }
        Layout::Values | Layout::Pairs => {
            let variants = if layout == Layout::Pairs {
                2 * count
            } else {
                count
            };
            for index in 0..variants {
                let item = place
                    .checked_add((VARIANT_BYTES * index) as u64)
                    .ok_or(Fault::Answer)?;
                encode(memory, item, depth + 1, out)?;
            }
        }
    }
    Ok(())
}

/// Converts a body's state to a Godot transform.
fn transform(body: &BodyState) -> Value {
    let [x, y, z, w] = body.rotation;
    let [px, py, pz] = body.position;
    Value::Transform3D([
        1.0 - 2.0 * (y * y + z * z),
        2.0 * (x * y + w * z),
        2.0 * (x * z - w * y),
        2.0 * (x * y - w * z),
        1.0 - 2.0 * (x * x + z * z),
        2.0 * (y * z + w * x),
        2.0 * (x * z + w * y),
        2.0 * (y * z - w * x),
        1.0 - 2.0 * (x * x + y * y),
        px,
        py,
        pz,
    ])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{limits::MESSAGE_ADDRESSES, memory::Memory};

    fn through_memory(value: &Value) -> Option<Value> {
        let mut memory = Memory::new(Vec::new());
        let mut writer = GuestWriter::new(&mut memory, MESSAGE_ADDRESSES.start);
        let at = writer.take(VARIANT_BYTES).unwrap();
        write(&mut writer, at, value).unwrap();
        read(GuestMemory(memory.bytes()), at as u64)
    }

    #[test]
    fn every_type_round_trips_through_guest_memory() {
        let text = || "grün".to_owned();
        let nested = Value::Array(vec![Value::Int(1), Value::Array(vec![Value::Nil])]);
        for value in [
            Value::Nil,
            Value::Bool(true),
            Value::Int(-5),
            Value::Float(0.1),
            Value::String(text()),
            Value::StringName(text()),
            Value::NodePath(String::new()),
            Value::Vector2([1.0, 2.0]),
            Value::Vector2i([1, -2]),
            Value::Vector3([1.0, 2.0, 3.0]),
            Value::Vector3i([1, 2, 3]),
            Value::Vector4([1.0, 2.0, 3.0, 4.0]),
            Value::Quaternion([0.0, 0.0, 0.0, 1.0]),
            Value::Basis([3.0; 9]),
            Value::Transform2D([4.0; 6]),
            Value::Transform3D([5.0; 12]),
            Value::Color([1.0, 0.5, 0.25, 1.0]),
            Value::Node(synced_protocol::id::NodeId(77)),
            Value::PackedByteArray(vec![1, 2, 3]),
            Value::PackedInt32Array(vec![-1; 200]),
            Value::PackedInt64Array(vec![i64::MIN]),
            Value::PackedFloat32Array(vec![0.5; 3]),
            Value::PackedFloat64Array(vec![0.5; 3]),
            Value::PackedStringArray(vec![text(), String::new()]),
            Value::PackedVector2Array(vec![[1.0, 2.0]; 2]),
            Value::PackedVector3Array(vec![[1.0, 2.0, 3.0]; 2]),
            Value::PackedVector4Array(vec![[1.0, 2.0, 3.0, 4.0]; 2]),
            Value::PackedColorArray(vec![[1.0; 4]; 2]),
            Value::Dictionary(vec![(Value::String(text()), nested.clone())]),
            nested,
        ] {
            assert_eq!(through_memory(&value), Some(value));
        }
    }

    #[test]
    fn an_array_that_contains_itself_is_refused() {
        let mut memory = Memory::new(Vec::new());
        let at = MESSAGE_ADDRESSES.start;
        let mut writer = GuestWriter::new(&mut memory, at);
        for index in 0..2 {
            head(&mut writer, at + VARIANT_BYTES * index, 28, 2, Some(at)).unwrap();
        }
        assert_eq!(read(GuestMemory(memory.bytes()), at as u64), None);
    }

    #[test]
    fn a_body_state_is_passed_as_a_transform() {
        let half = std::f32::consts::FRAC_1_SQRT_2;
        let body = BodyState {
            position: [1.0, 2.0, 3.0],
            rotation: [0.0, 0.0, half, half],
            ..BodyState::default()
        };
        let Some(Value::Transform3D(numbers)) = through_memory(&Value::Body(body)) else {
            panic!("not a transform");
        };
        // A quarter turn about z: x becomes y, and y becomes -x.
        let expected = [0.0, 1.0, 0.0, -1.0, 0.0, 0.0, 0.0, 0.0, 1.0, 1.0, 2.0, 3.0];
        let difference = numbers
            .iter()
            .zip(expected)
            .map(|(a, b): (&f32, f32)| (a - b).abs());
        assert!(difference.fold(0.0, f32::max) < 1e-6, "{numbers:?}");
    }
}
