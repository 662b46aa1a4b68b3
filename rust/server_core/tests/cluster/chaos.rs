//! Random faults from a seed: every proposal is decided once, and all servers converge.

use std::collections::BTreeSet;

use synced_protocol::{link::CloseCode, time::Micros, value::Value};
use synced_testbed::{Purpose, Random};

use crate::{
    failover::assert_same_world,
    messages::{CONFIRMED, set},
    net::{Net, server},
    player::Player,
    server::Skew,
};

const SEEDS: u64 = 6;
const STEPS: u64 = 400;
const PLAYERS_MAX: usize = 12;
/// How long a message between two servers takes if they are far apart.
const FAR: Micros = Micros::from_millis(6);

/// With `is_spread`, each player joins at a different server, and odd seeds put the servers far apart.
fn play(seed: u64, is_spread: bool) {
    let mut random = Random::new(seed, Purpose::Faults);
    let skew = |id: u16| Skew {
        wall_us: i64::from(id) * 20_000,
        drift_ppm: i64::from(id) * 20,
    };
    let mut net = Net::stopped(5, skew);
    net.cluster.consensus.log_bytes_kept_max = 3_000;
    net.start_all();
    net.wait_for_leader();
    if is_spread && seed % 2 == 1 {
        net.network.conditions.delay = FAR;
    }
    let players = ["Ann", "Bob", "Cleo"].map(|name| Player::join(&mut net, name));
    let cups = players.map(|player| Player::spawn(&mut net, player, 1));
    for (player, id) in players.iter().zip(1..).filter(|_| is_spread) {
        net.players[*player].wants = Some(server(id));
    }
    let mut down = Vec::new();
    for step in 0..STEPS {
        let who = random.below(3) as usize;
        let paint = set(
            cups[random.below(3) as usize],
            CONFIRMED,
            Value::Int(step as i64),
        );
        Player::propose(&mut net, players[who], paint);
        match random.below(60) {
            0 if down.len() < 2 => {
                let alive = net.alive();
                let unlucky = net.leader().unwrap_or(alive[0]);
                net.kill(unlucky);
                down.push(unlucky);
            }
            1 if down.len() < 2 => {
                let alive = net.alive();
                let unlucky = alive[random.below(alive.len() as u64) as usize];
                net.kill(unlucky);
                down.push(unlucky);
            }
            2..=4 => down.pop().into_iter().for_each(|id| net.start(id)),
            5 => net.partition(&[server(1 + random.below(5) as u16)]),
            6 => {
                let apart = 1 + random.below(4) as u16;
                net.partition(&[server(apart), server(apart + 1)]);
            }
            7..=9 => net.heal(),
            10 => Player::disconnect(&mut net, players[who]),
            11..=13 => players
                .iter()
                .for_each(|it| Player::reconnect(&mut net, *it)),
            14..=16 if net.players.len() < PLAYERS_MAX => {
                let name = format!("Late {}", net.players.len());
                Player::begin(&mut net, &name);
            }
            _ => {}
        }
        net.run(Micros(500 + random.below(20_000)));
    }
    for player in players {
        net.players[player].wants = None;
        Player::reconnect(&mut net, player);
    }
    net.heal();
    net.start_all();
    net.run(Micros::from_secs(3));
    for player in &net.players {
        let decided = player.confirmed.len() + player.rejected.len();
        let untold = player.last_seq.0 as usize - decided;
        let snapshots = player
            .welcomes
            .iter()
            .filter(|(_, welcome)| !welcome.resumed);
        assert!(
            untold == 0 || snapshots.count() > 1,
            "{}: {untold}",
            player.name
        );
        let is_fair = |(_, code): &(_, CloseCode)| *code == CloseCode::Superseded;
        assert!(player.closed.iter().all(is_fair), "{:?}", player.closed);
        let stays = player
            .welcomes
            .iter()
            .map(|(_, welcome)| welcome.incarnation);
        assert_eq!(
            stays.collect::<BTreeSet<_>>().len(),
            1,
            "it stayed who it was"
        );
    }
    assert_same_world(&net);
    let home = net
        .leader()
        .and_then(|leader| net.servers[&leader].core.as_ref());
    let there = home.map(|core| core.world().players().len());
    assert_eq!(there, Some(net.players.len()), "everybody joined once");
}

#[test]
fn under_random_faults_nothing_is_lost_or_doubled_and_all_converge() {
    for seed in 0..SEEDS {
        eprintln!("seed {seed}");
        play(seed, false);
    }
}

#[test]
fn random_faults_lose_nothing_when_players_are_spread_over_the_servers() {
    for seed in 0..SEEDS {
        eprintln!("seed {seed}");
        play(seed, true);
    }
}
