//! A leader without a lease accepts no players and publishes nothing.

use synced_protocol::{id::LogIndex, limits::MAX_FRAME_BYTES, time::Micros, value::Value};

use crate::{
    messages::{CONFIRMED, set},
    net::Net,
};

#[test]
fn a_partitioned_leader_publishes_nothing_uncommitted() {
    let mut net = Net::new(5);
    let first = net.wait_for_leader();
    let ann = net.join("Ann");
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_millis(20));
    net.partition(&[first]);
    let before = net.received(ann).commits.len();
    for number in 0..10 {
        net.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
    }
    let last = LogIndex(net.stats(first).last);
    net.run(Micros::from_millis(2));
    assert!(
        net.stats(first).last > last.0,
        "the leader has appended the proposals"
    );
    while net.client(ann).home() == Some(first) {
        assert_eq!(net.received(ann).commits.len(), before);
        net.run(Micros(100));
    }
    net.run(Micros::from_millis(100));
    net.heal();
    net.run(Micros::from_millis(300));
    assert_eq!(net.received(ann).confirmed.len(), 11);
    net.assert_same_world();
}

#[test]
fn a_partitioned_leader_accepts_no_players_after_its_lease_expires() {
    let mut net = Net::new(5);
    let first = net.wait_for_leader();
    let ann = net.join("Ann");
    net.run(Micros::from_millis(50));
    let others: Vec<_> = net.alive().into_iter().filter(|id| *id != first).collect();
    net.partition(&[first]);
    net.run_until(Micros::from_millis(100), |net| {
        !net.core(first).serves(net.local(first))
    });
    assert_eq!(net.stats(first).role, "leader");
    net.disconnect(ann);
    for id in others {
        net.machine_mut(id).is_reachable = false;
    }
    let (welcomes, updates_before) = (
        net.received(ann).welcomes.len(),
        net.received(ann).leader_updates.len(),
    );
    let eve = net.begin_at("Eve", first);
    // After stepping down, the server resumes players for a short time, as any follower would.
    net.run(Micros::from_millis(500));
    net.reconnect(ann);
    net.run(Micros::from_secs(1));
    assert_eq!(net.received(ann).welcomes.len(), welcomes);
    assert_eq!(net.received(eve).welcomes.len(), 0);
    let updates = &net.received(ann).leader_updates[updates_before..];
    assert!(!updates.is_empty());
    assert!(
        updates
            .iter()
            .all(|update| update.from == first && update.leader.is_none())
    );
    net.heal();
    net.run(Micros::from_millis(500));
    assert!(net.client(ann).welcome().resumed);
    net.assert_same_world();
}

#[test]
fn a_client_ahead_of_the_leader_retries_and_never_gets_an_older_world() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    let ann = net.join("Ann");
    net.spawn(ann, 1);
    net.run(Micros::from_millis(20));
    net.disconnect(ann);
    net.client_mut(ann).only_reaches = Some(leader);
    net.client_mut(ann).false_cursor = Some(LogIndex(u64::MAX - 1));
    let (welcomes, updates_before) = (
        net.received(ann).welcomes.len(),
        net.received(ann).leader_updates.len(),
    );
    net.reconnect(ann);
    net.run(Micros::from_millis(500));
    assert_eq!(net.received(ann).welcomes.len(), welcomes);
    let retries = &net.received(ann).leader_updates[updates_before..];
    assert!(
        retries
            .iter()
            .any(|update| update.from == leader && update.leader.is_none())
    );
    net.client_mut(ann).false_cursor = None;
    net.run(Micros::from_millis(500));
    assert!(net.client(ann).welcome().resumed);
    net.assert_same_world();
}

#[test]
fn proposals_sent_during_a_redirect_do_not_end_the_connection() {
    let mut net = Net::new(3);
    let first = net.wait_for_leader();
    let ann = net.join("Ann");
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_millis(20));
    let response = net.request(first, r#"{"do":"transfer"}"#);
    assert!(response["ok"]["to"].is_number(), "{response}");
    for number in 0..100 {
        net.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
        net.run(Micros(100));
    }
    net.run(Micros::from_millis(200));
    let second = net.leader().unwrap();
    assert_ne!(first, second);
    let player = net.client(ann);
    assert_eq!(player.received.closed, []);
    assert_eq!(player.received.confirmed.len(), 101);
    assert!(
        player.received.rejected.is_empty(),
        "{:?}",
        player.received.rejected
    );
    net.assert_same_world();
}

#[test]
fn proposals_queued_at_a_deposed_leader_are_decided_once_by_its_successor() {
    let mut net = Net::stopped(3, |_| Default::default());
    net.cluster.consensus.entries_in_flight_bytes_max = MAX_FRAME_BYTES;

    net.start_all();
    let first = net.wait_for_leader();
    let ann = net.join("Ann");
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_millis(20));
    net.partition(&[first]);
    // Together, these proposals exceed the limit of bytes in flight.
    let text = Value::String("x".repeat(MAX_FRAME_BYTES / 100));
    for _ in 0..300 {
        net.propose(ann, set(cup, CONFIRMED, text.clone()));
    }
    net.run(Micros::from_millis(300));
    net.heal();
    net.run(Micros::from_millis(300));
    let player = net.client(ann);
    assert_eq!(
        (
            player.received.confirmed.len(),
            player.received.rejected.len()
        ),
        (301, 0)
    );
    net.assert_same_world();
}
