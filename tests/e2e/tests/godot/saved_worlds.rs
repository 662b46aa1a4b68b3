//! A world that an older version of the game has saved continues in a newer version.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use synced_harness::{
    Failure, Outcome, folder,
    game_session::{GameSession, game_server},
    lockstep::in_lockstep,
    player::Player,
    server::{self, ServerOptions},
};

use crate::scene_rules;

/// In the older version, the door's label is a number, only the host may write the bell, and both
/// the bell and the spawned things have other properties.
const OLDER_VAULT: &str = r#"var vault: Node = load("res://things/vault.tscn").instantiate()
scripted(vault.get_node("Door"), "extends Node3D\nvar label := 5")
vault.get_node("Bell/SyncedNode").confirmed_properties = ["color", "label"]
vault.get_node("Bell/SyncedNode").write_access = SyncedNode.ACCESS_SERVER
var older: Node = load("res://things/thing.tscn").instantiate()
older.get_node("SyncedNode").confirmed_properties = ["rung", "label", "value"]
older.get_node("SyncedNode").write_access = SyncedNode.ACCESS_SERVER
var scene := PackedScene.new()
scene.pack(older)
older.free()
scene.take_over_path("res://things/thing.tscn")
player.set_meta("older", scene)
player.add_child(vault)"#;
const VAULT: &str = r#"player.add_child(load("res://things/vault.tscn").instantiate())"#;
/// A node of the scene that only the host may despawn.
const KEY: &str = r#"var key := Thing.new()
key.name = "Key"
key.add_child(SyncedNode.new(), true)
player.add_child(key)"#;
/// Saves in the frame of the changes, before they are confirmed and before the position rests.
const PLAY: &str = r#"player.get_node("Vault/Bell").label = "rung"
var coin: Thing = player.get_node("Vault/Mint").spawn("res://things/thing.tscn", {label = "coin"})
coin.value = 7
coin.position.x = 3
assert(SyncedSession.save_world(FILE) == OK)
assert(await SyncedSession.world_saved == OK)"#;
const HAS_SAVED_STATE: &str = "player.get_node(\"Vault/Bell\").label == \"rung\" and \
    player.get_node(\"Vault/Door\").label == \"locked\" and labelled(\"coin\").size() == 1 and \
    one(\"coin\").value == 7 and one(\"coin\").position.x == 3";
const RESET: &str = r#"Vault/Door: "label" has another type"#;

#[test]
fn a_saved_world_survives_an_update_when_hosted_and_on_dedicated_servers() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("saved-worlds")?;
    let folder = session.folder().to_owned();
    let file = folder.join("world.json");
    save_with_older_version(session.open("older", "nothing")?, &file)?;

    let (mut ann, mut ben) = (
        session.open("ann", "nothing")?,
        session.open("ben", "nothing")?,
    );
    let refusals = assert_bad_files_are_refused(&mut ann, &file)?;
    continue_hosted(&mut ann, &mut ben, &file)?;
    session.end([])?;

    let mut session = restored(
        &file,
        "saved-worlds-host",
        game_server().set("host_rights", true),
    )?;
    continue_on(&mut session, &mut ann, &mut ben)?;
    session.end([])?;

    let rules = folder.join("scene_rules.json");
    scene_rules::export(&folder::fresh("saved-worlds-export")?, &rules)?;
    let report = synced_rooms("check-update", &file, "--scene-rules", &rules)?;
    for line in [
        RESET,
        r#"Vault/Bell: "color" was removed"#,
        r#"Thing: "color" is new"#,
    ] {
        assert!(report.contains(line), "{line} is not in {report}");
    }
    let updated = PathBuf::from(format!(
        "--world-dir={}",
        folder.join("saved-worlds-host").display()
    ));
    let report = synced_rooms("check-update", &updated, "--scene-rules", &rules)?;
    assert!(report.contains("no changes"), "{report}");
    let options = game_server().set("scene_rules_file", rules.display());
    let mut session = restored(&file, "saved-worlds-rules", options)?;
    session.server_mut().wait_for_log(RESET)?;
    continue_on(&mut session, &mut ann, &mut ben)?;
    ann.quit_expecting(&refusals)?;
    session.end([ben])
}

fn save_with_older_version(mut older: Player, file: &Path) -> Outcome {
    older.run(OLDER_VAULT)?;
    older.run(KEY)?;
    older.run("SyncedSession.host({port = 0})")?;
    older.until("SyncedSession.is_joined() and is_settled()")?;
    older.run(r#"player.get_node("Key/SyncedNode").despawn()"#)?;
    older.until(r#"is_settled() and not player.has_node("Key")"#)?;
    older.run(&PLAY.replace("FILE", &format!("{file:?}")))?;
    older.quit()
}

/// Returns the errors that the player has logged.
fn assert_bad_files_are_refused(player: &mut Player, file: &Path) -> Outcome<[&'static str; 4]> {
    let text = fs::read_to_string(file).map_err(Failure::of("read the saved world"))?;
    let [missing, cut, foreign] =
        ["missing", "cut", "foreign"].map(|extension| file.with_extension(extension));
    fs::write(&cut, &text[..text.len() / 2]).map_err(Failure::of("write a bad file"))?;
    fs::write(&foreign, text.replace("SyncedNode end", "Other end"))
        .map_err(Failure::of("write a bad file"))?;
    for file in [missing, cut, foreign] {
        assert!(player.get::<bool>(&format!("{} == ERR_INVALID_PARAMETER", host(&file)))?);
    }
    assert!(player.get::<bool>(r#"SyncedSession.save_world("user://w") == ERR_UNAVAILABLE"#)?);
    Ok([
        "does not exist",
        "not a complete backup",
        "is a world of the game",
        "does not host",
    ])
}

fn host(file: &Path) -> String {
    format!("SyncedSession.host({{port = 0, world_file = {file:?}}})")
}

fn continue_hosted(ann: &mut Player, ben: &mut Player, file: &Path) -> Outcome {
    ann.run(VAULT)?;
    ann.run(KEY)?;
    ann.run(&format!(
        "{}\nawait SyncedSession.session_joined\nassert({HAS_SAVED_STATE})",
        host(file)
    ))?;
    ann.until(r#"is_settled() and not player.has_node("Key")"#)?;
    assert_eq!(ann.count_in_log(RESET), 1);
    let url: String = ann.get("SyncedSession.get_invite_url()")?;
    ben.run(VAULT)?;
    ben.run(&format!("SyncedSession.connect_to_server({url:?})"))?;
    assert_updated_and_leave(ann, ben)
}

/// The second player opens the scene first, so without scene rules it has to wait for the host.
fn continue_on(session: &mut GameSession, ann: &mut Player, ben: &mut Player) -> Outcome {
    session.connect(ann)?;
    ben.run(VAULT)?;
    session.connect(ben)?;
    ann.run(VAULT)?;
    session.server_mut().wait_for_log(RESET)?;
    assert_updated_and_leave(ann, ben)
}

fn assert_updated_and_leave(ann: &mut Player, ben: &mut Player) -> Outcome {
    ann.until(HAS_SAVED_STATE)?;
    ben.until(HAS_SAVED_STATE)?;
    // These changes need the bell's new write access, and the coin's new property.
    ben.run(
        "player.get_node(\"Vault/Bell\").label = \"again\"\n\
         one(\"coin\").synced.request_ownership()\none(\"coin\").color = Color.RED",
    )?;
    ann.until(
        r#"player.get_node("Vault/Bell").label == "again" and one("coin").color == Color.RED"#,
    )?;
    for player in [ben, ann] {
        player.run(
            "SyncedSession.leave()\nawait SyncedSession.session_left\n\
             player.get_node(\"Vault\").free()",
        )?;
    }
    Ok(())
}

fn restored(file: &Path, name: &str, options: ServerOptions) -> Outcome<GameSession> {
    let world = file.with_file_name(name);
    synced_rooms("restore", file, "--world-dir", &world)?;
    GameSession::begin_with(name, &options.set("world_dir", world.display()))
}

fn synced_rooms(command: &str, file: &Path, option: &str, value: &Path) -> Outcome<String> {
    let output = Command::new(server::program()?)
        .args(["rooms", command])
        .arg(file)
        .arg(option)
        .arg(value)
        .output()
        .map_err(Failure::of("run synced"))?;
    if !output.status.success() {
        return Err(Failure::new(String::from_utf8_lossy(&output.stderr)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
