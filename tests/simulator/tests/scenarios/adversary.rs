//! Arbitrary requests gain nothing.

use std::collections::BTreeSet;

use serde::de::{
    DeserializeOwned,
    value::{Error, StrDeserializer},
};
use synced_protocol::{
    error::DecodeError, live::Datagram, message::ClientMessage, mutation::Mutation,
    simulation::SimulationClaim,
};

use crate::run_with;

/// The kinds of datagrams that only servers send. A server disconnects a client that sends one.
const SERVER_DATAGRAMS: [u8; 7] = [2, 4, 6, 7, 12, 14, 15];

/// Lists the variants of an enum, which serde names in its error for an unknown one.
fn variants<T: DeserializeOwned>(group: &str) -> Vec<String> {
    let error = T::deserialize(StrDeserializer::<Error>::new("?"))
        .err()
        .unwrap()
        .to_string();
    let names = Vec::from_iter(
        error
            .split('`')
            .skip(3)
            .step_by(2)
            .map(|name| format!("{group} {name}")),
    );
    assert!(names.len() > 2, "{error}");
    names
}

/// Lists everything that the protocol lets a client send.
fn client_kinds() -> Vec<String> {
    let exists = |kind: &u8| !matches!(Datagram::decode(&[*kind]), Err(DecodeError::BadTag { .. }));
    let datagrams = (0..=u8::MAX)
        .filter(exists)
        .filter(|kind| !SERVER_DATAGRAMS.contains(kind));
    [
        variants::<ClientMessage>("message"),
        variants::<Mutation>("step"),
        variants::<SimulationClaim>("claim"),
        datagrams.map(|kind| format!("datagram {kind}")).collect(),
    ]
    .concat()
}

#[test]
fn the_adversary_sends_every_message_reaches_every_check_and_gains_nothing() {
    let mut seen = BTreeSet::new();
    // Each finale once, and a second flood of lookups, because not every one causes a debt.
    for seed in (1..=7).chain([9]) {
        let report = run_with("adversary", seed, 3, None);
        assert_eq!(report.violation, None, "seed {seed}");
        seen.extend(report.counts.into_keys());
    }
    for kind in client_kinds() {
        assert!(
            seen.contains(&*format!("hostile {kind}")),
            "the adversary never sends the {kind}"
        );
    }
    for stream in ["values", "trackers", "voice", "messages"] {
        assert!(
            seen.contains(&*format!("floods of {stream}")),
            "no flood of {stream} in {seen:?}"
        );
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
        "out_of_reach",
        "too_large",
    ] {
        assert!(
            seen.contains(&*format!("hostile requests: {answer}")),
            "no {answer} in {seen:?}"
        );
    }
    assert!(seen.contains("honest requests: kicked"), "{seen:?}");
    assert!(seen.contains("real hits by a forger"), "{seen:?}");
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

/// With this seed, a tracker enters the hidden player's view in only one of the two plays.
#[test]
fn the_time_of_a_hidden_players_plan_reveals_nothing() {
    assert_eq!(run_with("adversary", 6480, 2, None).violation, None);
}

/// With this seed, the ranges of the hidden player and of the adversary change in one microsecond.
#[test]
fn a_timestamp_does_not_reveal_what_enters_a_hidden_players_range() {
    assert_eq!(run_with("adversary", 10, 3, None).violation, None);
}
