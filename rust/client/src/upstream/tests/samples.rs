//! Tests which samples are sent, and how often.

use super::*;

#[test]
fn losing_any_two_datagrams_in_a_row_loses_no_sample() {
    for (interval_us, count) in [(250, 200), (1_000, 100), (11_111, 20), (40_000, 8)] {
        for pace in [1, 4, 20].map(Micros::from_millis) {
            let mut test = UpstreamTest::new(LiveConfig {
                send_interval: pace,
                ..all_samples()
            });
            let mut hands = [HAND, NodeId(2)].map(|node| test.tracker(node));
            feed(&mut test, &mut hands, Micros(interval_us), count);
            test.run_for(Micros::from_millis(400));
            assert!(test.sent.len() > 2);
            for lost in 0..test.sent.len() - 1 {
                let times = received_without(&test, lost, 2, HAND);
                assert_eq!(
                    times.len() as u64,
                    count,
                    "every {interval_us} us, sent every {pace:?}, without {lost} and the next"
                );
            }
        }
    }
}

#[test]
fn a_backlog_fills_several_datagrams_and_survives_losses_too() {
    let mut test = UpstreamTest::new(all_samples());
    let mut hands: Vec<_> = (1..=2).map(|node| test.tracker(NodeId(node))).collect();
    test.run_for(Micros::from_millis(10));
    let taken = test.now;
    for ms in 0..100 {
        let at = taken + Micros::from_millis(ms);
        hands
            .iter_mut()
            .for_each(|hand| hand.push(sample(at)).unwrap());
    }
    test.now = taken + Micros::from_millis(200);
    test.run_for(Micros::from_millis(200));
    for lost in 0..test.sent.len() {
        assert_eq!(
            received_without(&test, lost, 2, HAND).len(),
            100,
            "without {lost}"
        );
    }
}

#[test]
fn a_full_backlog_drops_and_counts_its_oldest_samples() {
    let mut test = UpstreamTest::new(all_samples());
    let mut hand = test.tracker(HAND);
    test.run_for(Micros::from_millis(10));
    let taken = test.now;
    let count = crate::limits::TRACKER_BACKLOG_MAX as u64 + 40;
    let at = |index: u64| taken + Micros(10 * index);
    (1..=count).for_each(|index| hand.push(sample(at(index))).unwrap());
    test.now = at(count);
    test.run_for(Micros::from_millis(100));
    let times = received_without(&test, 0, 0, HAND);
    assert_eq!(times.len(), crate::limits::TRACKER_BACKLOG_MAX);
    assert_eq!(times.last(), Some(&test.clock.session_time(at(count))));
    assert_eq!(test.meter.counters.samples_dropped, 40);
}

#[test]
fn a_future_sample_is_clamped_to_now_and_blocks_nothing() {
    let mut test = UpstreamTest::new(all_samples());
    let mut hands = [test.tracker(HAND)];
    hands[0]
        .push(sample(test.now + Micros::from_secs(3_600)))
        .unwrap();
    feed(&mut test, &mut hands, Micros::from_millis(1), 10);
    test.run_for(Micros::from_millis(100));
    assert_eq!(received_without(&test, 0, 0, HAND).len(), 11);
}

#[test]
fn samples_that_are_taken_while_the_reader_is_suspended_are_not_lost() {
    let mut test = UpstreamTest::new(all_samples());
    let mut hand = test.tracker(HAND);
    for ms in [10, 11, 12, 90, 91] {
        hand.push(sample(test.now + Micros::from_millis(ms)))
            .unwrap();
    }
    test.run_for(Micros::from_millis(200));
    assert_eq!(received_without(&test, 0, 0, HAND).len(), 5);
}

#[test]
fn a_detached_tracker_sends_its_last_samples_with_full_redundancy() {
    let mut test = UpstreamTest::new(all_samples());
    let mut hands = [test.tracker(HAND)];
    feed(&mut test, &mut hands, Micros::from_millis(1), 10);
    test.upstream.detach(HAND);
    test.run_for(Micros::from_millis(200));
    for lost in 0..test.sent.len() {
        assert_eq!(received_without(&test, lost, 2, HAND).len(), 10);
    }
    assert_eq!(test.upstream.poll_deadline(), None, "nothing is left to do");
}

#[test]
fn the_number_of_trackers_is_limited() {
    let mut test = UpstreamTest::new(LiveConfig::default());
    let _kept: Vec<_> = (0..TRACKERS_MAX as u64)
        .map(|node| test.tracker(NodeId(node)))
        .collect();
    let attach = |test: &mut UpstreamTest, node| {
        let feed = TrackerFeed::new(RingBuffer::new(1).1);
        test.upstream.attach(NodeId(node), feed)
    };
    assert!(!attach(&mut test, TRACKERS_MAX as u64));
    assert!(
        attach(&mut test, 0),
        "an existing tracker can change its source"
    );
}

#[test]
fn smooth_motion_sends_a_quarter_of_the_samples_and_impacts_send_more() {
    let sent = |thinning, struck: bool| {
        let mut test = UpstreamTest::new(LiveConfig {
            thinning,
            ..LiveConfig::default()
        });
        let mut hand = test.tracker(HAND);
        for index in 0..1_000_u64 {
            let at = test.now + Micros::from_millis(1);
            test.run_until(at);
            let mut frame = moving(at);
            if struck && index % 100 < 10 {
                frame.position.y += 1e-3 * (index % 3) as f32;
            }
            hand.push(frame).unwrap();
        }
        test.run_for(Micros::from_millis(100));
        let counters = test.meter.counters;
        assert_eq!(
            counters.samples_sent + counters.samples_thinned,
            counters.samples_captured
        );
        (counters.samples_sent, test.bytes())
    };
    let (all, bytes_of_all) = sent(false, false);
    let (few, bytes_of_few) = sent(true, false);
    assert_eq!(all, 1_000);
    assert!((249..=260).contains(&few), "{few}");
    assert!(
        bytes_of_few * 20 < bytes_of_all * 17,
        "{bytes_of_few} of {bytes_of_all}"
    );
    let (struck, _) = sent(true, true);
    assert!(struck > few + 60, "{struck}");
}

#[test]
fn redundancy_rises_with_the_loss_and_falls_near_the_rate_limit() {
    let repeated = |loss: u16, bytes_per_second_max| {
        let mut test = UpstreamTest::new(LiveConfig {
            bytes_per_second_max,
            ..all_samples()
        });
        let others = 1;
        for second in 0..60 {
            let now = Micros::from_secs(second);
            test.upstream
                .learn_loss(now, Loss(loss), Loss::NONE, others);
        }
        let mut hands = [test.tracker(HAND)];
        feed(&mut test, &mut hands, Micros::from_millis(1), 3_000);
        let capture = test.meter.stats().capture;
        assert!(capture.max_us <= 4_100, "{capture:?}");
        let counters = test.meter.counters;
        counters.samples_repeated as f64 / counters.samples_sent as f64
    };
    let near = |actual: f64, expected: f64| (actual - expected).abs() < 0.05;
    let enough = LiveConfig::default().bytes_per_second_max;
    assert!(near(repeated(0, enough), 2.0));
    assert!(near(repeated(2_500, enough), 4.0));
    let held_back = repeated(2_500, 15_000);
    assert!(held_back < 3.0, "{held_back}");
}

/// A sample with the velocities of its motion.
fn moving(at: Micros) -> InputFrame {
    let t = (at.0 % 10_000_000) as f32 * 1e-6;
    InputFrame {
        linear_velocity: glam::Vec3::new(3.0 * (3.0 * t).cos(), 0.0, -2.0 * (2.0 * t).sin()),
        angular_velocity: glam::Vec3::Y * 5.0,
        ..sample(at)
    }
}
