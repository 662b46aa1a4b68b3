//! Recordings of a room: a snapshot, followed by everything that changed it.
//!
//! A [`Writer`] turns [entries](Entry) into bytes, and a [`Decoder`] turns a stream of bytes back
//! into entries. A [`Recording`] checks a whole file, and finds the [`RoomState`] at any time in
//! it.
//!
//! A file starts with `SYNREC`, a zero byte and the number of its
//! [`Format`](synced_protocol::versions::Format). Records follow. Numbers are little-endian.
//!
//! | bytes | field |
//! |---|---|
//! | 3 | the length of the body |
//! | 1 | the XOR of these three bytes and `0xa5`, which tells a damaged length from a cut |
//! | 4 | the CRC-32 of the body |
//! | 1 | body: the kind |
//! | 8 | body: the session time, in microseconds since the Unix epoch |
//! | rest | body: the content |
//!
//! | kind | content |
//! |---|---|
//! | 1 | the [`Description`]; only in the first record |
//! | 2 | the room's digest, and a frame with a part of a snapshot or an update, as clients get it |
//! | 3 | a live value |
//! | 4 | a relayed datagram with the samples of a player's trackers |
//! | 5 | none: time has passed |
//! | 6 | none: the recording is complete |
//!
//! A recording is as untrusted as a server. Reading it takes bounded memory, whatever it contains.

mod decoder;
mod entry;
mod error;
mod record;
mod state;
#[cfg(test)]
mod tests;
mod timeline;
mod writer;

pub use self::{
    decoder::Decoder,
    entry::{Content, Description, Entry},
    error::{Damage, RecordingError},
    state::RoomState,
    timeline::{Ending, Recording},
    writer::Writer,
};
