//! Converts one controller's located poses to samples.

use synced_protocol::{
    curve::Curve,
    input::{Controls, InputFrame},
    time::Micros,
};

use super::{convert::Located, space_mapping::SpaceMapping, spaces::ChannelHandles};
use crate::{details::relative, rings::SampleWriter, velocity_check::VelocityCheck};

/// A shorter loss of tracking is interpolated. The sample after a longer one is a jump.
const BRIDGED_LOSS_MAX: Micros = Micros::from_millis(50);

/// A controller that a node follows, and the ring buffers for its samples.
#[derive(Debug)]
pub(super) struct ControllerChannel {
    id: u64,
    handles: ChannelHandles,
    controls: Controls,
    writer: SampleWriter,
    velocities: VelocityCheck,
    /// Whether the next sample is discontinuous with the previous one.
    is_next_jump: bool,
    lost_at: Option<Micros>,
    /// The last sample that was written, and the last one that was located.
    written: Option<InputFrame>,
    located: Option<InputFrame>,
}

impl ControllerChannel {
    pub(super) fn new(
        id: u64,
        handles: ChannelHandles,
        controls: Controls,
        writer: SampleWriter,
    ) -> Self {
        Self {
            id,
            handles,
            controls,
            writer,
            velocities: VelocityCheck::default(),
            is_next_jump: false,
            lost_at: None,
            written: None,
            located: None,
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
            self.lose(now);
            return;
        };
        self.lost_at = None;
        let mut frame = InputFrame {
            sampled_at: now,
            position: pose.position,
            orientation: pose.orientation,
            controls: self.controls,
            ..InputFrame::default()
        };
        if self.is_outlier(frame) {
            return;
        }
        self.written = Some(frame);
        frame.is_jump = std::mem::take(&mut self.is_next_jump);
        let frame =
            (self.velocities).complete(frame, found.linear_velocity, found.angular_velocity);
        if self.velocities.is_replacing() {
            self.writer.count_wrong_velocity();
        }
        self.writer.sample(mapping.sample(&frame));
        if let Some(aim) = aim.pose {
            self.writer.aim(mapping.relative(relative(pose, aim)));
        }
    }

    fn lose(&mut self, now: Micros) {
        let lost_at = *self.lost_at.get_or_insert_with(|| {
            self.writer.count_loss();
            now
        });
        self.is_next_jump |= now.since(lost_at) >= BRIDGED_LOSS_MAX;
    }

    /// A step that no hand can make counts only if the next pose confirms it.
    fn is_outlier(&mut self, frame: InputFrame) -> bool {
        let others = [self.written, self.located.replace(frame)];
        let is_far = |other: InputFrame| Curve::between(&other, &frame).is_jump();
        others.into_iter().all(|other| other.is_some_and(is_far))
    }
}

#[cfg(test)]
mod tests {
    use glam::{Quat, Vec3};
    use openxr_sys::{Handle, Space};

    use super::*;
    use synced_client::TrackerFeed;
    use synced_protocol::input::Pose;

    use crate::{openxr::angle_between, rings::sample_rings};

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
        ControllerChannel::new(1, handles, Controls::default(), writer)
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
    fn only_the_first_sample_after_a_long_loss_of_tracking_is_a_jump() {
        let (writer, mut feed, reader) = sample_rings();
        let mut channel = channel_for(writer);
        let short = [at(0.01), NOWHERE, NOWHERE, at(0.02)];
        let found = [&short[..], &[NOWHERE; 60], &[at(0.03), at(0.04)]];
        take(&mut channel, &found.concat(), &[]);
        let jumps: Vec<_> = samples(&mut feed).iter().map(|f| f.is_jump).collect();
        assert_eq!(jumps, [false, false, true, false]);
        assert_eq!(reader.report()["losses"], 2);
    }

    #[test]
    fn a_single_distant_pose_is_dropped_and_a_lasting_one_is_a_jump() {
        let (mut channel, mut feed) = channel();
        take(&mut channel, &[0.5, 0.0, 0.5, 1.0, 1.0].map(at), &[]);
        let samples = samples(&mut feed).into_iter();
        let samples: Vec<_> = samples
            .map(|frame| (frame.position.x, frame.is_jump))
            .collect();
        assert_eq!(samples, [(0.5, false), (0.5, false), (1.0, true)]);
    }

    #[test]
    fn the_sample_after_the_space_has_moved_is_a_jump() {
        let (mut channel, mut feed) = channel();
        take(&mut channel, &[at(0.1)], &[]);
        channel.jump();
        take(&mut channel, &[at(0.1), at(0.1)], &[]);
        let jumps: Vec<_> = samples(&mut feed).iter().map(|f| f.is_jump).collect();
        assert_eq!(jumps, [false, true, false]);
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
