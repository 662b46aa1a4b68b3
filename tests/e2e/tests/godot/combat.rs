//! Swings, blocks, shots and throws between two guests.

use synced_harness::{Outcome, lockstep::in_lockstep, server};

use crate::{
    attachments::{play_in, play_with, play_without_lag},
    testing::avatar_project,
};

fn play_with_hitches(script: &str, options: &[&str]) -> Outcome {
    let name = format!("combat-hitches-{script}{}", options.concat());
    let options = Vec::from_iter(["--hitches"].iter().chain(options).map(|&text| text.into()));
    play_with(
        &avatar_project(&name)?,
        "tests/godot/combat",
        script,
        &options,
    )
}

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

#[test]
fn a_runner_is_tagged_unless_it_swerves() -> Outcome {
    in_lockstep();
    play_in(
        &avatar_project("combat-chase")?,
        "tests/godot/combat",
        "chase",
    )
}

#[test]
fn a_runner_is_tagged_despite_long_frames() -> Outcome {
    in_lockstep();
    play_with_hitches("hitching_chase", &[])
}

#[test]
fn a_runner_is_tagged_despite_long_frames_on_a_slow_headset_and_connection() -> Outcome {
    in_lockstep();
    play_with_hitches("hitching_chase", &["--fps=36", "--round-trip=150"])
}

#[test]
fn a_shot_between_avatars_around_the_level_does_not_count_in_the_next_round() -> Outcome {
    in_lockstep();
    play_with_hitches("avatar_rounds", &[])?;
    play_with_hitches("avatar_rounds", &["--fps=90", "--round-trip=0"])
}

#[test]
fn a_shot_between_the_end_of_a_round_and_the_reload_is_no_error() -> Outcome {
    in_lockstep();
    play_with_hitches("rounds", &["--seed=3"])
}

#[test]
fn a_shot_does_not_count_in_the_next_round() -> Outcome {
    in_lockstep();
    play_in(
        &avatar_project("combat-rounds")?,
        "tests/godot/combat",
        "rounds",
    )
}

#[test]
fn a_verdict_does_not_follow_its_referees_own_restart() -> Outcome {
    in_lockstep();
    let project = avatar_project("combat-rounds-without-lag")?;
    play_without_lag(&project, "tests/godot/combat", "rounds")
}

#[test]
fn the_next_referee_decides_the_shots_that_a_crashed_one_has_left() -> Outcome {
    in_lockstep();
    let server = format!("--server={}", server::program()?.display());
    let project = avatar_project("combat-silent-referee")?;
    play_with(&project, "tests/godot/combat", "silent_referee", &[server])
}
