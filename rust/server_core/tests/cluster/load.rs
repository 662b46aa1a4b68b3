//! Measures the traffic that players cause on each server.

use synced_protocol::{id::ServerId, time::Micros, value::Value};

use crate::{
    messages::{CONFIRMED, LIVE, live, set},
    net::{Net, Skew, server},
};

/// The interval at which each player moves its node.
const FRAME: Micros = Micros(16_667);
const FRAMES: u32 = 12;
/// Each player also writes a confirmed property once per this many frames.
const CHANGE_FRAMES: u32 = 6;

/// Messages and bytes that a server sends to players and to other servers.
#[derive(Debug, Default, Clone, Copy)]
struct Sent {
    messages: u64,
    bytes: u64,
}

impl Sent {
    fn by(net: &Net, id: ServerId) -> Self {
        let server = net.server(id);
        let to_players = server.core.stats().sent;
        let to_servers = server.sent.iter().map(|(_, bytes)| bytes.len() as u64);
        Self {
            messages: to_players.frames + to_players.datagrams + server.sent.len() as u64,
            bytes: to_players.frame_bytes + to_players.datagram_bytes + to_servers.sum::<u64>(),
        }
    }
}

/// Spreads players evenly over the servers and lets each move a node. Returns the traffic of the
/// busiest server.
fn play(servers: u16, players: usize) -> Sent {
    let mut net = Net::stopped(servers, |_| Skew::default());
    net.config.players_max = players as u32;
    net.start_all();
    net.wait_for_leader();
    net.run(Micros::from_millis(100));
    let join = |number: usize| {
        let at = server(1 + (number % usize::from(servers)) as u16);
        let player = net.join_at(&format!("player {number}"), at);
        net.spawn(player, 1);
        // Give the servers time to exchange their player counts.
        net.run(Micros::from_millis(10));
        player
    };
    let players: Vec<_> = (0..players).map(join).collect();
    net.run(Micros::from_millis(100));
    let cups: Vec<_> = players.iter().map(|player| net.own(*player, 1)).collect();
    let sent =
        |net: &Net| -> Vec<_> { (1..=servers).map(|id| Sent::by(net, server(id))).collect() };
    let before = sent(&net);
    for frame in 1..=FRAMES {
        for (player, cup) in players.iter().zip(&cups) {
            let now = net.session_time(net.client(*player).home().unwrap());
            let value = Value::Int(frame.into());
            net.send_datagram(*player, live(frame, now, &[(*cup, LIVE, value.clone())]));
            if frame % CHANGE_FRAMES == 0 {
                net.propose(*player, set(*cup, CONFIRMED, value));
            }
            net.run(Micros(FRAME.0 / players.len() as u64));
        }
    }
    net.run(Micros::from_millis(50));
    let spent = sent(&net)
        .into_iter()
        .zip(before)
        .map(|(after, before)| Sent {
            messages: after.messages - before.messages,
            bytes: after.bytes - before.bytes,
        });
    let spent: Vec<_> = spent.collect();
    println!("{} players on {servers} servers: {spent:?}", players.len());
    spent.into_iter().max_by_key(|sent| sent.messages).unwrap()
}

#[test]
fn five_servers_with_200_players_each_send_less_than_one_server_with_100() {
    let alone = play(1, 100);
    let shared = play(5, 200);
    assert!(
        shared.messages <= alone.messages && shared.bytes <= alone.bytes,
        "{shared:?}, {alone:?}"
    );
}
