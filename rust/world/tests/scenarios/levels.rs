//! Rounds and authorities. The simulator plays their races.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    mutation::{Access, Lane, Mutation, Policy, Rejection, Spawn},
    value::Value,
    view::Sight,
    whereabouts::{OpenScene, Round, SceneKey, Whereabouts},
};
use synced_testbed::builders::{self, below};
use synced_world::{PatchReader, SnapshotWriter, World};

use crate::{attachments::grab, common::*};

pub(crate) fn report(paths: &[&str], number: u64) -> Mutation {
    let scene = |path: &&str| OpenScene {
        round: Round {
            level: SceneKey::of(path),
            number,
        },
        is_level: true,
        visit: 0,
        has_started: true,
    };
    Mutation::SetWhereabouts(Box::new(Whereabouts {
        scenes: paths.iter().map(scene).collect(),
        ..Whereabouts::default()
    }))
}

pub(crate) fn restart(level: &str) -> Mutation {
    Mutation::EndRound(Round {
        level: SceneKey::of(level),
        number: Round::UNKNOWN,
    })
}

/// A node in the yard, with the properties "score" and "health".
pub(crate) fn in_yard(name: &str, policy: Policy) -> Spawn {
    Spawn {
        parent: below(NodeId::ROOT, "Yard"),
        name: name.to_owned(),
        properties: ["score", "health"]
            .map(|path| builders::property(path, Lane::Confirmed, Value::Int(0)))
            .into(),
        ..spawn(authored(name), policy)
    }
}

pub(crate) fn yard_with(players: &[PlayerId], nodes: &[(&str, Policy)]) -> Session {
    let mut session = Session::with_players();
    for &player in players {
        session.must(player, report(&["Yard"], 0));
    }
    for &(name, policy) in nodes {
        session.must(players[0], Mutation::Spawn(in_yard(name, policy)));
    }
    session
}

#[test]
fn a_restart_keeps_what_is_saved_and_brings_back_what_was_despawned() {
    let (partly, wholly) = (
        Policy { saved: 1, ..OPEN },
        Policy {
            saved: Policy::SAVED_NODE,
            ..OPEN
        },
    );
    let nodes = [
        ("Door", OPEN),
        ("Board", partly),
        ("Statue", wholly),
        ("Coin", OPEN),
        ("Purse", partly),
    ];
    let mut session = yard_with(&[HOST], &nodes);
    let [door, board, statue, coin, purse] = nodes.map(|(name, _)| authored(name));
    for node in [door, board, statue] {
        session.must(
            HOST,
            steps([0, 1].map(|index| set(node, index, Value::Int(7)))),
        );
    }
    session.must(HOST, steps([coin, purse].map(despawn)));
    // The next round may follow a restart of the server.
    session.world = World::from_snapshot(SnapshotWriter::new(
        session.world.clone(),
        HlcTimestamp::ZERO,
        100,
    ))
    .unwrap();
    let before = session.world.clone();
    session.must(HOST, restart("Yard"));
    let results = nodes.map(|(name, _)| {
        session
            .propose(A, Mutation::Spawn(in_yard(name, OPEN)))
            .err()
    });
    assert_eq!(
        results,
        [
            None,
            None,
            Some(Rejection::NodeExists(statue)),
            None,
            Some(Rejection::NodeDespawned(purse))
        ]
    );
    let values =
        [door, board, statue].map(|node| [0, 1].map(|index| session.value(node, index).clone()));
    assert_eq!(
        values,
        [[0, 0], [7, 0], [7, 7]].map(|pair| pair.map(Value::Int))
    );
    assert_eq!(session.world.node(board).unwrap().policy(), partly);

    let world = &session.world;
    let mut items = [
        world.items_missing_from(&before),
        before.items_missing_from(world),
    ]
    .concat();
    items.sort();
    items.dedup();
    let mut patch = PatchReader::new(&before);
    world
        .corrections(&items)
        .into_iter()
        .flatten()
        .for_each(|correction| patch.add(correction).unwrap());
    assert_eq!(
        patch.finish(world.log_index(), HOST).unwrap().digest(),
        world.digest()
    );
}

#[test]
fn a_guest_who_is_the_authority_gains_nothing_that_is_reserved() {
    let mut hidden = OWNED;
    hidden.visibility.is_public = false;
    let nodes = [
        ("Guard", Policy::default()),
        (
            "Wall",
            Policy {
                write: Access::Server,
                ..OWNED
            },
        ),
        ("Secret", hidden),
    ];
    let mut session = yard_with(&[HOST, A, B], &nodes);
    let [guard, wall, secret] = nodes.map(|(name, _)| authored(name));
    let write = |node| set(node, 0, Value::Int(1));
    assert!(session.propose(A, write(guard)).is_err());
    session.must(HOST, report(&["Hall"], 0));
    let butler = Spawn {
        parent: below(NodeId::ROOT, "Hall"),
        ..in_yard("Butler", OWNED)
    };
    session.must(HOST, Mutation::Spawn(butler));
    session.must(A, report(&["Yard", "Hall"], 0));
    session.must(A, write(guard));
    let kick = Mutation::Kick {
        player: B,
        reason: Default::default(),
        ban_s: 0,
    };
    for step in [
        write(wall),
        write(secret),
        write(authored("Butler")),
        despawn(guard),
        restart("Yard"),
        kick,
    ] {
        assert!(session.propose(A, step.clone()).is_err(), "{step:?}");
    }
    assert_eq!(session.world.sight(A, secret), Sight::Hidden);
}

#[test]
fn a_node_cannot_be_grabbed_between_two_rounds() {
    let policy = Policy { saved: 1, ..OPEN };
    let (board, mut session) = (authored("Board"), yard_with(&[HOST], &[("Board", policy)]));
    session.must(HOST, restart("Yard"));
    assert_eq!(
        session.propose(HOST, grab(board, HOST)),
        Err(Rejection::RoundEnded(board))
    );
    session.must(HOST, Mutation::Spawn(in_yard("Board", policy)));
    session.must(HOST, grab(board, HOST));
}

#[test]
fn false_reports_reset_nothing_for_others() {
    let mut session = yard_with(&[HOST], &[("Cart", OPEN)]);
    let cart = authored("Cart");
    for paths in [&["Yard", "Yard/Cart"][..], &["Yard"], &["Pit"]] {
        session.must(A, report(paths, u64::MAX));
    }
    session.must(
        A,
        Mutation::Reparent {
            node: cart,
            parent: below(NodeId::ROOT, "Pit"),
        },
    );
    session.must(A, report(&[], 0));
    assert!(
        session
            .world
            .node(cart)
            .is_some_and(|node| !node.round().is_vacant())
    );
}

#[test]
fn a_player_in_an_old_round_changes_only_saved_properties() {
    let board = in_yard("Board", Policy { saved: 1, ..OPEN });
    let (node, mut session) = (
        board.node,
        yard_with(&[HOST, A], &[("Board", board.policy)]),
    );
    let old = session.world.level(SceneKey::of("Yard")).unwrap().round;
    session.must(HOST, restart("Yard"));
    session.must(HOST, Mutation::Spawn(board));
    for step in [set(node, 1, Value::Int(1)), despawn(node), give(node, A)] {
        assert_eq!(session.propose(A, step), Err(Rejection::RoundEnded(node)));
    }
    session.must(A, set(node, 0, Value::Int(1)));
    session.must(A, report(&["Yard"], old + 1));
    let digest = session.world.digest();
    session.must(A, report(&["Yard"], old));
    session.must(
        HOST,
        Mutation::EndRound(Round {
            level: SceneKey::of("Yard"),
            number: old,
        }),
    );
    assert_eq!(session.world.digest(), digest);
}

#[test]
fn a_nested_scene_ends_with_its_last_player() {
    let mut session = yard_with(&[HOST], &[("Shed", OPEN), ("Well", OPEN)]);
    for (paths, counts) in [(&["Yard", "Yard/Shed"][..], [2, 2]), (&["Yard"], [2, 1])] {
        for (player, count) in [HOST, A].into_iter().zip(counts) {
            session.must(player, report(paths, 0));
            assert_eq!(session.world.nodes().len(), count);
        }
    }
}

#[test]
fn one_entry_ends_a_level_of_ten_thousand_nodes() {
    let mut session = yard_with(&[HOST], &[]);
    for number in 0..10_000 {
        session.must(HOST, Mutation::Spawn(in_yard(&number.to_string(), OPEN)));
    }
    let mut client = session.world.clone();
    session.must(HOST, restart("Yard"));
    let (_, entry) = session.log.pop().unwrap();
    follow(&mut client, &session.world.results(entry, &session.effects));
    assert_eq!(
        (client.amount().nodes, client.digest()),
        (0, session.world.digest())
    );
}

#[test]
fn a_report_does_not_displace_the_referee_of_a_level_without_an_authority() {
    let mut session = Session::with_players();
    assert!(session.leave(HOST).is_ok());
    let [early, late] = [1, 2].map(|number| PlayerId(session.world.last_player().0 + number));
    assert!(session.join(early, false).is_ok());
    assert!(session.join(late, false).is_ok());
    let mut referee_after = |player, paths: &[&str]| {
        session.must(player, report(paths, 0));
        let yard = session.world.level(SceneKey::of("Yard")).unwrap();
        assert_eq!(yard.authority, PlayerId::SERVER);
        yard.referee
    };
    assert_eq!(referee_after(late, &["Yard"]), late);
    assert_eq!(referee_after(early, &["Yard"]), late);
    assert_eq!(referee_after(late, &[]), early);
}

#[test]
fn the_first_player_keeps_the_authority_until_it_has_started_the_round() {
    let mut session = Session::with_players();
    let mut arrival = report(&["Yard"], Round::UNKNOWN);
    if let Mutation::SetWhereabouts(report) = &mut arrival {
        report.scenes[0].has_started = false;
    }
    let state = |session: &Session| {
        let level = session.world.level(SceneKey::of("Yard")).unwrap();
        (level.authority, level.is_started)
    };
    session.must(A, arrival.clone());
    // Only the referee can start the round.
    session.must(HOST, report(&["Yard"], Round::UNKNOWN));
    session.must(B, report(&["Yard"], Round::UNKNOWN));
    assert_eq!(state(&session), (A, false));
    session.must(A, report(&["Yard"], Round::UNKNOWN));
    assert_eq!(state(&session), (HOST, true));
    session.must(HOST, restart("Yard"));
    assert_eq!(state(&session), (HOST, false));

    // A level that has kept its nodes has kept its round too.
    session.must(HOST, Mutation::Spawn(in_yard("Door", OPEN)));
    session.must(B, report(&[], 0));
    session.must(HOST, report(&[], 0));
    assert!(session.leave(A).is_ok());
    session.must(B, arrival);
    assert_eq!(state(&session), (B, true));
}
