//! The parts of the server that a room borrows while it handles an event.

use synced_protocol::time::Micros;

use crate::{cluster::Cluster, config::ServerConfig, gateway::Gateway};

/// A room's access to its clients, the other servers, Raft and the clock.
#[derive(Debug)]
pub(crate) struct RoomIo<'a> {
    /// The local time of the event.
    pub(crate) now: Micros,
    pub(crate) config: &'a ServerConfig,
    pub(crate) gateway: &'a mut Gateway,
    pub(crate) cluster: &'a mut Cluster,
}
