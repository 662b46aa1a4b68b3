//! Tests how aim poses and details are sent.

use super::*;

/// A controller with aim and details.
fn whole_hand(test: &mut UpstreamTest) -> (Producer<InputFrame>, Producer<Pose>, Producer<Detail>) {
    let (samples, samples_out) = RingBuffer::new(1_024);
    let (aim, aim_out) = RingBuffer::new(16);
    let (details, details_out) = RingBuffer::new(16);
    let feed = TrackerFeed {
        aim: aim_out,
        details: details_out,
        ..TrackerFeed::new(samples_out)
    };
    assert!(test.upstream.attach(HAND, feed));
    (samples, aim, details)
}

#[test]
fn an_aim_pose_is_sent_on_change_and_four_times_a_second_at_rest() {
    let mut test = UpstreamTest::new(LiveConfig::default());
    let (_samples, mut aim, _details) = whole_hand(&mut test);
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
fn only_the_newest_detail_of_each_kind_is_sent() {
    let mut test = UpstreamTest::new(LiveConfig::default());
    let (_samples, _aim, mut details) = whole_hand(&mut test);
    test.run_for(Micros::from_millis(10));
    let times = [3, 2, 1].map(|ms| test.now - Micros::from_millis(ms));
    for (kind, at) in [DetailKind::Face, DetailKind::Face, DetailKind::Gaze]
        .into_iter()
        .zip(times)
    {
        details.push(Detail::new(kind, at, [1])).unwrap();
    }
    test.run_for(Micros::from_millis(100));
    let sent = test.sent.iter();
    let stamps: Vec<_> = sent.flat_map(|(_, bytes)| content(bytes).details).collect();
    assert_eq!(stamps, times.map(|at| test.clock.session_time(at))[1..]);
}
