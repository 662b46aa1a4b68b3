//! The final live values of a player who leaves.

use crate::common::*;
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    limits::{MAX_NODE_BYTES, MAX_VALUE_BYTES, MAX_VALUE_DEPTH},
    message::{Change, FinalValue},
    mutation::{Lane, Mutation, PropertySpec, Rejection, Spawn},
    value::Value,
};
use synced_world::{ApplyOutcome::Applied, Effect};

const CONFIRMED: u8 = 0;
const LIVE: u8 = 1;

/// A player's instance with a confirmed and a live property.
fn ball(player: PlayerId, counter: u32) -> Spawn {
    let live = PropertySpec {
        lane: Lane::Live,
        ..property(Value::Int(0))
    };
    Spawn {
        properties: vec![property(Value::Int(0)), live],
        ..instance(player, counter, OPEN)
    }
}

/// A session in which A owns a ball.
fn with_ball() -> (Session, NodeId) {
    let mut session = Session::with_players();
    let spawn = ball(A, 1);
    let ball = spawn.node;
    session.must(A, Mutation::Spawn(spawn));
    (session, ball)
}

/// Returns a final value that is newer than every log entry.
fn value(session: &Session, node: NodeId, property: u8, value: Value) -> FinalValue {
    FinalValue {
        node,
        property: PropertyId(property),
        newer_than: session.world.log_index(),
        value,
    }
}

fn commit_final_values(session: &mut Session, player: PlayerId, values: Vec<FinalValue>) {
    let result = session.commit(Change::FinalValues { player, values });
    assert_eq!(result, Ok(Applied));
}

const fn set_effect(node: NodeId) -> Effect {
    Effect::PropertySet {
        node,
        property: PropertyId(LIVE),
    }
}

/// Asserts that no value is set.
fn assert_skipped(mut session: Session, player: PlayerId, values: Vec<FinalValue>) {
    let digest = session.world.digest();
    commit_final_values(&mut session, player, values);
    assert_eq!(session.effects, []);
    assert_eq!(session.world.digest(), digest);
}

#[test]
fn the_last_live_values_of_a_leaving_player_are_committed() {
    let (mut session, first) = with_ball();
    let spawn = ball(A, 2);
    let second = spawn.node;
    session.must(A, Mutation::Spawn(spawn));
    let values = [(first, 7), (second, 8)]
        .map(|(node, number)| value(&session, node, LIVE, Value::Int(number)));
    commit_final_values(&mut session, A, values.to_vec());
    assert_eq!(session.effects, [first, second].map(set_effect));
    let at = session.world.log_index();
    assert_eq!(session.leave(A), Ok(Applied));
    for (node, number) in [(first, 7), (second, 8)] {
        let property = session.world.node(node).unwrap().properties()[usize::from(LIVE)].clone();
        assert_eq!(
            (property.value(), property.version()),
            (&Value::Int(number), at)
        );
        assert_eq!(session.owner(node), SERVER);
    }
}

#[test]
fn values_of_missing_nodes_unowned_nodes_and_confirmed_properties_are_skipped() {
    let (mut session, mine) = with_ball();
    let foreign = ball(B, 1);
    let free = spawn(authored("Cup"), OPEN);
    let bad = [
        (NodeId(99), LIVE),
        (foreign.node, LIVE),
        (free.node, LIVE),
        (mine, CONFIRMED),
        (mine, 2),
    ];
    let free = Spawn {
        properties: ball(B, 1).properties,
        ..free
    };
    session.must(B, Mutation::Spawn(foreign));
    session.must(B, Mutation::Spawn(free));
    let bad = bad.map(|(node, at)| value(&session, node, at, Value::Int(9)));
    let mut values = bad.to_vec();
    values.insert(3, value(&session, mine, LIVE, Value::Int(7)));
    commit_final_values(&mut session, A, values);
    assert_eq!(session.effects, [set_effect(mine)]);
    assert_eq!(session.value(mine, LIVE), &Value::Int(7));
    assert_eq!(session.value(mine, CONFIRMED), &Value::Int(0));
}

#[test]
fn a_later_confirmed_value_is_kept() {
    let (mut session, ball) = with_ball();
    let streamed = value(&session, ball, LIVE, Value::Int(7));
    session.must(A, set(ball, LIVE, Value::Int(8)));
    assert_skipped(session, A, vec![streamed]);
}

#[test]
fn a_value_of_a_node_that_was_given_away_is_skipped() {
    let (mut session, ball) = with_ball();
    session.must(A, give(ball, B));
    let streamed = value(&session, ball, LIVE, Value::Int(7));
    assert_skipped(session, A, vec![streamed]);
}

#[test]
fn a_leaving_host_commits_values_of_the_servers_nodes() {
    let (mut session, ball) = with_ball();
    session.must(A, give(ball, SERVER));
    let values = vec![value(&session, ball, LIVE, Value::Int(7))];
    commit_final_values(&mut session, HOST, values);
    assert_eq!(session.effects, [set_effect(ball)]);
}

#[test]
fn only_values_that_exceed_a_limit_are_skipped() {
    let deep = (0..=MAX_VALUE_DEPTH).fold(Value::Nil, |inner, _| Value::Array(vec![inner]));
    let large = Value::PackedByteArray(vec![0; MAX_VALUE_BYTES]);
    let (mut session, mine) = with_ball();
    let values = [deep, large, Value::Int(7)].map(|content| value(&session, mine, LIVE, content));
    commit_final_values(&mut session, A, values.to_vec());
    assert_eq!(session.effects, [set_effect(mine)]);
    assert_eq!(session.value(mine, LIVE), &Value::Int(7));
}

#[test]
fn final_values_cannot_exceed_the_node_size_limit() {
    let mut session = Session::with_players();
    let spec = ball(A, 1).properties[usize::from(LIVE)].clone();
    let spawn = Spawn {
        properties: vec![spec; 4],
        ..ball(A, 1)
    };
    let node = spawn.node;
    session.must(A, Mutation::Spawn(spawn));
    let large = || Value::PackedByteArray(vec![0; MAX_NODE_BYTES / 3]);
    let mut values: Vec<_> = (0..3)
        .map(|at| value(&session, node, at, large()))
        .collect();
    values.push(value(&session, node, 3, Value::Int(7)));
    commit_final_values(&mut session, A, values);
    let set = session.effects.iter().map(|effect| match effect {
        Effect::PropertySet { property, .. } => property.0,
        other => panic!("{other:?}"),
    });
    assert_eq!(set.collect::<Vec<_>>(), [0, 1, 3]);
    assert!(session.world.node(node).unwrap().bytes() <= MAX_NODE_BYTES);
}

#[test]
fn final_values_of_an_unknown_player_are_rejected() {
    let (mut session, ball) = with_ball();
    assert_eq!(session.leave(A), Ok(Applied));
    let values = vec![value(&session, ball, LIVE, Value::Int(7))];
    let result = session.commit(Change::FinalValues { player: A, values });
    assert_eq!(result, Err(Rejection::PlayerMissing(A)));
}
