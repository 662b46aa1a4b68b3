//! Runs a server of a cluster, from its start to its stop.

use std::{fs, thread};

use synced_consensus::RaftConfig;
use synced_server_core::{ClusterConfig as CoreClusterConfig, Server};
use synced_transport::{
    ClusterEndpoint, Fingerprint, PeerEndpointConfig, ServerAddress, ServerIdentity, Waker, clock,
    cluster::{Credentials, SERVER_FILES, Subject},
};
use tokio::runtime::Runtime;

use super::{
    ban_file::BanFile,
    certificate_files::CertificateFiles,
    cluster_store,
    disk::StoreDisk,
    mod_files::ModFiles,
    monitored_server::{MonitoredServer, ServerControl},
    name_lookup, scene_rules,
    stats_file::StatsFile,
    stop_requests::StopRequests,
    supervisor::{RunningServer, TransportMeters},
};
use crate::{
    auth,
    commands::cluster::invite::url as invite_url,
    config::{
        Certificate, Config,
        cluster::{ClusterConfig, RESUME_KEY_FILE},
    },
    exit::{Exit, Failure},
};

/// A leader steps down after so many election timeouts without a quorum.
const QUORUM_SILENCE_ELECTIONS: u32 = 4;

/// Runs until a signal; a leader first transfers the leadership.
///
/// # Errors
/// When the configuration does not fit the folder, or the system refuses something.
pub(crate) fn serve(
    config: Config,
    cluster: ClusterConfig,
    runtime: &Runtime,
    stops: StopRequests,
    stats_file: Option<StatsFile>,
) -> Result<(), Failure> {
    let credentials = credentials(&cluster)?;
    let secret = secret(&cluster)?;
    let endpoint = bind(&config, &cluster, credentials.clone())?;
    let opened = cluster_store::open(&cluster, clock::unix_now())?;
    let server = CoreClusterConfig {
        max_offset: cluster.clock_offset_max,
        region: cluster.region,
        ..CoreClusterConfig::new(cluster.id.as_str(), raft_config(&cluster, &opened.identity))
    };
    let server = Server::clustered(config.server, server, opened.groups, secret, clock::now());
    let mut server = server.map_err(|error| Failure::new(Exit::Storage, error))?;
    let local = endpoint.players().local_addr();
    auth::require(config.settings.token_rules(), &secret, local, &mut server)?;
    let mod_files = ModFiles::start(
        &config.settings.mods,
        config.settings.mod_key_file.as_ref(),
        &mut server,
    )?;
    let scene_rules = config.settings.scene_rules_file.as_ref();
    scene_rules::follow(scene_rules, local, &mut server)?;
    let ban_file = BanFile::of(&config.settings.data_dir.0, &mut server);
    let (control, waker) = (ServerControl::default(), Waker::new());
    let monitored = MonitoredServer::new(server, control.clone());
    let meters = TransportMeters {
        players: endpoint.players().stats(),
        peers: Some(endpoint.peer_stats()),
    };
    meters.write(stats_file.as_ref(), &monitored.report())?;
    let invitation = invitation(&cluster, credentials.authority_fingerprint())?;
    let fingerprint = endpoint.players().fingerprint();
    tracing::info!(
        "{} of cluster {} hears the others at {}",
        cluster.me.peer.server,
        cluster.id,
        endpoint.peer_addr()
    );
    let certificate_files =
        CertificateFiles::of(&config.certificate, endpoint.players().certificate());
    let handle = endpoint.spawn(monitored, StoreDisk::new(opened.store), waker.clone());
    let running = RunningServer {
        handle: handle?,
        control,
        waker,
        meters,
        stats_file,
        mod_files,
        certificate_files,
        ban_file,
    };
    running.print_addresses(local, fingerprint, &invitation)?;
    look_names_up(&cluster)?;
    running.until_stopped(runtime, stops)
}

/// One URL for all servers in the configuration.
fn invitation(cluster: &ClusterConfig, authority: Fingerprint) -> Result<ServerAddress, Failure> {
    let others = cluster.others().map(|member| member.players.as_str());
    invite_url(
        [cluster.me.players.as_str()].into_iter().chain(others),
        authority,
    )
}

/// In a thread of its own, since a lookup may take long.
fn look_names_up(cluster: &ClusterConfig) -> Result<(), Failure> {
    let others: Vec<_> = cluster.others().cloned().collect();
    let look_up = move || {
        for complaint in name_lookup::unresolved(others.iter()) {
            tracing::error!("cluster.servers: {complaint}");
        }
    };
    let thread = thread::Builder::new().name("synced-names".to_owned());
    thread.spawn(look_up).map(drop).map_err(Failure::unforeseen)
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
            "the certificate in {} is that of {subject} of cluster {of}, and the configuration is that of {} of cluster {}: set \
             cluster.identity_dir to this server's own folder",
            cluster.identity_dir.display(),
            cluster.me.peer.server,
            cluster.id
        ),
    ))
}

/// The key of the resume tokens.
fn secret(cluster: &ClusterConfig) -> Result<[u8; 32], Failure> {
    let file = cluster.identity_dir.join(RESUME_KEY_FILE);
    let failure = |what: &dyn std::fmt::Display| {
        Failure::new(
            Exit::Identity,
            format_args!(
                "{}: {what}; copy it from the folder of another server of the cluster",
                file.display()
            ),
        )
    };
    let bytes =
        fs::read(&file).map_err(|error| failure(&format_args!("cannot be read: {error}")))?;
    bytes.try_into().map_err(|bytes: Vec<u8>| {
        failure(&format_args!("holds {} bytes instead of 32", bytes.len()))
    })
}

fn bind(
    config: &Config,
    cluster: &ClusterConfig,
    credentials: Credentials,
) -> Result<ClusterEndpoint, Failure> {
    let identity = match &config.certificate {
        Certificate::Own(_) => credentials.identity().clone(),
        Certificate::Given(chain, key) => ServerIdentity::load(chain, key)?,
    };
    let peers = PeerEndpointConfig {
        segmentation_offload: config.settings.segmentation_offload,
        ..PeerEndpointConfig::new(cluster.peer_listen, credentials)
    };
    ClusterEndpoint::bind(config.player_endpoint(identity), peers).map_err(Failure::from)
}

fn raft_config(cluster: &ClusterConfig, identity: &synced_storage::StoreIdentity) -> RaftConfig {
    RaftConfig {
        tick: cluster.tick,
        heartbeat_ticks: cluster.heartbeat_ticks,
        election_ticks: cluster.election_ticks,
        quorum_silence_ticks: QUORUM_SILENCE_ELECTIONS * cluster.election_ticks,
        durability: cluster.durability,
        ..RaftConfig::new(identity.replica())
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::id::{ReplicaId, ServerId};

    use super::*;
    use crate::config::settings::Settings;

    #[test]
    fn the_default_file_says_the_defaults_of_the_code() {
        let section = "[cluster]\nid = \"x\"\nserver = 1\nservers = [\"1 a:1 a:2\"]";
        let settings = Settings::parse(section).unwrap();
        let cluster = ClusterConfig::new(&settings).unwrap().unwrap();
        let identity = synced_storage::StoreIdentity {
            cluster: "x".to_owned(),
            server: ServerId(1),
            incarnation: 0,
            durability: cluster.durability,
        };
        let code = RaftConfig::new(ReplicaId::new(ServerId(1), 0));
        let max_offset = CoreClusterConfig::new("x", code.clone()).max_offset;
        assert_eq!(raft_config(&cluster, &identity), code);
        assert_eq!(cluster.clock_offset_max, max_offset);
    }
}
