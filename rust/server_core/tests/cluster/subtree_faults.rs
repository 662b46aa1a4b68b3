//! Servers that write subtrees die, or are cut off from some of the others.

use serde_json::json;
use synced_protocol::{id::ServerId, time::Micros};

use crate::{
    net::{DELAY, server},
    player::Player,
    rooms::{Rooms, SETTLED, paint, player_at},
};

/// Everybody plays in the room of another server.
fn play(world: &mut Rooms, time: Micros) -> [Micros; 5] {
    let rooms = world.rooms.len();
    world.play(time, |player, _| (player + 1) % rooms)
}

#[test]
fn the_rooms_of_a_lost_server_go_to_others_and_come_back() {
    let mut world = Rooms::own(8);
    let lost = world.followers[1];
    let rooms_at = |world: &mut Rooms| world.map().iter().filter(|it| it.1 == lost).count();
    play(&mut world, Micros::from_millis(50));
    world.net.kill(lost);
    let mut waits = play(&mut world, SETTLED);
    // Its own player has to find another server first.
    waits[player_at(lost)] = Micros::ZERO;
    println!("{waits:?}");
    assert!(waits.iter().all(|it| *it < Micros::from_millis(50)));
    assert_eq!((rooms_at(&mut world), world.map().len()), (0, 8));
    world.net.start(lost);
    play(&mut world, Micros::from_secs(3));
    assert_eq!(rooms_at(&mut world), 2);
    world.assert_all_confirmed();
}

#[test]
fn a_server_that_becomes_leader_gives_its_rooms_away() {
    let mut world = Rooms::own(4);
    play(&mut world, Micros::from_millis(50));
    world.net.kill(world.leader);
    play(&mut world, SETTLED);
    let leader = world.net.leader().unwrap();
    assert!((0..4).all(|room| world.writer_of(room) != leader));
    world.assert_all_confirmed();
}

#[test]
fn a_proposal_that_a_shard_never_answers_goes_to_another_log() {
    let mut world = Rooms::own(1);
    let (writer, at) = (world.followers[0], world.followers[3]);
    let change = paint(&world.cups);
    // It is lost on the way, and neither server notices.
    let link = (writer.min(at), writer.max(at));
    world.net.connected.remove(&link);
    Player::propose(&mut world.net, player_at(at), change.clone());
    world.net.run(DELAY + DELAY);
    world.net.connected.insert(link);
    assert!(world.confirm(&[(0, change.clone())]) < Micros::from_millis(50));
    let written = world.written(|it| {
        assert!(it.confirm(&[(player_at(at), change)]) < Micros::from_secs(1));
    });
    assert_eq!(written, [(world.leader, 2)]);
    world.assert_all_confirmed();
}

/// Two servers do not reach each other for long, while both reach all others. Of three rooms the last follower has none.
fn play_through_partition(between: impl Fn(&Rooms) -> [ServerId; 2]) {
    let mut world = Rooms::own(3);
    let [one, other] = between(&world);
    play(&mut world, Micros::from_millis(50));
    world.net.network.isolate(one, [other]);
    let waits = play(&mut world, SETTLED);
    println!("{waits:?}");
    assert!(waits.iter().all(|it| *it < Micros::from_secs(1)));
    world.net.heal();
    world.assert_all_confirmed();
}

#[test]
fn play_goes_on_if_a_shards_leader_does_not_reach_the_sessions() {
    play_through_partition(|it| [it.leader, it.followers[0]]);
}

#[test]
fn play_goes_on_if_the_leaders_of_two_shards_do_not_reach_each_other() {
    play_through_partition(|it| [it.followers[0], it.followers[1]]);
}

#[test]
fn play_goes_on_if_a_follower_does_not_reach_a_shards_leader() {
    play_through_partition(|it| [it.followers[0], it.followers[3]]);
}

/// As on overloaded machines, which is when an operator needs it.
#[test]
fn subtrees_are_listed_and_moved_while_round_trips_outlast_the_lease() {
    let mut world = Rooms::own(1);
    for delay in 1..=40 {
        world.net.network.conditions.delay = Micros::from_millis(delay);
        world.net.run(Micros::from_millis(50));
    }
    assert_eq!(world.net.leader(), None, "nobody has a lease");
    world.confirm(&[(player_at(world.followers[0]), paint(&world.cups))]);
    let (net, leader, to) = (&mut world.net, world.leader, world.followers[2].0);
    let order = json!({"do": "move", "path": "Main/Room0", "to": to});
    let answer = net.request(leader, &order.to_string());
    assert!(answer.get("ok").is_some(), "{answer}");
    net.run(SETTLED);
    let listed = net.request(leader, r#"{"do": "subtrees"}"#);
    assert_eq!(listed["ok"][0]["server"], to, "{listed}");
    // A backup must lack nothing that is confirmed.
    let refused = net.request(leader, r#"{"do": "backup", "from": 0}"#);
    assert!(
        refused["error"].to_string().contains("election_ticks"),
        "{refused}"
    );
    assert!(refused["leader_address"].is_null(), "{refused}");
}

/// Cuts the links whose bits are set, of the ten between five servers, unless that leaves the leader without a majority.
fn play_without_links(cut: u32) {
    let links = (1..=5).flat_map(|one| (one + 1..=5).map(move |other| [one, other].map(server)));
    let links = links.enumerate().filter(|(bit, _)| cut >> bit & 1 == 1);
    let links: Vec<_> = links.map(|(_, link)| link).collect();
    let mut world = Rooms::own(4);
    if links.iter().filter(|it| it.contains(&world.leader)).count() > 2 {
        return;
    }
    play(&mut world, Micros::from_millis(50));
    for [one, other] in &links {
        world.net.network.isolate(*one, [*other]);
    }
    let waits = play(&mut world, SETTLED);
    println!("{cut} {:?}", waits.iter().max());
    let is_short = |wait: &Micros| *wait < Micros::from_millis(1_500);
    assert!(waits.iter().all(is_short), "{waits:?} without {links:?}");
    world.net.heal();
    world.assert_all_confirmed();
}

/// In these, the next voter in turn of each is the other one.
#[test]
fn two_servers_without_the_leader_do_not_pass_shards_to_and_fro() {
    [185, 234, 387].into_iter().for_each(play_without_links);
}

#[test]
#[ignore = "takes minutes"]
fn play_goes_on_whichever_links_fail_while_the_leader_has_a_majority() {
    (0..1 << 10).for_each(play_without_links);
}
