//! Runs a server, from its start to its stop.

use synced_consensus::RaftConfig;
use synced_server_core::{Server, ServerConfig};
use synced_transport::{ServerAddress, ServerEndpoint, ServerIdentity, Waker, clock, reachable_ip};
use tokio::runtime::{self, Runtime};

use super::{
    admin_file,
    ban_file::BanFile,
    certificate_files::CertificateFiles,
    cluster_member,
    disk::StoreDisk,
    mod_files::ModFiles,
    monitored_server::{MonitoredServer, ServerControl},
    scene_rules,
    stats_file::StatsFile,
    stop_requests::StopRequests,
    supervisor::{RunningServer, TransportMeters},
    world_dir::KeptWorld,
};
use crate::{
    auth::{self, random_secret::random_secret},
    config::{Certificate, Config, values::FilePath},
    exit::{Exit, Failure},
};

/// Runs until a signal asks to stop.
pub(crate) fn serve(config: Config, until_input_ends: bool) -> Result<(), Failure> {
    let runtime = runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(Failure::unforeseen)?;
    // Before anything is printed, so that no early signal is missed.
    let stops = {
        let _within = runtime.enter();
        StopRequests::listen(until_input_ends).map_err(Failure::unforeseen)?
    };
    let stats_file = config.settings.stats_file.as_ref();
    let stats_file = stats_file.map(|file| StatsFile::new(&file.0));
    match config.cluster.clone() {
        None => alone(config, &runtime, stops, stats_file),
        Some(cluster) => cluster_member::serve(config, cluster, &runtime, stops, stats_file),
    }
}

fn alone(
    config: Config,
    runtime: &Runtime,
    stops: StopRequests,
    stats_file: Option<StatsFile>,
) -> Result<(), Failure> {
    let endpoint = ServerEndpoint::bind(config.player_endpoint(identity(&config)?))?;
    let invitation = invitation(&config, &endpoint)?;
    let certificate_files = CertificateFiles::of(&config.certificate, endpoint.certificate());
    let (control, waker) = (ServerControl::default(), Waker::new());
    let token_rules = config.settings.token_rules();
    let Created {
        mut server,
        disk,
        secret,
    } = create(config.server, config.settings.world_dir)?;
    let (local, fingerprint) = (endpoint.local_addr(), endpoint.fingerprint());
    auth::require(token_rules, &secret, local, &mut server)?;
    let mod_files = ModFiles::start(
        &config.settings.mods,
        config.settings.mod_key_file.as_ref(),
        &mut server,
    )?;
    let scene_rules = config.settings.scene_rules_file.as_ref();
    scene_rules::follow(scene_rules, local, &mut server)?;
    let ban_file = BanFile::of(&config.settings.data_dir.0, &mut server);
    let monitored = MonitoredServer::new(server, control.clone());
    let meters = TransportMeters {
        players: endpoint.stats(),
        peers: None,
    };
    meters.write(stats_file.as_ref(), &monitored.report())?;
    let handle = match disk {
        Some(disk) => endpoint.spawn_with_disk(monitored, disk, waker.clone()),
        None => endpoint.spawn(monitored, waker.clone()),
    }?;
    admin_file::listen(&config.settings.data_dir.0, control.clone(), waker.clone())?;
    let running = RunningServer {
        handle,
        control,
        waker,
        meters,
        stats_file,
        mod_files,
        certificate_files,
        ban_file,
    };
    running.print_addresses(local, fingerprint, &invitation)?;
    running.until_stopped(runtime, stops)
}

struct Created {
    server: Server,
    /// Keeps the world, if there is a folder for it.
    disk: Option<StoreDisk>,
    /// By which the server knows players again, as long as its world is there.
    secret: [u8; 32],
}

fn create(config: ServerConfig, world_dir: Option<FilePath>) -> Result<Created, Failure> {
    let Some(FilePath(folder)) = world_dir else {
        tracing::info!("the world ends with this server: --world-dir FOLDER keeps it");
        let secret = random_secret()?;
        return Ok(Created {
            server: Server::new(config, secret).map_err(Failure::unforeseen)?,
            disk: None,
            secret,
        });
    };
    let KeptWorld { opened, resume_key } = KeptWorld::open(&folder, &config.game.name)?;
    let raft = RaftConfig {
        durability: opened.identity.durability,
        ..RaftConfig::new(opened.identity.replica())
    };
    let server = Server::stored(config, raft, opened.groups, resume_key, clock::now())
        .map_err(|error| Failure::new(Exit::Storage, error))?;
    let nodes = server.world().nodes().len();
    tracing::info!("the world in {} has {nodes} nodes", folder.display());
    Ok(Created {
        server,
        disk: Some(StoreDisk::new(opened.store)),
        secret: resume_key,
    })
}

fn identity(config: &Config) -> Result<ServerIdentity, Failure> {
    let identity = match &config.certificate {
        Certificate::Own(folder) => ServerIdentity::load_or_create(folder),
        Certificate::Given(chain, key) => ServerIdentity::load(chain, key),
    };
    identity.map_err(Failure::from)
}

/// The URL that players connect to.
fn invitation(config: &Config, endpoint: &ServerEndpoint) -> Result<ServerAddress, Failure> {
    let local = endpoint.local_addr();
    let host = match &config.settings.public_host {
        Some(host) => host.0.clone(),
        None => reachable_ip(local.ip()).to_string(),
    };
    let place = if host.contains(':') {
        format!("[{host}]:{}", local.port())
    } else {
        format!("{host}:{}", local.port())
    };
    let address: ServerAddress = place
        .parse()
        .map_err(|error| Failure::configuration(format_args!("public_host: {error}")))?;
    Ok(address.pinned(endpoint.fingerprint()))
}
