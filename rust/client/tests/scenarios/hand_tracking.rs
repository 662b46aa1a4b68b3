//! Tests aim poses, details and interest management between players.

use crate::common::{
    POSE, cup, game, hand, ms,
    network::{BAD, GOOD, Network},
    scripted::{ME, OTHER, ScriptedServer, snapshot, welcome},
};
use glam::{Quat, Vec3};
use rtrb::{Producer, RingBuffer};
use synced_client::{SessionConfig, TrackerFeed};
use synced_protocol::{
    id::{LogIndex, NodeId},
    input::{Detail, DetailKind, InputFrame, Pose, Precision, encode_batch},
    link::Event,
    message::{LivePose, NodeEntry, ServerMessage, SnapshotPart},
    mutation::Mutation,
    time::Micros,
    value::Value,
};
use synced_testbed::NetworkConditions;

const ANN: usize = 0;
const BOB: usize = 1;

struct Hand {
    node: NodeId,
    samples: Producer<InputFrame>,
    aim: Producer<Pose>,
    details: Producer<Detail>,
}

fn with_hand(path: NetworkConditions, seed: u64) -> (Network, Hand) {
    let mut net = Network::new(path, seed);
    let [ann, _] = net.joined(["ann", "bob"]);
    let node = NodeId::spawned(ann, 1);
    let (samples, samples_out) = RingBuffer::new(256);
    let (aim, aim_out) = RingBuffer::new(16);
    let (details, details_out) = RingBuffer::new(16);
    let channel = &mut net.client_mut(ANN).channel;
    channel.propose(Mutation::Spawn(cup(node, ann)));
    let feed = TrackerFeed {
        samples: samples_out,
        aim: aim_out,
        details: details_out,
        precision: Precision::Fine,
    };
    channel.attach_tracker(node, feed);
    net.run_for(ms(200));
    let hand = Hand {
        node,
        samples,
        aim,
        details,
    };
    (net, hand)
}

impl Hand {
    /// Moves the hand for `millis` milliseconds, with one sample per millisecond.
    fn swing(&mut self, net: &mut Network, millis: u64) {
        for at in 0..millis {
            net.run_for(ms(1));
            let sampled_at = net.client_time(ANN);
            self.samples.push(hand(sampled_at, at * 1_000)).unwrap();
        }
    }
}

fn pose(metres: f32) -> Pose {
    Pose {
        position: Vec3::Z * metres,
        orientation: Quat::from_rotation_x(metres),
    }
}

#[test]
fn an_aim_pose_is_sent_on_change_and_rarely_repeated_at_rest() {
    let (mut net, mut hand) = with_hand(BAD, 1);
    for step in 0..3_u8 {
        let aim = pose(0.1 * f32::from(step));
        for _ in 0..50 {
            hand.aim.push(aim).unwrap();
            hand.swing(&mut net, 20);
        }
        let received = &net.client(BOB).game.aims[&hand.node];
        let newest = received.last().unwrap();
        assert!(newest.position.distance(aim.position) < 1e-3);
        assert!(newest.orientation.angle_between(aim.orientation) < 1e-2);
        assert!(
            received.len() <= 6 * (usize::from(step) + 1),
            "{received:?}"
        );
    }
    assert!(net.client(ANN).game.aims.is_empty());
}

#[test]
fn an_aim_pose_set_before_a_reconnect_reaches_late_joiners() {
    let mut net = Network::new(GOOD, 6);
    let [ann] = net.joined(["ann"]);
    let node = NodeId::spawned(ann, 1);
    let (_samples, samples_out) = RingBuffer::new(16);
    let (mut aim, aim_out) = RingBuffer::new(16);
    let channel = &mut net.client_mut(ANN).channel;
    channel.propose(Mutation::Spawn(cup(node, ann)));
    let feed = TrackerFeed {
        aim: aim_out,
        ..TrackerFeed::new(samples_out)
    };
    channel.attach_tracker(node, feed);
    net.run_for(ms(100));
    net.break_connections(ANN);
    aim.push(pose(0.1)).unwrap();
    for name in ["bob", "cat"] {
        net.run_for(Micros::from_secs(3));
        net.break_connections(ANN);
        net.run_for(Micros::from_secs(3));
        let joined = net.join(name);
        net.run_for(Micros::from_secs(1));
        let received = &net.client(joined).game.aims.get(&node);
        assert!(
            received.is_some_and(|received| !received.is_empty()),
            "{name}"
        );
    }
    assert_eq!(net.client(ANN).game.joins.len(), 4);
}

#[test]
fn the_newest_details_reach_others() {
    let (mut net, mut hand) = with_hand(GOOD, 2);
    for index in 0..30 {
        for kind in DetailKind::ALL {
            let detail = Detail::new(kind, net.client_time(ANN), [index; 4]);
            hand.details.push(detail).unwrap();
        }
        hand.swing(&mut net, 100);
    }
    let sent = net.now() - ms(100) + crate::common::network::EPOCH_OFFSET;
    for kind in DetailKind::ALL {
        let received = &net.client(BOB).game.details[&(hand.node, kind)];
        assert_eq!(received.numbers(), [29; 4]);
        assert!(received.sampled_at().offset_from(sent).abs() < 1_000);
    }
}

#[test]
fn a_late_joiner_sees_a_resting_hand() {
    let (mut net, mut hand) = with_hand(GOOD, 3);
    hand.swing(&mut net, 100);
    net.run_for(Micros::from_secs(5));
    let last = *net.client(BOB).game.inputs[&hand.node].last().unwrap();
    let cat = net.join("cat");
    net.run_for(ms(500));
    let received = &net.client(cat).game.inputs[&hand.node];
    assert_eq!(received.last(), Some(&last));
}

#[test]
fn hands_in_a_snapshot_are_emitted_and_invalid_poses_are_counted() {
    let nodes = [(ME, 1), (OTHER, 1), (OTHER, 2)].map(|(owner, counter)| NodeEntry {
        last_toucher: Default::default(),
        moved_from: None,
        is_gift: false,
        spawn: cup(NodeId::spawned(owner, counter), owner),
        versions: vec![LogIndex(5), LogIndex(5)],
        simulator: Default::default(),
        audience: None,
        location: None,
        attachment: None,
        round: Default::default(),
    });
    let sent_at = Micros::from_secs(1_700_000_000);
    let poses = nodes.iter().map(|node| {
        let mut batch = Vec::new();
        let frames = [hand(sent_at - ms(4), 0), hand(sent_at, 4_000)];
        encode_batch(&frames, Precision::Fine, sent_at, &mut batch);
        LivePose {
            node: node.spawn.node,
            sent_at,
            batch,
        }
    });
    let mut part = SnapshotPart {
        poses: poses.collect(),
        nodes: nodes.to_vec(),
        ..snapshot(10)
    };
    part.poses[2].batch.truncate(9);
    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    script.connect();
    script.send_first(&ServerMessage::Welcome(welcome(ME, 10)));
    script.send(&ServerMessage::Snapshot(part));
    let received = &script.game.inputs;
    assert_eq!(received[&NodeId::spawned(OTHER, 1)].len(), 2);
    assert!(!received.contains_key(&NodeId::spawned(ME, 1)));
    script.now = script.now + Micros::from_secs(2);
    script.event(Event::Woken);
    assert_eq!(script.game.stats.counters.datagrams_malformed, 1);
}

#[test]
fn unsubscribed_live_data_is_not_sent_even_after_a_reconnection() {
    let (mut net, mut hand) = with_hand(GOOD, 5);
    let subscribe = |net: &mut Network, subscribed| {
        net.client_mut(BOB)
            .channel
            .set_interest(hand.node, subscribed);
        net.run_for(ms(100));
    };
    let mut stream = |net: &mut Network| {
        let before =
            net.client(BOB).game.arrivals.len() + net.client(BOB).game.live_values_received;
        let at = net.client_time(ANN);
        let channel = &mut net.client_mut(ANN).channel;
        channel.set_live(hand.node, POSE, at, Value::Float(at.0 as f64));
        for at in 0..100 {
            net.run_for(ms(1));
            let sampled_at = net.client_time(ANN);
            hand.samples
                .push(crate::common::hand(sampled_at, at * 1_000))
                .unwrap();
        }
        net.run_for(ms(200));
        let game = &net.client(BOB).game;
        game.arrivals.len() + game.live_values_received - before
    };
    assert!(stream(&mut net) > 20);
    subscribe(&mut net, false);
    assert_eq!(stream(&mut net), 0);
    net.break_connections(BOB);
    net.run_for(Micros::from_secs(3));
    assert!(net.client(BOB).game.joins[1].resumed);
    assert_eq!(stream(&mut net), 0);
    subscribe(&mut net, true);
    assert!(stream(&mut net) > 20);
}
