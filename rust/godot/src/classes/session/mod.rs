//! `SyncedSession`: its properties, signals and constants.

mod enums;
mod export;
mod getters;
mod methods;
mod network_conditions;
mod start;

use godot::{classes::Node, prelude::*};
use synced_protocol::time::Micros;

use crate::{
    features::Features,
    session::{network_conditions::EmulatedNetwork, settings},
    state::{SessionState, Shared},
};

/// The session that this game is in. A singleton that every script can use.
///
/// Call [method connect_to_server] to join a server, or [method host] to run one inside this game. After
/// [signal session_joined], every [SyncedNode] in the scene is shared, and so are those in scenes that a [SyncedSpawner] spawns.
/// A lost connection is resumed automatically: nothing confirmed is lost, and pending changes continue.
#[derive(GodotClass)]
#[class(init, singleton, base = Object)]
pub(crate) struct SyncedSession {
    /// The name of this player. It does not have to be unique. [method connect_to_server] and [method host] can override it.
    #[var]
    #[init(val = GString::from("Player"))]
    player_name: GString,

    /// The name of the game, which has to be the same for all players of a session. If empty, the project's name is used.
    #[var]
    game_name: GString,

    /// The version of the game, which has to be the same for all players of a session. If empty, the project's version is used.
    #[var]
    game_version: GString,

    /// The minimum playout delay in milliseconds, from `0` to `500`; `10` by default.
    /// What another player streams is shown slightly in the past, so
    /// that late datagrams still count. The delay is as short as the connection to that player allows: it is measured
    /// continuously and adjusted slowly. Takes effect at the next [method connect_to_server] or [method host].
    #[var]
    #[init(val = 10.0)]
    playout_delay_min_msec: f64,

    /// The maximum playout delay in milliseconds, from `0` to `500`; `200` by default.
    /// Datagrams that are later are not waited for. Takes effect at
    /// the next [method connect_to_server] or [method host].
    #[var]
    #[init(val = 200.0)]
    playout_delay_max_msec: f64,

    /// How long samples of a controller, and live values with them, are collected for one datagram, in milliseconds, from `1` to
    /// `50`. The default of `4` sends at most 250 datagrams per second. A longer interval saves bytes and adds as much latency.
    /// Live values of a player without a controller are sent at the end of the frame that changed them, but no more often than
    /// this. Takes effect at the next [method connect_to_server] or [method host].
    #[var]
    #[init(val = 4.0)]
    batch_interval_msec: f64,

    /// The minimum number of datagrams in which each sample of a controller is repeated, from `0` to `8`, so that it arrives even
    /// if some are lost. With the default of `2`, any two lost datagrams in a row have no effect.
    /// If more are lost, more repetitions are added
    /// automatically. Takes effect at the next [method connect_to_server] or [method host].
    #[var]
    #[init(val = 2)]
    tracker_redundancy: i64,

    /// The precision of positions and rotations of live properties while they change ([Vector3],
    /// [Quaternion], [Basis] and [Transform3D]): [constant SyncedNode.PRECISION_EXACT],
    /// [constant SyncedNode.PRECISION_FINE] (the default) or
    /// [constant SyncedNode.PRECISION_COARSE], for each coordinate. A pose takes 12 bytes with the
    /// fine precision, and 48 with [constant PRECISION_UNROUNDED]. Values that do not fit are sent
    /// unrounded: positions further away than 1 km (exact) or 2 km (fine), skewed or mirrored axes,
    /// and short vectors. The value at which a property comes to rest is confirmed unrounded. All
    /// other types are always sent unrounded. Takes effect at the next [method connect_to_server]
    /// or [method host].
    #[var]
    #[init(val = 1)]
    live_precision: i64,

    /// The number of idle connections to other servers than the leader, from `0` to `4`, if the
    /// session has several servers; `2` by default. They tell this player at once which server
    /// leads next, and are ready to use. Takes effect at the next [method connect_to_server].
    #[var]
    #[init(val = 2)]
    standby_connections: i64,

    /// How long a frame may apply events of the session, in microseconds; `2000` by default. The
    /// remaining events are applied in the next frame. A transaction is never split. The nodes of a
    /// player who leaves are removed over several frames if necessary.
    #[var]
    #[init(val = 2000)]
    apply_budget_usec: i64,

    #[init(val = Shared::new(SessionState::new()))]
    state: Shared<SessionState>,
    features: Features,
    emulated_network: EmulatedNetwork,
    /// The nodes that run the passes of each frame.
    drivers: Vec<Gd<Node>>,
    base: Base<Object>,
}

#[godot_api]
impl SyncedSession {
    /// Live properties are sent unrounded.
    #[constant]
    pub const PRECISION_UNROUNDED: i64 = settings::PRECISION_UNROUNDED;

    /// Emitted when this player has joined the session and the scene shows its state.
    #[signal]
    pub(crate) fn session_joined(player_id: i64);

    /// Emitted when the session could not be joined, or has ended for good.
    #[signal]
    pub(crate) fn session_failed(reason: GString);

    /// Emitted when the connection is lost. The session tries to resume it.
    #[signal]
    pub(crate) fn session_lost(reason: GString);

    /// Emitted when the session is resumed after [signal session_lost].
    #[signal]
    pub(crate) fn session_resumed();

    /// Emitted when this player is back after more changes than the server keeps for that: 16,384 of them, or 8 MB. Nodes, owners and
    /// properties are up to date, but the calls of that time are missed, as by a player who joins later.
    #[signal]
    pub(crate) fn changes_skipped();

    /// Emitted when this player has moved to another server of the session, because its own has failed or stopped. Nothing confirmed
    /// is lost, pending changes are decided once, and nothing shown leaps. `server_id` counts from `1`. If this took longer than a
    /// quarter of a second, [signal session_lost] was emitted before, and [signal session_resumed] follows.
    #[signal]
    pub(crate) fn server_changed(server_id: i64);

    /// Emitted when this player has left the session.
    #[signal]
    pub(crate) fn session_left();

    /// Emitted when a player joins the session, including this player.
    #[signal]
    pub(crate) fn player_joined(player_id: i64, player_name: GString);

    /// Emitted when a player has left for good.
    #[signal]
    pub(crate) fn player_left(player_id: i64);

    /// Emitted when a proposal of this player is confirmed: every player sees it, and it is never reverted.
    #[signal]
    pub(crate) fn mutation_confirmed(sequence: i64);

    /// Emitted when a proposal of this player changed nothing. Compare `code` in scripts, and show `message` to people. The code is
    /// `unknown` if the proposal was decided while the connection was lost, and `session_ended` if it never was.
    #[signal]
    pub(crate) fn mutation_rejected(sequence: i64, code: GString, message: GString);

    /// Emitted when the sampling of this player's controllers at 1 kHz begins. `source` is `"openxr"`.
    #[signal]
    pub(crate) fn capture_started(source: GString);

    /// Emitted when the sampling of the controllers at 1 kHz ends, because the XR session is over or lost. Until the next XR
    /// session, nodes with a [member SyncedNode.tracker] follow the remaining sources once per frame.
    #[signal]
    pub(crate) fn capture_lost(reason: GString);

    /// How long a frame may apply events.
    pub(crate) fn apply_budget(&self) -> Micros {
        Micros(self.apply_budget_usec.clamp(100, 1_000_000).cast_unsigned())
    }

    pub(super) const fn state(&self) -> &Shared<SessionState> {
        &self.state
    }

    pub(super) const fn features(&self) -> &Features {
        &self.features
    }

    pub(super) fn has_drivers(&self) -> bool {
        self.drivers.iter().any(Gd::is_instance_valid)
    }

    pub(super) fn set_drivers(&mut self, drivers: Vec<Gd<Node>>) {
        self.drivers = drivers;
    }
}
