//! Spawning, despawning and reparenting.

use crate::common::*;
use synced_protocol::{
    id::NodeId,
    mutation::{Mutation, Origin, Rejection, Spawn},
};
use synced_world::{ApplyOutcome::Applied, Effect};

fn part(anchor: NodeId) -> Spawn {
    Spawn {
        origin: Origin::Part,
        parent: under(anchor),
        ..spawn(NodeId::derived(anchor, "Lid"), OPEN)
    }
}

#[test]
fn spawned_ids_must_belong_to_the_player_and_increase() {
    let mut session = Session::with_players();
    let mut try_spawn = |counter_of, counter| {
        let node = NodeId::spawned(counter_of, counter);
        let spawn = Spawn {
            node,
            ..instance(A, 1, OPEN)
        };
        (session.propose(A, Mutation::Spawn(spawn)), node)
    };
    assert_eq!(try_spawn(A, 5).0, Ok(Applied));
    for (of, counter) in [(B, 6), (A, 4), (A, 0), (SERVER, 1)] {
        let (result, node) = try_spawn(of, counter);
        assert_eq!(result, Err(Rejection::ForeignId(node)));
    }
    let (again, node) = try_spawn(A, 5);
    assert_eq!(again, Err(Rejection::NodeExists(node)));
    assert_eq!(try_spawn(A, 6).0, Ok(Applied));
}

#[test]
fn the_id_of_a_despawned_instance_is_not_reused() {
    let mut session = Session::with_players();
    let spawn = || Mutation::Spawn(instance(A, 1, OPEN));
    let node = NodeId::spawned(A, 1);
    session.must(A, spawn());
    session.must(A, despawn(node));
    assert_eq!(session.propose(A, spawn()), Err(Rejection::ForeignId(node)));
}

#[test]
fn a_failed_transaction_does_not_use_up_an_id() {
    let mut session = Session::with_players();
    let spawn = Mutation::Spawn(instance(A, 1, OPEN));
    let missing = authored("nowhere");
    let fails = steps([spawn.clone(), despawn(missing)]);
    assert_eq!(
        session.propose(A, fails),
        Err(Rejection::NodeMissing(missing))
    );
    assert_eq!(session.propose(A, spawn), Ok(Applied));
}

#[test]
fn each_origin_requires_its_kind_of_id() {
    let mut session = Session::with_players();
    let counted = NodeId::spawned(A, 1);
    let derived = authored("Cup");
    let scene = instance(A, 1, OPEN);
    for spawn in [
        spawn(counted, OPEN),
        Spawn {
            node: derived,
            ..scene.clone()
        },
        Spawn {
            node: NodeId::ROOT,
            ..scene
        },
    ] {
        let node = spawn.node;
        let result = session.propose(A, Mutation::Spawn(spawn));
        assert_eq!(result, Err(Rejection::ForeignId(node)));
    }
}

#[test]
fn an_authored_node_is_spawned_only_once() {
    let mut session = Session::with_players();
    let cup = authored("Cup");
    let declare = || Mutation::Spawn(spawn(cup, OPEN));
    session.must(A, declare());
    assert_eq!(
        session.propose(B, declare()),
        Err(Rejection::NodeExists(cup))
    );
    session.must(B, despawn(cup));
    assert_eq!(
        session.propose(A, declare()),
        Err(Rejection::NodeDespawned(cup))
    );
    assert_eq!(session.world.despawned().collect::<Vec<_>>(), [cup]);
}

#[test]
fn ending_all_scenes_lets_despawned_nodes_be_spawned_again() {
    let mut session = Session::with_players();
    let [cup, coin] = ["Cup", "Coin"].map(authored);
    let spawns = [cup, coin].map(|node| Mutation::Spawn(spawn(node, OPEN)));
    for spawn in spawns.clone() {
        session.must(A, spawn);
    }
    session.must(A, Mutation::Spawn(instance(A, 1, OPEN)));
    session.must(A, despawn(coin));
    let nodes = vec![NodeId::ROOT];
    let end = Mutation::EndScene { nodes };
    assert_eq!(
        session.propose(A, end.clone()),
        Err(Rejection::ServerOnly(NodeId::ROOT))
    );
    // A failing step rolls back the whole transaction.
    session
        .propose(HOST, steps([end.clone(), despawn(coin)]))
        .unwrap_err();
    assert_eq!(session.world.despawned().collect::<Vec<_>>(), [coin]);
    session.must(HOST, end);
    assert_eq!(session.world.nodes().len(), 0);
    for spawn in spawns {
        session.must(B, spawn);
    }
}

#[test]
fn only_a_hosting_player_spawns_an_authored_node_as_its_owner() {
    let mut session = Session::with_players();
    let owned_by = |owner, path| Spawn {
        owner,
        ..spawn(authored(path), OPEN)
    };
    let refused = session.propose(A, Mutation::Spawn(owned_by(A, "Cup")));
    assert_eq!(refused, Err(Rejection::ServerOnly(authored("Cup"))));
    let hosted = session.propose(HOST, Mutation::Spawn(owned_by(HOST, "Cup")));
    assert_eq!(hosted, Ok(Applied));
}

#[test]
fn a_player_cannot_spawn_on_behalf_of_another() {
    let mut session = Session::with_players();
    let spawn = Spawn {
        owner: B,
        ..instance(A, 1, OPEN)
    };
    let (node, owner) = (spawn.node, B);
    let result = session.propose(A, Mutation::Spawn(spawn));
    assert_eq!(result, Err(Rejection::NotOwner { node, owner }));
}

#[test]
fn a_scene_part_needs_an_instantiated_parent() {
    let mut session = Session::with_players();
    let (cup, scene) = (authored("Cup"), NodeId::spawned(A, 1));
    session.must(A, Mutation::Spawn(spawn(cup, OPEN)));
    let below = |anchor| Mutation::Spawn(part(anchor));
    let node = part(scene).node;
    for (anchor, reason) in [
        (NodeId::ROOT, Rejection::NodeMissing(NodeId::ROOT)),
        (scene, Rejection::NodeMissing(scene)),
        (cup, Rejection::ForeignId(node)),
    ] {
        let spawn = Mutation::Spawn(Spawn {
            node,
            ..part(anchor)
        });
        assert_eq!(session.propose(A, spawn), Err(reason));
    }
    let whole = steps([
        Mutation::Spawn(instance(A, 1, OPEN)),
        below(scene),
        below(part(scene).node),
    ]);
    assert_eq!(session.propose(A, whole), Ok(Applied));
}

#[test]
fn a_despawn_removes_descendants_first() {
    let mut session = Session::with_players();
    let scene = NodeId::spawned(A, 1);
    let [lid, knob] = [part(scene), part(part(scene).node)];
    let nodes = [lid.node, knob.node];
    let all = [instance(A, 1, OPEN), lid, knob].map(Mutation::Spawn);
    session.must(A, steps(all));
    session.must(A, despawn(scene));
    let [lid, knob] = nodes;
    let expected = [knob, lid, scene].map(|node| Effect::Despawned { node });
    assert_eq!(session.effects, expected);
    assert_eq!(session.world.nodes().len(), 0);
    assert_eq!(session.world.children(NodeId::ROOT).count(), 0);
    assert_eq!(session.world.despawned().count(), 0);
}

#[test]
fn reparenting_refuses_cycles_and_missing_parents() {
    let mut session = Session::with_players();
    let [a, b] = ["A", "B"].map(authored);
    for node in [a, b] {
        session.must(A, Mutation::Spawn(spawn(node, OPEN)));
    }
    assert_eq!(session.propose(A, reparent(a, b)), Ok(Applied));
    assert_eq!(session.effects, [Effect::Reparented { node: a }]);
    for (node, anchor) in [(b, a), (b, b)] {
        assert_eq!(
            session.propose(A, reparent(node, anchor)),
            Err(Rejection::WouldCycle(node))
        );
    }
    let missing = authored("nowhere");
    assert_eq!(
        session.propose(A, reparent(a, missing)),
        Err(Rejection::NodeMissing(missing))
    );
    assert_eq!(session.world.children(b).collect::<Vec<_>>(), [a]);
}

#[test]
fn ending_a_scene_clears_only_the_listed_tombstones() {
    let mut session = Session::with_players();
    let [cup, coin] = ["Cup", "Coin"].map(authored);
    let spawns = [cup, coin].map(|node| Mutation::Spawn(spawn(node, OPEN)));
    for spawn in spawns.clone() {
        session.must(A, spawn);
    }
    for node in [cup, coin] {
        session.must(A, despawn(node));
    }
    let digest = session.world.digest();
    assert_eq!(session.world.count_despawned(), 2);
    let nodes = vec![cup, authored("Nowhere")];
    let end = Mutation::EndScene { nodes };
    let refused = session.propose(A, end.clone());
    assert_eq!(refused, Err(Rejection::ServerOnly(cup)));
    // A failing step rolls back the change.
    let fails = steps([end.clone(), despawn(coin)]);
    session.propose(SERVER, fails).unwrap_err();
    assert_eq!(session.world.digest(), digest);
    assert_eq!(session.propose(SERVER, end), Ok(Applied));
    let [cup_again, coin_again] = spawns;
    assert_eq!(session.propose(B, cup_again), Ok(Applied));
    let refused = session.propose(B, coin_again.clone());
    assert_eq!(refused, Err(Rejection::NodeDespawned(coin)));
    let nodes = vec![coin];
    session.must(HOST, Mutation::EndScene { nodes });
    session.must(B, coin_again);
    assert_eq!(session.world.count_despawned(), 0);
}

#[test]
fn no_player_can_take_an_id_reserved_for_another_players_scene_part() {
    let mut session = Session::with_players();
    let (own, future) = (NodeId::spawned(B, 1), NodeId::spawned(A, 1));
    session.must(B, Mutation::Spawn(instance(B, 1, OPEN)));
    let node = part(future).node;
    for squatter in [spawn(node, OPEN), Spawn { node, ..part(own) }] {
        let refused = session.propose(B, Mutation::Spawn(squatter));
        assert_eq!(refused, Err(Rejection::ForeignId(node)));
    }
    let whole = [instance(A, 1, OPEN), part(future)].map(Mutation::Spawn);
    session.must(A, steps(whole));
}

#[test]
fn a_scene_part_cannot_use_an_authored_id_or_another_players_scene() {
    let mut session = Session::with_players();
    let (own, foreign) = (NodeId::spawned(B, 1), NodeId::spawned(A, 1));
    session.must(A, Mutation::Spawn(instance(A, 1, OPEN)));
    session.must(B, Mutation::Spawn(instance(B, 1, OPEN)));
    for (node, scene) in [(authored("Door"), own), (part(own).node, foreign)] {
        let refused = session.propose(
            B,
            Mutation::Spawn(Spawn {
                node,
                ..part(scene)
            }),
        );
        assert_eq!(refused, Err(Rejection::ForeignId(node)));
    }
}
