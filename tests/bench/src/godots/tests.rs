//! Real Godot clients in a crowd of `synced-bench` players.

use std::{
    io::{self, Write},
    time::Duration,
};

use synced_bench::crowd::ErrorCounts;
use synced_comparisons::crowd_godot::{CrowdPlan, measure};
use synced_harness::{Failure, Outcome};

/// Every player writes one confirmed and one live operation per second.
const SPAN: Duration = Duration::from_secs(5);

#[test]
fn two_godot_clients_receive_writes_from_the_crowd_and_each_other() -> Outcome {
    let plan = CrowdPlan {
        headless: 4,
        processes: 2,
        servers: 3,
        ..CrowdPlan::new(SPAN)
    };
    let figures = measure(&plan)?;
    let seen = &figures.godot;
    for (what, times, made_of) in [
        ("confirmed", &seen.confirmed, plan.headless),
        ("confirmed of Godots", &seen.confirmed_of_godots, 1),
        ("live", &seen.live, plan.headless),
        ("live of Godots", &seen.live_of_godots, 1),
    ] {
        let made = made_of as u64 * SPAN.as_secs() * plan.godots as u64;
        say(&format!(
            "{what}: {} of {made} seen, after {:.1} ms on average",
            times.count(),
            times.mean_ms()
        ))?;
        // If two operations arrive in one frame, only the later one is seen. A lost datagram's
        // operation is not seen either.
        assert!(times.count() * 2 > made, "{what}: {}", times.count());
    }
    let headless = &figures.headless;
    // A Godot client does not mark its last operation, so its stream is always counted as `unseen`.
    // Reconnects are allowed, because a long machine stall drops connections.
    let of_godots = ErrorCounts {
        unseen: (plan.headless * plan.godots) as u64,
        reconnects: headless.broken.reconnects,
        ..ErrorCounts::default()
    };
    assert_eq!(headless.broken, of_godots);
    assert!(headless.confirmed.whole.count() > 0);
    Ok(())
}

/// Writes directly to stderr, bypassing the test harness's output capture.
fn say(text: &str) -> Outcome {
    writeln!(io::stderr(), "{text}").map_err(Failure::of("standard error"))
}
