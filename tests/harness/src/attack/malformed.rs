//! Attacks with bytes that violate the protocol.

use std::time::Duration;

use synced_protocol::{
    control,
    id::{PropertyId, mix},
    limits::MAX_FRAME_BYTES,
    mutation::Mutation,
    value::Value,
};
use synced_testbed::builders::set;
use tokio::time::sleep;

use super::{
    attacker::Attacker,
    ending::Ending,
    raw::RawClient,
    world::{MISSING, large, open_node},
};
use crate::{Failure, Outcome};

const JUNK_DATAGRAMS: u64 = 5_000;
/// A server ignores an Initial packet below this size (RFC 9000, section 14.1).
const INITIAL_BYTES_MIN: usize = 1_200;
/// The start of a QUIC Initial packet, up to the length of its connection id.
const INITIAL_HEADER: [u8; 6] = [0xc3, 0, 0, 0, 1, 8];
/// A disconnected client keeps its seat for a while, so more would leave none for other attacks.
const DAMAGED_PLAYERS: u64 = 20;
const DAMAGED_FRAMES: u64 = 50;
/// Later bytes of a large message belong to a value, in which any byte is valid.
const DAMAGED_PREFIX_BYTES: usize = 60;

/// Sends random datagrams. Half of them begin like an Initial packet, and half of those have its
/// size.
pub(super) async fn throw_junk_at_the_port(attacker: &Attacker) -> Outcome<Ending> {
    let socket = attacker.dialer().socket()?;
    for seed in attacker.rounds(JUNK_DATAGRAMS) {
        let length = match seed % 4 {
            0 => INITIAL_BYTES_MIN,
            _ => 1 + seed as usize % 1_400,
        };
        let mut bytes = junk(seed, length);
        if let Some(header) = bytes.first_chunk_mut().filter(|_| seed % 2 == 0) {
            *header = INITIAL_HEADER;
        }
        // Sending fails if the socket buffer is full.
        let _ = socket.send(&bytes);
        if seed % 64 == 0 {
            sleep(Duration::from_millis(1)).await;
        }
    }
    Ok(Ending::Completed)
}

/// Sends valid proposals with one byte changed. Some can still be decoded, so the server need not
/// close the connection.
pub(super) async fn damage_messages(attacker: &Attacker) -> Outcome<Ending> {
    for seed in 0..DAMAGED_PLAYERS {
        let mut intruder = attacker.join(&format!("{seed} damages")).await?;
        for number in 0..DAMAGED_FRAMES {
            let step = if seed % 2 == 0 {
                let node = intruder.new_node();
                let spawn = open_node(node, intruder.player(), vec![large("a")]);
                Mutation::Spawn(attacker.with_lifetime(spawn))
            } else {
                set(MISSING, PropertyId(0), Value::String("a value".to_owned()))
            };
            let frame = control::encode(&intruder.proposal(step)).map_err(Failure::new)?;
            let (mut frame, random) = (frame.to_vec(), mix(seed << 32 | number));
            let index = random as usize % frame.len().min(DAMAGED_PREFIX_BYTES);
            frame[index] ^= (random >> 32) as u8;
            if intruder.raw().frame(&frame).await.is_err() {
                break;
            }
        }
        // Dropping the connection instead would discard the frames that have not left yet.
        intruder.leave().await;
    }
    Ok(Ending::Completed)
}

pub(super) async fn speak_http(attacker: &Attacker) -> Outcome<Ending> {
    let mut raw = attacker.connect().await?;
    let request = b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
    raw.write(request).await?;
    raw.ending().await
}

pub(super) async fn claim_an_oversize_frame(attacker: &Attacker) -> Outcome<Ending> {
    let mut intruder = attacker.join("oversize").await?;
    let length = u32::try_from(MAX_FRAME_BYTES + 1).map_err(Failure::new)?;
    intruder.raw().write(&length.to_le_bytes()).await?;
    intruder.raw().ending().await
}

pub(super) async fn break_off_within_a_frame(attacker: &Attacker) -> Outcome<Ending> {
    let mut intruder = attacker.join("truncated").await?;
    write_half_a_frame(intruder.raw()).await?;
    intruder.raw().finish()?;
    intruder.raw().ending().await
}

pub(super) async fn send_a_junk_frame(attacker: &Attacker) -> Outcome<Ending> {
    let mut intruder = attacker.join("junk frame").await?;
    intruder.raw().frame(&junk(1, 300)).await?;
    intruder.raw().ending().await
}

pub(super) async fn send_junk_datagrams(attacker: &Attacker) -> Outcome<Ending> {
    let mut intruder = attacker.join("junk datagrams").await?;
    for seed in 0..100 {
        intruder.raw().datagram(&junk(seed, 200))?;
    }
    intruder.raw().ending().await
}

pub(super) async fn write_half_a_frame(raw: &mut RawClient) -> Outcome {
    raw.write(&100_u32.to_le_bytes()).await?;
    raw.write(&[1; 50]).await
}

fn junk(seed: u64, length: usize) -> Vec<u8> {
    let byte = |index| mix(seed << 32 | index) as u8;
    (0..length as u64).map(byte).collect()
}
