//! Every proposal is decided, and its player is notified of the result.

use std::assert_matches;

use synced_mods::Services;
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::{Rejection, Transaction},
    short_text::Reason,
    time::Micros,
    value::Value,
};
use synced_server_core::{Limits, RateLimit, Rules, copies_of};
use synced_world::World;

use crate::{
    game,
    messages::{CONFIRMED, despawn, set},
    net::Net,
};

/// Starts a cluster that allows a burst of `burst` proposals, and two per second.
fn net_with_few_proposals(burst: u32) -> Net {
    let mut net = Net::stopped(5, |_| Default::default());
    net.config.limits = Limits {
        proposals: RateLimit::new(2, burst),
        ..Limits::DEFAULT
    };
    net.start_all();
    net
}

#[test]
fn the_next_leader_repeats_undelivered_early_rejections() {
    let mut net = net_with_few_proposals(3);
    let first = net.wait_for_leader();
    let ann = net.join("Ann");
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_millis(20));
    net.machine_mut(first).is_muted = true;
    for number in 2..=5 {
        net.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
    }
    net.run(Micros::from_millis(600));
    let last = net.propose(ann, set(cup, CONFIRMED, Value::Int(6)));
    net.run(Micros::from_millis(20));
    net.kill(first);
    net.heal();
    net.run(Micros::from_millis(300));
    let player = net.client(ann);
    assert!(player.welcome().resumed);
    let confirmed: Vec<_> = player.received.confirmed.keys().copied().collect();
    assert_eq!(confirmed, [1, 2, 3, last.0].map(ClientSeq));
    let rejected: Vec<_> = player
        .received
        .rejected
        .iter()
        .map(|(seq, why)| (seq.0, *why))
        .collect();
    assert_eq!(rejected, [(4, Rejection::TooMany), (5, Rejection::TooMany)]);
    net.assert_same_world();
}

#[test]
fn a_proposal_that_is_skipped_before_it_is_resent_is_rejected() {
    let mut net = net_with_few_proposals(1);
    let leader = net.wait_for_leader();
    let mut followers = net.alive().into_iter().filter(|id| *id != leader);
    let (old, new) = (followers.next().unwrap(), followers.next().unwrap());
    let ann = net.join_at("Ann", old);
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_millis(20));
    net.machine_mut(old).is_muted = true;
    let skipped = net.propose(ann, set(cup, CONFIRMED, Value::Int(2)));
    net.run(Micros::from_millis(600));
    net.propose(ann, set(cup, CONFIRMED, Value::Int(3)));
    net.partition(&[new]);
    net.run(Micros(300));

    // The new server welcomes Ann, and applies the later proposal before she resends anything.
    net.disconnect(ann);
    net.client_mut(ann).only_reaches = Some(new);
    net.reconnect(ann);
    net.run_until(Micros::from_secs(1), |net| {
        net.core(new).stats().served == 1
    });
    net.suspend(ann);
    net.heal();
    net.run(Micros::from_millis(50));
    net.reconnect(ann);
    net.run(Micros::from_millis(50));
    let reason = net.received(ann).rejected.get(&skipped);
    assert_eq!(reason, Some(&Rejection::TooMany));
}

#[test]
fn the_next_leader_does_not_apply_rejected_proposals() {
    let mut net = net_with_few_proposals(2);
    let first = net.wait_for_leader();
    let ann = net.join("Ann");
    let cup = net.spawn(ann, 1);
    net.propose(ann, set(cup, CONFIRMED, Value::Int(2)));
    let seq = net.propose(ann, set(cup, CONFIRMED, Value::Int(3)));
    net.run(Micros::from_millis(20));
    assert_eq!(net.received(ann).rejected[&seq], Rejection::TooMany);
    net.kill(first);
    net.run(Micros::from_millis(300));
    let node = net.client(ann).world().node(cup).unwrap();
    assert_eq!(node.property(CONFIRMED).unwrap().value(), &Value::Int(2));
    net.assert_same_world();
}

#[test]
fn rejections_in_the_log_reach_their_player_through_any_leader() {
    let mut net = Net::new(5);
    let first = net.wait_for_leader();
    let ann = net.join("Ann");
    let bob = net.join("Bob");
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_millis(20));
    net.machine_mut(first).is_muted = true;
    let refused = net.propose(bob, despawn(cup));
    let missing = net.propose(bob, despawn(NodeId(77)));
    let own = net.spawn(bob, 1);
    net.run(Micros::from_millis(5));
    net.kill(first);
    net.heal();
    net.run(Micros::from_millis(300));
    let player = net.client(bob);
    assert!(player.welcome().resumed);
    assert_matches!(
        player.received.rejected[&refused],
        Rejection::NotOwner { .. }
    );
    assert_eq!(
        player.received.rejected[&missing],
        Rejection::NodeMissing(NodeId(77))
    );
    assert!(player.world().node(own).is_some());
    net.assert_same_world();
}

#[test]
fn early_rejections_of_a_partitioned_leader_are_decided_again() {
    let mut net = net_with_few_proposals(2);
    let first = net.wait_for_leader();
    let ann = net.join("Ann");
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_millis(20));
    net.partition(&[first]);
    net.propose(ann, set(cup, CONFIRMED, Value::Int(2)));
    let over = net.propose(ann, set(cup, CONFIRMED, Value::Int(3)));
    net.run(Micros::from_millis(300));
    let player = net.client(ann);
    assert_ne!(player.home(), Some(first));
    assert_eq!(
        player.received.rejected.get(&over),
        None,
        "the rejection was never sent"
    );
    assert_eq!(player.received.confirmed.len(), 3);
    net.heal();
    net.run(Micros::from_millis(200));
    let back = net.request(
        net.leader().unwrap(),
        &format!(r#"{{"do":"transfer","to":{}}}"#, first.0),
    );
    assert!(back["ok"].is_object(), "{back}");
    net.run(Micros::from_millis(200));
    net.move_to(ann, first);
    assert_eq!(net.received(ann).confirmed.len(), 3);
    net.assert_same_world();
}

/// Rules that reject every change.
#[derive(Debug, Clone)]
pub struct HandsOff;

pub fn hands_off() -> Rejection {
    Rejection::AgainstRules(Reason::new("hands off"))
}

impl Rules for HandsOff {
    fn decide(
        &mut self,
        _: Micros,
        _: &World,
        _: PlayerId,
        _: &mut Transaction,
        _: &mut dyn Services,
    ) -> Result<(), Rejection> {
        Err(hands_off())
    }

    fn react(
        &mut self,
        _: Micros,
        _: &World,
        _: PlayerId,
        _: &Transaction,
        _: &mut dyn Services,
    ) -> Transaction {
        Transaction::default()
    }

    fn tick_interval(&self) -> Option<Micros> {
        None
    }

    fn tick(&mut self, _: &World, _: Micros, _: &mut dyn Services) -> Transaction {
        Transaction::default()
    }
}

#[test]
fn rules_hold_for_players_of_every_server_and_under_every_leader() {
    let mut net = Net::new(3);
    let first = net.wait_for_leader();
    net.run(Micros::from_millis(50));
    let follower = net.alive().into_iter().find(|id| *id != first).unwrap();
    let ann = net.join_at("Ann", follower);
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_millis(20));
    for server in net.alive() {
        net.act(server, |server, _| {
            server.core.set_rules(&game(), copies_of(vec![HandsOff]))
        });
    }
    let mut refused = vec![net.propose(ann, set(cup, CONFIRMED, Value::Int(2)))];
    net.run(Micros::from_millis(20));
    net.kill(first);
    net.run(Micros::from_millis(100));
    refused.push(net.propose(ann, despawn(cup)));
    net.run(Micros::from_millis(100));
    let rejected = &net.received(ann).rejected;
    assert_eq!(
        rejected.len(),
        2,
        "{rejected:?} {refused:?} {:?}",
        net.received(ann).confirmed
    );
    assert!(rejected.values().all(|reason| *reason == hands_off()));
    net.assert_same_world();
}
