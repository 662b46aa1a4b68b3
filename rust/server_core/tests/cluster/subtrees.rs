//! Subtrees are split off, moved and merged while people play.

use serde_json::json;
use synced_protocol::{
    limits::MAX_TRANSACTION_STEPS,
    message::ClientMessage,
    mutation::{Guard, Limit, Mutation, ParentRef, Rejection},
    shard::SplitReason,
    time::Micros,
    value::Value,
};
use synced_server_core::cluster::config::{ASK_AGAIN, SCENE_SUBTREES_MAX, SUBTREES_MAX};
use synced_testbed::{Purpose, Random};

use crate::{
    messages::{CONFIRMED, despawn, instance, set},
    player::Player,
    rooms::{Rooms, SETTLED, paint, player_at},
    shards::{restart_all, writes_shard},
};

#[test]
fn rooms_that_ask_for_a_shard_are_spread_until_they_are_despawned() {
    let mut world = Rooms::own(4);
    assert_eq!(
        [0, 1, 2, 3].map(|room| world.writer_of(room)),
        world.followers[..]
    );
    world.confirm(&[(0, despawn(world.rooms[3]).into())]);
    world.net.run(SETTLED);
    assert_eq!(world.map().len(), 3);
    assert!(!writes_shard(&world.net, world.followers[3]));
}

#[test]
fn the_innermost_subtree_counts_and_its_top_need_not_be_synced() {
    let mut world = Rooms::with(11, false, |_| {});
    let (outer, inner) = (world.followers[0], world.followers[1]);
    world.order(&json!({"do": "move", "path": "/root/Main", "to": outer}));
    world.order(&json!({"do": "move", "path": "Main/Room1/", "to": inner}));
    world.net.run(SETTLED);
    assert_eq!(
        [0, 1, 10].map(|room| world.writer_of(room)),
        [outer, inner, outer]
    );
}

#[test]
fn split_move_and_merge_lose_nothing_and_pause_nobody() {
    let mut world = Rooms::with(1, false, |_| {});
    // So that each player always has several proposals under way.
    world.net.network.conditions.delay = Micros::from_millis(2);
    let (path, leader, followers) = ("Main/Room0", world.leader, world.followers.clone());
    let move_to = |to| (json!({"do": "move", "path": path, "to": to}), to);
    for (request, writer) in [
        (json!({"do": "split", "path": path}), followers[0]),
        move_to(followers[2]),
        move_to(leader),
        move_to(followers[0]),
        (json!({"do": "merge", "path": path}), leader),
    ] {
        world.order(&request);
        let waits = world.play(Micros::from_millis(600), |_, _| 0);
        println!("{request}: {waits:?}");
        assert!(waits.iter().all(|it| *it < Micros::from_millis(50)));
        let written = world.written(|it| {
            it.play(Micros::from_millis(50), |_, _| 0);
        });
        assert!(
            matches!(written[..], [(only, _)] if only == writer),
            "{written:?}"
        );
    }
    world.assert_all_confirmed();
}

#[test]
fn who_goes_from_room_to_room_keeps_the_order_and_costs_at_most_double() {
    let mut world = Rooms::own(4);
    world.net.network.conditions.delay = Micros::from_millis(2);
    let written = world.written(|it| {
        it.play(Micros::from_secs(1), |player, round| {
            round / (1 + 2 * player) % 4
        });
    });
    let written: u64 = written.iter().map(|(_, count)| count).sum();
    assert!((1_250..2_500).contains(&written), "{written}");
    world.assert_all_confirmed();
}

#[test]
fn of_two_guarded_transactions_in_two_shards_one_wins_as_a_whole() {
    let mut world = Rooms::own(3);
    let (cups, property) = (world.cups.clone(), CONFIRMED);
    for round in 0..40 {
        let version = |world: &Rooms, cup: usize| {
            let cup = world.net.players[0].world.as_ref().unwrap().node(cups[cup]);
            cup.unwrap().property(property).unwrap().version()
        };
        let guard = Guard::VersionIs {
            node: cups[2],
            property,
            version: version(&world, 2),
        };
        // The guard's node moves meanwhile.
        world.order(&json!({"do": "move", "path": "Main/Room2", "to": 1 + round % 5}));
        let rivals = [0, 1].map(|room| {
            let (player, mut change) = ((round + room) % 5, paint(&[cups[room], cups[2]]));
            change.guards.push(guard);
            (player, Player::propose(&mut world.net, player, change))
        });
        world.net.run(Micros::from_millis(30));
        let reasons = rivals.map(|(it, seq)| world.net.players[it].rejected.get(&seq).copied());
        let winner = usize::from(reasons[0].is_some());
        assert_eq!(reasons[1 - winner], Some(Rejection::GuardFailed(0)));
        assert_eq!(version(&world, winner), version(&world, 2));
        assert!(version(&world, 1 - winner) < version(&world, 2));
    }
}

#[test]
fn a_node_that_is_reparented_belongs_to_the_shard_of_its_new_room() {
    let mut world = Rooms::own(2);
    let (node, parent) = (
        world.cups[0],
        ParentRef {
            anchor: world.rooms[1],
            path: String::new(),
        },
    );
    world.confirm(&[(0, Mutation::Reparent { node, parent }.into())]);
    assert_eq!(world.writer_of(0), world.followers[1]);
}

#[test]
fn what_a_player_changes_just_before_leaving_counts() {
    let mut world = Rooms::own(1);
    let (cup, leader) = (world.cups[0], world.leader);
    let net = &mut world.net;
    Player::propose(net, player_at(leader), set(cup, CONFIRMED, Value::Int(7)));
    Player::send_message(net, player_at(leader), leader, &ClientMessage::Leave);
    Player::retire(net, player_at(leader));
    net.run(SETTLED);
    let cup = net.core(leader).world().node(cup).unwrap();
    assert_eq!(cup.property(CONFIRMED).unwrap().value(), &Value::Int(7));
}

#[test]
fn what_is_hot_is_split_and_stays_there_until_it_is_idle() {
    let mut world = Rooms::with(6, false, |net| net.cluster.split_above = 400);
    world.play(Micros::from_secs(6), |player, _| player);
    let map = world.map();
    let written = world.written(|it| {
        it.play(Micros::from_secs(3), |player, _| player);
    });
    assert_eq!((written.len(), map.len()), (5, 4), "{written:?} {map:?}");
    assert_eq!(world.map(), map);
    assert_eq!(world.writer_of(5), world.leader);
    world.net.run(Micros::from_secs(13));
    assert_eq!(world.map(), []);
    assert!(
        !world
            .followers
            .iter()
            .any(|it| writes_shard(&world.net, *it))
    );
    world.assert_all_confirmed();
}

#[test]
fn one_hot_node_is_not_handed_round() {
    let mut world = Rooms::with(2, false, |net| net.cluster.split_above = 400);
    world.play(Micros::from_secs(3), |_, _| 0);
    assert_eq!(world.map(), []);
}

#[test]
fn the_map_is_in_snapshots_and_outlasts_all_servers() {
    let mut world = Rooms::with(2, false, |net| {
        net.cluster.consensus.log_bytes_kept_max = 3_000
    });
    let to = world.followers[1];
    world.order(&json!({"do": "move", "path": "Main/Room0", "to": to}));
    world.play(SETTLED, |player, _| player % 2);
    assert!(world.net.stats(to).snapshot > 100);
    restart_all(&mut world.net);
    assert_eq!(
        world.map(),
        [("Main/Room0".to_owned(), to, SplitReason::Pinned)]
    );
    assert_eq!(world.writer_of(0), to);
}

#[test]
fn too_many_rooms_subtrees_or_steps_meet_a_limit_and_hold_nothing_up() {
    let mut world = Rooms::own(SUBTREES_MAX as u32);
    assert_eq!(world.map().len(), SCENE_SUBTREES_MAX);
    for room in SCENE_SUBTREES_MAX..SUBTREES_MAX {
        world.order(&json!({"do": "split", "path": format!("Main/Room{room}/Shelf")}));
    }
    let too_large = paint(&world.cups[..=MAX_TRANSACTION_STEPS]);
    let seq = Player::propose(&mut world.net, 1, too_large);
    world.confirm(&[(
        1,
        paint(&world.cups[SUBTREES_MAX - MAX_TRANSACTION_STEPS..]),
    )]);
    assert_eq!(
        world.net.players[1].rejected[&seq],
        Rejection::TooLarge(Limit::Steps)
    );
    let answer = world.ask(&json!({"do": "split", "path": "Main"}));
    assert!(answer.to_string().contains("merge one first"), "{answer}");
}

#[test]
fn the_operator_is_told_why_a_subtree_stays_as_it_is() {
    let mut world = Rooms::own(1);
    let (before, down) = (world.map(), world.followers[3]);
    world.net.kill(down);
    world.net.run(SETTLED);
    for (request, reason) in [
        (
            json!({"do": "split", "path": "Main/Room"}),
            "like \"/root/Main/Room0/Shelf/Cup\"",
        ),
        (json!({"do": "split", "path": "/"}), "is no subtree"),
        (
            json!({"do": "move", "path": "Main", "to": 9}),
            "is no voter",
        ),
        (
            json!({"do": "move", "path": "Main", "to": down}),
            "it is down",
        ),
        (json!({"do": "merge", "path": "Main"}), "is not split off"),
        (
            json!({"do": "merge", "path": "Main/Room0"}),
            "Shard set to Own",
        ),
    ] {
        let answer = world.ask(&request);
        assert!(
            answer["error"].as_str().unwrap().contains(reason),
            "{answer}"
        );
    }
    assert_eq!(world.map(), before);
}

#[test]
fn changes_that_meet_in_several_shards_do_not_wait_for_a_timeout() {
    let mut world = Rooms::own(4);
    let mut random = Random::new(1, Purpose::Faults);
    let mut longest = Micros::ZERO;
    for _ in 0..200 {
        for player in 0..5 {
            world.net.run(Micros(random.below(600)));
            Player::propose(
                &mut world.net,
                player,
                paint(&[world.cups[random.index(4)]]),
            );
        }
        let start = world.net.now;
        world.net.run_until(SETTLED, |net| {
            net.players.iter().all(|it| it.pending.is_empty())
        });
        longest = longest.max(world.net.now.since(start));
    }
    println!("{longest:?}");
    assert!(2 * longest.0 < ASK_AGAIN.0);
}

#[test]
fn servers_that_answer_late_for_a_while_do_not_count_as_far_away() {
    let mut world = Rooms::with(2, false, |_| {});
    world.net.network.conditions.delay = Micros::from_millis(6);
    world.play(Micros::from_secs(3), |_, _| 0);
    assert!(
        !world
            .net
            .alive()
            .iter()
            .any(|it| writes_shard(&world.net, *it))
    );
    world.order(&json!({"do": "split", "path": "Main/Room0"}));
}

#[test]
fn a_player_who_spawns_many_rooms_takes_no_shard_from_an_older_one() {
    let mut world = Rooms::own(1);
    for counter in 1..=2 * SCENE_SUBTREES_MAX as u32 {
        let mut room = instance(world.net.players[4].id, counter);
        (room.name, room.policy.has_own_shard) = (format!("Other{counter}"), true);
        Player::propose(&mut world.net, 4, Mutation::Spawn(room));
    }
    for _leader in 0..2 {
        world.net.run(SETTLED);
        let map = world.map();
        assert_eq!((map.len(), &*map[0].0), (SCENE_SUBTREES_MAX, "Main/Room0"));
        world.order(&json!({"do": "transfer"}));
    }
}
