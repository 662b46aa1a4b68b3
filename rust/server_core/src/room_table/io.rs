//! The parts of the server that the rooms, the lobby and the admin requests borrow.

use synced_protocol::time::Micros;

use super::games::Games;
use crate::{
    cluster::Cluster, config::ServerConfig, directory::Directory, feed::Feed,
    gateway::port::PlayerPort, secret::Secret,
};

#[derive(Debug)]
pub(crate) struct ServerIo<'a> {
    /// The local time of the event.
    pub(crate) now: Micros,
    pub(crate) config: &'a ServerConfig,
    pub(crate) secret: &'a Secret,
    pub(crate) games: &'a Games,
    pub(crate) directory: &'a Directory,
    pub(crate) port: &'a mut PlayerPort,
    pub(crate) cluster: &'a mut Cluster,
    pub(crate) feed: &'a mut Feed,
}
