//! `SyncedSession.debug`: statistics, and the network conditioner.

mod methods;

use godot::prelude::*;

/// Inspects the session, and emulates bad networks. Access it as [member SyncedSession.debug].
/// It also works in release builds.
///
/// The addon also adds monitors, which a script reads with
/// `Performance.get_custom_monitor("synced_node/capture_hz")`. Besides those in `docs/debugger.md`,
/// they are:
/// - `capture_hz`, `capture_interval_p99`: the samples per second of the slowest local controller,
///   and the 99th percentile of their interval, which should be below 2 ms.
/// - `capture_skipped`, `capture_ring`: the samples that a busy machine has skipped, and the fill
///   level of the fullest buffer. Both should stay near `0`.
/// - `bits_per_sample`, `bits_per_captured_sample`: the traffic per sent and per captured sample.
/// - `redundancy`: the number of datagrams that repeat a sample.
/// - `loss_up`, `loss_down`: the packet loss to and from the server.
/// - `playout_delay`, `playout_jitter`, `playout_late`: the longest playout delay, how late the
///   slowest datagrams are, and the share of samples that arrive after newer ones.
/// - `frame_time`: the addon's longest time in one frame, which should be below 2 ms.
/// - `updates`, `apply_latency`: the updates applied since the last reading, and the time from
///   their arrival until then, which should be below one frame.
#[derive(GodotClass)]
#[class(no_init, tool, base = Object)]
pub(crate) struct SyncedSessionDebug {
    base: Base<Object>,
}

#[godot_api]
impl SyncedSessionDebug {}

impl SyncedSessionDebug {
    pub(in crate::classes::session) fn new_gd() -> Gd<Self> {
        Gd::from_init_fn(|base| Self { base })
    }
}
