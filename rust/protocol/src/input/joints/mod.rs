//! The joints of a tracked hand and their encoding.
//!
//! Each joint is encoded relative to its parent, because real hands have similar bones. Joints that
//! do not resemble a hand fall back to a larger layout.

mod bone_chain;
mod hand;
mod independent;
mod skeleton;

use crate::{
    bits::{BitReader, BitWriter},
    error::DecodeError,
    time::Micros,
};
use hand::HandInSteps;

pub use skeleton::{HandJoints, JOINTS, Joint};

/// The maximum encoded size of a hand whose joints are within 12 cm of their parents. A real hand
/// takes about 120 bytes.
pub const MAX_JOINTS_BYTES: usize = 200;
/// The maximum position error of a decoded joint, in meters.
pub const JOINT_POSITION_ERROR_M_MAX: f32 = 1e-3;
/// The maximum orientation error of a decoded joint, in radians.
pub const JOINT_ORIENTATION_ERROR_RAD_MAX: f32 = 0.5_f32.to_radians();

/// Appends a hand's joints, without the timestamp. Out-of-range numbers are clamped, NaN becomes
/// zero, and an invalid orientation becomes the identity.
pub fn encode_joints(hand: &HandJoints, out: &mut Vec<u8>) {
    let (begin, hand) = (out.len(), HandInSteps::of(hand));
    if let Some(chain) = bone_chain::BoneChain::of(&hand) {
        let mut writer = BitWriter::new(out);
        writer.put(1, 1);
        chain.put(&mut writer);
        writer.finish();
        if out.len() - begin <= MAX_JOINTS_BYTES {
            return;
        }
        out.truncate(begin);
    }
    let mut writer = BitWriter::new(out);
    writer.put(0, 1);
    independent::put(&hand, &mut writer);
    writer.finish();
}

/// Decodes the output of [`encode_joints`].
///
/// # Errors
/// Returns a [`DecodeError`] if the input is truncated, has trailing bytes or is otherwise
/// malformed.
pub fn decode_joints(bytes: &[u8], sampled_at: Micros) -> Result<HandJoints, DecodeError> {
    let mut reader = BitReader::new(bytes);
    let hand = match reader.take(1)? {
        0 => independent::take(&mut reader)?,
        _ => bone_chain::BoneChain::take(&mut reader)?.hand(),
    };
    reader.finish()?;
    Ok(hand.joints(sampled_at))
}

#[cfg(test)]
mod tests;
