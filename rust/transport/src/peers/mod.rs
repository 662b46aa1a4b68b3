//! Connections between the servers of a cluster, and connections from operators.
//!
//! Each pair of servers has one connection. The server with the lower id opens the connection from
//! its listening port. Both servers authenticate with their certificates. The connection carries
//! datagrams and two streams of length-prefixed frames:
//!
//! ```text
//! server 1                                        server 2
//!    | -- TLS, both with certificates of the cluster -> |
//!    | -- stream 0: type byte 1, then frames ---------> |  checks certificate and version
//!    | -- stream 4: type byte 2, then bulk frames ----> |
//!    | <------------------ type byte 1, then frames --- |  up
//!    | <------------- type byte 2, then bulk frames --- |
//! up |
//! ```
//!
//! The ALPN protocol `synced-peer/<version>` selects the version.

mod acceptor;
pub(crate) mod config;

pub(crate) mod connections;

mod peer_set;
pub(crate) mod quic_config;
mod reconnect;
pub(crate) mod refusals;
pub(crate) mod requests;
