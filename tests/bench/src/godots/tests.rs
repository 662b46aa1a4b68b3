//! Real Godot clients in a crowd of `synced-bench` players.

use synced_harness::print_uncaptured;

use super::*;
use crate::crowd::ErrorCounts;

/// Every player writes one confirmed and one live operation per second.
const SPAN: Duration = Duration::from_secs(5);

#[test]
#[ignore = "runs a cluster, two Godots and a crowd for a quarter of a minute"]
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
        print_uncaptured(&format!(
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

#[test]
fn operations_within_the_measurement_are_counted_by_writer_and_lane() {
    let crowd = CrowdResult {
        counted_from_us: 1_000_000,
        span_s: 1.0,
        ..CrowdResult::default()
    };
    let rows = [
        [0.0, 999_999.0, 7_000.0],
        [0.0, 1_000_000.0, 8_000.0],
        [1.0, 1_500_000.0, 20_000.0],
        [2.0, 1_600_000.0, 9_000.0],
        [3.0, 1_700_000.0, 30_000.0],
        [0.0, 2_000_000.0, 7_000.0],
    ];
    let mut seen = SceneLatencies::default();
    add_rows(&mut seen, rows.as_flattened(), &crowd).unwrap();
    let all = [
        &seen.confirmed,
        &seen.live,
        &seen.confirmed_of_godots,
        &seen.live_of_godots,
    ];
    assert_eq!(all.map(LatencyHistogram::count), [1; 4]);
    assert_eq!(seen.confirmed.quantile_ms(1.0).round(), 8.0);
    assert!(add_rows(&mut seen, &[0.0], &crowd).is_err());
}
