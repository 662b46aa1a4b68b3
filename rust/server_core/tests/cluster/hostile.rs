//! Tests of invalid messages from other servers.

use bytes::Bytes;
use proptest::prelude::*;
use synced_protocol::time::Micros;
use synced_testbed::ConnectionLane as Lane;

use crate::net::{Net, server};

fn lane() -> impl Strategy<Value = Lane> {
    prop_oneof![Just(Lane::Frame), Just(Lane::Bulk), Just(Lane::Datagram)]
}

/// A message with a past timestamp and a random body, or random bytes.
fn junk() -> impl Strategy<Value = Vec<u8>> {
    let any_bytes = || prop::collection::vec(any::<u8>(), 0..200);
    let enveloped = (0..4_u8, any_bytes()).prop_map(|(kind, body)| {
        let head = [1, kind, 0, 0, 0, 0, 0, 0, 0, 0];
        [&head, body.as_slice()].concat()
    });
    prop_oneof![1 => any_bytes(), 4 => enveloped]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn invalid_bytes_from_another_server_are_counted_and_ignored(
        junk in prop::collection::vec((lane(), junk()), 1..20), from in 1..9_u16,
    ) {
        let mut net = Net::new(3);
        net.wait_for_leader();
        let ann = net.join("Ann");
        for (lane, bytes) in &junk {
            for id in net.alive() {
                let bytes = Bytes::copy_from_slice(bytes);
                net.handle_peer(id, lane.peer_event( server(from), bytes));
            }
            net.run(Micros(700));
        }
        net.spawn(ann, 1);
        net.run(Micros::from_millis(100));
        prop_assert_eq!(net.received(ann).confirmed.len(), 1);
        let refused = |id| {
            let stats = net.stats(id);
            stats.counters.malformed + stats.messages_refused
        };
        prop_assert!(net.alive().into_iter().all(|id| refused(id) > 0) || may_all_be_valid(&junk));
        net.assert_same_world();
    }
}

/// Whether all the random messages could be valid. A time request accepts almost any bytes, and an
/// empty list of live values is valid.
fn may_all_be_valid(junk: &[(Lane, Vec<u8>)]) -> bool {
    let may = |bytes: &[u8]| bytes.len() >= 12 && bytes[0] == 1 && bytes[1] < 3;
    junk.iter().all(|(_, bytes)| may(bytes))
}

#[test]
fn truncated_messages_between_servers_are_counted_and_harmless() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    let ann = net.join("Ann");
    let cup_and_more = 40;
    (1..=cup_and_more).for_each(|counter| {
        net.spawn(ann, counter);
        net.run(Micros::from_millis(2));
    });
    let sent = net.server(leader).sent.clone();
    let to = sent.last().unwrap().0;
    let before = net.stats(to);
    let messages: Vec<_> = sent
        .iter()
        .filter(|(receiver, _)| *receiver == to)
        .collect();
    let mut cut = 0;
    for (_, bytes) in messages.iter().rev().take(200) {
        for length in 0..bytes.len() {
            net.handle_peer(to, Lane::Frame.peer_event(leader, bytes.slice(..length)));
            cut += 1;
        }
    }
    let after = net.stats(to);
    let refused = after.counters.malformed + after.messages_refused
        - before.counters.malformed
        - before.messages_refused;
    assert!(refused > cut / 2, "{refused} of {cut}");
    net.spawn(ann, cup_and_more + 1);
    net.run(Micros::from_millis(200));
    assert_eq!(net.received(ann).confirmed.len() as u32, cup_and_more + 1);
    net.assert_same_world();
}
