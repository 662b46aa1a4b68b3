//! Tests the validation of tracked input, and the input that late joiners receive.

use crate::common::{TestSession, config, messages::*};
use glam::{Quat, Vec3};
use synced_protocol::{
    id::{NodeId, PlayerId},
    input::{InputFrame, Pose, Precision, decode_batch},
    link::{CloseCode, ConnectionId},
    live::{Fit, LiveWriter},
    message::LivePose,
    mutation::{Access, Mutation, Policy, Spawn, Transfer},
    time::Micros,
};
use synced_server_core::{
    BlockRejections, InputLimits, Limits, RateLimit, ServerConfig, config::MOVE_SLACK_M,
};

const MILLISECOND: Micros = Micros::from_millis(1);

/// Ann sends the input of a hand, Bob receives it.
struct HandTest {
    session: TestSession,
    ann: ConnectionId,
    bob: ConnectionId,
    hand: NodeId,
    sequence: u32,
}

impl HandTest {
    fn new() -> Self {
        Self::with(InputLimits::DEFAULT)
    }

    fn with(input: InputLimits) -> Self {
        let limits = Limits {
            input,
            datagrams: RateLimit::new(100_000, 100_000),
            ..Limits::DEFAULT
        };
        let mut session = TestSession::with(ServerConfig { limits, ..config() });
        let [ann, bob] = ["Ann", "Bob"].map(|name| session.join(name));
        let mut spawn = instance(session.player(ann), 1);
        spawn.policy.transfer = Transfer::Always;
        let hand = spawn.node;
        session.propose(ann, Mutation::Spawn(spawn));
        Self {
            session,
            ann,
            bob,
            hand,
            sequence: 0,
        }
    }

    /// A motionless sample at the origin, taken now.
    fn still(&self) -> InputFrame {
        InputFrame {
            sampled_at: self.session.session_time(),
            ..InputFrame::default()
        }
    }

    fn at(&self, x: f32) -> InputFrame {
        InputFrame {
            position: Vec3::new(x, 0.0, 0.0),
            ..self.still()
        }
    }

    /// Sends the datagram that `write` builds, and returns whether it was relayed.
    fn send(&mut self, write: impl FnOnce(&mut LiveWriter, NodeId) -> Fit) -> bool {
        let (id, now) = (self.ann, self.session.session_time());
        self.send_as(id, now, write)
    }

    fn send_as(
        &mut self,
        id: ConnectionId,
        sent_at: Micros,
        write: impl FnOnce(&mut LiveWriter, NodeId) -> Fit,
    ) -> bool {
        let mut writer = LiveWriter::default();
        writer.begin(self.sequence, sent_at);
        self.sequence += 1;
        assert_eq!(write(&mut writer, self.hand), Fit::Written);
        let received = self.session.client(self.bob).datagrams.len();
        self.session.send_datagram(id, writer.bytes().to_vec());
        self.session.client(self.bob).datagrams.len() > received
    }

    fn send_frames(&mut self, frames: &[InputFrame]) -> bool {
        self.send(|writer, hand| writer.input(hand, frames, Precision::Exact))
    }

    fn rejections(&self) -> BlockRejections {
        self.session.stats().refused
    }

    /// The poses that a player who joins now receives.
    fn late_joiners_poses(&mut self) -> Vec<LivePose> {
        let id = self.session.join("Late");
        let poses = self.session.client(id).poses.clone();
        self.session.disconnect(id);
        poses
    }

    /// Node, time and position of the newest samples that a player who joins now receives.
    fn late_joiners_samples(&mut self) -> Vec<(NodeId, Micros, f32)> {
        let seen = self.late_joiners_poses().into_iter().map(|pose| {
            let mut newest = InputFrame::default();
            decode_batch(&pose.batch, pose.sent_at, |frame| newest = frame).unwrap();
            (
                pose.node,
                newest.sampled_at,
                (newest.position.x * 10.0).round(),
            )
        });
        seen.collect()
    }
}

#[test]
fn a_hand_at_top_speed_is_relayed_and_a_faster_one_is_not() {
    let mut test = HandTest::new();
    let moving = |test: &HandTest, mps: f32| InputFrame {
        linear_velocity: Vec3::new(0.0, -mps, 0.0),
        ..test.still()
    };
    let fast = moving(&test, 49.9);
    assert!(test.send_frames(&[fast]));
    let faster = moving(&test, 50.1);
    assert!(!test.send_frames(&[faster]));
    let turning = |test: &HandTest, radps: f32| InputFrame {
        angular_velocity: Vec3::new(0.0, radps, 0.0),
        ..test.still()
    };
    let fast = turning(&test, 99.9);
    assert!(test.send_frames(&[fast]));
    let faster = turning(&test, 100.1);
    assert!(!test.send_frames(&[faster]));
    let expected = BlockRejections {
        speed: 1,
        angular_speed: 1,
        ..BlockRejections::default()
    };
    assert_eq!(test.rejections(), expected);
    let counters = test.session.stats().counters;
    assert_eq!((counters.blocks_relayed, counters.blocks_refused), (2, 2));
}

/// The maximum allowed distance between two samples that are one millisecond apart.
const REACH: f32 = 50.0 * 1e-3 + MOVE_SLACK_M - 1e-3;

#[test]
fn a_jump_is_relayed_only_if_it_is_marked() {
    for in_one_batch in [true, false] {
        let mut test = HandTest::new();
        let step = |test: &mut HandTest, x: f32, is_jump: bool| {
            let before = test.at(0.0);
            test.session.advance(MILLISECOND);
            let after = InputFrame {
                is_jump,
                ..test.at(x)
            };
            let mut send = |frames: &[InputFrame]| test.send_frames(frames);
            if in_one_batch {
                send(&[before, after])
            } else {
                send(&[before]) && send(&[after])
            }
        };
        assert!(step(&mut test, REACH, false));
        test.session.advance(Micros::from_secs(1));
        assert!(!step(&mut test, 0.3, false));
        test.session.advance(Micros::from_secs(1));
        assert!(step(&mut test, 0.3, true));
        assert_eq!(test.rejections().speed, 1, "{in_one_batch}");
    }
}

#[test]
fn input_resumes_after_a_rejected_jump_once_the_implied_speed_is_plausible() {
    let mut test = HandTest::new();
    let here = test.at(0.0);
    assert!(test.send_frames(&[here]));
    let refused = (0..100).take_while(|_| {
        test.session.advance(MILLISECOND);
        let there = test.at(1.02);
        !test.send_frames(&[there])
    });
    assert_eq!(refused.count(), 18, "one meter minus the slack, at 50 m/s");
}

#[test]
fn the_speed_limit_also_applies_across_a_pause() {
    let mut test = HandTest::new();
    assert!(test.send_frames(&[test.at(0.0)]));
    test.session.advance(Micros::from_secs(2));
    assert!(!test.send_frames(&[test.at(101.0)]));
    assert!(test.send_frames(&[test.at(99.0)]));
}

#[test]
fn dense_timestamps_do_not_multiply_the_slack() {
    for per_batch in [1, 20] {
        let mut test = HandTest::new();
        let frames = (0..20_u8).map(|step| {
            test.session.advance(Micros(10));
            test.at(0.09 * f32::from(step))
        });
        let frames: Vec<_> = frames.collect();
        let relayed = frames
            .chunks(per_batch)
            .filter(|batch| test.send_frames(batch));
        assert_eq!(relayed.count(), 2 / per_batch);
    }
}

#[test]
fn a_backdated_sample_neither_leaps_nor_prepares_a_leap() {
    let mut test = HandTest::new();
    let long_ago = test.at(20.0);
    test.session.advance(Micros::from_secs(1));
    let just_before = test.at(20.0);
    test.session.advance(MILLISECOND);
    assert!(test.send_frames(&[test.at(0.0)]));
    test.session.advance(MILLISECOND);
    assert!(!test.send_frames(&[just_before]));
    for is_jump in [false, true] {
        assert!(!test.send_frames(&[
            InputFrame {
                is_jump,
                ..long_ago
            },
            test.at(20.0)
        ]));
    }
    assert_eq!(test.rejections().speed, 3);
}

#[test]
fn a_repeated_jump_is_relayed_with_the_samples_around_it_at_any_age() {
    let mut test = HandTest::new();
    let before = test.at(0.0);
    assert!(test.send_frames(&[before]));
    test.session.advance(MILLISECOND);
    let jump = InputFrame {
        is_jump: true,
        ..test.at(900.0)
    };
    for _ in 0..2 {
        test.session.advance(MILLISECOND);
        assert!(test.send_frames(&[before, jump, test.at(900.0)]));
    }
    test.session.advance(InputLimits::DEFAULT.age_max);
    assert!(test.send_frames(&[jump, test.at(900.0)]));
    assert!(!test.send_frames(&[jump]));
}

#[test]
fn input_outside_of_the_area_is_not_relayed() {
    let mut test = HandTest::new();
    let (near, far) = (test.at(9_999.9), test.at(10_000.1));
    assert!(test.send_frames(&[near]));
    assert!(!test.send_frames(&[far]));
    let pose = |x: f32| Pose {
        position: Vec3::new(0.0, 0.0, x),
        orientation: Quat::IDENTITY,
    };
    let now = test.session.session_time();
    let aims =
        [9_999.0, 10_001.0].map(|x| test.send(|writer, hand| writer.aim(hand, now, &pose(x))));
    assert_eq!(aims, [true, false]);
    assert_eq!(test.rejections().area, 2);
}

#[test]
fn input_that_is_too_old_is_not_relayed() {
    let mut test = HandTest::new();
    let old = test.still();
    test.session.advance(InputLimits::DEFAULT.age_max);
    assert!(test.send_frames(&[old]));
    test.session.advance(Micros(1));
    let new = test.still();
    assert!(!test.send_frames(&[old, new]));
    assert_eq!(test.rejections().age, 1);
}

#[test]
fn only_new_samples_count_against_the_rate_limit() {
    let mut test = HandTest::with(InputLimits {
        samples: RateLimit::new(1_000, 10),
        ..InputLimits::DEFAULT
    });
    let mut history = Vec::new();
    let mut next = |test: &mut HandTest, count: usize| {
        test.session.advance(MILLISECOND);
        history.resize(history.len() + count, test.still());
        let now = test.session.session_time();
        for (index, frame) in history.iter_mut().rev().take(count).enumerate() {
            frame.sampled_at = now - Micros(index as u64);
        }
        let repeated = history.len().saturating_sub(40);
        test.send_frames(&history[repeated..])
    };
    assert!(
        (0..200).all(|_| next(&mut test, 1)),
        "1 kHz is within the limit"
    );
    assert!(next(&mut test, 10), "the burst is within the limit");
    assert!(!next(&mut test, 12));
    assert_eq!(test.rejections().samples, 1);
}

#[test]
fn a_rejected_block_does_not_affect_the_others() {
    let mut test = HandTest::new();
    let other = test.session.spawn(test.ann, 2);
    let (far, near) = (test.at(20_000.0), test.at(0.1));
    assert!(test.send(|writer, hand| {
        assert_eq!(writer.input(hand, &[far], Precision::Fine), Fit::Written);
        writer.input(other, &[near], Precision::Fine)
    }));
    let seen: Vec<_> = test
        .late_joiners_samples()
        .iter()
        .map(|(node, ..)| *node)
        .collect();
    assert_eq!(seen, [other]);
}

#[test]
fn an_invalid_batch_disconnects_its_sender() {
    let mut test = HandTest::new();
    let mut writer = LiveWriter::default();
    writer.begin(0, test.session.session_time());
    let frame = test.still();
    assert_eq!(
        writer.input(test.hand, &[frame], Precision::Fine),
        Fit::Written
    );
    let mut bytes = writer.bytes().to_vec();
    *bytes.last_mut().unwrap() = 0xff;
    test.session.send_datagram(test.ann, bytes);
    assert_eq!(test.session.closed(test.ann), Some(CloseCode::Malformed));
    assert_eq!(test.session.client(test.bob).datagrams.len(), 0);
}

#[test]
fn a_join_snapshot_has_the_latest_pose_of_each_hand() {
    let mut test = HandTest::new();
    let old = test.at(0.1);
    test.session.advance(Micros::from_millis(10));
    let new = test.at(0.2);
    let older = InputFrame {
        sampled_at: old.sampled_at - Micros(1),
        ..old
    };
    assert!(test.send_frames(&[old, new]));
    assert!(test.send_frames(&[older, old]), "the input is outdated");
    let expected = [(test.hand, new.sampled_at, 2.0)];
    assert_eq!(test.late_joiners_samples(), expected);

    test.session.disconnect(test.bob);
    test.session.client_mut(test.bob).forget_world();
    let bob = test.session.reconnect(test.bob);
    let poses = test.session.client(bob).poses.clone();
    assert_eq!(poses.len(), 1);
    assert_eq!(poses, test.late_joiners_poses());
}

#[test]
fn a_former_owners_input_is_dropped() {
    let mut test = HandTest::new();
    let here = test.at(0.1);
    assert!(test.send_frames(&[here]));
    let bob = test.session.player(test.bob);
    test.session.propose(test.ann, give(test.hand, bob));
    assert_eq!(test.late_joiners_poses(), []);
    test.session.propose(test.bob, give(test.hand, bob));
    test.session.advance(MILLISECOND);
    let (id, now, there) = (test.bob, test.session.session_time(), test.at(3.0));
    test.send_as(id, now, |writer, hand| {
        writer.input(hand, &[there], Precision::Fine)
    });
    assert_eq!(test.late_joiners_samples(), [(test.hand, now, 30.0)]);
}

#[test]
fn the_input_of_despawned_hands_and_of_players_who_left_is_dropped() {
    let mut test = HandTest::new();
    let other = test.session.spawn(test.ann, 2);
    let frame = test.still();
    assert!(test.send(|writer, hand| {
        assert_eq!(writer.input(hand, &[frame], Precision::Fine), Fit::Written);
        writer.input(other, &[frame], Precision::Fine)
    }));
    assert_eq!(test.late_joiners_poses().len(), 2);
    test.session.propose(test.ann, despawn(test.hand));
    assert_eq!(test.late_joiners_poses().len(), 1);
    test.session.disconnect(test.ann);
    assert_eq!(
        test.late_joiners_poses().len(),
        1,
        "the owner may still resume"
    );
    test.session.advance(config().resume_grace);
    assert_eq!(test.late_joiners_poses(), []);
}

#[test]
fn unauthorized_input_is_rejected_and_not_stored() {
    let mut test = HandTest::new();
    let policy = Policy {
        write: Access::Server,
        ..instance(PlayerId(1), 2).policy
    };
    let spawn = Spawn {
        policy,
        ..instance(test.session.player(test.ann), 2)
    };
    test.hand = spawn.node;
    test.session.propose(test.ann, Mutation::Spawn(spawn));
    let frame = test.still();
    assert!(!test.send_frames(&[frame]));
    assert_eq!(
        (test.rejections().authority, test.late_joiners_poses().len()),
        (1, 0)
    );
}

#[test]
fn input_for_a_gift_is_relayed_only_after_its_acceptance() {
    let mut test = HandTest::new();
    let (node, to) = (
        test.session.spawn(test.bob, 1),
        test.session.player(test.ann),
    );
    test.hand = node;
    for (proposer, is_relayed) in [(test.bob, false), (test.ann, true)] {
        test.session
            .propose(proposer, Mutation::TransferOwnership { node, to });
        let frame = test.still();
        assert_eq!(test.send_frames(&[frame]), is_relayed);
    }
}
