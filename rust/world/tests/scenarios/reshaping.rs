//! Nodes get the settings and properties of an updated scene.

use synced_protocol::{
    id::NodeId,
    mutation::{Lane, Limit, Mutation, Policy, Rejection, Reshape, Spawn},
    value::Value,
};
use synced_testbed::builders;
use synced_world::{SceneProperty, ShapeChange, plan_reshape};

use crate::common::*;

const fn typed<'a>(path: &'a str, lane: Lane, default: &'a Value) -> SceneProperty<'a> {
    SceneProperty {
        path,
        lane,
        default,
        is_typed: true,
    }
}

fn plan(
    session: &Session,
    id: NodeId,
    policy: Policy,
    scene: &[SceneProperty<'_>],
) -> Option<Reshape> {
    let node = session.world.node(id).unwrap();
    let stored = node
        .properties()
        .iter()
        .map(|property| (property.path(), property.lane(), property.value()));
    plan_reshape(
        (id, None),
        node.policy(),
        stored,
        policy,
        scene.iter().copied(),
    )
}

#[test]
fn properties_are_matched_by_path() {
    let mut session = Session::with_players();
    let stored = [
        ("gone", Lane::Confirmed),
        ("kept", Lane::Confirmed),
        ("retyped", Lane::Confirmed),
        ("once", Lane::Spawn),
    ];
    let properties = (1..)
        .zip(stored)
        .map(|(value, (path, lane))| builders::property(path, lane, Value::Int(value)));
    let crate_ = Spawn {
        properties: properties.collect(),
        ..instance(A, 1, OWNED)
    };
    let (id, lid) = (crate_.node, authored("Lid"));
    session.must(A, Mutation::Spawn(crate_));
    session.must(
        A,
        Mutation::Spawn(Spawn {
            parent: under(id),
            ..spawn(lid, OPEN)
        }),
    );

    let (zero, yes) = (Value::Int(0), Value::Bool(true));
    let scene = [
        typed("kept", Lane::Live, &zero),
        typed("new", Lane::Confirmed, &zero),
        typed("retyped", Lane::Confirmed, &yes),
    ];
    let policy = Policy {
        write: OPEN.write,
        ..OWNED
    };
    let reshape = plan(&session, id, policy, &scene).unwrap();
    assert_eq!(
        ShapeChange::list(session.world.node(id).unwrap(), &reshape),
        [
            ShapeChange::Setting("write_access"),
            ShapeChange::Lane("kept".into()),
            ShapeChange::Added("new".into()),
            ShapeChange::Removed("gone".into()),
            ShapeChange::Retyped("retyped".into())
        ]
    );
    session.must(HOST, Mutation::Reshape(reshape));

    let node = session.world.node(id).unwrap();
    let values: Vec<_> = node
        .properties()
        .iter()
        .map(|property| (property.path(), property.value()))
        .collect();
    assert_eq!(
        values,
        [
            ("kept", &Value::Int(2)),
            ("new", &zero),
            ("retyped", &yes),
            ("once", &Value::Int(4))
        ]
    );
    assert_eq!((node.policy(), node.owner()), (policy, A));
    assert_eq!(session.world.children(id).collect::<Vec<_>>(), [lid]);
    assert_eq!(plan(&session, id, policy, &scene), None);
}

#[test]
fn only_a_value_that_the_property_refuses_is_reset() {
    let (node, float, text) = (
        Value::Node(NodeId(9)),
        Value::Float(0.5),
        Value::String("a".into()),
    );
    for (stored, default, is_kept) in [
        (&Value::Int(1), &float, true),
        (&Value::Nil, &node, true),
        (&node, &Value::Nil, true),
        (&text, &float, false),
        (&Value::Nil, &float, false),
        (&float, &Value::Nil, false),
    ] {
        let property = typed("x", Lane::Confirmed, default);
        assert_eq!(
            property.accepts(stored),
            is_kept,
            "{stored:?} in {default:?}"
        );
        assert!(
            SceneProperty {
                is_typed: false,
                ..property
            }
            .accepts(stored)
        );
    }
    let flat = Value::Transform3D([0.0; 12]);
    assert!(!typed("transform", Lane::Body, &flat).accepts(&flat));
}

#[test]
fn a_refused_reshape_changes_nothing() {
    let (mut session, cup) = with_cup(OPEN);
    let digest = session.world.digest();
    let emptied = Mutation::Reshape(plan(&session, cup, OWNED, &[]).unwrap());
    let kept = plan(
        &session,
        cup,
        OWNED,
        &[typed("position", Lane::Live, &Value::Int(0))],
    );
    let kept = Mutation::Reshape(kept.unwrap());

    assert_eq!(
        session.propose(A, emptied.clone()),
        Err(Rejection::ServerOnly(cup))
    );
    let mixed = steps([kept.clone(), set(cup, 0, Value::Nil)]);
    assert_eq!(
        session.propose(HOST, mixed),
        Err(Rejection::TooLarge(Limit::Steps))
    );
    let missing = session.propose(HOST, steps([emptied, kept]));
    assert_eq!(missing.map_err(Rejection::code), Err("property_missing"));
    assert_eq!(session.world.digest(), digest);
    assert_eq!(session.value(cup, 0), &Value::Int(0));
}
