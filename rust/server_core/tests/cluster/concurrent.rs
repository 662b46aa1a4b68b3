//! Players on all servers write at the same time, while servers and links fail.

use synced_protocol::{
    id::ServerId,
    mutation::{Access, Guard, Mutation, Rejection},
    time::Micros,
    value::Value,
};
use synced_server_core::{Limits, RateLimit};
use synced_testbed::builders::add;

use crate::{
    messages::{CONFIRMED, instance, set, steps},
    net::{Net, server},
};

const SOON: Micros = Micros::from_millis(100);
const SECOND: Micros = Micros::from_secs(1);
const BACKUP: &str = r#"{"do": "backup", "from": 0}"#;

/// Starts a cluster with one player per server. Each player owns a cup that all may write.
fn with_players(servers: u16) -> (Net, ServerId, Vec<usize>) {
    let mut net = Net::stopped(servers, |_| Default::default());
    let unlimited = RateLimit::new(u32::MAX, u32::MAX);
    net.config.limits = Limits {
        proposals: unlimited,
        bytes: unlimited,
        ..Limits::DEFAULT
    };
    net.are_players_local = true;
    net.start_all();
    let leader = net.wait_for_leader();
    net.run(SOON);
    let join = |id| {
        let player = net.join_at(&format!("player {id}"), server(id));

        let mut cup = instance(net.client(player).id(), 1);
        cup.policy.write = Access::Anyone;
        net.propose(player, Mutation::Spawn(cup));
        player
    };
    let players = (1..=servers).map(join).collect();
    net.run(SOON);
    (net, leader, players)
}

fn player_at(id: ServerId) -> usize {
    usize::from(id.0) - 1
}

/// Each player writes three cups in one transaction every 4 ms. Returns the longest time that
/// each player waited for a confirmation.
fn play(net: &mut Net, players: &[usize], time: Micros) -> Vec<Micros> {
    const INTERVAL: u64 = 4_000;
    let mut longest = vec![Micros::ZERO; players.len()];
    for round in 0..(time.0 / INTERVAL) as usize {
        for (player, longest) in players.iter().zip(&mut longest) {
            let cup = |step| net.own((player + round + step) % net.clients().len(), 1);
            let writes = (0..3).map(|step| set(cup(step), CONFIRMED, Value::Int(round as i64)));
            let transaction = steps(writes);
            net.propose(*player, transaction);
            net.run(Micros(INTERVAL / players.len() as u64));
            *longest = Micros(net.client(*player).pending() as u64 * INTERVAL).max(*longest);
        }
    }
    longest
}

/// Asserts that all proposals were confirmed, in the order in which each player made them.
fn assert_all_confirmed(net: &mut Net) {
    net.run(SECOND);
    for player in net.clients() {
        assert_eq!(
            player.received.rejected.first_key_value(),
            None,
            "{}",
            player.name
        );
        assert_eq!(
            player.received.confirmed.len() as u64,
            player.last_seq.0,
            "{}",
            player.name
        );
        assert!(player.received.confirmed.values().is_sorted());
    }
    net.assert_same_world();
}

fn restart_all(net: &mut Net) {
    net.alive().into_iter().for_each(|id| net.kill(id));
    net.run(SECOND);
    net.start_all();
    net.run(SECOND + SECOND);
}

#[test]
fn exactly_one_of_two_transactions_with_the_same_guard_is_applied_in_full() {
    let (mut net, _, _) = with_players(5);
    let cups = [0, 1, 2].map(|player| net.own(player, 1));
    let version = |net: &Net, cup: usize| {
        let cup = net.client(0).world().node(cups[cup]);
        cup.unwrap().property(CONFIRMED).unwrap().version()
    };
    for round in 0..10 {
        let guard = Guard::VersionIs {
            node: cups[2],
            property: CONFIRMED,
            version: version(&net, 2),
        };
        let rivals = [0, 1].map(|cup| {
            let writes = [cups[cup], cups[2]].map(|cup| set(cup, CONFIRMED, Value::Int(1)));
            let (player, mut transaction) = ((round + cup) % 5, steps(writes));
            transaction.guards.push(guard);
            (player, net.propose(player, transaction))
        });
        net.run(Micros::from_millis(30));
        let reasons = rivals.map(|(player, seq)| net.received(player).rejected.get(&seq).copied());
        let winner = usize::from(reasons[0].is_some());
        assert_eq!(reasons[1 - winner], Some(Rejection::GuardFailed(0)));
        assert_eq!(version(&net, winner), version(&net, 2));
        assert!(version(&net, 1 - winner) < version(&net, 2));
    }
    net.assert_same_world();
}

#[test]
fn a_write_just_before_leaving_is_committed() {
    let (mut net, leader, players) = with_players(3);
    for player in players {
        let cup = net.own(player, 1);
        net.propose(player, set(cup, CONFIRMED, Value::Int(7)));
        net.leave(player);
        net.run(SOON);
        let cup = net.core(leader).world().node(cup).unwrap();
        assert_eq!(cup.property(CONFIRMED).unwrap().value(), &Value::Int(7));
    }
}

#[test]
fn a_crashed_follower_delays_only_its_own_players() {
    let (mut net, leader, players) = with_players(5);
    let lost = net.alive().into_iter().find(|id| *id != leader).unwrap();
    net.kill(lost);
    let mut waits = play(&mut net, &players, SECOND);
    waits.remove(player_at(lost));
    assert!(
        waits.iter().all(|wait| *wait < Micros::from_millis(50)),
        "{waits:?}"
    );
    net.start(lost);
    assert_all_confirmed(&mut net);
}

#[test]
fn a_full_outage_loses_nothing() {
    let (mut net, _, players) = with_players(3);
    play(&mut net, &players, SOON);
    restart_all(&mut net);
    play(&mut net, &players, SOON);
    assert_all_confirmed(&mut net);
}

#[test]
fn a_server_that_was_down_before_a_full_outage_catches_up_without_new_writes() {
    let (mut net, leader, players) = with_players(5);
    let follower = net.alive().into_iter().find(|id| *id != leader).unwrap();
    net.kill(follower);
    play(&mut net, &players, SOON);
    for player in players {
        net.disconnect(player);
    }
    restart_all(&mut net);
    net.assert_same_world();
}

#[test]
fn removed_servers_are_not_needed_once_the_change_is_complete() {
    let (mut net, leader, players) = with_players(7);
    net.request(leader, r#"{"do":"remove","servers":[4,5,6,7]}"#);
    net.run_until(Micros::from_secs(3), |net| {
        let stats = net.leader().map(|leader| net.stats(leader));
        stats.is_some_and(|stats| stats.voters == [1, 2, 3] && !stats.changing)
    });
    (4..=7).for_each(|id| net.kill(server(id)));
    play(&mut net, &players[..3], SOON);
    assert_all_confirmed(&mut net);
}

#[test]
fn a_server_that_lost_its_disk_becomes_a_voter_again_while_players_write() {
    let (mut net, leader, players) = with_players(3);
    assert_ne!(leader, server(3));
    net.kill(server(3));
    net.run(SOON);
    net.wipe_disk(server(3), 3);
    net.start(server(3));
    play(&mut net, &players, SOON);
    assert_all_confirmed(&mut net);
    assert!(!net.stats(leader).changing);
}

#[test]
fn writes_and_backups_succeed_if_round_trips_exceed_the_lease() {
    let (mut net, leader, players) = with_players(5);
    for delay in 1..=40 {
        net.network().conditions_mut().delay = Micros::from_millis(delay);
        net.run(Micros::from_millis(50));
    }
    assert_eq!(net.leader(), None, "no server holds a lease");
    play(&mut net, &players, SOON);
    assert_all_confirmed(&mut net);
    let answer = net.request(leader, BACKUP);
    assert!(answer["ok"].is_object(), "{answer}");
}

#[test]
fn a_leader_with_a_lease_but_without_a_quorum_gives_no_backup() {
    let (mut net, leader, _) = with_players(5);
    let all = net.alive();
    net.network().isolate(leader, all);
    assert_eq!(net.leader(), Some(leader));
    let refused = net.request(leader, BACKUP);
    assert!(refused["error"].is_string(), "{refused}");
}

/// Cuts links between five servers: each bit of `cut` selects one of the ten links. Skips cuts that
/// would separate the leader from the majority.
fn play_without_links(cut: u32) {
    let links = (1..=5).flat_map(|one| (one + 1..=5).map(move |other| [one, other].map(server)));
    let links = links.enumerate().filter(|(bit, _)| cut >> bit & 1 == 1);
    let links: Vec<_> = links.map(|(_, link)| link).collect();
    let (mut net, leader, players) = with_players(5);
    if links.iter().filter(|link| link.contains(&leader)).count() > 2 {
        return;
    }
    for [one, other] in &links {
        net.network().isolate(*one, [*other]);
    }
    let waits = play(&mut net, &players, Micros::from_millis(1_200));
    assert!(
        waits.iter().all(|wait| *wait < SECOND),
        "{waits:?} without {links:?}"
    );
    net.heal();
    assert_all_confirmed(&mut net);
}

#[test]
fn writes_continue_while_some_links_between_servers_are_down() {
    [16, 185, 387].into_iter().for_each(play_without_links);
}

#[test]
#[ignore = "takes minutes"]
fn writes_continue_as_long_as_the_leader_reaches_a_majority() {
    (0..1 << 10).for_each(play_without_links);
}

#[test]
#[ignore = "takes minutes"]
fn none_of_a_million_transactions_is_lost_while_leaders_crash() {
    let (mut net, _, players) = with_players(5);
    while net.client(0).last_seq.0 < 200_000 {
        play(&mut net, &players, Micros::from_secs(60));
        let leader = net.leader().unwrap();
        net.kill(leader);
        play(&mut net, &players, Micros::from_millis(200));
        net.start(leader);
        for id in net.alive() {
            net.act(id, |server, _| server.sent.clear());
        }
    }
    assert_all_confirmed(&mut net);
}

#[test]
fn each_addition_counts_once_while_the_leader_fails() {
    let (mut net, leader, mut players) = with_players(5);
    players.remove(player_at(leader));
    let cup = net.own(players[0], 1);
    net.propose(players[0], set(cup, CONFIRMED, Value::Int(0)));
    net.run(SOON);
    let count = |net: &mut Net| {
        net.run(Micros::from_secs(3));
        let world = net.core(net.leader().unwrap()).world();
        let property = world.node(cup).unwrap().property(CONFIRMED);
        property.unwrap().value().clone()
    };
    for round in 0..50 {
        for player in &players {
            net.propose(
                *player,
                steps([3, -2].map(|amount| add(cup, CONFIRMED, amount))),
            );
        }
        net.run(Micros(300));
        if round == 25 {
            net.stop(leader);
        }
    }
    assert_eq!(count(&mut net), Value::Int(200));
    for player in &players {
        net.propose(*player, add(cup, CONFIRMED, -70));
    }
    assert_eq!(count(&mut net), Value::Int(60), "only two can pay");
}
