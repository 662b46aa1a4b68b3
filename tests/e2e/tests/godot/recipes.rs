//! The manual's recipes, built from their pages and played as one game. The steps are in
//! `tests/godot/recipes`.

use std::fs;

use synced_harness::{Failure, Outcome, lockstep::in_lockstep, server};

use crate::{
    attachments::{play_in, play_with},
    testing::avatar_project,
};

const SOURCE: &str = "tests/godot/recipes";

#[test]
fn every_recipe_works_for_a_hosting_game_a_guest_and_a_late_joiner() -> Outcome {
    in_lockstep();
    play_in(&avatar_project("recipes-hosted")?, SOURCE, "play")
}

#[test]
fn every_recipe_works_in_a_room_and_the_game_outlasts_its_host() -> Outcome {
    play_in_a_room("play")
}

#[test]
fn every_recipe_outlasts_a_sleep_in_a_room() -> Outcome {
    play_in_a_room("sleep")
}

#[test]
fn every_recipe_outlasts_a_sleep_of_a_hosting_game() -> Outcome {
    in_lockstep();
    play_in(&avatar_project("recipes-hosted-sleep")?, SOURCE, "sleep")
}

#[test]
fn every_recipe_outlasts_a_restart_in_a_room() -> Outcome {
    play_in_a_room("restart")
}

fn play_in_a_room(script: &str) -> Outcome {
    in_lockstep();
    let project = avatar_project(&format!("recipes-room-{script}"))?;
    let settings = "[physics]\n3d/physics_engine=\"DEFAULT\"\n";
    fs::write(project.join("override.cfg"), settings).map_err(Failure::of("override.cfg"))?;
    // The first player builds the game's scenes only when the server is already running.
    let server = format!("--server={}", server::program()?.display());
    play_with(
        &project,
        SOURCE,
        script,
        &[server, "--no-scene-rules".into()],
    )
}
