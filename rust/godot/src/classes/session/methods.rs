//! `SyncedSession`: joining, hosting and leaving.

use std::net::IpAddr;

use godot::classes::{ClassDb, FileAccess};
use godot::{global::Error, prelude::*};
use synced_protocol::mutation::Mutation;
use synced_protocol::{
    id::NodeId,
    presence::{RESUME_GRACE, RESUME_GRACE_MAX},
    room::RoomRequest,
    time::Micros,
};
use synced_scene::LifeEvent;
use synced_transport::CarrierRole;

use super::{
    SyncedSession,
    start::{CONNECT_OPTIONS, identity_dir, profile},
};
use crate::{
    classes::{context, optional::OptionalDictionary},
    engine::error_log,
    features::holding::state::drop_provisional,
    receive::lifecycle::{self, Remains},
    scene::{declaration, player_data},
    send::{hand_over, written},
    session::{
        mods::{GameMods, load_scene_rules},
        monitors,
        network::{self, HostOptions},
        options::Options,
        room_cache, saved_world,
    },
    state::{ChangeStage, FramePart, Label, LostSession, Proposal, Stopwatch, Urgency},
    tracker,
};

const HOST_OPTIONS: [&str; 12] = [
    "identity",
    "player_name",
    "port",
    "address",
    "lan_name",
    "players_max",
    "player_bandwidth",
    "reconnect_msec",
    "mods",
    "scene_rules",
    "world_file",
    "epsilon",
];

#[godot_api(secondary)]
impl SyncedSession {
    /// Joins the server at `url`, which has the form `synced://host:port`. Append `#sha256=...` to
    /// accept only the certificate with that fingerprint.
    ///
    /// For a cluster, list some or all of its servers, as in
    /// `synced://a.example:4870,b.example:4870#sha256=...`, and use the fingerprint of the
    /// certificate authority that signed their certificates. One reachable server is enough,
    /// because it provides the addresses of the others.
    ///
    /// Options: `player_name`; `token`: identifies this player to a server that requires signed
    /// tokens; `fingerprint` or `ca_file`: the certificate to trust;
    /// `timeout_msec` (`5000`); `retry` (`false`): whether to keep trying, with increasing delays,
    /// while the server is unreachable; `reconnect_msec`: how long to try to reconnect after losing
    /// the connection (`300000`, or `12000` after the three seconds that reveal a silent hosting
    /// game);
    /// `mods`: the mods that the server runs, as in [method host], so that their
    /// rejections and changes are predicted in the next frame instead of after a round trip.
    ///
    /// Without a fingerprint or `ca_file`, a server on this machine is trusted, and a server on a
    /// local network is accepted unverified (see [method SyncedSessionLAN.get_verification_code]).
    /// Any other server needs a certificate that the system trusts, or the option
    /// `allow_unverified` (`false`). With a token or a password, an unverified server is always
    /// refused as `untrusted`.
    ///
    /// The option `carrier` is a client [MultiplayerPeer] that leads to a hosting game (see
    /// [method host]), and may still be connecting. Only the fingerprint of `url` is used then.
    /// `url` may be empty with `fingerprint` or `allow_unverified`. `timeout_msec` is `15000`.
    ///
    /// The option `identity` applies to a player without a token (see
    /// [method get_player_identity]). With `true`, the default, all instances of the game on this
    /// device share one save and one identity, which is that of slot `0`. An instance that joins a
    /// server while another is there has the identity of the next free slot. Instances that the
    /// editor has started have a slot each, with its own save. An [int] selects a slot, as does the
    /// environment variable `SYNCED_NODE_SLOT`. A [String] selects a profile on this device by
    /// name. With `false`, the player has no identity.
    ///
    /// Returns [constant OK] immediately if the attempt has started. [signal session_joined] or
    /// [signal session_failed] is emitted later.
    #[func(gd_self)]
    pub(in crate::classes) fn connect_to_server(
        this: Gd<Self>,
        url: GString,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Error {
        Self::begin(this, "connect_to_server", |session, streams| {
            let options = Options::new(&options, &[&CONNECT_OPTIONS[..], &["carrier"]].concat())?;
            let (url, carriers) = (url.to_string(), &session.features.carriers);
            carriers.start(
                options.value("carrier"),
                CarrierRole::Guest,
                |path| match path {
                    Some(path) => session.connect_over(path, &url, &options, streams),
                    None => session.connect(&url, &options, streams, RoomRequest::Default),
                },
            )
        })
    }

    /// Runs a server inside this game and joins it. Others can join over the network with
    /// [method get_invite_url].
    ///
    /// Options: `player_name`; `port` (`4870`, or `0` for any free port); `address` (`"127.0.0.1"`
    /// for this machine only, `"0.0.0.0"` for all interfaces); `players_max` (`64`);
    /// `reconnect_msec` (`300000`): how long an absent player stays in the session and keeps
    /// their nodes (guests must also keep trying for that long: see [method connect_to_server]);
    /// `mods`: the game's rules, as paths of files compiled by `synced mod build`, such
    /// as `["res://rules.elf"]`; `scene_rules`: the path of the exported scene rules, which mods
    /// need in order to spawn; `world_file`: the path of a file from [method save_world], whose
    /// world the session starts with.
    ///
    /// The option `lan_name` announces the session on the local network under this name, which is
    /// cut to 64 bytes. Anyone there can then find it with
    /// [method SyncedSessionLAN.start_discovery], and join. `address` is `"0.0.0.0"` by default in
    /// that case. To be reachable from the internet, see [SyncedPortMapping].
    ///
    /// The option `carrier` is a server [MultiplayerPeer], such as Steam's, over which guests can
    /// join too. The session polls it, takes all its packets, and closes it at the end, so do not
    /// assign it to [member MultiplayerAPI.multiplayer_peer]. Without `address` or `lan_name`,
    /// `port` is `0` by default in that case.
    ///
    /// The option `player_bandwidth` (`1000000`) is the most that one player receives, in bytes per
    /// second. Live data loses detail to stay within it.
    ///
    /// The option `epsilon` (`1e-9`) is the accepted probability that one comparison of a player's
    /// state with the host's misses a difference, from `1e-18` to `0.5`. Smaller values make
    /// checksums longer. Guests use the host's value.
    ///
    /// The option `identity` is the same as for [method connect_to_server].
    ///
    /// Returns [constant ERR_ALREADY_IN_USE] if the port is in use. No signal is emitted in that
    /// case.
    #[func(gd_self)]
    pub(in crate::classes) fn host(
        this: Gd<Self>,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Error {
        Self::begin(this, "host", |session, streams| {
            let options = Options::new(&options, &[&HOST_OPTIONS[..], &["carrier"]].concat())?;
            let (config, profile) = (session.config(&options, streams)?, profile(&options)?);
            session.open_blocks(Some(&options));
            let hosting = host_options(&options)?;
            let carriers = &session.features.carriers;
            carriers.start(options.value("carrier"), CarrierRole::Host, |path| {
                network::host(hosting, path, &identity_dir(), profile, config)
            })
        })
    }

    /// Saves the world of the session that this game hosts to a file, such as
    /// `"user://world.json"`. Pass the file to [method host] as `world_file` to continue the world.
    /// ```gdscript
    /// if SyncedSession.save_world("user://world.json") == OK:
    ///     await SyncedSession.world_saved
    /// ```
    /// The file is written in the background and replaced atomically. Returns [constant OK] if the
    /// save has started, and [signal world_saved] is emitted later. Otherwise prints an error and
    /// returns [constant ERR_UNAVAILABLE] if this game does not host, or [constant ERR_BUSY] if the
    /// previous save is still running.
    ///
    /// Wait for that signal before [method leave]. The file is a backup of one room, which
    /// `synced rooms restore` moves to a dedicated server. [method host] returns
    /// [constant ERR_INVALID_PARAMETER] if it is missing, damaged or from another game.
    #[func(gd_self)]
    fn save_world(_this: Gd<Self>, path: GString) -> Error {
        match saved_world::save(&context::session(), &path.to_string()) {
            Ok(()) => Error::OK,
            Err((error, message)) => {
                error_log::error("SyncedSession.save_world", &message);
                error
            }
        }
    }

    /// Hosts a session, or joins the session that another game already hosts on this machine. To
    /// test a game, call this in every instance: the first one becomes the host. Use
    /// [method is_hosting] to find out which one that is. The options are the same as for
    /// [method host], except `carrier`.
    /// ```gdscript
    /// func _ready() -> void:
    ///     SyncedSession.quick_start()
    /// ```
    /// Returns [constant OK] immediately if the attempt has started. [signal session_joined] or
    /// [signal session_failed] is emitted later. If this player is already in a session, they stay
    /// in it, and [signal session_joined] is emitted again if the scene has changed since.
    #[func(gd_self)]
    fn quick_start(
        this: Gd<Self>,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Error {
        Self::begin(this, "quick_start", |session, streams| {
            let options = Options::new(&options, &HOST_OPTIONS)?;
            let (config, profile) = (session.config(&options, streams)?, profile(&options)?);
            session.open_blocks(Some(&options));
            network::host_or_join(
                host_options(&options)?,
                &identity_dir(),
                profile,
                session.emulated_network.begin_session()?,
                config,
                session.state.borrow().connection.seen_before(),
            )
        })
    }

    #[func(gd_self, rename = _show_joined)]
    fn show_joined(_this: Gd<Self>) {
        context::session().report(LifeEvent::AllNeeded);
        lifecycle::show_joined(&context::session());
    }

    /// Resets the world for every player, for example for a rematch. All spawned nodes are removed,
    /// and every player's current scene is reloaded, which restores its initial state, including
    /// despawned nodes. The players stay in the session. Only a hosting game can call this.
    /// ```gdscript
    /// func _on_rematch_pressed() -> void:
    ///     SyncedSession.reset_world()
    /// ```
    /// If the scene starts the session in its `_ready()`, the players stay in the
    /// current session, and [signal session_joined] is emitted again. Nodes outside the current
    /// scene, such as autoloads, keep the host's state. Returns the proposal's sequence number. If
    /// this game does not run the server, prints an error and returns `0`.
    #[func(gd_self)]
    fn reset_world(_this: Gd<Self>) -> i64 {
        context::session().ensure();
        written::flush(&context::session());
        let sequence = context::session().with(|state| {
            let end = Mutation::EndScene {
                nodes: vec![NodeId::ROOT],
            };
            let is_host = state.connection.is_hosting();
            is_host.then(|| state.propose(Proposal::labeled(end, Label::Reset)))
        });
        match sequence.flatten() {
            Some(sequence) => {
                declaration::declare_outside_scene(&context::session());
                sequence.0.cast_signed()
            }
            None => {
                error_log::error(
                    "SyncedSession.reset_world",
                    "only a game that runs the server can reset the world, and only after \
                     session_joined. To restart a level, let the host call change_level()",
                );
                0
            }
        }
    }

    /// Leaves the session. Spawned nodes are removed, and the scene's own nodes return to their
    /// state from before the session, unless they have [member SyncedNode.carry_over].
    /// [signal session_left] is emitted afterwards. Also cancels [method change_room] and
    /// [method SyncedSessionInvitations.accept].
    ///
    /// A pending request may or may not take effect. It emits [signal mutation_rejected] with
    /// `session_ended`, and prints nothing. To be sure, wait for [signal mutation_confirmed] first.
    /// Later requests are not sent, and another session can start only after [signal session_left].
    ///
    /// Without a session, removes the spawned nodes and clears all ownership, and does not emit
    /// [signal session_left]. After the loss of a session, it also resets the scene, and makes
    /// this game its own host again (see [method is_host]).
    #[func(gd_self)]
    pub(in crate::classes) fn leave(_this: Gd<Self>) {
        let session = context::session();
        let was_orphaned = session.with(|state| {
            state.room_requests.take_invitation();
            state.lost = LostSession::default();
            state.authored.abandon()
        });
        player_data::send(&session, Urgency::Now);
        if session.with(|state| state.connection.is_implicit()) {
            session.with(Remains::of).clear(&session);
        } else {
            hand_over::run(&session);
            session.with(|state| {
                state.connection.leave();
                state.room_requests.advance_change(ChangeStage::Failed);
            });
        }
        if was_orphaned {
            session.with(drop_provisional);
        }
    }
}

impl SyncedSession {
    /// Sends the frame's last changes, and lets a carrier send those that were encrypted while it
    /// was rendered.
    pub(crate) fn after_rendering() {
        let mut watch = Stopwatch::start();
        written::finish_frame(&context::session());
        watch.lap(FramePart::Send);
        context::features().carriers.exchange();
    }

    /// Leaves the session cleanly when the game exits, and joins its threads.
    pub(crate) fn shut_down(mut this: Gd<Self>) {
        error_log::end_session();
        monitors::remove();
        let parts = this.bind().parts();
        parts.into_iter().for_each(disconnect_all);
        disconnect_all(this.clone().upcast());
        // A lambda must be freed before its script language.
        this.set("level_loader", &Callable::invalid().to_variant());
        let features = context::features();
        features
            .device_events
            .with(|events| std::mem::take(events).stop_listening());
        features.grabs.with(std::mem::take);
        features.carried.with(std::mem::take);
        features.xr_tools.with(std::mem::take);
        features.voices.with(std::mem::take);
        let mut state = context::session().with(std::mem::take);
        player_data::finish(&mut state, || features.carriers.exchange());
        let mut connection = std::mem::take(&mut state.connection);
        // Dropping the state waits for a save, which may still need its copy of the world.
        connection.end_local();
        let room_requests = std::mem::take(&mut state.room_requests);
        // Stops the capture threads, which are joined next.
        drop(state);
        tracker::shut_down();
        connection.finish(|| features.carriers.exchange());
        features.carriers.finish();
        room_requests.finish();
        features.lan.with(std::mem::take).finish();
        features.blocks.with(std::mem::take);
        room_cache::finish();
    }
}

pub(super) fn host_options(options: &Options) -> Result<HostOptions, String> {
    // If guests come only over a carrier, no other program can be in the way.
    let is_port_private =
        options.has("carrier") && !options.has("address") && !options.has("lan_name");
    let default_port = if is_port_private {
        0
    } else {
        synced_transport::DEFAULT_PORT
    };
    let port = options.integer("port", default_port.into(), 0..=65_535)? as u16;
    let lan_name = options
        .has("lan_name")
        .then(|| options.text("lan_name", ""))
        .transpose()?;
    let default_address = match lan_name {
        Some(_) => "0.0.0.0",
        None => "127.0.0.1",
    };
    let address = options.text("address", default_address)?;
    let ip: IpAddr = address
        .parse()
        .map_err(|_| format!("address \"{address}\" is not an IP address"))?;
    Ok(HostOptions {
        listen: (ip, port).into(),
        lan_name,
        has_carrier: options.has("carrier"),
        resume_grace: Micros::from_millis(options.integer(
            "reconnect_msec",
            RESUME_GRACE.0 / 1_000,
            0..=RESUME_GRACE_MAX.0 / 1_000,
        )?),
        players_max: options.integer("players_max", 64, 1..=network::HOSTED_PLAYERS_MAX)? as u32,
        player_bandwidth: options.integer(
            "player_bandwidth",
            synced_server_core::config::PLAYER_BANDWIDTH.into(),
            8_000..=1_000_000_000,
        )? as u32,
        epsilon: options.epsilon("epsilon")?,
        mods: GameMods::load(&options.texts("mods")?)?.into_rules(),
        scene_rules: options
            .has("scene_rules")
            .then(|| load_scene_rules(&options.text("scene_rules", "")?))
            .transpose()?,
        described: Some(written_rules()),
        world_file: options
            .has("world_file")
            .then(|| options.text("world_file", ""))
            .transpose()?,
    })
}

/// The scene rules that the plugin has written for this run or this export, if any.
fn written_rules() -> Vec<Vec<u8>> {
    // An export has one file for each scene that it contains.
    let folder = "res://addons/synced_node/scene_rules";
    let ask = |method| ClassDb::singleton().class_call_static("DirAccess", method, vslice![folder]);
    let paths = match std::env::var("SYNCED_HOST_RULES") {
        Ok(path) => vec![path],
        Err(_) if ask("dir_exists_absolute").booleanize() => {
            let names: PackedStringArray = ask("get_files_at").to();
            let names = names.as_slice().iter();
            names.map(|name| format!("{folder}/{name}")).collect()
        }
        Err(_) => Vec::new(),
    };
    let existing = paths.iter().filter(|path| FileAccess::file_exists(*path));
    existing
        .map(|path| FileAccess::get_file_as_bytes(path).to_vec())
        .collect()
}

/// Disconnects all signals. The singleton outlives the script languages, but scripts' lambdas must
/// not.
fn disconnect_all(mut this: Gd<Object>) {
    for signal in this.get_signal_list().iter_shared() {
        let Some(name) = signal.get("name") else {
            continue;
        };
        let name = StringName::from(&name.stringify());
        for connection in this.get_signal_connection_list(&name).iter_shared() {
            if let Some(callable) = connection.get("callable") {
                this.disconnect(&name, &callable.to::<Callable>());
            }
        }
    }
}
