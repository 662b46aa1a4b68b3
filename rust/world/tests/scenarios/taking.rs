//! An authored node that leaves its level becomes a spawned scene.

use synced_protocol::{
    attachment::HolderKind::Socket,
    id::NodeId,
    mutation::{Access, Mutation, Origin, Policy, Rejection, Spawn},
    value::Value,
};
use synced_testbed::builders::{attach, below};

use crate::{
    attachments::{depart, grab, holder},
    common::*,
    levels::{in_yard, report, restart, yard_with},
};

const THING: Policy = Policy {
    call: Access::Anyone,
    players_can_despawn: false,
    ..OWNED
};

fn taken(session: &Session, node: NodeId) -> Option<NodeId> {
    let mut nodes = session.world.nodes();
    let found = nodes.find(|other| other.origin() == Origin::taken(node));
    found.map(|node| node.id())
}

fn declare(session: &mut Session, name: &str, policy: Policy, anchor: NodeId) -> NodeId {
    let spawn = Spawn {
        parent: under(anchor),
        ..in_yard(name, policy)
    };
    session.must(HOST, Mutation::Spawn(spawn));
    authored(name)
}

#[test]
fn a_taken_node_keeps_its_state_its_parts_and_its_contents() {
    let mut session = yard_with(&[HOST, A], &[("Gun", THING), ("Clip", THING)]);
    let (gun, clip) = (authored("Gun"), authored("Clip"));
    let slide = declare(&mut session, "Slide", THING, gun);
    let shell = instance(A, 1, THING);
    let shell_id = shell.node;
    session.must(A, Mutation::Spawn(shell));
    session.must(A, attach(clip, slide, Socket, A));
    session.must(A, attach(shell_id, clip, Socket, A));
    session.must(A, steps([grab(gun, A), set(gun, 0, Value::Int(6))]));
    session.must(A, depart(gun, "Yard"));

    let [new_gun, new_clip] = [gun, clip].map(|node| taken(&session, node).unwrap());
    assert!(
        [gun, slide, clip]
            .iter()
            .all(|node| session.world.is_despawned(*node))
    );
    assert_eq!(session.value(new_gun, 0), &Value::Int(6));
    assert_eq!(
        [new_gun, new_clip, shell_id].map(|node| holder(&session, node)),
        [NodeId::ROOT, slide.as_part_of(new_gun), new_clip].map(Some)
    );
    let parent = below(NodeId::ROOT, "Hall");
    session.must(
        A,
        Mutation::Reparent {
            node: new_gun,
            parent: parent.clone(),
        },
    );
    assert_eq!(session.world.node(new_clip).unwrap().parent(), &parent);
    assert_eq!(
        session.propose(A, despawn(new_gun)),
        Err(Rejection::NotDespawnable(new_gun))
    );
}

#[test]
fn a_part_of_one_taken_node_does_not_become_a_part_of_another() {
    let mut session = yard_with(&[HOST, A], &[("Plate", THING), ("Cup", THING)]);
    let (plate, cup) = (authored("Plate"), authored("Cup"));
    let (node, parent) = (declare(&mut session, "Spoon", THING, plate), under(cup));
    session.must(A, steps([grab(plate, A), grab(cup, A)]));
    session.must(HOST, Mutation::Reparent { node, parent });
    session.must(A, steps([depart(plate, "Yard"), depart(cup, "Yard")]));

    let anchor = session.world.node(node).map(|spoon| spoon.parent().anchor);
    assert!(anchor.is_some() && anchor == taken(&session, cup));
}

#[test]
fn the_next_round_has_its_own_node_again_unless_that_is_saved() {
    let unique = Policy {
        saved: Policy::SAVED_NODE,
        ..THING
    };
    let nodes = [("Cup", THING), ("Crown", unique)];
    let mut session = yard_with(&[HOST, A], &nodes);
    for (name, _) in nodes {
        session.must(
            A,
            steps([grab(authored(name), A), depart(authored(name), "Yard")]),
        );
    }
    session.must(A, report(&[], 0));
    session.must(HOST, restart("Yard"));
    let results = nodes.map(|(name, policy)| {
        assert!(taken(&session, authored(name)).is_some());
        session
            .propose(HOST, Mutation::Spawn(in_yard(name, policy)))
            .err()
    });
    assert_eq!(
        results,
        [None, Some(Rejection::NodeDespawned(authored("Crown")))]
    );
}

#[test]
fn nobody_takes_a_level_or_a_reserved_part_or_names_a_node_to_copy() {
    let mut session = yard_with(&[HOST, A], &[("Safe", THING)]);
    let reserved = Policy {
        write: Access::Server,
        ..THING
    };
    let level = declare(&mut session, "Yard", THING, NodeId::ROOT);
    let safe = authored("Safe");
    declare(&mut session, "Lock", reserved, safe);
    let copy = Spawn {
        origin: Origin::taken(safe),
        ..instance(A, 1, THING)
    };
    let digest = session.world.digest();
    for attempt in [
        steps([grab(level, A), depart(level, "Yard")]),
        steps([grab(safe, A), depart(safe, "Yard")]),
        steps([Mutation::Spawn(copy)]),
    ] {
        assert!(session.propose(A, attempt).is_err());
        assert_eq!(session.world.digest(), digest);
    }
}
