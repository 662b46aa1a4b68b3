//! Attachments, in the games of a host and two guests. The steps are in `tests/godot/attachments`.

use std::{fs, path::Path};

use synced_harness::{Failure, Outcome, folder, lockstep::in_lockstep};

use crate::testing::{avatar_project, empty_project, run};

pub(crate) fn play(script: &str) -> Outcome {
    play_in(&empty_project(script)?, "tests/godot/attachments", script)
}

/// Plays where the log answers within one frame, which gives other orders of events.
pub(crate) fn play_without_lag(project: &Path, source: &str, script: &str) -> Outcome {
    let options = ["--fps=90", "--round-trip=0", "--loss=0"].map(String::from);
    play_with(project, source, script, &options)
}

pub(crate) fn play_in(project: &Path, source: &str, script: &str) -> Outcome {
    play_with(project, source, script, &[])
}

pub(crate) fn copy_into(project: &Path, source: &str) -> Outcome {
    let source = folder::repository().join(source);
    for file in fs::read_dir(source)
        .map_err(Failure::of("the project"))?
        .flatten()
    {
        fs::copy(file.path(), project.join(file.file_name()))
            .map_err(Failure::of("the project"))?;
    }
    Ok(())
}

/// Copies the files of `source` into a project, and runs one of them as a test of three players,
/// with further `options` of the runner.
pub(crate) fn play_with(project: &Path, source: &str, script: &str, options: &[String]) -> Outcome {
    copy_into(project, source)?;
    let test = format!("res://{script}.gd");
    let mut arguments = vec![
        "--players=3",
        "--fps=72",
        "--round-trip=80",
        "--loss=1",
        "--timeout=150",
    ];
    arguments.extend(options.iter().chain([&test]).map(String::as_str));
    run(project, &arguments, 0, "1 of 1 tests passed")
}

#[test]
fn a_thing_is_carried_together_and_handed_over_but_not_stolen() -> Outcome {
    in_lockstep();
    play("hand_over")
}

#[test]
fn sockets_nest_filter_and_have_one_winner() -> Outcome {
    in_lockstep();
    play("sockets")
}

#[test]
fn a_passengers_things_and_their_colliders_stay_in_the_hand() -> Outcome {
    in_lockstep();
    play("vehicle")
}

#[test]
fn things_travel_with_their_contents_and_a_saved_one_stays_unique() -> Outcome {
    in_lockstep();
    play("travel")
}

#[test]
fn a_hold_can_end_with_a_tap_a_lost_holder_or_a_door() -> Outcome {
    in_lockstep();
    play("endings")
}

#[test]
fn a_thing_that_is_put_down_does_not_follow_the_hand() -> Outcome {
    in_lockstep();
    play("put_down")
}

#[test]
fn things_at_rest_in_sockets_are_not_visited_and_follow_their_sockets() -> Outcome {
    in_lockstep();
    play("shelves")
}

#[test]
fn a_player_who_returns_does_not_turn_a_wheel_back() -> Outcome {
    in_lockstep();
    play("returning")
}

#[test]
fn a_player_who_catches_up_within_a_frame_does_not_turn_a_wheel_back() -> Outcome {
    in_lockstep();
    let project = empty_project("returning-without-lag")?;
    play_without_lag(&project, "tests/godot/attachments", "returning")
}

#[test]
fn a_stone_falls_off_a_taken_board_and_a_slide_stays_on_its_pistol() -> Outcome {
    in_lockstep();
    play_on("supports", "Jolt Physics")?;
    play_on("supports", "GodotPhysics3D")
}

#[test]
fn a_passenger_works_mechanisms_on_a_train_and_on_a_driven_cart() -> Outcome {
    in_lockstep();
    play_on("riding", "Jolt Physics")
}

#[test]
fn long_frames_throw_no_mechanism_about_on_its_vehicle() -> Outcome {
    in_lockstep();
    let (project, options) = (empty_project("riding-hitches")?, ["--hitches".to_owned()]);
    play_with(&project, "tests/godot/attachments", "riding", &options)
}

#[test]
fn jointed_things_travel_whole() -> Outcome {
    in_lockstep();
    play_on("jointed_travel", "Jolt Physics")
}

fn play_on(script: &str, engine: &str) -> Outcome {
    let project = empty_project(&format!("{script}-{}", engine.replace(' ', "")))?;
    let settings = format!("[physics]\n3d/physics_engine={engine:?}\n");
    fs::write(project.join("override.cfg"), settings).map_err(Failure::of("override.cfg"))?;
    play_in(&project, "tests/godot/attachments", script)
}

#[test]
fn hands_pull_bodies_on_their_joints_with_jolt() -> Outcome {
    in_lockstep();
    play_on("mechanisms", "Jolt Physics")
}

#[test]
fn hands_pull_bodies_on_their_joints_with_godot_physics() -> Outcome {
    in_lockstep();
    play_on("mechanisms", "GodotPhysics3D")
}

#[test]
fn things_sit_at_their_grips_and_a_player_holds_on_to_another() -> Outcome {
    in_lockstep();
    play_in(
        &avatar_project("grips")?,
        "tests/godot/attachments",
        "grips",
    )
}
