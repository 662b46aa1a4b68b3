//! Random faults from a seed: every proposal is decided once, and all servers converge.

use std::collections::BTreeSet;

use synced_protocol::{link::CloseCode, time::Micros, value::Value};
use synced_testbed::{Purpose, Random};

use crate::{
    messages::{CONFIRMED, set},
    net::{Net, Skew, server},
};

const SEEDS: u64 = 6;
const STEPS: u64 = 400;
const PLAYERS_MAX: usize = 12;
/// The one-way delay between servers that are far apart.
const FAR: Micros = Micros::from_millis(6);

/// Runs one seed. With `is_spread`, each player joins at a different server, and odd seeds put the
/// servers far apart.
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
        net.network().conditions_mut().delay = FAR;
    }
    let join = |(name, id)| {
        if is_spread {
            net.join_at(name, server(id))
        } else {
            net.join(name)
        }
    };
    let players = [("Ann", 1), ("Bob", 2), ("Cleo", 3)].map(join);
    let cups = players.map(|player| net.spawn(player, 1));

    let mut down = Vec::new();
    for step in 0..STEPS {
        let who = random.below(3) as usize;
        let paint = set(
            cups[random.below(3) as usize],
            CONFIRMED,
            Value::Int(step as i64),
        );
        net.propose(players[who], paint);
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
            10 => net.disconnect(players[who]),
            11..=13 => players.iter().for_each(|player| net.reconnect(*player)),
            14..=16 if net.clients().len() < PLAYERS_MAX => {
                let name = format!("Late {}", net.clients().len());
                net.begin(&name);
            }
            _ => {}
        }
        net.run(Micros(500 + random.below(20_000)));
    }
    for player in players {
        net.reconnect(player);
    }
    net.heal();
    net.start_all();
    net.run(Micros::from_secs(3));
    for player in net.clients() {
        let snapshots = player
            .received
            .welcomes
            .iter()
            .filter(|welcome| !welcome.resumed);
        assert!(
            player.received.unknown == 0 || snapshots.count() > 1,
            "{}",
            player.name
        );
        let is_fair = |code: &CloseCode| *code == CloseCode::Superseded;
        assert!(
            player.received.closed.iter().all(is_fair),
            "{:?}",
            player.received.closed
        );
        let stays = player
            .received
            .welcomes
            .iter()
            .map(|welcome| welcome.incarnation);
        assert_eq!(
            stays.collect::<BTreeSet<_>>().len(),
            1,
            "the player kept its identity"
        );
    }
    net.assert_same_world();
    let world = net.core(net.leader().unwrap()).world();
    assert_eq!(
        world.players().len(),
        net.clients().len(),
        "each player joined once"
    );
}

#[test]
fn all_servers_converge_without_loss_or_duplicates_under_random_faults() {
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
