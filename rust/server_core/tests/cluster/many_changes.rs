//! Many changes at once, through one log and through five: what they cost each server, and what becomes of a million.

use std::time::Duration;

use serde_json::json;
use synced_protocol::{
    id::NodeId,
    mutation::{Access, Mutation, Policy, Spawn, Transaction},
    time::Micros,
    value::Value,
};
use synced_server_core::{Limits, RateLimit, cluster::OwnLog};

use crate::{
    failover::assert_same_world,
    messages::{self, CONFIRMED, set},
    net::{DELAY, Net, server},
    player::Player,
    shards::{choose_shard, writes_shard},
};

const SERVERS: u16 = 5;
const PLAYERS: usize = 15;
/// The time between two changes of a player.
const INTERVAL: Micros = Micros::from_millis(2);
/// The same where there are nearly as many changes as the leader of a single log can order.
const FULL_LOAD_INTERVAL: Micros = Micros(75);
/// How long a message between two servers takes where each writes a log.
const FAR: Micros = Micros::from_millis(5);

/// Five servers with as many players each. Everybody may write what any of them has, as often as they can.
fn with_players() -> (Net, Vec<usize>) {
    let mut net = Net::stopped(SERVERS, |_| Default::default());
    let unlimited = RateLimit::new(u32::MAX, u32::MAX);
    net.config.limits = Limits {
        proposals: unlimited,
        bytes: unlimited,
        ..Limits::DEFAULT
    };
    net.are_players_local = true;
    net.cluster.split_above = u32::MAX;
    net.start_all();
    net.wait_for_leader();
    net.run(Micros::from_millis(100));
    let join = |number: usize| {
        let at = server(1 + (number % usize::from(SERVERS)) as u16);
        let player = Player::join_at(&mut net, &format!("player {number}"), at);
        let spawn = messages::instance(net.players[player].id, 1);
        let policy = Policy {
            write: Access::Anyone,
            ..spawn.policy
        };
        let name = format!("Cup{number}");
        Player::propose(
            &mut net,
            player,
            Mutation::Spawn(Spawn {
                name,
                policy,
                ..spawn
            }),
        );
        net.run(Micros::from_millis(10));
        player
    };
    let players = (0..PLAYERS).map(join).collect();
    (net, players)
}

/// Gives the cup of each player to a shard: that of the server so many places after the player's own.
fn spread_cups(net: &mut Net, offset: usize) {
    net.cluster.own_log = OwnLog::Automatic;
    for id in net.alive() {
        choose_shard(net, id, "automatic");
    }
    net.run(Micros::from_millis(100));
    let leader = net.wait_for_leader();
    for number in 0..PLAYERS {
        let to = 1 + (number + offset) % usize::from(SERVERS);
        let request = json!({"do": "move", "path": format!("Cup{number}"), "to": to});
        let answer = net.request(leader, &request.to_string());
        assert!(answer.get("ok").is_some(), "{answer}");
    }
    net.run(Micros::from_secs(1));
    assert_eq!(
        net.alive()
            .iter()
            .filter(|it| writes_shard(net, **it))
            .count(),
        4
    );
}

/// Each player changes three cups at once, again and again, one after the other.
fn play(net: &mut Net, players: &[usize], interval: Micros, rounds: usize) {
    let cups: Vec<NodeId> = players.iter().map(|player| net.own(*player, 1)).collect();
    for round in 0..rounds {
        for (number, player) in players.iter().enumerate() {
            let cup = |step| cups[(number + step * (1 + round % 4)) % cups.len()];
            let steps = (0..3).map(|step| set(cup(step), CONFIRMED, Value::Int(round as i64)));
            let change = Transaction {
                guards: Vec::new(),
                steps: steps.collect(),
            };
            Player::propose(net, *player, change);
            net.run(Micros(interval.0 / players.len() as u64));
        }
    }
}

/// How long each server of two clusters works for a change, the busiest first. They take turns, so that a noisy machine slows both alike.
fn costs(mut clusters: [(Net, Vec<usize>); 2]) -> [Vec<Duration>; 2] {
    const TURNS: usize = 20;
    const ROUNDS: usize = 100;
    for (net, players) in &mut clusters {
        play(net, players, FULL_LOAD_INTERVAL, 4 * ROUNDS);
        net.servers
            .values_mut()
            .for_each(|server| server.busy = Duration::ZERO);
    }
    for _ in 0..TURNS {
        for (net, players) in &mut clusters {
            play(net, players, FULL_LOAD_INTERVAL, ROUNDS);
        }
    }
    clusters.map(|(mut net, _)| {
        let changes = (TURNS * ROUNDS * PLAYERS) as u32;
        let mut costs: Vec<_> = net.servers.values().map(|it| it.busy / changes).collect();
        costs.sort_unstable_by(|one, other| other.cmp(one));
        net.run(Micros::from_secs(1));
        for player in &net.players {
            assert_eq!(player.confirmed.len() as u64, player.last_seq.0);
        }
        costs
    })
}

/// Which part of the possible gain five logs reach, where a message between servers takes so long. `offset` is that of [`spread_cups`].
fn part_of_possible(delay: Micros, offset: usize) -> f64 {
    println!("{} us between servers, offset {offset}", delay.0);
    let mut clusters = [with_players(), with_players()];
    for (net, _) in &mut clusters {
        net.network.conditions.delay = delay;
        net.run(Micros::from_secs(2));
    }
    spread_cups(&mut clusters[1].0, offset);
    let [one_log, five_logs] = costs(clusters);
    let (leads, follows) = (one_log[0], one_log[1..].iter().sum::<Duration>() / 4);
    let possible = 5.0 * leads.as_secs_f64() / (leads + 4 * follows).as_secs_f64();
    let reached = leads.as_secs_f64() / five_logs[0].as_secs_f64();
    println!(
        "a change costs its leader {leads:?}, a follower {follows:?}; with five logs {five_logs:?}"
    );
    println!("{reached:.2} times as many changes, of {possible:.2} that are possible");
    reached / possible
}

#[test]
#[ignore = "measures, so it wants an idle machine and --profile dist"]
fn five_logs_let_five_servers_do_nearly_as_much_as_they_could() {
    let cases = [(FAR, 0), (FAR, 1), (DELAY, 0), (DELAY, 1)];
    let parts = cases.map(|(delay, offset)| part_of_possible(delay, offset));
    println!("{parts:.2?}");
    // With an offset every change is forwarded, which costs more than the bound allows for.
    assert!(parts[0] >= 0.8 && parts[2] >= 0.8);
}

#[test]
#[ignore = "takes minutes"]
fn of_a_million_transactions_none_is_lost_while_leaders_die() {
    const TRANSACTIONS: usize = 1_000_000;
    let (mut net, players) = with_players();
    spread_cups(&mut net, 1);
    // A minute at a time.
    let rounds = 60_000_000 / INTERVAL.0 as usize;
    let mut made = 0;
    while made < TRANSACTIONS {
        play(&mut net, &players, INTERVAL, rounds);
        made += rounds * players.len();
        let leader = net.leader().unwrap();
        net.kill(leader);
        play(&mut net, &players, INTERVAL, 100);
        net.start(leader);
        net.run(Micros::from_secs(2));
        println!("{made} made");
        for player in &players {
            net.players[*player].commits.clear();
        }
        for server in net.servers.values_mut() {
            server.sent.clear();
        }
    }
    net.run(Micros::from_secs(2));
    let count = |net: &Net, of: fn(&Player) -> usize| -> usize {
        players.iter().map(|player| of(&net.players[*player])).sum()
    };
    let all = count(&net, |player| player.last_seq.0 as usize);
    let confirmed = count(&net, |player| player.confirmed.len());
    let rejected = count(&net, |player| player.rejected.len());
    println!("of {all} transactions {confirmed} were confirmed, {rejected} rejected");
    assert_eq!(confirmed + rejected, all);
    assert!(rejected * 100_000 <= all, "{rejected}");
    assert_same_world(&net);
}
