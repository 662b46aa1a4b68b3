//! Starts the client thread, and the server thread if this game hosts.

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::Path,
    sync::{Arc, Mutex, mpsc},
    time::Duration,
};

use synced_client::{
    LateReporter, RoomBrowser,
    config::{RetryPolicy, SessionConfig},
    limits::SESSION_MEMORY_MAX,
    session::Session,
    session_channel::session_channel,
};
use synced_protocol::{
    id::LogIndex,
    link::CloseCode,
    message::{Game, JoinKey, ResumeToken, RoomQuery, SignedToken},
    sketch::Epsilon,
    time::Micros,
};
use synced_server_core::{
    RuleFactory, Server, ServerConfig,
    scene_rules::{SceneDescription, SceneRules},
    write_snapshot,
};
use synced_transport::{
    AddressError, CarrierPath, ClientEndpoint, ClientEndpointConfig, DriverHandle, FirstContact,
    NetworkConditioner, ServerAddress, ServerEndpoint, ServerEndpointConfig, ServerIdentity,
    TransportError, Trust, UdpHistory, Waker, clock,
    lan::{Announcement, Announcer},
    limits::CARRIER_PEER_MESSAGES_MAX,
    random_bytes, reachable_ip,
};
use synced_world::World;

use super::{
    device_key::ServerKey, mods::GameMods, room_cache::RoomFiles, saved_world, server_log,
};
use crate::{
    engine::{heap::SessionMemory, profile::Profile},
    state::{HostedWorld, LocalSession, NetworkThreads, ObservedServer, Route, SeenTimes},
};

/// Why a session could not start.
#[derive(Debug)]
pub(crate) enum StartFault {
    PortTaken(String),
    Other(String),
}

impl From<String> for StartFault {
    fn from(message: String) -> Self {
        Self::Other(message)
    }
}

impl From<TransportError> for StartFault {
    fn from(error: TransportError) -> Self {
        match &error {
            TransportError::Bind { source, .. }
                if source.kind() == std::io::ErrorKind::AddrInUse =>
            {
                Self::PortTaken(error.to_string())
            }
            _ => Self::Other(error.to_string()),
        }
    }
}

/// The most players that a hosting game can admit, including its own.
pub(crate) const HOSTED_PLAYERS_MAX: u64 = 1_024;

/// The options of a hosting game.
pub(crate) struct HostOptions {
    pub listen: SocketAddr,
    /// The name under which the session is announced on the local network.
    pub lan_name: Option<String>,
    pub players_max: u32,
    /// Whether guests can join over a carrier.
    pub has_carrier: bool,
    /// How long a disconnected player stays in the session.
    pub resume_grace: Micros,
    /// The most that one player receives, in bytes per second.
    pub player_bandwidth: u32,
    /// The accepted probability that one comparison of two replicas misses a difference.
    pub epsilon: Epsilon,
    /// The game's rules.
    pub mods: RuleFactory,
    /// The exported scenes, from which mods spawn.
    pub scene_rules: Option<SceneRules>,
    /// Without those, the game describes its scenes while it runs. It begins with the files that
    /// the plugin has written, if any. `None` if there will be no guests.
    pub described: Option<Vec<Vec<u8>>>,
    /// The path of the saved world to start with.
    pub world_file: Option<String>,
}

/// Starts a client. Does not wait for the connection.
pub(crate) fn connect(mut route: Route, seen: &SeenTimes) -> Result<NetworkThreads, StartFault> {
    if route.has_secret() {
        route.trust.require_verification();
    }
    let predicted = GameMods::load(&route.mods)?.into_prediction();
    let mut session = route.config.clone();
    if let Some(key) = route.address.key() {
        session.token = SignedToken(key.to_owned());
    }
    session.seen = seen.of(&route);
    let device = ServerKey::of(&route);
    let endpoint = endpoint(&route)?;
    let waker = Waker::new();
    let wake = waker.clone();
    let mut session = Session::new(
        session,
        JoinKey(random_bytes()?),
        u64::from_le_bytes(random_bytes()?),
    );
    // A hosting game and a game server trust their server, and the whole room depends on them.
    let memory = SessionMemory::open(match route.config.host_token {
        Some(_) => usize::MAX,
        None => SESSION_MEMORY_MAX,
    });
    session.limit_memory_by(Box::new(memory.clone()));
    if let Some(device) = device {
        session.identify_by(Box::new(device));
    }
    if let Some(rules) = predicted {
        session.predict_by(rules);
    }
    if let Some(folder) = route.cache_dir.clone().filter(|_| route.cache_bytes > 0)
        && let Some(server) = route.server_name()
    {
        session.cache_in(Box::new(RoomFiles::new(
            folder,
            route.cache_bytes,
            route.config.game.clone(),
            server,
            memory.clone(),
        )));
    }
    let (channel, logic) = session_channel(session, move || wake.wake());
    let client = endpoint.spawn(logic, waker)?;
    Ok(NetworkThreads::new(channel, client, route, memory))
}

fn endpoint(route: &Route) -> Result<ClientEndpoint, TransportError> {
    let mut config = ClientEndpointConfig::new(route.address.clone());
    config.trust = route.trust.clone();
    config.contact = route.contact.clone();
    config.connect_timeout = route.timeout;
    config.conditioner = route.conditioner.clone();
    config.udp_history = route.udp_history.clone();
    config.carrier = route.carrier.clone();
    ClientEndpoint::new(config)
}

/// Starts sending a report by the route of a session that has ended.
pub(crate) fn report_late(
    route: &Route,
    reporter: LateReporter,
) -> Result<DriverHandle<LateReporter>, TransportError> {
    endpoint(route)?.spawn(reporter, Waker::new())
}

/// Starts fetching a list of rooms from the server at `address`.
pub(crate) fn list_rooms(
    address: ServerAddress,
    trust: Trust,
    timeout: Duration,
    udp_history: UdpHistory,
    query: RoomQuery,
) -> Result<DriverHandle<RoomBrowser>, TransportError> {
    let mut config = ClientEndpointConfig::new(address);
    config.trust = trust;
    if !query.token.0.is_empty() {
        config.trust.require_verification();
    }
    config.connect_timeout = timeout;
    config.udp_history = udp_history;
    // As in a session, connecting and answering each get the timeout.
    let browser = RoomBrowser::new(query, Micros(2 * timeout.as_micros() as u64));
    ClientEndpoint::new(config)?.spawn(browser, Waker::new())
}

/// Starts a server in this process, and a client that joins it.
pub(crate) fn host(
    options: HostOptions,
    carrier: Option<CarrierPath>,
    identity_dir: &Path,
    profile: Option<Profile>,
    mut session: SessionConfig,
) -> Result<NetworkThreads, StartFault> {
    let (listen, lan_name) = (options.listen, options.lan_name.clone());
    let (server, world) = embedded_server(options, &mut session)?;
    let identity = ServerIdentity::load_or_create(identity_dir)?;
    let mut endpoint = ServerEndpointConfig::new(listen, identity);
    endpoint.close_code = CloseCode::HostLeft;
    endpoint.carrier = carrier.clone();
    let endpoint = ServerEndpoint::bind(endpoint)?;
    let (port, fingerprint) = (endpoint.local_addr().port(), endpoint.fingerprint());
    let announcement = lan_name.map(|name| Announcement {
        name,
        game: session.game.clone(),
        listen: endpoint.local_addr(),
        fingerprint,
    });
    let announcer = announcement
        .map(|announcement| Announcer::start(announcement, server_log::warn))
        .transpose()
        .map_err(|error| format!("option \"lan_name\": {error}"))?;
    let (server, guests) = ObservedServer::new(server);
    let server = endpoint.spawn(server, Waker::new())?;
    let invite = address(reachable_ip(listen.ip()), port)?.pinned(fingerprint);
    let near = address(loopback(listen.ip()), port)?.pinned(fingerprint);
    // There is no network between a host and its own server, so no conditions are emulated.
    let route = near_route(near, None, profile, session);
    let threads = connect(route, &SeenTimes::default())?;
    Ok(threads.with_server(server, guests, announcer, carrier, invite, world))
}

/// Creates a server and its only client, which the main thread runs.
pub(crate) fn local(
    options: HostOptions,
    mut session: SessionConfig,
) -> Result<LocalSession, StartFault> {
    let (server, world) = embedded_server(options, &mut session)?;
    let client = Session::new(
        session,
        JoinKey(random_bytes()?),
        u64::from_le_bytes(random_bytes()?),
    );
    Ok(LocalSession::new(client, server, world))
}

/// Creates a server for this process, and makes the client with the settings `session` its host.
fn embedded_server(
    options: HostOptions,
    session: &mut SessionConfig,
) -> Result<(Server, HostedWorld), StartFault> {
    let game = session.game.name.clone();
    let saved = options
        .world_file
        .as_ref()
        .map(|path| saved_world::load(path, &game))
        .transpose()?;
    let is_loaded = saved.is_some();
    let bans = saved.iter().flat_map(World::bans).copied().collect();
    let host_token = ResumeToken(random_bytes()?);
    let mut config = server_config(&session.game, &options);
    config.host_token = Some(host_token);
    config.waits_for_host = true;
    // The server keeps its own maximum age, or the host's changes would wait twice.
    config.push.local_delta_max_count = session.live.push.local_delta_max_count;
    config.push.global_data_update_interval = session.live.push.global_data_update_interval;
    session.host_token = Some(host_token);
    // The options limit the wait for guests, and not this game's return to its own server.
    session.retry = RetryPolicy::default();
    server_log::collect();
    let invitation_key = Arc::clone(&config.invitation_key);
    let mut server = start_server(config, saved)?;
    let supplement = server.supplement_saves();
    let supplement = supplement.ok_or_else(|| "the server has no world".to_owned())?;
    server.set_rules(&session.game, options.mods);
    let mut scenes = None;
    if let Some(rules) = options.scene_rules {
        server.follow_scenes(&session.game, rules);
    } else if let Some(files) = options.described {
        let (sender, receiver) = mpsc::channel();
        if !files.is_empty() {
            // The server's thread parses the files.
            let _ = sender.send(SceneDescription::Files(files));
        }
        server.follow_host(receiver);
        scenes = Some(sender);
    }
    Ok((
        server,
        HostedWorld {
            game,
            is_loaded,
            scenes,
            bans,
            invitation_key,
            supplement: Arc::new(Mutex::new(supplement)),
        },
    ))
}

/// Like [`host`], but joins the existing server if the port is in use.
pub(crate) fn host_or_join(
    options: HostOptions,
    identity_dir: &Path,
    profile: Option<Profile>,
    conditioner: NetworkConditioner,
    session: SessionConfig,
    seen: &SeenTimes,
) -> Result<NetworkThreads, StartFault> {
    let listen = options.listen;
    match host(
        options,
        None,
        identity_dir,
        profile.clone(),
        session.clone(),
    ) {
        Err(StartFault::PortTaken(_)) => {
            let near = address(loopback(listen.ip()), listen.port())?;
            connect(near_route(near, Some(conditioner), profile, session), seen)
        }
        started => started,
    }
}

/// The timeout for connecting to a server on this machine.
const CONNECT_TIME_MAX: Duration = Duration::from_secs(5);

/// The route to a server on this machine.
fn near_route(
    address: ServerAddress,
    conditioner: Option<NetworkConditioner>,
    profile: Option<Profile>,
    config: SessionConfig,
) -> Route {
    Route {
        // A host can show its verification code at once.
        contact: address
            .fingerprint()
            .map(FirstContact::known)
            .unwrap_or_default(),
        address,
        trust: Trust::default(),
        is_foreign: false,
        timeout: CONNECT_TIME_MAX,
        conditioner,
        udp_history: UdpHistory::default(),
        carrier: None,
        config,
        profile,
        mods: Vec::new(),
        cache_dir: None,
        cache_bytes: 0,
    }
}

fn start_server(config: ServerConfig, saved: Option<World>) -> Result<Server, StartFault> {
    let server = match saved.filter(|world| world.log_index() > LogIndex::ZERO) {
        Some(world) => {
            let index = world.log_index();
            let parts = write_snapshot(world).map_err(|error| error.to_string())?;
            Server::from_snapshot(config, random_bytes()?, index, parts)
        }
        None => Server::new(config, random_bytes()?),
    };
    Ok(server.map_err(|error| error.to_string())?)
}

fn server_config(game: &Game, options: &HostOptions) -> ServerConfig {
    let mut config = ServerConfig::new(game.clone());
    config.epoch_offset = clock::unix_now() - clock::now();
    config.players_max = options.players_max;
    config.resume_grace = options.resume_grace;
    config.limits.player_bandwidth = options.player_bandwidth;
    if options.has_carrier {
        // After a stall, a carrier delivers a whole congestion window at once, which is no flood.
        config.limits.datagrams.burst = CARRIER_PEER_MESSAGES_MAX as u32;
    }
    config.epsilon = options.epsilon;
    config.rooms.is_enabled = false;
    config
}

fn address(ip: IpAddr, port: u16) -> Result<ServerAddress, StartFault> {
    SocketAddr::new(ip, port)
        .to_string()
        .parse()
        .map_err(|fault: AddressError| StartFault::Other(fault.to_string()))
}

/// The address at which a client in this process reaches the server. `::` also accepts IPv4, and
/// can be bound on a machine that lacks `::1`.
const fn loopback(listen: IpAddr) -> IpAddr {
    if listen.is_unspecified() {
        IpAddr::V4(Ipv4Addr::LOCALHOST)
    } else {
        listen
    }
}
