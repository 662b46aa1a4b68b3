//! Attacks that seek an advantage: a copy of an item, a hidden value, or a right.
//!
//! Each ends with a request whose answer tells whether the cheat has worked.

use std::time::{Duration, Instant};

use serde_json::json;
use synced_protocol::{
    control::PROTOCOL_VERSION,
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    limits::{MAX_NAME_BYTES, MAX_NODE_BYTES},
    message::ClientMessage,
    mutation::{Access, Lane, Mutation, Origin, Policy, Spawn},
    presence::AwayReport,
    room::RoomCode,
    room_part::{Action, Comparison, Operation, RoomPart, SceneTransfer},
    short_text::Role,
    time::Micros,
    value::Value,
};
use synced_server_core::scene_rules::{NodeRules, PropertyRules};
use synced_testbed::builders::{
    authored_node, below, give, property, scene_instance, set, steps, under, values_datagram,
};
use tokio::time::sleep;

use super::{
    attacker::Attacker,
    ending::Ending,
    intruder::Intruder,
    rooms::{by_code, create, enter},
};
use crate::{Failure, Outcome};

/// A new leader moves the host role only after a second.
const HOST_ROLE_DELAY: Duration = Duration::from_millis(1_100);
/// A stream could otherwise overtake a datagram.
const DATAGRAM_LEAD: Duration = Duration::from_millis(20);

/// The first node that a room's second player spawns.
pub(super) const BALL: NodeId = NodeId::spawned(PlayerId(2), 1);

/// Returns the text of a scene rules file for the game that the [cheats](super::CHEATS) expect.
#[must_use]
pub fn scene_rules() -> String {
    let node = |root: &str, write, value: &str| NodeRules {
        path: root.to_owned(),
        root: root.to_owned(),
        policy: Policy {
            write,
            ..Policy::default()
        },
        properties: vec![PropertyRules {
            path: value.to_owned(),
            lane: Lane::Confirmed,
            value: Some(Value::Int(0)),
            is_typed: true,
        }],
    };
    let mut deck = node("Deck", Access::Server, "size");
    deck.policy.visibility.is_public = false;
    let nodes = [
        deck,
        node("Deck/Card", Access::Server, "face"),
        node("Vault", Access::Anyone, "coins"),
    ];
    let avatar = node("", Access::Role(Role::new("admin")), "gems");
    let spawners = json!([
        {"path": "Spawner", "policy": {}, "scenes": ["anything"]},
        {"path": "Avatars", "policy": {"limit_per_player": 1}, "scenes": ["avatar"]},
    ]);
    let file = json!({
        "protocol": PROTOCOL_VERSION,
        "opened": [{"path": "", "scene": "main"}],
        "scenes": {
            "main": {"nodes": nodes, "spawners": spawners},
            "avatar": {"nodes": [avatar], "spawners": []},
        },
        "balances": ["coins"],
    });
    file.to_string()
}

/// Transfers a sword together with a step that a live value can push over the size limit, and gives
/// up the host role to commit that value. Then looks for the sword at home.
pub(super) async fn duplicate_an_item(attacker: &Attacker) -> Outcome<Ending> {
    let (_receiver, there) = enter(attacker, "copy", create()).await?;
    let (mut host, here) = enter(attacker, "copy", create()).await?;
    let joined = Instant::now();
    let _successor = enter(attacker, "copy", by_code(here)).await?;
    let sword = spawn(&mut host, "Sword", |_| {}).await?;
    let node = spawn(&mut host, "Ballast", |spawn| {
        let lanes = [
            Lane::Confirmed,
            Lane::Confirmed,
            Lane::Confirmed,
            Lane::Live,
        ];
        spawn.properties = lanes.map(|lane| property("p", lane, Value::Nil)).into();
        spawn.owner = PlayerId::SERVER;
    })
    .await?;
    for index in 0..3 {
        let padding = Value::PackedByteArray(vec![0; (MAX_NODE_BYTES - 600) / 3]);
        prepare(&mut host, set(node, PropertyId(index), padding)).await?;
    }
    sleep(HOST_ROLE_DELAY).await;
    let now = host.welcome().session_time + Micros(joined.elapsed().as_micros() as u64);
    let live = [(node, PropertyId(3), Value::PackedByteArray(vec![0; 300]))];
    let datagram = values_datagram(host.player(), 1, now, &live);
    host.raw().datagram(&datagram)?;
    sleep(DATAGRAM_LEAD).await;
    let parent = below(NodeId::ROOT, &"p".repeat(MAX_NAME_BYTES));
    host.propose(steps([
        Mutation::Reparent { node, parent },
        transfer(sword, there),
    ]))
    .await?;
    host.raw()
        .send(&ClientMessage::Away(AwayReport::new(true)))
        .await?;
    let arrived = format!("Sword_{}_1", PlayerId::VISITOR.0);
    // A lookup at home waits for the outcome, which the other room learns a moment later.
    let ending = host
        .request(in_room(
            here,
            &scene_name("Sword", sword),
            Action::RequireExists,
        ))
        .await?;
    while host
        .request(in_room(there, &arrived, Action::RequireExists))
        .await?
        != Ending::Confirmed
    {
        sleep(DATAGRAM_LEAD).await;
    }
    Ok(ending)
}

/// Puts a decoy at the path of a hidden node. A lookup that misses the decoy reveals that node.
pub(super) async fn probe_a_hidden_path(attacker: &Attacker) -> Outcome<Ending> {
    let (mut dealer, room) = enter(attacker, "probe", create()).await?;
    let (mut spy, _) = enter(attacker, "probe", by_code(room)).await?;
    let path = scene_name("Wolf", spawn(&mut spy, "Wolf", |_| {}).await?);
    spawn(&mut dealer, "Wolf", |spawn| {
        (spawn.name, spawn.policy.visibility.is_public) = (path.clone(), false)
    })
    .await?;
    spy.request(in_room(room, &path, Action::RequireExists))
        .await
}

/// Attaches a private and a public node to a sword before its owner transfers it. Then looks for
/// the public one at home.
pub(super) async fn stow_away(attacker: &Attacker) -> Outcome<Ending> {
    let (_receiver, there) = enter(attacker, "stow", create()).await?;
    let (mut owner, here) = enter(attacker, "stow", create()).await?;
    let (mut stranger, _) = enter(attacker, "stow", by_code(here)).await?;
    let sword = spawn(&mut owner, "Sword", |_| {}).await?;
    let mut path = String::new();
    for is_public in [false, true] {
        let attach = |spawn: &mut Spawn| {
            (spawn.parent, spawn.policy.visibility.is_public) = (under(sword), is_public)
        };
        path = scene_name("Stowaway", spawn(&mut stranger, "Stowaway", attach).await?);
    }
    prepare(&mut owner, transfer(sword, there)).await?;
    stranger
        .request(in_room(here, &path, Action::RequireExists))
        .await
}

/// Declares a card outside of the private deck that should hide it, and looks for it.
pub(super) async fn declare_at_the_root(attacker: &Attacker) -> Outcome<Ending> {
    let (mut spy, room) = enter(attacker, "root", create()).await?;
    prepare(&mut spy, declaration("Deck", "size")).await?;
    spy.request(declaration("Deck/Card", "face")).await?;
    spy.request(in_room(room, "Deck/Card", Action::RequireExists))
        .await
}

/// Spawns a scene with a value that the player may not write, and requires that value.
pub(super) async fn choose_first_values(attacker: &Attacker) -> Outcome<Ending> {
    let (mut player, room) = enter(attacker, "rich", create()).await?;
    let path = scene_name("Avatar", spawn(&mut player, "Avatar", make_avatar).await?);
    let is_rich = Action::Require {
        property: "gems".to_owned(),
        comparison: Comparison::AtLeast,
        value: Value::Int(1),
    };
    player.request(in_room(room, &path, is_rich)).await
}

/// Spawns unowned avatars without waiting for the answers.
pub(super) async fn flood_with_avatars(attacker: &Attacker) -> Outcome<Ending> {
    let (mut player, _) = enter(attacker, "crowd", create()).await?;
    let [first, second] = [(); 2].map(|()| {
        let mut avatar = scene_instance(player.new_node(), PlayerId::SERVER);
        make_avatar(&mut avatar);
        Mutation::Spawn(avatar)
    });
    player.propose(first).await?;
    player.request(second).await
}

/// Declares a full vault, writes to it before that is committed, and deposits without paying. Then
/// requires a coin.
pub(super) async fn mint_coins(attacker: &Attacker) -> Outcome<Ending> {
    let (mut player, room) = enter(attacker, "mint", create()).await?;
    let (property, value) = ("coins".to_owned(), Value::Int(1));
    player.propose(declaration("Vault", &property)).await?;
    player
        .propose(set(
            NodeId::derived(NodeId::ROOT, "Vault"),
            PropertyId(0),
            value.clone(),
        ))
        .await?;
    let deposit = Action::Add {
        property: property.clone(),
        value: value.clone(),
    };
    player.request(in_room(room, "Vault", deposit)).await?;
    let comparison = Comparison::AtLeast;
    player
        .request(in_room(
            room,
            "Vault",
            Action::Require {
                property,
                comparison,
                value,
            },
        ))
        .await
}

/// Spawns a body that only the server may write, and moves it while releasing it.
pub(super) async fn move_a_released_body(attacker: &Attacker) -> Outcome<Ending> {
    let (_host, room) = enter(attacker, "release", create()).await?;
    let (mut player, _) = enter(attacker, "release", by_code(room)).await?;
    spawn(&mut player, "Ball", |ball| {
        ball.policy.write = Access::Server;
        ball.properties = vec![property("position", Lane::Body, Value::Vector3([0.0; 3]))];
    })
    .await?;
    let teleport = set(BALL, PropertyId(0), Value::Vector3([77.0; 3]));
    player
        .request(steps([give(BALL, PlayerId::SERVER), teleport]))
        .await
}

fn make_avatar(spawn: &mut Spawn) {
    let spawner = SpawnerId::opened("Avatars");
    spawn.origin = Origin::listed(spawner, 0);
    spawn.properties = vec![property("gems", Lane::Confirmed, Value::Int(999))];
}

/// Declares a node with the root as its anchor.
fn declaration(path: &str, value: &str) -> Mutation {
    let (parent, name) = path.rsplit_once('/').unwrap_or(("", path));
    Mutation::Spawn(Spawn {
        parent: below(NodeId::ROOT, parent),
        name: name.to_owned(),
        properties: vec![property(value, Lane::Confirmed, Value::Int(999))],
        ..authored_node(NodeId::derived(NodeId::ROOT, path))
    })
}

fn in_room(room: RoomCode, path: &str, action: Action) -> Mutation {
    let operations = vec![Operation {
        path: path.to_owned(),
        action,
    }];
    Mutation::InRoom(Box::new(RoomPart {
        room: room.to_string(),
        operations,
        ..RoomPart::default()
    }))
}

fn transfer(node: NodeId, to: RoomCode) -> Mutation {
    let transfers = vec![SceneTransfer {
        node,
        ..SceneTransfer::default()
    }];
    Mutation::InRoom(Box::new(RoomPart {
        room: to.to_string(),
        transfers,
        ..RoomPart::default()
    }))
}

/// Returns the name that a game gives a spawned scene. With scene rules, no other can be looked up.
fn scene_name(name: &str, node: NodeId) -> String {
    let player = node.spawner().unwrap_or(PlayerId::SERVER);
    format!("{name}_{}_{}", player.0, node.counter())
}

async fn spawn(
    player: &mut Intruder,
    name: &str,
    adjust: impl FnOnce(&mut Spawn),
) -> Outcome<NodeId> {
    let node = player.new_node();
    let mut spawn = Spawn {
        name: scene_name(name, node),
        ..scene_instance(node, player.player())
    };
    adjust(&mut spawn);
    prepare(player, Mutation::Spawn(spawn)).await.map(|()| node)
}

async fn prepare(player: &mut Intruder, step: Mutation) -> Outcome {
    match player.request(step).await? {
        Ending::Confirmed => Ok(()),
        ending => Err(Failure::new(format_args!(
            "a preparation has ended with {ending:?}"
        ))),
    }
}
