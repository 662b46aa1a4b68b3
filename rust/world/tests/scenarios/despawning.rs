//! Permissions for despawning authored nodes, and the handling of nodes that a despawned node
//! carries.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId, SpawnerId},
    limits::{MAX_NAME_BYTES, MAX_NODE_BYTES},
    mutation::{Mutation, OnOwnerLeft, Origin, ParentRef, Policy, Rejection, Spawn},
    value::Value,
};
use synced_world::{ApplyOutcome::Applied, Effect, SnapshotWriter, World};

use crate::common::*;

const AVATAR: Policy = Policy {
    on_owner_left: OnOwnerLeft::Despawn,
    players_can_despawn: false,
    ..OWNED
};

fn add(session: &mut Session, player: PlayerId, spawn: Spawn) -> NodeId {
    let node = spawn.node;
    session.must(player, Mutation::Spawn(spawn));
    node
}

fn add_below(session: &mut Session, player: PlayerId, anchor: NodeId, spawn: Spawn) -> NodeId {
    let parent = under(anchor);
    add(session, player, Spawn { parent, ..spawn })
}

/// Returns an authored node that `player` has taken and reparented below `ancestor`.
fn carried_key(session: &mut Session, player: PlayerId, ancestor: NodeId) -> NodeId {
    let key = add(session, B, spawn(authored("Key"), Policy::default()));
    session.must(player, steps([give(key, player), reparent(key, ancestor)]));
    key
}

fn anchor(session: &Session, node: NodeId) -> Option<NodeId> {
    Some(session.world.node(node)?.parent().anchor)
}

fn late_joiner(session: &Session) -> World {
    let parts = SnapshotWriter::new(session.world.clone(), HlcTimestamp::ZERO, 30_000);
    World::from_snapshot(parts).unwrap()
}

#[test]
fn by_default_only_the_host_and_the_server_despawn_authored_nodes() {
    let mut session = Session::with_players();
    for (path, despawner) in [("Door", HOST), ("Gate", SERVER)] {
        let door = add(&mut session, A, spawn(authored(path), Policy::default()));
        let refused = session.propose(A, steps([give(door, A), despawn(door)]));
        assert_eq!(refused, Err(Rejection::NotDespawnable(door)));
        session.must(despawner, despawn(door));
    }
}

#[test]
fn despawning_an_authored_node_respects_ownership_and_includes_its_children() {
    let mut session = Session::with_players();
    let chest = add(&mut session, A, spawn(authored("Chest"), OWNED));
    let lid = spawn(authored("Chest/Lid"), Policy::default());
    let lid = add_below(&mut session, A, chest, lid);
    session.must(B, give(chest, B));
    assert!(session.propose(A, despawn(chest)).is_err());
    session.must(B, give(chest, SERVER));
    session.must(A, despawn(chest));
    assert!(session.world.is_despawned(chest) && session.world.is_despawned(lid));
}

#[test]
fn a_protected_node_is_released_when_its_owner_leaves() {
    let mut session = Session::with_players();
    let despawnable = Policy {
        players_can_despawn: true,
        ..AVATAR
    };
    let door = add(&mut session, B, spawn(authored("Door"), AVATAR));
    let coin = add(&mut session, B, spawn(authored("Coin"), despawnable));
    session.must(A, steps([give(door, A), give(coin, A)]));
    assert_eq!(session.leave(A), Ok(Applied));
    assert_eq!(session.owner(door), SERVER);
    assert!(session.world.is_despawned(coin));
}

#[test]
fn another_players_avatar_survives_the_end_of_the_scene_that_carries_it() {
    let mut session = Session::with_players();
    let boat = add(&mut session, HOST, spawn(authored("Boat"), OPEN));
    let stowaway = add_below(&mut session, A, boat, instance(A, 1, AVATAR));
    let rider = add(&mut session, A, instance(A, 2, AVATAR));
    session.must(A, reparent(rider, boat));
    let nodes = vec![boat];
    session.must(HOST, Mutation::EndScene { nodes });
    assert_eq!(anchor(&session, rider), Some(NodeId::ROOT));
    assert_eq!(anchor(&session, stowaway), None);
    assert!(!session.world.is_despawned(boat));
}

#[test]
fn a_carried_authored_node_survives_every_removal_of_its_ancestor() {
    for player in [A, HOST] {
        for removal in 0..3 {
            let mut session = Session::with_players();
            let room = add(&mut session, B, spawn(authored("Room"), OPEN));
            let ancestor = add_below(&mut session, player, room, instance(player, 1, AVATAR));
            let node = carried_key(&mut session, player, ancestor);
            let nodes = vec![ancestor];
            let removed = match removal {
                0 => session.leave(player),
                1 => session.propose(player, despawn(ancestor)),
                _ => session.propose(SERVER, Mutation::EndScene { nodes }),
            };
            assert_eq!(removed, Ok(Applied));
            let parent = Box::new(under(room));
            let expected = [
                Effect::Detached {
                    node,
                    ancestor,
                    parent,
                },
                Effect::Despawned { node: ancestor },
            ];
            session
                .effects
                .retain(|effect| !matches!(effect, Effect::HostChanged { .. }));
            assert_eq!(session.effects[..2], expected);
            assert_eq!(anchor(&session, node), Some(room));
        }
    }
}

#[test]
fn despawning_nested_ancestors_detaches_each_node_once() {
    let mut session = Session::with_players();
    // The inner ancestor has the lower id.
    let bag = add(&mut session, A, instance(A, 1, AVATAR));
    let avatar = add(&mut session, A, instance(A, 2, AVATAR));
    let hand = Spawn {
        origin: Origin::Part,
        ..spawn(NodeId::derived(avatar, "Hand"), OWNED)
    };
    let hand = add_below(&mut session, A, avatar, hand);
    let spawner = SpawnerId::part(avatar, "avatar.tscn", "Spawner");
    let gun = Spawn {
        origin: Origin::listed(spawner, 0),
        ..instance(A, 3, OWNED)
    };
    let gun = add(&mut session, A, gun);
    let sword = add(&mut session, A, instance(A, 4, OWNED));
    let rider = add(&mut session, B, instance(B, 1, AVATAR));
    let hat = add(&mut session, B, instance(B, 2, AVATAR));
    let moves = [(bag, hand), (gun, hand), (sword, bag)];
    session.must(A, steps(moves.map(|(node, to)| reparent(node, to))));
    session.must(B, steps([reparent(rider, avatar), reparent(hat, rider)]));
    let key = carried_key(&mut session, A, bag);
    let mut joiner = late_joiner(&session);
    assert_eq!(session.leave(A), Ok(Applied));
    let is_detached = |effect: &&Effect| matches!(effect, Effect::Detached { .. });
    assert_eq!(session.effects.iter().filter(is_detached).count(), 3);
    for gone in [avatar, hand, bag, gun] {
        assert_eq!(anchor(&session, gone), None);
    }
    for (node, owner) in [(key, SERVER), (sword, SERVER), (rider, B)] {
        assert_eq!(anchor(&session, node), Some(NodeId::ROOT));
        assert_eq!(session.owner(node), owner);
    }
    assert_eq!(anchor(&session, hat), Some(rider));
    let (index, entry) = session.log.last().unwrap();
    assert_eq!(joiner.apply(*index, entry, &mut Vec::new()), Ok(Applied));
    assert_eq!(joiner.digest(), session.world.digest());
}

#[test]
fn a_despawn_includes_the_players_carried_scenes_and_rolls_back_atomically() {
    let mut session = Session::with_players();
    let bag = add(&mut session, A, instance(A, 1, OWNED));
    let own = add(&mut session, A, instance(A, 2, OWNED));
    let foreign = add(&mut session, B, instance(B, 1, OPEN));
    session.must(A, steps([reparent(own, bag), reparent(foreign, bag)]));
    let digest = session.world.digest();
    let fails = steps([despawn(bag), despawn(bag)]);
    assert_eq!(session.propose(A, fails), Err(Rejection::NodeMissing(bag)));
    assert_eq!(late_joiner(&session).digest(), digest);
    session.must(A, despawn(bag));
    assert_eq!(anchor(&session, own), None);
    assert_eq!(anchor(&session, foreign), Some(NodeId::ROOT));
}

#[test]
fn a_node_at_its_size_limit_does_not_block_removal_of_its_ancestor() {
    let mut session = Session::with_players();
    let parent = ParentRef {
        anchor: NodeId::ROOT,
        path: "a".repeat(MAX_NAME_BYTES),
    };
    let avatar = instance(A, 1, AVATAR);
    let avatar = add(&mut session, A, Spawn { parent, ..avatar });
    let bytes = |count| Value::PackedByteArray(vec![0; count]);
    let large = Spawn {
        properties: vec![property(bytes(MAX_NODE_BYTES / 3 - 85)); 3],
        ..instance(B, 1, OWNED)
    };
    let large = add(&mut session, B, large);
    assert!(session.world.node(large).unwrap().bytes() + MAX_NAME_BYTES > MAX_NODE_BYTES);
    session.must(B, reparent(large, avatar));
    assert_eq!(session.leave(A), Ok(Applied));
    assert_eq!(anchor(&session, large), Some(NodeId::ROOT));
    assert_eq!(late_joiner(&session).digest(), session.world.digest());
}

#[test]
fn leaving_visits_each_node_once() {
    const NODES: u32 = 8_000;
    const DEPTH: u32 = 40;
    let mut session = Session::with_players();
    // Chains of ancestors whose ids decrease toward the root, each ending in a carried node.
    for counter in 1..=NODES {
        let node = add(&mut session, A, instance(A, counter, AVATAR));
        session.now.0 += 1_000_000;
        if counter % DEPTH == 1 {
            let rider = add(&mut session, B, instance(B, counter, AVATAR));
            session.must(B, reparent(rider, node));
        } else {
            session.must(A, reparent(NodeId::spawned(A, counter - 1), node));
        }
    }
    assert_eq!(session.leave(A), Ok(Applied));
    let riders = (NODES / DEPTH) as usize;
    assert_eq!(session.world.nodes().len(), riders);
    assert_eq!(session.world.touched(), NODES as usize);
    assert_eq!(session.effects.len(), NODES as usize + riders + 1);
}
