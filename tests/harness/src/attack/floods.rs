//! Attacks with more messages than a player may send.

use std::time::Duration;

use synced_protocol::{
    id::PropertyId,
    link::CloseCode,
    live::{Loss, encode_ping},
    message::{ClientMessage, Hello, Resume},
    mutation::{Lane, Mutation},
    time::Micros,
    value::Value,
};
use synced_testbed::builders::{despawn, property, values_datagram};
use tokio::{
    task::yield_now,
    time::{Instant, sleep},
};

use super::{
    attacker::Attacker,
    ending::Ending,
    world::{MISSING, open_node},
};
use crate::Outcome;

/// The number of messages in a flood, which exceeds every rate limit.
const FLOOD: u64 = 200_000;
/// The messages between two pauses. Single messages would stay below the limits on a busy machine.
const BURST: u64 = 100;
const HELLOS: u64 = 190;
/// The delay before a player returns, during which other players write.
const MEANWHILE: Duration = Duration::from_millis(300);
const STREAMERS: usize = 16;
/// More datagrams than a player may send in a second.
const DATAGRAMS_PER_SECOND: f64 = 1_200.0;
const LIVE_BYTES: usize = 500;
const STREAM_TICKS: u64 = 100;
const TICK: Duration = Duration::from_millis(1);

pub(super) async fn propose(attacker: &Attacker) -> Outcome<Ending> {
    let mut intruder = attacker.join("proposal flood").await?;
    for number in 0..FLOOD {
        if intruder.propose(despawn(MISSING)).await.is_err() {
            break;
        }
        if number % BURST == 0 {
            yield_now().await;
        }
    }
    intruder.raw().ending_or(CloseCode::Flooding).await
}

pub(super) async fn ping(attacker: &Attacker) -> Outcome<Ending> {
    let mut intruder = attacker.join("datagram flood").await?;
    let ping = encode_ping(Micros(1), Loss::NONE);
    for number in 0..FLOOD {
        if intruder.raw().datagram(&ping).is_err() {
            break;
        }
        if number % BURST == 0 {
            sleep(TICK).await;
        }
    }
    intruder.raw().ending_or(CloseCode::Flooding).await
}

/// Repeats a hello that requests every commit since the player joined.
pub(super) async fn repeat_hello(attacker: &Attacker) -> Outcome<Ending> {
    let intruder = attacker.join("returns").await?;
    sleep(MEANWHILE).await;
    let resume = Resume {
        token: intruder.welcome().token,
        cursor: intruder.welcome().log_index,
    };
    drop(intruder);
    let mut raw = attacker.connect().await?;
    raw.send_first(&ClientMessage::Watch { room: None }).await?;
    let again = ClientMessage::Hello(Hello {
        resume: Some(resume),
        ..attacker.hello("returns")
    });
    for _ in attacker.rounds(HELLOS) {
        if raw.send(&again).await.is_err() {
            break;
        }
    }
    raw.ending_or(CloseCode::Flooding).await
}

/// Many players stream above their limit at once, with timestamps this far in the future.
pub(super) async fn stream(attacker: &Attacker, ahead: Micros) -> Outcome<Ending> {
    let mut streamers = Vec::new();
    for number in attacker.rounds(2).take(STREAMERS) {
        let name = format!("{number}+{} streams", ahead.0);
        let mut intruder = attacker.join(&name).await?;
        let (node, live) = (intruder.new_node(), property("a", Lane::Live, Value::Nil));
        let spawn = attacker.with_lifetime(open_node(node, intruder.player(), vec![live]));
        intruder.propose(Mutation::Spawn(spawn)).await?;
        streamers.push((intruder, node));
    }
    let (begun, mut sequence) = (Instant::now(), 0);
    for _ in attacker.rounds(STREAM_TICKS) {
        let elapsed = begun.elapsed();
        while f64::from(sequence) < elapsed.as_secs_f64() * DATAGRAMS_PER_SECOND {
            sequence += 1;
            for (intruder, node) in &mut streamers {
                let now = intruder.welcome().session_time + Micros(elapsed.as_micros() as u64);
                let value = Value::PackedByteArray(vec![sequence as u8; LIVE_BYTES]);
                let values = [(*node, PropertyId(0), value)];
                let datagram = values_datagram(intruder.player(), sequence, now + ahead, &values);
                // Sending fails once the client has been disconnected.
                let _ = intruder.raw().datagram(&datagram);
            }
        }
        sleep(TICK).await;
    }
    Ok(Ending::Completed)
}
