//! Connections for an HTTP API on a server's ports.
//!
//! The transport completes their handshakes and hands them over. It does not speak HTTP, so a game
//! links no HTTP library.

pub(crate) mod connect;
pub(crate) mod handover;

pub use self::{
    connect::{connect, describe_close},
    handover::{HttpConnection, HttpSender},
};
pub use crate::tunnel::stream::ByteStream;
