//! The startup steps of a member of a cluster.

use std::{io, net::SocketAddr, thread};

use synced_consensus::RaftConfig;
use synced_server_core::{ClusterConfig as CoreClusterConfig, Server, ServerConfig};
use synced_transport::{
    PeerEndpointConfig, ServerAddress, ServerEndpoint, ServerIdentity, clock,
    cluster::{Credentials, SERVER_FILES, Subject},
    listens_publicly,
};

use super::{
    certificates::{WatchedCertificate, expiry::CertificateKind},
    cluster_store,
    deployment::{Deployment, OpenedServer},
    disk::StoreDisk,
    name_lookup,
};
use crate::{
    auth::resume_key,
    config::{cluster::ClusterConfig, server_list::invitation_url},
    exit::{Exit, Failure},
};

/// A leader steps down after this many election timeouts without a quorum.
const QUORUM_SILENCE_ELECTIONS: u32 = 4;

pub(super) struct ClusterMember {
    cluster: ClusterConfig,
    credentials: Credentials,
    secret: [u8; 32],
}

impl ClusterMember {
    /// Loads the server's certificate and the cluster's resume key.
    pub(super) fn load(cluster: ClusterConfig) -> Result<Self, Failure> {
        Ok(Self {
            credentials: credentials(&cluster)?,
            secret: resume_key::read(&cluster.identity_dir)
                .map_err(|error| unusable_secret(&error))?,
            cluster,
        })
    }
}

impl Deployment for ClusterMember {
    fn peer_endpoint(&self) -> PeerEndpointConfig {
        PeerEndpointConfig::new(self.cluster.peer_listen, self.credentials.clone())
    }

    fn own_identity(&self) -> Result<ServerIdentity, Failure> {
        Ok(self.credentials.identity().clone())
    }

    fn watch_certificate(&self) -> Option<WatchedCertificate> {
        let (cluster, authority) = (
            self.cluster.clone(),
            self.credentials.authority_fingerprint(),
        );
        let files = [SERVER_FILES.certificate, SERVER_FILES.key];
        let files = files.map(|name| cluster.identity_dir.join(name));
        let load = move || {
            let renewed = credentials(&cluster)?;
            if renewed.authority_fingerprint() == authority {
                return Ok(renewed.identity().clone());
            }
            let folder = cluster.identity_dir.display();
            Err(Failure::new(
                Exit::Identity,
                format_args!("the certificate in {folder} is from another authority"),
            ))
        };
        let served = self.credentials.identity().clone();
        Some(WatchedCertificate::new(
            CertificateKind::Server,
            files,
            served,
            load,
        ))
    }

    fn invitation(&self, _: &ServerEndpoint) -> Result<ServerAddress, Failure> {
        let servers = [&self.cluster.me].into_iter().chain(self.cluster.others());
        invitation_url(servers, self.credentials.authority_fingerprint())
    }

    fn api_secret(&self) -> Result<[u8; 32], Failure> {
        Ok(self.secret)
    }

    fn open(&self, config: ServerConfig) -> Result<OpenedServer, Failure> {
        let cluster = &self.cluster;
        let opened = cluster_store::open(cluster, clock::unix_now())?;
        let core = CoreClusterConfig {
            max_offset: cluster.clock_offset_max,
            region: cluster.region,
            ..CoreClusterConfig::new(cluster.id.as_str(), raft_config(cluster, &opened.identity))
        };
        let config = ServerConfig {
            format: opened.identity.format,
            ..config
        };
        let server = Server::clustered(config, core, opened.groups, self.secret, clock::now());
        Ok(OpenedServer {
            server: server.map_err(Failure::storage)?,
            disk: StoreDisk::new(opened.store),
            secret: self.secret,
        })
    }

    fn on_started(&self, peer_addr: SocketAddr) -> Result<(), Failure> {
        let (server, id) = (self.cluster.me.peer.server, &self.cluster.id);
        tracing::info!("{server} of cluster {id} listens for peers at {peer_addr}");
        if listens_publicly(peer_addr.ip()) {
            tracing::warn!(
                "the peer port {peer_addr} has a public address: set cluster.peer_listen to a \
                 private one, or let a firewall admit only the cluster's servers and operators"
            );
        }
        resolve_peer_names(&self.cluster)
    }
}

/// Logs peer host names that do not resolve. Uses a separate thread, since a lookup can be slow.
fn resolve_peer_names(cluster: &ClusterConfig) -> Result<(), Failure> {
    let others: Vec<_> = cluster.others().cloned().collect();
    let look_up = move || {
        for message in name_lookup::unresolved(others.iter()) {
            tracing::error!("cluster.servers: {message}");
        }
    };
    let thread = thread::Builder::new().name("synced-names".to_owned());
    thread.spawn(look_up).map(drop).map_err(Failure::internal)
}

fn credentials(cluster: &ClusterConfig) -> Result<Credentials, Failure> {
    let credentials = Credentials::load(&cluster.identity_dir, SERVER_FILES)?;
    let (subject, of) = (credentials.subject(), credentials.cluster());
    if subject == Subject::Server(cluster.me.peer.server) && *of == cluster.id {
        return Ok(credentials);
    }
    Err(Failure::new(
        Exit::Identity,
        format_args!(
            "the certificate in {} belongs to {subject} of cluster {of}, but this is {} of \
             cluster {}; set cluster.identity_dir to this server's own folder",
            cluster.identity_dir.display(),
            cluster.me.peer.server,
            cluster.id
        ),
    ))
}

fn unusable_secret(error: &io::Error) -> Failure {
    Failure::new(
        Exit::Identity,
        format_args!("{error}; copy it from the folder of another server of the cluster"),
    )
}

fn raft_config(cluster: &ClusterConfig, identity: &synced_storage::StoreIdentity) -> RaftConfig {
    RaftConfig {
        tick: cluster.tick,
        heartbeat_ticks: cluster.heartbeat_ticks,
        election_ticks: cluster.election_ticks,
        quorum_silence_ticks: QUORUM_SILENCE_ELECTIONS * cluster.election_ticks,
        durability: identity.durability,
        ..RaftConfig::new(identity.replica())
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::versions::Format;

    use synced_protocol::id::{ReplicaId, ServerId};

    use super::*;
    use crate::config::settings::Settings;

    #[test]
    fn the_default_raft_settings_match_the_code() {
        let section = "[cluster]\nid = \"x\"\nserver = 1\nservers = [\"1 a:1 a:2\"]";
        let settings = Settings::parse(section).unwrap();
        let cluster = ClusterConfig::new(&settings).unwrap().unwrap();
        let code = RaftConfig::new(ReplicaId::new(ServerId(1), 0));
        let identity = synced_storage::StoreIdentity {
            cluster: "x".to_owned(),
            server: ServerId(1),
            incarnation: 0,
            durability: code.durability,
            format: Format::NEWEST,
        };
        let max_offset = CoreClusterConfig::new("x", code.clone()).max_offset;
        assert_eq!(raft_config(&cluster, &identity), code);
        assert_eq!(cluster.clock_offset_max, max_offset);
    }
}
