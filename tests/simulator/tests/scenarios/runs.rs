//! Runs of all plans without violations, and replays by seed.

use std::{fs, process::Command};

use simulator::{
    plan::FaultPlan,
    report::{RECONCILED, RunReport},
};

use crate::{assert_seed_holds, run_with};

fn run(name: &str, seed: u64, secs: u64) -> RunReport {
    run_with(name, seed, secs, None)
}

fn assert_no_violation(name: &str, seeds: u64, secs: u64) {
    for seed in 1..=seeds {
        let report = run(name, seed, secs);
        assert_eq!(report.violation, None, "plan {name}, seed {seed}");
        assert!(
            report.resolved > 0,
            "plan {name}, seed {seed}: no proposal was resolved"
        );
    }
}

#[test]
fn no_invariant_is_violated_under_all_faults_together() {
    assert_no_violation("all", 2, 6);
}

#[test]
fn all_faults_together_violate_nothing_with_the_seeds_that_have_failed() {
    for seed in [405, 421] {
        assert_seed_holds("all", seed, 60);
    }
    assert_seed_holds("all", 20_739, 10);
}

#[test]
fn no_invariant_is_violated_when_servers_start_with_wrong_clocks() {
    assert_no_violation("wrong-clocks", 3, 6);
}

#[test]
fn no_invariant_is_violated_under_any_single_kind_of_fault() {
    for name in [
        "calm",
        "duels",
        "kills-and-partitions",
        "leader-kills",
        "membership",
        "partitions",
        "power-losses",
        "quorum-disk",
        "recovery",
        "stalls",
    ] {
        assert_no_violation(name, 1, 2);
    }
}

#[test]
fn no_invariant_is_violated_when_the_leader_crashes_at_any_step_of_a_commit() {
    let mut missing = vec![
        "crashes with an entry appended",
        "crashes with an entry sent",
        "crashes with an entry committed",
        "crashes with an entry announced",
    ];
    let has_all_happened = (1..=30).any(|seed| {
        let report = run("commit-crashes", seed, 3);
        assert_eq!(report.violation, None, "seed {seed}");
        missing.retain(|what| !report.counts.contains_key(*what));
        missing.is_empty()
    });
    assert!(has_all_happened, "{missing:?}");
}

#[test]
fn no_invariant_is_violated_when_followers_reconcile_with_snapshots() {
    let report = run("catching-up", 2, 4);
    assert_eq!(report.violation, None);
    assert!(
        report.counts.contains_key(RECONCILED),
        "{:?}",
        report.counts
    );
}

#[test]
fn session_time_is_exact_to_a_millisecond_on_symmetric_paths() {
    let errors_us = run("calm", 1, 8).clock_errors_us;
    assert!(!errors_us.is_empty());
    assert!(
        errors_us.iter().all(|error| *error < 1_000),
        "{errors_us:?}"
    );
}

#[test]
fn only_the_same_seed_replays_the_same_run() {
    let hash = |seed| run("all", seed, 3).hash;
    let hashes = [hash(5), hash(5), hash(6)];
    assert_eq!(hashes[0], hashes[1]);
    assert_ne!(hashes[0], hashes[2]);
}

#[test]
fn a_seed_replays_the_same_run_in_another_process() {
    let printed = || {
        let program = env!("CARGO_BIN_EXE_simulator");
        let arguments = ["--seed", "5", "--plan", "all", "--ticks", "3000"];
        let output = Command::new(program).args(arguments).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        let line = text.lines().find(|line| line.starts_with("seed 5: hash "));
        line.unwrap_or_else(|| panic!("{text}")).to_owned()
    };
    let hash = run("all", 5, 3).hash;
    assert_eq!(printed(), format!("seed 5: hash {hash:016x}"));
}

#[test]
fn all_plans_are_valid() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/plans");
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let plan = FaultPlan::parse(&fs::read_to_string(&path).unwrap());
        assert!(plan.is_ok(), "{}: {plan:?}", path.display());
    }
}
