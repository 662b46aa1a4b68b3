//! Moves a hand with the mouse or a gamepad, producing one sample per input event.
//!
//! At the start of a frame, Godot delivers the events since the previous frame, without timestamps.
//! A moving device reports at a steady rate, so the events are spread evenly over the frame.

mod events;
mod gamepad;
mod hand;
mod mouse;
mod viewer;

pub(crate) use events::{DeviceEvent, DeviceEvents};
pub(crate) use hand::DeviceHand;
pub(crate) use viewer::Viewer;

use glam::{Quat, Vec3};
use synced_protocol::input::Controls;

/// The hand that a device moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Left,
    Right,
}

impl Side {
    /// The sign of this side's x coordinates.
    const fn sign(self) -> f32 {
        match self {
            Self::Left => -1.0,
            Self::Right => 1.0,
        }
    }
}

/// A device that moves a hand in front of a viewer, who looks along -Z.
trait Device {
    /// Applies an event. Returns whether it affected this hand.
    fn take(&mut self, event: DeviceEvent) -> bool;

    /// The hand's position and orientation relative to the viewer.
    fn pose(&self) -> (Vec3, Quat);

    fn controls(&self) -> Controls;
}

/// The orientation of a hand that points away from the viewer, turned outward in proportion to its
/// offset.
fn pointing(offset: Vec3) -> Quat {
    Quat::from_rotation_y(-offset.x) * Quat::from_rotation_x(offset.y)
}
