//! `SyncedSession`: joining, hosting and leaving.

use std::{net::IpAddr, time::Duration};

use godot::{global::Error, prelude::*};
use synced_protocol::{id::NodeId, message::SignedToken, time::Micros};
use synced_transport::ServerAddress;

use super::{
    SyncedSession,
    start::{identity_dir, trust},
};
use crate::{
    classes::{context, optional::OptionalDictionary},
    receive::lifecycle,
    scene::{
        binding::{self, BindingTime},
        ending,
    },
    send::written,
    session::{
        mods::GameMods,
        monitors,
        network::{self, HostOptions},
        options::Options,
    },
    state::SessionState,
    tracker,
};

const HOST_OPTIONS: [&str; 6] = [
    "player_name",
    "port",
    "address",
    "players_max",
    "reconnect_msec",
    "mods",
];
/// How long a game that hosts keeps a player whose connection is lost.
const RECONNECT_MSEC: u64 = 10_000;

#[godot_api(secondary)]
impl SyncedSession {
    /// Joins the server at `url`: `synced://host:port`, with `#sha256=...` appended to accept only that certificate.
    ///
    /// If a session has several servers, `synced://a.example:4870,b.example:4870#sha256=...` names some or all of them, and the
    /// fingerprint is that of the authority that signed their certificates. Any server that answers is enough: it knows the others.
    ///
    /// Options: `player_name`; `token`: says who this player is, for a server that lets in only players with a signed token;
    /// `fingerprint` or `ca_file` for the certificate (without either, a server on this machine is
    /// trusted, and any other needs a certificate that the system trusts); `timeout_msec` (`5000`); `retry` (`false`): whether to
    /// try again, with growing pauses, while there is no server; `reconnect_msec`: how long to try after the connection was lost
    /// (`60000`, and `1500` where the server runs in a player's game, which nobody starts again); `mods`: the mods that the server
    /// runs, as for [method host]: what they will reject or change is shown in the next frame, and not only when the server has answered.
    ///
    /// Returns [constant OK] at once if the attempt has begun. [signal session_joined] or [signal session_failed] follows.
    #[func(gd_self)]
    fn connect_to_server(
        this: Gd<Self>,
        url: GString,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Error {
        let known = [
            "player_name",
            "token",
            "fingerprint",
            "ca_file",
            "timeout_msec",
            "retry",
            "reconnect_msec",
            "mods",
        ];
        Self::begin(this, "connect_to_server", |session, streams| {
            let options = Options::new(&options, &known)?;
            let address: ServerAddress = url
                .to_string()
                .parse()
                .map_err(|fault| format!("\"{url}\": {fault}"))?;
            let timeout =
                Duration::from_millis(options.integer("timeout_msec", 5_000, 1..=600_000)?);
            let mut config = session.config(&options, streams)?;
            config.retry.first_connect = options.boolean("retry", false)?;
            config.token = SignedToken(options.text("token", "")?.trim().to_owned());
            let predicted = GameMods::load(&options)?.into_prediction();
            let conditioner = Some(session.emulated_network.begin_session()?);
            let trust = trust(&options)?;
            network::connect(address, trust, timeout, conditioner, config, predicted)
        })
    }

    /// Runs a server inside this game and joins it. Others can join over the network with [method get_invite_url].
    ///
    /// Options: `player_name`; `port` (`4870`, `0` for any); `address` (`"127.0.0.1"` for this machine only, `"0.0.0.0"` for
    /// everyone); `players_max` (`64`); `reconnect_msec` (`10000`): how long a player whose connection is lost stays in the session, with all
    /// that the player owns. Others come back within that time only if they try as long: see [method connect_to_server]; `mods`: the game's
    /// rules, as paths of files that [code]synced mod build[/code] has compiled, like `["res://rules.elf"]`.
    ///
    /// Returns [constant ERR_ALREADY_IN_USE] if the port is taken, and emits nothing then.
    #[func(gd_self)]
    fn host(
        this: Gd<Self>,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Error {
        Self::begin(this, "host", |session, streams| {
            let options = Options::new(&options, &HOST_OPTIONS)?;
            let config = session.config(&options, streams)?;
            network::host(
                host_options(&options, &session.state.borrow())?,
                &identity_dir(),
                config,
            )
        })
    }

    /// Hosts a session, or joins the one that another game hosts on this machine already. To try a game out, let every instance call
    /// it: the first one hosts. [method is_hosting] tells which one that is. The options are those of [method host].
    /// ```gdscript
    /// func _ready() -> void:
    ///     SyncedSession.quick_start()
    /// ```
    /// Returns [constant OK] at once if the attempt has begun. [signal session_joined] or [signal session_failed] follows. In a session
    /// already, this player stays there; a scene that was opened since is told by [signal session_joined], too.
    #[func(gd_self)]
    fn quick_start(
        this: Gd<Self>,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Error {
        Self::begin(this, "quick_start", |session, streams| {
            let options = Options::new(&options, &HOST_OPTIONS)?;
            let config = session.config(&options, streams)?;
            network::host_or_join(
                host_options(&options, &session.state.borrow())?,
                &identity_dir(),
                session.emulated_network.begin_session()?,
                config,
            )
        })
    }

    #[func(gd_self, rename = _show_joined)]
    fn show_joined(_this: Gd<Self>) {
        binding::run(&context::session(), BindingTime::BetweenCommits);
        lifecycle::show_joined(&context::session());
    }

    /// Begins the world anew for every player, for a rematch: what was spawned is gone, and every player's current scene is opened again, so
    /// that all in it is as it was in the beginning, what was despawned, too. The players stay in the session. Only the player who hosts can do
    /// this.
    /// ```gdscript
    /// func _on_rematch_pressed() -> void:
    ///     SyncedSession.reset_world()
    /// ```
    /// If the scene starts the session in its [code]_ready()[/code], players stay in this one, and [signal session_joined] follows again. What is
    /// outside of the current scene, such as an autoload, stays as the host has it. Returns the proposal's sequence number, `0` with an
    /// error for who does not host.
    #[func(gd_self)]
    fn reset_world(_this: Gd<Self>) -> i64 {
        written::flush(&context::session(), None);
        let sequence = context::session().with(|state| {
            let is_host = state.connection().is_hosting();
            is_host.then(|| ending::propose_end(state, &[NodeId::ROOT]))
        });
        match sequence.flatten() {
            Some(sequence) => {
                binding::declare_anew(&context::session());
                sequence.0.cast_signed()
            }
            None => {
                godot_error!(
                    "SyncedSession.reset_world: only the player who hosts the session can do this, and once it is joined"
                );
                0
            }
        }
    }

    /// Leaves the session. Spawned nodes are removed from the scene, and nodes of the scene itself stay. [signal session_left]
    /// follows.
    #[func(gd_self)]
    fn leave(_this: Gd<Self>) {
        written::flush(&context::session(), None);
        context::session().with(|state| {
            if let Some(channel) = state.connection_mut().channel() {
                channel.leave();
                channel.flush();
            }
        });
    }
}

impl SyncedSession {
    /// The game ends: leaves the session properly, and waits for its threads.
    pub(crate) fn shut_down(mut this: Gd<Self>) {
        monitors::remove();
        disconnect_all(&mut this);
        let features = context::features();
        features
            .device_events
            .with(|events| std::mem::take(events).listen(false, false));
        features.grabs.with(std::mem::take);
        features.xr_tools.with(std::mem::take);
        let mut state = context::session().with(std::mem::take);
        let connection = std::mem::take(state.connection_mut());
        // Ends the capture threads, which are waited for next.
        drop(state);
        tracker::shut_down();
        connection.finish();
    }
}

fn host_options(options: &Options, state: &SessionState) -> Result<HostOptions, String> {
    let port = options.integer(
        "port",
        u64::from(synced_transport::DEFAULT_PORT),
        0..=65_535,
    )? as u16;
    let address = options.text("address", "127.0.0.1")?;
    let ip: IpAddr = address
        .parse()
        .map_err(|_| format!("address \"{address}\" is no IP address"))?;
    Ok(HostOptions {
        listen: (ip, port).into(),
        resume_grace: Micros::from_millis(options.integer(
            "reconnect_msec",
            RECONNECT_MSEC,
            0..=3_600_000,
        )?),
        players_max: options.integer("players_max", 64, 1..=1_024)? as u32,
        mods: GameMods::load(options)?.into_rules(),
        spawn_access: state.scene().spawn_access().clone(),
    })
}

/// A script's lambdas must not outlive the script's language, as the singleton does.
fn disconnect_all(this: &mut Gd<SyncedSession>) {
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
