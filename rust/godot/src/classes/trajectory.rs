//! `SyncedTrajectory`.

use godot::prelude::*;
use synced_client::playout::{self, Curve};
use synced_protocol::{input::InputFrame, time::Micros};

use super::samples;
use crate::engine::math;

/// The interval between samples when none are omitted.
const EVEN_INTERVAL: Micros = Micros(1_000);

/// The samples measured from a player's controller over a time span.
///
/// Returned by [method SyncedNode.get_trajectory]. All arrays have one entry per sample, in
/// chronological order. Positions are in meters and rotations are unit quaternions, both relative
/// to the root's parent. The intervals between samples may be uneven, because a sample that can be
/// interpolated from its neighbors might not be sent to other players.
/// ```gdscript
/// var swing := synced_node.get_trajectory(now - 100_000, now)
/// for place in swing.size():
///     if drum.has_point(swing.positions[place]):
///         print("hit at ", swing.times_usec[place])
/// ```
#[derive(GodotClass)]
#[class(no_init, base = RefCounted)]
pub(crate) struct SyncedTrajectory {
    /// The session time at which each sample was measured, in microseconds since the Unix epoch.
    #[var(no_set)]
    times_usec: PackedInt64Array,

    /// The positions of the controller, in meters.
    #[var(no_set)]
    positions: PackedVector3Array,

    /// The rotations of the controller: `x`, `y`, `z` and `w` of a unit [Quaternion].
    #[var(no_set)]
    rotations: PackedVector4Array,

    /// The linear velocities of the controller, in meters per second.
    #[var(no_set)]
    linear_velocities: PackedVector3Array,

    /// The angular velocities of the controller, each as an axis scaled by radians per second.
    #[var(no_set)]
    angular_velocities: PackedVector3Array,

    frames: Vec<InputFrame>,
    base: Base<RefCounted>,
}

#[godot_api]
impl SyncedTrajectory {
    /// Returns the number of samples.
    #[func]
    fn size(&self) -> i64 {
        self.frames.len() as i64
    }

    /// Returns a sample with its controls, in the same format as [method SyncedNode.sample_at].
    /// Returns an empty dictionary if the index is out of range.
    #[func]
    fn get_sample(&self, index: i64) -> VarDictionary {
        let index = usize::try_from(index).ok();
        index
            .and_then(|index| self.frames.get(index))
            .map(samples::dictionary)
            .unwrap_or_default()
    }

    /// Returns the controller's velocity at the end of the trajectory, fitted to the samples of the
    /// last `window_msec` milliseconds. `linear` is in meters per second, and `angular` is an axis
    /// scaled by radians per second. The result is less noisy than the velocity of a single sample,
    /// which makes throws more accurate. Samples before a jump are ignored. Returns an empty
    /// dictionary if there are no samples.
    #[func]
    fn fit_velocity(&self, window_msec: f64) -> VarDictionary {
        let window = Micros((window_msec.clamp(0.0, 60_000.0) * 1e3) as u64);
        playout::fit_velocity(&self.even_end(window), window)
            .map(|velocity| {
                vdict! {
                    "linear" => math::vector3(velocity.linear),
                    "angular" => math::vector3(velocity.angular),
                }
            })
            .unwrap_or_default()
    }
}

impl SyncedTrajectory {
    /// The samples of the last `window`, with omitted samples interpolated along a curve that
    /// matches the samples' velocities.
    fn even_end(&self, window: Micros) -> Vec<InputFrame> {
        let newest = self.times_usec.as_slice().last().copied().unwrap_or(0);
        let begin = Micros(newest.cast_unsigned()) - window - EVEN_INTERVAL;
        let first = self
            .frames
            .partition_point(|frame| frame.sampled_at < begin);
        let frames = &self.frames[first.saturating_sub(1)..];
        let mut even = Vec::with_capacity(frames.len());
        even.extend(frames.first());
        for pair in frames.windows(2) {
            let curve = Curve::between(&pair[0], &pair[1]);
            let mut at = pair[0].sampled_at + EVEN_INTERVAL;
            while !curve.is_jump() && at + EVEN_INTERVAL <= pair[1].sampled_at {
                even.push(curve.at(at));
                at = at + EVEN_INTERVAL;
            }
            even.push(InputFrame {
                is_jump: curve.is_jump(),
                ..pair[1]
            });
        }
        even
    }

    /// Creates a trajectory from samples in chronological order.
    pub(crate) fn of(frames: Vec<InputFrame>) -> Gd<Self> {
        Gd::from_init_fn(|base| Self {
            times_usec: collect(&frames, |frame| frame.sampled_at.0.cast_signed()),
            positions: collect(&frames, |frame| math::vector3(frame.position)),
            rotations: collect(&frames, samples::rotation),
            linear_velocities: collect(&frames, |frame| math::vector3(frame.linear_velocity)),
            angular_velocities: collect(&frames, |frame| math::vector3(frame.angular_velocity)),
            frames,
            base,
        })
    }
}

fn collect<T, A: FromIterator<T>>(frames: &[InputFrame], each: fn(&InputFrame) -> T) -> A {
    frames.iter().map(each).collect()
}
