//! Fingers, body, face and gaze: their quantization, their rates and their playout.
//!
//! Joints have the order and the axes of Godot's trackers. Lengths are in meters, before the
//! player's world scale.

mod body;
mod hand;
mod numbers;
mod playout;
mod state;
mod timeline;
mod writer;

pub use body::{BODY_JOINTS, Body, HIPS_AND_FEET};
pub use hand::{HAND_JOINTS, Hand, PALM, WRIST, grip_to_wrist};
pub use numbers::{compose, relative};
pub use playout::DetailPlayout;
pub use state::{Details, FACE_SHAPES, Face};
pub use writer::DetailWriter;

#[cfg(test)]
mod tests;
