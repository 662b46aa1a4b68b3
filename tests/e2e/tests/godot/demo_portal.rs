//! The demo's portal, used as a player on a desktop uses it.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use synced_harness::{
    Failure, Outcome, folder,
    godot::Godot,
    player::Player,
    ports::free_udp_port,
    server::{self, ServerOptions, SyncedServer},
};

const PASSWORD: &str = "open sesame";
const GAME: &str = "player.get_node(\"../Main\")";
const ME: &str = "player.get_node(\"../Main/Player\")";
const SWORDS: &str = "player.get_node(\"../Main/World/SwordStone/Swords\").get_child_count()";
const STROKES: &str = "player.get_node(\"../Main/World/Whiteboard\").strokes";
const TABLE: &str = "player.get_node(\"../Main/World/CardTable\")";
const SIGN: &str = "player.get_node(\"../Main/Portal/Sign\").text";
const IS_NIGHT: &str = "player.get_node(\"../Main/Night\").is_shown";

#[test]
fn a_sword_goes_through_the_portal_and_back_and_refusals_are_shown() -> Outcome {
    let folder = folder::fresh("demo-portal")?;
    let project = project(&folder)?;
    let cards = project.join("mods/cards.elf");
    let options = ServerOptions::new("SyncedNode Demo", "0.1.0").set("mods", cards.display());
    let server = SyncedServer::start(&folder, &options)?;
    let created = Command::new(server::program()?)
        .args([
            "rooms",
            "create",
            "--name",
            "Winter Night",
            "--persistent",
            "--directory",
        ])
        .arg(folder.join("server"))
        .output()
        .map_err(Failure::of("synced rooms create"))?;
    assert!(created.status.success(), "{created:?}");
    let options = format!(
        "{{server_url = {:?}, password = {PASSWORD:?}}}",
        server.url()
    );
    let create = format!("create_room({options})");
    let mut ann = start(&project, &folder, "ann", &create)?;
    let code: String = ann.get("SyncedSession.get_room_code()")?;
    let join = format!("join_room({code:?}, {options})");
    let mut ben = start(&project, &folder, "ben", &join)?;

    // The stroke is malformed, which must cause no error in any game.
    ann.run(&format!(
        "{STROKES} = [1]\n{GAME}.menu.lobby.get_node(\"%Password\").text = {PASSWORD:?}"
    ))?;
    cheat_at_cards(&mut ann, &mut ben)?;
    draw_sword(&mut ann)?;
    for (is_night, side, left_behind) in [(true, 1.0, 0), (false, -1.0, 1)] {
        ben.until(&format!("{SWORDS} == {}", 1 - left_behind))?;
        walk_through(&mut ann, side)?;
        ann.until(&format!("{IS_NIGHT} == {is_night} and {}", is_holding()))?;
        assert_eq!(ann.get::<u32>(SWORDS)?, 1);
        // The stroke is only in the first room.
        ann.until(&format!(
            "is_settled() and {STROKES}.size() == {left_behind}"
        ))?;
        ben.until(&format!("{SWORDS} == {left_behind}"))?;
    }
    quit(ben)?;

    ann.run(&format!(
        "Throwable.held_by({ME}.avatar.right_hand).grab.release()\n\
         {GAME}.get_node(\"World/Mugs/Mug1\").put_into({ME}.avatar.right_hand)"
    ))?;
    walk_through(&mut ann, 1.0)?;
    ann.until(&is_told("belongs here"))?;
    quit(ann)?;
    server.stop()?;

    let hosting = format!("host({{port = {}}})", free_udp_port()?);
    let mut host = start(&project, &folder, "host", &hosting)?;
    assert_eq!(host.get::<String>(SIGN)?, "Closed");
    draw_sword(&mut host)?;
    walk_through(&mut host, 1.0)?;
    host.until(&is_told("needs a dedicated server"))?;
    assert!(host.get::<bool>(&is_holding())?);
    quit(host)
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

/// `entering` is the call of `SyncedSession` that starts the session.
fn start(project: &Path, folder: &Path, name: &str, entering: &str) -> Outcome<Player> {
    let mut command = Godot::find()?.headless(project, &folder.join(name))?;
    command.arg("res://player/player.tscn");
    let mut player = Player::start_by(command, name, folder)?.ready()?;
    player.run(&format!(
        "player.add_sibling(load(\"res://scenes/main/main.tscn\").instantiate())\n\
         SyncedSession.{entering}"
    ))?;
    player.until(&format!(
        "SyncedSession.is_joined() and {ME}.avatar != null and is_settled()"
    ))?;
    Ok(player)
}

fn quit(mut player: Player) -> Outcome {
    player.run("await Sounds.silence()")?;
    player.quit()
}

/// Tries to take two seats, to hide one, and to drop its cards by giving it up.
fn cheat_at_cards(cheat: &mut Player, witness: &mut Player) -> Outcome {
    let owners = format!("{TABLE}.seats.map(func(it): return signi(it.synced.get_owner_id()))");
    cheat.run(&format!(
        "var table: SyncedNode = {TABLE}.synced\n\
         SyncedTransaction.new().call_method(table, \"sit\", [2]).call_method(table, \"sit\", \
         [3]).commit()"
    ))?;
    cheat.until(&format!("{owners} == [0, 0, 1, 0]"))?;
    cheat.run(&format!("{TABLE}.seats[2].synced.release_ownership()"))?;
    cheat.until(&is_told("Only the dealer"))?;
    cheat.run(&format!(
        "{TABLE}.seats[2].synced.public_visibility = false"
    ))?;
    witness.until(&format!("not {TABLE}.seats[2].synced.is_in_view()"))?;
    cheat.run(&format!("{TABLE}.ask(&\"stand_up\")"))?;
    witness.until(&format!(
        "{TABLE}.seats[2].synced.is_in_view() and {owners} == [0, 0, 0, 0]"
    ))
}

/// Stands in front of a node, or behind it if `side` is -1, and looks at it.
fn face(player: &mut Player, node: &str, side: f32) -> Outcome {
    player.run(&format!(
        "var target: Node3D = {GAME}.get_node({node:?})\n\
         {ME}.position = target.to_global(Vector3(0.0, 0.0, {side}))\n\
         {ME}.rotation.y = target.rotation.y + acos({side})\n\
         for frame in 2: await player.get_tree().process_frame"
    ))
}

fn draw_sword(player: &mut Player) -> Outcome {
    let controls = format!("{ME}.get_node(\"DesktopControls\")");
    player.run(&format!("{ME}.camera.rotation.x = -0.6"))?;
    face(player, "World/SwordStone", 1.0)?;
    player.until(&format!("{controls}._target is SwordStone"))?;
    // A game without a window cannot capture the mouse, so it ignores clicks.
    player.run(&format!("{controls}._use({ME}.avatar.right_hand)"))?;
    player.until(&format!("{SWORDS} == 1 and {}", is_holding()))
}

fn walk_through(player: &mut Player, side: f32) -> Outcome {
    player.until("not SyncedSession.is_changing_room()")?;
    face(player, "Portal", side)?;
    player.run(&format!(
        "var portal: Portal = {GAME}.get_node(\"Portal\")\nInput.action_press(\"move_forward\")\n\
         while portal.to_local({ME}.position).z * {side} > -0.3: await \
         player.get_tree().process_frame\n\
         Input.action_release(\"move_forward\")"
    ))
}

fn is_holding() -> String {
    format!("{ME}.avatar != null and Throwable.held_by({ME}.avatar.right_hand) != null")
}

fn is_told(text: &str) -> String {
    format!("{text:?} in {ME}.get_node(\"Camera/Notice\").text")
}
