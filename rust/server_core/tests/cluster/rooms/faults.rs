//! Failures of servers, of the directory and of stored rooms.

use std::collections::BTreeSet;

use serde_json::json;
use synced_protocol::{
    id::{GroupId, ServerId},
    message::Refusal,
    room::{RoomOptions, RoomRefusal, RoomRequest},
    time::Micros,
    value::Value,
};
use synced_testbed::{Purpose, Random, SimulatedDisk};

use super::{SECOND, by_code, cluster, create, in_room, persistent, replicas};
use crate::{
    messages::{CONFIRMED, set},
    net::{Net, server},
};

#[test]
fn a_killed_server_briefly_pauses_only_the_rooms_that_it_led() {
    let mut net = cluster(5, |_| ());
    let count = std::env::var("SYNCED_ROOMS").map_or(15, |count| count.parse().unwrap());
    let rooms: Vec<_> = (0..count)
        .map(|_| net.open_with_cup(RoomOptions::default()))
        .collect();
    let write = |net: &mut Net, rounds| {
        for _ in 0..rounds {
            for (player, cup) in &rooms {
                net.propose(*player, set(*cup, CONFIRMED, Value::Int(0)));
            }
            net.run(Micros::from_millis(5));
        }
    };
    write(&mut net, 40);
    let leaders: Vec<_> = rooms
        .iter()
        .map(|(player, _)| net.room_leader(net.code(*player)).unwrap())
        .collect();
    net.kill(leaders[0]);
    write(&mut net, 40);
    for ((player, _), leader) in rooms.iter().zip(&leaders) {
        let commits = &net.received(*player).commits;
        let pauses = commits
            .windows(2)
            .skip(20)
            .map(|pair| pair[1].0 - pair[0].0);
        let limit = Micros::from_millis(if *leader == leaders[0] { 50 } else { 7 });
        let pause = pauses.max().unwrap();
        eprintln!("a room of {leader} paused for {} us", pause.0);
        assert!(pause <= limit, "a room of {leader} paused for {pause:?}");
        assert_eq!(net.client(*player).pending(), 0);
    }
}

#[test]
fn rooms_run_and_admit_players_while_the_directory_has_no_leader() {
    let mut net = cluster(5, |_| ());
    let (ann, cup) = net.open_with_cup(replicas(3));
    let holders = net.holders(net.code(ann));
    net.alive()
        .into_iter()
        .filter(|id| !holders[..2].contains(id))
        .for_each(|id| net.kill(id));
    net.run(SECOND);
    assert_eq!(net.stats(holders[0]).directory_leader, None);
    net.paint(ann, cup, 2);
    let bob = net.enter("Bob", by_code(net.code(ann)));
    assert_eq!(net.color(bob, cup), Value::Int(2));
    assert_eq!(
        net.refusal(in_room("Cleo", create(replicas(1)))),
        Refusal::Room(RoomRefusal::Unavailable)
    );
}

#[test]
fn a_damaged_copy_is_replaced_and_harms_no_other_room() {
    for servers in [1, 3] {
        let mut net = cluster(servers, |net| net.config.rooms.unload_after = SECOND);
        let (other, other_cup) = net.open_with_cup(RoomOptions::default());
        let (ann, cup) = net.open_with_cup(persistent());
        let code = net.code(ann);
        net.leave(ann);
        net.run_until(Micros::from_secs(3), |net| net.holders(code).is_empty());
        let group = net.core(server(1)).room_group(code).unwrap();
        let disk = &net.machine(server(1)).disk;
        let saved = disk.load(group).unwrap();
        net.machine_mut(server(1)).disk.damage(group);
        if servers == 1 {
            assert_eq!(
                net.refusal(in_room("Bob", by_code(code))),
                Refusal::Room(RoomRefusal::Unavailable)
            );
            // The error was temporary.
            net.run(SECOND);
            net.kill(server(1));
            let disk = &mut net.machine_mut(server(1)).disk;
            disk.sync_all();
            let others = (0..group.0).filter_map(|id| disk.stored(GroupId(id)));
            *disk = SimulatedDisk::new(others.chain([saved]).collect());
            net.start(server(1));
            net.run(SECOND);
            let cleo = net.enter("Cleo", by_code(code));
            assert_eq!(net.color(cleo, cup), Value::Int(1));
        } else {
            let bob = net.enter("Bob", by_code(code));
            assert_eq!(net.color(bob, cup), Value::Int(1));
            net.run_until(Micros::from_secs(8), |net| net.has_copies(bob, 3));
        }
        net.paint(other, other_cup, 2);
    }
}

#[test]
fn quick_match_skips_a_room_whose_server_is_down() {
    let mut net = cluster(3, |_| ());
    let request = RoomRequest::QuickMatch {
        filter: Box::default(),
        options: Box::new(replicas(1)),
    };
    let ann = net.enter("Ann", request.clone());
    net.run(SECOND);
    let holder = net.holders(net.code(ann))[0];
    net.kill(holder);
    net.run(SECOND);
    let bob = net.enter("Bob", request);
    assert_ne!(net.code(bob), net.code(ann));
}

#[test]
fn a_room_starts_although_it_was_moved_before_its_server_had_opened_it() {
    let mut net = cluster(3, |net| net.config.rooms.replace_after = SECOND);
    net.kill(server(3));
    // The others have not noticed the failure yet, so one of the rooms is placed on that server.
    let create =
        |key: u8| json!({"do": "create_room", "key": format!("{key:032x}"), "replicas": 1});
    let codes = [1, 2, 3].map(|key| {
        net.operate(&create(key))["code"]
            .as_str()
            .unwrap()
            .parse()
            .unwrap()
    });
    net.run(Micros::from_millis(10));
    assert!(codes.iter().any(|code| net.holders(*code).is_empty()));
    net.run(Micros::from_secs(3));
    net.start(server(3));
    net.run(SECOND);
    for code in codes {
        net.enter(&code.to_string(), by_code(code));
    }
}

/// Kills, freezes and separates servers and moves rooms, while two players write in each room.
fn play(seed: u64) {
    let mut random = Random::new(seed, Purpose::Faults);
    let mut net = cluster(5, |net| {
        net.cluster.consensus.log_bytes_kept_max = 3_000;
        net.config.rooms.replace_after = Micros::from_millis(300);
    });
    let mut players = Vec::new();
    for number in 0..3 {
        let (host, cup) = net.open_with_cup(replicas(3));
        let guest = net.enter(&format!("Guest {number}"), by_code(net.code(host)));
        players.extend([(host, cup), (guest, net.spawn(guest, 1))]);
    }
    for _ in 0..20 {
        let unlucky = ServerId(1 + random.below(5) as u16);
        match random.below(4) {
            0 => net.kill(unlucky),
            1 => {
                let until = net.now() + Micros::from_millis(random.below(200));
                net.pause(unlucky, until);
            }
            2 => net.partition(&[unlucky]),
            _ => {}
        }
        let room = net.code(players[random.below(6) as usize].0).to_string();
        let (first, step) = (random.below(5), 1 + random.below(4));
        let to = [0, 1, 2].map(|place| 1 + (first + place * step) % 5);
        let asked = server(1 + unlucky.0 % 5);
        net.request(
            asked,
            &json!({"do": "move_room", "room": room, "to": to}).to_string(),
        );
        for step in 0..20 {
            let (player, cup) = players[random.below(6) as usize];
            net.propose(player, set(cup, CONFIRMED, Value::Int(step)));
            net.run(Micros(random.below(25_000)));
        }
        net.heal();
        net.start_all();
    }
    for (player, cup) in &players {
        net.paint(*player, *cup, -1);
    }
    net.run_until(Micros::from_secs(8), |net| {
        players.iter().all(|(player, _)| net.has_copies(*player, 3))
    });
    // The client itself checks that no commit is repeated, missing or out of order.
    for player in net.clients() {
        let stays: BTreeSet<_> = player
            .received
            .welcomes
            .iter()
            .map(|welcome| welcome.incarnation)
            .collect();
        assert_eq!(
            (
                stays.len(),
                player.pending(),
                player.world().players().len()
            ),
            (1, 0, 2)
        );
    }
}

#[test]
fn nothing_is_lost_or_doubled_under_kills_freezes_and_moves() {
    let seeds = std::env::var("SYNCED_SEEDS").map_or(3, |seeds| seeds.parse().unwrap());
    for seed in 0..seeds {
        eprintln!("seed {seed}");
        play(seed);
    }
}
