//! Closing, unloading, backing up and restoring rooms.

use serde_json::json;
use synced_client::event::EndReason;
use synced_protocol::{
    id::GroupId,
    message::Refusal,
    mutation::{Mutation, Rejection},
    network::Resource,
    room::{RoomOptions, RoomRefusal},
    time::Micros,
    value::Value,
};
use synced_server_core::config::TALLY_INTERVAL;

use super::{SECOND, by_code, cluster, in_room, persistent};
use crate::{messages::instance, net::Net};

const CLOSED: Refusal = Refusal::Room(RoomRefusal::Closed);

fn with_short_delays(servers: u16) -> Net {
    cluster(servers, |net| {
        (net.config.rooms.close_after, net.config.rooms.unload_after) = (SECOND, SECOND)
    })
}

fn restart(net: &mut Net) {
    net.alive().into_iter().for_each(|id| net.kill(id));
    net.start_all();
    net.run(Micros::from_millis(500));
}

#[test]
fn an_empty_room_closes_after_the_delay() {
    let mut net = with_short_delays(3);
    let (ann, _) = net.open_with_cup(RoomOptions::default());
    let code = net.code(ann);
    net.run(Micros::from_secs(2));
    net.leave(ann);
    net.run(Micros::from_millis(900));
    assert_eq!(net.holders(code).len(), 3);
    net.run(Micros::from_millis(300));
    assert!(net.alive().into_iter().all(|id| net.stored_rooms(id) == 0));
    assert_eq!(net.refusal(in_room("Bob", by_code(code))), CLOSED);
}

#[test]
fn the_players_of_a_room_are_told_that_an_operator_closed_it() {
    let mut net = cluster(3, |_| ());
    let (ann, _) = net.open_with_cup(persistent());
    net.operate(&json!({"do": "close_room", "room": net.code(ann).to_string()}));
    net.run(Micros::from_millis(100));
    assert_eq!(net.received(ann).ended, Some(EndReason::Refused(CLOSED)));
}

#[test]
fn a_persistent_room_is_unloaded_and_returns_also_after_a_restart() {
    for servers in [1, 3] {
        let mut net = with_short_delays(servers);
        let (mut player, cup) = net.open_with_cup(persistent());
        let code = net.code(player);
        for visit in 1..=2 {
            net.leave(player);
            net.run_until(Micros::from_secs(3), |net| net.holders(code).is_empty());
            if visit == 2 {
                restart(&mut net);
                assert_eq!(net.holders(code), []);
            }
            player = net.enter(&format!("Visitor {visit}"), by_code(code));
            assert_eq!(net.color(player, cup), Value::Int(visit));
            net.take(player, cup);
            net.paint(player, cup, visit + 1);
        }
    }
}

#[test]
fn an_unloaded_room_counts_against_the_disk_also_after_a_restart() {
    /// Adds a persistent room with large cups, until it has `cups` or one is rejected.
    fn fill(net: &mut Net, cups: u32) -> (usize, Option<Rejection>) {
        let (player, _) = net.open_with_cup(persistent());
        let rejection = (2..2 + cups).find_map(|counter| {
            let mut cup = instance(net.client(player).id(), counter);
            cup.properties[0].value = Value::PackedByteArray(vec![1; 15_000]);
            let seq = net.propose(player, Mutation::Spawn(cup));
            net.run(TALLY_INTERVAL);
            net.received(player).rejected.get(&seq).copied()
        });
        (player, rejection)
    }

    let mut net = with_short_delays(1);
    net.config.limits.disk_bytes_max = 32 * 200_000;
    net.config.rooms.allows_anonymous_persistent = true;
    restart(&mut net);
    net.player_address = Some([203, 0, 113, 9]);
    let (player, rejection) = fill(&mut net, 8);
    assert_eq!(rejection, None);
    let code = net.code(player);
    net.leave(player);
    net.run_until(Micros::from_secs(3), |net| net.holders(code).is_empty());
    restart(&mut net);
    assert_eq!(
        fill(&mut net, 8).1,
        Some(Rejection::Exhausted(Resource::AddressDisk))
    );
    net.player_address = None;
    assert_eq!(
        fill(&mut net, 500).1,
        Some(Rejection::Exhausted(Resource::ServerDisk))
    );
}

#[test]
fn empty_rooms_cause_no_traffic() {
    let mut net = cluster(3, |_| ());
    let bytes_in_a_second = |net: &mut Net| {
        let total = |net: &Net| -> usize {
            net.running()
                .flat_map(|(_, server, _)| &server.sent)
                .map(|(_, bytes)| bytes.len())
                .sum()
        };
        net.run(Micros::from_secs(2));
        let before = total(net);
        net.run(SECOND);
        total(net) - before
    };
    let without = bytes_in_a_second(&mut net);
    for number in 0..30 {
        net.operate(&json!({"do": "create_room", "key": format!("{number:032x}")}));
    }
    let with = bytes_in_a_second(&mut net);
    assert!(
        net.running()
            .all(|(_, server, _)| server.core.stats().rooms.loaded == 30)
    );
    assert!(
        with < without + without / 4,
        "{with} bytes with rooms, and {without} without"
    );
}

#[test]
fn a_backup_of_a_room_is_restored_into_a_new_room() {
    let mut net = cluster(3, |_| ());
    let (ann, cup) = net.open_with_cup(persistent());
    let backup =
        net.operate(&json!({"do": "backup", "from": 0, "room": net.code(ann).to_string()}));
    net.paint(ann, cup, 2);
    let room = net.operate(&json!({"do": "create_room", "key": "0".repeat(32)}))["code"].clone();
    let parts = backup["parts"].as_array().unwrap();
    for (from, part) in parts.iter().enumerate() {
        let last = from + 1 == parts.len();
        net.operate(
            &json!({"do": "restore", "room": room, "from": from, "part": part, "last": last}),
        );
    }
    let bob = net.enter("Bob", by_code(room.as_str().unwrap().parse().unwrap()));
    assert_eq!(net.color(bob, cup), Value::Int(1));
    assert_eq!(net.client(bob).world().players().len(), 1);
    net.take(bob, cup);
    net.paint(bob, cup, 3);
    net.run_until(SECOND, |net| net.has_copies(bob, 3));
}

#[test]
fn a_persistent_room_expires_and_a_backup_or_a_move_is_no_visit() {
    let mut net = with_short_delays(3);
    let [(ann, _), (bob, _)] = [(); 2].map(|()| net.open_with_cup(persistent()));
    let (code, room) = (net.code(ann), net.code(ann).to_string());
    net.run(SECOND);
    net.leave(ann);
    let left_at = net.now();
    net.run_until(Micros::from_secs(3), |net| net.holders(code).is_empty());
    let listed = net.operate(&json!({"do": "room", "room": room}));
    assert_eq!(listed["size_bytes"], 1_000);
    for (field, second) in [("created_at", 21), ("visited_at", 22)] {
        let time = listed[field].as_str().unwrap();
        assert!(
            time.starts_with(&format!("2023-11-14T22:13:{second}")),
            "{listed}"
        );
    }

    let lifetime = Micros::from_secs(8);
    net.config.rooms.expire_after = Some(lifetime);
    restart(&mut net);
    net.operate(&json!({"do": "backup", "from": 0, "room": room}));
    net.operate(&json!({"do": "move_room", "room": room, "to": [2]}));
    net.run_until(lifetime, |net| net.holders(code).is_empty());
    net.run_until(lifetime, |net| {
        net.running()
            .all(|(_, server, _)| server.core.room_group(code).is_none())
    });
    let unvisited = net.now().since(left_at);
    assert!(
        (lifetime..lifetime + Micros::from_millis(1_500)).contains(&unvisited),
        "{unvisited:?}"
    );
    assert_eq!(net.refusal(in_room("Cleo", by_code(code))), CLOSED);
    assert!(net.has_copies(bob, 3), "a room with a player stays");
}

#[test]
fn closed_rooms_do_not_accumulate_in_the_log_of_the_directory() {
    let mut net = with_short_delays(1);
    for key in 0..1_200 {
        let answer = net.operate(&json!({"do": "create_room", "key": format!("{key:032x}")}));
        assert!(answer["code"].is_string(), "{answer}");
        net.run(Micros::from_millis(20));
    }
    let consensus = net.core(net.alive()[0]).consensus();
    let status = consensus.status(GroupId::DIRECTORY).unwrap();
    assert!(
        status.snapshot.0 > 1_000 && status.log_bytes < 300_000,
        "{status:?}"
    );
}
