//! Moves a hand with one half of a gamepad.

use glam::{Quat, Vec2, Vec3};
use godot::global::{JoyAxis, JoyButton};
use synced_capture::buttons;
use synced_protocol::input::Controls;

use super::{Device, DeviceEvent, Side, pointing};

/// The hand's position while its stick is centered.
const REST: Vec3 = Vec3::new(0.2, -0.2, -0.5);
/// How far the stick can move the hand horizontally and vertically.
const REACH_METERS: Vec2 = Vec2::new(0.3, 0.25);
/// Smaller stick deflections are ignored.
const DEAD_ZONE: f32 = 0.12;

/// The stick on the hand's side moves the hand. The trigger on that side acts as its trigger, and
/// the shoulder button as its grip.
#[derive(Debug, Clone)]
pub(super) struct Gamepad {
    side: Side,
    stick: Vec2,
    trigger: f32,
    buttons: u16,
}

impl Gamepad {
    pub(super) const fn new(side: Side) -> Self {
        Self {
            side,
            stick: Vec2::ZERO,
            trigger: 0.0,
            buttons: 0,
        }
    }

    fn move_axis(&mut self, axis: JoyAxis, value: f32) -> bool {
        let [x, y, trigger] = match self.side {
            Side::Left => [JoyAxis::LEFT_X, JoyAxis::LEFT_Y, JoyAxis::TRIGGER_LEFT],
            Side::Right => [JoyAxis::RIGHT_X, JoyAxis::RIGHT_Y, JoyAxis::TRIGGER_RIGHT],
        };
        if axis == x {
            self.stick.x = value.clamp(-1.0, 1.0);
        } else if axis == y {
            // The stick's y axis points down, and the hand's points up.
            self.stick.y = (-value).clamp(-1.0, 1.0);
        } else if axis == trigger {
            self.trigger = value.clamp(0.0, 1.0);
        } else {
            return false;
        }
        true
    }

    fn press(&mut self, button: JoyButton, is_pressed: bool) -> bool {
        let Some(bit) = bit_of(self.side, button) else {
            return false;
        };
        self.buttons = if is_pressed {
            self.buttons | bit
        } else {
            self.buttons & !bit
        };
        true
    }

    /// The stick's deflection, zero within its dead zone.
    fn deflection(&self) -> Vec2 {
        if self.stick.length() < DEAD_ZONE {
            Vec2::ZERO
        } else {
            self.stick
        }
    }
}

/// The hand's button bit that a gamepad button maps to.
fn bit_of(side: Side, button: JoyButton) -> Option<u16> {
    let of_side = match side {
        Side::Left => [
            JoyButton::LEFT_SHOULDER,
            JoyButton::LEFT_STICK,
            JoyButton::X,
            JoyButton::Y,
            JoyButton::BACK,
        ],
        Side::Right => [
            JoyButton::RIGHT_SHOULDER,
            JoyButton::RIGHT_STICK,
            JoyButton::A,
            JoyButton::B,
            JoyButton::START,
        ],
    };
    let bits = [
        buttons::GRIP_CLICK,
        buttons::PRIMARY_CLICK,
        buttons::AX_BUTTON,
        buttons::BY_BUTTON,
        buttons::MENU_BUTTON,
    ];
    let index = of_side.iter().position(|of_side| *of_side == button)?;
    Some(bits[index])
}

impl Device for Gamepad {
    fn take(&mut self, event: DeviceEvent) -> bool {
        match event {
            DeviceEvent::PadAxis(axis, value) => self.move_axis(axis, value),
            DeviceEvent::PadButton(button, is_pressed) => self.press(button, is_pressed),
            DeviceEvent::MouseMoved(_) | DeviceEvent::MouseButton(..) => false,
        }
    }

    fn pose(&self) -> (Vec3, Quat) {
        let rest = Vec3::new(REST.x * self.side.sign(), REST.y, REST.z);
        let position = rest + (REACH_METERS * self.deflection()).extend(0.0);
        (position, pointing(position))
    }

    fn controls(&self) -> Controls {
        let is_pressed = |bit: u16| self.buttons & bit != 0;
        let trigger_click = if self.trigger > 0.9 {
            buttons::TRIGGER_CLICK
        } else {
            0
        };
        Controls {
            buttons: self.buttons | trigger_click,
            trigger: self.trigger,
            grip: f32::from(u8::from(is_pressed(buttons::GRIP_CLICK))),
            stick: self.deflection().to_array(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_hand_follows_the_stick_of_its_side() {
        let [mut left, mut right] = [Side::Left, Side::Right].map(Gamepad::new);
        let up = DeviceEvent::PadAxis(JoyAxis::RIGHT_Y, -1.0);
        assert!(!left.take(up) && right.take(up));
        assert_eq!(left.pose().0, Vec3::new(-0.2, -0.2, -0.5));
        assert!(right.pose().0.abs_diff_eq(Vec3::new(0.2, 0.05, -0.5), 1e-6));
        assert_eq!(right.controls().stick, [0.0, 1.0]);
    }

    #[test]
    fn stick_deflection_within_the_dead_zone_is_ignored() {
        let mut left = Gamepad::new(Side::Left);
        left.take(DeviceEvent::PadAxis(JoyAxis::LEFT_X, 0.11));
        assert_eq!(left.controls(), Controls::default());
        assert_eq!(left.pose(), Gamepad::new(Side::Left).pose());
    }

    #[test]
    fn shoulder_button_and_trigger_map_to_grip_and_trigger() {
        let mut right = Gamepad::new(Side::Right);
        right.take(DeviceEvent::PadButton(JoyButton::RIGHT_SHOULDER, true));
        right.take(DeviceEvent::PadAxis(JoyAxis::TRIGGER_RIGHT, 0.95));
        let Controls {
            buttons,
            trigger,
            grip,
            ..
        } = right.controls();
        assert_eq!((trigger, grip), (0.95, 1.0));
        assert_eq!(buttons, buttons::GRIP_CLICK | buttons::TRIGGER_CLICK);
        assert!(!right.take(DeviceEvent::PadButton(JoyButton::LEFT_SHOULDER, true)));
    }
}
