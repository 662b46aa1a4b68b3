//! Spawns are validated against the game's scene rules.

use crate::common::{TestSession, letters::Letters, messages::*};
use serde_json::json;
use synced_protocol::{
    control::PROTOCOL_VERSION,
    id::{NodeId, PlayerId, SpawnerId},
    link::ConnectionId,
    message::{ClientMessage, Hello, SignedToken},
    mutation::{
        Access, Lane, Limit, Mutation, Origin, ParentRef, Policy, PropertySpec, Rejection, Spawn,
        Transfer,
    },
    short_text::Role,
    time::Micros,
    value::Value,
};
use synced_server_core::scene_rules::{SceneRules, SceneRulesFile, UNKNOWN_NODES_MAX};
use synced_testbed::builders::{below, property};
use synced_world::{Node, PathFinder};

const OPEN_TO_ALL: Policy = Policy {
    write: Access::Anyone,
    call: Access::Anyone,
    transfer: Transfer::Always,
    on_owner_left: synced_protocol::mutation::OnOwnerLeft::Release,
    players_can_despawn: true,
    sticks: false,
    visibility: synced_protocol::view::Visibility::OPEN,
    saved: 0,
};

/// Creates a session whose main scene has a room with a locked door, a bell, a chime, and three
/// coin spawners: one for everybody, one for guests and one for the server. Each coin has a face.
/// The first spawner also spawns guns, each of which contains a coin spawner for guests.
pub(crate) fn session() -> TestSession {
    session_with(false)
}

/// Like [`session`], but selects whether players may despawn the nodes of the scene.
pub(crate) fn session_with(players_can_despawn: bool) -> TestSession {
    let mut session = TestSession::new();
    session
        .server
        .follow_scenes(&crate::common::game(), rules(players_can_despawn));
    session
}

/// The scene rules of [`session_with`].
pub(crate) fn rules(players_can_despawn: bool) -> SceneRules {
    SceneRules::new(SceneRulesFile::parse(&file(players_can_despawn)).unwrap())
}

pub(crate) fn file(players_can_despawn: bool) -> String {
    let node = |path: &str, root: &str, write: &str, value: &str| {
        json!({
            "path": path,
            "root": root,
            "policy": {
                "write": write,
                "call": "Anyone",
                "transfer": "WhenFree",
                "on_owner_left": "Release",
                "players_can_despawn": players_can_despawn,
            },
            "properties": [{"path": "state", "lane": "Confirmed", "value": value}],
        })
    };
    let main = json!({
        "nodes": [
            node("Room/SyncedNode", "Room", "Server", "00"),
            node("Room/Door/SyncedNode", "Room/Door", "Server", "0101"),
            node("Bell/SyncedNode", "Bell", "Anyone", "0101"),
            node("Chime/SyncedNode", "Chime", "Anyone", "0101"),
        ],
        "spawners": [
            {
                "path": "Spawner",
                "policy": {"access": "Anyone"},
                "scenes": ["res://coin.tscn", "res://gun.tscn"],
            },
            {
                "path": "GuestSpawner",
                "policy": {"access": {"Role": "guest"}},
                "scenes": ["res://coin.tscn"],
            },
            {
                "path": "ServerSpawner",
                "policy": {"access": "Server"},
                "scenes": ["res://coin.tscn"],
            },
        ],
    });
    let gun = json!({
        "nodes": [node("SyncedNode", "", "Owner", "00")],
        "spawners": [
            {"path": "Muzzle", "policy": {"access": "Anyone"}, "scenes": ["res://coin.tscn"]},
            {
                "path": "Grip/Spawner",
                "policy": {"access": {"Role": "guest"}},
                "scenes": ["res://coin.tscn"],
            },
        ],
    });
    let coin = json!({
        "nodes": [
            node("SyncedNode", "", "Owner", "00"),
            node("Face/SyncedNode", "Face", "Server", "00"),
        ],
        "spawners": [],
    });
    let file = json!({
        "protocol": PROTOCOL_VERSION,
        "opened": [{"path": "Main", "scene": "res://main.tscn"}],
        "scenes": {"res://main.tscn": main, "res://coin.tscn": coin, "res://gun.tscn": gun},
    });
    file.to_string()
}

pub(crate) fn node(path: &str) -> NodeId {
    NodeId::derived(NodeId::ROOT, path)
}

fn state(value: bool) -> PropertySpec {
    property("state", Lane::Confirmed, Value::Bool(value))
}

/// Returns a node of the scene as a modified client would declare it.
pub(crate) fn declared(path: &str, parent: ParentRef) -> Spawn {
    Spawn {
        node: node(path),
        origin: Origin::Authored,
        parent,
        name: "Mine".to_owned(),
        policy: OPEN_TO_ALL,
        owner: PlayerId::SERVER,
        properties: vec![state(false)],
    }
}

#[test]
fn no_decoy_takes_the_path_of_an_exported_node_for_visitors_or_mods() {
    let (mut session, scenes) = (session_with(true), rules(true));
    let (eve, bell) = (session.join("Eve"), node("Main/Bell/SyncedNode"));
    let mut assert_after = |step, expected: Option<NodeId>| {
        session.propose(eve, step);
        assert_eq!(session.client(eve).rejected, []);
        for viewer in [PlayerId::SERVER, PlayerId::VISITOR] {
            let mut paths = PathFinder::new(session.server.world(), viewer, Some(&scenes));
            let found = ["Main/Bell", "/root/Main/Bell/SyncedNode", "Other"]
                .map(|path| paths.node(path, None).unwrap().map(Node::id));
            assert_eq!(found, [expected, expected, None]);
        }
    };
    let named_bell = |path| {
        Mutation::Spawn(Spawn {
            name: "Bell".to_owned(),
            ..declared(path, below(NodeId::ROOT, "Main"))
        })
    };
    for decoy in ["Main/Bell", "Main/Bell/SyncedNode/SyncedNode", "Other"] {
        assert_after(named_bell(decoy), None);
    }
    assert_after(named_bell("Main/Bell/SyncedNode"), Some(bell));
    let parent = below(node("Other"), "");
    assert_after(Mutation::Reparent { node: bell, parent }, Some(bell));
    assert_after(despawn(bell), None);
}

#[test]
fn scene_rules_override_the_declaration_of_a_node() {
    let mut session = session();
    let ann = session.join("Ann");
    let own = session.spawn(ann, 1);
    let room = declared("Main/Room/SyncedNode", below(NodeId::ROOT, "Main"));
    session.propose(ann, Mutation::Spawn(room));
    // Despawning her own node would also despawn the door.
    let door = declared("Main/Room/Door/SyncedNode", below(own, ""));
    session.propose(ann, Mutation::Spawn(door));
    let below_main = below(NodeId::ROOT, "Main");
    session.propose(
        ann,
        Mutation::Spawn(declared("Main/Bell/SyncedNode", below_main)),
    );

    let known = |path| session.server.world().node(node(path)).unwrap();
    let door = known("Main/Room/Door/SyncedNode");
    assert_eq!(door.policy().write, Access::Server);
    assert_eq!(door.policy().transfer, Transfer::WhenFree);
    assert_eq!(door.parent(), &below(node("Main/Room/SyncedNode"), ""));
    assert_eq!(door.name(), "Door");
    assert_eq!(door.properties()[0].value(), &Value::Bool(true));
    // She can still write the bell.
    let bell = known("Main/Bell/SyncedNode");
    assert_eq!(bell.properties()[0].value(), &Value::Bool(false));
    // Write access is not sufficient to despawn the bell, whatever she declared.
    let bell = bell.id();
    session.propose(ann, Mutation::Despawn { node: bell });
    assert!(session.server.world().node(bell).is_some());
}

#[test]
fn an_address_has_a_limit_of_unknown_nodes_even_if_its_player_returns() {
    let declare = |session: &mut TestSession, by, path: &str| {
        session.advance(Micros::from_millis(2));
        session.propose(
            by,
            Mutation::Spawn(declared(path, below(NodeId::ROOT, "Main"))),
        );
        session
            .client_mut(by)
            .rejected
            .pop()
            .map(|(.., reason)| reason)
    };
    let mut session = session();
    let stranger = session.join_from([203, 0, 113, 7], "Stranger");
    let limit = UNKNOWN_NODES_MAX + rules(false).node_count();
    for number in 0..limit {
        assert_eq!(declare(&mut session, stranger, &number.to_string()), None);
    }
    let refusal = declare(&mut session, stranger, "More").unwrap();
    assert!(
        refusal.to_string().ends_with("export their scene"),
        "{refusal}"
    );
    session.disconnect(stranger);
    session.advance(Micros::from_secs(3_600));
    assert_eq!(session.server.world().players().len(), 0);

    let returned = session.join_from([203, 0, 113, 7], "Another name");
    let other = session.join_from([203, 0, 113, 8], "Ann");
    // The snapshots take time.
    session.advance(Micros::from_secs(1));
    assert_eq!(declare(&mut session, returned, "More"), Some(refusal));
    assert_eq!(session.server.world().nodes().len(), limit);
    let exists = Rejection::NodeExists(node("0"));
    assert_eq!(declare(&mut session, returned, "0"), Some(exists));
    assert_eq!(
        declare(&mut session, returned, "Main/Bell/SyncedNode"),
        None
    );
    assert_eq!(declare(&mut session, other, "More"), None);
    assert_eq!(session.server.world().nodes().len(), limit + 2);
}

#[test]
fn a_correct_declaration_is_not_changed() {
    let mut session = session();
    let ann = session.join("Ann");
    let mut room = declared("Main/Room/SyncedNode", below(NodeId::ROOT, "Main"));
    "Room".clone_into(&mut room.name);
    let mut door = declared("Main/Room/Door/SyncedNode", below(room.node, ""));
    "Door".clone_into(&mut door.name);
    for spawn in [&room, &door] {
        session.propose(ann, Mutation::Spawn(spawn.clone()));
        let known = session.server.world().node(spawn.node).unwrap();
        assert_eq!(
            (known.parent(), known.name()),
            (&spawn.parent, &*spawn.name)
        );
    }
}

#[test]
fn unknown_nodes_get_the_default_rules_and_unknown_properties_are_rejected() {
    let mut session = session();
    let ann = session.join("Ann");
    let unknown = declared("Main/Lamp/SyncedNode", below(NodeId::ROOT, "Main"));
    session.propose(ann, Mutation::Spawn(unknown.clone()));
    let known = session.server.world().node(unknown.node).unwrap();
    assert_eq!(known.policy(), Policy::default());

    let mut door = declared("Main/Room/Door/SyncedNode", below(NodeId::ROOT, "Main"));
    door.properties.clear();
    session.propose(ann, Mutation::Spawn(door.clone()));
    assert!(session.server.world().node(door.node).is_none());
    let bell = declared("Main/Bell/SyncedNode", below(NodeId::ROOT, "Main"));
    session.propose(ann, steps(vec![Mutation::Spawn(bell), despawn(door.node)]));
    let reasons = session.client(ann).rejected.iter().map(|(.., why)| *why);
    let [properties, together] = reasons.collect::<Vec<_>>()[..] else {
        panic!("{:?}", session.client(ann).rejected);
    };
    assert_eq!(properties.code(), "against_rules");
    assert_eq!(together, Rejection::TooLarge(Limit::Steps));
}

#[test]
fn a_spawned_scene_gets_the_rules_listed_by_its_spawner() {
    let mut session = session();
    let ann = session.join("Ann");
    let me = session.player(ann);
    let mut coin = instance(me, 1);
    coin.origin = Origin::listed(SpawnerId::opened("Main/Spawner"), 0);
    coin.policy = OPEN_TO_ALL;
    // The second property is set once, and not replicated afterwards.
    coin.properties = vec![state(true), state(true)];
    let face = Spawn {
        node: NodeId::derived(coin.node, "Face/SyncedNode"),
        origin: Origin::Part,
        parent: below(coin.node, ""),
        owner: me,
        ..declared("", below(NodeId::ROOT, ""))
    };
    let spawns = [&coin, &face].map(|spawn| Mutation::Spawn(spawn.clone()));
    session.propose(ann, steps(spawns));
    let write = |id| session.server.world().node(id).unwrap().policy().write;
    assert_eq!(write(coin.node), Access::Owner);
    assert_eq!(write(face.node), Access::Server);

    let late = Spawn {
        node: NodeId::derived(coin.node, "Back/SyncedNode"),
        ..face
    };
    let refused = Rejection::ForeignId(late.node);
    session.propose(ann, Mutation::Spawn(late));
    assert_eq!(session.client(ann).rejected[0].2, refused);
}

pub(crate) fn part(scene: NodeId, path: &str) -> Spawn {
    Spawn {
        node: NodeId::derived(scene, path),
        origin: Origin::Part,
        ..declared("", below(scene, "Elsewhere"))
    }
}

pub(crate) fn coin(player: PlayerId, counter: u32) -> Spawn {
    let spawner = SpawnerId::opened("Main/Spawner");
    Spawn {
        origin: Origin::listed(spawner, 0),
        properties: vec![state(true)],
        ..instance(player, counter)
    }
}

#[test]
fn a_node_cannot_be_declared_before_its_synced_ancestor() {
    let mut session = session();
    let ann = session.join("Ann");
    let door = declared(
        "Main/Room/Door/SyncedNode",
        below(NodeId::ROOT, "Main/Room"),
    );
    session.propose(ann, Mutation::Spawn(door));
    assert_eq!(
        session.client(ann).rejected[0].2,
        Rejection::NodeMissing(node("Main/Room/SyncedNode"))
    );
}

#[test]
fn a_spawn_neither_sets_nor_omits_a_node_that_the_player_cannot_write() {
    let mut session = session();
    let ann = session.join("Ann");
    let mut coin = coin(session.player(ann), 1);
    coin.properties
        .push(property("Face:state", Lane::Spawn, Value::Int(1)));
    session.propose(ann, Mutation::Spawn(coin.clone()));
    assert_eq!(session.client(ann).rejected[0].2.code(), "against_rules");

    let spawns = [coin.clone(), part(coin.node, "Face/SyncedNode")];
    let with_extra = spawns.iter().cloned().chain([part(coin.node, "Unknown")]);
    session.propose(ann, steps(with_extra.map(Mutation::Spawn)));
    assert_eq!(session.client(ann).rejected[1].2.code(), "against_rules");

    session.propose(ann, steps(spawns.clone().map(Mutation::Spawn)));
    let [coin, face] = spawns.map(|spawn| {
        session
            .server
            .world()
            .node(spawn.node)
            .unwrap()
            .entry()
            .spawn
    });
    assert_eq!(coin.properties, [state(true)]);
    assert_eq!(
        (face.policy.write, &face.properties[0].value, face.parent),
        (Access::Server, &Value::Nil, below(coin.node, ""))
    );
}

#[test]
fn a_spawner_or_a_scene_that_the_rules_lack_is_refused() {
    let mut session = session();
    let ann = session.join("Ann");
    for (path, scene) in [
        ("Main/Other", 0),
        ("Main/Other", u16::MAX),
        ("Main/Spawner", 2),
    ] {
        let (_, reason) = spawn_with(&mut session, ann, 1, (SpawnerId::opened(path), scene));
        assert_eq!(reason.map(Rejection::code), Some("against_rules"));
    }
}

/// Makes a player spawn a scene with write access for everybody. Returns the node's id, and the
/// rejection if there is one.
pub(crate) fn spawn_with(
    session: &mut TestSession,
    by: ConnectionId,
    counter: u32,
    (spawner, scene): (SpawnerId, u16),
) -> (NodeId, Option<Rejection>) {
    let mut spawn = instance(session.player(by), counter);
    spawn.origin = Origin::listed(spawner, scene);
    spawn.policy = OPEN_TO_ALL;
    spawn.properties = vec![state(true)];
    let id = spawn.node;
    let before = session.client(by).rejected.len();
    let parts = (scene == 0).then(|| part(id, "Face/SyncedNode"));
    session.propose(
        by,
        steps([spawn].into_iter().chain(parts).map(Mutation::Spawn)),
    );
    let rejected = session.client(by).rejected.get(before);
    (id, rejected.map(|(.., reason)| *reason))
}

/// Joins a player whose token has the role "guest".
pub(crate) fn join_guest(session: &mut TestSession) -> ConnectionId {
    session.server.require_tokens(Box::new(Letters::default()));
    let id = session.connect();
    let hello = Hello {
        token: SignedToken("gus".to_owned()),
        ..session.client(id).hello("Gus")
    };
    session.send_first(id, &ClientMessage::Hello(hello));
    id
}

#[test]
fn the_server_enforces_spawner_access_against_modified_clients() {
    let mut session = session();
    let ann = session.join("Ann");
    let guest = join_guest(&mut session);
    let [for_guests, for_server] =
        ["Main/GuestSpawner", "Main/ServerSpawner"].map(SpawnerId::opened);
    let role_missing = Rejection::RoleMissing {
        node: for_guests.spawner,
        role: Role::new("guest"),
    };
    let server_only = Rejection::ServerOnly(for_server.spawner);
    // The server also checks spawns by a spawn function, which is not in the spawner's list. It
    // ignores the location that the client claims for the spawner.
    let elsewhere = SpawnerId {
        within: NodeId(7),
        ..for_guests
    };
    for scene in [0, u16::MAX] {
        for spawner in [for_guests, elsewhere] {
            let (_, reason) = spawn_with(&mut session, ann, 1, (spawner, scene));
            assert_eq!(reason, Some(role_missing));
        }
        let (_, reason) = spawn_with(&mut session, ann, 1, (for_server, scene));
        assert_eq!(reason, Some(server_only));
    }
    let (coin, reason) = spawn_with(&mut session, guest, 1, (for_guests, 0));
    assert_eq!(reason, None);
    assert!(session.server.world().node(coin).is_some());
    let (_, reason) = spawn_with(&mut session, guest, 2, (for_server, 0));
    assert_eq!(reason, Some(server_only));
}

#[test]
fn one_forbidden_spawn_rejects_the_whole_transaction() {
    let mut session = session();
    let ann = session.join("Ann");
    let me = session.player(ann);
    let spawner = SpawnerId::opened("Main/ServerSpawner");
    let forbidden = Spawn {
        origin: Origin::listed(spawner, 0),
        ..instance(me, 2)
    };
    let both = [instance(me, 1), forbidden].map(Mutation::Spawn);
    session.propose(ann, steps(both));
    assert_eq!(session.server.world().nodes().len(), 0);
    let (_, reason) = spawn_with(&mut session, ann, 1, (SpawnerId::opened("Main/Spawner"), 0));
    assert_eq!(reason, None);
}

#[test]
fn a_spawner_within_a_spawned_scene_uses_that_scenes_rules() {
    let mut session = session();
    let ann = session.join("Ann");
    let (gun, _) = spawn_with(&mut session, ann, 1, (SpawnerId::opened("Main/Spawner"), 1));
    let muzzle = SpawnerId::part(gun, "res://gun.tscn", "Muzzle");
    let (coin, _) = spawn_with(&mut session, ann, 2, (muzzle, 0));
    let write = |session: &TestSession| {
        let coin = session.server.world().node(coin);
        coin.unwrap().policy().write
    };
    assert_eq!(write(&session), Access::Owner);
    // The restriction remains after the gun is despawned.
    session.propose(ann, despawn(gun));
    assert_eq!(write(&session), Access::Owner);

    let grip = SpawnerId::part(gun, "res://gun.tscn", "Grip/Spawner");
    let (_, reason) = spawn_with(&mut session, ann, 3, (grip, 0));
    assert_eq!(reason.map(Rejection::code), Some("role_missing"));
}
