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
fn enums_and_typed_arrays_of_any_kind_get_a_csharp_type() -> Outcome {
    const HEAD: &str = "extends Node\nenum Own { A }\n\
        const Shape := preload('res://addons/synced_node/avatar/hit_shape.gd')\n\
        const Lobby := preload('res://addons/synced_node/lobby/lobby.gd')\n";
    let kinds = [
        ("var a: Shape.Part", "SyncedAvatarHitShape.PartEnum"),
        ("var a: Lobby._Notice", "long"),
        ("var a: Own", "long"),
        ("var a: Node.ProcessMode", "Node.ProcessModeEnum"),
        ("var a: Object.ConnectFlags", "GodotObject.ConnectFlags"),
        ("var a: Variant.Type", "Variant.Type"),
        ("var a: Array[int]", "Array<long>"),
        ("var a: Array[Vector2i]", "Array<Vector2I>"),
        ("var a: Array[PackedFloat32Array]", "Array<float[]>"),
        ("var a: Array[Object]", "Array<GodotObject>"),
        ("var a: Array[SyncedVoice]", "Array<Node3D>"),
        ("var a: Array[Key]", "Array<Key>"),
        (
            "var a: Array[Shape.Part]",
            "Array<SyncedAvatarHitShape.PartEnum>",
        ),
        ("@export var a: Array[NodePath]", "Array<NodePath>"),
        ("@export var a: Array[Texture2D]", "Array<Texture2D>"),
        ("@export var a: Array[Shape.Part]", "Array<long>"),
        ("@export_range(0, 5) var a: Array[float]", "Array<double>"),
        (
            "@export_file('*.png') var a: Array[String]",
            "Array<string>",
        ),
    ];
    let folder = folder::fresh("csharp-kinds")?;
    let mut reader = open_players(&Godot::find()?, &folder, &["reader"], "nothing")?.remove(0);
    for (declaration, wanted) in kinds {
        let script = format!("{HEAD}{declaration}");
        let property = format!("compiled({script:?}).get_script_property_list().back()");
        let found: String =
            reader.get(&format!("load(\"res://docs/csharp.gd\")._type({property})"))?;
        assert_eq!(found, wanted, "{declaration}");
    }
    reader.quit()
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
