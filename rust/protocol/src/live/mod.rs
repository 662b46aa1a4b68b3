//! Datagrams between clients and their servers: live values, controller samples and clock
//! synchronization.
//!
//! [`wire`](crate::wire#datagrams) specifies the format. Datagrams are written block by block into
//! a reused buffer, and read without copying.
//!
//! A server relays blocks without re-encoding them. It drops each block that the player is not
//! allowed to send, and adds its own timestamp to the datagram.

mod aim;
mod block;
mod demand;
mod digest;
mod loss;
mod node_ref;
mod packed;
mod positions;
mod read;
mod value_header;
mod write;

pub use block::{Block, BlockKind};
pub use demand::{DEMAND_LIFETIME, Demand};
pub use digest::{Digest, DigestItem, DigestWriter, Group, MAX_RECORD_FRAMES, Record};
pub use loss::Loss;
pub use node_ref::NodeRef;
pub use positions::Positions;
pub use read::{Blocks, Datagram, LiveDatagram, Pong};
pub use value_header::ValueHeaders;
pub use write::{Fit, LiveWriter, encode_ping, encode_pong, relay_header};

use crate::time::Micros;

/// The maximum age of a live value, an aim or a hand's joints when its datagram is sent.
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
const KIND_DIGEST: u8 = 6;
const KIND_DEMAND: u8 = 7;
const _: () = assert!(VALUE_NODE_SHIFT + node_ref::FORM_BITS == BLOCK_VALUE.trailing_zeros());

const BLOCK_INPUT: u8 = 1;
const BLOCK_STAMP: u8 = 2;
const BLOCK_AIM: u8 = 3;
const BLOCK_JOINTS: u8 = 4;
/// The first tag for values that belong to the same node as the previous value.
const BLOCK_VALUE_SAME: u8 = 0x40;
/// The exclusive end of that tag range.
const BLOCK_VALUE_SAME_END: u8 = BLOCK_VALUE_SAME + 2 * VALUE_PROPERTY;
/// The first tag for values that include a node reference. The range ends at 255, and the following
/// constants define its bits.
const BLOCK_VALUE: u8 = 0x80;
/// The position of the bits that select the form of the node reference.
const VALUE_NODE_SHIFT: u32 = 5;
/// Set if the property id is explicit. Otherwise the property is 0 for a new node, or the next
/// property for the same node.
const VALUE_PROPERTY: u8 = 0x10;
/// The bits that select the packed format, or 0 if the value is not packed.
const VALUE_PACKED: u8 = 0x0f;
