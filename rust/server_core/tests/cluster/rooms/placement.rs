//! Spreading, moving and repairing the replicas of rooms.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use synced_protocol::{
    id::{NodeId, ServerId},
    link::{Event, Logic as _, Measurement},
    room::RoomOptions,
    time::Micros,
    value::Value,
};

use super::{SECOND, by_code, cluster, persistent, replicas};
use crate::{
    messages::{CONFIRMED, set},
    net::{Net, server},
};

const SETTLED: Micros = Micros::from_secs(8);

fn open_rooms(net: &mut Net, count: usize) -> Vec<(usize, NodeId)> {
    (0..count).map(|_| net.open_with_cup(replicas(3))).collect()
}

/// Asserts that each room confirms a write, and has the same world on three servers.
#[track_caller]
fn assert_healthy(net: &mut Net, rooms: &[(usize, NodeId)]) {
    for (player, cup) in rooms {
        net.paint(*player, *cup, 7);
        net.run_until(SETTLED, |net| net.has_copies(*player, 3));
    }
}

/// Returns the servers with which each server exchanges the pings of these rooms.
fn partners(net: &Net, rooms: &[(usize, NodeId)]) -> BTreeMap<ServerId, BTreeSet<ServerId>> {
    let mut partners = BTreeMap::<_, BTreeSet<_>>::new();
    for (player, _) in rooms {
        let code = net.code(*player);
        let leader = net.room_leader(code).unwrap();
        for follower in net
            .holders(code)
            .into_iter()
            .filter(|holder| *holder != leader)
        {
            partners.entry(leader).or_default().insert(follower);
            partners.entry(follower).or_default().insert(leader);
        }
    }
    partners
}

#[test]
fn rooms_and_their_leaders_are_spread_evenly() {
    let mut net = cluster(5, |_| ());
    open_rooms(&mut net, 20);
    for (id, server, _) in net.running() {
        let rooms = server.core.stats().rooms;
        assert!(
            (11..=13).contains(&rooms.stored) && (3..=5).contains(&rooms.led),
            "{id}: {rooms:?}"
        );
    }
}

#[test]
fn a_server_of_a_large_cluster_follows_and_leads_only_its_neighbors() {
    let mut net = cluster(9, |_| ());
    let rooms = open_rooms(&mut net, 27);
    let partners = partners(&net, &rooms);
    assert_eq!(partners.len(), 9);
    assert!(
        partners.values().all(|others| others.len() == 2),
        "{partners:?}"
    );
}

#[test]
fn the_rooms_of_a_dead_server_stay_among_neighbors() {
    let mut net = cluster(9, |net| net.config.rooms.replace_after = SECOND);
    let rooms = open_rooms(&mut net, 27);
    net.kill(server(5));
    assert_healthy(&mut net, &rooms);
    net.run(SETTLED);
    let partners = partners(&net, &rooms);
    assert!(
        partners.values().all(|others| others.len() <= 4),
        "{partners:?}"
    );
}

#[test]
fn a_new_player_avoids_an_overloaded_leader() {
    let mut net = cluster(3, |_| ());
    let (ann, _) = net.open_with_cup(replicas(3));
    let code = net.code(ann);
    let leader = net.room_leader(code).unwrap();
    for _ in 0..100 {
        let load = Event::Measured(Measurement::Load { busy_percent: 100 });
        net.act(leader, |server, now| server.core.handle(now, load));
    }
    net.run(SECOND);
    let bob = net.begin_with(super::in_room("Bob", by_code(code)), Some(leader));
    net.run_until(SECOND, |net| net.client(bob).home().is_some());
    assert_ne!(net.client(bob).home(), Some(leader));
    assert_eq!(net.client(ann).home(), Some(leader));
}

#[test]
fn a_room_is_placed_in_its_region() {
    let mut net = cluster(5, |net| {
        for id in [2, 4, 5] {
            net.regions.entry(server(id)).or_default()[..4].copy_from_slice(b"asia");
        }
    });
    net.run(SECOND);
    for _ in 0..3 {
        let (ann, _) = net.open_with_cup(RoomOptions {
            region: "asia".to_owned(),
            ..replicas(3)
        });
        assert_eq!(net.holders(net.code(ann)), [2, 4, 5].map(server));
    }
}

#[test]
fn a_room_moves_back_and_forth_while_a_player_writes() {
    let mut net = cluster(5, |_| ());
    let (ann, cup) = net.open_with_cup(replicas(1));
    let code = net.code(ann);
    for to in [&[1, 2, 3][..], &[4], &[5, 2, 1], &[3]] {
        let request = json!({"do": "move_room", "room": code.to_string(), "to": to}).to_string();
        let end = net.now() + SETTLED;
        while net.request(server(1), &request).get("ok").is_none() {
            assert!(net.now() < end, "the room did not move to {to:?}");
            net.propose(ann, set(cup, CONFIRMED, Value::Int(0)));
            net.run(Micros::from_millis(5));
        }
        net.paint(ann, cup, 1);
        net.run_until(SECOND, |net| net.has_copies(ann, to.len()));
        assert!(net.holders(code).iter().all(|id| to.contains(&id.0)));
    }
    assert_eq!(
        net.received(ann).confirmed.len() as u64,
        net.client(ann).last_seq.0
    );
}

#[test]
fn a_restarted_server_gets_its_leaders_back_with_their_players() {
    let mut net = cluster(3, |_| ());
    let (ann, cup) = net.open_with_cup(replicas(3));
    let code = net.code(ann);
    let preferred = net.room_leader(code).unwrap();
    net.kill(preferred);
    net.paint(ann, cup, 2);
    net.start(preferred);
    net.run(SETTLED);
    assert_eq!(
        [net.room_leader(code), net.client(ann).home()],
        [Some(preferred); 2]
    );
    net.paint(ann, cup, 3);
}

#[test]
fn the_replicas_of_a_dead_server_are_replaced() {
    let mut net = cluster(5, |net| net.config.rooms.replace_after = SECOND);
    let rooms = open_rooms(&mut net, 5);
    net.kill(server(2));
    assert_healthy(&mut net, &rooms);
    // The server deletes its outdated copies when it returns.
    net.start(server(2));
    net.run(SECOND);
    assert_healthy(&mut net, &rooms);
}

#[test]
fn a_server_with_a_new_disk_gets_its_rooms_back_including_unloaded_ones() {
    let mut net = cluster(3, |net| net.config.rooms.unload_after = SECOND);
    let rooms = open_rooms(&mut net, 2);
    let (ann, cup) = net.open_with_cup(persistent());
    let code = net.code(ann);
    net.leave(ann);
    net.run_until(SETTLED, |net| net.holders(code).is_empty());
    for id in [1, 2].map(server) {
        net.kill(id);
        net.wipe_disk(id, 3);
        net.start(id);
        net.run(Micros::from_secs(4));
        assert_healthy(&mut net, &rooms);
    }
    net.kill(server(3));
    let bob = net.enter("Bob", by_code(code));
    assert_eq!(net.color(bob, cup), Value::Int(1));
}

#[test]
fn added_servers_take_rooms_and_a_drained_one_gives_them_up() {
    let mut net = Net::stopped(7, |_| Default::default());
    net.are_players_local = true;
    (1..=7).for_each(|id| net.wipe_disk(server(id), 3));
    net.start_all();
    net.run(Micros::from_millis(500));
    let rooms: Vec<_> = (0..7)
        .map(|_| {
            // Only members know the directory.
            let config = super::in_room(
                &format!("Host {}", net.clients().len()),
                super::create(replicas(3)),
            );
            let player = net.begin_with(config, Some(server(1)));
            net.run_until(SECOND, |net| net.client(player).home().is_some());
            (player, net.spawn(player, 1))
        })
        .collect();
    let new = |id| {
        json!(
            {
                "server": id,
                "peer_address": format!("peer{id}:1"),
                "players_address": format!("play{id}:1"),
            }
        )
    };
    net.operate(&json!({"do": "add", "servers": (4..=7).map(new).collect::<Vec<_>>()}));
    net.run_until(SETTLED, |net| {
        (1..=7).all(|id| (2..=4).contains(&net.stored_rooms(server(id))))
    });
    assert_healthy(&mut net, &rooms);

    net.operate(&json!({"do": "drain"}));
    net.run_until(SETTLED, |net| net.stored_rooms(server(1)) == 0);
    net.operate(&json!({"do": "remove", "servers": [1, 2]}));
    net.run_until(SETTLED, |net| {
        net.stats(server(7)).servers == [3, 4, 5, 6, 7]
    });
    net.kill(server(1));
    net.kill(server(2));
    assert_healthy(&mut net, &rooms);
}
