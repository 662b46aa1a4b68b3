//! An operator's edits of saved values.

use serde_json::{Value as Json, json};
use synced_protocol::{
    id::NodeId, limits::MAX_VALUE_BYTES, mutation::Mutation, room::RoomCode, time::Micros,
    value::Value,
};

use super::{SECOND, by_code, cluster, persistent};
use crate::{
    messages::{CONFIRMED, instance, set},
    net::{DELAY, Net},
};

const ANN: &str = "471247b2ec8de993b0b7d2a3359705a5";

fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}

fn dictionary<const N: usize>(pairs: [(&str, Value); N]) -> Value {
    Value::Dictionary(pairs.map(|(key, item)| (text(key), item)).into())
}

pub(super) fn set_request(code: RoomCode, node: NodeId, keys: &[&str], value: &Json) -> Json {
    let node = format!("{:016x}", node.0);
    let assignment = json!({"node": node, "property": "color", "keys": keys, "value": value});
    json!({"do": "set", "room": code.to_string(), "key": u64::MAX, "assignment": assignment})
}

fn find(net: &mut Net, code: RoomCode) -> Json {
    net.operate(&json!({"do": "find_identity", "room": code.to_string(), "identity": ANN}))
}

fn erase(net: &mut Net, code: RoomCode) {
    let room = code.to_string();
    net.operate(&json!({"do": "erase_identity", "room": room, "key": 1, "identity": ANN}));
}

#[test]
fn a_value_is_answered_after_its_commit_and_is_set_once_across_failovers() {
    let mut net = cluster(3, |_| ());
    let (ann, cup) = net.open_with_cup(persistent());
    let code = net.code(ann);
    let (request, first) = (
        set_request(code, cup, &[], &json!(7)),
        net.room_leader(code).unwrap(),
    );
    net.partition(&[first]);
    for _ in 0..20 {
        assert_eq!(net.request(first, &request.to_string()).get("ok"), None);
        net.run(Micros::from_millis(1));
    }
    net.kill(first);
    net.heal();
    let answer = net.operate(&request);
    net.start(first);
    net.run(SECOND);
    assert_eq!(net.color(ann, cup), Value::Int(7));

    net.paint(ann, cup, 8);
    let second = net.room_leader(code).unwrap();
    net.kill(second);
    assert_eq!(net.operate(&request), answer);
    net.run(SECOND);
    assert_eq!(net.color(ann, cup), Value::Int(8));
}

#[test]
fn setting_an_element_keeps_an_uncommitted_write_to_its_neighbor() {
    let mut net = cluster(3, |_| ());
    let (ann, cup) = net.open_with_cup(persistent());
    let scores = |a, b| dictionary([("a", Value::Int(a)), ("b", Value::Int(b))]);
    net.propose(ann, set(cup, CONFIRMED, scores(1, 1)));
    net.run(SECOND);
    net.propose(ann, set(cup, CONFIRMED, scores(1, 2)));
    net.run(DELAY + Micros(1));
    let request = set_request(net.code(ann), cup, &["a"], &json!(9));
    net.request(
        net.room_leader(net.code(ann)).unwrap(),
        &request.to_string(),
    );
    net.run(SECOND);
    assert_eq!(net.color(ann, cup), scores(9, 2));
}

#[test]
fn an_invalid_value_is_refused_and_changes_nothing() {
    let mut net = cluster(1, |_| ());
    let (ann, cup) = net.open_with_cup(persistent());
    let value = Value::Array(vec![Value::Nil, Value::Basis([1.0; 9])]);
    net.propose(ann, set(cup, CONFIRMED, value.clone()));
    net.run(SECOND);
    for (node, key, given, reason) in [
        (NodeId(5), "0", json!(1), "has no node"),
        (cup, "2", json!(1), "has no element"),
        (cup, "1", json!("text"), "does not have the type"),
        (cup, "0", json!("a".repeat(MAX_VALUE_BYTES)), "too large"),
        (cup, "0", json!([[[[[[[[[1]]]]]]]]]), "too large"),
        (cup, "1", json!(vec![1e20; 9]), "the world has rejected"),
    ] {
        let request = set_request(net.code(ann), node, &[key], &given).to_string();
        net.request(net.alive()[0], &request);
        net.run(Micros::from_millis(20));
        let answer = net.request(net.alive()[0], &request);
        assert!(answer["error"].to_string().contains(reason), "{answer}");
    }
    assert_eq!(net.color(ann, cup), value);
}

#[test]
fn the_entries_of_an_identity_are_found_and_erased_in_an_unloaded_room() {
    let mut net = cluster(3, |net| net.config.rooms.unload_after = SECOND);
    let (ann, cup) = net.open_with_cup(persistent());
    let (code, friend) = (net.code(ann), dictionary([("friend", text(ANN))]));
    let season = dictionary([(&format!("best:{ANN}"), Value::Int(3))]);
    let value = dictionary([
        (ANN, Value::Int(5)),
        ("bob", friend.clone()),
        ("seasons", Value::Array(vec![season])),
    ]);
    net.propose(ann, set(cup, CONFIRMED, value));
    net.run(Micros::from_millis(20));
    net.leave(ann);
    net.run_until(Micros::from_secs(3), |net| net.holders(code).is_empty());
    let listing = json!({"do": "room", "room": code.to_string()});
    let visited_at = net.operate(&listing)["visited_at"].clone();

    let found = find(&mut net, code);
    let places = |list: &Json| {
        Json::from_iter(
            list.as_array()
                .unwrap()
                .iter()
                .map(|place| json!([place["keys"], place["value"]])),
        )
    };
    assert_eq!(
        places(&found["entries"]),
        json!([[[ANN], 5], [["seasons", "0", format!("best:{ANN}")], 3]])
    );
    assert_eq!(
        places(&found["mentions"]),
        json!([[["bob", "friend"], ANN]])
    );
    erase(&mut net, code);
    net.alive().into_iter().for_each(|id| net.kill(id));
    net.start_all();
    net.run(SECOND);
    assert_eq!(net.operate(&listing)["visited_at"], visited_at);
    let bob = net.enter("Bob", by_code(code));
    let rest = dictionary([
        ("bob", friend),
        ("seasons", Value::Array(vec![dictionary([])])),
    ]);
    assert_eq!(net.color(bob, cup), rest);
}

#[test]
fn more_entries_than_an_export_lists_are_all_erased() {
    let mut net = cluster(1, |_| ());
    let (ann, _) = net.open_with_cup(persistent());
    for counter in 2..72 {
        let mut cup = instance(net.client(ann).id(), counter);
        // JSON takes six bytes for this character.
        cup.properties[0].value = dictionary([(ANN, text(&"\u{1}".repeat(12_000)))]);
        net.propose(ann, Mutation::Spawn(cup));
        net.run(Micros::from_millis(50));
    }
    let code = net.code(ann);
    assert_eq!(find(&mut net, code)["truncated"], true);
    erase(&mut net, code);
    assert_eq!(find(&mut net, code)["entries"], json!([]));
}
