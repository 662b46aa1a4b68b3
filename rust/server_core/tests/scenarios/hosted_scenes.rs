//! A hosting game's server checks its guests with the scenes that the game describes.

use std::sync::mpsc::{self, Sender};

use synced_protocol::{
    id::{NodeId, SpawnerId},
    link::ConnectionId,
    mutation::{Access, Mutation, Policy, Rejection, Spawn},
    scene_file::SceneFile,
    value::Value,
};
use synced_server_core::scene_rules::{SceneDescription, SceneRulesFile, SpawnerPolicy};
use synced_testbed::builders::{below, under};

use crate::{
    common::{TestSession, messages::*},
    scene_rules::{coin, declared, file, node, part, spawn_with},
};

const BELL: &str = "Main/Bell/SyncedNode";

struct Hosted {
    session: TestSession,
    host: Sender<SceneDescription>,
    guest: ConnectionId,
}

impl Hosted {
    fn new() -> Self {
        let (mut session, (host, descriptions)) = (TestSession::new(), mpsc::channel());
        session.server.follow_host(descriptions);
        let guest = session.join("Ann");
        Self {
            session,
            host,
            guest,
        }
    }

    /// Sends a description, and a proposal with which it takes effect.
    fn describe(&mut self, description: SceneDescription) {
        self.host.send(description).unwrap();
        self.propose(Mutation::Locate { nodes: Vec::new() });
    }

    fn describe_node(&mut self, spawn: Spawn, is_continued: bool) {
        let spawn = Box::new(spawn);
        self.describe(SceneDescription::Node {
            spawn,
            is_continued,
        });
    }

    fn propose(&mut self, step: Mutation) {
        self.session.propose(self.guest, step);
    }

    fn state(&self, id: NodeId) -> Option<(Access, Value)> {
        let node = self.session.client(self.guest).world().node(id)?;
        Some((node.policy().write, node.properties()[0].value().clone()))
    }
}

fn bell(write: Access, state: bool) -> Spawn {
    let mut spawn = declared(BELL, below(NodeId::ROOT, "Main"));
    spawn.policy = Policy {
        write,
        ..Policy::default()
    };
    spawn.properties[0].value = Value::Bool(state);
    spawn
}

#[test]
fn the_exported_file_applies_at_once_and_the_hosts_scene_overrides_it() {
    let mut game = Hosted::new();
    game.describe(SceneDescription::Files(vec![file(false).into()]));
    let room = "Main/Room/SyncedNode";
    game.propose(Mutation::Spawn(declared(room, under(NodeId::ROOT))));
    assert_eq!(game.state(node(room)).unwrap().0, Access::Server);
    game.describe_node(bell(Access::Server, true), false);
    game.propose(Mutation::Spawn(bell(Access::Anyone, false)));
    assert_eq!(
        game.state(node(BELL)),
        Some((Access::Server, Value::Bool(true)))
    );
}

#[test]
fn an_earlier_declaration_is_corrected_when_the_host_describes_the_node() {
    let (open, locked) = (Access::Anyone, Access::Server);
    let mut misplaced = bell(open, true);
    misplaced.parent = under(node("Main/Other"));
    for (guests, hosts, is_continued, expected) in [
        (
            bell(open, false),
            bell(open, true),
            false,
            Some((open, false)),
        ),
        (
            bell(open, false),
            bell(open, true),
            true,
            Some((open, true)),
        ),
        (
            bell(locked, false),
            bell(locked, true),
            false,
            Some((locked, true)),
        ),
        (bell(open, true), bell(locked, true), false, None),
        (bell(open, true), misplaced, false, None),
    ] {
        let mut game = Hosted::new();
        game.propose(Mutation::Spawn(guests.clone()));
        assert_eq!(game.state(node(BELL)).unwrap().0, guests.policy.write);
        game.describe_node(hosts.clone(), is_continued);
        let expected = expected.map(|(write, state)| (write, Value::Bool(state)));
        assert_eq!(game.state(node(BELL)), expected, "{guests:?}");
        // The level's next instance must not reset what was played since.
        game.describe_node(bell(locked, false), false);
        assert_eq!(game.state(node(BELL)), expected);
    }
}

#[test]
fn a_protected_node_that_a_guest_has_despawned_can_be_declared_again() {
    let mut game = Hosted::new();
    game.propose(Mutation::Spawn(declared(BELL, below(NodeId::ROOT, "Main"))));
    game.propose(despawn(node(BELL)));
    game.describe_node(bell(Access::Server, true), false);
    game.propose(Mutation::Spawn(bell(Access::Server, true)));
    assert!(game.state(node(BELL)).is_some());
}

#[test]
fn a_spawners_access_also_applies_to_its_earlier_scenes() {
    let (mut game, spawner) = (Hosted::new(), SpawnerId::opened("Main/Spawner"));
    let (early, reason) = spawn_with(&mut game.session, game.guest, 1, (spawner, 0));
    assert_eq!((reason, game.state(early).is_some()), (None, true));
    let policy = SpawnerPolicy {
        access: Access::Server,
        ..SpawnerPolicy::default()
    };
    game.describe(SceneDescription::Spawner(spawner.spawner, policy));
    assert_eq!(game.state(early), None);
    let (_, reason) = spawn_with(&mut game.session, game.guest, 2, (spawner, 0));
    assert_eq!(reason, Some(Rejection::ServerOnly(spawner.spawner)));
}

#[test]
fn an_earlier_spawn_gets_the_values_of_its_scene_or_is_despawned() {
    let (mut game, spawner) = (Hosted::new(), SpawnerId::opened("Main/Spawner"));
    let mut scenes = SceneRulesFile::parse(&file(false)).unwrap().scenes;
    let rules = scenes.remove("res://coin.tscn").unwrap().nodes;
    let mut root = coin(game.session.player(game.guest), 1);
    let mut face = part(root.node, "Face/SyncedNode");
    (root.policy, face.policy) = (rules[0].policy, rules[1].policy);
    let ids = [root.node, face.node];
    game.session
        .propose(game.guest, steps([root, face].map(Mutation::Spawn)));
    let (forged, _) = spawn_with(&mut game.session, game.guest, 2, (spawner, 0));
    game.describe(SceneDescription::Scene(
        spawner.spawner,
        0,
        SceneFile::new(1, "coin"),
        rules,
    ));
    assert_eq!(
        ids.map(|id| game.state(id).unwrap().1),
        [Value::Bool(true), Value::Nil]
    );
    assert_eq!(game.state(forged), None);
}
