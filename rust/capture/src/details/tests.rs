use std::f32::consts::TAU;

use glam::{Quat, Vec3};
use synced_client::TrackerFeed;
use synced_protocol::{
    id::mix,
    input::{Detail, DetailKind, Pose},
    time::Micros,
};

use super::{hand::below_wrist, writer::BLOCK_HEADER_BYTES, *};
use crate::{rings::sample_rings, target::TrackerTarget};

/// The shortest playout delay beyond the network's.
const DELAY: Micros = Micros::from_millis(5);

/// A sender and a receiver, in virtual time.
struct Link {
    writer: DetailWriter,
    feed: TrackerFeed,
    playout: DetailPlayout,
    now: Micros,
    bytes: usize,
}

impl Link {
    fn new(target: TrackerTarget) -> Self {
        let (mut writer, mut feed) = (DetailWriter::new(target), sample_rings().1);
        writer.connect(&mut feed);
        Self {
            writer,
            feed,
            playout: DetailPlayout::new(target),
            now: Micros::from_secs(1),
            bytes: 0,
        }
    }

    fn frame(&mut self, fps: u64, details: &Details) -> Details {
        self.writer.write(self.now, details);
        while let Ok(detail) = self.feed.details.pop() {
            self.bytes += BLOCK_HEADER_BYTES + detail.encoded_len();
            self.playout.insert(&detail);
        }
        self.playout.advance(self.now - DELAY, Vec3::Y);
        self.now = Micros(self.now.0 + 1_000_000 / fps);
        *self.playout.details()
    }

    /// Returns what is shown after two seconds.
    fn hold(&mut self, details: &Details) -> Details {
        (0..180).fold(Details::NONE, |_, _| self.frame(90, details))
    }
}

/// A vector with components from -1 to 1.
fn random(seed: u64) -> Vec3 {
    Vec3::from_array([0, 1, 2].map(|axis| (mix(3 * seed + axis) % 2_001) as f32 / 1e3 - 1.0))
}

/// A large hand that opens and closes once a second. Each joint is also turned about all axes, by
/// up to `crooked` radians.
fn hand(seconds: f32, seed: u64, crooked: f32) -> Details {
    let [grip, trigger] = [0.0, 1.0].map(|phase| 0.5 + 0.5 * (TAU * seconds + phase).sin());
    let straight = Hand::holding(true, grip, trigger);
    let mut hand = straight;
    hand.joints[WRIST].position += random(seed) * 0.03;
    hand.joints[WRIST].orientation *= Quat::from_scaled_axis(random(seed));
    for (joint, parent) in below_wrist() {
        let mut bone = relative(straight.joints[parent], straight.joints[joint]);
        bone.position *= 1.15;
        bone.orientation *= Quat::from_scaled_axis(random(seed * 32 + joint as u64) * crooked);
        hand.joints[joint] = compose(hand.joints[parent], bone);
    }
    Details {
        hand: Some(hand),
        ..Details::NONE
    }
}

/// The largest error of any joint in degrees, relative to the tracked node or to its parent.
fn error(a: &Details, b: &Details) -> f32 {
    let [a, b] = [a, b].map(|details| details.hand.unwrap().joints);
    let local = below_wrist()
        .map(|(joint, parent)| (relative(a[parent], a[joint]), relative(b[parent], b[joint])));
    let pairs = a.into_iter().zip(b).chain(local);
    pairs
        .map(|(a, b)| a.orientation.angle_between(b.orientation).to_degrees())
        .fold(0.0, f32::max)
}

#[test]
fn any_pose_of_a_hand_arrives_within_two_degrees_and_three_millimeters() {
    let mut worst = 0.0_f32;
    for seed in 0..200 {
        let sent = hand(seed as f32 / 7.0, seed, seed as f32 / 70.0);
        let shown = Link::new(TrackerTarget::LeftHand).hold(&sent);
        worst = worst.max(error(&sent, &shown));
        for (a, b) in sent
            .hand
            .unwrap()
            .joints
            .iter()
            .zip(shown.hand.unwrap().joints)
        {
            assert!(a.position.distance(b.position) < 3e-3, "{seed}");
        }
    }
    println!("at rest: at most {worst:.2} degrees");
    assert!(worst < 2.0);
}

#[test]
fn moving_fingers_stay_within_two_degrees_and_two_kilobytes_per_second() {
    for fps in [72, 90, 120] {
        let mut link = Link::new(TrackerTarget::LeftHand);
        let at = |frame: u64, age: f32| hand(frame as f32 / fps as f32 - age, 1, 0.1);
        let shown: Vec<_> = (0..10 * fps)
            .map(|frame| link.frame(fps, &at(frame, 0.0)))
            .collect();
        let errors = (40..110).map(|half_ms| {
            let age = half_ms as f32 / 2e3;
            let errors =
                (7 * fps..10 * fps).map(|frame| error(&at(frame, age), &shown[frame as usize]));
            (errors.fold(0.0, f32::max), age)
        });
        let (worst, age) = errors.min_by(|a, b| a.0.total_cmp(&b.0)).unwrap();
        println!(
            "{fps} fps: at most {worst:.2} degrees, {age} s old, {} B/s",
            link.bytes / 10
        );
        assert!(worst < 2.0 && link.bytes <= 20_000);
    }
    let mut link = Link::new(TrackerTarget::LeftHand);
    for seed in 0..900 {
        link.frame(90, &hand(0.0, seed, 3.0));
    }
    assert!(link.bytes <= 20_000, "{}", link.bytes);
}

#[test]
fn absent_details_cost_nothing_and_silent_ones_end() {
    let mut link = Link::new(TrackerTarget::Head);
    assert_eq!((link.hold(&Details::NONE), link.bytes), (Details::NONE, 0));
    let mut body = Body::EMPTY;
    body.joints[1] = Some(Pose::default());
    let (face, gaze) = (Some([1.0; FACE_SHAPES]), Some(Quat::IDENTITY));
    let all = Details {
        body: Some(body),
        face,
        gaze,
        ..Details::NONE
    };
    let plain = |details| Details {
        revision: 0,
        ..details
    };
    assert_eq!(plain(link.hold(&all)), all);
    let ended = (link.hold(&Details::NONE), link.bytes);
    assert_eq!(plain(ended.0), Details::NONE);
    assert_eq!((link.hold(&Details::NONE), link.bytes), ended);
    link.hold(&all);
    link.playout
        .advance(link.now + Micros::from_secs(6), Vec3::Y);
    assert_eq!(plain(*link.playout.details()), Details::NONE);
}

#[test]
fn arbitrary_numbers_give_bounded_poses() {
    for target in [TrackerTarget::Head, TrackerTarget::RightHand] {
        let mut playout = DetailPlayout::new(target);
        for seed in 0..5_000 {
            let numbers =
                (0..mix(seed) % 230).map(|index| mix(seed << 8 | index) as i32 >> (seed % 31));
            let at = Micros::from_millis(5 * seed + mix(!seed) % 99);
            playout.insert(&Detail::new(
                DetailKind::ALL[seed as usize % 6],
                at,
                numbers,
            ));
            playout.advance(Micros::from_millis(5 * seed), Vec3::ZERO);
            let Details {
                scale,
                hand,
                body,
                face,
                gaze,
                ..
            } = playout.details();
            let body = body.iter().flat_map(|body| body.joints).flatten();
            for pose in hand.iter().flat_map(|hand| hand.joints).chain(body) {
                assert!(pose.position.length() < 3.01 && pose.orientation.is_normalized());
            }
            assert!((0.01..=1e3).contains(scale) && gaze.is_none_or(Quat::is_normalized));
            assert!(
                face.iter()
                    .flatten()
                    .all(|weight| (0.0..=1.0).contains(weight))
            );
        }
    }
}
