//! Starts a server, standalone or in a cluster, and runs it until it is asked to stop.

use std::net::{Ipv4Addr, SocketAddr};

use synced_api::{ApiServer, Feed};
use synced_server_core::Server;
use synced_transport::{
    ClusterEndpoint, Fingerprint, PeerEndpointConfig, ServerAddress, ServerEndpoint,
    ServerEndpointConfig, ServerIdentity, Waker, http::HttpSender,
};
use tokio::runtime;

use super::{
    announcement, api,
    certificates::{Certificates, WatchedCertificate},
    cluster_member::ClusterMember,
    deployment::{Deployment, OpenedServer},
    disk_metrics::DiskMetrics,
    export::Export,
    feed_readers::FeedReaders,
    game_servers::{self, GameServers},
    mod_files::ModFiles,
    monitored_server::{MonitoredServer, ServerControl},
    scene_rules,
    standalone::Standalone,
    stats_file::StatsFile,
    stop_requests::StopRequests,
    supervisor::{ServerFiles, Supervisor},
};
use crate::{
    auth,
    config::{Certificate, Config, settings::Settings},
    exit::Failure,
    output,
};

/// Runs a server until a signal or, with `until_input_ends`, the end of standard input.
pub(crate) fn run(
    config: Config,
    until_input_ends: bool,
    has_dashboard: bool,
) -> Result<(), Failure> {
    game_servers::check_programs(&config.settings)?;
    let runtime = runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(Failure::internal)?;
    // Listen before anything is printed, so that no early signal is missed.
    let stops = {
        let _guard = runtime.enter();
        StopRequests::listen(until_input_ends).map_err(Failure::internal)?
    };
    let deployment: Box<dyn Deployment> = match &config.cluster {
        Some(cluster) => Box::new(ClusterMember::load(cluster.clone())?),
        None => Box::new(Standalone::new(&config.settings)?),
    };
    let (supervisor, _api, export) = start(config, &*deployment, has_dashboard)?;
    let stopped = supervisor.run_until_stopped(&runtime, stops);
    if let Some(export) = export {
        export.finish();
    }
    stopped
}

fn start(
    config: Config,
    deployment: &dyn Deployment,
    has_dashboard: bool,
) -> Result<(Supervisor, ApiServer, Option<Export>), Failure> {
    let (http, handed_over) = ApiServer::channel();
    let public = public_certificate(&config.certificate)?;
    let served = public.as_ref().map(WatchedCertificate::served);
    let endpoint = bind(&config, deployment, served, http)?;
    let watched = public.into_iter().chain(deployment.watch_certificate());
    let waker = Waker::new();
    let (feed, streams) = Feed::new(waker.clone());
    let api = api::configure(&config.settings.api, deployment, &endpoint, feed)?;
    let (export, exported) = Export::start(&config.settings.export, &api.monitor)?.unzip();
    let api_lines = api::announcement(&api, has_dashboard);
    let (settings, players) = (&config.settings, endpoint.players());
    let (local, fingerprint) = (players.local_addr(), players.fingerprint());
    let peer_addr = endpoint.peer_addr();
    let invitation = deployment.invitation(players)?;
    let announcer = announcement::start(settings, local, fingerprint)?;
    log_verification_code(fingerprint, announcer.is_some());
    let url = game_server_url(&config, players, &invitation);
    let invitation = invitation.with_tcp(settings.tcp.route(local, players.tcp_addr()));
    tracing::info!("{}", reachability(local, players.tcp_addr()));
    settings
        .rooms
        .expiries()
        .for_each(|expiry| tracing::info!("{expiry}"));
    let has_game_servers = !config.server.game_servers.is_empty();

    tracing::debug!("{}", config.server.epsilon);
    let OpenedServer {
        mut server,
        disk,
        secret,
    } = deployment.open(config.server)?;
    log_host_rights(settings, has_game_servers);
    auth::require_tokens(settings.token_rules(), &secret, local, &mut server)?;
    let mods = load_rules(settings, local, &mut server)?;
    let peer_stats = config.cluster.is_some().then(|| endpoint.peer_stats());
    let stats = settings.stats_file.as_ref();
    let store_dir = settings.world_dir.as_ref().unwrap_or(&settings.data_dir);
    let files = ServerFiles {
        disk: DiskMetrics::register(&store_dir.0, &api.monitor),
        mods,
        certificates: Certificates::register(watched.collect(), &api.monitor),
        stats: stats.map(|file| StatsFile::new(&file.0, players.stats(), peer_stats)),
    };

    let control = ServerControl::default();
    let server = MonitoredServer::new(
        server,
        control.clone(),
        api.monitor.clone(),
        FeedReaders::new(streams, exported),
        has_game_servers,
    );
    if let Some(stats) = &files.stats {
        stats.write(&server.report())?;
    }
    let handle = endpoint.spawn(server, disk, waker.clone())?;
    let api = ApiServer::start(api, handed_over).map_err(Failure::internal)?;
    deployment.on_started(peer_addr)?;
    output::print(&format!(
        "listening on {local} fingerprint sha256={fingerprint}\ninvite {invitation}\n{api_lines}"
    ))?;
    let game_servers = GameServers::start(settings, url, control.clone())?;
    let supervisor = Supervisor::new(handle, control, waker, files, game_servers, announcer);
    Ok((supervisor, api, export))
}

fn public_certificate(certificate: &Certificate) -> Result<Option<WatchedCertificate>, Failure> {
    Ok(match certificate {
        Certificate::Own => None,
        Certificate::Given(chain, key) => {
            Some(WatchedCertificate::public(chain.clone(), key.clone())?)
        }
    })
}

/// Players compare the code only on a local network. Elsewhere, they have the invite URL.
fn log_verification_code(fingerprint: Fingerprint, is_announced: bool) {
    let code = fingerprint.verification_code();
    if is_announced {
        tracing::info!("the verification code is {code}");
    } else {
        tracing::debug!("the verification code is {code}");
    }
}

fn log_host_rights(settings: &Settings, has_game_servers: bool) {
    let is_guarded = settings.token_rules().is_some() || settings.scene_rules_file.is_some();
    if settings.host_rights && is_guarded && !has_game_servers {
        tracing::info!(
            "the player with the host role may do what is reserved for the server; if \
             players are not trusted, set host_rights = false"
        );
    }
}

/// Gives the server the mod and the scene rules of each game.
fn load_rules(
    settings: &Settings,
    local: SocketAddr,
    server: &mut Server,
) -> Result<Vec<ModFiles>, Failure> {
    let mut mods = Vec::new();
    for game in settings.games()? {
        mods.push(ModFiles::start(
            &game,
            settings.mod_key_file.as_ref(),
            server,
        )?);
        scene_rules::follow(&game, local, server)?;
    }
    Ok(mods)
}

/// Describes who can connect to the server, and which ports must be open for that.
fn reachability(udp: SocketAddr, tcp: Option<SocketAddr>) -> String {
    let port = udp.port();
    if udp.ip().is_loopback() {
        return format!(
            "only this machine can connect; to accept other machines, set listen to \"[::]:{port}\""
        );
    }
    let tcp = tcp.filter(|tcp| !tcp.ip().is_loopback());
    let fallback = tcp.map_or_else(String::new, |tcp| {
        format!(", or TCP port {} if their network blocks UDP", tcp.port())
    });
    format!("other machines can connect if the firewall lets them reach UDP port {port}{fallback}")
}

/// Returns the URL at which a game server on this machine reaches its room.
fn game_server_url(
    config: &Config,
    players: &ServerEndpoint,
    invitation: &ServerAddress,
) -> String {
    if config.cluster.is_some() {
        return invitation.to_string();
    }
    let mut near = players.local_addr();
    if near.ip().is_unspecified() {
        // "[::]" accepts IPv4 too, and a container often has no "::1".
        near.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    format!("synced://{near}#sha256={}", players.fingerprint())
}

fn bind(
    config: &Config,
    deployment: &dyn Deployment,
    public_identity: Option<ServerIdentity>,
    http: HttpSender,
) -> Result<ClusterEndpoint, Failure> {
    let players = ServerEndpointConfig {
        http: config.settings.api.public.then(|| http.clone()),
        public_identity,
        ..config.player_endpoint(deployment.own_identity()?)
    };
    let peers = PeerEndpointConfig {
        http: Some(http),
        segmentation_offload: config.settings.segmentation_offload,
        ..deployment.peer_endpoint()
    };
    Ok(ClusterEndpoint::bind(players, peers)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reachable_server_names_the_ports_to_open() {
        let any = |port| SocketAddr::from((Ipv4Addr::UNSPECIFIED, port));
        assert!(reachability(any(4870), None).ends_with("UDP port 4870"));
        let text = reachability(any(4870), Some(any(443)));
        assert!(text.contains("UDP port 4870, or TCP port 443"), "{text}");
    }
}
