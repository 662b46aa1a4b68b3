//! Transactions between rooms: the bank stays intact under faults, and the audit finds bugs.

use simulator::{
    bug::InjectedBug,
    checker::Invariant,
    figures::{self, Load},
    report::{COMMITTED, RunReport},
    simulation::TRANSACTION_CRASH_POINTS,
};

use crate::{assert_seed_holds, run_with};

fn run(name: &str, seed: u64, secs: u64) -> RunReport {
    let report = run_with(name, seed, secs, None);
    assert_eq!(report.violation, None, "plan {name}, seed {seed}");
    report
}

/// In each, the faults once destroyed two disks of a room that was being created.
#[test]
fn the_bank_stays_intact_with_the_seeds_that_have_failed() {
    for seed in [20_689, 21_282] {
        assert_seed_holds("bank-all", seed, 10);
    }
}

#[test]
fn the_bank_stays_intact_under_each_kind_of_fault() {
    for (name, fault) in [
        ("bank-all", "partitions"),
        ("bank-clocks", "starts of all servers with wrong clocks"),
        ("bank-contention", "aborted with conflict"),
        ("bank-limits", "aborted with too_large"),
        ("bank-partitions", "partitions"),
        ("bank-single", "power failures"),
        ("bank-moves", "room closures"),
        ("bank-restarts", "restarts of all servers"),
        ("bank-wallets", "orders with a wallet"),
        ("bank-wallets-operator", "cluster recoveries"),
    ] {
        let mut missing = vec![fault, COMMITTED, "room changes"];
        let has_all_happened = (1..=20).any(|seed| {
            let counts = run(name, seed, 4).counts;
            missing.retain(|what| !counts.contains_key(*what));
            missing.is_empty() && seed > 1
        });
        assert!(has_all_happened, "plan {name}: no {missing:?}");
    }
}

#[test]
fn the_bank_loses_only_what_the_operators_commands_report() {
    let mut missing = vec![
        "recovered rooms that lost commits",
        "recovered rooms with undone entries",
        "recovered rooms with completed parts",
        "rooms recovered in a running cluster",
        "restores",
        "replaced disks",
        "releases",
    ];
    let has_all_happened = (1..=200).any(|seed| {
        let counts = run("bank-operator", seed, 10).counts;
        missing.retain(|what| !counts.contains_key(*what));
        missing.is_empty()
    });
    assert!(has_all_happened, "no {missing:?}");
}

#[test]
fn the_bank_stays_intact_when_a_leader_crashes_at_any_step_of_a_transaction() {
    // A run starts at the crash point whose number is its seed, and continues with the next ones.
    let mut point = 0;
    while point < TRANSACTION_CRASH_POINTS {
        let counts = run("bank-steps", point, 4).counts;
        let crashes = counts
            .iter()
            .filter(|(what, _)| what.starts_with("crashes with"));
        let crashes: u64 = crashes.map(|(_, count)| count).sum();
        assert!(crashes > 0, "point {point} was not reached");
        point += crashes;
    }
}

#[test]
fn an_upgrade_and_its_rollback_lose_no_coin_and_no_session() {
    for seed in 1..=2 {
        let counts = run("bank-upgrade", seed, 25).counts;
        assert_eq!(
            (counts["servers upgraded"], counts["servers taken back"]),
            (10, 5)
        );
        assert!(
            counts.contains_key("finalized upgrades") && !counts.contains_key("lost sessions"),
            "{counts:?}"
        );
    }
}

#[test]
fn a_seed_replays_the_same_run_of_the_bank() {
    assert_eq!(run("bank-moves", 3, 2), run("bank-moves", 3, 2));
}

#[test]
fn the_audit_finds_each_injected_bug() {
    for (bug, name, invariant) in [
        (
            InjectedBug::UnguardedWrite,
            "bank-steps",
            Invariant::Conservation,
        ),
        (
            InjectedBug::HastyAbort,
            "bank-steps",
            Invariant::OneDecision,
        ),
        (
            InjectedBug::FlippedOutcome,
            "bank-steps",
            Invariant::OneDecision,
        ),
        (
            InjectedBug::LostOutcome,
            "bank-restarts",
            Invariant::Progress,
        ),
        (
            InjectedBug::ForgottenPast,
            "bank-travels",
            Invariant::NoStaleRead,
        ),
    ] {
        let mut violations =
            (1..=20).filter_map(|seed| run_with(name, seed, 2, Some(bug)).violation);
        assert!(
            violations.any(|violation| violation.invariant == invariant),
            "{bug} was not detected"
        );
    }
}

#[test]
fn a_parallel_commit_is_decided_sooner_than_a_two_phase_commit() {
    let [parallel, two_phase] =
        [false, true].map(|two_phase| figures::timed(two_phase, Load::Quiet, 1, 30).unwrap().waits);
    // In whole milliseconds, because each frame also takes a microsecond or so to transmit.
    let [local, parallel, two_phase] = [&parallel.local, &parallel.decided, &two_phase.decided]
        .map(|waits| (waits.percentile(50) / 1_000) as f64);
    assert!(local > 0.0 && parallel > 0.0, "nothing was measured");
    assert!(
        parallel <= 1.5 * local,
        "{parallel} ms, and {local} ms in one room"
    );
    assert!(
        parallel <= 0.6 * two_phase,
        "{parallel} ms, and {two_phase} ms in two phases"
    );
}
