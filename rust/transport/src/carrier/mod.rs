//! QUIC packets in the messages of a service that the game provides, such as a store's relays.
//!
//! Like a tunnel, a carrier lies below quinn, so it can neither read nor forge a packet. The game's
//! thread owns the [`Carrier`](exchange::Carrier), and one endpoint uses its
//! [`CarrierPath`](path::CarrierPath). Two queues connect them.

pub(crate) mod alias;
pub(crate) mod exchange;
mod message;
pub(crate) mod path;
pub(crate) mod socket;
#[cfg(test)]
mod tests;
