//! Tests of the checker: each injected bug violates the invariant that is meant to reveal it.

use simulator::{bug::InjectedBug, checker::Invariant};

use crate::run_with;

/// Each bug must be found within this number of runs.
const SEEDS: u64 = 150;
const SECONDS: u64 = 5;

/// Runs a plan with an injected bug until one of the expected invariants is violated.
fn assert_found(plan: &str, bug: InjectedBug, expected: &[Invariant]) {
    let reports = (1..=SEEDS).map(|seed| run_with(plan, seed, SECONDS, Some(bug)));
    let mut others = Vec::new();
    for violation in reports.filter_map(|report| report.violation) {
        if expected.contains(&violation.invariant) {
            return;
        }
        others.push(violation.to_string());
    }
    panic!("{bug} was not detected; other violations: {others:#?}");
}

#[test]
fn a_disk_that_acknowledges_early_violates_the_quorum() {
    let expected = [Invariant::NothingEarly];
    assert_found("quorum-disk", InjectedBug::EarlyPublish, &expected);
}

#[test]
fn a_disk_that_loses_votes_causes_two_leaders_or_diverging_logs() {
    let expected = [
        Invariant::OneHistory,
        Invariant::NothingEarly,
        Invariant::OneLeader,
    ];
    assert_found("duels", InjectedBug::LostVote, &expected);
}

#[test]
fn proposals_repeated_under_new_numbers_take_effect_twice() {
    let expected = [Invariant::ExactlyOnce];
    assert_found("kills-and-partitions", InjectedBug::DoubleApply, &expected);
}

#[test]
fn a_lease_that_does_not_expire_gives_two_leaders_or_stale_reads() {
    let expected = [Invariant::OneLeader, Invariant::NoStaleRead];
    assert_found("partitions", InjectedBug::StaleRead, &expected);
}

#[test]
fn a_server_that_lost_entries_must_not_restart_as_the_same_replica() {
    let expected = [
        Invariant::OneHistory,
        Invariant::NothingEarly,
        Invariant::NothingLost,
        Invariant::Sanity,
    ];
    assert_found("power-losses", InjectedBug::WrongRestart, &expected);
}

#[test]
fn a_game_that_ignores_its_stall_makes_bodies_jump() {
    assert_found(
        "bodies",
        InjectedBug::UnnoticedStall,
        &[Invariant::SmoothMotion],
    );
}

#[test]
fn a_body_whose_interruption_is_lost_hangs_in_the_air() {
    assert_found(
        "bodies",
        InjectedBug::LostInterruption,
        &[Invariant::SameRest],
    );
}

#[test]
fn contacts_that_are_admitted_by_prediction_differ_between_players() {
    assert_found(
        "bodies",
        InjectedBug::PredictedReporter,
        &[Invariant::SameContacts],
    );
}

#[test]
fn a_spawn_below_a_node_of_the_previous_round_is_lost() {
    assert_found(
        "levels",
        InjectedBug::StaleAnchor,
        &[Invariant::WholeRounds],
    );
}
