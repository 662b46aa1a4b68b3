//! Swings, blocks, shots and throws between two guests, with the scripts of the manual.

use std::fs;

use synced_harness::{Failure, Outcome, code_blocks::CodeBlock};

use crate::{attachments::play_in, testing::empty_project};

const PAGE: &str = "addons/synced_node/docs/combat.md";

#[test]
fn every_player_gets_the_same_hits_and_blocks() -> Outcome {
    let project = empty_project("combat")?;
    // The script names a class of the addon, which only an import registers.
    fs::remove_dir_all(project.join(".godot")).map_err(Failure::of("the project"))?;
    let script = [
        CodeBlock::find(PAGE, "func _on_contact")?.code,
        CodeBlock::find(PAGE, "func fire")?.code,
    ]
    .join("\n");
    fs::write(project.join("weapon.gd"), script).map_err(Failure::of("weapon.gd"))?;
    play_in(&project, "tests/godot/combat", "duel")
}
