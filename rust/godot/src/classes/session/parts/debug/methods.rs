//! The methods of `SyncedSession.debug`.

use godot::{global::Error, prelude::*};

use super::SyncedSessionDebug;
use crate::{
    classes::{
        context,
        session::{SyncedSession, start::cache_dir},
    },
    engine::error_log,
    scene::digest,
    session::{network_conditions::OUTAGE_MSEC_MAX, room_cache, statistics},
};

#[godot_api(secondary)]
impl SyncedSessionDebug {
    /// Returns the session's statistics, under the keys `client`, `frame`, `capture` and
    /// `transport`. Times are in microseconds. `transport.kind` is the result of [method
    /// get_transport]. The key `version` has the addon's version, and `server_version` that of the
    /// server or the hosting game, if it is known.
    ///
    /// `frame.parts` has the main thread's total time for `receive`, `send`, `bodies`, `hands`,
    /// `avatars` and `voice`.
    ///
    /// `capture` describes the thread that samples this player's controllers. Its `source` is
    /// `"openxr"` for the OpenXR sampling thread, `"thread"` for a single controller's thread, and
    /// `"frame"` if there is no thread. `hz` and `interval` cover the last second. `ticks` and
    /// `skipped` count the deadlines met and missed, `failures` counts failed runtime calls, and
    /// `processor_usec` is the thread's CPU time. `trackers` has an entry for each controller, by
    /// name, with its number of `samples`, the samples that repeat the previous pose (`repeats`),
    /// how often tracking was lost (`losses`), the samples whose velocities were estimated because
    /// the runtime's contradict its poses (`wrong_velocities`), `is_on_openxr_thread`, and the fill
    /// level and overflows of its ring buffers. `fallbacks` counts how often the OpenXR thread was
    /// given up for Godot's trackers, and `fallback_reason` is the last reason.
    #[func]
    fn get_stats(&self) -> VarDictionary {
        statistics::dictionary(&context::state().borrow())
    }

    /// Returns a hash of the synced part of the local scene tree: its nodes, and their parents,
    /// owners and properties. The hash is the same for all players once everything is at rest.
    #[func(gd_self)]
    fn get_digest(_this: Gd<Self>) -> i64 {
        digest::of_scene(&context::session()).cast_signed()
    }

    /// Returns how this game reaches its server: `"udp"`, or `"tcp"` where the network blocks UDP.
    /// Over TCP, a lost packet delays the following ones, so motion and voice are less smooth. The
    /// transport can change during a session. Returns an empty string without a session, and in
    /// single player. Returns `"carrier"` for a guest that has joined with that option.
    #[func]
    fn get_transport(&self) -> GString {
        statistics::transport(&context::state().borrow()).into()
    }

    /// Returns the id of the server that this player is connected to. Returns `0` without a
    /// session, and for a standalone server.
    #[func]
    fn get_server_id(&self) -> i64 {
        let state = context::state();
        let state = state.borrow();
        i64::from(state.roster.server().0)
    }

    /// Returns the session's servers as `host:port`, by server id. Empty for a standalone server.
    #[func]
    fn get_servers(&self) -> VarDictionary {
        let state = context::state();
        let state = state.borrow();
        let servers = state.roster.servers().iter();
        servers
            .map(|entry| {
                let address = GString::from(&entry.address);
                (i64::from(entry.server.0).to_variant(), address.to_variant())
            })
            .collect()
    }

    /// Emulates a bad network between this game and the server. The conditions act on UDP packets,
    /// and can be changed at any time, with or without a session. An empty dictionary turns them
    /// off.
    /// ```gdscript
    /// func _ready() -> void:
    ///     SyncedSession.debug.set_network_conditions({round_trip_msec = 80, loss_percent = 2})
    /// ```
    /// Keys, with their defaults: `round_trip_msec` (`0`, at most `2000`): the added round-trip
    /// time, half in each direction; `jitter_msec` (`0`, at most `1000`): the largest random extra
    /// delay of a packet in each direction, which can reorder packets; `stall_msec` (`0`, at most
    /// `300`): about three times per second, each direction holds its packets for up to this long
    /// and then releases them in order, as Wi-Fi does; `loss_percent` (`0`): the
    /// packet loss in each direction; `bandwidth_kbps` (`0` for unlimited): kilobits per second in
    /// each direction; `outage_msec` (`0`): the length of a repeating outage;
    /// `outage_interval_msec` (`10000`): how long the network works before each of these outages.
    ///
    /// The conditions have no effect on the host, because its server runs in the same process. Set
    /// them on the guests.
    ///
    /// Until this method is called, debug builds use the project settings in
    /// `synced_node/network_conditions`. Release builds ignore these settings.
    ///
    /// Returns [constant ERR_INVALID_PARAMETER] and changes nothing if a key is unknown or a value
    /// is out of range.
    #[func]
    fn set_network_conditions(&self, conditions: VarDictionary) -> Error {
        let mut session = SyncedSession::singleton();
        let changed = session.bind_mut().emulated_network.set(&conditions);
        match changed {
            Ok(()) => Error::OK,
            Err(fault) => {
                error_log::error("SyncedSession.debug.set_network_conditions", &fault);
                Error::ERR_INVALID_PARAMETER
            }
        }
    }

    /// Returns the emulated network conditions, with all keys of [method set_network_conditions]
    /// and [float] values.
    #[func]
    fn get_network_conditions(&self) -> VarDictionary {
        SyncedSession::singleton()
            .bind()
            .emulated_network
            .get()
            .unwrap_or_else(|fault| {
                error_log::error("SyncedSession.debug.get_network_conditions", &fault);
                VarDictionary::new()
            })
    }

    /// Deletes all rooms from the cache on this device, in the background. A running session stores
    /// its room again, so call this after [signal SyncedSession.session_left]. See
    /// [member SyncedSession.cache_size_mb].
    #[func]
    fn clear_cache(&self) {
        room_cache::clear(cache_dir());
    }

    /// Drops all packets between this game and the server for `duration_msec` milliseconds, from
    /// `0` to `3600000`. `0` ends such an outage. After about three seconds without packets,
    /// [signal SyncedSession.session_lost] is emitted and the session tries to resume.
    ///
    /// Returns [constant ERR_INVALID_PARAMETER] if the duration is out of range, and
    /// [constant ERR_UNAVAILABLE] without a session or while this game hosts.
    #[func]
    fn simulate_outage(&self, duration_msec: f64) -> Error {
        if !(0.0..=OUTAGE_MSEC_MAX).contains(&duration_msec) {
            error_log::error(
                "SyncedSession.debug.simulate_outage",
                &format!(
                    "duration_msec is {duration_msec}: \
                 choose 0 to {OUTAGE_MSEC_MAX}"
                ),
            );
            return Error::ERR_INVALID_PARAMETER;
        }
        if SyncedSession::singleton().bind().is_hosting() {
            error_log::warning(
                "SyncedSession.debug.simulate_outage",
                "this game is the host, so it has no network \
                 connection to the server. Call this method on a client.",
            );
            return Error::ERR_UNAVAILABLE;
        }
        if duration_msec > 0.0 && context::session().with(|state| state.connection.is_offline()) {
            let fault = "there is no session. Call it after joining one";
            error_log::warning("SyncedSession.debug.simulate_outage", fault);
            return Error::ERR_UNAVAILABLE;
        }
        SyncedSession::singleton()
            .bind()
            .emulated_network
            .begin_outage(duration_msec);
        Error::OK
    }
}
