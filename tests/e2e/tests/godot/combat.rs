//! Swings, blocks, shots and throws between two guests.

use synced_harness::{Outcome, lockstep::in_lockstep};

use crate::{attachments::play_in, testing::avatar_project};

#[test]
fn every_player_gets_the_same_hits_and_blocks() -> Outcome {
    in_lockstep();
    play_in(&avatar_project("combat")?, "tests/godot/combat", "duel")
}

#[test]
fn a_contact_outlasts_its_weapon_and_its_player_and_a_prediction_can_fail() -> Outcome {
    in_lockstep();
    play_in(
        &avatar_project("combat-outlasting")?,
        "tests/godot/combat",
        "outlasting",
    )
}

#[test]
fn an_arrow_sticks_at_one_place_in_walls_enemies_shields_and_players() -> Outcome {
    in_lockstep();
    play_in(
        &avatar_project("combat-sticking")?,
        "tests/godot/combat",
        "sticking",
    )
}
