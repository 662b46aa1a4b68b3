//! Converts controller samples for GDScript.

use godot::prelude::*;
use synced_protocol::input::InputFrame;

use crate::engine::math::{transform, vector3};

/// Converts a whole sample.
pub(crate) fn dictionary(frame: &InputFrame) -> VarDictionary {
    let mut all = controls(frame);
    all.set("time_usec", frame.sampled_at.0.cast_signed());
    all.set("transform", transform(frame.position, frame.orientation));
    all.set("linear_velocity", vector3(frame.linear_velocity));
    all.set("angular_velocity", vector3(frame.angular_velocity));
    all
}

/// Converts only the buttons and axes.
pub(crate) fn controls(frame: &InputFrame) -> VarDictionary {
    let controls = &frame.controls;
    let [x, y] = controls.stick;
    vdict! {
        "buttons" => i64::from(controls.buttons),
        "trigger" => controls.trigger,
        "grip" => controls.grip,
        "stick" => Vector2::new(x, y),
    }
}

pub(crate) fn rotation(frame: &InputFrame) -> Vector4 {
    let [x, y, z, w] = frame.orientation.to_array();
    Vector4::new(x, y, z, w)
}
