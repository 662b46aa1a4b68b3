//! Infers the posture of a humanoid from its player's head and wrists, and optionally hips and
//! feet. It needs no engine, does no I/O and never allocates.
//!
//! Create a [`Posture`] from a model's [`Proportions`], and pass it the [`Tracking`] of each frame.
//! The [`Solution`] has the rotations of the torso, and a target and a pole for each limb, which
//! two-bone IK solves.
//!
//! A body faces -Z, with +Y up and its left side at -X. Pairs are `[left, right]`.
//!
//! Internally, every player and model is scaled to an eye height of 1.6 m. Lengths and speeds in
//! the private modules refer to that size, and angles are in radians. The [`Weights`] in their
//! formulas are fitted to motion capture: see `DESIGN.md`.

mod arms;
mod calibration;
mod floor;
mod gait;
mod legs;
mod lying;
mod math;
mod motion;
mod posture;
mod proportions;
mod resting;
mod solution;
mod stance;
mod support;
mod torso;
mod tracking;
mod weights;

pub use calibration::Size;
pub use math::Pose;
pub use posture::Posture;
pub use proportions::Proportions;
pub use solution::{Limb, Solution};
pub use tracking::Tracking;
pub use weights::Weights;
