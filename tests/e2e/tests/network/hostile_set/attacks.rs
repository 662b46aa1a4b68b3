//! Attacks that have harmed a server in the past, or could do so.

use std::{net::UdpSocket, time::Duration};

use synced_harness::{Failure, Outcome};
use synced_protocol::{
    control,
    id::{NodeId, PlayerId, PropertyId, mix},
    limits::MAX_TRANSACTION_STEPS,
    message::{ClientMessage, Resume},
    mutation::{Lane, Mutation, Origin, PropertySpec, Spawn},
    time::Micros,
    value::Value,
};
use synced_testbed::builders::{below, property, values_datagram};
use tokio::time::{Instant, sleep};

use super::stranger::{Attack, FORGED_LINE, Stranger, Talker, spawn};
use crate::raw::{close_code_if_received, hello};

/// More connections than the server accepts.
const CONNECTIONS: usize = 1_100;
/// The number of player slots that one address gets.
const STREAMERS: usize = 16;
/// More datagrams than a player may send in a second.
const DATAGRAMS_PER_SECOND: u32 = 1_200;
const LIVE_BYTES: usize = 500;
const LARGE_BYTES: usize = 15_000;
const TREE: u32 = 5_000;

pub(crate) const ATTACKS: [Attack; 13] = [
    ("junk at the port", |it| Box::pin(throw_junk(it))),
    ("changed bytes in messages", |it| Box::pin(change_bytes(it))),
    ("joining and leaving", |it| Box::pin(join_and_leave(it))),
    ("refusals", |it| Box::pin(be_refused(it))),
    ("hellos", |it| Box::pin(repeat_hello(it))),
    ("a tree that moves", |it| Box::pin(move_tree(it))),
    ("spawning and despawning", |it| Box::pin(use_up_ids(it))),
    ("nodes of scenes", |it| Box::pin(take_scene(it))),
    ("a full world", |it| Box::pin(fill_world(it))),
    ("streams", |it| Box::pin(stream(it, 0))),
    ("streams with future timestamps", |it| {
        Box::pin(stream(it, 400_000))
    }),
    ("players who do not read", |it| Box::pin(never_read(it))),
    ("connections that watch", |it| Box::pin(watch(it))),
];

/// Sends random datagrams, half of them with the header of a QUIC Initial packet.
async fn throw_junk(stranger: &Stranger) -> Outcome {
    let socket = UdpSocket::bind((stranger.address, 0)).map_err(Failure::of("a socket"))?;
    for seed in 0.. {
        let mut bytes: Vec<u8> = (0..1_200)
            .map(|index| mix(seed << 32 | index) as u8)
            .collect();
        if seed % 2 == 0 {
            bytes[..6].copy_from_slice(&[0xc3, 0, 0, 0, 1, 8]);
        }
        // Sending fails if the socket buffer is full.
        let _ = socket.send_to(&bytes, stranger.server);
        if seed % 64 == 0 {
            sleep(Duration::from_millis(1)).await;
        }
    }
    Ok(())
}

async fn change_bytes(stranger: &Stranger) -> Outcome {
    // A disconnected client keeps its player slot for a while.
    for seed in 0_u64..20 {
        let mut talker = stranger.join(&format!("{seed} changes bytes")).await?;
        let node = NodeId::spawned(talker.player(), 1);
        let step = Mutation::Spawn(spawn(node, talker.player(), vec![large("a")]));
        let whole = control::encode(&ClientMessage::Propose {
            seq: synced_protocol::id::ClientSeq(1),
            transaction: step.into(),
        });
        let whole = whole.map_err(Failure::new)?;
        for number in 0..50 {
            let random = mix(seed << 32 | number);
            let mut frame = whole.to_vec();
            frame[random as usize % 60] ^= (random >> 32) as u8;
            if talker.sender.frame(&frame).await.is_err() {
                break;
            }
        }
    }
    Ok(())
}

/// Uses player names that try to forge log lines.
async fn join_and_leave(stranger: &Stranger) -> Outcome {
    for number in 0.. {
        let name = format!("{number}\n{FORGED_LINE}\u{1b}[2J");
        let mut talker = stranger.join(&name).await?;
        talker.leave().await?;
    }
    Ok(())
}

async fn be_refused(stranger: &Stranger) -> Outcome {
    let name = format!("\n{FORGED_LINE}\u{1b}[2J");
    loop {
        let mut raw = stranger.connect().await?;
        let ClientMessage::Hello(mut hello) = hello("refused", None) else {
            return Ok(());
        };
        hello.game.name.clone_from(&name);
        let frame = control::encode_first(&ClientMessage::Hello(hello)).map_err(Failure::new)?;
        raw.frame(&frame).await?;
        close_code_if_received(&raw.connection).await?;
    }
}

/// Repeats a `Hello` that requests every commit since the attacker joined.
async fn repeat_hello(stranger: &Stranger) -> Outcome {
    let talker = stranger.join("returns").await?;
    sleep(Duration::from_millis(300)).await;
    let resume = Resume {
        token: talker.welcome.token,
        cursor: talker.welcome.log_index,
    };
    drop(talker);
    let mut raw = stranger.connect().await?;
    let first =
        control::encode_first(&ClientMessage::Watch { room: None }).map_err(Failure::new)?;
    raw.frame(&first).await?;
    let again = control::encode(&hello("returns", Some(resume))).map_err(Failure::new)?;
    loop {
        raw.frame(&again).await?;
    }
}

/// Sends a small transaction that reparents a large tree many times and then fails.
async fn move_tree(stranger: &Stranger) -> Outcome {
    let mut talker = stranger.join("moves a tree").await?;
    let me = talker.player();
    let root = NodeId::spawned(me, 1);
    talker
        .propose(vec![Mutation::Spawn(spawn(root, me, Vec::new()))])
        .await?;
    for first in (2..TREE).step_by(MAX_TRANSACTION_STEPS) {
        let counters = first..first + MAX_TRANSACTION_STEPS as u32;
        let children = counters.map(|counter| {
            Mutation::Spawn(Spawn {
                parent: below(root, ""),
                ..spawn(NodeId::spawned(me, counter), me, Vec::new())
            })
        });
        talker.propose(children.collect()).await?;
    }
    let to = |place| Mutation::Reparent {
        node: root,
        parent: below(NodeId::ROOT, &format!("Place{place}")),
    };
    let node = NodeId::derived(NodeId::ROOT, "Nothing");
    let moves: Vec<_> = (1..MAX_TRANSACTION_STEPS).map(to).collect();
    loop {
        let steps = [&moves[..], &[Mutation::Despawn { node }]].concat();
        talker.propose(steps).await?;
    }
}

/// Despawns scene nodes, for which the server must keep tombstones.
async fn use_up_ids(stranger: &Stranger) -> Outcome {
    let mut talker = stranger.join("uses up ids").await?;
    for number in 0_u64.. {
        let nodes = (0..60).map(|index| declared(&format!("{number}/{index}"), Vec::new()));
        let nodes: Vec<_> = nodes.collect();
        let despawn = nodes
            .iter()
            .map(|node| Mutation::Despawn { node: node.node });
        let despawn: Vec<_> = despawn.collect();
        let spawn = nodes.into_iter().map(Mutation::Spawn);
        talker.propose(spawn.chain(despawn).collect()).await?;
    }
    Ok(())
}

async fn take_scene(stranger: &Stranger) -> Outcome {
    let mut talker = stranger.join("takes the scene").await?;
    for number in 0.. {
        let door = declared(&format!("Main/Door{number}"), vec![large("state")]);
        talker.propose(vec![Mutation::Spawn(door)]).await?;
    }
    Ok(())
}

async fn fill_world(stranger: &Stranger) -> Outcome {
    let mut talker = stranger.join("fills the world").await?;
    let me = talker.player();
    for counter in 1.. {
        let node = spawn(
            NodeId::spawned(me, counter),
            me,
            vec![large("a"), large("b")],
        );
        talker.propose(vec![Mutation::Spawn(node)]).await?;
    }
    Ok(())
}

/// Many players stream above their limit at once, with timestamps in the future.
async fn stream(stranger: &Stranger, ahead_us: u64) -> Outcome {
    let mut talkers = Vec::new();
    for number in 0..STREAMERS {
        let mut talker = stranger.join(&format!("{number} streams")).await?;
        let (me, property) = (talker.player(), live("a"));
        let node = spawn(NodeId::spawned(me, 1), me, vec![property]);
        talker.propose(vec![Mutation::Spawn(node)]).await?;
        talkers.push(talker);
    }
    let (begun, mut sequence) = (Instant::now(), 0);

    loop {
        let elapsed = begun.elapsed();
        while f64::from(sequence) < elapsed.as_secs_f64() * f64::from(DATAGRAMS_PER_SECOND) {
            sequence += 1;
            for talker in &talkers {
                let now =
                    talker.welcome.session_time + Micros(elapsed.as_micros() as u64 + ahead_us);

                let node = NodeId::spawned(talker.player(), 1);
                let value = Value::PackedByteArray(vec![sequence as u8; LIVE_BYTES]);
                let datagram = values_datagram(
                    talker.player(),
                    sequence,
                    now,
                    &[(node, PropertyId(0), value)],
                );
                // Sending fails once the client has been disconnected.
                let _ = talker.sender.connection.send_datagram(datagram);
            }
        }
        sleep(Duration::from_millis(1)).await;
    }
}

async fn never_read(stranger: &Stranger) -> Outcome {
    let mut deaf = Vec::new();
    for number in 0..STREAMERS {
        let raw = stranger.connect().await?;
        deaf.push(raw.say_hello(&format!("{number} is deaf")).await?);
    }
    std::future::pending().await
}

async fn watch(stranger: &Stranger) -> Outcome {
    let mut open = Vec::new();
    let first =
        control::encode_first(&ClientMessage::Watch { room: None }).map_err(Failure::new)?;
    for _ in 0..CONNECTIONS {
        let mut raw = stranger.connect().await?;
        raw.frame(&first).await?;
        open.push(raw);
    }
    Ok(())
}

fn declared(path: &str, properties: Vec<PropertySpec>) -> Spawn {
    Spawn {
        origin: Origin::Authored,
        ..spawn(
            NodeId::derived(NodeId::ROOT, path),
            PlayerId::SERVER,
            properties,
        )
    }
}

fn large(path: &str) -> PropertySpec {
    property(
        path,
        Lane::Confirmed,
        Value::PackedByteArray(vec![7; LARGE_BYTES]),
    )
}

fn live(path: &str) -> PropertySpec {
    property(path, Lane::Live, Value::Nil)
}

impl Talker {
    async fn leave(&mut self) -> Outcome {
        let leave = control::encode(&ClientMessage::Leave).map_err(Failure::new)?;
        self.sender.frame(&leave).await?;
        self.sender.connection.closed().await;
        Ok(())
    }
}
