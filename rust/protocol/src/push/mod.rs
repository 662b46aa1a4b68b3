//! Hybrid push: how live values travel from a player to a server, and from there to each receiver.
//!
//! Each direction of a connection has a [`ValueSender`] and a [`ValueReceiver`]. Changes are
//! gathered until their number or their age calls for a datagram. A value is sent as its difference
//! from a *baseline*, which is an earlier value that the receiver has acknowledged. The last change
//! is repeated until it is acknowledged, and a periodic *refresh* compares checksums of all values
//! and resends those that differ.
//!
//! [`wire`](crate::wire#live-values) specifies the format.

mod ack;
mod check;
mod config;
mod entry;
mod in_flight;
mod numbers;
mod packed;
mod receiver;
mod rotation_scale;
mod sender;
#[cfg(test)]
mod tests;
mod writer;

pub(crate) use ack::KIND_ACK;
pub use ack::{ACK_DELAY_MAX, Ack};
pub(crate) use check::KIND_CHECK;
pub use check::ValueCheck;
pub use config::PushConfig;
pub(crate) use entry::KIND_VALUES;
pub use entry::{MAX_ALIASES, MAX_VALUES_DATAGRAM_BYTES, ValueName, ValueUpdate, ValuesDatagram};
pub use numbers::LOD_MAX;
pub use packed::Packed;
pub use receiver::ValueReceiver;
pub use sender::{Batch, Detail, ValueSender};
pub use writer::ValueWriter;
