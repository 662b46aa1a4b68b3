//! Interpolates angles and other cyclic numbers, for which the value's type alone does not
//! determine the interpolation.

use std::f64::consts::TAU;

use glam::{EulerRot, Quat};
use synced_protocol::value::Value;

use super::interpolate::interpolate;

/// Each Euler angle is interpolated separately, unless two angles change by more than this many
/// radians.
const EULER_STEP_MAX: f64 = 0.5;

/// How a property's numbers are interpolated: as plain numbers, as angles or as a cycle.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Meaning {
    /// The type of the value determines the interpolation.
    #[default]
    Plain,
    /// An angle, or a `Vector3` of Euler angles in this order, in radians.
    Radians(EulerOrder),
    /// Like `Radians`, in degrees.
    Degrees(EulerOrder),
    /// A number that wraps around from 1 to 0, such as a hue.
    Cycle,
}

/// The order of Euler angles, numbered like Godot's `EulerOrder`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EulerOrder(pub u8);

impl Default for EulerOrder {
    /// YXZ, as in Godot.
    fn default() -> Self {
        Self(2)
    }
}

impl EulerOrder {
    /// Returns the order as a `glam` type, and the index of the vector component for each angle.
    const fn axes(self) -> (EulerRot, [usize; 3]) {
        match self.0 {
            0 => (EulerRot::XYZ, [0, 1, 2]),
            1 => (EulerRot::XZY, [0, 2, 1]),
            3 => (EulerRot::YZX, [1, 2, 0]),
            4 => (EulerRot::ZXY, [2, 0, 1]),
            5 => (EulerRot::ZYX, [2, 1, 0]),
            _ => (EulerRot::YXZ, [1, 0, 2]),
        }
    }

    fn rotation(self, radians: [f32; 3]) -> Quat {
        let (order, axes) = self.axes();
        let [first, second, third] = axes.map(|axis| radians[axis]);
        Quat::from_euler(order, first, second, third)
    }

    fn radians(self, rotation: Quat) -> [f32; 3] {
        let (order, [first, second, third]) = self.axes();
        let mut radians = [0.0; 3];
        (radians[first], radians[second], radians[third]) = rotation.to_euler(order);
        radians
    }
}

impl Meaning {
    /// Interpolates like [`interpolate`], but cyclic numbers take the shortest path.
    #[must_use]
    pub fn interpolate(self, a: &Value, b: &Value, t: f32) -> Option<Value> {
        let (period, order) = match self {
            _ if t <= 0.0 || t >= 1.0 => return interpolate(a, b, t),
            Self::Plain => return interpolate(a, b, t),
            Self::Radians(order) => (TAU, Some(order)),
            Self::Degrees(order) => (360.0, Some(order)),
            Self::Cycle => (1.0, None),
        };
        match (a, b, order) {
            (Value::Float(a), Value::Float(b), _) => {
                let mixed = a + shortest_step(*a, *b, period) * f64::from(t);
                let is_bounded = self == Self::Cycle;
                Some(Value::Float(if is_bounded {
                    mixed.rem_euclid(period)
                } else {
                    mixed
                }))
            }
            (Value::Vector3(a), Value::Vector3(b), Some(order)) => {
                Some(Value::Vector3(mix_euler([*a, *b], t, period, order)))
            }
            _ => interpolate(a, b, t),
        }
    }
}

fn shortest_step(from: f64, to: f64, period: f64) -> f64 {
    (to - from + period / 2.0).rem_euclid(period) - period / 2.0
}

/// When one Euler angle passes 90°, the other two flip by 180° even though the rotation barely
/// changes. Only a quaternion interpolates that correctly. For smaller steps the owner's angles are
/// preserved, because a script may have accumulated more than one revolution.
fn mix_euler([a, b]: [[f32; 3]; 2], t: f32, period: f64, order: EulerOrder) -> [f32; 3] {
    let steps = [0, 1, 2].map(|axis| shortest_step(a[axis].into(), b[axis].into(), period));
    let to_radians = TAU / period;
    let is_large = |step: &&f64| step.abs() * to_radians > EULER_STEP_MAX;
    if steps.iter().filter(is_large).count() < 2 {
        return [0, 1, 2].map(|axis| a[axis] + steps[axis] as f32 * t);
    }
    let to_radians = to_radians as f32;
    let [a, b] = [a, b].map(|angles| order.rotation(angles.map(|angle| angle * to_radians)));
    let mixed = order.radians(a.slerp(b, t).normalize());
    mixed.map(|angle| angle / to_radians)
}

#[cfg(test)]
mod tests {
    use glam::Vec3;

    use super::*;

    fn quarter_way(meaning: Meaning, a: f64, b: f64) -> f64 {
        match meaning.interpolate(&Value::Float(a), &Value::Float(b), 0.25) {
            Some(Value::Float(mixed)) => mixed,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn cyclic_numbers_take_the_shortest_path() {
        let order = EulerOrder::default();
        for (meaning, a, b, expected) in [
            (Meaning::Degrees(order), 176.0, -176.0, 178.0),
            (Meaning::Degrees(order), 720.0, 724.0, 721.0),
            (Meaning::Radians(order), 0.1, TAU - 0.1, 0.05),
            (Meaning::Cycle, 0.01, 0.93, 0.99),
            (Meaning::Plain, 176.0, -176.0, 88.0),
        ] {
            let mixed = quarter_way(meaning, a, b);
            assert!((mixed - expected).abs() < 1e-9, "{meaning:?}: {mixed}");
        }
    }

    #[test]
    fn euler_angles_follow_a_full_turn_about_each_axis_in_each_order() {
        for order in (0..6).map(EulerOrder) {
            for axis in Vec3::AXES {
                let turned = |step: f32| Quat::from_axis_angle(axis, 0.11 * step);
                let value = |step: f32| Value::Vector3(order.radians(turned(step)));
                for step in (0..60_u8).map(f32::from) {
                    let mixed =
                        Meaning::Radians(order).interpolate(&value(step), &value(step + 1.0), 0.5);
                    let Some(Value::Vector3(mixed)) = mixed else {
                        panic!("{mixed:?}")
                    };
                    let error = order.rotation(mixed).angle_between(turned(step + 0.5));
                    assert!(error < 0.01, "{order:?}, {axis}, step {step}: {error}");
                }
            }
        }
    }
}
