//! Ports a game from Godot's multiplayer as the guide describes, and plays it after each step.

use std::{fs, io, os::unix::fs::symlink, path::Path};

use synced_harness::{
    Failure, Outcome, code_blocks::CodeBlock, folder, godot::Godot, lockstep::in_lockstep,
    player::Player, ports::free_udp_port,
};

const PAGE: &str = "addons/synced_node/docs/coming_from_multiplayer_synchronizer.md";
const MAIN: &str = "player.get_node(\"/root/Main\")";

#[test]
fn the_coin_game_can_be_played_after_each_step_of_its_port() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("migration-guide")?;
    let project = folder.join("coins");
    create_project(&project).map_err(Failure::of(project.display()))?;
    let script = project.join("main.gd");

    install("before", &project)?;
    apply_diff(&script, "ENetMultiplayerPeer")?;
    assert_eq!(play(&project, &folder.join("peer"))?, (2, 0));

    apply_diff(&script, "$CoinSpawner")?;
    replace(
        &project.join("main.tscn"),
        "\"CoinSpawner\" type=\"MultiplayerSpawner\" parent=\".\"]\n_",
        "\"CoinSpawner\" type=\"SyncedSpawner\" parent=\".\"]\n",
    )?;
    replace(
        &project.join("coin.tscn"),
        "\"MultiplayerSynchronizer\" type=\"MultiplayerSynchronizer\" parent=\".\"]\n\
         replication_config = SubResource(\"Config\")",
        "\"SyncedNode\" type=\"SyncedNode\" parent=\".\"]\n\
         confirmed_properties = PackedStringArray(\"position\")",
    )?;
    assert_eq!(play(&project, &folder.join("mixed"))?, (2, 12));

    install("after", &project)?;
    assert_eq!(play(&project, &folder.join("ported"))?, (0, 14));
    Ok(())
}

/// Creates a project with the addon and the scripts that let a test control a player.
fn create_project(project: &Path) -> io::Result<()> {
    let e2e = folder::repository().join("tests/godot/e2e");
    folder::copy_changed(&e2e.join("addons"), &project.join("addons"))?;
    symlink(e2e.join("player"), project.join("player"))?;
    fs::copy(e2e.join("things/thing.gd"), project.join("thing.gd")).map(drop)
}

/// Copies a version of the game into the project.
fn install(version: &str, project: &Path) -> Outcome {
    let source = folder::repository()
        .join("tests/godot/migration")
        .join(version);
    let files = [
        "project.godot",
        "main.gd",
        "main.tscn",
        "player.gd",
        "player.tscn",
        "coin.tscn",
    ];
    for file in files {
        fs::copy(source.join(file), project.join(file)).map_err(Failure::of(file))?;
    }
    replace(
        &project.join("main.gd"),
        "4871",
        &free_udp_port()?.to_string(),
    )
}

/// Applies the guide's diff that contains `text`. Empty lines separate its hunks.
fn apply_diff(file: &Path, text: &str) -> Outcome {
    for hunk in CodeBlock::in_language(PAGE, "diff", text)?
        .code
        .split("\n\n")
    {
        let without = |sign: char| {
            let lines = hunk.lines().filter(|line| !line.starts_with(sign));
            lines.map(|line| &line[1..]).collect::<Vec<_>>().join("\n")
        };
        replace(file, &without('+'), &without('-'))?;
    }
    Ok(())
}

fn replace(file: &Path, old: &str, new: &str) -> Outcome {
    let text = fs::read_to_string(file).map_err(Failure::of(file.display()))?;
    assert_eq!(text.matches(old).count(), 1, "{old}");
    fs::write(file, text.replace(old, new)).map_err(Failure::of(file.display()))
}

/// Plays until both players have scored and agree on the result. Returns how many
/// `MultiplayerSynchronizer`s of players and how many `SyncedNode`s the guest had at the start.
fn play(project: &Path, folder: &Path) -> Outcome<(u32, u32)> {
    let start = |name: &str| -> Outcome<Player> {
        let mut command = Godot::find()?.headless(project, &folder.join(name))?;
        command.args(["res://player/player.tscn", "--", &format!("--{name}")]);
        let mut player = Player::start_by(command, name, folder)?.ready()?;
        // The cubes wait until time runs, and the game does not quit by itself.
        player.run(&format!(
            "Engine.time_scale = 0\nplayer.add_sibling(load(\"res://main.tscn\").instantiate())\n\
             {MAIN}.set_process(false)"
        ))?;
        player.until("SyncedSession.is_joined()")?;
        Ok(player)
    };
    let (mut host, mut guest) = (start("host")?, start("join")?);
    let cubes = format!("{MAIN}.get_node(\"Players\")");
    let coins = format!("{MAIN}.get_node(\"Coins\").get_child_count()");
    let scores = format!("{cubes}.get_children().map(func(cube: Node) -> int: return cube.score)");
    guest.until(&format!("{cubes}.get_child_count() == 2 and {coins} == 12"))?;
    let nodes = guest.get(&format!(
        "[{cubes}.find_children(\"*\", \"MultiplayerSynchronizer\", true, false).size(), \
         {MAIN}.find_children(\"*\", \"SyncedNode\", true, false).size()]"
    ))?;

    guest.run(&format!(
        "Engine.time_scale = 4\nwhile {coins} == 12: await player.get_tree().process_frame\n\
         Engine.time_scale = 0"
    ))?;
    host.until(&format!(
        "{cubes}.get_children().any(func(cube: Node) -> bool: return cube.score > 0 and \
         cube.position.length() > 1)"
    ))?;
    host.run("Engine.time_scale = 20")?;
    for player in [&mut host, &mut guest] {
        player.until(&format!(
            "{coins} == 0 and {scores}.min() > 0 and {scores}.min() + {scores}.max() == 12"
        ))?;
    }
    guest.quit()?;
    host.quit()?;
    Ok(nodes)
}
