//! Who may report a contact, and whom it names.

use std::assert_matches;

use synced_protocol::{
    attachment::{Attachment, Coupling, HolderKind, Mount},
    contact::{
        ContactKind::{self, Hit, Shot, Touch},
        Witness,
    },
    id::{LogIndex, NodeId, PlayerId},
    mutation::{Lane, Mutation, OnOwnerLeft, Policy, Rejection},
    simulation::SimulationClaim,
    value::{BodyState, Value},
    whereabouts::{Round, SceneKey},
};
use synced_testbed::builders::{contact, property};
use synced_world::Effect;

use crate::{
    common::{A, B, HOST, OWNED, SERVER, Session, despawn, give, instance, steps, under},
    levels::{restart, yard_with},
};

const BALL: NodeId = NodeId::spawned(HOST, 1);
const MOVER: Witness = Witness::Mover {
    seen: LogIndex::ZERO,
};
const REFEREE: Witness = Witness::Referee {
    is_repetition: false,
};

fn with_ball() -> Session {
    let (mut session, mut ball) = (Session::with_players(), instance(HOST, 1, OWNED));
    let rest = BodyState {
        position: [0.0; 3],
        rotation: [0.0, 0.0, 0.0, 1.0],
        linear_velocity: [0.0; 3],
        angular_velocity: [0.0; 3],
    };
    ball.properties = vec![property("transform", Lane::Body, Value::Body(rest))];
    session.must(HOST, steps([Mutation::Spawn(ball), give(BALL, SERVER)]));
    session
}

fn simulate(session: &mut Session, player: PlayerId) {
    let (nodes, since) = (vec![BALL], session.world.log_index());
    let claim = SimulationClaim::Touch { since };
    session.must(player, Mutation::Simulate { nodes, claim });
}

fn report(kind: ContactKind, named: PlayerId, witness: Witness) -> Mutation {
    contact(kind, [BALL, NodeId::ROOT], named, witness)
}

#[test]
fn a_hit_names_the_last_toucher_whoever_simulates_the_body() {
    let mut session = with_ball();
    let node = Some(BALL);
    session.must(HOST, report(Hit, B, MOVER));
    assert_eq!(session.effects, [Effect::Contacted { node, cause: HOST }]);
    simulate(&mut session, A);
    session.must(A, report(Touch, A, MOVER));
    assert!(session.leave(A).is_ok());
    simulate(&mut session, B);
    session.must(B, report(Hit, B, MOVER));
    assert_eq!(session.effects, [Effect::Contacted { node, cause: A }]);
}

#[test]
fn a_contact_counts_only_in_the_round_that_it_names() {
    let (mut session, level) = (yard_with(&[HOST, A], &[]), SceneKey::of("Yard"));
    let shot = |number| {
        let mut step = report(Shot, A, REFEREE);
        if let Mutation::Contact(contact) = &mut step {
            contact.claim.round = Round { level, number };
        }
        step
    };
    let (old, ended) = (
        session.world.level(level).unwrap().round,
        Err(Rejection::RoundEnded(BALL)),
    );
    session.must(HOST, shot(old));
    assert_eq!(session.propose(HOST, shot(old + 1)), ended);
    session.must(HOST, restart("Yard"));
    assert_eq!(session.propose(HOST, shot(old)), ended);
    session.must(HOST, shot(old + 1));
}

#[test]
fn only_the_mover_touches_and_a_rejected_touch_leaves_no_trace() {
    let mut session = with_ball();
    simulate(&mut session, A);
    for (player, step) in [
        (B, report(Touch, B, MOVER)),
        (A, report(Shot, A, MOVER)),
        (HOST, report(Touch, HOST, REFEREE)),
        (B, report(Hit, A, REFEREE)),
    ] {
        assert!(session.propose(player, step).is_err());
    }
    let missing = NodeId::spawned(A, 9);
    let undone = steps([report(Touch, A, MOVER), despawn(missing)]);
    assert_eq!(
        session.propose(A, undone),
        Err(Rejection::NodeMissing(missing))
    );
    assert_eq!(session.world.node(BALL).unwrap().last_toucher(), SERVER);
}

#[test]
fn a_verdict_outlives_its_nodes_and_its_player() {
    let mut session = with_ball();
    session.must(HOST, despawn(BALL));
    assert!(session.leave(A).is_ok());
    session.must(HOST, report(Shot, A, REFEREE));
    assert_matches!(session.effects[..], [Effect::Contacted { node: None, .. }]);
}

#[test]
fn only_a_node_that_sticks_is_fixed_to_another_players_avatar_and_never_loosely() {
    for (sticks, coupling, is_admitted) in [
        (true, Coupling::Rigid, true),
        (true, Coupling::Loose, false),
        (false, Coupling::Rigid, false),
    ] {
        let personal = Policy {
            on_owner_left: OnOwnerLeft::Despawn,
            ..OWNED
        };
        let (avatar, arrow) = (
            instance(B, 1, personal),
            instance(A, 1, Policy { sticks, ..OWNED }),
        );
        let mount = Mount {
            coupling,
            ..Mount::new(under(avatar.node), HolderKind::Node, A)
        };
        let attach = Mutation::Attach {
            node: arrow.node,
            attachment: Box::new(Attachment::new(mount)),
            beside: SERVER,
        };
        let mut session = Session::with_players();
        session.must(B, Mutation::Spawn(avatar));
        session.must(A, Mutation::Spawn(arrow));
        assert_eq!(
            session.propose(A, attach).is_ok(),
            is_admitted,
            "{sticks}, {coupling:?}"
        );
    }
}
