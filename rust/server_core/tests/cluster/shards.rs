//! Servers that write logs of their own.

use serde_json::json;
use synced_protocol::{id::ServerId, mutation::Rejection, time::Micros, value::Value};
use synced_server_core::cluster::OwnLog;

use crate::{
    disk,
    failover::assert_same_world,
    messages::{CONFIRMED, give, set},
    net::{Net, server},
    player::Player,
};

const SOON: Micros = Micros::from_millis(100);

/// As an operator does it.
pub fn choose_shard(net: &mut Net, id: ServerId, wish: &str) {
    let request = json!({"do": "shard", "use": wish});
    let answer = net.request(id, &request.to_string());
    assert_eq!(answer, json!({"ok": {}}), "{id}");
}

pub fn writes_shard(net: &Net, id: ServerId) -> bool {
    net.is_alive(id) && net.stats(id).shard.is_written
}

/// Servers of which all but the leader write logs of their own, with a player on each, who has a cup.
fn with_shards(servers: u16) -> (Net, Vec<usize>) {
    let mut net = Net::new(servers);
    let leader = net.wait_for_leader();
    net.run(SOON);
    let ids: Vec<_> = (1..=servers).map(server).collect();
    let join = |id: &ServerId| {
        let player = Player::join_at(&mut net, &format!("player of {id}"), *id);
        Player::spawn(&mut net, player, 1);
        player
    };
    let players: Vec<_> = ids.iter().map(join).collect();
    for id in &ids {
        choose_shard(&mut net, *id, "always");
    }
    let others = |net: &Net| {
        let mut others = ids.iter().filter(|id| **id != leader);
        others.all(|id| writes_shard(net, *id))
    };
    net.run_until(Micros::from_secs(2), others);
    (net, players)
}

/// Asserts that each proposal of a player was decided: as many as this.
fn assert_decided(net: &Net, player: usize, count: usize) {
    let player = &net.players[player];
    let decided = player.confirmed.len() + player.rejected.len();
    assert_eq!(decided, count, "{}", player.name);
    // Who does not own a cup cannot paint it.
    let refused = player.rejected.values();
    let is_owned = |reason: &&Rejection| matches!(reason, Rejection::NotOwner { .. });
    assert_eq!(refused.filter(is_owned).count(), player.rejected.len());
}

/// Everybody paints everybody's cup, at the same time.
fn paint_all(net: &mut Net, players: &[usize], rounds: i64) {
    let cups: Vec<_> = players.iter().map(|player| net.own(*player, 1)).collect();
    for round in 0..rounds {
        for (number, player) in players.iter().enumerate() {
            let cup = cups[(number + round as usize) % cups.len()];
            let value = Value::Int(round * 100 + number as i64);
            Player::propose(net, *player, set(cup, CONFIRMED, value));
        }
        net.run(Micros(700));
    }
}

#[test]
fn what_players_of_all_servers_change_has_one_order() {
    let (mut net, players) = with_shards(5);
    paint_all(&mut net, &players, 200);
    net.run(SOON);
    for player in &players {
        assert_decided(&net, *player, 201);
    }
    assert_same_world(&net);
}

#[test]
fn who_sees_a_change_and_answers_it_comes_later_in_the_order() {
    let (mut net, players) = with_shards(3);
    for round in 0..60 {
        let one = players[round % players.len()];
        let next = players[(round + 1) % players.len()];
        let cups = [one, next].map(|player| net.own(player, 1));
        let asks = Player::propose(&mut net, one, set(cups[0], CONFIRMED, Value::Int(1)));
        net.run_until(SOON, |net| net.players[one].confirmed.contains_key(&asks));
        let asked = net.players[one].confirmed[&asks];
        // Over any other way, and before the other's server has told of it.
        let answers = Player::propose(&mut net, next, set(cups[1], CONFIRMED, Value::Int(2)));
        net.run_until(SOON, |net| {
            net.players[next].confirmed.contains_key(&answers)
        });
        assert!(net.players[next].confirmed[&answers] > asked);
    }
}

/// How long each of some players waits for a change of its own, with pauses between them.
fn waits(net: &mut Net, players: &[usize]) -> Vec<Micros> {
    let wait = |player: &usize| {
        net.run(Micros::from_millis(7));
        let (cup, start) = (net.own(*player, 1), net.now);
        let seq = Player::propose(net, *player, set(cup, CONFIRMED, Value::Int(1)));
        net.run_until(SOON, |net| {
            net.players[*player].confirmed.contains_key(&seq)
        });
        net.now.since(start)
    };
    players.iter().map(wait).collect()
}

#[test]
fn with_logs_of_their_own_all_wait_as_short_as_the_leaders_players() {
    let (mut net, players) = with_shards(5);
    // The first change of each also tells that it has its token.
    waits(&mut net, &players);
    let shared = waits(&mut net, &players);
    for id in (1..=5).map(server) {
        choose_shard(&mut net, id, "never");
    }
    net.run(SOON);
    let single = waits(&mut net, &players);
    assert!(single.iter().min() < single.iter().max(), "{single:?}");
    assert_eq!(shared.iter().max(), single.iter().min(), "{shared:?}");
}

#[test]
fn servers_that_are_all_far_apart_write_logs_while_somebody_plays() {
    let mut net = Net::stopped(3, |_| Default::default());
    net.cluster.own_log = OwnLog::Automatic;
    net.start_all();
    let leader = net.wait_for_leader();
    let ids = [1, 2, 3].map(server);
    let players = ids.map(|id| Player::join_at(&mut net, &format!("player of {id}"), id));
    for player in players {
        Player::spawn(&mut net, player, 1);
    }
    let with_logs = |net: &Net| ids.iter().filter(|id| writes_shard(net, **id)).count();
    waits(&mut net, &players.repeat(100));
    assert_eq!(
        (net.leader(), with_logs(&net)),
        (Some(leader), 0),
        "the leader is near"
    );
    net.network.conditions.delay = Micros::from_millis(6);
    // Distance is judged for each connection.
    restart_all(&mut net);
    waits(&mut net, &players.repeat(60));
    assert_eq!(with_logs(&net), 2);
    let waits = waits(&mut net, &players);
    assert!(
        waits.iter().all(|wait| *wait < Micros::from_millis(13)),
        "{waits:?}"
    );
    net.run(Micros::from_secs(11));
    assert_eq!(with_logs(&net), 0, "nobody plays");
    assert_same_world(&net);
}

#[test]
fn a_leader_that_was_replaced_without_knowing_cannot_close_its_log() {
    let mut net = Net::new(5);
    let leader = net.wait_for_leader();
    net.run(SOON);
    let others: Vec<_> = net.alive().into_iter().filter(|id| *id != leader).collect();
    // The first of those in the majority leads next. The last one hears all.
    let [next, follower, writer, last] = others[..] else {
        panic!("{others:?}")
    };
    let players =
        [writer, next].map(|id| Player::join_at(&mut net, &format!("player of {id}"), id));
    for player in players {
        Player::spawn(&mut net, player, 1);
    }
    choose_shard(&mut net, writer, "always");
    net.run_until(Micros::from_secs(2), |net| writes_shard(net, writer));
    net.network.isolate(leader, [next, follower, last]);
    net.network.isolate(writer, [next, follower]);
    for round in 0..300 {
        for player in players {
            let cup = net.own(player, 1);
            Player::propose(&mut net, player, set(cup, CONFIRMED, Value::Int(round)));
        }
        net.run(Micros(100));
    }
    assert_eq!(net.leader(), Some(next));
    net.heal();
    for player in players {
        net.players[player].wants = None;
    }
    net.run(Micros::from_secs(2));
    for player in players {
        assert_decided(&net, player, 301);
    }
    assert_same_world(&net);
}

#[test]
fn two_who_take_one_thing_at_once_are_told_alike_who_has_it() {
    let (mut net, players) = with_shards(5);
    let cup = net.own(players[0], 1);
    for round in 0..40 {
        let takers = [players[1 + round % 4], players[1 + (round + 1) % 4]];
        for taker in takers {
            let id = net.players[taker].id;
            Player::propose(&mut net, taker, give(cup, id));
        }
        net.run(SOON);
        assert_same_world(&net);
    }
}

#[test]
fn a_lost_server_holds_nobody_up_and_its_players_go_on_elsewhere() {
    let (mut net, players) = with_shards(5);
    let leader = net.leader().unwrap();
    let lost = (1..=5).map(server).find(|id| *id != leader).unwrap();
    paint_all(&mut net, &players, 20);
    net.kill(lost);
    let before = net.now;
    let other = players[usize::from(leader.0) - 1];
    let cup = net.own(other, 1);
    let seq = Player::propose(&mut net, other, set(cup, CONFIRMED, Value::Int(-1)));
    net.run_until(SOON, |net| net.players[other].confirmed.contains_key(&seq));
    let pause = net.now.since(before);
    assert!(pause < Micros::from_millis(50), "{pause:?}");
    let moved = players[usize::from(lost.0) - 1];
    net.players[moved].wants = None;
    paint_all(&mut net, &players, 300);
    net.run(Micros::from_millis(700));
    assert_decided(&net, moved, 321);
    net.start(lost);
    net.run(Micros::from_secs(1));
    assert_same_world(&net);
}

#[test]
fn a_server_that_was_away_for_long_gets_all_logs_back() {
    let (mut net, players) = with_shards(3);
    let leader = net.leader().unwrap();
    let away = (1..=3).map(server).find(|id| *id != leader).unwrap();
    let stays: Vec<_> = players
        .iter()
        .copied()
        .filter(|player| net.players[*player].home != Some(away))
        .collect();
    net.kill(away);
    paint_all(&mut net, &stays, 2_000);
    net.start(away);
    net.run(Micros::from_secs(1));
    assert_same_world(&net);
}

/// Ends all servers at once, and starts them again.
pub fn restart_all(net: &mut Net) {
    for id in net.alive() {
        net.kill(id);
    }
    net.run(Micros::from_secs(1));
    net.start_all();
    net.run(Micros::from_secs(2));
}

#[test]
fn a_full_outage_loses_nothing_of_any_log() {
    let (mut net, players) = with_shards(3);
    paint_all(&mut net, &players, 50);
    net.run(SOON);
    restart_all(&mut net);
    paint_all(&mut net, &players, 50);
    net.run(SOON);
    for player in &players {
        assert_decided(&net, *player, 101);
    }
    assert_same_world(&net);
}

#[test]
fn who_was_away_before_a_full_outage_learns_all_though_nobody_plays() {
    let (mut net, players) = with_shards(5);
    let leader = net.leader().unwrap();
    let away = net.alive().into_iter().find(|id| *id != leader).unwrap();
    net.kill(away);
    paint_all(&mut net, &players, 100);
    for player in players {
        Player::disconnect(&mut net, player);
    }
    net.run(Micros::from_secs(1));
    restart_all(&mut net);
    assert_same_world(&net);
}

/// How many messages the servers send each other in a second.
fn messages_in_a_second(net: &mut Net) -> usize {
    for server in net.servers.values_mut() {
        server.sent.clear();
    }
    net.run(Micros::from_secs(1));
    net.servers.values().map(|server| server.sent.len()).sum()
}

#[test]
fn after_merging_the_servers_are_as_quiet_as_before() {
    let mut fresh = Net::new(5);
    fresh.run(Micros::from_secs(1));
    let (mut net, players) = with_shards(5);
    paint_all(&mut net, &players, 20);
    for player in players {
        Player::disconnect(&mut net, player);
    }
    net.run(SOON);
    for id in (1..=5).map(server) {
        choose_shard(&mut net, id, "never");
        net.run(Micros::from_millis(25));
    }
    // Until the players count as gone.
    net.run(Micros::from_secs(90));
    let (before, after) = (
        messages_in_a_second(&mut fresh),
        messages_in_a_second(&mut net),
    );
    assert!(after * 20 <= before * 21, "{before} before, {after} after");
}

/// Lets all servers write a log, and then none, until the logs rest.
fn split_and_merge(net: &mut Net) {
    for wish in ["always", "never"] {
        for id in (1..=5).map(server) {
            choose_shard(net, id, wish);
        }
        net.run(Micros::from_secs(1));
    }
}

#[test]
fn a_log_that_is_opened_again_holds_nobody_up_when_its_server_is_lost() {
    let (mut net, players) = with_shards(5);
    split_and_merge(&mut net);
    let leader = net.leader().unwrap();
    let lost = (1..=5).map(server).find(|id| *id != leader).unwrap();
    choose_shard(&mut net, lost, "always");
    net.run_until(Micros::from_secs(2), |net| writes_shard(net, lost));
    net.run(Micros::from_millis(200));
    net.kill(lost);
    let other = players[usize::from(leader.0) - 1];
    let cup = net.own(other, 1);
    let seq = Player::propose(&mut net, other, set(cup, CONFIRMED, Value::Int(-1)));
    net.run_until(SOON, |net| net.players[other].confirmed.contains_key(&seq));
}

#[test]
fn who_was_cut_off_while_another_wrote_a_log_for_a_while_learns_of_it() {
    let (mut net, players) = with_shards(5);
    split_and_merge(&mut net);
    let leader = net.leader().unwrap();
    let others: Vec<_> = net.alive().into_iter().filter(|id| *id != leader).collect();
    let [away, writer, ..] = others[..] else {
        panic!("{others:?}")
    };
    net.partition(&[away]);
    choose_shard(&mut net, writer, "always");
    net.run_until(Micros::from_secs(2), |net| writes_shard(net, writer));
    let player = players[usize::from(writer.0) - 1];
    let cup = net.own(player, 1);
    Player::propose(&mut net, player, set(cup, CONFIRMED, Value::Int(7)));
    net.run(SOON);
    choose_shard(&mut net, writer, "never");
    net.run(Micros::from_secs(1));
    net.heal();
    net.run(Micros::from_secs(1));
    assert_same_world(&net);
}

#[test]
fn removed_servers_are_not_needed_once_the_change_is_complete() {
    let (mut net, players) = with_shards(7);
    net.request(
        net.leader().unwrap(),
        r#"{"do":"remove","servers":[4,5,6,7]}"#,
    );
    net.run_until(Micros::from_secs(3), |net| {
        let stats = net.leader().map(|leader| net.stats(leader));
        stats.is_some_and(|it| it.voters == [1, 2, 3] && !it.changing)
    });
    (4..=7).for_each(|id| net.kill(server(id)));
    paint_all(&mut net, &players[..3], 10);
    net.run(Micros::from_secs(1));
    assert_decided(&net, players[0], 11);
}

#[test]
fn a_server_that_lost_its_disk_gets_all_logs_back_while_only_a_shard_is_written() {
    let (mut net, players) = with_shards(3);
    assert_eq!(net.leader(), Some(server(1)));
    net.kill(server(3));
    net.run(SOON);
    net.wipe_disk(server(3), disk::initial_members(3));
    net.start(server(3));
    let cup = net.own(players[1], 1);
    for _ in 0..500 {
        Player::propose(&mut net, players[1], set(cup, CONFIRMED, Value::Int(1)));
        net.run(Micros(200));
    }
    net.run(Micros::from_secs(1));
    assert_decided(&net, players[1], 501);
    assert!(!net.stats(server(1)).changing);
}

#[test]
fn a_newcomer_may_spawn_before_the_leader_has_merged_its_join() {
    let (mut net, players) = with_shards(3);
    assert_eq!(net.leader(), Some(server(1)));
    choose_shard(&mut net, server(3), "never");
    net.run(SOON);
    net.network.block((server(2), server(1)));
    let newcomer = Player::begin(&mut net, "newcomer");
    net.players[newcomer].wants = Some(server(3));
    paint_all(&mut net, &players[1..2], 100);
    assert!(net.players[newcomer].is_served());
    let id = net.players[newcomer].id;
    assert!(net.core(server(1)).world().player(id).is_none());
    Player::spawn(&mut net, newcomer, 1);
    net.run(Micros::from_millis(5));
    net.heal();
    net.run(Micros::from_secs(1));
    assert_decided(&net, newcomer, 1);
}
