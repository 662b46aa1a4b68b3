//! The files that are generated from the addon's public API: its listing and its C# classes.

use std::{fs, path::Path};

use synced_harness::{Failure, Outcome, folder, game_session::open_players, godot::Godot};

const CLASSES: &str = "addons/synced_node/csharp/SyncedNode.cs";
const LISTING: &str = "tests/godot/api.txt";
const SESSION_METHODS_MAX: usize = 45;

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
    compare(CLASSES, &wanted, &folder)
}

#[test]
fn the_api_matches_its_listing() -> Outcome {
    let folder = folder::fresh("api")?;
    let mut reader = open_players(&Godot::find()?, &folder, &["reader"], "nothing")?.remove(0);
    let wanted: String = reader.get("load(\"res://docs/api.gd\").listing()")?;
    reader.quit()?;
    compare(LISTING, &wanted, &folder)?;
    let methods = wanted.matches("\nSyncedSession func ").count();
    assert!(
        (1..=SESSION_METHODS_MAX).contains(&methods),
        "SyncedSession has {methods} methods: move some to one of its objects"
    );
    Ok(())
}

/// Fails unless a file of the repository has this text, which is then written to `folder`.
fn compare(file: &str, wanted: &str, folder: &Path) -> Outcome {
    let path = folder::repository().join(file);
    if fs::read_to_string(&path).map_err(Failure::of(file))? == wanted {
        return Ok(());
    }
    let written = folder.join(path.file_name().unwrap_or_default());
    fs::write(&written, wanted).map_err(Failure::of(written.display()))?;
    Err(Failure::new(format!(
        "{file} does not match the addon: review {}, copy it there, and list the change in \
         CHANGELOG.md",
        written.display()
    )))
}
