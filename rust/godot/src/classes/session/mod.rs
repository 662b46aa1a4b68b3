//! `SyncedSession`: its properties, signals and constants.

mod enums;
mod export;
mod game_server;
mod getters;
mod invitations;
mod levels;
mod lockstep;
mod messages;
mod methods;
mod parts;
mod players;
mod rooms;
mod single_player;
mod start;
mod view;

use godot::{classes::Node, prelude::*};
use synced_protocol::id::PlayerId;
use synced_transport::UdpHistory;

use self::{
    enums::PrecisionValue,
    parts::{
        SyncedSessionDebug, SyncedSessionInvitations, SyncedSessionLan, SyncedSessionModeration,
        SyncedSessionReplay, SyncedSessionVoice,
    },
};
use crate::{
    features::{Features, hooks::FeatureHooks},
    session::network_conditions::EmulatedNetwork,
    state::{SessionState, Shared},
};

/// A singleton for hosting, joining and leaving a multiplayer session.
///
/// Call [method connect_to_server] to join a server, or [method host] to run one inside this game.
/// Without a session, spawning, calls, ownership and transactions act locally. To play in one of a
/// server's many rooms, call [method create_room] or [method join_room]. After
/// [signal session_joined], every [SyncedNode] in the scene is synchronized, including those in
/// scenes spawned by a [SyncedSpawner]. A lost connection is resumed automatically: no confirmed
/// change is lost, and pending changes are still delivered.
///
/// Few games need the advanced project settings in `synced_node/tuning`. All but the first take
/// effect with the next session:
/// - `apply_budget_usec` (`2000`): the time per frame for applying changes. A transaction is never
///   split.
/// - `batch_interval_msec` (`4`): how long controller samples are collected for one datagram, from
///   `1` to `50`. A longer interval saves bandwidth and adds delay.
/// - `tracker_redundancy` (`2`): the least number of later datagrams that repeat a sample, from `0`
///   to `8`.
/// - `standby_connections` (`2`): idle connections to other servers of a cluster for a faster
///   failover, from `0` to `4`.
/// - `local_delta_max_count`, `local_delta_max_age_msec` and `global_data_update_interval_msec`:
///   see `docs/hybrid_push.md`.
#[derive(GodotClass)]
#[class(init, singleton, base = Object)]
pub(crate) struct SyncedSession {
    /// The name of this player. It does not have to be unique. [method connect_to_server] and
    /// [method host] can override it.
    #[var]
    #[init(val = GString::from("Player"))]
    player_name: GString,

    /// The name of the game, which must be the same for all players in a session. If empty, the
    /// project's name is used.
    #[var]
    game_name: GString,

    /// The version of the game, which must be the same for all players in a session. If empty, the
    /// project's version is used.
    #[var]
    game_version: GString,

    /// The node to which shared paths and poses are relative, or `null` for this player's level.
    /// Each game may keep it anywhere in its tree, and move it, but it must have the same name in
    /// all. Set it before the session starts, or in the `_ready()` of its scene. See
    /// `docs/world_root.md`.
    ///
    /// Global poses are converted in synced properties, [method SyncedSpawner.spawn] and
    /// [method SyncedTransaction.set_property], but not in a [member SyncedSpawner.spawn_function].
    /// Spawned scenes and synced poses move with the root even if they inherit no transform. Move
    /// any other such node yourself. With several levels side by side, use their common parent. If
    /// the root is an instance inside another scene, scene rules need its file listed as a level.
    #[var(get = get_world_root, set = set_world_root)]
    world_root: PhantomVar<Option<Gd<Node>>>,

    /// The function that opens a level after [method change_level], instead of a change of the
    /// current scene. It receives the path of the scene file, which is listed as a level and
    /// already loaded. It may return an [enum Error] to emit [signal level_failed].
    #[var]
    #[init(val = Callable::invalid())]
    level_loader: Callable,

    /// The minimum playout delay in milliseconds, from `0` to `500`; `10` by default. Other
    /// players' streams are shown slightly in the past, so that late datagrams can still be used.
    /// The delay is measured continuously for each player, and slowly adjusted to be as short as
    /// the connection allows. Takes effect at the next [method connect_to_server] or [method host].
    #[var]
    #[init(val = 10.0)]
    playout_delay_min_msec: f64,

    /// The maximum playout delay in milliseconds, from `0` to `500`; `200` by default. Playout does
    /// not wait for datagrams that arrive later than this. Takes effect at the next
    /// [method connect_to_server] or [method host].
    #[var]
    #[init(val = 200.0)]
    playout_delay_max_msec: f64,

    /// How far other players' trackers, and the objects in their hands, are predicted for display,
    /// in milliseconds from `0` to `30`; `30` by default. `0` disables prediction. Physics ticks
    /// and [method SyncedNode.get_trajectory] always use measured poses. Takes effect at the next
    /// [method connect_to_server] or [method host].
    ///
    /// Godot emits `physics_frame` and collision signals such as `body_entered` while hands still
    /// have their predicted poses. In these handlers, pass [method SyncedNode.get_shown_time_usec]
    /// to [method SyncedNode.sample_at].
    #[var]
    #[init(val = 30.0)]
    max_prediction_msec: f64,

    /// The precision of each coordinate of streamed positions and rotations ([Vector3],
    /// [Quaternion], [Basis] and [Transform3D]); [constant PRECISION_FINE] by default. A moving
    /// pose then takes about 12 bytes, and several times as much with
    /// [constant PRECISION_UNROUNDED]. Values that cannot
    /// be quantized are sent unrounded: positions beyond 1 km (exact) or 2 km (fine), skewed or
    /// mirrored bases, and short vectors. The value at which a property comes to rest is confirmed
    /// unrounded. All other types are always sent unrounded. Takes effect at the next [method
    /// connect_to_server] or [method host].
    #[var(get)]
    #[init(val = PrecisionValue(SyncedSession::PRECISION_FINE))]
    live_precision: PrecisionValue,

    /// The size limit of the cache on this device, in MiB, from `0` to `1024`; `64` by default. The
    /// cache holds the rooms that this player has visited, so that a return downloads
    /// only what has changed. The least recently used rooms are deleted first. With `0`, the cache
    /// is neither read nor written. Takes effect at the next [method connect_to_server] or [method
    /// join_room]. See also [method SyncedSessionDebug.clear_cache].
    #[var]
    #[init(val = 64)]
    cache_size_mb: i64,

    /// Controls which voices this player hears, and how loud.
    #[var(no_set)]
    #[init(val = SyncedSessionVoice::new_gd())]
    voice: Gd<SyncedSessionVoice>,

    /// Blocks, mutes, kicks and reports players.
    #[var(no_set)]
    #[init(val = SyncedSessionModeration::new_gd())]
    moderation: Gd<SyncedSessionModeration>,

    /// Invites friends to this session, and accepts their invitations.
    #[var(no_set)]
    #[init(val = SyncedSessionInvitations::new_gd())]
    invitations: Gd<SyncedSessionInvitations>,

    /// Finds games on the local network.
    #[var(no_set)]
    #[init(val = SyncedSessionLan::new_gd())]
    lan: Gd<SyncedSessionLan>,

    /// Plays a recording of a room.
    #[var(no_set)]
    #[init(val = SyncedSessionReplay::new_gd())]
    replay: Gd<SyncedSessionReplay>,

    /// Inspects the session, and emulates bad networks.
    #[var(no_set)]
    #[init(val = SyncedSessionDebug::new_gd())]
    debug: Gd<SyncedSessionDebug>,

    #[init(val = Shared::new(SessionState::new(&FeatureHooks)))]
    state: Shared<SessionState>,
    features: Features,
    emulated_network: EmulatedNetwork,
    udp_history: UdpHistory,
    /// The nodes that run the per-frame passes.
    drivers: Vec<Gd<Node>>,
    base: Base<Object>,
}

#[godot_api]
impl SyncedSession {
    // The accessors of a property must be in the primary block.
    #[func]
    fn get_world_root(&self) -> Option<Gd<Node>> {
        self.state.borrow().roots.world_root()
    }

    #[func]
    fn set_world_root(&mut self, root: Option<Gd<Node>>) {
        self.change_world_root(root);
    }

    /// The result of [method get_remote_sender_id] in a call that a player has made from another
    /// room. See [method SyncedRoomTransaction.call_method].
    #[constant]
    pub const VISITOR_ID: i64 = PlayerId::VISITOR.0 as i64;

    /// Emitted when this player has joined the session and its state has been applied to the scene.
    #[signal]
    pub(crate) fn session_joined(player_id: i64);

    /// Emitted when the session could not be joined, or has ended and cannot be resumed. Use `code`
    /// in scripts, and show `message` to the user. [method get_error_code] lists the codes.
    #[signal]
    pub(crate) fn session_failed(code: GString, message: GString);

    /// Emitted when the connection is lost, or the game has slept. The session tries to resume it.
    /// The arguments are as for [signal session_failed].
    ///
    /// If this player's place is gone by then, the signal is emitted again with `expired` or
    /// `displaced`. The game then joins as a new player, with the signals of [method change_room].
    #[signal]
    pub(crate) fn session_lost(code: GString, message: GString);

    /// Emitted when the session is resumed after [signal session_lost].
    #[signal]
    pub(crate) fn session_resumed();

    /// Emitted for each contact in this game's levels, just before the striker's
    /// [signal SyncedNode.contact_confirmed] and with the same argument. It is also emitted if the
    /// weapon or the target has been despawned since, whose collider is then `null`.
    #[signal]
    fn contact_confirmed(contact: VarDictionary);

    /// Emitted when the game joins again by itself, and the server refuses its token. Pass a new
    /// one to [method set_token] within a minute. Without a handler, the session fails.
    #[signal]
    fn token_needed();

    /// Emitted when this player reconnects after missing more changes than the server buffers
    /// (16,384 changes or 8 MB). Nodes, owners and properties are up to date, but the calls made in
    /// the meantime are skipped, as they are for a late joiner. Also emitted if, directly after a
    /// change of servers, a call precedes a node at the edge of its visibility radius.
    #[signal]
    pub(crate) fn changes_skipped();

    /// Emitted when the server's operator announces maintenance, and when this player enters a room
    /// while an announcement applies. It replaces any earlier announcement. The maintenance starts
    /// in `starts_in` seconds, and is expected to take `duration` seconds. If it has begun,
    /// `starts_in` is `0` and `duration` is the remaining time. `message` is plain text for the
    /// user, and may be empty.
    #[signal]
    fn maintenance_announced(starts_in: f64, duration: f64, message: GString);

    /// Emitted when the operator withdraws the announcement of [signal maintenance_announced]. No
    /// signal is emitted when the announced time has passed.
    #[signal]
    fn maintenance_canceled();

    /// Emitted when [method save_world] has finished. `error` is [constant OK], or
    /// [constant ERR_FILE_CANT_WRITE] if the file could not be written. The previous file is then
    /// unchanged.
    #[signal]
    fn world_saved(error: godot::global::Error);

    /// Emitted when this player has switched to another server of the cluster, because the previous
    /// server failed or stopped. No confirmed change is lost, pending changes are decided exactly
    /// once, and nodes do not jump. `server_id` starts at `1`. If the switch takes longer than a
    /// quarter of a second, [signal session_lost] is emitted before this signal, and
    /// [signal session_resumed] after it.
    #[signal]
    pub(crate) fn server_changed(server_id: i64);

    /// Emitted when this player has left the session. Also emitted in the middle of
    /// [method change_room]: see [method is_changing_room].
    ///
    /// A handler of this signal or of [signal session_failed] can still read the nodes' last
    /// values, [method get_room_code] and this player's identity. The scene's own nodes are reset
    /// afterwards, unless a hosting game was lost: see [member SyncedNode.carry_over].
    #[signal]
    pub(crate) fn session_left();

    /// Emitted when [method list_rooms] has failed, just before it returns an empty list. `code` is
    /// one of the codes of [method get_error_code], and `message` is for the user.
    #[signal]
    pub(crate) fn room_list_failed(code: GString, message: GString);

    /// Emitted when a player joins the session. For this player and those who are already there, it
    /// is emitted once the world has arrived, before [signal session_joined]. A handler can spawn.
    #[signal]
    pub(crate) fn player_joined(player_id: i64, player_name: GString);

    /// Emitted when another player has restarted the game and is back with the same id and nodes.
    /// That player's scripts have lost all state that is not synced.
    #[signal]
    pub(crate) fn player_returned(player_id: i64);

    /// Emitted for every player when a player goes away or is back. It is emitted with `true` again
    /// when a player who is away becomes absent, and the reverse. See [method is_away].
    #[signal]
    fn player_away_changed(player_id: i64, away: bool);

    /// Emitted when another player becomes the host, because the previous host has left, or is away
    /// or absent. Also emitted right after [signal session_joined], so
    /// that one handler can start and stop the host's work. See [method is_host].
    ///
    /// The role goes to the connected player with the lowest id who is not away. It does not return
    /// to a previous host who comes back.
    #[signal]
    pub(crate) fn host_changed(host_id: i64);

    /// Emitted when a player has permanently left the session. Until the handlers have returned,
    /// [method get_players], [method get_player_identity] and the other getters still know the
    /// player. To list those who remain, connect with [constant Object.CONNECT_DEFERRED].
    #[signal]
    pub(crate) fn player_left(player_id: i64);

    /// Emitted when another player's [method send_message] or [method send_message_to] arrives,
    /// always between that player's [signal player_joined] and [signal player_left]. A game server
    /// can send too. The server vouches for `player_id`, but the bytes can be anything.
    #[signal]
    fn message_received(player_id: i64, bytes: PackedByteArray, channel: i64);

    /// Emitted when a reliable message to or from a player was dropped, because too many were
    /// waiting. Later messages are delivered. A [SyncedMultiplayerPeer] ends its connection to that
    /// player.
    #[signal]
    fn messages_dropped(player_id: i64);

    /// Emitted for every player when the host has changed a player's team. `team` is `0` for none.
    /// See [method set_player_team].
    #[signal]
    pub(crate) fn player_team_changed(player_id: i64, team: i64);

    /// Emitted for every player when a player has entered or left a level, including this player.
    /// See [method get_player_level].
    ///
    /// It does not report where the others already are when this player joins.
    #[signal]
    pub(crate) fn player_level_changed(player_id: i64, level: GString);

    /// Emitted when a level that this player is in gets its first or another authority. See
    /// [method SyncedNode.is_authority].
    #[signal]
    pub(crate) fn level_authority_changed(level: GString, player_id: i64);

    /// Emitted when the nodes of a level that this game has opened are synced, so that the game can
    /// end its fade. The signal is also emitted after [signal session_joined], after a restart of
    /// the level, and without a session.
    ///
    /// A level with more than 128 synced nodes takes several frames, and shows the values of its
    /// scene until then. A node that a script writes, calls or frees in that time keeps the change.
    #[signal]
    pub(crate) fn level_ready(level: GString);

    /// Emitted in exactly one game when a level begins a new round, just before that game's
    /// [signal level_ready]. Set the round up here: this game is the authority of the level's
    /// unowned nodes until the handler returns. The signal is also emitted without a session.
    #[signal]
    pub(crate) fn round_started(level: GString);

    /// Emitted when this game cannot follow [method change_level]. The player stays in the session
    /// and in the present level. `code` is `level_missing` or `level_broken`. It is
    /// `restart_refused` if the room keeps the old round, for example because of a mod.
    #[signal]
    pub(crate) fn level_failed(level: GString, code: GString, message: GString);

    /// Emitted when one of this player's transactions between rooms is certain to be applied in all
    /// of its rooms. [signal mutation_confirmed] follows once its changes are visible in this room.
    /// See [method SyncedTransaction.in_room].
    #[signal]
    pub(crate) fn transaction_decided(sequence: i64);

    /// Emitted when one of this player's proposals is confirmed. Every player sees the change, and
    /// it is never reverted. This player's own data is then also on the device's disk, unless a
    /// dedicated server stores it.
    #[signal]
    pub(crate) fn mutation_confirmed(sequence: i64);

    /// Emitted when one of this player's proposals is rejected. Use `code` in scripts, and show
    /// `message` to the user. The code is `unknown` if the proposal was decided while the
    /// connection was lost, and `session_ended` if the session ended before it was decided.
    /// With `not_saved`, only the changes to this player's own data are undone.
    /// While this signal is connected, the rejections that it reports are not printed.
    #[signal]
    pub(crate) fn mutation_rejected(sequence: i64, code: GString, message: GString);

    /// Emitted when a thread starts to sample this player's controllers, at the rate of the project
    /// setting `synced_node/openxr/capture_rate_hz`. `source` is `"openxr"`. This signal and
    /// [signal capture_lost] alternate.
    #[signal]
    pub(crate) fn capture_started(source: GString);

    /// Emitted when that thread stops, because the XR session has ended, or because its samples
    /// fail or contradict Godot's trackers. Until [signal capture_started], nodes with a
    /// [member SyncedNode.tracker] are sampled once per frame.
    #[signal]
    pub(crate) fn capture_lost(message: GString);

    // A generated getter returns `int`, which the editor help would show instead of the enum.
    #[func]
    fn get_live_precision(&self) -> PrecisionValue {
        self.live_precision
    }

    /// The parts that no script has freed.
    fn parts(&self) -> Vec<Gd<Object>> {
        let ids = [
            self.voice.instance_id_unchecked(),
            self.moderation.instance_id_unchecked(),
            self.invitations.instance_id_unchecked(),
            self.lan.instance_id_unchecked(),
            self.replay.instance_id_unchecked(),
            self.debug.instance_id_unchecked(),
        ];
        ids.into_iter().flat_map(Gd::try_from_instance_id).collect()
    }

    /// Frees the parts while their classes are still registered, which they may no longer be when
    /// the singleton is freed.
    pub(crate) fn free_parts(this: &Gd<Self>) {
        let parts = this.bind().parts();
        parts.into_iter().for_each(Gd::free);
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
