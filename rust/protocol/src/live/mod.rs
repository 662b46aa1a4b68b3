//! Datagrams between clients and their servers: controller samples and clock synchronization.
//! Live values are in [`push`](crate::push).
//!
//! [`wire`](crate::wire#datagrams) specifies the format. Datagrams are written block by block into
//! a reused buffer, and read without copying.
//!
//! A server relays blocks without re-encoding them. It drops each block that the player is not
//! allowed to send, and adds its own timestamp to the datagram.

mod aim;
mod block;
mod bundle;
mod demand;
mod loss;
mod node_ref;

mod positions;
mod read;

mod write;

pub use block::{Block, BlockKind};
pub use bundle::{BundleItem, BundleWriter, Group, MAX_RECORD_FRAMES, Record, TrackerBundle};
pub use demand::{DEMAND_LIFETIME, Demand};
pub use loss::Loss;
pub use node_ref::NodeRef;
pub use positions::Positions;
pub use read::{Blocks, Datagram, LiveDatagram, Pong};

pub use write::{Fit, LiveWriter, encode_ping, encode_pong, relay_header};

use crate::time::Micros;

/// The maximum age of a live value, an aim or a detail when its datagram is sent.
pub const MAX_VALUE_AGE: Micros = Micros((1 << 21) - 1);
/// The number of bytes that a server adds to a datagram when relaying it.
pub const RELAY_OVERHEAD_BYTES: usize = 12;
/// The number of bytes with which a server names the room of a datagram for another server.
pub const ROOM_PREFIX_BYTES: usize = 5;
/// The maximum size of a client's datagram, which leaves space for the relay header and the room.
pub const MAX_UP_DATAGRAM_BYTES: usize =
    crate::limits::MAX_DATAGRAM_BYTES - RELAY_OVERHEAD_BYTES - ROOM_PREFIX_BYTES;

const KIND_UP: u8 = 1;
const KIND_DOWN: u8 = 2;
const KIND_PING: u8 = 3;
const KIND_PONG: u8 = 4;
const KIND_POSITIONS: u8 = 5;
const KIND_BUNDLE: u8 = 6;
const KIND_DEMAND: u8 = 7;

const BLOCK_INPUT: u8 = 1;

const BLOCK_AIM: u8 = 3;
const BLOCK_DETAIL: u8 = 4;
