//! Guards, order and duplicates of transactions.

use std::assert_matches;

use crate::common::*;
use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId, PropertyId},
    message::{Change, LogEntry},
    mutation::{Guard, Mutation, Rejection, Spawn, Transaction},
    value::Value,
};
use synced_world::ApplyOutcome::{Applied, Duplicate};

#[test]
fn a_rejection_has_the_index_of_the_failed_guard() {
    let (mut session, node) = with_cup(OPEN);
    let version = session.world.log_index();
    let property = PropertyId(0);
    let missing = authored("nowhere");
    let holds = [
        Guard::Exists { node },
        Guard::OwnerIs {
            node,
            owner: SERVER,
        },
        Guard::VersionIs {
            node,
            property,
            version,
        },
    ];
    let fails = [
        Guard::Exists { node: missing },
        Guard::OwnerIs { node, owner: A },
        Guard::OwnerIs {
            node: missing,
            owner: SERVER,
        },
        Guard::VersionIs {
            node,
            property,
            version: version.next(),
        },
        Guard::VersionIs {
            node,
            property: PropertyId(1),
            version,
        },
    ];
    for (index, guard) in fails.into_iter().enumerate() {
        let mut guards = holds.to_vec();
        guards.truncate(index);
        guards.push(guard);
        let index = u8::try_from(guards.len() - 1).unwrap();
        let steps = vec![set(node, 0, Value::Nil)];
        let result = session.propose(A, Transaction { guards, steps });
        assert_eq!(result, Err(Rejection::GuardFailed(index)));
    }
    let guarded = Transaction {
        guards: holds.to_vec(),
        steps: vec![set(node, 0, Value::Nil)],
    };
    assert_eq!(session.propose(A, guarded.clone()), Ok(Applied));
    assert_eq!(
        session.propose(B, guarded),
        Err(Rejection::GuardFailed(2)),
        "the version has changed"
    );
}

#[test]
fn a_version_is_the_log_index_of_the_propertys_last_write() {
    let mut session = Session::with_players();
    let cup = authored("Cup");
    let properties = vec![property(Value::Nil), property(Value::Nil)];
    let spawn = Spawn {
        properties,
        ..spawn(cup, OPEN)
    };
    session.must(A, Mutation::Spawn(spawn));
    let spawned = session.world.log_index();
    session.must(B, set(cup, 1, Value::Int(1)));
    let node = session.world.node(cup).unwrap();
    let versions = node.properties().iter().map(|property| property.version());
    assert_eq!(versions.collect::<Vec<_>>(), [spawned, spawned.next()]);
}

#[test]
fn a_step_sees_the_effects_of_earlier_steps() {
    let (mut session, cup) = with_cup(OPEN);
    let result = session.propose(
        A,
        steps([
            Mutation::Spawn(instance(A, 1, OWNED)),
            reparent(NodeId::spawned(A, 1), cup),
            give(NodeId::spawned(A, 1), B),
        ]),
    );
    assert_eq!(result, Ok(Applied));
    assert_eq!(session.owner(NodeId::spawned(A, 1)), B);
}

#[test]
fn a_retried_proposal_is_applied_once() {
    let (mut session, cup) = with_cup(OPEN);
    let add = |value| set(cup, 0, Value::Int(value));
    let (first, second) = (ClientSeq(10), ClientSeq(11));
    assert_eq!(session.propose_as(B, first, add(1)), Ok(Applied));
    assert_eq!(session.propose_as(B, second, add(2)), Ok(Applied));
    let digest = session.world.digest();
    for seq in [ClientSeq(0), first, second] {
        assert_eq!(session.propose_as(B, seq, add(3)), Ok(Duplicate));
        assert!(session.effects.is_empty());
    }
    assert_eq!(session.world.digest(), digest);
}

#[test]
fn a_rejected_proposal_is_not_decided_again() {
    let (mut session, cup) = with_cup(OPEN);
    let missing = authored("nowhere");
    let seq = ClientSeq(1);
    assert_eq!(
        session.propose_as(B, seq, despawn(missing)),
        Err(Rejection::NodeMissing(missing))
    );
    assert_eq!(session.propose_as(B, seq, despawn(cup)), Ok(Duplicate));
    assert_eq!(session.world.player(B).unwrap().last_seq(), seq);
}

#[test]
fn an_entry_that_was_applied_is_not_applied_again() {
    let (mut session, _) = with_cup(OPEN);
    let before = (session.world.digest(), session.world.log_index());
    for (index, entry) in session.log.clone() {
        let outcome = session.world.apply(index, &entry, &mut session.effects);
        assert_eq!(outcome, Ok(Duplicate));
    }
    assert_eq!((session.world.digest(), session.world.log_index()), before);
}

#[test]
fn a_rejection_identifies_the_missing_item() {
    let (mut session, cup) = with_cup(OPEN);
    let property = PropertyId(1);
    assert_eq!(
        session.propose(A, set(cup, 1, Value::Nil)),
        Err(Rejection::PropertyMissing {
            node: cup,
            property
        })
    );
    let missing = authored("nowhere");
    for mutation in [
        despawn(missing),
        reparent(missing, cup),
        set(missing, 0, Value::Nil),
        give(missing, A),
        call(missing, "x"),
        despawn(NodeId::ROOT),
    ] {
        let result = session.propose(A, mutation);
        assert_matches!(result, Err(Rejection::NodeMissing(_)));
    }
}

#[test]
fn log_indexes_may_be_skipped() {
    let (mut session, cup) = with_cup(OPEN);
    let hlc = synced_protocol::hlc::HlcTimestamp::ZERO;
    let change = Change::Transaction {
        player: B,
        seq: ClientSeq(7),
        transaction: set(cup, 0, Value::Int(7)).into(),
    };
    let entry = LogEntry::new(hlc, change);
    let index = LogIndex(1000);
    let outcome = session.world.apply(index, &entry, &mut session.effects);
    assert_eq!(outcome, Ok(Applied));
    assert_eq!(session.world.log_index(), index);
}

#[test]
fn the_bound_of_an_addition_reveals_no_hidden_value() {
    let mut hidden = [OPEN; 2];
    hidden[0].visibility.is_public = false;
    hidden[1].visibility.owner_only = 1;
    for policy in hidden {
        let mut session = Session::with_players();
        let purse = instance(A, 1, policy);
        let node = purse.node;
        session.must(A, Mutation::Spawn(purse));
        session.must(A, set(node, 0, Value::Int(5)));
        let pay = |player, price: i64| {
            let step = synced_testbed::builders::add(node, PropertyId(0), -price);
            synced_world::resolve_additions(&session.world, player, &mut step.into())
        };
        assert_eq!(pay(A, 5), Ok(()));
        assert_eq!(pay(A, 6), Err(Rejection::OutOfBounds(node)));
        assert_eq!(pay(B, 5), pay(B, 6));
    }
}
