//! Tests of the checker: each injected bug violates the invariant that is meant to reveal it.

use simulator::{
    bug::InjectedBug, checker::Invariant, report::RunReport, runner::run_plan,
    simulation::SimulationConfig,
};
use synced_protocol::time::Micros;

use crate::plan;

/// Each bug must be found within this number of runs.
const SEEDS: u64 = 150;
const TIME: Micros = Micros::from_secs(5);

fn runs(name: &str, raft_only: bool, bug: Option<InjectedBug>) -> impl Iterator<Item = RunReport> {
    let mut plan = plan(name);
    if raft_only {
        plan.cluster.system = simulator::plan::SystemKind::Raft;
    }
    (1..=SEEDS).map(move |seed| {
        let config = SimulationConfig {
            seed,
            plan: plan.clone(),
            time: TIME,
            bug,
        };
        run_plan(config, None).0
    })
}

/// Runs with an injected bug until one of the expected invariants is violated.
fn assert_found(name: &str, raft_only: bool, bug: InjectedBug, expected: &[Invariant]) {
    let violations = runs(name, raft_only, Some(bug)).filter_map(|report| report.violation);
    let mut others = Vec::new();
    for violation in violations {
        if expected.contains(&violation.invariant) {
            return;
        }
        others.push(violation.to_string());
    }
    panic!("{bug} was not detected; other violations: {others:#?}");
}

#[test]
fn a_disk_that_acknowledges_early_violates_the_quorum() {
    for raft_only in [true, false] {
        assert_found(
            "quorum-disk",
            raft_only,
            InjectedBug::EarlyPublish,
            &[Invariant::NothingEarly],
        );
    }
}

#[test]
fn a_disk_that_loses_votes_causes_two_leaders_or_diverging_logs() {
    let expected = [
        Invariant::OneHistory,
        Invariant::NothingEarly,
        Invariant::OneLeader,
    ];
    assert_found("duels", true, InjectedBug::LostVote, &expected);
}

#[test]
fn proposals_repeated_under_new_numbers_take_effect_twice() {
    for raft_only in [true, false] {
        let expected = [Invariant::ExactlyOnce];
        assert_found(
            "kills-and-partitions",
            raft_only,
            InjectedBug::DoubleApply,
            &expected,
        );
    }
}

#[test]
fn a_lease_that_does_not_expire_gives_two_leaders_or_stale_reads() {
    for raft_only in [true, false] {
        let expected = [Invariant::OneLeader, Invariant::NoStaleRead];
        assert_found("partitions", raft_only, InjectedBug::StaleRead, &expected);
    }
}

#[test]
fn a_server_that_lost_entries_must_not_restart_as_the_same_replica() {
    for raft_only in [true, false] {
        let expected = [
            Invariant::OneHistory,
            Invariant::NothingEarly,
            Invariant::NothingLost,
            Invariant::Sanity,
        ];
        assert_found(
            "power-losses",
            raft_only,
            InjectedBug::WrongRestart,
            &expected,
        );
    }
}
