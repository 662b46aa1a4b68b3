//! Runs over real QUIC, on a simulated packet network.

use std::time::Duration;

use simulator::{
    bug::InjectedBug,
    checker::Invariant,
    quic::{QuicReport, run},
};

const TIME: Duration = Duration::from_secs(6);

fn run_seed(seed: u64) -> QuicReport {
    run(seed, TIME, None).unwrap()
}

#[test]
fn over_quic_no_invariant_is_violated_despite_packet_loss_and_failovers() {
    for seed in 1..=3 {
        let report = run_seed(seed);
        assert_eq!(report.violation, None, "seed {seed}");
        let [killed, isolated] = report.leaders;
        assert!(killed.is_some(), "seed {seed}: there was no leader");
        assert!(
            isolated.is_some(),
            "seed {seed}: there was no second leader"
        );
        assert!(report.resolved > 0, "seed {seed}: no proposal was resolved");
    }
}

#[test]
fn over_quic_a_seed_replays_every_packet() {
    let [one, again, other] = [4, 4, 5].map(|seed| run_seed(seed).packets);
    let differs = one.iter().zip(&again).find(|(one, again)| one != again);
    assert_eq!(differs, None);
    assert_eq!(one.len(), again.len());
    assert_ne!(one, other);
}

#[test]
fn over_quic_proposals_repeated_under_new_numbers_are_detected() {
    let reports = (1..=20).map(|seed| run(seed, TIME, Some(InjectedBug::DoubleApply)).unwrap());
    let mut violations = reports.filter_map(|report| report.violation);
    assert!(violations.any(|violation| violation.invariant == Invariant::ExactlyOnce));
}
