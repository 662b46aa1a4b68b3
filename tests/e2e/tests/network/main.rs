//! Tests of real `synced serve` processes on real sockets, with bots and with misbehaving
//! clients.

#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod adversaries;
mod backup;
mod game;
mod hostile_set;
mod live_sizes;
mod packets;
mod raw;
mod reparent_cost;
mod soak;
mod strangers;

use synced_protocol::message::JoinKey;

/// Derives a join key from a unique name.
fn key_of(name: &str) -> JoinKey {
    let mut key = [0; 16];
    let letters = key.iter_mut().zip(name.bytes());
    letters.for_each(|(byte, letter)| *byte = letter);
    JoinKey(key)
}
