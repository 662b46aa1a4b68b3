//! Times and angles, as the tests of the playout state them.

use glam::Quat;
use synced_protocol::time::Micros;
use synced_testbed::motion::START;

pub(crate) fn at_ms(ms: u64) -> Micros {
    START + Micros::from_millis(ms)
}

/// Uses the sine of the half angle, because the cosine of a small angle rounds to 1 in `f32`.
pub(crate) fn angle_between(a: Quat, b: Quat) -> f32 {
    2.0 * (a.inverse() * b).xyz().length().min(1.0).asin()
}
