//! Players who see different parts of the world.

use simulator::{bug::InjectedBug, checker::Invariant};

use crate::run_with;

#[test]
fn players_receive_exactly_their_views_under_all_faults() {
    for seed in 1..=2 {
        let report = run_with("views", seed, 4, None);
        assert_eq!(report.violation, None, "seed {seed}");
        // The search must be able to find a text in both encodings.
        for what in ["markers in frames", "markers in datagrams"] {
            assert!(report.counts.contains_key(what), "seed {seed}: no {what}");
        }
    }
}

#[test]
fn a_unit_at_the_edge_of_the_range_may_be_outdated_until_the_repair_after_a_resume() {
    assert_eq!(run_with("views", 103, 5, None).violation, None);
}

#[test]
fn a_server_that_lags_relays_no_value_that_was_hidden_meanwhile() {
    for seed in 3..=4 {
        assert_eq!(
            run_with("views-lag", seed, 2, None).violation,
            None,
            "seed {seed}"
        );
    }
}

#[test]
fn the_checker_finds_a_wrong_view_and_a_lost_call() {
    for (bug, invariant) in [
        (InjectedBug::WrongView, Invariant::Secrecy),
        (InjectedBug::LostCall, Invariant::NothingLost),
    ] {
        let mut violations =
            (1..=50).filter_map(|seed| run_with("views", seed, 2, Some(bug)).violation);
        assert!(
            violations.any(|violation| violation.invariant == invariant),
            "{bug}"
        );
    }
}
