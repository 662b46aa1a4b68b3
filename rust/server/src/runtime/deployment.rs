//! The steps of the startup that differ between a standalone server and a member of a cluster.

use std::net::SocketAddr;

use synced_server_core::{Server, ServerConfig};
use synced_transport::{PeerEndpointConfig, ServerAddress, ServerEndpoint, ServerIdentity};

use super::{certificates::WatchedCertificate, disk::StoreDisk};
use crate::exit::Failure;

pub(super) trait Deployment {
    /// Returns the configuration of the endpoint for admin requests and other servers.
    fn peer_endpoint(&self) -> PeerEndpointConfig;

    /// Returns the certificate from the service's authority, which the invite URL pins.
    fn own_identity(&self) -> Result<ServerIdentity, Failure>;

    /// Returns the files of that certificate, if it needs renewal.
    fn watch_certificate(&self) -> Option<WatchedCertificate>;

    /// Returns the URL that players connect to.
    fn invitation(&self, players: &ServerEndpoint) -> Result<ServerAddress, Failure>;

    /// Returns the lasting secret from which the API's token is derived if no file holds one.
    fn api_secret(&self) -> Result<[u8; 32], Failure>;

    /// Opens the store, and creates the server from it.
    fn open(&self, config: ServerConfig) -> Result<OpenedServer, Failure>;

    /// Called once the server runs, with the bound address of the peer endpoint.
    fn on_started(&self, peer_addr: SocketAddr) -> Result<(), Failure>;
}

pub(super) struct OpenedServer {
    pub(super) server: Server,
    pub(super) disk: StoreDisk,
    /// Signs resume tokens and hashes accounts. It lasts as long as the world.
    pub(super) secret: [u8; 32],
}
