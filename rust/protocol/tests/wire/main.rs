//! Golden bytes of the protocol, written by hand from the specification [`synced_protocol::wire`].
//!
//! A change that breaks one of these tests needs a new protocol version. The `version` test
//! enforces this.

#![expect(clippy::panic, clippy::unwrap_used, reason = "tests fail by panicking")]

mod allocations;
mod batches;
mod between_rooms;
mod bundles;
mod datagrams;
mod details;
mod document;
mod fuzzing;
mod golden;
mod handshake;
mod hostile;
mod ids;
mod maintenance;
mod messages;
mod messaging;
mod mutations;
mod player_reports;
mod push;
mod rejections;
mod replicas;
mod rooms;
mod services;
mod sketches;
mod updates;
mod values;
mod version;
mod voice;
