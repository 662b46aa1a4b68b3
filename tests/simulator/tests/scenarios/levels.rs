//! Games that load levels and change their trees.

use simulator::report::Summary;

use crate::{assert_seed_holds, run_with};

fn assert_holds(plan: &str, seeds: u64, secs: u64, events: &[&str]) {
    let mut summary = Summary::default();
    for seed in 1..=seeds {
        let report = run_with(plan, seed, secs, None);
        assert_eq!(report.violation, None, "seed {seed}");
        summary.add(report);
    }
    for event in events {
        assert!(summary.counts.contains_key(*event), "no {event}");
    }
}

#[test]
fn rounds_and_authorities_hold_in_a_cluster_under_faults() {
    let events = [
        "restarts by a reload",
        "ordered restarts",
        "spawns for the next round",
        "spawns for an ended round",
        "absent authorities",
        "hand-overs",
        "journeys",
        "moves of contents",
        "drops in transit",
        "refusals of a full socket",
        "refusals of a cycle",
    ];
    assert_holds("levels", 6, 8, &events);
}

#[test]
fn trees_converge_whatever_scripts_do() {
    let events = [
        "deserted levels",
        "lone reloads",
        "rounds that were set up",
        "scripts inside commands",
        "reused scenes",
        "rescued nodes",
        "restored nodes",
        "resets in place",
        "taken nodes",
        "granted grabs",
        "denied grabs",
        "ended holds",
        "searches",
    ];
    assert_holds("trees", 30, 5, &events);
}

/// Each has once lost a node, or left one in the wrong place.
#[test]
fn trees_converge_with_the_seeds_that_have_failed() {
    for seed in [
        440, 467, 629, 1097, 1131, 1320, 1467, 1651, 2094, 2219, 2684, 11_640, 20_369, 20_374,
        21_659, 30_642, 31_059, 41_324,
    ] {
        assert_seed_holds("trees", seed, 6);
    }
}

/// Each has once lost a node or a hold after a reconnection, or expected a leader too early.
#[test]
fn levels_converge_with_the_seeds_that_have_failed() {
    for seed in [
        10_058, 10_115, 10_134, 10_248, 10_276, 10_280, 10_326, 10_400, 10_767, 10_846, 20_348,
        30_205, 40_408, 50_815,
    ] {
        assert_seed_holds("levels", seed, 10);
    }
}

/// The tables of the state machine are hash maps with random keys.
#[test]
fn a_seed_replays_the_same_games() {
    let run = || run_with("large-trees", 1, 3, None);
    let (first, second) = (run(), run());
    assert_eq!((first.hash, first.counts), (second.hash, second.counts));
}

#[test]
fn a_large_level_becomes_ready_over_several_frames() {
    assert_holds("large-trees", 5, 3, &["deferred bindings"]);
}
