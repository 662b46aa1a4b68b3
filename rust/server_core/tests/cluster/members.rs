//! Membership changes.

use serde_json::json;
use synced_protocol::{id::ServerId, time::Micros, value::Value};

use crate::{
    messages::{CONFIRMED, set},
    net::{Net, server},
};

/// Starts a cluster of three servers, and two more servers that are not members yet.
fn three_and_two_more() -> (Net, ServerId) {
    let mut net = Net::stopped(5, |_| Default::default());
    (1..=5).for_each(|id| net.wipe_disk(server(id), 3));
    (1..=3).for_each(|id| net.start(server(id)));
    let leader = net.wait_for_leader();
    (4..=5).for_each(|id| net.start(server(id)));
    net.run(Micros::from_millis(50));
    (net, leader)
}

fn add_two(net: &mut Net, leader: ServerId) {
    let add = json!({ "do": "add", "servers": [
        { "server": 4, "peer_address": "peer4:1", "players_address": "play4:1" },
        { "server": 5, "peer_address": "peer5:1", "players_address": "play5:1" },
    ]});
    let answer = net.request(leader, &add.to_string());
    assert_eq!(answer["ok"]["servers"], json!([1, 2, 3, 4, 5]), "{answer}");
}

#[test]
fn a_cluster_grows_and_shrinks_while_players_play() {
    let (mut net, leader) = three_and_two_more();
    let ann = net.join("Ann");
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_millis(20));
    add_two(&mut net, leader);
    for number in 0..300 {
        net.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
        net.run(Micros::from_millis(1));
    }
    assert_eq!(net.stats(server(5)).voters, [1, 2, 3, 4, 5]);
    let remove = r#"{"do":"remove","servers":[1,2]}"#;
    let leader = net.leader().unwrap();
    let answer = net.request(leader, remove);
    assert_eq!(answer["ok"]["servers"], json!([3, 4, 5]), "{answer}");
    for number in 0..300 {
        net.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
        net.run(Micros::from_millis(1));
    }
    net.run(Micros::from_millis(100));
    let left = |id: &ServerId| id.0 > 2;
    let leader = net.leader().unwrap();
    assert!(left(&leader));
    assert_eq!(net.stats(leader).voters, [3, 4, 5]);
    let player = net.client(ann);
    assert_eq!(player.received.confirmed.len(), 601);
    assert!(player.received.rejected.is_empty());
    let mut updates = player.received.leader_updates.iter();
    let update = updates
        .rfind(|update| update.leader == Some(leader))
        .unwrap();
    let mut named: Vec<_> = update.servers.iter().map(|entry| entry.server.0).collect();
    named.sort_unstable();
    assert_eq!(named, [3, 4, 5]);
    assert_eq!(
        update.servers.last().unwrap().server,
        leader,
        "the leader is listed last"
    );
}

#[test]
fn a_server_with_a_wiped_disk_rejoins_under_a_leader_it_never_knew() {
    let (mut net, leader) = three_and_two_more();
    add_two(&mut net, leader);
    let second = Micros::from_secs(1);
    net.run_until(second, |net| net.stats(server(4)).voters == [1, 2, 3, 4, 5]);
    net.request(net.leader().unwrap(), r#"{"do":"transfer","to":4}"#);
    net.run_until(second, |net| net.leader() == Some(server(4)));
    net.kill(server(1));
    net.run(Micros::from_millis(300));
    net.wipe_disk(server(1), 3);
    net.start(server(1));
    net.run_until(second, |net| {
        let known = net.stats(server(1));
        known.leader == Some(4) && known.voters == [1, 2, 3, 4, 5]
    });
    assert_eq!(net.leader(), Some(server(4)));
}
