//! Tests live values between players in virtual time.

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicUsize, Ordering},
};

use crate::common::{
    POSE, authored_cup, cup, give, is_live, ms,
    network::{BAD, Filter, GOOD, Network, server_config},
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    live::Datagram,
    mutation::{Mutation, Transfer},
    sketch::Epsilon,
    time::Micros,
    value::Value,
};
use synced_testbed::NetworkConditions;

const ANN: usize = 0;
const BOB: usize = 1;

/// Two players, the first of whom holds a cup.
fn with_cup(path: NetworkConditions, seed: u64) -> (Network, NodeId, [PlayerId; 2]) {
    let mut net = Network::new(path, seed);
    let players = net.joined(["ann", "bob"]);
    let cup = authored_cup();
    let channel = &mut net.client_mut(ANN).channel;
    channel.propose(Mutation::Spawn(cup.clone()));
    channel.propose(give(cup.node, players[ANN]));
    net.run_for(ms(200));
    (net, cup.node, players)
}

fn move_cup(net: &mut Network, player: usize, node: NodeId, x: f32) {
    let at = net.client_time(player);
    let channel = &mut net.client_mut(player).channel;
    channel.set_live(node, POSE, at, Value::Vector3([x, 0.0, 0.0]));
    net.run_for(ms(1));
}

fn rest_cup(net: &mut Network, player: usize, node: NodeId, x: f32) {
    let channel = &mut net.client_mut(player).channel;
    channel.propose(Mutation::SetProperties {
        node,
        properties: vec![(POSE, Value::Vector3([x, 0.0, 0.0]))],
    });
    channel.forget_live(node);
}

fn seen(net: &Network, player: usize, node: NodeId) -> Option<&Value> {
    net.client(player)
        .game
        .live
        .get(&(node, POSE))
        .map(|(_, value)| value)
}

#[test]
fn a_moving_pose_takes_at_most_6_bytes_and_comes_to_rest_exactly() {
    let (mut net, cup, _) = with_cup(GOOD, 3);
    let sizes = Arc::new(Mutex::new(Vec::new()));
    let kept = sizes.clone();
    net.set_filter(Box::new(move |from, datagram| {
        if let (ANN, Datagram::Values(values)) = (from, datagram) {
            kept.lock().unwrap().push(values.entry_bytes());
        }
        true
    }));
    let pose = |x| Value::Transform3D([1.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 1.0, x, 1.5, -2.0]);
    for x in [0.1, 0.123_456] {
        let at = net.client_time(ANN);
        net.client_mut(ANN).channel.set_live(cup, POSE, at, pose(x));
        net.run_for(ms(100));
    }
    // A new connection sends an isolated change twice.
    let [full, _, difference] = sizes.lock().unwrap()[..] else {
        panic!("{sizes:?}")
    };
    assert!(full <= 22 && difference <= 6, "{full}, {difference}");
    let Some(Value::Transform3D(shown)) = seen(&net, BOB, cup) else {
        panic!("nothing is shown");
    };
    let off = (shown[9] - 0.123_456).abs();
    assert!(off > 0.0 && off < 1e-4, "{off}");

    let channel = &mut net.client_mut(ANN).channel;
    channel.propose(Mutation::SetProperties {
        node: cup,
        properties: vec![(POSE, pose(0.123_456))],
    });
    channel.forget_live(cup);
    net.run_for(ms(200));
    for player in [ANN, BOB] {
        let node = &net.client(player).game.nodes[&cup];
        let (value, _) = &node.values[usize::from(POSE.0)];
        assert_eq!(value, &pose(0.123_456));
    }
    assert_eq!(
        live_sent(&mut net, ANN),
        0,
        "a resting cup sends no datagrams"
    );
}

/// How many live datagrams a player sends in three seconds.
fn live_sent(net: &mut Network, player: usize) -> usize {
    let count = Arc::new(AtomicUsize::new(0));
    let counted = count.clone();
    net.set_filter(Box::new(move |from, datagram| {
        counted.fetch_add(
            usize::from(from == player && is_live(datagram)),
            Ordering::Relaxed,
        );
        true
    }));
    net.run_for(Micros::from_secs(3));
    count.load(Ordering::Relaxed)
}

#[test]
fn a_lost_live_value_is_repeated_within_the_interval() {
    let (mut net, node, _) = with_cup(GOOD, 5);
    move_cup(&mut net, ANN, node, 1.0);
    net.run_for(ms(50));
    net.set_filter(Box::new(|_, datagram| !is_live(datagram)));
    move_cup(&mut net, ANN, node, 2.0);
    net.run_for(ms(20));
    assert_eq!(
        seen(&net, BOB, node),
        Some(&Value::Vector3([1.0, 0.0, 0.0]))
    );
    net.set_filter(Box::new(|_, _| true));
    net.run_for(Micros::from_secs(1));
    assert_eq!(
        seen(&net, BOB, node),
        Some(&Value::Vector3([2.0, 0.0, 0.0]))
    );
}

#[test]
fn a_late_joiner_sees_live_values_at_once() {
    let (mut net, node, _) = with_cup(GOOD, 6);
    move_cup(&mut net, ANN, node, 7.0);
    net.run_for(ms(20));
    net.set_filter(Box::new(|_, datagram| !is_live(datagram)));
    let late = net.join("cleo");
    net.run_for(ms(50));
    assert_eq!(
        seen(&net, late, node),
        Some(&Value::Vector3([7.0, 0.0, 0.0]))
    );
}

#[test]
fn late_live_values_do_not_move_a_cup_from_its_confirmed_resting_pose() {
    for seed in 0..30 {
        let (mut net, node, _) = with_cup(BAD, seed);
        for index in 0..60 {
            move_cup(&mut net, ANN, node, index as f32);
        }
        // The mirror fails if a live value is older than a confirmed one.
        rest_cup(&mut net, ANN, node, 99.0);
        net.run_for(Micros::from_secs(3));
        net.assert_all_agree();
        let value = &net.client(BOB).game.nodes[&node].values[1].0;
        assert_eq!(value, &Value::Vector3([99.0, 0.0, 0.0]));
    }
}

#[test]
fn after_a_transfer_only_the_new_owner_moves_a_cup() {
    let (mut net, node, [_, bob]) = with_cup(BAD, 7);
    let cleo = net.join("cleo");
    net.run_for(ms(300));
    move_cup(&mut net, ANN, node, 1.0);
    net.client_mut(ANN).channel.propose(give(node, bob));
    net.run_for(ms(200));
    // Neither player knows of the transfer yet, so only the old owner moves the cup.
    for index in 0..50 {
        move_cup(&mut net, ANN, node, 100.0 + index as f32);
    }
    net.run_for(ms(200));
    assert_eq!(
        seen(&net, cleo, node),
        None,
        "the new owner has not sent a value"
    );
    move_cup(&mut net, BOB, node, 5.0);
    net.run_for(Micros::from_secs(1));
    assert_eq!(
        seen(&net, cleo, node),
        Some(&Value::Vector3([5.0, 0.0, 0.0]))
    );
}

#[test]
fn values_set_during_a_pending_grab_are_resent_on_confirmation() {
    let (mut net, node, [_, bob]) = with_cup(GOOD, 8);
    net.client_mut(ANN)
        .channel
        .propose(give(node, PlayerId::SERVER));
    net.run_for(ms(100));
    let mut number = 0;
    net.set_filter(Box::new(move |player, datagram| {
        number += u64::from(player == BOB && is_live(datagram));
        number != 1 || !is_live(datagram)
    }));
    net.client_mut(BOB).channel.propose(give(node, bob));
    move_cup(&mut net, BOB, node, 3.0);
    net.run_for(ms(30));
    assert_eq!(
        seen(&net, ANN, node),
        Some(&Value::Vector3([3.0, 0.0, 0.0]))
    );
}

#[test]
fn a_value_that_is_older_than_its_senders_ownership_wins_by_a_refresh() {
    let (mut net, node, [_, bob]) = with_cup(GOOD, 9);
    let cleo = net.join("cleo");
    net.run_for(ms(300));
    move_cup(&mut net, ANN, node, 1.0);
    move_cup(&mut net, BOB, node, 2.0);
    net.run_for(ms(100));
    net.client_mut(ANN).channel.propose(give(node, bob));
    net.run_for(ms(500));
    assert_eq!(seen(&net, cleo, node), None);
    net.run_for(Micros::from_secs(4));
    assert_eq!(
        seen(&net, cleo, node),
        Some(&Value::Vector3([2.0, 0.0, 0.0]))
    );
}

#[test]
fn the_values_of_a_held_cup_are_compared_until_it_rests_or_is_despawned() {
    let (mut net, node, _) = with_cup(GOOD, 11);
    move_cup(&mut net, ANN, node, 1.0);
    assert!((3..=12).contains(&live_sent(&mut net, ANN)));
    net.client_mut(ANN)
        .channel
        .propose(Mutation::SetProperties {
            node,
            properties: vec![(POSE, Value::Nil)],
        });
    net.run_for(ms(50));
    assert_eq!(live_sent(&mut net, ANN), 0, "the cup is at rest");

    move_cup(&mut net, ANN, node, 2.0);
    net.client_mut(ANN)
        .channel
        .propose(Mutation::Despawn { node });
    net.run_for(ms(50));
    assert_eq!(live_sent(&mut net, ANN), 0, "the cup was despawned");
}

#[test]
fn both_directions_are_refreshed_with_the_epsilon_of_the_server() {
    let (mut config, epsilon) = (server_config(), Epsilon::new(0.01).unwrap());
    config.epsilon = epsilon;
    let mut net = Network::with_server(GOOD, 15, config);
    let [ann, _] = net.joined(["ann", "bob"]);
    let node = NodeId::spawned(ann, 1);
    net.client_mut(ANN)
        .channel
        .propose(Mutation::Spawn(cup(node, ann)));
    net.run_for(ms(50));
    move_cup(&mut net, ANN, node, 1.0);
    let checks = Arc::new(Mutex::new(Vec::new()));
    let record = || -> Filter {
        let kept = checks.clone();
        Box::new(move |player, datagram| {
            if let Datagram::Check(check) = datagram {
                kept.lock().unwrap().push((player, check.epsilon()));
            }
            true
        })
    };
    net.set_filter(record());
    net.set_filter_down(record());
    net.run_for(ms(1_200));
    checks.lock().unwrap().sort_by_key(|(player, _)| *player);
    assert_eq!(*checks.lock().unwrap(), [(ANN, epsilon), (BOB, epsilon)]);
}

#[test]
fn the_values_of_a_cup_that_was_given_away_are_not_sent() {
    let (mut net, node, [_, bob]) = with_cup(GOOD, 14);
    move_cup(&mut net, ANN, node, 1.0);
    net.client_mut(ANN).channel.propose(give(node, bob));
    net.run_for(ms(50));
    assert_eq!(live_sent(&mut net, ANN), 0);
}

#[test]
fn a_future_value_is_clamped_to_now_and_can_come_to_rest() {
    let (mut net, node, _) = with_cup(GOOD, 13);
    let later = net.client_time(ANN) + Micros::from_secs(3_600);
    let channel = &mut net.client_mut(ANN).channel;
    channel.set_live(node, POSE, later, Value::Nil);
    net.run_for(ms(50));
    net.client_mut(ANN)
        .channel
        .propose(Mutation::SetProperties {
            node,
            properties: vec![(POSE, Value::Nil)],
        });
    net.run_for(ms(50));
    assert_eq!(live_sent(&mut net, ANN), 0);
}

#[test]
fn values_are_not_sent_for_a_cup_that_was_lost_while_disconnected() {
    let mut config = server_config();
    config.limits.resume_frames_max = 0;
    config.resume_grace = Micros::from_secs(10);
    let mut net = Network::with_server(GOOD, 12, config);
    let [ann, bob] = net.joined(["ann", "bob"]);
    let node = NodeId::spawned(ann, 1);
    let mut spawn = cup(node, ann);
    spawn.policy.transfer = Transfer::Always;
    net.client_mut(ANN).channel.propose(Mutation::Spawn(spawn));
    net.run_for(ms(50));
    move_cup(&mut net, ANN, node, 1.0);
    net.break_connections(ANN);
    net.client_mut(BOB).channel.propose(give(node, bob));
    net.run_for(Micros::from_secs(2));
    assert_eq!(net.client(ANN).game.nodes[&node].owner, bob);
    assert_eq!(live_sent(&mut net, ANN), 0);
}

#[test]
fn a_crashed_players_cup_rests_in_the_same_pose_for_everyone() {
    let (mut net, cup, _) = with_cup(BAD, 5);
    let cleo = net.join("cleo");
    net.run_for(ms(500));
    for x in 1..=50 {
        move_cup(&mut net, ANN, cup, x as f32);
    }
    net.break_connections(ANN);
    net.client_mut(ANN).channel.leave();
    net.run_for(server_config().resume_grace + Micros::from_secs(1));
    let late = net.join("late");
    net.run_for(Micros::from_secs(1));
    net.assert_all_agree();
    let rested = net.server_world().node(cup).unwrap();
    let rested = rested.property(POSE).unwrap().value();
    assert_ne!(*rested, Value::Vector3([0.0; 3]));
    for player in [BOB, cleo, late] {
        let (shown, _) = &net.client(player).game.nodes[&cup].values[1];
        assert_eq!(shown, rested);
        assert_eq!(
            seen(&net, player, cup),
            None,
            "no live value overrides the confirmed value"
        );
    }
}
