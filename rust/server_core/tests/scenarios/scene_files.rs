//! Scene rules recognize the scenes and levels of a saved world by their files.

use serde_json::{Value as Json, json};
use synced_protocol::{
    control::PROTOCOL_VERSION,
    id::{NodeId, SpawnerId},
    link::ConnectionId,
    mutation::{Access, Lane, Mutation, Origin, Policy, Reshape, Spawn},
    scene_file::{LevelName, SceneFile},
    time::Micros,
    value::Value,
    versions::Format,
};
use synced_server_core::{
    ServerConfig, read_snapshot,
    scene_rules::{SceneRules, SceneRulesFile},
    write_snapshot,
};
use synced_testbed::builders::{authored_node, property, scene_instance};
use synced_world::Node;

use crate::{
    common::{TestSession, config, game},
    repair::repair,
    scene_rules::node,
};

/// A spawnable scene: its UID, its path and its only property.
type Listed = (u64, &'static str, &'static str);

const SWORD: Listed = (1, "res://sword.tscn", "edge");
const APPLE: Listed = (2, "res://apple.tscn", "taste");
const CAVE: &str = "Level~cave";

/// Gives the server the rules of a level with a chest and a spawner. Each listed scene has the
/// spawner `Sheath` for the server. A UID of 0 stands for the file of an earlier addon.
fn release(session: &mut TestSession, level: &str, chest: &str, listed: &[Listed]) {
    let rules = |path: &str, root: &str, property: &str| {
        let properties = json!([{"path": property, "lane": "Confirmed", "value": "00"}]);
        json!([{"path": path, "root": root, "policy": Policy::default(), "properties": properties}])
    };
    let spawner = |path: &str, access: Access| {
        let scenes = Vec::from_iter(listed.iter().map(|(_, file, _)| file));
        json!([{"path": path, "policy": {"access": access}, "scenes": scenes}])
    };
    let mut scenes = json!({level: {
        "uid": "9",
        "nodes": rules("Chest/SyncedNode", "Chest", chest),
        "spawners": spawner("Spawner", Access::Anyone),
    }});
    for &(uid, file, property) in listed {
        let nodes = rules("SyncedNode", "", property);
        scenes[file] = json!({"nodes": nodes, "spawners": spawner("Sheath", Access::Server)});
        if uid != 0 {
            scenes[file]["uid"] = uid.to_string().into();
        }
    }
    let opened = json!([{"path": level, "scene": level}]);
    let file = json!({"protocol": PROTOCOL_VERSION, "opened": opened, "scenes": scenes});
    let rules = SceneRules::new(SceneRulesFile::parse(&file.to_string()).unwrap());
    session.server.follow_scenes(&game(), rules);
    session.deliver();
    session.advance(Micros::from_millis(100));
}

fn chest() -> Spawn {
    let mut chest = authored_node(node("Level~cave/Chest/SyncedNode"));
    (chest.parent.path, chest.name) = (CAVE.to_owned(), "Chest".to_owned());
    chest.properties = vec![property("gems", Lane::Confirmed, Value::Int(70))];
    chest
}

/// Spawns the scene at index 0 of the cave's spawner, with a sword's property.
fn spawn(session: &mut TestSession, by: ConnectionId, counter: u32, file: SceneFile) -> NodeId {
    let me = session.player(by);
    let (id, spawner) = (
        NodeId::spawned(me, counter),
        SpawnerId::opened("Level~cave/Spawner"),
    );
    let spawn = Spawn {
        origin: Origin::Scene {
            spawner,
            scene: 0,
            file,
        },
        properties: vec![property("edge", Lane::Confirmed, Value::Int(900))],
        ..scene_instance(id, me)
    };
    session.propose(by, Mutation::Spawn(spawn));
    id
}

/// Returns a world without rules whose chest and sword have no files, like those of format 23.
fn older_world(config: ServerConfig) -> (TestSession, ConnectionId, NodeId) {
    let mut session = TestSession::with(config);
    let ann = session.join("Ann");
    session.propose(ann, Mutation::Spawn(chest()));
    let sword = spawn(&mut session, ann, 1, SceneFile::UNKNOWN);
    (session, ann, sword)
}

fn state(session: &TestSession, id: NodeId) -> Option<(&str, &Value)> {
    let property = &session.server.world().node(id)?.properties()[0];
    Some((property.path(), property.value()))
}

fn delete_dormant(session: &mut TestSession, path: Option<&str>) -> Json {
    repair(session, json!({"do": "delete_dormant", "path": path}))
}

#[test]
fn a_scene_gains_its_file_and_stays_itself_through_every_change_of_the_list() {
    let (mut session, ann, sword) = older_world(config());
    let versions: [&[Listed]; 6] = [
        &[(0, SWORD.1, SWORD.2)],
        &[APPLE, SWORD],
        &[APPLE],
        &[(2, SWORD.1, APPLE.2), (1, "res://blade.tscn", SWORD.2)],
        &[APPLE, (5, SWORD.1, SWORD.2)],
        &[APPLE, (5, "res://blade.tscn", SWORD.2)],
    ];
    for listed in versions {
        release(&mut session, CAVE, "gems", listed);
        assert_eq!(
            state(&session, sword),
            Some(("edge", &Value::Int(900))),
            "{listed:?}"
        );
    }
    session.assert_same_world(&[ann]);

    // The sword's own spawner keeps its id, and has the rules of the moved file.
    let sheath = SpawnerId::part(sword, SWORD.1, "Sheath");
    let (_, refusal) = crate::scene_rules::spawn_with(&mut session, ann, 2, (sheath, 1));
    assert_eq!(refusal.map(|reason| reason.code()), Some("server_only"));
}

#[test]
fn a_spawn_is_checked_against_the_scene_that_games_will_find() {
    let mut session = TestSession::new();
    release(&mut session, CAVE, "gems", &[SWORD, APPLE]);
    let ann = session.join("Ann");
    for (uid, path) in [(APPLE.0, SWORD.1), (7, "res://future.tscn")] {
        let id = spawn(&mut session, ann, 1, SceneFile::new(uid, path));
        assert_eq!(state(&session, id), None);
    }
    let id = spawn(&mut session, ann, 1, SceneFile::new(7, SWORD.1));
    let origin = session.server.world().node(id).map(Node::origin);
    assert_eq!(
        origin.map(Origin::file),
        Some(SceneFile::new(SWORD.0, SWORD.1))
    );
}

#[test]
fn the_rules_of_a_renamed_level_apply_under_its_former_name() {
    let (mut session, ann, _) = older_world(config());
    release(&mut session, CAVE, "gems", &[SWORD]);
    let (name, file) = ("Level~decoy".to_owned(), SceneFile::new(9, CAVE));
    session.propose(ann, Mutation::NameLevel(LevelName { name, file }));
    release(&mut session, "Level~den", "gold", &[SWORD]);
    assert_eq!(state(&session, chest().node), Some(("gold", &Value::Nil)));
    let bob = session.join("Bob");
    let (name, file) = (CAVE.to_owned(), SceneFile::new(9, "Level~den"));
    assert_eq!(
        session.client(bob).welcome().files.levels,
        [LevelName { name, file }]
    );
}

#[test]
fn dormant_state_is_in_snapshots_but_in_no_view_until_the_operator_deletes_it() {
    let (mut session, ann, sword) = older_world(config());
    release(&mut session, CAVE, "gems", &[SWORD]);
    release(&mut session, CAVE, "gold", &[APPLE]);
    session.assert_same_world(&[ann]);
    assert_eq!(session.world_of(ann).dormant(), []);
    let world = session.server.world();
    let restored = read_snapshot(&write_snapshot(world.clone()).unwrap()).unwrap();
    assert_eq!(restored.dormant()[0].values[0].value, Value::Int(70));
    assert_eq!(restored.level_names(), world.level_names());

    let refused = delete_dormant(&mut session, Some("Level~cave/Chest"));
    assert!(refused["error"].as_str().unwrap().contains("not dormant"));
    assert_eq!(
        delete_dormant(&mut session, None),
        json!({"ok": {"nodes": 2}})
    );
    release(&mut session, CAVE, "gems", &[SWORD]);
    assert_eq!(state(&session, sword), None);
    assert_eq!(state(&session, chest().node), Some(("gems", &Value::Nil)));
}

#[test]
fn without_rules_only_force_deletes_a_node_or_spawner_by_its_path() {
    let (mut session, _, sword) = older_world(config());
    for (path, id) in [
        ("Level~cave/Spawner", sword),
        ("/root/Level~cave/Chest", chest().node),
    ] {
        let refused = delete_dormant(&mut session, Some(path));
        assert!(refused["error"].as_str().unwrap().contains("--force"));
        assert!(state(&session, id).is_some());
        let forced = json!({"do": "delete_dormant", "path": path, "force": true});
        assert_eq!(repair(&mut session, forced), json!({"ok": {"nodes": 1}}));
        assert_eq!(state(&session, id), None);
    }
}

#[test]
fn a_save_gets_the_dormant_values_of_its_own_log_index() {
    let (mut session, ann, _) = older_world(config());
    let mut supplement = session.server.supplement_saves().unwrap();
    let mut copies = Vec::new();
    for property in ["gold", "gems"] {
        release(&mut session, CAVE, property, &[SWORD]);
        copies.push((
            session.world_of(ann).clone(),
            session.server.world().clone(),
        ));
    }
    for (mut replica, server) in copies {
        supplement.complete(&mut replica).unwrap();
        assert_eq!(replica.dormant(), server.dormant());
        assert_eq!(replica.level_names(), server.level_names());
    }
}

#[test]
fn an_upgrade_that_is_not_finalized_stores_nothing_new_and_drops_nothing() {
    let (mut session, ann, _) = older_world(ServerConfig {
        format: Format::OLDEST_WRITTEN,
        host_rights: true,
        ..config()
    });
    let (name, file) = (CAVE.to_owned(), SceneFile::new(SWORD.0, SWORD.1));
    let sword = spawn(&mut session, ann, 2, file);
    session.propose(ann, Mutation::NameLevel(LevelName { name, file }));
    let emptied = Reshape {
        node: chest().node,
        policy: Policy::default(),
        properties: Vec::new(),
        file,
    };
    session.propose(ann, Mutation::Reshape(emptied));
    assert_eq!(session.client(ann).rejected[0].2.code(), "against_rules");
    release(&mut session, CAVE, "gold", &[SWORD]);
    let world = session.server.world();
    assert_eq!(
        world.node(sword).unwrap().origin().file(),
        SceneFile::UNKNOWN
    );
    assert_eq!(world.level_names(), []);
    assert_eq!(
        state(&session, chest().node),
        Some(("gems", &Value::Int(70)))
    );
}
