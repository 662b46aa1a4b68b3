//! Converts one controller's located poses to samples.

use glam::Vec3;
use synced_client::playout::VelocityEstimator;
use synced_protocol::{
    input::{Controls, InputFrame, Pose},
    time::Micros,
};

use super::{
    convert::Located,
    space_mapping::{SpaceMapping, angle_between},
    spaces::ChannelHandles,
};
use crate::{details::relative, rings::SampleWriter};

/// An aim pose is written only if it has moved or rotated by more than these thresholds.
const AIM_M: f32 = 2e-4;
const AIM_RAD: f32 = 0.1_f32.to_radians();

/// A controller that a node follows, and the ring buffers for its samples.
#[derive(Debug)]
pub(super) struct ControllerChannel {
    id: u64,
    handles: ChannelHandles,
    controls: Controls,
    writer: SampleWriter,
    motion: VelocityEstimator,
    /// Whether the next sample is discontinuous with the previous one.
    is_next_jump: bool,
    is_tracked: bool,
    last_aim: Option<Pose>,
}

impl ControllerChannel {
    pub(super) fn new(id: u64, handles: ChannelHandles, writer: SampleWriter) -> Self {
        Self {
            id,
            handles,
            controls: Controls::default(),
            writer,
            motion: VelocityEstimator::default(),
            is_next_jump: true,
            is_tracked: true,
            last_aim: None,
        }
    }

    pub(super) const fn id(&self) -> u64 {
        self.id
    }

    pub(super) const fn handles(&self) -> &ChannelHandles {
        &self.handles
    }

    /// Sets the buttons and axes of the following samples.
    pub(super) const fn set_controls(&mut self, controls: Controls) {
        self.controls = controls;
    }

    /// Marks the next sample as a jump, because the reference space has moved.
    pub(super) const fn jump(&mut self) {
        self.is_next_jump = true;
    }

    /// Writes a sample, unless the controller is not tracked.
    pub(super) fn sample(
        &mut self,
        now: Micros,
        found: &Located,
        aim: &Located,
        mapping: &SpaceMapping,
    ) {
        let Some(pose) = found.pose else {
            self.lose();
            return;
        };
        self.is_tracked = true;
        let mut frame = InputFrame {
            sampled_at: now,
            position: pose.position,
            orientation: pose.orientation,
            controls: self.controls,
            is_jump: std::mem::take(&mut self.is_next_jump),
            ..InputFrame::default()
        };
        (frame.linear_velocity, frame.angular_velocity) = self.velocities(frame, found);
        self.writer.sample(mapping.sample(&frame));
        if let Some(aim) = aim.pose {
            self.aim(mapping.relative(relative(pose, aim)));
        }
    }

    fn lose(&mut self) {
        if std::mem::take(&mut self.is_tracked) {
            self.writer.count_loss();
        }
        self.jump();
    }

    /// The runtime's velocities if available, otherwise estimates from the poses.
    fn velocities(&mut self, frame: InputFrame, found: &Located) -> (Vec3, Vec3) {
        let reported = found.linear_velocity.zip(found.angular_velocity);
        // The estimator must learn of every jump, because the runtime can stop reporting.
        reported.filter(|_| !frame.is_jump).unwrap_or_else(|| {
            let estimate = self.motion.complete(frame);
            (
                found.linear_velocity.unwrap_or(estimate.linear_velocity),
                found.angular_velocity.unwrap_or(estimate.angular_velocity),
            )
        })
    }

    fn aim(&mut self, aim: Pose) {
        let is_known = self.last_aim.is_some_and(|last| {
            last.position.distance(aim.position) <= AIM_M
                && angle_between(last.orientation, aim.orientation) <= AIM_RAD
        });
        if !is_known && self.writer.aim(aim) {
            self.last_aim = Some(aim);
        }
    }
}

#[cfg(test)]
mod tests {
    use glam::Quat;
    use openxr_sys::{Handle, Space};

    use super::*;
    use synced_client::TrackerFeed;

    use crate::rings::sample_rings;

    const NOWHERE: Located = Located {
        pose: None,
        linear_velocity: None,
        angular_velocity: None,
    };

    fn channel() -> (ControllerChannel, TrackerFeed) {
        let (writer, feed, _) = sample_rings();
        (channel_for(writer), feed)
    }

    fn channel_for(writer: SampleWriter) -> ControllerChannel {
        let handles = ChannelHandles {
            space: Space::NULL,
            aim: None,
            actions: None,
        };
        ControllerChannel::new(1, handles, writer)
    }

    fn at(x: f32) -> Located {
        Located {
            pose: Some(Pose {
                position: Vec3::new(x, 0.0, 0.0),
                orientation: Quat::from_rotation_y(x),
            }),
            ..NOWHERE
        }
    }

    fn samples(feed: &mut TrackerFeed) -> Vec<InputFrame> {
        std::iter::from_fn(|| feed.samples.pop().ok()).collect()
    }

    /// Takes one sample per millisecond.
    fn take(channel: &mut ControllerChannel, found: &[Located], aims: &[Located]) {
        let aims = aims.iter().chain(std::iter::repeat(&NOWHERE));
        for (ms, (found, aim)) in (1..).zip(found.iter().zip(aims)) {
            channel.sample(
                Micros::from_millis(ms),
                found,
                aim,
                &SpaceMapping::default(),
            );
        }
    }

    #[test]
    fn only_the_first_sample_after_tracking_was_lost_is_a_jump() {
        let (writer, mut feed, reader) = sample_rings();
        let mut channel = channel_for(writer);
        take(
            &mut channel,
            &[at(0.1), at(0.2), NOWHERE, NOWHERE, at(0.3), at(0.4)],
            &[],
        );
        let jumps: Vec<_> = samples(&mut feed).iter().map(|f| f.is_jump).collect();
        assert_eq!(jumps, [true, false, true, false]);
        assert_eq!(reader.report()["losses"], 1);
    }

    #[test]
    fn the_sample_after_the_space_has_moved_is_a_jump() {
        let (mut channel, mut feed) = channel();
        take(&mut channel, &[at(0.1)], &[]);
        channel.jump();
        take(&mut channel, &[at(0.1), at(0.1)], &[]);
        let jumps: Vec<_> = samples(&mut feed).iter().map(|f| f.is_jump).collect();
        assert_eq!(jumps, [true, true, false]);
    }

    #[test]
    fn missing_velocities_are_estimated_from_the_poses() {
        let (mut channel, mut feed) = channel();
        let moving: Vec<_> = (0..20).map(|step| at(step as f32 * 1e-3)).collect();
        take(&mut channel, &moving, &[]);
        let made = samples(&mut feed).pop().unwrap();
        assert!(made.linear_velocity.distance(Vec3::X) < 1e-3, "{made:?}");
        assert!(made.angular_velocity.distance(Vec3::Y) < 1e-3, "{made:?}");
        let reported = Located {
            linear_velocity: Some(Vec3::Z),
            ..at(0.02)
        };
        channel.sample(
            Micros::from_millis(21),
            &reported,
            &NOWHERE,
            &SpaceMapping::default(),
        );
        let reported = samples(&mut feed).pop().unwrap();
        assert_eq!(reported.linear_velocity, Vec3::Z);
        assert!(
            reported.angular_velocity.distance(Vec3::Y) < 1e-3,
            "{reported:?}"
        );
    }

    #[test]
    fn the_aim_pose_is_relative_to_the_hand_and_reported_only_on_change() {
        let (mut channel, mut feed) = channel();
        let hand = at(0.5);
        let ahead = |meters: f32| {
            let pose = hand.pose.unwrap();
            let position = pose.position + pose.orientation * Vec3::new(0.0, 0.0, -meters);
            Located {
                pose: Some(Pose { position, ..pose }),
                ..NOWHERE
            }
        };
        let aims = [0.1, 0.10001, 0.1001, 0.1, 0.2].map(ahead);
        take(&mut channel, &[hand; 5], &aims);
        let reported: Vec<_> = std::iter::from_fn(|| feed.aim.pop().ok()).collect();
        assert_eq!(reported.len(), 2);
        for (aim, meters) in reported.iter().zip([0.1, 0.2]) {
            assert!(aim.position.distance(Vec3::new(0.0, 0.0, -meters)) < 1e-5);
            assert!(angle_between(aim.orientation, Quat::IDENTITY) < 1e-3);
        }
    }

    #[test]
    fn each_sample_carries_the_current_controls() {
        let (mut channel, mut feed) = channel();
        take(&mut channel, &[at(0.0)], &[]);
        channel.controls.trigger = 0.75;
        take(&mut channel, &[at(0.0)], &[]);
        let triggers: Vec<_> = samples(&mut feed)
            .iter()
            .map(|frame| frame.controls.trigger)
            .collect();
        assert_eq!(triggers, [0.0, 0.75]);
    }
}
