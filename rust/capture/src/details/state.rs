//! All details of one tracker.

use glam::Quat;

use super::{body::Body, hand::Hand, numbers::DEGREE};

/// The number of blend shapes of `XRFaceTracker`.
pub const FACE_SHAPES: usize = 143;
/// The weight of each blend shape, from 0 to 1.
pub type Face = [f32; FACE_SHAPES];

pub(super) const FACE_STEPS: f32 = 63.0;
pub(super) const GAZE_STEP: f32 = DEGREE / 4.0;
/// The steps per unit of the scale's natural logarithm.
pub(super) const SCALE_STEPS: f32 = 2_000.0;

/// What a tracker measures besides its pose. Only a head has a body, a face and a gaze.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Details {
    /// The player's world scale, in the game's units per meter.
    pub scale: f32,
    /// The measured joints of a hand.
    pub hand: Option<Hand>,
    /// The measured joints of the body.
    pub body: Option<Body>,
    /// The expression.
    pub face: Option<Face>,
    /// The rotation of the eyes relative to the tracked node. They look along -Z.
    pub gaze: Option<Quat>,
    /// Differs from its previous value if anything else may have changed.
    pub revision: u64,
}

impl Details {
    /// The details of a tracker that measures only its pose.
    pub const NONE: Self = Self {
        scale: 1.0,
        hand: None,
        body: None,
        face: None,
        gaze: None,
        revision: 0,
    };
}
