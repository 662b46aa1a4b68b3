//! Tests controller samples between players in virtual time.

use crate::common::{
    cup, game, hand, is_live, ms,
    network::{BAD, GOOD, Network},
    paint,
};
use rtrb::{Producer, RingBuffer};
use synced_client::{SessionConfig, TrackerFeed};
use synced_protocol::{id::NodeId, input::InputFrame, mutation::Mutation, time::Micros};
use synced_testbed::NetworkConditions;

const ANN: usize = 0;
const BOB: usize = 1;

/// Two players, the first of whom has a tracked hand.
fn with_hand(path: NetworkConditions, seed: u64) -> (Network, NodeId, Producer<InputFrame>) {
    let mut net = Network::new(path, seed);
    let mut config = SessionConfig::new(game(), "ann");
    config.live.thinning = false;
    net.join_with(config);
    net.join("bob");
    net.run_for(ms(1_500));
    let ann = net.client(ANN).game.player();
    let node = NodeId::spawned(ann, 1);
    let (samples, taken) = RingBuffer::new(256);
    let channel = &mut net.client_mut(ANN).channel;
    channel.propose(Mutation::Spawn(cup(node, ann)));
    channel.attach_tracker(node, TrackerFeed::new(taken));
    net.run_for(ms(200));
    (net, node, samples)
}

/// Moves the hand, with a sample at each interval.
fn swing(net: &mut Network, samples: &mut Producer<InputFrame>, interval: Micros, count: u64) {
    for index in 0..count {
        net.run_for(interval);
        let sampled_at = net.client_time(ANN);
        samples.push(hand(sampled_at, index * interval.0)).unwrap();
    }
}

#[test]
fn losing_every_third_datagram_loses_no_sample_and_counts_as_healed() {
    for (interval, count) in [(ms(1), 900), (ms(11), 90)] {
        let (mut net, node, mut samples) = with_hand(GOOD, 1);
        let mut number = 0;
        net.set_filter(Box::new(move |_, datagram| {
            number += u64::from(is_live(datagram));
            !is_live(datagram) || number % 3 != 0
        }));
        swing(&mut net, &mut samples, interval, count);
        net.run_for(ms(200));
        let game = &net.client(BOB).game;
        let frames = &game.inputs[&node];
        assert_eq!(frames.len() as u64, count);
        for (index, frame) in frames.iter().enumerate() {
            let truth = hand(frame.sampled_at, index as u64 * interval.0);
            assert!(frame.position.distance(truth.position) < 1e-3);
        }
        net.run_for(Micros::from_secs(1));
        let counters = net.client(BOB).game.stats.counters;
        assert!(counters.live_lost > 20, "{counters:?}");
        // The last repetition has a single sample, which does not show the source's interval.
        assert!(
            counters.live_lost - counters.live_healed <= 1,
            "{counters:?}"
        );
    }
}

#[test]
fn with_10_percent_loss_one_in_500_samples_is_missing() {
    let path = NetworkConditions {
        loss_ppm: 50_000,
        ..GOOD
    };
    let (mut net, node, mut samples) = with_hand(path, 2);
    swing(&mut net, &mut samples, ms(1), 5_000);
    net.run_for(ms(500));
    let count = net.client(BOB).game.inputs[&node].len();
    assert!(count >= 4_990, "{count} of 5000");
}

#[test]
fn reordered_datagrams_cause_no_duplicates_and_hardly_any_missing_samples() {
    let (mut net, node, mut samples) = with_hand(BAD, 2);
    swing(&mut net, &mut samples, ms(1), 1_000);
    net.run_for(Micros::from_secs(1));
    // The mirror fails if a sample arrives twice.
    let game = &net.client(BOB).game;
    assert!(
        game.inputs[&node].len() > 950,
        "{}",
        game.inputs[&node].len()
    );
    assert!(game.stats.counters.samples_late > 0);
}

#[test]
fn sample_times_in_session_time_are_exact_to_a_millisecond() {
    let (mut net, node, mut samples) = with_hand(GOOD, 3);
    swing(&mut net, &mut samples, ms(1), 100);
    let last = net.now() + crate::common::network::EPOCH_OFFSET;
    net.run_for(ms(100));
    let received = net.client(BOB).game.inputs[&node]
        .last()
        .unwrap()
        .sampled_at;
    assert!(
        received.offset_from(last).abs() < 1_000,
        "{received:?} for {last:?}"
    );
}

#[test]
fn the_latency_of_each_stage_is_measured() {
    let (mut net, _, mut samples) = with_hand(GOOD, 4);
    swing(&mut net, &mut samples, ms(1), 1_500);
    net.run_for(Micros::from_secs(1));
    let [ann, bob] = [ANN, BOB].map(|index| net.client(index).game.stats.clone());
    let near = |actual: u64, expected: Micros| actual.abs_diff(expected.0) < 1_000;
    assert!(
        ann.capture.count > 1_400 && ann.capture.max_us <= 4_200,
        "{ann:?}"
    );
    assert!(near(bob.propagation.p50_us, GOOD.delay), "{bob:?}");
    assert!(near(bob.relay.p50_us, GOOD.delay), "{bob:?}");
    assert!(near(bob.publish.p50_us, GOOD.delay), "{bob:?}");
    assert!(near(ann.confirm.p50_us, GOOD.delay + GOOD.delay), "{ann:?}");
    assert_eq!(bob.world.digest, net.server_world().digest());
    assert_eq!(
        ann.counters.datagrams_malformed + bob.counters.datagrams_malformed,
        0
    );
}

#[test]
fn after_a_broken_link_outdated_samples_are_not_sent() {
    let (mut net, node, mut samples) = with_hand(GOOD, 9);
    swing(&mut net, &mut samples, ms(1), 50);
    net.run_for(ms(50));
    net.break_connections(ANN);
    swing(&mut net, &mut samples, ms(10), 200);
    net.run_for(ms(100));
    let away = net.client(BOB).game.inputs[&node].len() as u64;
    assert!(net.client(ANN).game.joins[1].resumed);
    // Samples of the first second or so were lost, and are not sent late.
    assert!((100..200).contains(&away), "{away}");
    swing(&mut net, &mut samples, ms(1), 50);
    net.run_for(ms(100));
    let game = &net.client(BOB).game;
    assert_eq!(game.inputs[&node].len() as u64, away + 50);
}

#[test]
fn datagrams_missed_while_disconnected_count_as_neither_lost_nor_late() {
    let (mut net, node, mut samples) = with_hand(GOOD, 10);
    swing(&mut net, &mut samples, ms(1), 100);
    net.break_connections(BOB);
    for colour in 0..10 {
        net.client_mut(ANN).channel.propose(paint(node, colour));
        swing(&mut net, &mut samples, ms(10), 20);
    }
    net.run_for(Micros::from_secs(2));
    let game = &net.client(BOB).game;
    assert!(game.joins[1].resumed);
    net.assert_all_agree();
    assert_eq!(game.stats.counters.live_lost, 0);
    assert!(
        Micros(game.stats.publish.max_us) < ms(10),
        "{:?}",
        game.stats.publish
    );
}
