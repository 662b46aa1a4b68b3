//! Tests when datagrams are sent, and how many.

use super::*;

#[test]
fn a_head_and_two_hands_at_1_khz_take_250_datagrams_per_second() {
    let mut test = UpstreamTest::new(all_samples());
    let mut trackers = [1, 2, 3].map(|node| test.tracker(NodeId(node)));
    feed(&mut test, &mut trackers, Micros::from_millis(1), 2_000);
    assert!(
        (495..=502).contains(&test.sent.len()),
        "{}",
        test.sent.len()
    );
    let capture = test.meter.stats().capture;
    assert!(capture.count > 3 * 1_995, "{capture:?}");
    assert!(capture.max_us <= 4_100, "{capture:?}");
}

#[test]
fn ticks_stay_regular_when_the_driver_is_late_and_restart_after_a_pause() {
    let mut test = UpstreamTest::new(LiveConfig::default());
    let _hand = test.tracker(HAND);
    let pace = LiveConfig::default().send_interval;
    let mut next_after = |now| {
        let UpstreamTest {
            upstream,
            clock,
            meter,
            ..
        } = &mut test;
        upstream.poll(now, clock, NodeNames::default(), meter, |_| {});
        upstream.poll_deadline()
    };
    assert_eq!(next_after(START), Some(START + pace));
    let late = START + pace + Micros(900);
    assert_eq!(next_after(late), Some(START + pace + pace));
    let away = late + Micros::from_secs(1);
    assert_eq!(next_after(away), Some(away + pace));
}

#[test]
fn datagrams_are_timed_to_reach_the_server_at_its_phase() {
    for uplink in [0, 3_300, 41_000].map(Micros) {
        let mut test = UpstreamTest::new(LiveConfig::default());
        let mut hands = [test.tracker(HAND)];
        test.upstream
            .set_demand(START, Lod::FINEST_REDUCED, Micros(7_000), uplink);
        feed(&mut test, &mut hands, Micros::from_millis(1), 500);
        assert!((49..=51).contains(&test.sent.len()));
        for (at, _) in &test.sent[1..] {
            assert_eq!(test.clock.session_time(*at + uplink).0 % 10_000, 7_000);
        }
    }
}

#[test]
fn a_sample_that_is_taken_once_per_frame_leaves_at_the_end_of_that_frame() {
    for (lod, fps) in [
        (Lod::EXACT, 90),
        (Lod::FINEST_REDUCED, 72),
        (Lod::FINEST_REDUCED, 120),
    ] {
        let mut test = UpstreamTest::new(LiveConfig::default());
        let mut hand = test.tracker(HAND);
        test.upstream
            .set_demand(START, lod, Micros::ZERO, Micros::ZERO);
        for frame in 0..50 {
            let sampled_at = test.now;
            hand.push(InputFrame {
                sampled_at,
                ..InputFrame::default()
            })
            .unwrap();
            test.end_frame();
            test.run_for(Micros(1_000_000 / fps));
            assert_eq!(
                (test.sent.len(), test.sent[frame].0),
                (frame + 1, sampled_at)
            );
        }
    }
}

#[test]
fn datagrams_are_numbered_without_gaps() {
    let mut test = UpstreamTest::new(LiveConfig::default());
    let mut hands = [test.tracker(HAND)];
    feed(&mut test, &mut hands, Micros::from_millis(1), 100);
    let numbers = test.sent.iter().map(|(_, bytes)| content(bytes).sequence);
    assert!(numbers.eq(0..test.sent.len() as u32));
}

#[test]
fn a_change_is_sent_at_its_maximum_age_or_when_a_datagram_is_full() {
    let mut test = UpstreamTest::new(LiveConfig::default());
    test.run_for(Micros::from_millis(10));
    let changed = test.now;
    test.set(1, 1);
    test.run_for(Micros::from_millis(1));
    test.set(2, 2);
    test.run_for(Micros::from_millis(20));
    let [(at, bytes)] = test.sent.as_slice() else {
        panic!("{} datagrams", test.sent.len());
    };
    assert_eq!(
        *at,
        changed + LiveConfig::default().push.local_delta_max_age
    );
    assert_eq!(content(bytes).values, [(NodeId(1), 1), (NodeId(2), 2)]);

    test.sent.clear();
    let changed = test.now;
    let count = LiveConfig::default().push.local_delta_max_count;
    (1..=count as u64).for_each(|node| test.set(node, 3));
    test.run_for(Micros::from_millis(20));
    let values: usize = test
        .sent
        .iter()
        .map(|(_, bytes)| content(bytes).values.len())
        .sum();
    assert_eq!(values, count);
    assert!(
        test.sent.iter().all(|(at, _)| *at == changed),
        "{:?}",
        test.sent
    );
}

#[test]
fn all_changes_of_a_frame_are_sent_in_one_datagram_at_its_end() {
    let mut test = UpstreamTest::new(LiveConfig::default());
    for frame in 0..10 {
        test.run_for(Micros::from_millis(10));
        test.set(1, frame);
        test.run_for(Micros(500));
        test.set(2, frame);
        test.end_frame();
        let ended = test.now;
        test.run_for(Micros::from_millis(1));
        let (at, bytes) = test.sent.last().unwrap();
        assert_eq!(*at, ended);
        let values = content(bytes).values;
        assert_eq!(values, [(NodeId(1), frame), (NodeId(2), frame)]);
        assert_eq!(test.sent.len() as i64, frame + 1);
    }
}

#[test]
fn frames_shorter_than_the_maximum_age_share_datagrams() {
    let pace = LiveConfig::default().push.local_delta_max_age;
    let mut test = UpstreamTest::new(LiveConfig::default());
    for frame in 0..1_000 {
        test.run_for(Micros::from_millis(1));
        test.set(1, frame);
        test.end_frame();
    }
    test.run_for(pace);
    // The refresh has a schedule of its own.
    test.sent
        .retain(|(_, bytes)| !matches!(Datagram::decode(bytes), Ok(Datagram::Check(_))));
    let gaps = test.sent.windows(2).map(|pair| pair[1].0 - pair[0].0);
    assert!(gaps.min() >= Some(pace), "{:?}", test.sent.len());
    assert!(
        (249..=252).contains(&test.sent.len()),
        "{}",
        test.sent.len()
    );
}

#[test]
fn the_end_of_a_frame_sends_no_extra_packet_while_a_tracker_is_attached() {
    let mut test = UpstreamTest::new(all_samples());
    let mut hand = test.tracker(HAND);
    for ms in 0..1_000 {
        test.run_for(Micros::from_millis(1));
        hand.push(sample(test.now)).unwrap();
        if ms % 11 == 0 {
            test.set(2, ms);
            test.end_frame();
        }
    }
    // Datagrams that are sent together share a packet.
    test.sent.dedup_by_key(|(at, _)| *at);
    assert!(
        (248..=252).contains(&test.sent.len()),
        "{}",
        test.sent.len()
    );
}

#[test]
fn full_datagrams_of_values_do_not_delay_samples() {
    let mut test = UpstreamTest::new(LiveConfig {
        bytes_per_second_max: 2_000_000,
        ..all_samples()
    });
    let mut hand = test.tracker(HAND);
    for round in 0..100 {
        for _ in 0..3 {
            test.run_for(Micros::from_millis(1));
            hand.push(sample(test.now)).unwrap();
        }
        (1..=256).for_each(|node| test.set(node, round));
    }
    test.run_for(Micros::from_millis(10));
    let capture = test.meter.stats().capture;
    assert_eq!(capture.count, 300);
    assert!(capture.max_us <= 4_100, "{capture:?}");
}

#[test]
fn no_property_starves_under_the_rate_limit() {
    let config = LiveConfig {
        bytes_per_second_max: 20_000,
        ..LiveConfig::default()
    };
    let mut test = UpstreamTest::new(config);
    let mut hand = [test.tracker(HAND)];
    let mut last_sent = BTreeMap::from_iter((2..502).map(|node| (NodeId(node), START)));
    let mut longest = Micros::ZERO;
    for round in 0..1_000 {
        (2..502).for_each(|node| test.set(node, round));
        feed(&mut test, &mut hand, Micros::from_millis(10), 1);
    }
    for (at, bytes) in &test.sent {
        for (node, _) in content(bytes).values {
            let before = last_sent.insert(node, *at).unwrap();
            longest = longest.max(*at - before);
        }
    }
    // 500 values of 11 bytes, interleaved with samples, saturate the rate limit for about half a
    // second.
    assert!(longest < Micros::from_millis(900), "{longest:?}");
    assert!(
        last_sent
            .values()
            .all(|at| test.now - *at < Micros::from_millis(900))
    );
    let max = 10 * 20_000 + LIVE_BURST_BYTES_MAX as usize;
    assert!(
        test.bytes() <= max && test.bytes() > max / 2,
        "{}",
        test.bytes()
    );
    assert_eq!(test.meter.counters.samples_dropped, 0);
}

#[test]
fn values_do_not_starve_when_samples_exceed_the_rate_limit() {
    let config = LiveConfig {
        bytes_per_second_max: 10_000,
        ..all_samples()
    };
    let mut test = UpstreamTest::new(config);
    let mut trackers: Vec<_> = (1..=16).map(|node| test.tracker(NodeId(node))).collect();
    for round in 0..100 {
        test.set(99, round);
        feed(&mut test, &mut trackers, Micros::from_millis(1), 50);
    }
    let last_half = &test.sent[test.sent.len() / 2..];
    let values = last_half
        .iter()
        .filter(|(_, bytes)| !content(bytes).values.is_empty());
    assert!(values.count() >= 3);
    assert!(test.meter.counters.samples_dropped > 0);
}

#[test]
fn no_configuration_exceeds_the_servers_datagram_rate_limit() {
    let config = LiveConfig {
        send_interval: Micros(100),
        ..all_samples()
    };
    let mut test = UpstreamTest::new(config);
    let mut hand = [test.tracker(HAND)];
    feed(&mut test, &mut hand, Micros(250), 8_000);
    let max = 2 * LIVE_DATAGRAMS_PER_SECOND_MAX + LIVE_BURST_DATAGRAMS_MAX;
    assert!(test.sent.len() <= max as usize, "{}", test.sent.len());
    test.run_for(Micros::from_millis(10));
    assert_eq!(received_without(&test, 0, 0, HAND).len(), 8_000);
}
