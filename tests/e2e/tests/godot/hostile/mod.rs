//! A real game against a malicious server.
//!
//! A hostile player can cause only a subset of these messages, so the same tests cover players.
//! Those in `players` need a real server, and a second game as the attacker.

mod arbitrary;
mod attacks;
mod fuzz;
mod idle;
mod memory;
mod players;
mod server;

use std::{fs, path::PathBuf};

use synced_harness::{
    Failure, Outcome, folder, game_session::open_players, godot::Godot, player::Player,
};
use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::{Lane, OnOwnerLeft, Origin, ParentRef, Policy, PropertySpec, Spawn},
    value::Value,
};
use synced_testbed::builders::{self, call};

use self::server::HostileServer;

/// The scenes that the spawner of `purses.tscn` lists, by their index.
const PURSE: u16 = 0;
const SPARK: u16 = 1;
/// The files that the game may load: its open scenes, from which it restores despawned nodes, and
/// the scenes that its spawner lists.
const LISTED_FILES: [&str; 12] = [
    "res://acts/frame_clock.gd",
    "res://player/player.tscn",
    "res://player/player.gd",
    "res://player/journal.gd",
    "res://things/purses.tscn",
    "res://things/purse.tscn",
    "res://things/purse.gd",
    "res://things/spark.tscn",
    "res://things/thing.tscn",
    "res://things/thing.gd",
    "res://things/body.tscn",
    "res://things/hand.tscn",
];
/// A scene whose script reports that it was instantiated.
const OUTSIDE_SCENE: &str = r#"[gd_scene format=3]
[sub_resource type="GDScript" id="1"]
script/source = "extends Node
func _init(): Purse.breaches.append('a scene from outside ran')"
[node name="Outside" type="Node"]
script = SubResource("1")
"#;

/// A Godot player that has opened `purses.tscn`.
struct Victim {
    player: Player,
    folder: PathBuf,
    /// The length of the player's log before the first attack.
    log_start: usize,
}

impl Victim {
    fn start(name: &str) -> Outcome<Self> {
        let folder = folder::fresh(name)?;
        let players = open_players(&Godot::find()?, &folder, &["victim"], "purses")?;
        let mut player = players
            .into_iter()
            .next()
            .ok_or(Failure::new("no player"))?;
        player.run("journal.leave_out_nodes()")?;
        let mut victim = Self {
            player,
            folder,
            log_start: 0,
        };
        fs::write(victim.outside_scene(), OUTSIDE_SCENE).map_err(Failure::of("outside.tscn"))?;
        victim.log_start = victim.log()?.len();
        Ok(victim)
    }

    /// The path of a scene file outside of the project.
    fn outside_scene(&self) -> String {
        self.folder.join("outside.tscn").display().to_string()
    }

    /// Joins a new hostile server, which accepts the nodes of the scene.
    fn join(&mut self) -> Outcome<HostileServer> {
        let mut server = self.connect()?;
        server.send_snapshot()?;
        self.player.until("SyncedSession.is_joined()")?;
        self.settle(&mut server)?;
        Ok(server)
    }

    /// Connects to a new hostile server, which has sent only its welcome.
    fn connect(&mut self) -> Outcome<HostileServer> {
        let mut server = HostileServer::start()?;
        let url = server.url();
        self.player.run(&format!(
            "SyncedSession.connect_to_server({url:?}, {{reconnect_msec = 0, timeout_msec = 60000}})"
        ))?;
        server.welcome()?;
        Ok(server)
    }

    /// Waits until the game has applied all commits so far, or has left the session.
    fn settle(&mut self, server: &mut HostileServer) -> Outcome {
        server.decide_proposals()?;
        let marker = server.add_player(false)?;
        self.player.until(&format!(
            "not SyncedSession.is_joined() or SyncedSession.get_players().has({})",
            marker.0
        ))?;
        server.decide_proposals()?;
        server.remove_player(marker)
    }

    fn log(&self) -> Outcome<String> {
        let log = fs::read(self.folder.join("victim.log")).map_err(Failure::of("victim.log"))?;
        Ok(String::from_utf8_lossy(&log).into_owned())
    }

    /// Returns the peak resident memory of the process, in bytes.
    fn peak_memory(&self) -> Outcome<usize> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.player.process_id()));
        let status = status.map_err(Failure::of("the status of the process"))?;
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        let kibibytes = line.and_then(|line| line.split_whitespace().next()?.parse::<usize>().ok());
        Ok(kibibytes.ok_or(Failure::new("no VmHWM"))? * 1024)
    }

    /// Checks that the game still responds, has run no unmarked method and has loaded no unlisted
    /// file.
    fn assert_unharmed(&mut self) -> Outcome {
        let breaches: Vec<String> = self.player.get("Purse.breaches")?;
        assert_eq!(breaches, [""; 0]);
        let log = self.log()?;
        assert!(
            log[..self.log_start].contains("Loading resource: res://things/purses.tscn"),
            "the engine no longer logs what it loads"
        );
        for line in log[self.log_start..].lines() {
            let loaded = line.strip_prefix("Loading resource: ");
            assert!(
                loaded.is_none_or(|file| LISTED_FILES.contains(&file)),
                "{line}"
            );
            assert!(
                !line.contains("panic") && !line.contains("handle_crash"),
                "{line}"
            );
        }
        Ok(())
    }
}

/// Returns the id of the node at `path` in `purses.tscn`, such as `/Door`. An empty path is the
/// root.
fn scene_node(path: &str) -> NodeId {
    NodeId::derived(NodeId::ROOT, &format!("Player/World{path}/SyncedNode"))
}

fn property(path: &str, value: Value) -> PropertySpec {
    builders::property(path, Lane::Confirmed, value)
}

/// Returns the spawn of a listed scene below the world. The node is despawned when the player who
/// spawned it leaves.
fn spawn(node: NodeId, scene: u16, properties: Vec<PropertySpec>) -> Spawn {
    Spawn {
        node,
        origin: Origin::listed(SpawnerId::opened("Player/World/SyncedSpawner"), scene),
        parent: ParentRef {
            anchor: scene_node(""),
            path: String::new(),
        },
        name: "Spawned".to_owned(),
        policy: Policy {
            on_owner_left: OnOwnerLeft::Despawn,
            ..Policy::default()
        },
        owner: node.spawner().unwrap_or(PlayerId::SERVER),
        properties,
    }
}
