//! The fallback layout for joints that do not form a plausible hand. It stores fixed-width
//! positions relative to the parent joint, and absolute orientations.

use super::{
    hand::{HandInSteps, JointInSteps, ORIENTATIONS, RADIUS_BITS},
    skeleton::{JOINTS, PARENT},
};
use crate::{
    bits::{BitReader, BitWriter, signed_width},
    error::DecodeError,
};

const WIDTH_BITS: u32 = 5;

pub(super) fn put(hand: &HandInSteps, writer: &mut BitWriter<'_>) {
    let positions = hand
        .0
        .map(|joint| joint.position.map(|steps| steps.round() as i32));
    let offsets: [[i32; 3]; JOINTS] = std::array::from_fn(|joint| {
        let parent = parent(&positions, joint);
        std::array::from_fn(|axis| positions[joint][axis].wrapping_sub(parent[axis]))
    });
    let width = |offsets: &[[i32; 3]]| offsets.iter().flatten().map(|n| signed_width(*n)).max();
    let [palm_width, offset_width] =
        [&offsets[..1], &offsets[1..]].map(|offsets| width(offsets).unwrap_or(0));
    writer.put(palm_width, WIDTH_BITS);
    writer.put(offset_width, WIDTH_BITS);
    for (index, (joint, offset)) in hand.0.iter().zip(offsets).enumerate() {
        let width = if index == 0 { palm_width } else { offset_width };
        offset
            .iter()
            .for_each(|steps| writer.put(steps.cast_unsigned(), width));
        ORIENTATIONS.put(writer, ORIENTATIONS.quantize(joint.orientation));
        writer.put(joint.radius.cast_unsigned(), RADIUS_BITS);
    }
}

pub(super) fn take(reader: &mut BitReader<'_>) -> Result<HandInSteps, DecodeError> {
    let palm_width = reader.take(WIDTH_BITS)?;
    let offset_width = reader.take(WIDTH_BITS)?;
    let mut positions = [[0; 3]; JOINTS];
    let mut hand = HandInSteps([JointInSteps::NONE; JOINTS]);
    for joint in 0..JOINTS {
        let width = if joint == 0 { palm_width } else { offset_width };
        let parent = parent(&positions, joint);
        for (axis, steps) in positions[joint].iter_mut().enumerate() {
            *steps = parent[axis].wrapping_add(reader.take_signed(width)?);
        }
        hand.0[joint] = JointInSteps {
            position: positions[joint].map(f64::from),
            orientation: ORIENTATIONS.dequantize(ORIENTATIONS.take(reader)?),
            radius: reader.take(RADIUS_BITS)?.cast_signed(),
        };
    }
    Ok(hand)
}

/// Returns the position of a joint's parent, or the origin for the palm, which has no parent.
fn parent(positions: &[[i32; 3]; JOINTS], joint: usize) -> [i32; 3] {
    match joint {
        0 => [0; 3],
        _ => positions[PARENT[joint]],
    }
}
