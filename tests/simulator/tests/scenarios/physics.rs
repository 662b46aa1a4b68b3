//! Physics games in virtual time.

use simulator::report::Summary;

use crate::{assert_seed_holds, run_with};

/// Plays ten seconds with each seed, and returns how often each of `events` has occurred.
fn play<const N: usize>(plan: &str, seeds: u64, events: [&str; N]) -> [u64; N] {
    let mut summary = Summary::default();
    for seed in 1..=seeds {
        let report = run_with(plan, seed, 10, None);
        assert_eq!(report.violation, None, "seed {seed}");
        summary.add(report);
    }
    events.map(|event| summary.counts.get(event).copied().unwrap_or_default())
}

#[test]
fn players_who_throw_hit_stall_leave_and_join_agree_on_their_bodies() {
    let counts = play(
        "bodies",
        20,
        [
            "returns",
            "grabs",
            "throws",
            "ticks of a flight into a hand",
            "invalid velocities",
            "stalls",
            "sleeps",
            "long frames",
            "jumps after a pause",
            "players replaced",
            "confirmed contacts",
        ],
    );
    assert!(!counts.contains(&0), "{counts:?}");
}

/// With these seeds, a player's stroke and its claim coincide with an invalid velocity.
#[test]
fn a_body_that_is_reset_while_it_is_taken_over_does_not_rest_in_the_air() {
    for seed in [564, 581] {
        assert_eq!(run_with("bodies", seed, 6, None).violation, None);
    }
}

/// A change of the plan or of the product gives a seed another game, so the faults that these once
/// showed have tests of their own where a unit can show them.
#[test]
fn seeds_of_bodies_that_once_failed_hold() {
    for (seed, secs) in [
        (4, 6),
        (10, 6),
        (112, 6),
        (161, 6),
        (2, 45),
        (37, 9),
        (39, 60),
    ] {
        assert_seed_holds("bodies", seed, secs);
    }
}

#[test]
fn seeds_of_duels_that_once_failed_hold() {
    for seed in [208, 266, 271, 368] {
        assert_seed_holds("duel", seed, 10);
        assert_seed_holds("duel-steady", seed, 10);
    }
}

#[test]
fn a_long_frame_of_the_referee_loses_no_contact() {
    for seed in [19, 299] {
        assert_seed_holds("duel", seed, 10);
    }
}

#[test]
fn a_long_frame_of_the_attacker_lets_no_blocked_stroke_hit() {
    for seed in [20, 268] {
        assert_seed_holds("duel", seed, 10);
    }
}

#[test]
fn a_drawer_rests_where_the_last_running_hand_has_left_it() {
    let counts = play(
        "mechanisms",
        20,
        [
            "steady releases",
            "releases in motion",
            "pulls after another hand",
            "pulls after a frozen hand",
            "players replaced",
        ],
    );
    assert!(!counts.contains(&0), "{counts:?}");
}

#[test]
fn a_hand_that_withdraws_after_its_release_does_not_fling_a_drawer() {
    assert_seed_holds("mechanisms", 24, 20);
}

#[test]
fn a_player_who_joins_as_a_pull_ends_does_not_take_the_drawer_back() {
    assert_seed_holds("mechanisms", 80, 20);
}

#[test]
fn a_rally_at_150_ms_with_loss_has_no_miss_and_no_jump() {
    let [serves, returns, jumps, late] = play(
        "rally",
        20,
        [
            "serves",
            "returns",
            "jumps after late news",
            "ticks at a rival's paddle",
        ],
    );
    // Without flights, there are nearly three such ticks per return.
    assert!(
        returns > 250 && late < returns / 2,
        "{returns} returns, {late} ticks"
    );
    assert_eq!((serves, jumps), (20, 0));
}

#[test]
fn duels_end_as_they_do_offline_whoever_hosts() {
    let counts = play(
        "duel-steady",
        30,
        [
            "hits",
            "blocks",
            "dodges",
            "flying targets",
            "refused hits",
            "refused defenses",
            "unanswered hits",
            "hits on a runner",
            "runners who stop",
            "batted balls",
            "hits by a despawned ball",
            "hits by a sleeping thrower",
            "hits by a thrower who has left",
        ],
    );
    assert!(!counts.contains(&0), "{counts:?}");
}

#[test]
fn an_attack_during_a_long_frame_hits_at_most_once() {
    let counts = play("duel", 12, ["rounds with a long frame", "hits", "blocks"]);
    assert!(!counts.contains(&0), "{counts:?}");
}

#[test]
fn two_connections_forge_no_contact_with_any_kind_of_host() {
    let counts = play("forgery", 12, ["real hits by a forger"]);
    assert!(!counts.contains(&0), "{counts:?}");
}

#[test]
fn the_same_seed_replays_the_same_game() {
    let [first, again, other] = [1, 1, 2].map(|seed| run_with("bodies", seed, 5, None));
    assert_eq!(first, again);
    assert_ne!(first.hash, other.hash);
}
