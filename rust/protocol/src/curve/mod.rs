//! Hermite interpolation between two samples of a controller.
//!
//! Senders and servers leave out samples that the receiver can interpolate, so all must compute
//! exactly the same curve.

pub mod rotation;

use glam::{Quat, Vec3};

use crate::{
    input::{Controls, InputFrame},
    time::Micros,
};

/// The maximum time for which a trajectory is extrapolated beyond its last sample.
pub const EXTRAPOLATION_MAX: Micros = Micros::from_millis(50);
/// The maximum time by which a tracker is displayed ahead of its playout time. Real hands then
/// overshoot their path by less than 15 mm in 99 % of the frames.
pub const PREDICTION_MAX: Micros = Micros::from_millis(30);
/// Samples further apart than this are interpolated linearly, because their velocities do not
/// describe the motion in between. This spans the interval of the coarsest
/// [`Lod`](crate::input::Lod).
pub const HERMITE_SPAN_MAX: Micros = Micros::from_millis(440);
/// Faster movement, in meters per second, is treated as a jump.
pub const SPEED_M_S_MAX: f32 = 50.0;
/// A shorter distance, in meters, is never treated as a jump.
pub const JUMP_M_MIN: f32 = 0.1;

/// The curve between two consecutive samples.
#[derive(Debug, Clone)]
pub struct Curve {
    from: InputFrame,
    to: InputFrame,
    seconds: f32,
    shape: CurveShape,
}

#[derive(Debug, Clone, Copy)]
enum CurveShape {
    /// Cubic Hermite splines for position and rotation, with the velocities of both samples.
    Cubic {
        velocities: [Vec3; 2],
        rotation: Vec3,
        rates: [Vec3; 2],
    },
    Linear {
        rotation: Vec3,
    },
    /// No interpolation, because the controller teleported.
    Jump,
}

impl Curve {
    /// Creates the curve from the sample `from` to the later sample `to`.
    #[must_use]
    pub fn between(from: &InputFrame, to: &InputFrame) -> Self {
        let span = to.sampled_at.since(from.sampled_at);
        Self {
            from: *from,
            to: *to,
            seconds: span.as_secs_f64() as f32,
            shape: CurveShape::between(from, to, span),
        }
    }

    /// Whether the controller jumps at the later sample.
    #[must_use]
    pub const fn is_jump(&self) -> bool {
        matches!(self.shape, CurveShape::Jump)
    }

    /// Returns the interpolated sample at `time`, with the curve's velocities. At or beyond either
    /// end of the curve, returns that end's sample unchanged.
    #[must_use]
    pub fn at(&self, time: Micros) -> InputFrame {
        if time <= self.from.sampled_at {
            return self.from;
        }
        if time >= self.to.sampled_at {
            return self.to;
        }
        let since = time.since(self.from.sampled_at);
        let t = since.as_secs_f64() as f32 / self.seconds;
        match self.shape {
            CurveShape::Jump => extrapolate(&self.from, time),
            CurveShape::Linear { rotation } => self.linear(rotation, t, time),
            CurveShape::Cubic {
                velocities,
                rotation,
                rates,
            } => self.cubic(velocities, rotation, rates, t, time),
        }
    }

    fn cubic(
        &self,
        velocities: [Vec3; 2],
        rotation: Vec3,
        rates: [Vec3; 2],
        t: f32,
        time: Micros,
    ) -> InputFrame {
        let Self {
            from, to, seconds, ..
        } = self;
        let [da, db] = velocities.map(|velocity| velocity * *seconds);
        let [ra, rb] = rates.map(|rate| rate * *seconds);
        let turned = hermite(Vec3::ZERO, ra, rotation, rb, t);
        let rate = hermite_slope(Vec3::ZERO, ra, rotation, rb, t) / *seconds;
        let slope = hermite_slope(from.position, da, to.position, db, t);
        self.point(
            time,
            t,
            hermite(from.position, da, to.position, db, t),
            rotation::exp(turned),
            slope / *seconds,
            rotation::angular_velocity(turned, rate),
        )
    }

    fn linear(&self, rotation: Vec3, t: f32, time: Micros) -> InputFrame {
        let Self {
            from, to, seconds, ..
        } = self;
        self.point(
            time,
            t,
            from.position.lerp(to.position, t),
            rotation::exp(rotation * t),
            (to.position - from.position) / *seconds,
            rotation / *seconds,
        )
    }

    fn point(
        &self,
        time: Micros,
        t: f32,
        position: Vec3,
        turned: Quat,
        linear_velocity: Vec3,
        angular_velocity: Vec3,
    ) -> InputFrame {
        InputFrame {
            sampled_at: time,
            position,
            orientation: (turned * self.from.orientation).normalize(),
            linear_velocity,
            angular_velocity,
            controls: interpolate_controls(&self.from.controls, &self.to.controls, t),
            is_jump: false,
        }
    }
}

impl CurveShape {
    fn between(from: &InputFrame, to: &InputFrame, span: Micros) -> Self {
        if to.is_jump || is_implausible(from, to, span) {
            return Self::Jump;
        }
        let rotation = rotation::rotation_vector_between(from.orientation, to.orientation);
        if span > HERMITE_SPAN_MAX {
            return Self::Linear { rotation };
        }
        let seconds = span.as_secs_f64() as f32;
        let rates = [
            from.angular_velocity,
            rotation::rate(rotation, to.angular_velocity),
        ];
        Self::Cubic {
            velocities: or_even(
                [from.linear_velocity, to.linear_velocity],
                (to.position - from.position) / seconds,
            ),
            rotation,
            rates: or_even(rates, rotation / seconds),
        }
    }
}

/// Returns the samples' velocities, or the constant velocity `even` if both are zero. Sources that
/// do not measure velocity send zero.
fn or_even(known: [Vec3; 2], even: Vec3) -> [Vec3; 2] {
    if known == [Vec3::ZERO; 2] {
        [even; 2]
    } else {
        known
    }
}

/// Extrapolates from the last sample. The velocities are damped with the square of the time, and
/// reach zero at [`EXTRAPOLATION_MAX`].
///
/// The result's `sampled_at` is the time up to which the sample was extrapolated.
#[must_use]
pub fn extrapolate(last: &InputFrame, time: Micros) -> InputFrame {
    if time <= last.sampled_at {
        return *last;
    }
    let span = time.since(last.sampled_at).min(EXTRAPOLATION_MAX);
    let damping = (span.0 as f32 / EXTRAPOLATION_MAX.0 as f32).powi(2);
    let seconds = span.as_secs_f64() as f32 * (1.0 - damping / 3.0);
    let speed = 1.0 - damping;
    let turned = rotation::exp(last.angular_velocity * seconds);
    InputFrame {
        sampled_at: last.sampled_at + span,
        position: last.position + last.linear_velocity * seconds,
        orientation: (turned * last.orientation).normalize(),
        linear_velocity: last.linear_velocity * speed,
        angular_velocity: last.angular_velocity * speed,
        controls: last.controls,
        is_jump: false,
    }
}

/// A cubic Hermite spline from `a` to `b` at `t` from 0 to 1. `da` and `db` are its derivatives at
/// the ends.
#[must_use]
pub fn hermite(a: Vec3, da: Vec3, b: Vec3, db: Vec3, t: f32) -> Vec3 {
    if t >= 1.0 {
        return b;
    }
    let (t2, t3) = (t * t, t * t * t);
    let to_b = 3.0 * t2 - 2.0 * t3;
    a + (b - a) * to_b + da * (t3 - 2.0 * t2 + t) + db * (t3 - t2)
}

/// The derivative of [`hermite`] with respect to `t`.
fn hermite_slope(a: Vec3, da: Vec3, b: Vec3, db: Vec3, t: f32) -> Vec3 {
    let t2 = t * t;
    (b - a) * (6.0 * t - 6.0 * t2) + da * (3.0 * t2 - 4.0 * t + 1.0) + db * (3.0 * t2 - 2.0 * t)
}

fn is_implausible(from: &InputFrame, to: &InputFrame, span: Micros) -> bool {
    let seconds = span.as_secs_f64() as f32;
    let max = (SPEED_M_S_MAX * seconds).max(JUMP_M_MIN);
    from.position.distance_squared(to.position) > max * max
}

/// Buttons change at the later sample; axes are interpolated linearly.
fn interpolate_controls(a: &Controls, b: &Controls, t: f32) -> Controls {
    let mix = |a: f32, b: f32| a + (b - a) * t;
    Controls {
        buttons: a.buttons,
        trigger: mix(a.trigger, b.trigger),
        grip: mix(a.grip, b.grip),
        stick: [mix(a.stick[0], b.stick[0]), mix(a.stick[1], b.stick[1])],
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const START: Micros = Micros::from_secs(1_000_000);

    fn vector(max: f32) -> impl Strategy<Value = Vec3> {
        [-max..max, -max..max, -max..max].prop_map(Vec3::from_array)
    }

    fn frame() -> impl Strategy<Value = InputFrame> {
        let parts = (vector(0.04), vector(3.0), vector(10.0), vector(30.0));
        parts.prop_map(|(position, rotation, linear, angular)| InputFrame {
            sampled_at: START,
            position,
            orientation: Quat::from_scaled_axis(rotation),
            linear_velocity: linear,
            angular_velocity: angular,
            ..InputFrame::default()
        })
    }

    fn after(frame: InputFrame, span: Micros) -> InputFrame {
        InputFrame {
            sampled_at: START + span,
            ..frame
        }
    }

    fn angle(a: Quat, b: Quat) -> f32 {
        rotation::rotation_vector_between(a, b).length()
    }

    proptest! {
        #[test]
        fn a_hermite_curve_passes_exactly_through_both_ends(
            a in vector(50.0), da in vector(50.0), b in vector(50.0), db in vector(50.0),
        ) {
            prop_assert_eq!(hermite(a, da, b, db, 0.0), a);
            prop_assert_eq!(hermite(a, da, b, db, 1.0), b);
        }

        #[test]
        fn a_curve_matches_the_pose_and_velocity_at_both_ends(
            a in frame(), b in frame(), span_us in 2_000..=HERMITE_SPAN_MAX.0,
        ) {
            let b = after(b, Micros(span_us));
            let curve = Curve::between(&a, &b);
            prop_assert_eq!(curve.at(START), a);
            prop_assert_eq!(curve.at(b.sampled_at), b);
            for (end, near) in [(a, START + Micros(1)), (b, b.sampled_at - Micros(1))] {
                let near = curve.at(near);
                prop_assert!(near.position.distance(end.position) < 1e-4);
                prop_assert!(angle(near.orientation, end.orientation) < 1e-3);
                let seconds = span_us as f32 * 1e-6;
                // An upper bound on the change of a cubic's derivative in one microsecond.
                let change = |way: f32, speed: f32| 2e-6 * (
                    6.0 * way / seconds + 6.0 * speed
                ) / seconds + 1e-2;
                let max = change(0.14, 35.0);
                prop_assert!(near.linear_velocity.distance(end.linear_velocity) < max);
                let max = change(std::f32::consts::PI, 200.0);
                prop_assert!(near.angular_velocity.distance(end.angular_velocity) < max);
            }
        }

        #[test]
        fn the_velocities_of_a_curve_are_its_derivatives(
            a in frame(),
            b in frame(),
            span_us in 10_000..=HERMITE_SPAN_MAX.0,
            part in 0.1_f64..0.9,
        ) {
            let b = after(b, Micros(span_us));
            let curve = Curve::between(&a, &b);
            let middle = START + Micros((part * span_us as f64) as u64);
            let step = Micros(span_us / 200);
            let [before, here, behind] =
                [middle - step, middle, middle + step].map(|at| curve.at(at));
            let seconds = 2.0 * step.as_secs_f64() as f32;
            let moved = (behind.position - before.position) / seconds;
            let turned =
                rotation::rotation_vector_between(before.orientation, behind.orientation) / seconds;
            prop_assert!(here.linear_velocity.distance(moved) < 0.05, "{moved}");
            let max = 0.05 + 0.01 * here.angular_velocity.length();
            prop_assert!(here.angular_velocity.distance(turned) < max, "{turned}");
        }
    }

    #[test]
    fn without_measured_velocities_a_curve_moves_at_constant_speed() {
        let from = InputFrame {
            sampled_at: START,
            ..InputFrame::default()
        };
        let to = InputFrame {
            sampled_at: START + Micros::from_millis(10),
            position: Vec3::X * 0.05,
            orientation: Quat::from_rotation_y(0.4),
            ..InputFrame::default()
        };
        let quarter = Curve::between(&from, &to).at(START + Micros(2_500));
        assert!(quarter.position.distance(Vec3::X * 0.0125) < 1e-6);
        assert!(angle(quarter.orientation, Quat::from_rotation_y(0.1)) < 1e-5);
        assert!(quarter.linear_velocity.distance(Vec3::X * 5.0) < 1e-4);
        assert!(quarter.angular_velocity.distance(Vec3::Y * 40.0) < 1e-3);
    }

    #[test]
    fn a_marked_jump_or_an_implausible_distance_is_not_interpolated() {
        let here = InputFrame {
            sampled_at: START,
            linear_velocity: Vec3::X,
            ..InputFrame::default()
        };
        let there = |metres: f32, is_jump| InputFrame {
            sampled_at: START + Micros::from_millis(4),
            position: Vec3::X * metres,
            is_jump,
            ..InputFrame::default()
        };
        let far = SPEED_M_S_MAX * 0.004;
        for (to, is_jump) in [
            (there(0.0, true), true),
            (there(far + 0.001, false), true),
            (there(far - 0.001, false), false),
        ] {
            let curve = Curve::between(&here, &to);
            assert_eq!(curve.is_jump(), is_jump);
            if is_jump {
                let shown = curve.at(START + Micros(3_999));
                assert!(shown.position.distance(Vec3::X * 0.003_999) < 1e-5);
                assert_eq!(curve.at(to.sampled_at), to);
            }
        }
    }

    #[test]
    fn extrapolation_slows_down_to_a_stop() {
        let last = InputFrame {
            sampled_at: START,
            linear_velocity: Vec3::X * 2.0,
            angular_velocity: Vec3::Y * 10.0,
            ..InputFrame::default()
        };
        let at = |us: u64| extrapolate(&last, START + Micros(us));
        assert_eq!(at(0), last);
        assert!((at(15_000).position.x - 0.0291).abs() < 1e-6);
        assert!((at(25_000).linear_velocity.x - 1.5).abs() < 1e-5);
        assert!((at(50_000).position.x - 0.2 / 3.0).abs() < 1e-6);
        assert_eq!(at(50_000).linear_velocity, Vec3::ZERO);
        assert!((angle(Quat::IDENTITY, at(50_000).orientation) - 1.0 / 3.0).abs() < 1e-5);
        assert_eq!(at(9_000_000), at(50_000));
    }
}
