//! Validation of physics body values.

use synced_protocol::{
    id::PropertyId,
    mutation::{Lane, Mutation, PropertySpec, Rejection, Spawn},
    value::{BodyState, Value},
};

use crate::common::*;

fn transform(scale: f32, x: f32) -> Value {
    Value::Transform3D([
        scale, 0.0, 0.0, 0.0, scale, 0.0, 0.0, 0.0, scale, x, 0.0, 0.0,
    ])
}

fn body(value: Value) -> Mutation {
    let placed = PropertySpec {
        lane: Lane::Body,
        ..property(value)
    };
    Mutation::Spawn(Spawn {
        properties: vec![placed],
        ..spawn(authored("Crate"), OPEN)
    })
}

fn invalid_values() -> [Value; 7] {
    [
        Value::String("x".to_owned()),
        transform(1.0, 1e12),
        transform(1e12, 0.0),
        transform(0.0, 0.0),
        Value::Vector3([f32::INFINITY; 3]),
        Value::Quaternion([0.0; 4]),
        Value::Body(BodyState::default()),
    ]
}

#[test]
fn a_body_is_not_spawned_with_an_invalid_value() {
    let mut session = Session::with_players();
    let refused = Err(Rejection::InvalidBodyValue(authored("Crate")));
    for value in invalid_values() {
        assert_eq!(session.propose(A, body(value)), refused);
    }
}

#[test]
fn a_body_accepts_only_plausible_values_of_its_type() {
    let mut session = Session::with_players();
    let node = authored("Crate");
    session.must(A, body(transform(1.0, 0.0)));
    let other_types = [Value::Nil, Value::Vector3([1.0; 3])];
    for value in invalid_values().into_iter().chain(other_types) {
        assert!(!session.world.accepts_live(node, PropertyId(0), &value));
        let refused = session.propose(A, set(node, 0, value));
        assert_eq!(refused, Err(Rejection::InvalidBodyValue(node)));
    }
    let moving = Value::Body(BodyState {
        rotation: [0.0, 0.0, 0.0, 1.0],
        ..BodyState::default()
    });
    assert!(session.world.accepts_live(node, PropertyId(0), &moving));
    session.must(A, set(node, 0, transform(0.01, 9e6)));
}
