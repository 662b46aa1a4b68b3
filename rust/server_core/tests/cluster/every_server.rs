//! Tests of players who are connected to followers.

use std::assert_matches;

use synced_client::event::EndReason;
use synced_protocol::{
    id::{ClientSeq, ServerId},
    mutation::Rejection,
    time::Micros,
    value::Value,
};
use synced_server_core::{Limits, RateLimit};

use crate::{
    messages::{CONFIRMED, LIVE, despawn, live, set},
    net::{Net, server},
};

const SOON: Micros = Micros::from_millis(100);

fn followers(net: &Net) -> Vec<ServerId> {
    let leader = net.leader();
    let alive = net.alive().into_iter();
    alive.filter(|id| Some(*id) != leader).collect()
}

/// Starts five servers, with one player on each follower.
fn with_a_player_at_each_follower() -> (Net, ServerId, Vec<usize>) {
    let mut net = Net::new(5);
    let leader = net.wait_for_leader();
    net.run(SOON);
    let servers = followers(&net).into_iter().enumerate();
    let players = servers
        .map(|(number, at)| net.join_at(&format!("player {number}"), at))
        .collect();
    (net, leader, players)
}

#[test]
fn players_on_all_servers_see_the_same_world() {
    let (mut net, _, players) = with_a_player_at_each_follower();
    let cups: Vec<_> = players.iter().map(|player| net.spawn(*player, 1)).collect();
    net.run(SOON);
    let refused = net.propose(players[0], despawn(cups[1]));
    net.run(SOON);
    for player in &players {
        assert_eq!(net.received(*player).confirmed.len(), 1);
    }
    assert_matches!(
        net.received(players[0]).rejected[&refused],
        Rejection::NotOwner { .. }
    );
    net.assert_same_world();
}

#[test]
fn a_leader_crash_does_not_disconnect_the_players_of_followers() {
    let (mut net, leader, players) = with_a_player_at_each_follower();
    let cups: Vec<_> = players.iter().map(|player| net.spawn(*player, 1)).collect();
    net.run(SOON);
    let began_at = net.now();
    for number in 0..200 {
        for (player, cup) in players.iter().zip(&cups) {
            net.propose(*player, set(*cup, CONFIRMED, Value::Int(number)));
        }
        net.run(Micros(500));
        if number == 100 {
            net.kill(leader);
        }
    }
    net.run(Micros::from_millis(300));
    for player in &players {
        let player = net.client(*player);
        assert_eq!(
            player.received.welcomes.len(),
            1,
            "the player did not reconnect"
        );
        let confirmed: Vec<_> = player.received.confirmed.keys().copied().collect();
        assert_eq!(confirmed, (1..=201).map(ClientSeq).collect::<Vec<_>>());
        let times = player.received.commits.iter().map(|commit| commit.0);
        let times: Vec<_> = times.filter(|at| *at > began_at).collect();
        let pauses = times.windows(2).map(|pair| pair[1].since(pair[0]));
        let longest = pauses.max();
        assert!(longest <= Some(Micros::from_millis(15)), "{longest:?}");
    }
    net.assert_same_world();
}

#[test]
fn a_player_of_a_dead_server_resumes_at_another() {
    let (mut net, leader, players) = with_a_player_at_each_follower();
    let ann = players[0];
    let cup = net.spawn(ann, 1);
    net.run(SOON);
    let home = net.client(ann).home().unwrap();
    for number in 0..20 {
        net.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
    }
    net.run(Micros(300));

    net.kill(home);
    net.run(Micros::from_secs(1));
    let player = net.client(ann);
    assert_ne!(player.home(), Some(home));
    assert!(player.welcome().resumed);
    assert_eq!(player.received.confirmed.len(), 21);
    assert_eq!(net.leader(), Some(leader));
    net.run(net.config.resume_grace);
    let world = net.core(leader).world();
    assert_eq!(world.players().len(), players.len(), "no player has left");
    net.assert_same_world();
}

#[test]
fn players_of_a_crashed_server_are_removed_after_the_grace_period() {
    let (mut net, leader, players) = with_a_player_at_each_follower();
    let home = net.client(players[0]).home().unwrap();
    net.suspend(players[0]);
    net.kill(home);
    net.run(net.config.resume_grace - SOON);
    assert_eq!(net.core(leader).world().players().len(), 4);
    net.run(Micros::from_secs(1));
    assert_eq!(net.core(leader).world().players().len(), 3);
}

#[test]
fn leaving_removes_a_player_at_once_and_commits_the_last_live_values() {
    let (mut net, leader, players) = with_a_player_at_each_follower();
    let ann = players[0];
    let cup = net.spawn(ann, 1);
    net.run(SOON);
    let home = net.client(ann).home().unwrap();
    let now = net.session_time(home);
    net.send_datagram(ann, live(1, now, &[(cup, LIVE, Value::Int(7))]));
    net.leave(ann);
    net.run(Micros::from_millis(10));
    let world = net.core(leader).world();
    assert_eq!(world.players().len(), 3);
    let cup = world.node(cup).unwrap();
    assert_eq!(cup.property(LIVE).unwrap().value(), &Value::Int(7));
}

#[test]
fn live_values_reach_the_players_of_all_servers_once() {
    let (mut net, leader, players) = with_a_player_at_each_follower();
    let cup = net.spawn(players[0], 1);
    net.run(Micros::from_millis(200));
    let home = net.client(players[0]).home().unwrap();
    let relayed = |net: &Net| -> Vec<usize> {
        let players = players.iter().map(|player| net.client(*player));
        players.map(|player| player.received.relayed).collect()
    };
    for sequence in 1..=10 {
        let now = net.session_time(home);
        let value = (cup, LIVE, Value::Int(sequence.into()));
        net.send_datagram(players[0], live(sequence, now, &[value]));
        net.run(Micros::from_millis(1));
    }
    assert_eq!(relayed(&net), [0, 10, 10, 10]);
    let sent = net.server(home).sent.iter();
    let to_leader = sent.filter(|(to, bytes)| *to == leader && bytes[0] == 8);
    assert_eq!(to_leader.count(), 0, "the leader has no players");
    net.run(SOON);
    let late = net.join_at("Late", leader);
    let values = net
        .received(late)
        .live
        .iter()
        .map(|entry| entry.value.clone());
    assert_eq!(values.collect::<Vec<_>>(), [Value::Int(10)]);
}

#[test]
fn a_server_without_a_leader_redirects_its_players() {
    let (mut net, _, players) = with_a_player_at_each_follower();
    let ann = players[0];
    let cup = net.spawn(ann, 1);
    net.run(SOON);
    let home = net.client(ann).home().unwrap();
    net.partition(&[home]);
    let seq = net.propose(ann, set(cup, CONFIRMED, Value::Int(7)));
    net.run(Micros::from_millis(500));
    let player = net.client(ann);
    assert_ne!(player.home(), Some(home));
    assert!(player.received.confirmed.contains_key(&seq));
    net.heal();
    net.run(Micros::from_millis(500));
    net.assert_same_world();
}

#[test]
fn every_server_enforces_the_limits() {
    let mut net = Net::stopped(3, |_| Default::default());
    net.config.players_max = 2;
    net.config.limits = Limits {
        proposals: RateLimit::new(2, 3),
        ..Limits::DEFAULT
    };
    net.start_all();
    net.wait_for_leader();
    net.run(SOON);
    let at = followers(&net);
    let ann = net.join_at("Ann", at[0]);
    let bob = net.join_at("Bob", at[1]);
    let eve = net.begin_at("Eve", at[0]);
    net.run(SOON);
    assert_matches!(net.received(eve).ended, Some(EndReason::Refused(_)));
    let cup = net.spawn(ann, 1);
    let painted = [1, 2, 3].map(|number| {
        let paint = set(cup, CONFIRMED, Value::Int(number));
        net.propose(ann, paint)
    });
    net.run(SOON);
    assert_eq!(net.received(ann).confirmed.len(), 3);
    assert_eq!(net.received(ann).rejected[&painted[2]], Rejection::TooMany);
    assert!(net.client(bob).world().node(cup).is_some());
}

#[test]
fn no_proposal_is_lost_or_duplicated_while_a_player_changes_servers() {
    let mut net = Net::new(5);
    net.wait_for_leader();
    net.run(SOON);
    let ann = net.join_at("Ann", server(1));
    let cup = net.spawn(ann, 1);
    let mut number = 0;
    for round in 1_u16..=20 {
        for _ in 0..20 {
            number += 1;
            net.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
            net.run(Micros(u64::from(round) * 74 % 700));
        }
        // Some proposals are still in flight.
        net.move_to(ann, server(1 + round % 5));
    }
    net.run(Micros::from_secs(1));
    let player = net.client(ann);
    assert_eq!(player.received.confirmed.len() as i64, 1 + number);
    assert!(
        player.received.rejected.is_empty(),
        "{:?}",
        player.received.rejected
    );
    net.assert_same_world();
}

/// Connects 40 players to the first server, and returns how many end up on each server.
fn spread_from_the_first(net: &mut Net) -> [usize; 5] {
    net.wait_for_leader();
    net.run(SOON);
    let names = (0..40).map(|number| format!("player {number}"));
    for name in names {
        let player = net.begin_at(&name, server(1));
        net.run(Micros::from_millis(30));
        let joined = net.client(player);
        assert!(joined.home().is_some(), "{name}");
    }
    let at = |id| {
        let players = net.clients();
        players
            .filter(|player| player.home() == Some(server(id)))
            .count()
    };
    [1, 2, 3, 4, 5].map(at)
}

#[test]
fn new_players_stay_in_the_region_of_the_server_they_contact() {
    let mut net = Net::stopped(5, |_| Default::default());
    for id in [1, 2] {
        net.regions
            .insert(server(id), *b"eu-west\0\0\0\0\0\0\0\0\0");
    }
    net.start_all();
    let counts = spread_from_the_first(&mut net);
    assert!(counts[1] >= 12 && counts[2..] == [0; 3], "{counts:?}");
}

#[test]
fn newcomers_go_to_the_server_with_the_fewest_players() {
    let mut net = Net::new(5);
    let counts = spread_from_the_first(&mut net);
    let fewest = counts.iter().min().copied().unwrap_or_default();
    let most = counts.iter().max().copied().unwrap_or_default();
    assert!(fewest >= 5 && most <= 12, "{counts:?}");
    net.run(SOON);
    net.assert_same_world();
}

#[test]
fn a_drained_server_redirects_its_players_and_accepts_no_new_ones() {
    let (mut net, _, players) = with_a_player_at_each_follower();
    let ann = players[0];
    let cup = net.spawn(ann, 1);
    let home = net.client(ann).home().unwrap();
    net.run(SOON);
    assert!(net.request(home, r#"{"do":"drain"}"#)["ok"].is_object());
    let seq = net.propose(ann, set(cup, CONFIRMED, Value::Int(7)));
    net.run(SOON);
    assert_ne!(net.client(ann).home(), Some(home));
    assert!(net.received(ann).confirmed.contains_key(&seq));
    assert_eq!(net.core(home).stats().served, 0);
    let eve = net.begin_at("Eve", home);
    net.run(SOON);
    assert_ne!(net.client(eve).home(), Some(home));
    net.assert_same_world();
}

#[test]
fn a_player_whose_redirect_is_stuck_behind_other_frames_resumes_within_its_grace_period() {
    let (mut net, _, players) = with_a_player_at_each_follower();
    let ann = players[0];
    let home = net.client(ann).home().unwrap();
    net.client_mut(ann).stall_frames();
    assert!(net.request(home, r#"{"do":"drain"}"#)["ok"].is_object());
    net.run_until(Micros::from_secs(2), |net| {
        net.client(ann).home().is_some_and(|now| now != home)
    });
    assert!(net.client(ann).welcome().resumed);
}

#[test]
fn a_leader_whose_disk_is_full_redirects_its_players_although_it_knows_the_next_leader() {
    let (mut net, leader, _) = with_a_player_at_each_follower();
    let eve = net.begin_at("Eve", leader);
    net.run(SOON);
    let cup = net.spawn(eve, 1);
    net.run(SOON);
    assert_eq!(net.client(eve).home(), Some(leader));
    net.machine_mut(leader).disk.fill();
    for number in 0..3 {
        let seq = net.propose(eve, set(cup, CONFIRMED, Value::Int(number)));
        net.run(Micros::from_secs(1));
        assert!(net.received(eve).confirmed.contains_key(&seq), "{number}");
    }
    assert_ne!(net.client(eve).home(), Some(leader));
}

#[test]
fn a_redirect_to_an_unreachable_server_does_not_prevent_joining() {
    let mut net = Net::new(3);
    net.wait_for_leader();
    net.run(SOON);
    net.machine_mut(server(2)).is_reachable = false;
    for number in 0..20 {
        let player = net.begin_at(&format!("player {number}"), server(1));
        net.run(Micros::from_millis(630));
        assert!(net.client(player).home().is_some(), "{number}");
    }
}

#[test]
fn a_player_who_crashes_during_an_election_is_removed_after_the_grace_period() {
    let (mut net, leader, players) = with_a_player_at_each_follower();
    let home = net.client(players[0]).home().unwrap();
    net.network().block((leader, home));
    net.run(Micros::from_millis(40));
    net.disconnect(players[0]);
    net.run(Micros::from_millis(5));
    net.heal();
    net.run(net.config.resume_grace + Micros::from_secs(1));
    assert_eq!(net.core(leader).world().players().len(), 3);
}

#[test]
fn a_leader_change_does_not_restart_the_grace_period() {
    let (mut net, leader, players) = with_a_player_at_each_follower();
    // A player who has moved to another server stays in the session.
    let (home, other) = (net.client(players[1]).home(), net.client(players[2]).home());
    net.move_to(players[1], other.unwrap());
    net.run(Micros::from_secs(1));
    assert_ne!(net.client(players[1]).home(), home);
    net.disconnect(players[0]);
    net.run(net.config.resume_grace - Micros::from_secs(3));
    net.kill(leader);
    let leader = net.wait_for_leader();
    assert_eq!(net.core(leader).world().players().len(), 4);
    net.run(Micros::from_secs(4));
    assert_eq!(net.core(leader).world().players().len(), 3);
    net.run(net.config.resume_grace);
    assert_eq!(net.core(leader).world().players().len(), 3);
}

#[test]
fn players_resume_elsewhere_when_their_server_and_the_leader_are_removed() {
    let (mut net, leader, players) = with_a_player_at_each_follower();
    let ann = players[0];
    let cup = net.spawn(ann, 1);
    net.run(SOON);
    let home = net.client(ann).home().unwrap();
    let remove = format!(r#"{{"do":"remove","servers":[{},{}]}}"#, leader.0, home.0);
    assert!(net.request(leader, &remove)["ok"].is_object());
    net.run(Micros::from_secs(1));
    let seq = net.propose(ann, set(cup, CONFIRMED, Value::Int(7)));
    net.run(SOON);
    assert!(net.received(ann).confirmed.contains_key(&seq));
    assert_ne!(net.client(ann).home(), Some(home));
}

#[test]
fn a_newcomer_spawns_before_a_leader_with_a_slow_disk_has_applied_the_join() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    net.run(Micros::from_millis(100));
    net.machine_mut(leader).disk_delay = Micros::from_millis(50);
    let follower = net.alive().into_iter().find(|id| *id != leader).unwrap();
    let ann = net.join_at("Ann", follower);
    net.spawn(ann, 1);
    net.run(Micros::from_millis(300));
    assert_eq!(net.received(ann).rejected.first_key_value(), None);
    assert_eq!(net.received(ann).confirmed.len(), 1);
    net.assert_same_world();
}
