//! Head and hands are sampled at 1 kHz.

use std::time::Duration;

use serde::Deserialize;
use synced_harness::{Failure, Outcome, feeder::Motions, player::Player, print_uncaptured};

use crate::{
    fixture::XrFixture,
    pace::{keep_pace, require_idle_machine},
    threads::{CAPTURE, Thread},
};

const RATE_HZ: f64 = 1_000.0;
const WINDOW: Duration = Duration::from_secs(10);
/// The minimum fraction of deadlines that the sampling thread meets, relative to a thread that only
/// sleeps.
const KEPT_SHARE_MIN: f64 = 0.5;
/// The maximum CPU usage, as a fraction of one core. A busy loop would use the whole core.
const BUSY_SHARE_MAX: f64 = 0.3;
/// An upper bound on the frame rate that the runtime requests.
const FRAMES_HZ_MAX: f64 = 25.0;
/// The tolerance for counts: the counters are not read at the same time, and missed deadlines are
/// counted late.
const COUNT_SLACK: f64 = 5.0;
/// The maximum latency from a sample to the network. It lies between the batch interval (4 ms) and
/// the frame time (50 ms).
const WIRE_US_MAX: u64 = 25_000;

/// The player's counters at a time of its own clock.
#[derive(Debug, Clone, Copy, Deserialize)]
struct CaptureCounters {
    at_us: f64,
    frames: f64,
    ticks: f64,
    skipped: f64,
    interval_max_us: f64,
    samples: f64,
    losses: f64,
    overflows: f64,
    capture_p50_us: u64,
}

const CAPTURE_COUNTERS: &str = "(func():
	var stats := SyncedSession.debug.get_stats()
	var trackers: Array = stats.capture.trackers.values()
	var sum := func(key): return trackers.reduce(func(all, one): return all + one[key], 0)
	return {at_us = Time.get_ticks_usec(), frames = Engine.get_frames_drawn(), ticks = \
 stats.capture.ticks, skipped = stats.capture.skipped,
		interval_max_us = stats.capture.interval_since_start.max_us,
		samples = sum.call(\"samples\") / 3.0, losses = sum.call(\"losses\"), overflows = \
  sum.call(\"network_overflows\"),
		capture_p50_us = stats.client.capture.p50_us}).call()";

/// The sampling during a time window.
#[derive(Debug)]
struct CaptureWindow {
    seconds: f64,
    rate_hz: f64,
    frames_hz: f64,
    /// The sum of samples taken and deadlines skipped.
    accounted: f64,
    /// The uncertainty of that sum: the number of deadlines that the thread may have counted late
    /// or not yet.
    in_doubt: f64,
    busy_share: f64,
    /// The wake-up rate of a thread that only sleeps, measured during the same window.
    idle_rate_hz: f64,
}

#[test]
fn hands_and_head_are_sampled_at_1_khz_while_frames_come_at_20_hz() -> Outcome {
    let fixture = XrFixture::begin("xr-capture", Motions::circles(600.0))?;
    let mut ann = fixture.host("ann")?;
    let window = watch(&mut ann)?;
    print_uncaptured(&format!("capture: {window:?}"))?;
    let deadlines = window.seconds * RATE_HZ;
    assert!(
        (window.accounted - deadlines).abs() <= COUNT_SLACK + window.in_doubt,
        "deadlines are lost: {window:?}"
    );
    assert!(window.frames_hz <= FRAMES_HZ_MAX, "{window:?}");
    if !is_good(&window) {
        require_idle_machine(window.idle_rate_hz)?;
    }
    assert!(is_good(&window), "{window:?}");
    let counted = counted(&mut ann)?;
    assert!(
        counted.losses == 0.0 && counted.overflows == 0.0,
        "{counted:?}"
    );
    let wire_us = counted.capture_p50_us;
    print_uncaptured(&format!("capture to wire: p50 {wire_us} us"))?;
    assert!(
        wire_us <= WIRE_US_MAX,
        "samples wait for frames: {wire_us} us until they are sent"
    );
    ann.quit()
}

fn is_good(window: &CaptureWindow) -> bool {
    window.rate_hz >= KEPT_SHARE_MIN * window.idle_rate_hz && window.busy_share < BUSY_SHARE_MAX
}

fn watch(player: &mut Player) -> Outcome<CaptureWindow> {
    let thread = Thread::named(CAPTURE, player.process_id())?
        .pop()
        .ok_or_else(|| Failure::new("no capture thread"))?;
    let (before, busy_before) = (counted(player)?, thread.busy_seconds()?);
    let idle_rate_hz = keep_pace(WINDOW);
    let (after, busy_after) = (counted(player)?, thread.busy_seconds()?);
    let seconds = (after.at_us - before.at_us) / 1e6;
    Ok(CaptureWindow {
        seconds,
        rate_hz: (after.samples - before.samples) / seconds,
        frames_hz: (after.frames - before.frames) / seconds,
        accounted: after.ticks + after.skipped - before.ticks - before.skipped,
        in_doubt: after.interval_max_us * RATE_HZ / 1e6,
        busy_share: (busy_after - busy_before) / seconds,
        idle_rate_hz,
    })
}

fn counted(player: &mut Player) -> Outcome<CaptureCounters> {
    player.get(CAPTURE_COUNTERS)
}
