//! Estimates the velocity of a controller from noisy samples, as for a throw.

use glam::Vec3;
use synced_protocol::{input::InputFrame, time::Micros};

use super::{curve::Curve, least_squares::LeastSquares, rotation};

/// The interval at which a curve is resampled, which matches the usual sample interval.
const STEP: Micros = Micros::from_millis(1);

/// An estimated velocity.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct FittedVelocity {
    /// The linear velocity in meters per second.
    pub linear: Vec3,
    /// The angular velocity in radians per second, as the rotation axis scaled by the rate.
    pub angular: Vec3,
}

/// Estimates the velocity at the newest sample, by fitting a cubic to the poses in the last
/// `window` with weighted least squares. `frames` is ordered oldest first. Returns `None` if there
/// are no samples.
///
/// Each sample is weighted by the time that it covers. Large gaps are filled from the interpolated
/// curve. Measured velocities only affect the result through that curve, or when there is a single
/// sample. The cubic term is used only to the extent that it exceeds the noise, and the degree is
/// lower when there are few samples. Samples before a jump are ignored.
///
/// For a throw at 5 m/s, with noise of 0.3 mm at 1 kHz and a window of 50 ms, the error is below 2%
/// in 99 of 100 cases.
#[must_use]
pub fn fit_velocity<'a, I>(frames: I, window: Micros) -> Option<FittedVelocity>
where
    I: IntoIterator<Item = &'a InputFrame>,
    I::IntoIter: DoubleEndedIterator + Clone,
{
    let frames = frames.into_iter();
    let newest = *frames.clone().next_back()?;
    let recent = RecentSamples {
        frames,
        newest: newest.sampled_at,
        window,
    };
    let points = || SamplePoints::of(recent.clone());
    let (count, longest) = points().fold((0, 0.0), |(count, _), frame| {
        (count + 1, age_of(&frame, &newest))
    });
    let mut linear = LeastSquares::new(count, longest);
    let mut angular = LeastSquares::new(count, longest);
    let mut ages = points().map(|frame| age_of(&frame, &newest)).skip(1);
    let mut younger = 0.0;
    for frame in points() {
        let age = age_of(&frame, &newest);
        let older = ages.next().unwrap_or(age);
        let weight = older - younger;
        younger = age;
        let rotation_vector =
            rotation::rotation_vector_between(newest.orientation, frame.orientation);
        linear.add(age, weight, (frame.position - newest.position).as_dvec3());
        angular.add(age, weight, rotation_vector.as_dvec3());
    }
    let fitted = linear.velocity().zip(angular.velocity());
    Some(fitted.map_or(
        FittedVelocity {
            linear: newest.linear_velocity,
            angular: newest.angular_velocity,
        },
        |(linear, angular)| FittedVelocity {
            linear: linear.as_vec3(),
            angular: angular.as_vec3(),
        },
    ))
}

fn age_of(frame: &InputFrame, newest: &InputFrame) -> f64 {
    newest.sampled_at.since(frame.sampled_at).as_secs_f64()
}

/// Fills large gaps by resampling the interpolated curve, because senders omit samples that can be
/// interpolated. Yields the newest sample first.
#[derive(Clone)]
struct SamplePoints<I> {
    samples: I,
    /// The current curve, its older sample, and the time of the last point.
    curve: Option<(Curve, InputFrame, Micros)>,
}

impl<I> SamplePoints<I> {
    const fn of(samples: I) -> Self {
        Self {
            samples,
            curve: None,
        }
    }
}

impl<'a, I: Iterator<Item = &'a InputFrame>> Iterator for SamplePoints<I> {
    type Item = InputFrame;

    fn next(&mut self) -> Option<InputFrame> {
        let Some((curve, older, at)) = &mut self.curve else {
            let newest = *self.samples.next()?;
            self.set_curve_before(newest);
            return Some(newest);
        };
        if at.since(older.sampled_at) >= Micros(STEP.0 * 3 / 2) {
            *at = *at - STEP;
            return Some(curve.at(*at));
        }
        let sample = *older;
        self.set_curve_before(sample);
        Some(sample)
    }
}

impl<'a, I: Iterator<Item = &'a InputFrame>> SamplePoints<I> {
    fn set_curve_before(&mut self, newer: InputFrame) {
        self.curve = self
            .samples
            .next()
            .map(|older| (Curve::between(older, &newer), *older, newer.sampled_at));
    }
}

/// The samples within the window, the newest first.
#[derive(Clone)]
struct RecentSamples<I> {
    frames: I,
    newest: Micros,
    window: Micros,
}

impl<'a, I: DoubleEndedIterator<Item = &'a InputFrame>> Iterator for RecentSamples<I> {
    type Item = &'a InputFrame;

    fn next(&mut self) -> Option<Self::Item> {
        let frame = self.frames.next_back()?;
        let age = self.newest.since(frame.sampled_at);
        if age > self.window {
            self.window = Micros::ZERO;
            return None;
        }
        if frame.is_jump {
            self.window = age;
        }
        Some(frame)
    }
}
