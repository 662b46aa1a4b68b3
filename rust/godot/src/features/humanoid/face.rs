//! Blinking, gaze and the mouth. Godot's `XRFaceModifier3D` shows the rest of a tracked face.

use glam::{Quat, Vec2, Vec3};
use godot::{
    classes::{
        MeshInstance3D, Skeleton3D, XrFaceTracker, xr_face_tracker::BlendShapeEntry as Entry,
    },
    prelude::*,
};

use super::bone::{Bone, FACING};

const BLINK_SECONDS: f32 = 0.2;
/// The shortest pause between blinks, and how much longer one can be, in seconds.
const PAUSE: (f32, f32) = (2.0, 3.5);
const GOLDEN_RATIO: f32 = 0.618_034;
/// How far the eyes and the jaw turn at a weight of 1, in radians.
const GAZE_MAX: f32 = 0.55;
const JAW_MAX: f32 = 0.25;

#[derive(Debug)]
pub(crate) struct Face {
    skeleton: Gd<Skeleton3D>,
    /// The bones are only used by a model that lacks the blend shapes.
    eyes: Option<[Bone; 2]>,
    jaw: Option<Bone>,
    shapes: Vec<Shape>,
    /// `None` if the shapes may have other weights.
    shown: Option<Expression>,
    /// In seconds. Negative during a blink.
    until_blink: f32,
    /// From 0 to 1. Varies the pauses.
    chance: f32,
}

#[derive(Debug)]
struct Shape {
    entry: Entry,
    mesh: Gd<MeshInstance3D>,
    index: i32,
    full_weight: f32,
}

#[derive(Debug, Clone, Copy, PartialEq)]
struct Expression {
    closed: [f32; 2],
    mouth: f32,
    /// To the right and up, each from -1 to 1.
    gaze: Vec2,
}

impl Face {
    pub(crate) fn new(skeleton: Gd<Skeleton3D>) -> Self {
        let chance = skeleton.instance_id().to_i64().rem_euclid(997) as f32 / 997.0;
        Self {
            eyes: Some(Bone::pair(&skeleton, "Eye")),
            jaw: Some(Bone::find(&skeleton, "Jaw")),
            skeleton,
            shapes: Vec::new(),
            shown: None,
            until_blink: chance * PAUSE.1,
            chance,
        }
    }

    pub(crate) fn add_shape(
        &mut self,
        entry: Entry,
        mesh: Gd<MeshInstance3D>,
        index: i32,
        full_weight: f32,
    ) {
        self.eyes.take_if(|_| entry == Entry::EYE_LOOK_IN_LEFT);
        self.jaw.take_if(|_| entry == Entry::JAW_OPEN);
        self.shapes.push(Shape {
            entry,
            mesh,
            index,
            full_weight,
        });
    }

    /// `gaze` is relative to the head. `mouth` applies without a tracker.
    pub(crate) fn pose(
        &mut self,
        tracker: Option<&Gd<XrFaceTracker>>,
        gaze: Option<Quaternion>,
        mouth: f32,
        delta: f32,
    ) {
        let mut expression = match tracker {
            Some(tracker) => Expression::tracked(tracker),
            None => Expression {
                closed: [self.blink(delta); 2],
                mouth,
                gaze: Vec2::ZERO,
            },
        };
        if let Some(Quaternion { x, y, z, w }) = gaze {
            let toward = (Quat::from_xyzw(x, y, z, w) * Vec3::NEG_Z).truncate();
            expression.gaze = (toward / GAZE_MAX.sin()).clamp_length_max(1.0);
        }
        if self.shown != Some(expression) {
            for shape in self
                .shapes
                .iter_mut()
                .filter(|shape| shape.mesh.is_instance_valid())
            {
                let weight = expression.weight(shape.entry).clamp(0.0, 1.0) * shape.full_weight;
                shape.mesh.set_blend_shape_value(shape.index, weight);
            }
        }
        self.shown = tracker.is_none().then_some(expression);
        if let Some(eyes) = &self.eyes
            && expression.gaze != Vec2::ZERO
        {
            let angles = expression.gaze * GAZE_MAX;
            let by = Quat::from_rotation_y(-angles.x) * Quat::from_rotation_x(angles.y);
            for eye in eyes {
                eye.turn(&mut self.skeleton, FACING, by);
            }
        }
        if let Some(jaw) = &self.jaw
            && expression.mouth > 0.0
        {
            let by = Quat::from_rotation_x(-JAW_MAX * expression.mouth.min(1.0));
            jaw.turn(&mut self.skeleton, FACING, by);
        }
    }

    /// Returns how far the eyes are closed.
    fn blink(&mut self, delta: f32) -> f32 {
        self.until_blink -= delta;
        if self.until_blink < -BLINK_SECONDS {
            self.chance = (self.chance + GOLDEN_RATIO).fract();
            self.until_blink = PAUSE.0 + self.chance * PAUSE.1;
        }
        // The eyes close, stay closed and open for a third of the time each.
        let progress = -self.until_blink / BLINK_SECONDS;
        (3.0 * progress.min(1.0 - progress)).clamp(0.0, 1.0)
    }
}

impl Expression {
    fn tracked(tracker: &Gd<XrFaceTracker>) -> Self {
        let weight = |entry| tracker.get_blend_shape(entry);
        Self {
            closed: [Entry::EYE_CLOSED_LEFT, Entry::EYE_CLOSED_RIGHT].map(weight),
            mouth: weight(Entry::JAW_OPEN),
            gaze: Vec2::new(
                weight(Entry::EYE_LOOK_IN_LEFT) - weight(Entry::EYE_LOOK_OUT_LEFT),
                weight(Entry::EYE_LOOK_UP_LEFT) - weight(Entry::EYE_LOOK_DOWN_LEFT),
            ),
        }
    }

    fn weight(&self, entry: Entry) -> f32 {
        match entry {
            Entry::JAW_OPEN => self.mouth,
            Entry::EYE_CLOSED_LEFT => self.closed[0],
            Entry::EYE_CLOSED_RIGHT => self.closed[1],
            Entry::EYE_CLOSED => self.closed[0].min(self.closed[1]),
            Entry::EYE_LOOK_IN_LEFT | Entry::EYE_LOOK_OUT_RIGHT => self.gaze.x,
            Entry::EYE_LOOK_OUT_LEFT | Entry::EYE_LOOK_IN_RIGHT => -self.gaze.x,
            Entry::EYE_LOOK_UP_LEFT | Entry::EYE_LOOK_UP_RIGHT => self.gaze.y,
            Entry::EYE_LOOK_DOWN_LEFT | Entry::EYE_LOOK_DOWN_RIGHT => -self.gaze.y,
            _ => 0.0,
        }
    }
}
