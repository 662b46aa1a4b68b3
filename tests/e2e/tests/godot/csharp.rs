//! The addon's C# wrapper classes.

use std::fs;

use synced_harness::{Failure, Outcome, folder, game_session::open_players, godot::Godot};

const CLASSES: &str = "addons/synced_node/csharp/SyncedNode.cs";

#[test]
fn the_csharp_classes_match_the_addon() -> Outcome {
    let folder = folder::fresh("csharp")?;
    let mut players = open_players(&Godot::find()?, &folder, &["reader"], "nothing")?;
    let mut reader = players.remove(0);
    let wanted: String = reader.get("load(\"res://docs/csharp.gd\").classes()")?;
    let unlisted: Vec<String> = reader.get("load(\"res://docs/csharp.gd\").unlisted_scripts()")?;
    reader.quit()?;
    assert!(
        unlisted.is_empty(),
        "add {unlisted:?} to SCRIPTS or INTERNAL_SCRIPTS in tests/godot/e2e/docs/csharp.gd"
    );
    let path = folder::repository().join(CLASSES);
    if fs::read_to_string(&path).map_err(Failure::of(CLASSES))? == wanted {
        return Ok(());
    }
    let written = folder.join("SyncedNode.cs");
    fs::write(&written, wanted).map_err(Failure::of(written.display()))?;
    Err(Failure::new(format!(
        "{CLASSES} does not match the addon: review {} and copy it there",
        written.display()
    )))
}
