//! Tests of the checker: each injected bug violates the invariant that is meant to reveal it.

use simulator::{
    bug::InjectedBug,
    checker::{Invariant, check_attachments},
};
use synced_protocol::{
    attachment::{
        Attachment,
        HolderKind::{Hand, Socket},
        Mount,
    },
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId},
    message::{Change, LogEntry},
    mutation::{Mutation, ParentRef},
    simulation::Simulator,
    update::ViewChange,
};
use synced_testbed::builders::{authored_node, below, steps};
use synced_world::World;

use crate::run_with;

/// Each bug must be found within this number of runs.
const SEEDS: u64 = 150;
const SECONDS: u64 = 5;

/// Runs a plan with an injected bug until one of the expected invariants is violated.
fn assert_found(plan: &str, bug: InjectedBug, expected: &[Invariant]) {
    assert_found_within(SECONDS, plan, bug, expected);
}

fn assert_found_within(seconds: u64, plan: &str, bug: InjectedBug, expected: &[Invariant]) {
    let reports = (1..=SEEDS).map(|seed| run_with(plan, seed, seconds, Some(bug)));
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
fn a_jump_after_a_pause_that_its_length_does_not_explain_is_found() {
    let report = |seed| run_with("bodies", seed, SECONDS, Some(InjectedBug::RewoundStall));
    let mut violations = (1..=SEEDS).filter_map(|seed| report(seed).violation);
    assert!(violations.any(|violation| violation.to_string().contains("too far after a pause")));
}

#[test]
fn a_player_who_returns_and_trusts_its_hold_undoes_the_work_of_another() {
    assert_found_within(
        20,
        "mechanisms",
        InjectedBug::TrustedHold,
        &[Invariant::KeptWork],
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
fn a_hit_that_ignores_the_defender_is_unfair() {
    assert_found(
        "duel-steady",
        InjectedBug::IgnoredDefense,
        &[Invariant::FairContacts],
    );
}

#[test]
fn a_ball_that_only_the_engine_bounces_misses_a_fast_bat() {
    // One round in fourteen has a bat, and the engine misses it in few phases of its ticks.
    assert_found_within(
        20,
        "duel-steady",
        InjectedBug::UnsweptBat,
        &[Invariant::FairContacts],
    );
}

#[test]
fn a_spawn_below_a_node_of_the_previous_round_is_lost() {
    assert_found("trees", InjectedBug::StaleAnchor, &[Invariant::WholeRounds]);
}

#[test]
fn a_game_that_misses_a_refusal_shows_the_wrong_holder() {
    assert_found("trees", InjectedBug::UnheardRefusal, &[Invariant::Progress]);
}

#[test]
fn a_foreign_scene_that_returns_with_a_pooled_one_seems_to_be_freed_by_a_script() {
    assert_found("trees", InjectedBug::PooledStranger, &[Invariant::SameTree]);
}

#[test]
fn a_child_that_was_moved_out_of_a_freed_node_stays_missing() {
    assert_found("trees", InjectedBug::LostChild, &[Invariant::Progress]);
}

/// A client's copy checks no attachment, so it can be given the states that servers refuse.
#[test]
fn unsound_attachments_are_found() {
    let [cup, plate, ghost] =
        ["Cup", "Plate", "Ghost"].map(|name| NodeId::derived(NodeId::ROOT, name));
    let on = |node, holder, kind| {
        let mount = Mount::new(below(holder, "Top"), kind, PlayerId(1));
        ViewChange::Attachment(node, Some(Box::new(Attachment::new(mount))))
    };
    let adrift = ViewChange::Reparent {
        node: cup,
        parent: ParentRef::transit("Yard"),
        is_detached: false,
    };
    for (changes, fault) in [
        (
            vec![on(cup, plate, Socket), on(plate, cup, Socket)],
            "supports itself",
        ),
        (
            vec![
                on(cup, NodeId::ROOT, Socket),
                on(plate, NodeId::ROOT, Socket),
            ],
            "overfull",
        ),
        (vec![on(cup, ghost, Socket)], "missing holder"),
        (vec![on(cup, plate, Hand)], "not owned"),
        (
            vec![
                ViewChange::Simulator(cup, Simulator::INTERRUPTED),
                on(cup, plate, Socket),
            ],
            "has a simulator",
        ),
        (vec![adrift], "nobody carries"),
    ] {
        let (mut world, mut effects) = (World::new(), Vec::new());
        let transaction = steps([cup, plate].map(|node| Mutation::Spawn(authored_node(node))));
        let change = Change::Transaction {
            player: PlayerId::SERVER,
            seq: ClientSeq(1),
            transaction,
        };
        let entry = LogEntry::new(HlcTimestamp::ZERO, change);
        assert!(world.apply(LogIndex(1), &entry, &mut effects).is_ok());
        for change in &changes {
            world.apply_change(change, &mut effects).unwrap();
        }
        let violation = check_attachments(&world).unwrap_err();
        assert!(violation.what.contains(fault), "{violation}");
    }
}
