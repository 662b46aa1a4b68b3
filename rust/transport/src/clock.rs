//! Local time: one monotonic clock for the whole process.

use std::{
    cell::Cell,
    sync::{
        OnceLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant, SystemTime},
};

use synced_protocol::time::Micros;

/// A deadline that never expires.
pub(crate) const NEVER: Micros = Micros(u64::MAX);

static PROCESS_START: OnceLock<Instant> = OnceLock::new();
/// Set only in [lockstep](crate::lockstep).
static VIRTUAL: OnceLock<VirtualClock> = OnceLock::new();

struct VirtualClock {
    now_us: AtomicU64,
    /// The system time at which the local time is zero.
    unix_origin: Micros,
}

thread_local! {
    /// The start time of the simulation on this thread.
    static SIMULATION_START: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// Returns the local time: microseconds on the monotonic clock since an arbitrary origin that all
/// threads share.
///
/// All timestamps passed to a [`Logic`](synced_protocol::link::Logic) must come from this function,
/// so that they are comparable.
#[must_use]
pub fn now() -> Micros {
    if let Some(clock) = VIRTUAL.get() {
        return Micros(clock.now_us.load(Relaxed));
    }
    // Tokio's clock follows the system clock unless a simulation has paused it.
    micros(tokio::time::Instant::now().duration_since(origin().into()))
}

/// Like [`now`], for a loop that has a time budget and has just done work of about `cost`. A
/// virtual clock advances by that much, because such a loop would otherwise never pause.
#[must_use]
pub fn now_after(cost: Micros) -> Micros {
    VIRTUAL.get().map_or_else(now, |clock| {
        Micros(clock.now_us.fetch_add(cost.0, Relaxed)) + cost
    })
}

/// Whether this process runs in [lockstep](crate::lockstep).
#[must_use]
pub fn is_virtual() -> bool {
    VIRTUAL.get().is_some()
}

pub(crate) fn begin_virtual(unix_origin: Micros) {
    VIRTUAL.get_or_init(|| VirtualClock {
        now_us: AtomicU64::new(0),
        unix_origin,
    });
}

/// Advances the virtual clock, unless work has already taken it further.
pub(crate) fn advance_to(time: Micros) {
    if let Some(clock) = VIRTUAL.get() {
        clock.now_us.fetch_max(time.0, Relaxed);
    }
}

/// Resets this thread's local time to zero, for a simulation in a `current_thread` runtime with a
/// paused clock. Drivers on this thread then use the runtime's timers, which follow the paused
/// clock and have a resolution of one millisecond.
pub fn simulate() {
    SIMULATION_START.set(Some(tokio::time::Instant::now().into_std()));
}

pub(crate) fn is_simulated() -> bool {
    SIMULATION_START.get().is_some() || is_virtual()
}

/// Returns the system time in microseconds since the Unix epoch, or zero before the epoch. The
/// system time may jump.
#[must_use]
pub fn unix_now() -> Micros {
    if let Some(clock) = VIRTUAL.get() {
        return clock.unix_origin + now();
    }
    SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .map_or(Micros::ZERO, micros)
}

/// Converts a local time to a tokio instant. A distant time could overflow it, so the instant is at
/// most a day away, and a timer must be set again when it fires early.
pub(crate) fn instant(at: Micros) -> tokio::time::Instant {
    const SLEEP_MAX: Micros = Micros::from_secs(24 * 60 * 60);
    (origin() + Duration::from_micros(at.min(now() + SLEEP_MAX).0)).into()
}

/// Returns the current time as QUIC takes it.
pub(crate) fn quic_now() -> Instant {
    if is_virtual() {
        return origin() + Duration::from_micros(now().0);
    }
    tokio::time::Instant::now().into_std()
}

/// Converts a timeout of QUIC to a local time. It is rounded up to a whole millisecond, so that
/// the timeouts of many connections share a wake-up.
pub(crate) fn quic_deadline(at: Option<Instant>) -> Micros {
    at.map_or(NEVER, |at| {
        let since = at.saturating_duration_since(origin());
        Micros::from_millis(
            1_000 * since.as_secs() + u64::from(since.subsec_nanos().div_ceil(1_000_000)),
        )
    })
}

fn origin() -> Instant {
    let process_start = || *PROCESS_START.get_or_init(|| tokio::time::Instant::now().into_std());
    SIMULATION_START.get().unwrap_or_else(process_start)
}

pub(crate) fn micros(span: Duration) -> Micros {
    Micros(u64::try_from(span.as_micros()).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_thread_reads_the_same_clock() {
        let before = now();
        let elsewhere = std::thread::spawn(now).join().unwrap();
        assert!(before <= elsewhere && elsewhere <= now());
    }

    #[test]
    fn local_times_convert_to_instants() {
        let a = now();
        assert_eq!(
            instant(a + Micros(250)) - instant(a),
            Duration::from_micros(250)
        );
        assert!(instant(a) <= tokio::time::Instant::now());
    }

    #[test]
    fn the_maximum_time_converts_to_an_instant() {
        assert!(instant(Micros(u64::MAX)) > instant(now()));
    }

    #[test]
    fn unix_time_is_past_the_year_2020() {
        assert!(unix_now() > Micros::from_secs(1_577_836_800));
    }
}
