//! Tests of game rules, which reject and change proposals and make changes of their own.

use crate::common::{TestSession, config, game, messages::*, raft_config, setups::*};

use synced_mods::Services;
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::{Mutation, Rejection, Transaction},
    short_text::Reason,
    time::Micros,
    value::Value,
};
use synced_server_core::{Rules, copies_of};
use synced_testbed::builders::call;
use synced_world::World;

/// Rules that cap a number at 10 and reject negative numbers. The server calls a method on the node
/// after each write, and once per second.
#[derive(Debug, Clone)]
struct AtMostTen(NodeId);

fn too_large() -> Rejection {
    Rejection::AgainstRules(Reason::new("at most 10"))
}

impl Rules for AtMostTen {
    fn decide(
        &mut self,
        _: Micros,
        _: &World,
        _: PlayerId,
        transaction: &mut Transaction,
        _: &mut dyn Services,
    ) -> Result<(), Rejection> {
        for step in &mut transaction.steps {
            let Mutation::SetProperties { properties, .. } = step else {
                continue;
            };
            for (_, value) in properties {
                match value {
                    Value::Int(11..) => return Err(too_large()),
                    Value::Int(number) if *number < 0 => *number = 0,
                    _ => {}
                }
            }
        }
        Ok(())
    }

    fn react(
        &mut self,
        _: Micros,
        _: &World,
        _: PlayerId,
        change: &Transaction,
        _: &mut dyn Services,
    ) -> Transaction {
        match change.steps[..] {
            [Mutation::SetProperties { node, .. }] => call(node, "ring", vec![]).into(),
            _ => Transaction::default(),
        }
    }

    fn tick_interval(&self) -> Option<Micros> {
        Some(Micros::from_secs(1))
    }

    fn tick(&mut self, _: &World, _: Micros, _: &mut dyn Services) -> Transaction {
        call(self.0, "tick", vec![]).into()
    }
}

#[test]
fn rules_can_reject_proposals_modify_them_and_make_their_own_changes() {
    let (mut session, ann, bob, cup) = two_players_and_a_cup();
    session.propose(bob, give(cup, session.player(bob)));
    session
        .server
        .set_rules(&game(), copies_of(vec![AtMostTen(cup)]));
    let before = session.client(ann).commits.len();

    let seq = session.propose(bob, set(cup, CONFIRMED, Value::Int(11)));
    let rejected = &session.client(bob).rejected;
    assert_eq!(rejected[..], [(seq, session.log_index(), too_large())]);
    assert_eq!(session.client(ann).commits.len(), before);

    session.propose(bob, set(cup, CONFIRMED, Value::Int(-3)));
    let node = session.world_of(bob).node(cup).unwrap();
    assert_eq!(node.property(CONFIRMED).unwrap().value(), &Value::Int(0));
    // The write, and the rules' reaction to it.
    assert_eq!(session.client(ann).commits.len(), before + 2);

    session.advance(Micros::from_secs(3));
    assert_eq!(session.client(ann).commits.len(), before + 5);
    session
        .server
        .set_rules(&game(), std::sync::Arc::new(Vec::new));
    session.advance(Micros::from_secs(3));
    assert_eq!(session.client(ann).commits.len(), before + 5);
    session.assert_same_world(&[ann, bob]);
    assert_eq!(session.client(bob).rejected.len(), 1);
}

#[test]
fn a_rejected_proposal_is_decided_again_after_a_reconnect() {
    let mut session = TestSession::with(config());
    let ann = session.join("Ann");
    let cup = session.spawn(ann, 1);
    session
        .server
        .set_rules(&game(), copies_of(vec![AtMostTen(cup)]));
    session.propose(ann, set(cup, CONFIRMED, Value::Int(11)));
    session.disconnect(ann);
    let again = session.reconnect(ann);
    session.propose(again, set(cup, CONFIRMED, Value::Int(5)));
    let node = session.world_of(again).node(cup).unwrap();
    assert_eq!(node.property(CONFIRMED).unwrap().value(), &Value::Int(5));
}

/// Rules that allow a number to increase by one, and count the increases in another property.
#[derive(Debug, Clone)]
struct OneByOne;

fn number(world: &World, node: NodeId, property: PropertyId) -> i64 {
    match world
        .node(node)
        .unwrap()
        .property(property)
        .unwrap()
        .value()
    {
        Value::Int(number) => *number,
        other => panic!("{other:?}"),
    }
}

impl Rules for OneByOne {
    fn decide(
        &mut self,
        _: Micros,
        world: &World,
        _: PlayerId,
        transaction: &mut Transaction,
        _: &mut dyn Services,
    ) -> Result<(), Rejection> {
        match &transaction.steps[..] {
            [Mutation::SetProperties { node, properties }]
                if properties[0].1 != Value::Int(number(world, *node, CONFIRMED) + 1) =>
            {
                Err(Rejection::AgainstRules(Reason::new("one by one")))
            }
            _ => Ok(()),
        }
    }

    fn react(
        &mut self,
        _: Micros,
        world: &World,
        _: PlayerId,
        done: &Transaction,
        _: &mut dyn Services,
    ) -> Transaction {
        match done.steps[..] {
            [Mutation::SetProperties { node, .. }] => {
                let count = number(world, node, LIVE) + 1;
                set(node, LIVE, Value::Int(count)).into()
            }
            _ => Transaction::default(),
        }
    }

    fn tick_interval(&self) -> Option<Micros> {
        None
    }

    fn tick(&mut self, _: &World, _: Micros, _: &mut dyn Services) -> Transaction {
        Transaction::default()
    }
}

#[test]
fn rules_see_uncommitted_entries() {
    let mut session = TestSession::with_slow_disk(config(), raft_config());
    let ann = session.join("Ann");
    session.commit(1);
    let cup = session.spawn(ann, 1);
    session.commit(1);
    session.server.set_rules(&game(), copies_of(vec![OneByOne]));
    for value in [1, 2, 2, 3, 5] {
        session.propose(ann, set(cup, CONFIRMED, Value::Int(value)));
    }
    session.commit(10);
    let world = session.world_of(ann);
    assert_eq!(
        [CONFIRMED, LIVE].map(|property| number(world, cup, property)),
        [3, 3]
    );
    assert_eq!(session.client(ann).rejected.len(), 2);
    session.assert_same_world(&[ann]);
}
