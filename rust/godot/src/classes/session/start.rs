//! `SyncedSession`: starting a session with the game's settings.

use std::{path::PathBuf, time::Duration};

use godot::{classes::ProjectSettings, global::Error, prelude::*};
use synced_client::config::SessionConfig;
use synced_protocol::{
    message::{Game, SignedToken},
    room::RoomRequest,
    time::Micros,
    typed,
};
use synced_transport::{
    CARRIER_HOST_NAME, CarrierPath, Fingerprint, FirstContact, ServerAddress, Trust,
};

use super::SyncedSession;
use crate::{
    classes::{context, driver},
    engine::{
        error_log, game_server,
        profile::{Profile, SLOTS_MAX},
    },
    receive::lifecycle::Remains,
    scene::{hosting, player_data, shift},
    session::{
        monitors,
        network::{self, StartFault},
        options::Options,
        room_cache,
        room_options::RECONNECT_MSEC_MAX,
        settings::{StreamProperties, StreamSettings, initial_delay, standby_connections},
        tuning,
    },
    state::{NetworkThreads, Route, SessionLink},
};

/// The options of every method that connects to a server.
pub(super) const CONNECT_OPTIONS: [&str; 10] = [
    "identity",
    "player_name",
    "token",
    "fingerprint",
    "ca_file",
    "allow_unverified",
    "timeout_msec",
    "retry",
    "reconnect_msec",
    "mods",
];

/// Includes the time in which a store's service looks for a relay.
const CARRIER_CONNECT_TIMEOUT: Duration = Duration::from_secs(15);

impl SyncedSession {
    /// Starts a session by calling `start` with the validated settings. `method` is the name used
    /// in error messages.
    pub(super) fn begin<L: Into<SessionLink>>(
        mut this: Gd<Self>,
        method: &str,
        start: impl FnOnce(&Self, StreamSettings) -> Result<L, StartFault>,
    ) -> Error {
        shift::follow(&context::session());
        let ticket = game_server::ticket();
        let is_quick = method == "quick_start" && ticket.is_none();
        if !context::session().with(|state| state.connection.is_offline()) {
            return Self::begin_again(this, method, is_quick || ticket.is_some());
        }
        // What scripts have assigned so far belongs to the device.
        player_data::take_assignments(&context::session());
        let started = this.bind().start(|session, streams| match &ticket {
            Some(ticket) => session
                .connect_game_server(ticket, streams)
                .map(SessionLink::from),
            None => start(session, streams).map(Into::into),
        });
        if started.is_err() && ticket.is_some() {
            game_server::quit(1);
        }
        match started {
            Ok((link, streams)) => {
                let (remains, is_hosting) = context::session().with(|state| {
                    let remains = state.connection.is_implicit().then(|| Remains::of(state));
                    state.connection.begin(link);
                    hosting::begin(state);
                    state.room_requests.take_invitation();
                    state.clock.begin(initial_delay(streams.playout));
                    state.clock.set_prediction_max(streams.prediction_max);
                    (remains, state.connection.is_hosting())
                });
                if is_quick && is_hosting {
                    godot_print!(
                        "SyncedSession: hosting a session. Other instances on this machine will \
                         join it"
                    );
                } else if is_quick {
                    godot_print!(
                        "SyncedSession: joining the session that is hosted on this machine"
                    );
                }
                driver::add_to_tree(&mut this);
                monitors::add(&context::session());
                player_data::follow(&context::session());
                if let Some(remains) = remains {
                    remains.clear(&context::session());
                }
                Error::OK
            }
            Err(StartFault::PortTaken(message)) => {
                let place = format!("SyncedSession.{method}");
                error_log::print(error_log::Severity::Notice, &place, &message, "");
                Error::ERR_ALREADY_IN_USE
            }
            Err(StartFault::Other(message)) => {
                error_log::error(&format!("SyncedSession.{method}"), &message);
                Error::ERR_INVALID_PARAMETER
            }
        }
    }

    /// Answers a start during a session. A start that `accepts_any` session succeeds, as does one
    /// from a scene that the session has reloaded.
    fn begin_again(mut this: Gd<Self>, method: &str, accepts_any: bool) -> Error {
        let (is_reopened, is_ending) = context::session().with(|state| {
            // Another session follows a change of rooms by itself.
            let is_ending = state.connection.is_leaving() && state.room_requests.change().is_none();
            (state.is_scene_reopened(), is_ending)
        });
        let fault = if is_ending {
            "the session is still ending. Wait for session_left first."
        } else if is_reopened || accepts_any {
            this.call_deferred("_show_joined", &[]);
            return Error::OK;
        } else {
            "a session is already running. Call leave() and wait for session_left first."
        };
        error_log::error(&format!("SyncedSession.{method}"), fault);
        Error::ERR_ALREADY_EXISTS
    }

    pub(super) fn start<L>(
        &self,
        start: impl FnOnce(&Self, StreamSettings) -> Result<L, StartFault>,
    ) -> Result<(L, StreamSettings), StartFault> {
        let properties = StreamProperties {
            playout_delay_min_msec: self.playout_delay_min_msec,
            playout_delay_max_msec: self.playout_delay_max_msec,
            max_prediction_msec: self.max_prediction_msec,
            batch_interval_msec: tuning::number("batch_interval_msec")?,
            local_delta_max_count: tuning::integer("local_delta_max_count")?,
            local_delta_max_age_msec: tuning::number("local_delta_max_age_msec")?,
            global_data_update_interval_msec: tuning::number("global_data_update_interval_msec")?,
            tracker_redundancy: tuning::integer("tracker_redundancy")?,
            live_precision: self.live_precision.0,
        };
        // The frames read the budget themselves, and cannot report a wrong one.
        tuning::number("apply_budget_usec")?;
        let streams = properties.check()?;
        Ok((start(self, streams)?, streams))
    }

    /// Starts a client for a room of the server at `url`.
    pub(super) fn connect(
        &self,
        url: &str,
        options: &Options,
        streams: StreamSettings,
        room: RoomRequest,
    ) -> Result<NetworkThreads, StartFault> {
        let route = self.route(url, options, streams, room)?;
        network::connect(route, self.state.borrow().connection.seen_before())
    }

    /// Starts a client for the game that hosts at the other end of a carrier.
    pub(super) fn connect_over(
        &self,
        carrier: CarrierPath,
        url: &str,
        options: &Options,
        streams: StreamSettings,
    ) -> Result<NetworkThreads, StartFault> {
        // A carrier can lead anywhere, so a local address in the URL earns no trust.
        let is_pinned = !url.is_empty() && address(url)?.fingerprint().is_some();
        let url = if is_pinned { url } else { CARRIER_HOST_NAME };
        let mut route = self.route(url, options, streams, RoomRequest::Default)?;
        if !is_pinned && !matches!(route.trust, Trust::Fingerprint(_) | Trust::FirstUse { .. }) {
            return Err(StartFault::Other(
                "the host behind a carrier cannot be verified without its fingerprint. Pass its \
                 whole invite URL, or set the option \"allow_unverified\""
                    .to_owned(),
            ));
        }
        if !options.has("timeout_msec") {
            route.timeout = CARRIER_CONNECT_TIMEOUT;
        }
        route.carrier = Some(carrier);
        network::connect(route, self.state.borrow().connection.seen_before())
    }

    pub(super) fn route(
        &self,
        url: &str,
        options: &Options,
        streams: StreamSettings,
        room: RoomRequest,
    ) -> Result<Route, StartFault> {
        let (address, timeout) = (address(url)?, timeout(options)?);
        let mut config = self.config(options, streams)?;
        let profile = profile(options)?;
        self.open_blocks(Some(options));
        // A short timeout is meant for an unreachable server, and must not cut a download short.
        let answer_timeout = Micros(timeout.as_micros() as u64);
        config.handshake_timeout = config.handshake_timeout.max(answer_timeout);
        config.retry.first_connect = options.boolean("retry")?;
        config.token = token(options)?;
        config.room = room;
        Ok(Route {
            trust: trust(&address, options)?,
            is_foreign: false,
            contact: FirstContact::default(),
            address,
            timeout,
            config,
            profile,
            mods: options.texts("mods")?,
            conditioner: Some(self.emulated_network.begin_session()?),
            udp_history: self.udp_history.clone(),
            carrier: None,
            cache_bytes: room_cache::size_bytes(self.cache_size_mb)?,
            cache_dir: Some(cache_dir()),
        })
    }

    /// Starts to read the blocks and the data of the profile that the options select.
    pub(super) fn open_blocks(&self, options: Option<&Options>) {
        let chosen = options.and_then(|options| profile(options).ok()?);
        // A player without an identity has this instance's own files.
        let profile = chosen.unwrap_or_else(|| Profile::own(identity_dir()));
        self.features
            .blocks
            .with(|blocks| blocks.open(profile.block_file()));
        // The device's data stays with its profile until the game names another.
        if options.is_some_and(|options| options.has("identity")) {
            self.state
                .with(|state| state.player_data.set_folder(profile.data_folder()));
        }
    }

    pub(in crate::classes) fn default_data_folder() -> PathBuf {
        Profile::own(identity_dir()).data_folder()
    }

    pub(super) fn game(&self) -> Game {
        let setting = |value: &GString, name: &str| {
            if value.is_empty() {
                ProjectSettings::singleton()
                    .get_setting(name)
                    .stringify()
                    .to_string()
            } else {
                value.to_string()
            }
        };
        Game {
            name: setting(&self.game_name, "application/config/name"),
            version: setting(&self.game_version, "application/config/version"),
        }
    }

    pub(super) fn config(
        &self,
        options: &Options,
        streams: StreamSettings,
    ) -> Result<SessionConfig, String> {
        let name = options.text("player_name", &self.player_name.to_string())?;
        let mut config = SessionConfig {
            live: streams.live,
            playout: streams.playout,
            standby_connections: standby_connections(tuning::integer("standby_connections")?)?,
            observers: self.state.with(|state| state.view.begin_session()),
            ..SessionConfig::new(self.game(), name)
        };
        let span = options.integer("reconnect_msec", 0, 0..=RECONNECT_MSEC_MAX)?;
        if options.has("reconnect_msec") {
            config.retry.give_up_after = Some(Micros::from_millis(span));
            config.retry.give_up_host_after = Micros::from_millis(span);
        }
        Ok(config)
    }
}

/// Returns the profile that the option `identity` selects, or `None` for no identity.
pub(super) fn profile(options: &Options) -> Result<Option<Profile>, String> {
    let (folder, key) = (identity_dir(), "identity");
    Ok(match options.value(key).map(|value| value.get_type()) {
        None => Some(Profile::own(folder)),
        Some(VariantType::BOOL) => options.boolean(key)?.then(|| Profile::own(folder)),
        Some(VariantType::INT) => {
            let slot = options.integer(key, 0, 0..=u64::from(SLOTS_MAX - 1))?;
            Some(Profile::in_slot(folder, slot as u32))
        }
        Some(_) => {
            let name = options.text(key, "");
            let name =
                name.map_err(|_| "option \"identity\" must be a bool, an int or a String")?;
            Some(Profile::named(folder, name))
        }
    })
}

pub(super) fn address(url: &str) -> Result<ServerAddress, String> {
    url.parse().map_err(|fault| format!("\"{url}\": {fault}"))
}

pub(super) fn timeout(options: &Options) -> Result<Duration, String> {
    options
        .integer("timeout_msec", 5_000, 1..=600_000)
        .map(Duration::from_millis)
}

pub(super) fn token(options: &Options) -> Result<SignedToken, String> {
    let line = typed::displayable(&options.text("token", "")?);
    Ok(SignedToken(line.trim_matches('"').to_owned()))
}

/// Reads from the options which certificates to trust.
pub(super) fn trust(address: &ServerAddress, options: &Options) -> Result<Trust, String> {
    let allows_public = options.boolean("allow_unverified")?;
    let (pin, roots) = (
        options.text("fingerprint", "")?,
        options.text("ca_file", "")?,
    );
    match (pin.as_str(), roots.as_str()) {
        ("", "") => Ok(Trust::for_address(address, allows_public)),
        (pin, "") => pin
            .parse::<Fingerprint>()
            .map(Trust::Fingerprint)
            .map_err(|fault| format!("fingerprint: {fault}")),
        ("", roots) => Ok(Trust::Roots(absolute_path(roots))),
        _ => Err("fingerprint and ca_file cannot both be set".to_owned()),
    }
}

/// The directory for the device key, and for the certificate of a hosting game.
pub(super) fn identity_dir() -> PathBuf {
    absolute_path("user://synced_node")
}

/// The directory for the stored rooms.
pub(super) fn cache_dir() -> PathBuf {
    identity_dir().join("cache")
}

pub(super) fn absolute_path(path: &str) -> PathBuf {
    let path = ProjectSettings::singleton().globalize_path(path);
    PathBuf::from(path.to_string())
}
