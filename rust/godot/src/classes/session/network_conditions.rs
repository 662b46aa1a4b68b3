//! `SyncedSession`: the network conditioner.

use godot::{global::Error, prelude::*};

use super::SyncedSession;
use crate::session::network_conditions::OUTAGE_MSEC_MAX;

#[godot_api(secondary)]
impl SyncedSession {
    /// Emulates a bad network between this game and the server. The conditions act on UDP packets,
    /// and can be changed at any time, with or without a session. An empty dictionary turns them
    /// off.
    /// ```gdscript
    /// func _ready() -> void:
    ///     SyncedSession.set_network_conditions({round_trip_msec = 80, loss_percent = 2})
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
    fn set_network_conditions(&mut self, conditions: VarDictionary) -> Error {
        match self.emulated_network.set(&conditions) {
            Ok(()) => Error::OK,
            Err(fault) => {
                godot_error!("SyncedSession.set_network_conditions: {fault}");
                Error::ERR_INVALID_PARAMETER
            }
        }
    }

    /// Returns the emulated network conditions, with all keys of [method set_network_conditions]
    /// and [float] values.
    #[func]
    fn get_network_conditions(&self) -> VarDictionary {
        self.emulated_network.get().unwrap_or_else(|fault| {
            godot_error!("SyncedSession.get_network_conditions: {fault}");
            VarDictionary::new()
        })
    }

    /// Drops all packets between this game and the server for `duration_msec` milliseconds, from
    /// `0` to `3600000`. `0` ends such an outage. After about three seconds without packets,
    /// [signal session_lost] is emitted and the session tries to resume.
    ///
    /// Returns [constant ERR_INVALID_PARAMETER] if the duration is out of range, and
    /// [constant ERR_UNAVAILABLE] while this game hosts.
    #[func]
    fn simulate_outage(&self, duration_msec: f64) -> Error {
        if !(0.0..=OUTAGE_MSEC_MAX).contains(&duration_msec) {
            godot_error!(
                "SyncedSession.simulate_outage: duration_msec is {duration_msec}: choose 0 to \
                 {OUTAGE_MSEC_MAX}"
            );
            return Error::ERR_INVALID_PARAMETER;
        }
        if self.is_hosting() {
            godot_warn!(
                "SyncedSession.simulate_outage: this game is the host, so it has no network \
                 connection to the server. Call this method on a client."
            );
            return Error::ERR_UNAVAILABLE;
        }
        self.emulated_network.begin_outage(duration_msec);
        Error::OK
    }
}
