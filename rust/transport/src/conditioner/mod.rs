//! The network conditioner: emulates a bad network on a client's UDP packets, below QUIC.
//!
//! [`conditions`] and [`link`] decide what happens to each packet and have no I/O. [`control`] is
//! the handle that a game changes at any time, and [`socket`] applies it to a socket.

pub(crate) mod conditions;
pub(crate) mod control;
pub(crate) mod link;
pub(crate) mod socket;
