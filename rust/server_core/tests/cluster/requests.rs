//! Tests of admin requests and graceful shutdown.

use serde_json::json;
use synced_protocol::{
    id::{NodeId, PlayerId},
    link::CloseCode,
    mutation::{Mutation, Origin, Spawn},
    time::Micros,
    value::Value,
};

use crate::{
    messages::{CONFIRMED, despawn, give, instance, set},
    net::Net,
};

#[test]
fn every_server_reports_its_status() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    let ann = net.join("Ann");
    net.spawn(ann, 1);
    net.run(Micros::from_millis(500));
    for id in net.alive() {
        let answer = net.request(id, r#"{"do":"status"}"#);
        let node = &answer["ok"]["server"];
        let cluster = &node["cluster"];
        assert_eq!(cluster["server"], id.0);
        assert_eq!(cluster["leader"], leader.0);
        assert_eq!(
            cluster["role"],
            if id == leader { "leader" } else { "follower" }
        );
        assert_eq!(cluster["voters"], json!([1, 2, 3]));
        assert_eq!(cluster["peers"].as_array().unwrap().len(), 2);
        assert_eq!(node["players"], 1);
        assert_eq!(answer["ok"]["connections"], 1);
        let lag = &cluster["peers"][0]["lag_entries"];
        assert_eq!(
            lag.is_number(),
            id == leader,
            "only the leader knows the lag: {lag}"
        );
    }
    let stats: synced_server_core::ServerStats = net.core(leader).stats();
    let again = serde_json::from_value(serde_json::to_value(&stats).unwrap()).unwrap();
    assert_eq!(stats, again);
}

#[test]
fn a_follower_redirects_change_requests_to_the_leader() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    net.run(Micros::from_millis(50));
    let follower = net.alive().into_iter().find(|id| *id != leader).unwrap();
    let answer = net.request(follower, r#"{"do":"transfer"}"#);
    assert!(
        answer["error"].as_str().unwrap().contains("is the leader"),
        "{answer}"
    );
    assert_eq!(answer["leader"], leader.0);
    assert_eq!(answer["leader_address"], format!("peer{}:1", leader.0));
}

#[test]
fn repairs_reach_every_server_and_every_player() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    net.run(Micros::from_millis(50));
    let [follower, other] = net.alive()[..2] else {
        panic!("three servers run");
    };
    let ben = net.join_at("Ben", other);
    let ann = net.join_at("Ann", follower);
    net.spawn(ann, 1);
    let door = NodeId::derived(NodeId::ROOT, "Main/Door");
    let mut declared = Spawn {
        node: door,
        origin: Origin::Authored,
        owner: PlayerId::SERVER,
        ..instance(PlayerId::SERVER, 1)
    };
    declared.policy.players_can_despawn = true;
    let declared = Mutation::Spawn(declared);
    let me = net.client(ann).id();
    for step in [declared.clone(), give(door, me), despawn(door)] {
        net.propose(ann, step);
    }
    net.run(Micros::from_millis(100));
    let follower = net.alive().into_iter().find(|id| *id != leader).unwrap();
    for request in [
        r#"{"do":"respawn","key":1,"below":null}"#,
        r#"{"do":"despawn","key":2,"who":{"name":"Ann"}}"#,
    ] {
        assert_eq!(net.request(follower, request)["leader"], leader.0);
        assert!(net.request(leader, request)["error"].is_string());
        net.run(Micros::from_millis(100));
        let answer = net.request(leader, request);
        assert_eq!(answer, json!({"ok": {"nodes": 1}}));
    }
    net.run(Micros::from_millis(100));
    net.assert_same_world();
    assert_eq!(net.core(leader).stats().nodes, 0);
    net.propose(ben, declared);
    net.run(Micros::from_millis(100));
    assert_eq!(net.core(follower).stats().nodes, 1);
    net.assert_same_world();
}

#[test]
fn a_repair_succeeds_only_after_its_commit_even_if_the_leader_fails() {
    const REQUEST: &str = r#"{"do":"despawn","key":1,"who":{"player":1}}"#;
    for is_lost in [true, false] {
        let mut net = Net::new(3);
        let leader = net.wait_for_leader();
        let ann = net.join("Ann");
        net.spawn(ann, 1);
        net.run(Micros::from_millis(100));
        let answer = net.request(leader, REQUEST);
        assert!(answer.to_string().contains("not committed"), "{answer}");
        // The entry is lost if the followers crash while it is on its way.
        let mut crashed = net.alive();
        crashed.retain(|id| is_lost && *id != leader);
        crashed.iter().for_each(|id| net.kill(*id));
        net.run(Micros::from_millis(100));
        net.stop(leader);
        crashed.iter().for_each(|id| net.start(*id));
        let next = net.wait_for_leader();
        net.run(Micros::from_millis(100));
        assert_eq!(net.request(next, REQUEST)["error"].is_string(), is_lost);
        net.run(Micros::from_millis(100));
        assert_eq!(net.request(next, REQUEST), json!({"ok": {"nodes": 1}}));
        assert_eq!(net.core(next).stats().nodes, 0);
    }
}

#[test]
fn the_error_for_an_invalid_request_lists_the_valid_requests() {
    let mut net = Net::new(1);
    let only = net.wait_for_leader();
    let strange = [
        "",
        "{",
        "[]",
        r#"{"do":"dance"}"#,
        r#"{"do":"remove"}"#,
        r#"{"do":"transfer","to":-1}"#,
        r#"{"do":"add","servers":[{"server":2}]}"#,
        r#"{"do":"transfer","whom":1}"#,
        "\u{0}",
    ];
    for request in strange {
        let answer = net.request(only, request);
        let error = answer["error"].as_str().unwrap();
        assert!(error.contains("status"), "{request}: {error}");
    }
    let nobody = net.request(only, r#"{"do":"transfer"}"#);
    assert!(nobody["error"].is_string(), "{nobody}");
}

#[test]
fn a_stopping_leader_hands_over_within_milliseconds() {
    let mut net = Net::new(5);
    let first = net.wait_for_leader();
    let ann = net.join("Ann");
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_millis(50));
    for number in 0..100 {
        if number == 50 {
            net.stop(first);
        }
        net.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
        net.run(Micros::from_millis(1));
    }
    net.run(Micros::from_millis(100));
    assert!(!net.is_alive(first));
    let player = net.client(ann);
    assert_eq!(player.received.confirmed.len(), 101);
    assert!(player.received.rejected.is_empty());
    let painted = &player.received.commits[1..];
    let gaps = painted.windows(2).map(|pair| pair[1].0.since(pair[0].0));
    let longest = gaps.max().unwrap();
    assert!(longest <= Micros::from_millis(8), "{longest:?}");
    assert_eq!(player.received.closed, [CloseCode::ServerStopping]);
    assert!(player.home() != Some(first) && player.welcome().resumed);
    net.assert_same_world();
}

#[test]
fn a_follower_or_the_only_server_stops_at_once() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    let follower = net.alive().into_iter().find(|id| *id != leader).unwrap();
    net.stop(follower);
    assert!(!net.is_alive(follower));
    let mut net = Net::new(1);
    let only = net.wait_for_leader();
    net.stop(only);
    assert!(!net.is_alive(only));
}

#[test]
fn a_stopping_leader_without_a_successor_stops_after_a_timeout() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    net.run(Micros::from_millis(50));
    net.partition(&[leader]);
    net.stop(leader);
    net.run(Micros::from_millis(600));
    assert!(!net.is_alive(leader));
}
