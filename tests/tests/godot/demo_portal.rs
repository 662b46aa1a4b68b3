//! The demo's portal, used as a player on a desktop uses it.

use std::{
    fs,
    path::{Path, PathBuf},
};

use synced_tests::{
    Failure, Outcome, folder,
    godot::Godot,
    player::Player,
    ports::free_udp_port,
    server::{ServerOptions, SyncedServer},
};

const AVATAR: &str = "player.get_node(\"../Main/Portal\").avatar";
const SWORDS: &str = "player.get_node(\"../Main/SwordStone/Swords\").get_child_count()";
const CUPS: &str = "player.get_node(\"../Main/Cups\").get_child_count()";
const SIGN: &str = "player.get_node(\"../Main/Portal/Sign\").text";
const IS_NIGHT: &str = "player.get_node(\"../Main/Night\").is_shown";

#[test]
fn a_sword_goes_through_the_portal_and_back_and_refusals_are_shown() -> Outcome {
    let folder = folder::fresh("demo-portal")?;
    let project = project(&folder)?;
    let server = SyncedServer::start(&folder, &ServerOptions::new("SyncedNode Demo", "0.1.0"))?;
    let connect = ["--connect", &server.url()];
    let mut ann = start(&project, &folder, "ann", &connect)?;
    let mut ben = start(&project, &folder, "ben", &connect)?;

    ann.run("player.get_node(\"../Main/Cups/Mug2\").synced.despawn()")?;
    ann.until(&format!("{CUPS} == 5"))?;
    draw_sword(&mut ann)?;
    for (is_night, side, left_behind) in [(true, 1.0, 0), (false, -1.0, 1)] {
        ben.until(&format!("{SWORDS} == {}", 1 - left_behind))?;
        walk_through(&mut ann, side)?;
        ann.until(&format!("{IS_NIGHT} == {is_night} and is_instance_valid({AVATAR}) and {AVATAR}.right_hand.is_holding()"))?;
        assert_eq!(ann.get::<u32>(SWORDS)?, 1);
        // The mug is missing only in the first room.
        ann.until(&format!(
            "is_settled() and {CUPS} == {}",
            5 + u8::from(is_night)
        ))?;
        ben.until(&format!("{SWORDS} == {left_behind}"))?;
    }
    ben.quit()?;

    ann.run(&format!("{AVATAR}.right_hand.release()\n{AVATAR}.right_hand.grab(player.get_node(\"../Main/Cups/Mug1\"))"))?;
    walk_through(&mut ann, 1.0)?;
    ann.until(&is_told("belongs here"))?;
    ann.quit()?;
    server.stop()?;

    let mut host = start(
        &project,
        &folder,
        "host",
        &["--port", &free_udp_port()?.to_string()],
    )?;
    assert!(host.get::<String>(SIGN)?.contains("closed"));
    draw_sword(&mut host)?;
    walk_through(&mut host, 1.0)?;
    host.until(&is_told("needs a dedicated server"))?;
    assert!(host.get::<bool>(&format!("{AVATAR}.right_hand.is_holding()"))?);
    host.quit()
}

/// Copies the demo, and adds the scripts through which a test controls a player.
fn project(folder: &Path) -> Outcome<PathBuf> {
    let project = folder.join("project");
    for (from, to) in [("godot_project", ""), ("tests/godot/e2e/player", "player")] {
        folder::copy_changed(&folder::repository().join(from), &project.join(to))
            .map_err(Failure::of(from))?;
    }
    let thing = "tests/godot/e2e/things/thing.gd";
    fs::copy(folder::repository().join(thing), project.join("thing.gd"))
        .map_err(Failure::of(thing))?;
    Ok(project)
}

fn start(project: &Path, folder: &Path, name: &str, arguments: &[&str]) -> Outcome<Player> {
    let mut command = Godot::find()?.headless(project, &folder.join(name))?;
    command.arg("res://player/player.tscn");
    let mut player = Player::start_by(command, name, folder)?.ready()?;
    player.run(&format!(
        "var game: Node = load(\"res://scenes/main/main.tscn\").instantiate()\n\
         game._arguments = Arguments.new({arguments:?})\nplayer.add_sibling(game)"
    ))?;
    player.until(&format!("{AVATAR} != null and is_settled()"))?;
    Ok(player)
}

/// Stands in front of a node, or behind it if `side` is -1, and looks at it.
fn face(player: &mut Player, node: &str, side: f32) -> Outcome {
    player.run(&format!(
        "var target: Node3D = player.get_node(\"../Main/{node}\")\n\
         {AVATAR}.position = target.to_global(Vector3(0.0, 0.0, {side}))\n\
         {AVATAR}.get_child(-1)._yaw = target.rotation.y + acos({side})\n\
         for frame in 2: await player.get_tree().process_frame"
    ))
}

fn draw_sword(player: &mut Player) -> Outcome {
    player.run(&format!("{AVATAR}.get_child(-1)._pitch = -0.6"))?;
    face(player, "SwordStone", 1.0)?;
    // A game without a window cannot capture the mouse, so it ignores clicks.
    player.run(&format!("{AVATAR}.get_child(-1)._reach_or_press()"))?;
    player.until(&format!(
        "{SWORDS} == 1 and {AVATAR}.right_hand.is_holding()"
    ))
}

fn walk_through(player: &mut Player, side: f32) -> Outcome {
    player.until("not SyncedSession.is_changing_room()")?;
    face(player, "Portal", side)?;
    player.run(&format!(
        "var portal: Portal = player.get_node(\"../Main/Portal\")\nInput.action_press(\"move_forward\")\n\
         while is_instance_valid(portal.avatar) and portal.to_local(portal.avatar.position).z * {side} > -0.3: await player.get_tree().process_frame\n\
         Input.action_release(\"move_forward\")"
    ))
}

fn is_told(text: &str) -> String {
    format!("{text:?} in {AVATAR}.get_node(\"Head/Notice\").text")
}
