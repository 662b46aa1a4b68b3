//! The manual's recipes, built from their pages and played as one game. The steps are in
//! `tests/godot/recipes`.

use std::fs;

use synced_harness::{
    Failure, Outcome, game_session::GameSession, lockstep::in_lockstep, server::ServerOptions,
};

use crate::{attachments::play_in, testing::avatar_project};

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
    let options = ServerOptions::new("Recipes", "1").set("host_rights", true);
    let session = GameSession::begin_with(&format!("recipes-server-{script}"), &options)?;
    let project = avatar_project(&format!("recipes-room-{script}"))?;
    let url = session.server().url();
    let settings = format!(
        "[synced_node]\nrooms/server_url={url:?}\n[physics]\n3d/physics_engine=\"DEFAULT\"\n"
    );
    fs::write(project.join("override.cfg"), settings).map_err(Failure::of("override.cfg"))?;
    play_in(&project, SOURCE, script)?;
    session.end([])
}
