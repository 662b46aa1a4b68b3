//! The default avatar's generator.

use std::process::Command;

use synced_harness::{Failure, Outcome, folder, godot::Godot, godot_log, player::Player};

#[test]
fn the_default_avatar_is_what_its_script_generates_and_fits_a_headset() -> Outcome {
    let folder = folder::fresh("default-model")?;
    let file = folder.join("model.scn").display().to_string();
    let output = Command::new(folder::repository().join("scripts/build-avatar"))
        .arg(&file)
        .output()
        .map_err(Failure::of("cannot run scripts/build-avatar"))?;
    let log = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{log}");
    assert!(godot_log::faults(&log, &[]).is_empty(), "{log}");

    let mut player = Player::start(&Godot::find()?, "Ann", &folder)?.ready()?;
    let fault: String = player.get(&format!(
        "load('res://acts/default_model.gd').fault({file:?})"
    ))?;
    assert_eq!(fault, "");
    player.quit()
}
