//! Tests how aim poses and joints are sent.

use super::*;

/// A controller with aim and joints.
fn whole_hand(
    test: &mut UpstreamTest,
) -> (Producer<InputFrame>, Producer<Pose>, Producer<HandJoints>) {
    let (samples, samples_out) = RingBuffer::new(1_024);
    let (aim, aim_out) = RingBuffer::new(16);
    let (joints, joints_out) = RingBuffer::new(16);
    let feed = TrackerFeed {
        aim: aim_out,
        joints: joints_out,
        ..TrackerFeed::new(samples_out)
    };
    assert!(test.upstream.attach(HAND, feed));
    (samples, aim, joints)
}

#[test]
fn an_aim_pose_is_sent_on_change_and_four_times_a_second_at_rest() {
    let mut test = UpstreamTest::new(LiveConfig::default());
    let (_samples, mut aim, _joints) = whole_hand(&mut test);
    let pose = |metres: f32| Pose {
        position: glam::Vec3::X * metres,
        ..Pose::default()
    };
    test.run_for(Micros::from_millis(10));
    for index in 0..100 {
        aim.push(pose(
            if index < 50 { 0.1 } else { 0.2 } + 1e-4 * (index % 2) as f32,
        ))
        .unwrap();
        test.run_for(Micros::from_millis(10));
    }
    let aims: Vec<_> = test
        .sent
        .iter()
        .flat_map(|(_, bytes)| content(bytes).aims)
        .collect();
    let moved = aims.windows(2).filter(|pair| pair[0].0 != pair[1].0);
    assert_eq!(moved.count(), 1, "{aims:?}");
    assert_eq!(aims.len(), 4, "{aims:?}");
}

#[test]
fn only_the_newest_joints_are_sent_at_most_thirty_times_a_second() {
    let mut test = UpstreamTest::new(LiveConfig::default());
    let (_samples, _aim, mut joints) = whole_hand(&mut test);
    test.run_for(Micros::from_millis(10));
    for _ in 0..100 {
        test.run_for(Micros::from_millis(10));
        let sampled_at = test.now;
        joints
            .push(HandJoints {
                sampled_at,
                ..HandJoints::default()
            })
            .unwrap();
    }
    test.run_for(Micros::from_millis(100));
    let stamps: Vec<_> = test
        .sent
        .iter()
        .flat_map(|(_, bytes)| content(bytes).joints)
        .collect();
    assert!((28..=31).contains(&stamps.len()), "{}", stamps.len());
    let last = test.clock.session_time(test.now - Micros::from_millis(100));
    assert_eq!(stamps.last(), Some(&last));
}
