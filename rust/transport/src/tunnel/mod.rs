//! The fallback for networks that block UDP: QUIC packets in WebSocket messages, over TLS and TCP.
//!
//! A tunnel lies below quinn, and carries one packet per binary message. QUIC therefore still
//! authenticates the server and encrypts end to end, also through a proxy. A connection moves
//! between UDP and a tunnel by QUIC's migration, which the logic does not notice.

pub(crate) mod client;
mod http;
mod inbox;
mod outbox;
mod pump;
pub(crate) mod server;
mod stall;
pub(crate) mod stream;
