//! Samples the movement of nodes, whatever causes it: a script, an animation or physics.

use glam::Vec3;
use godot::{
    classes::{Node, Node3D},
    prelude::*,
};
use synced_client::playout::VelocityEstimator;
use synced_protocol::{
    input::{InputFrame, Pose},
    time::Micros,
};
use synced_scene::{FrameTime, TickStamp};

use crate::engine::{math, pose, space};

/// How long a moving node may wait for the next physics tick before it counts as stopped.
const TICK_WAIT_MAX: Micros = Micros::from_millis(50);
/// The time by which a physics tick's sample follows the previous sample at least.
const INTERVAL_MIN: Micros = Micros::from_millis(1);

/// Turns a node's pose in each frame into samples.
#[derive(Debug, Default)]
pub(super) struct NodeMotion {
    velocities: VelocityEstimator,
    stamp: TickStamp,
    last: Option<InputFrame>,
    is_moving: bool,
}

impl NodeMotion {
    /// Returns `None` while the node may only be waiting for the next physics tick.
    pub(super) fn sample(
        &mut self,
        pose: Pose,
        time: FrameTime,
        is_jump: bool,
    ) -> Option<InputFrame> {
        let Pose {
            position,
            orientation,
        } = pose;
        let is_jump = is_jump || self.last.is_none();
        let last = self.last.unwrap_or_default();
        let has_moved = (position, orientation) != (last.position, last.orientation);
        let stamp = self.stamp.observe(has_moved, time);
        let may_wait = time.tick.is_none() && time.now.since(last.sampled_at) < TICK_WAIT_MAX;
        if self.is_moving && may_wait && !has_moved && !is_jump {
            return None;
        }
        self.is_moving = has_moved;
        let mut sample = self.velocities.complete(InputFrame {
            sampled_at: stamp,
            position,
            orientation,
            is_jump,
            ..InputFrame::default()
        });
        if !has_moved {
            (sample.linear_velocity, sample.angular_velocity) = (Vec3::ZERO, Vec3::ZERO);
        }
        sample.sampled_at = stamp.max(last.sampled_at + INTERVAL_MIN).min(time.now);
        self.last = Some(sample);
        self.last
    }
}

/// The root's pose relative to its parent.
pub(super) fn own_pose(root: &Gd<Node3D>) -> Pose {
    // Other players keep their own scale, so a mirrored axis must not count as a rotation.
    let mirror = Basis::from_scale(root.get_scale().sign());
    let Transform3D { basis, origin } = space::root::above(root)
        .inverse()
        .transform(root.get_transform());
    math::pose(Transform3D::new(basis * mirror, origin))
}

/// The pose of the node that represents the controller, relative to the parent of `root`.
pub(super) fn seen_pose(root: &Gd<Node>, node: &Gd<Node3D>) -> Pose {
    let root = root.clone().try_cast::<Node3D>();
    let parent = root.map_or(Transform3D::IDENTITY, |root| pose::parent_transform(&root));
    math::pose(parent.affine_inverse() * node.get_global_transform())
}

#[cfg(test)]
mod tests {
    use super::*;

    const TICK_US: u64 = 16_667;
    const STOP: Micros = Micros::from_secs(2);

    /// The time and sample of each frame, for a node that moves at 1 m/s until [`STOP`].
    fn run(fps: u64, moves_in_ticks: bool) -> Vec<(Micros, Option<InputFrame>)> {
        let (mut motion, mut last_tick) = (NodeMotion::default(), Micros::ZERO);
        let frames = (1..3 * fps).map(|frame| {
            let now = Micros(frame * 1_000_000 / fps);
            let due = Micros(now.0 / TICK_US * TICK_US);
            let tick = (std::mem::replace(&mut last_tick, due) != due).then_some(due);
            let moved_at = if moves_in_ticks { due } else { now };
            let position = Vec3::X * moved_at.min(STOP).as_secs_f64() as f32;
            let pose = Pose {
                position,
                ..Pose::default()
            };
            (now, motion.sample(pose, FrameTime { now, tick }, false))
        });
        frames.skip(fps as usize / 2).collect()
    }

    #[test]
    fn steady_motion_has_a_steady_velocity_that_ends_with_it() {
        for (fps, moves_in_ticks) in [(72, true), (90, true), (144, true), (90, false)] {
            for (now, sample) in run(fps, moves_in_ticks) {
                let speed = sample.map(|sample| sample.linear_velocity.x);
                if now <= STOP {
                    assert!(
                        speed.is_none_or(|speed| (speed - 1.0).abs() < 0.01),
                        "{fps}: {speed:?}"
                    );
                } else if now > STOP + Micros(2 * TICK_US) {
                    assert_eq!(speed, Some(0.0));
                }
            }
        }
    }

    #[test]
    fn a_node_that_moves_in_each_frame_is_sampled_in_that_frame() {
        for (now, sample) in run(90, false).into_iter().filter(|(now, _)| *now <= STOP) {
            assert_eq!(sample.map(|sample| sample.sampled_at), Some(now));
        }
    }
}
