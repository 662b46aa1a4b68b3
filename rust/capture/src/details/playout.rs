//! Plays out another player's details. Any numbers give finite, bounded poses.

use std::array;

use glam::{Quat, Vec3};
use synced_protocol::{
    input::{Detail, DetailKind},
    time::Micros,
};

use super::{
    body::Body,
    hand::Hand,
    numbers,
    state::{Details, FACE_STEPS, Face, GAZE_STEP, SCALE_STEPS},
    timeline::{LIFETIME, Timeline},
};
use crate::target::TrackerTarget;

/// The range of `XRServer.world_scale`.
const SCALE_MIN: f32 = 0.01;
const SCALE_MAX: f32 = 1_000.0;
/// The number of one tracker's details that a frame decodes at most.
const DECODED_PER_FRAME_MAX: usize = 32;

/// The received details of one tracker.
#[derive(Debug)]
pub struct DetailPlayout {
    target: TrackerTarget,
    shown: Details,
    /// The newest scale, and the time at which it ends.
    scale: (f32, Micros),
    bones: Detail,
    hand: Timeline<Hand>,
    body: Timeline<Body>,
    face: Timeline<Face>,
    gaze: Timeline<Quat>,
    decoded: usize,
}

impl DetailPlayout {
    /// Creates a playout without details.
    pub fn new(target: TrackerTarget) -> Self {
        Self {
            target,
            shown: Details::NONE,
            scale: (1.0, Micros::ZERO),
            bones: Detail::new(DetailKind::Bones, Micros::ZERO, []),
            hand: Timeline::new(),
            body: Timeline::new(),
            face: Timeline::new(),
            gaze: Timeline::new(),
            decoded: 0,
        }
    }

    /// Adds a measurement. A kind that the tracker cannot have is ignored.
    pub fn insert(&mut self, detail: &Detail) {
        if self.decoded == DECODED_PER_FRAME_MAX {
            return;
        }
        self.decoded += 1;
        let (at, is_tracked) = (detail.sampled_at(), !detail.numbers().is_empty());
        let number = |index| numbers::number(detail, index) as f32;
        match (detail.kind(), self.target == TrackerTarget::Head) {
            (DetailKind::Scale, _) => {
                let scale = (number(0) / SCALE_STEPS).exp();
                self.scale = (scale.clamp(SCALE_MIN, SCALE_MAX), at + LIFETIME);
            }
            // A hand that returns into view has the same bones.
            (DetailKind::Bones, false) if is_tracked => self.bones = *detail,
            (DetailKind::Fingers, false) => {
                let is_left = self.target == TrackerTarget::LeftHand;
                let hand = is_tracked.then(|| Hand::decode(is_left, &self.bones, detail));
                self.hand.insert(at, hand);
            }
            (DetailKind::Body, true) => self
                .body
                .insert(at, is_tracked.then(|| Body::decode(detail))),
            (DetailKind::Face, true) => {
                let weight = |shape| (number(shape) / FACE_STEPS).clamp(0.0, 1.0);
                self.face
                    .insert(at, is_tracked.then(|| array::from_fn(weight)));
            }
            (DetailKind::Gaze, true) => {
                let gaze = numbers::rotation(numbers::vector(detail, (0, 1)), GAZE_STEP);
                self.gaze.insert(at, is_tracked.then_some(gaze));
            }
            _ => {}
        }
    }

    /// Advances to the playout time of the tracker, which is at `position` in the game's units.
    pub fn advance(&mut self, at: Micros, position: Vec3) {
        self.decoded = 0;
        let shown = &mut self.shown;
        let scale = if at < self.scale.1 { self.scale.0 } else { 1.0 };
        let has_body_moved = self.body.play(at, &mut shown.body, Body::blend);
        if has_body_moved {
            shown.body = shown.body.map(|body| body.near(position / scale));
        }
        let mix = |a: &Face, b: &Face, weight: f32| {
            array::from_fn(|shape| a[shape] + (b[shape] - a[shape]) * weight)
        };
        let has_changed = has_body_moved
            | (std::mem::replace(&mut shown.scale, scale) != scale)
            | self.hand.play(at, &mut shown.hand, Hand::blend)
            | self.face.play(at, &mut shown.face, mix)
            | self
                .gaze
                .play(at, &mut shown.gaze, |a, b, weight| a.lerp(*b, weight));
        shown.revision += u64::from(has_changed);
    }

    /// The details at the last playout time.
    pub const fn details(&self) -> &Details {
        &self.shown
    }
}
