//! A world goes through three releases of a game, which move, remove and bring back its files.

use std::{
    fs,
    path::{Path, PathBuf},
};

use synced_harness::{
    Failure, Outcome, folder,
    game_session::{GameSession, game_server},
    lockstep::in_lockstep,
    player::Player,
};
use synced_protocol::{hlc::HlcTimestamp, scene_file::SceneFile};
use synced_server_core::{BackupFile, read_snapshot};
use synced_world::{SnapshotWriter, World};

/// Spawns a sword with a gem, a gun that has shot an apple, and an apple of the tree.
const PLAY: &str = r#"var level: Node = player.get_node("/root/Level")
level.get_node("Chest").label = "chest"
level.get_node("Chest").value = 70
level.get_node("Sign").label = "sign"
var sword: Thing = level.get_node("Spawner").spawn("DIR/sword.tscn", {label = "sword"})
sword.get_node("Gem").label = "gem"
var gun: Thing = level.get_node("Spawner").spawn("DIR/gun.tscn", {label = "gun"})
gun.get_node("Muzzle").spawn("DIR/apple.tscn", {label = "shot", value = 5})
gun.get_node("Sight").value = 6
level.get_node("Tree").spawn("DIR/apple.tscn", {label = "fruit"})"#;
const NODES: &str =
    r#"player.get_node("/root/Level").find_children("*", "SyncedNode", true, false)"#;
/// Describes a synced thing by its label, its file and its value.
const DESCRIBE: &str = "func(node: SyncedNode) -> String: return \"%s:%s:%s\" % \
    [node.get_root().label, node.get_root().scene_file_path.get_file(), node.get_root().value]";
const EXPORT: &str = r#"var scenes := PackedStringArray()
var level_name := ""
for file in DirAccess.get_files_at("DIR"):
    var root: Node = load("DIR/" + file).instantiate()
    scenes.append('"DIR/%s": %s' % [file, SyncedSession.call("_describe_scene", root)])
    if root.name == "Level":
        level_name = SyncedSession.call("_get_root_name", root)
    root.free()
var output := FileAccess.open("DIR.json", FileAccess.WRITE)
var opened := JSON.stringify([{path = level_name, scene = "LEVEL"}])
var fields := [SyncedSession.call("_get_protocol_version"), opened, ",".join(scenes)]
output.store_string('{"protocol": %d, "opened": %s, "scenes": {%s}}' % fields)
output.close()"#;
const DORMANT: &str = "They stay dormant until the scene is listed again";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Release {
    First,
    /// Renames the files of the level and of the gun, and reorders the list. It lacks the sword,
    /// the gun's sight, the sign, the tree's spawner and the chest's value.
    Second,
    /// Has everything again, and the sword has another UID.
    Third,
}

/// The folder with a release's scenes.
struct Game {
    dir: PathBuf,
    release: Release,
}

impl Game {
    fn write(dir: &Path, release: Release) -> Outcome<Self> {
        let game = Self {
            dir: dir.to_owned(),
            release,
        };
        let (gun, all) = (game.file("gun", "pistol"), r#""label", "value""#);
        let (chest, listed) = match release {
            Release::First => (all, vec!["sword", gun]),
            Release::Second => (r#""label""#, vec!["apple", gun]),
            Release::Third => (all, vec![gun, "apple", "sword"]),
        };
        let (mut scenery, mut sight) = (String::new(), String::new());
        if release != Release::Second {
            scenery = part("Sign", all) + &game.spawner("Tree", &["apple"]);
            sight = part("Sight", all);
        }
        let level = format!(
            "[node name=\"Level\" type=\"Node3D\"]\n{}{scenery}{}",
            part("Chest", chest),
            game.spawner("Spawner", &listed)
        );
        let sword = if release == Release::Third {
            "bswordb"
        } else {
            "bsworda"
        };
        let _ = fs::remove_dir_all(dir);
        fs::create_dir_all(dir).map_err(Failure::of("create the scenes' folder"))?;
        for (file, uid, nodes) in [
            (game.file("cave", "den"), "bcave", level),
            ("sword", sword, thing("Sword") + &part("Gem", all)),
            (
                gun,
                "bgun",
                thing("Gun") + &sight + &game.spawner("Muzzle", &["apple"]),
            ),
            ("apple", "", thing("Apple")),
        ] {
            let uid = if uid.is_empty() {
                String::new()
            } else {
                format!(" uid=\"uid://{uid}\"")
            };
            let script = r#"[ext_resource type="Script" path="res://things/thing.gd" id="1"]"#;
            let text = format!("[gd_scene format=3{uid}]\n{script}\n{nodes}");
            fs::write(game.path(file), text).map_err(Failure::of("write a scene"))?;
        }
        Ok(game)
    }

    fn file(&self, first: &'static str, later: &'static str) -> &'static str {
        if self.release == Release::First {
            first
        } else {
            later
        }
    }

    fn path(&self, file: &str) -> String {
        format!("{}/{file}.tscn", self.dir.display())
    }

    fn spawner(&self, name: &str, listed: &[&str]) -> String {
        let listed = Vec::from_iter(listed.iter().map(|file| format!("{:?}", self.path(file))));
        format!(
            "[node name={name:?} type=\"SyncedSpawner\" parent=\".\"]\n\
             spawnable_scenes = PackedStringArray({})\n",
            listed.join(", ")
        )
    }

    fn run(&self, player: &mut Player, script: &str) -> Outcome {
        let script = script.replace("LEVEL", &self.path(self.file("cave", "den")));
        player.run(
            &script
                .replace("DIR", &self.dir.to_string_lossy())
                .replace("    ", "\t"),
        )
    }

    fn open(&self, player: &mut Player) -> Outcome {
        self.run(
            player,
            r#"player.get_tree().root.add_child(load("LEVEL").instantiate())"#,
        )
    }

    fn play(&self, player: &mut Player, is_new_world: bool) -> Outcome {
        player.until(&format!("SyncedSession.is_joined() and {}", settled()))?;
        if is_new_world {
            self.run(player, PLAY)?;
        }
        self.assert_shown(player)
    }

    fn assert_shown(&self, player: &mut Player) -> Outcome {
        let gun = format!("gun:{}.tscn:<null>", self.file("gun", "pistol"));
        let mut things = vec![gun.as_str(), "shot:apple.tscn:5"];
        if self.release == Release::Second {
            things.push("chest::<null>");
        } else {
            things.extend([
                "chest::70",
                "sign::<null>",
                "sword:sword.tscn:<null>",
                "gem::<null>",
                "::6",
                "fruit:apple.tscn:<null>",
            ]);
        }
        let seen = format!("{NODES}.map({DESCRIBE})");
        player.until(&format!(
            "{} and {seen}.size() == {} and \
             {things:?}.all(func(thing: String) -> bool: return thing in {seen})",
            settled(),
            things.len()
        ))
    }

    fn quit(&self, mut player: Player) -> Outcome {
        if self.release == Release::Second {
            player.wait_for_log(DORMANT)?;
        }
        player.quit()
    }
}

fn settled() -> String {
    format!("not {NODES}.any(func(node: SyncedNode) -> bool: return node.is_pending())")
}

fn thing(name: &str) -> String {
    let root = format!("[node name={name:?} type=\"Node3D\"]\nscript = ExtResource(\"1\")\n");
    root + &synced(".", r#""label", "value""#)
}

fn part(name: &str, properties: &str) -> String {
    format!(
        "[node name={name:?} type=\"Node3D\" parent=\".\"]\nscript = ExtResource(\"1\")\n{}",
        synced(name, properties)
    )
}

fn synced(parent: &str, properties: &str) -> String {
    format!(
        "[node name=\"SyncedNode\" type=\"SyncedNode\" parent={parent:?}]\n\
         write_access = 1\nconfirmed_properties = PackedStringArray({properties})\n"
    )
}

/// Leaves a saved world with what the formats before 24 have: indexes, and no names of levels.
fn forget_files(path: &Path) -> Outcome {
    let bytes = fs::read(path).map_err(Failure::of("read the saved world"))?;
    let (file, parts) = BackupFile::parse(&bytes).map_err(Failure::new)?;
    let world = read_snapshot(&parts).map_err(Failure::new)?;
    let mut parts = Vec::from_iter(SnapshotWriter::new(world, HlcTimestamp::ZERO, usize::MAX));
    for node in parts.iter_mut().flat_map(|part| &mut part.nodes) {
        node.spawn.origin.set_file(SceneFile::UNKNOWN);
    }
    let mut world = World::from_snapshot(parts).map_err(Failure::new)?;
    // The next host must not get the id of the player who has spawned the scenes.
    world.skip_ids(1);
    let file = BackupFile::of(file.game, world).map_err(Failure::new)?;
    fs::write(path, file.to_json()).map_err(Failure::of("write the saved world"))
}

const RELEASES: [Release; 3] = [Release::First, Release::Second, Release::Third];

#[test]
fn a_hosted_world_keeps_its_state_through_releases() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("game-updates-hosted")?;
    let file = session.folder().join("world.json");
    for (number, release) in [Release::First].into_iter().chain(RELEASES).enumerate() {
        // The world gains its files when the first release opens it again.
        if number == 1 {
            forget_files(&file)?;
        }
        let game = Game::write(&session.folder().join("scenes"), release)?;
        let mut host = session.open(&format!("host-{number}"), "nothing")?;
        game.open(&mut host)?;
        let saved = if file.exists() {
            format!(", world_file = {file:?}")
        } else {
            String::new()
        };
        host.run(&format!("SyncedSession.host({{port = 0{saved}}})"))?;
        game.play(&mut host, number == 0)?;
        if release == Release::Second {
            let (mut guest, url) = (
                session.open("guest", "nothing")?,
                "SyncedSession.get_invite_url()",
            );
            game.open(&mut guest)?;
            guest.run(&format!(
                "SyncedSession.connect_to_server({:?})",
                host.get::<String>(url)?
            ))?;
            game.assert_shown(&mut guest)?;
            game.quit(guest)?;
        }
        host.run(&format!(
            "assert(SyncedSession.save_world({file:?}) == OK)\n\
             assert(await SyncedSession.world_saved == OK)"
        ))?;
        game.quit(host)?;
    }
    session.end([])
}

#[test]
fn a_servers_world_keeps_its_state_through_releases() -> Outcome {
    in_lockstep();
    play_on_server("game-updates-server", false)
}

#[test]
fn a_world_with_scene_rules_keeps_its_state_through_releases() -> Outcome {
    in_lockstep();
    play_on_server("game-updates-rules", true)
}

/// The player opens the level after joining. With scene rules, it has no rights of a host.
fn play_on_server(name: &str, has_rules: bool) -> Outcome {
    let data = folder::fresh(&format!("{name}-data"))?;
    let mut options = game_server()
        .set("world_dir", data.join("world").display())
        .set("host_rights", !has_rules);
    let mut session = GameSession::begin_with(name, &options)?;
    for release in RELEASES {
        let game = Game::write(&data.join("scenes"), release)?;
        let mut player = session.open(&format!("player-{release:?}"), "nothing")?;
        if has_rules {
            game.run(&mut player, EXPORT)?;
            options = options.set("scene_rules_file", data.join("scenes.json").display());
        }
        session = session.restart_server(&options)?;
        session.connect(&mut player)?;
        game.open(&mut player)?;
        game.play(&mut player, release == Release::First)?;
        player.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
        game.quit(player)?;
    }
    session.end([])
}
