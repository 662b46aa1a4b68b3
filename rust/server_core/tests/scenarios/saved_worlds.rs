//! A saved world is loaded, and updated to the scene rules.

use synced_protocol::{
    id::{LogIndex, NodeId, SpawnerId},
    limits::MAX_TRANSACTION_STEPS,
    message::{ClientMessage, Hello, Resume},
    mutation::{Access, Lane, Mutation, Origin, Policy, Rejection, Reshape, Spawn},
    time::Micros,
    value::Value,
};
use synced_server_core::{Server, scene_rules::WorldUpdate, without_players, write_snapshot};
use synced_testbed::{
    builders::{authored_node, below, property, scene_instance},
    initial_group,
};

use crate::{
    common::{
        HOST_TOKEN, TestSession, config,
        messages::{hello, steps},
    },
    scene_rules::{node, rules},
};

/// More than fit into one log entry.
const COINS: u32 = MAX_TRANSACTION_STEPS as u32;

/// Loads the world of an older game, whose door and coins have other settings and properties.
fn load_older_world() -> TestSession {
    let mut session = TestSession::new();
    let ann = session.join("Ann");
    let me = session.player(ann);
    let old = vec![
        property("creaks", Lane::Confirmed, Value::Nil),
        property("state", Lane::Confirmed, Value::Bool(false)),
    ];
    let door = Spawn {
        name: "Door".to_owned(),
        properties: old,
        ..authored_node(node("Main/Room/Door/SyncedNode"))
    };
    session.propose(ann, Mutation::Spawn(door));
    session.propose(
        ann,
        Mutation::Spawn(authored_node(node("Main/Gone/SyncedNode"))),
    );
    for counter in 1..=COINS {
        let coin = Spawn {
            origin: Origin::listed(SpawnerId::opened("Main/Spawner"), 0),
            name: format!("Coin_1_{counter}"),
            properties: vec![property("value", Lane::Spawn, Value::Int(5))],
            ..scene_instance(NodeId::spawned(me, counter), me)
        };
        let face = Spawn {
            origin: Origin::Part,
            parent: below(coin.node, ""),
            name: "Face".to_owned(),
            ..authored_node(NodeId::derived(coin.node, "Face/SyncedNode"))
        };
        session.propose(ann, steps([coin, face].map(Mutation::Spawn)));
        session.advance(Micros::from_millis(50));
    }
    let saved = write_snapshot(session.server.world().clone()).unwrap();
    let world = without_players(&saved).unwrap();
    let (index, parts) = (world.log_index(), write_snapshot(world).unwrap());
    let server = Server::from_snapshot(config(), [3; 32], index, parts).unwrap();
    TestSession::on(server, initial_group(1))
}

#[test]
fn a_saved_world_is_updated_before_the_first_player_joins() {
    let mut session = load_older_world();
    let update = WorldUpdate::plan(&rules(false), session.server.world());
    assert_eq!(
        update.lines().collect::<Vec<_>>(),
        [
            r#"Coin/Face: "state" is new and gets its default (128 instances)"#,
            "Coin/Face: the new write_access takes effect (128 instances)",
            r#"Coin: "state" is new and gets its default (128 instances)"#,
            r#"Door: "creaks" was removed, and its value stays dormant"#,
            "Door: the new write_access takes effect",
        ]
    );
    assert_eq!(update.unknown_nodes(), 1);

    session
        .server
        .follow_scenes(&crate::common::game(), rules(false));
    let bob = session.join("Bob");
    session.advance(Micros::from_secs(1));
    session.assert_same_world(&[bob]);
    let world = session.server.world();
    assert_eq!(world.players().map(|(id, _)| id.0).collect::<Vec<_>>(), [2]);
    assert_eq!(WorldUpdate::plan(&rules(false), world).lines().count(), 0);
    let door = world.node(node("Main/Room/Door/SyncedNode")).unwrap();
    assert_eq!(door.policy().write, Access::Server);
    assert_eq!(door.properties()[0].value(), &Value::Bool(false));
    assert!(
        door.properties()[0].version() < world.log_index(),
        "the join comes last"
    );
    assert_eq!(
        world
            .nodes()
            .filter(|node| node.property_at("value").is_some())
            .count(),
        COINS as usize
    );
}

#[test]
fn scene_rules_refuse_a_reshape_even_from_the_host() {
    let mut session = load_older_world();
    session
        .server
        .follow_scenes(&crate::common::game(), rules(false));
    let host = session.connect();
    let resume = Some(Resume {
        token: HOST_TOKEN,
        cursor: LogIndex::ZERO,
    });
    session.send_first(
        host,
        &ClientMessage::Hello(Hello {
            resume,
            ..hello("Host")
        }),
    );
    session.advance(Micros::from_secs(1));
    let node = node("Main/Room/Door/SyncedNode");
    session.propose(
        host,
        Mutation::Reshape(Reshape {
            node,
            policy: Policy::default(),
            properties: Vec::new(),
            file: Default::default(),
        }),
    );
    assert_eq!(
        session.client(host).rejected[0].2,
        Rejection::ServerOnly(node)
    );
}
