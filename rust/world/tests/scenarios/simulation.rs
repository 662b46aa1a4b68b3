//! Simulation authority over physics bodies.

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    mutation::{Access, Lane, Mutation, Policy, PropertySpec, Rejection, Spawn, Transfer},
    short_text::Role,
    simulation::{SimulationClaim, Simulator},
    value::Value,
};
use synced_testbed::builders::steps;
use synced_world::{ApplyOutcome::Applied, Effect, World};

use crate::common::{
    A, B, HOST, OWNED, SERVER, Session, authored, despawn, give, property, set, spawn,
};

const TRANSFORM: u8 = 0;
const COLOR: u8 = 1;

fn with_crate(policy: Policy) -> (Session, NodeId) {
    let mut session = Session::with_players();
    let node = authored("Crate");
    let transform = PropertySpec {
        lane: Lane::Body,
        ..property(Value::Vector3([0.0; 3]))
    };
    let properties = vec![transform, property(Value::Int(0))];
    let spawn = spawn(node, policy);
    session.must(
        A,
        Mutation::Spawn(Spawn {
            properties,
            ..spawn
        }),
    );
    (session, node)
}

fn simulate(node: NodeId) -> Mutation {
    claim(node, SimulationClaim::Touch { since: LogIndex(0) })
}

fn claim(node: NodeId, claim: SimulationClaim) -> Mutation {
    Mutation::Simulate {
        nodes: vec![node],
        claim,
    }
}

fn move_to(node: NodeId) -> Mutation {
    set(node, TRANSFORM, Value::Vector3([7.0; 3]))
}

fn simulator(session: &Session, node: NodeId) -> PlayerId {
    session.world.node(node).unwrap().simulator().player
}

fn may_stream(session: &Session, player: PlayerId, node: NodeId) -> bool {
    let known = session.world.node(node).unwrap();
    session
        .world
        .may_stream_value(player, known, PropertyId(TRANSFORM))
}

#[test]
fn any_player_can_claim_simulation_of_an_unowned_body() {
    let (mut session, node) = with_crate(OWNED);
    for player in [A, B, HOST] {
        session.must(player, simulate(node));
        let since = LogIndex(0);
        let to = Simulator { since, player };
        assert_eq!(session.effects, [Effect::SimulatorChanged { node, to }]);
        let streaming = [A, B, HOST].map(|other| may_stream(&session, other, node));
        assert_eq!(streaming, [A, B, HOST].map(|other| other == player));
    }
}

#[test]
fn a_simulation_claim_skips_owned_and_missing_bodies() {
    let (mut session, node) = with_crate(OWNED);
    session.must(A, give(node, A));
    let nodes = vec![node, NodeId(99)];
    assert_eq!(
        session.propose(
            B,
            Mutation::Simulate {
                nodes,
                claim: SimulationClaim::Contact { since: LogIndex(0) }
            }
        ),
        Ok(Applied)
    );
    assert_eq!(session.effects, []);
    assert!(may_stream(&session, A, node));
}

#[test]
fn a_player_who_releases_a_body_simulates_it_until_it_rests() {
    let (mut session, node) = with_crate(OWNED);
    session.must(A, give(node, A));
    session.must(A, give(node, SERVER));
    assert_eq!(simulator(&session, node), A);
    assert_eq!(
        session.propose(B, move_to(node)),
        Err(Rejection::NotOwner {
            node,
            owner: SERVER
        })
    );
    session.must(A, move_to(node));
    assert_eq!(simulator(&session, node), SERVER);
    assert_eq!(
        session.propose(A, move_to(node)),
        Err(Rejection::NotOwner {
            node,
            owner: SERVER
        })
    );
}

#[test]
fn the_most_recent_thrower_takes_over_the_bodies_that_are_hit() {
    let (mut session, node) = with_crate(OWNED);
    for (thrower, other) in [(A, B), (B, A)] {
        session.must(thrower, give(node, thrower));
        session.must(thrower, give(node, SERVER));
        let simulator = session.world.node(node).unwrap().simulator();
        assert_eq!(simulator.since, session.world.log_index());
        let since = LogIndex(simulator.since.0 - 1);
        session.must(other, claim(node, SimulationClaim::Contact { since }));
        assert_eq!(simulator.player, thrower);
        assert_eq!(session.effects, []);
    }
}

#[test]
fn a_simulator_may_only_set_the_resting_pose() {
    let (mut session, node) = with_crate(Policy {
        transfer: Transfer::ByOwner,
        ..OWNED
    });
    session.must(A, simulate(node));
    let refused = Err(Rejection::NotOwner {
        node,
        owner: SERVER,
    });
    assert_eq!(session.propose(A, set(node, COLOR, Value::Int(7))), refused);
    assert_eq!(session.propose(A, despawn(node)), refused);
}

#[test]
fn a_grab_takes_a_body_from_its_simulator() {
    let (mut session, node) = with_crate(OWNED);
    session.must(A, simulate(node));
    session.must(B, give(node, B));
    assert_eq!(simulator(&session, node), SERVER);
    assert!(!may_stream(&session, A, node));
}

#[test]
fn a_body_is_interrupted_from_its_players_departure_until_it_rests() {
    let (mut session, node) = with_crate(OWNED);
    let of = |world: &World| world.node(node).unwrap().simulator();
    for (player, taking) in [(A, simulate(node)), (B, give(node, B))] {
        session.must(player, taking);
        let restored = session.world.clone().continuing(&session.world).unwrap();
        assert_eq!(of(&restored), Simulator::INTERRUPTED);
        assert_eq!(session.leave(player), Ok(Applied));
        assert_eq!(of(&session.world), Simulator::INTERRUPTED);
    }
    session.must(
        HOST,
        claim(node, SimulationClaim::Takeover { from: SERVER }),
    );
    session.must(HOST, move_to(node));
    assert_eq!(session.leave(HOST), Ok(Applied));
    assert_eq!(of(&session.world), Simulator::default());
}

#[test]
fn only_the_server_simulates_server_only_bodies() {
    let (mut session, node) = with_crate(Policy {
        write: Access::Server,
        ..OWNED
    });
    session.must(A, simulate(node));
    assert_eq!(simulator(&session, node), SERVER);
    session.must(HOST, simulate(node));
    assert_eq!(simulator(&session, node), HOST);
}

#[test]
fn releasing_a_body_gives_no_right_to_move_it() {
    for write in [Access::Server, Access::Role(Role::new("referee"))] {
        let transfer = Transfer::Always;
        let (mut session, node) = with_crate(Policy {
            write,
            transfer,
            ..OWNED
        });
        session.must(A, give(node, A));
        let refusal = session.propose(A, move_to(node)).unwrap_err();
        let both = steps([give(node, SERVER), move_to(node)]);
        assert_eq!(session.propose(A, both), Err(refusal));

        session.must(A, give(node, SERVER));
        assert_eq!(
            session.world.node(node).unwrap().simulator(),
            Simulator::INTERRUPTED
        );
        assert!(!may_stream(&session, A, node));
        assert_eq!(session.propose(A, move_to(node)), Err(refusal));
    }
}
