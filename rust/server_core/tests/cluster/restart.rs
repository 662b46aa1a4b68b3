//! Servers that restart, from their disk or from a snapshot.

use synced_client::event::EndReason;
use synced_protocol::{
    id::{ClientSeq, PlayerId},
    message::ClientMessage,
    time::Micros,
    value::Value,
};
use synced_server_core::cluster::ClusterStats;

use crate::{
    messages::{CONFIRMED, give, set},
    net::{Net, server},
};

#[test]
fn after_a_full_outage_players_resume_or_are_removed_after_the_grace_period() {
    let mut net = Net::new(3);
    net.wait_for_leader();
    let ann = net.join("Ann");
    let bob = net.join("Bob");
    let cup = net.spawn(bob, 1);
    net.run(Micros::from_millis(50));
    let (ann_is, bob_is) = (net.client(ann).id(), net.client(bob).id());
    let before = net.truth();
    net.alive().into_iter().for_each(|id| net.kill(id));
    net.disconnect(bob);
    net.run(Micros::from_secs(60));
    net.start_all();
    let leader = net.wait_for_leader();
    net.run(Micros::from_millis(700));
    let world = |net: &Net| net.core(leader).world().clone();
    assert!(net.client(ann).welcome().resumed);
    assert_eq!(net.client(ann).id(), ann_is);
    assert!(
        world(&net).player(bob_is).is_some(),
        "the grace period is not over"
    );
    assert!(net.session_time(leader) > before);
    net.run(net.config.resume_grace);
    assert!(world(&net).player(bob_is).is_none());
    assert_eq!(world(&net).node(cup).unwrap().owner(), PlayerId::SERVER);
    net.reconnect(bob);
    net.run(Micros::from_millis(700));
    assert_eq!(net.received(bob).ended, Some(EndReason::Expired));
    net.suspend(bob);
    let cid = net.join("Cid");
    assert!(net.client(cid).id() > bob_is, "ids are not reused");
    net.run(Micros::from_millis(100));
    net.assert_same_world();
}

/// Starts three servers with long logs. One of them was down for a long time and has just
/// restarted.
fn with_a_latecomer() -> (Net, usize) {
    let mut net = Net::stopped(3, |_| Default::default());
    net.cluster.consensus.log_bytes_kept_max = 4_000;
    net.start_all();
    net.wait_for_leader();
    let ann = net.join("Ann");
    net.run(Micros::from_millis(50));
    net.kill(server(3));
    let cup = net.spawn(ann, 1);
    for number in 0..1_000 {
        let paint = set(cup, CONFIRMED, Value::Int(number));
        net.propose(ann, paint);
        net.run(Micros(1_250));
    }
    net.run(Micros::from_millis(50));
    net.start(server(3));
    net.run(Micros::from_millis(300));
    (net, ann)
}

#[test]
fn a_server_restored_from_a_snapshot_can_lead() {
    let (mut net, ann) = with_a_latecomer();
    let ClusterStats {
        snapshots_received, ..
    } = net.stats(server(3));
    assert_eq!(snapshots_received, 1);
    net.assert_same_world();
    let leader = net.leader().unwrap();
    let response = net.request(leader, r#"{"do":"transfer","to":3}"#);
    assert_eq!(response["ok"]["to"], 3, "{response}");
    net.run(Micros::from_millis(300));
    assert_eq!(net.leader(), Some(server(3)));
    net.move_to(ann, server(3));
    assert!(net.client(ann).welcome().resumed);

    let twice = ClientMessage::Propose {
        seq: ClientSeq(1_000),
        transaction: set(net.own(ann, 1), CONFIRMED, Value::Int(-1)).into(),
    };
    net.act_as_client(ann, |ann, _| ann.inject_message(&twice));
    net.spawn(ann, 2);
    net.run(Micros::from_millis(50));
    let counters = net.core(server(3)).stats().counters;
    assert_eq!(counters.duplicates, 1);
    assert_eq!(net.received(ann).confirmed.len(), 1_002);
    net.assert_same_world();
}

#[test]
fn a_restored_leader_sends_a_snapshot_if_it_lacks_the_missed_commits() {
    let (mut net, ann) = with_a_latecomer();
    let bob = net.join("Bob");
    net.disconnect(bob);
    let cup = net.own(ann, 1);
    let bob_is = net.client(bob).id();
    net.propose(ann, give(cup, bob_is));
    for number in 0..20 {
        net.spawn(ann, number + 2);
    }
    net.run(Micros::from_millis(50));
    net.kill(server(3));
    for number in 0..200 {
        net.spawn(ann, number + 30);
        net.run(Micros(1_250));
    }
    net.start(server(3));
    net.run(Micros::from_millis(300));
    let leader = net.leader().unwrap();
    net.request(leader, r#"{"do":"transfer","to":3}"#);
    net.run(Micros::from_millis(100));
    net.move_to(bob, server(3));
    assert!(!net.client(bob).welcome().resumed);
    net.run(Micros::from_millis(300));
    net.assert_same_world();
}

#[test]
fn a_rolling_restart_loses_nothing() {
    let mut net = Net::new(3);
    net.wait_for_leader();
    let ann = net.join("Ann");
    let cup = net.spawn(ann, 1);
    let mut number = 0;
    let mut paint = |net: &mut Net, span: u64| {
        for _ in 0..span {
            number += 1;
            net.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
            net.run(Micros(1_250));
        }
    };
    for id in [1, 2, 3].map(server) {
        net.kill(id);
        paint(&mut net, 300);
        net.start(id);
        paint(&mut net, 300);
    }
    net.run(Micros::from_millis(300));
    assert_eq!(net.received(ann).confirmed.len(), 1_801);
    net.assert_same_world();
}
