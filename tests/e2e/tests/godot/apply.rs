//! The main thread stays within its time budget when it applies other players' changes.

use std::time::Duration;

use synced_harness::{
    Outcome,
    apply::{ApplyLoad, measure, measure_own},
    print_uncaptured,
};

const SPAN: Duration = Duration::from_secs(4);

#[test]
fn frames_that_apply_a_hundred_commits_are_measured() -> Outcome {
    // Use long frames, so that a whole batch of updates arrives within one frame even on a busy
    // machine.
    let load = ApplyLoad {
        frames_hz: 15,
        every: 5,
        ..ApplyLoad::confirmed(100)
    };
    let figures = measure(&load, SPAN)?;
    print_uncaptured(&format!("{figures:?}"))?;
    assert_eq!(figures.frames_over_budget, 0, "{figures:?}");
    Ok(())
}

#[test]
fn frames_that_apply_a_hundred_live_values_are_measured() -> Outcome {
    let figures = measure(&ApplyLoad::live(100), SPAN)?;
    print_uncaptured(&format!("{figures:?}"))
}

#[test]
fn many_changes_are_spread_over_frames_within_the_budget() -> Outcome {
    // Within this budget, the game declares only about one node per frame.
    let load = ApplyLoad::transactions(250).within(Duration::from_micros(100));
    let figures = measure(&load, SPAN)?;
    print_uncaptured(&format!("{figures:?}"))?;
    let (mean, _) = figures.frames_per_load;
    assert!(mean > 1.5, "{figures:?}");
    assert!(figures.frames_over_budget > 0, "{figures:?}");
    Ok(())
}

#[test]
fn frames_that_move_a_hundred_owned_nodes_are_measured() -> Outcome {
    let times = measure_own(100, SPAN)?;
    print_uncaptured(&format!("{times:?}"))
}
