//! Arbitrary requests gain nothing.

use std::collections::BTreeSet;

use crate::run_with;

#[test]
fn the_adversary_reaches_every_check_and_gains_nothing() {
    let mut seen = BTreeSet::new();
    for seed in 1..=4 {
        let report = run_with("adversary", seed, 3, None);
        assert_eq!(report.violation, None, "seed {seed}");
        seen.extend(report.counts.into_keys());
    }
    for answer in [
        "confirmed",
        "committed",
        "transferred",
        "not_owner",
        "server_only",
        "role_missing",
        "node_missing",
        "against_rules",
        "spawn_limit",
        "too_large",
    ] {
        assert!(
            seen.contains(&*format!("hostile requests: {answer}")),
            "no {answer} in {seen:?}"
        );
    }
    assert!(seen.contains("honest requests: kicked"), "{seen:?}");
    assert!(seen.contains("floods into debt"), "{seen:?}");
    assert!(seen.contains("honest requests: transferred"), "{seen:?}");
}

#[test]
fn a_seed_replays_the_same_attack() {
    assert_eq!(
        run_with("adversary", 5, 1, None),
        run_with("adversary", 5, 1, None)
    );
}
