//! A sender and a receiver on a path that loses, repeats and reorders datagrams.

use std::collections::BTreeMap;

use bytes::Bytes;
use proptest::prelude::*;

use super::super::*;
use crate::{
    id::{NodeId, PlayerId, PropertyId, mix},
    input::Precision,
    live::Datagram,
    sketch::Epsilon,
    time::{Micros, Now},
    value::Value,
};

const START: Micros = Micros::from_secs(1_000);
const FRAME: Micros = Micros::from_millis(16);

struct Path {
    now: Micros,
    sender: ValueSender,
    receiver: ValueReceiver,
    writer: ValueWriter,
    newest: BTreeMap<NodeId, (Micros, Packed)>,
    /// Everything that was ever set, and the newest stamp that has arrived.
    history: BTreeMap<(NodeId, Micros), Value>,
    arrived: BTreeMap<NodeId, Micros>,
    epsilon: Epsilon,
    /// The share of the datagrams of refreshes that are lost, and the bytes of all.
    check_loss_percent: u64,
    check_bytes: usize,
}

impl Path {
    fn new() -> Self {
        Self {
            now: START,
            sender: ValueSender::new(PushConfig::SERVER, START),
            receiver: ValueReceiver::default(),
            writer: ValueWriter::default(),
            newest: BTreeMap::new(),
            history: BTreeMap::new(),
            arrived: BTreeMap::new(),
            epsilon: Epsilon::DEFAULT,
            check_loss_percent: 0,
            check_bytes: 0,
        }
    }

    fn set(&mut self, node: u64, value: &Value, detail: Detail) {
        let node = NodeId(node);
        let packed = Packed::new(value, Some(Precision::Fine), &mut Vec::new()).unwrap();
        self.history
            .insert((node, self.now), packed.value().unwrap());
        self.newest.insert(node, (self.now, packed));
        let name = ValueName {
            node,
            property: PropertyId(0),
            player: PlayerId(1),
        };
        self.sender.changed(self.now, name, detail);
    }

    /// Returns the next datagram, and then lets a frame pass.
    fn send(&mut self, bytes_max: usize) -> Option<Bytes> {
        let now = self.now;
        self.now = now + FRAME;
        self.sender.repeat_lost(now);
        self.refresh(now);
        self.sender.write(
            Now {
                local: now,
                session: now,
            },
            bytes_max,
            &mut self.writer,
            |name, _| {
                let (stamp, packed) = self.newest.get(&name.node)?;
                Some(ValueUpdate {
                    name,
                    stamp: *stamp,
                    is_thinned: false,
                    packed,
                })
            },
        )
    }

    fn open(&mut self, now: Micros) -> Option<Bytes> {
        let is_current = |name: ValueName| self.newest.contains_key(&name.node);
        self.sender.refresh(
            Now {
                local: now,
                session: now,
            },
            self.epsilon,
            &mut self.writer,
            is_current,
        )
    }

    /// Runs a whole round of the refresh, if one is due.
    fn refresh(&mut self, now: Micros) {
        let mut queue = Vec::from_iter(self.open(now));
        while let Some(bytes) = queue.pop() {
            self.check_bytes += bytes.len();
            if mix(self.check_bytes as u64) % 100 >= self.check_loss_percent {
                queue.extend(self.check(now, &bytes));
            }
        }
    }

    /// Passes checksums to their end of the path, and returns the replies.
    fn check(&mut self, now: Micros, bytes: &[u8]) -> Vec<Bytes> {
        let Ok(Datagram::Check(check)) = Datagram::decode(bytes) else {
            panic!("{bytes:?}")
        };
        assert!(bytes.len() <= MAX_VALUES_DATAGRAM_BYTES);
        let mut replies = Vec::new();
        let send = |bytes| replies.push(bytes);
        if check.is_answer() {
            self.sender.on_answer(now, &check, &mut self.writer, send);
        } else {
            let holds = |name: ValueName, stamp| self.arrived.get(&name.node) == Some(&stamp);
            self.receiver
                .on_check(now, &check, &mut self.writer, holds, send);
        }
        replies
    }

    /// Creates a path on which the values of the nodes from 1 to `count` have arrived.
    fn at_rest(count: u64) -> Self {
        let mut path = Self::new();
        (1..=count).for_each(|node| path.set(node, &Value::Bool(true), Detail::default()));
        path.drain();
        path
    }

    /// Delivers and acknowledges all values that are due, and returns their number.
    fn drain(&mut self) -> usize {
        let (now, mut values) = (self.now, 0);
        while let Some(bytes) = self.send(usize::MAX) {
            values += self.deliver(&bytes);
            let ack = self
                .receiver
                .poll_ack(self.receiver.ack_at().unwrap())
                .unwrap();
            self.sender.on_ack(now, ack);
            self.now = now;
        }
        values
    }

    /// Runs the next round. Returns the bytes of its checksums, and the number of resent values.
    fn round(&mut self) -> (usize, usize) {
        let before = self.check_bytes;
        self.now = self.now + Micros::from_secs(1);
        let values = self.drain();
        (self.check_bytes - before, values)
    }

    /// Returns the number of values, and checks that each is exactly what was set.
    fn deliver(&mut self, bytes: &[u8]) -> usize {
        let Ok(Datagram::Values(datagram)) = Datagram::decode(bytes) else {
            panic!("{bytes:?}")
        };
        let mut count = 0;
        let read = self.receiver.receive(self.now, &datagram, |update, value| {
            assert_eq!(value, self.history[&(update.name.node, update.stamp)]);
            let arrived = self.arrived.entry(update.name.node).or_default();
            (*arrived, count) = (update.stamp.max(*arrived), count + 1);
            true
        });
        read.map(|()| count).unwrap()
    }

    fn acknowledge(&mut self) {
        if let Some(ack) = self.receiver.poll_ack(self.now) {
            self.sender.on_ack(self.now, ack);
        }
    }

    /// Runs a frame without loss. Returns the bytes and the values that were sent.
    fn frame(&mut self, bytes_max: usize) -> (usize, usize) {
        let sent = self
            .send(bytes_max)
            .map(|bytes| (bytes.len(), self.deliver(&bytes)));
        self.acknowledge();
        sent.unwrap_or_default()
    }

    fn has_all(&self) -> bool {
        self.newest
            .iter()
            .all(|(node, (stamp, _))| self.arrived.get(node) == Some(stamp))
    }
}

fn moving(node: u64, frame: u64) -> Value {
    let angle = frame as f32 * 0.05 + node as f32;
    Value::Vector3([0.5 * angle.cos(), 0.5 * angle.sin(), 0.0])
}

#[test]
fn an_isolated_change_is_sent_twice_only_after_recent_loss() {
    let change = |path: &mut Path, frame| {
        path.now = path.now + Micros::from_millis(200);
        path.set(1, &moving(1, frame), Detail::default());
        (0..8).map(|_| path.frame(usize::MAX).1).sum::<usize>()
    };
    let mut path = Path::at_rest(1);
    assert_eq!(change(&mut path, 1), 1);

    path.set(1, &moving(1, 2), Detail::default());
    path.send(usize::MAX).unwrap();
    (0..20).for_each(|_| _ = path.frame(usize::MAX));
    assert_eq!(change(&mut path, 3), 2);
    path.newest.clear();
    path.round();
    assert_eq!(change(&mut path, 3), 2, "after the value was withdrawn");

    for frame in 4..300 {
        path.set(1, &moving(1, frame), Detail::default());
        assert_eq!(path.frame(usize::MAX).1, 1);
    }
    (0..8).for_each(|_| _ = path.frame(usize::MAX));
    assert_eq!(change(&mut path, 300), 1);
}

proptest! {
    /// Each step changes or withdraws a value, and delivers an earlier datagram or acknowledgement.
    #[test]
    fn no_loss_or_order_yields_a_wrong_value_and_the_last_one_arrives(
        steps in prop::collection::vec((0..4_u64, 0..8_u8, 0..12_usize, 0..12_usize), 1..300),
    ) {
        let mut path = Path::new();
        let (mut datagrams, mut acks) = (Vec::new(), Vec::new());
        for (frame, (node, kind, datagram_age, ack_age)) in (0..).zip(steps) {
            match kind {
                0 => drop(path.newest.remove(&NodeId(node))),
                1 => path.set(node, &Value::Int(-(frame as i64)), Detail::default()),
                2 => path.set(
                    node,
                    &Value::PackedByteArray(vec![frame as u8; 60]),
                    Detail::default(),
                ),
                _ => path.set(node, &moving(node, frame), Detail::default()),
            }
            datagrams.extend(path.send(usize::MAX));
            if let Some(bytes) = datagrams.iter().nth_back(datagram_age.saturating_sub(4)) {
                path.deliver(bytes);
            }
            acks.extend(path.receiver.poll_ack(path.now + ACK_DELAY_MAX));
            if let Some(ack) = acks.iter().nth_back(ack_age.saturating_sub(8)) {
                path.sender.on_ack(path.now, *ack);
            }
        }
        (0..100).for_each(|_| _ = path.frame(usize::MAX));
        prop_assert!(path.has_all());
    }
}

#[test]
fn a_moving_vector_takes_less_than_five_bytes_with_refreshes() {
    let (mut path, mut bytes, mut values) = (Path::new(), 0, 0);
    for frame in 0..250 {
        (1..=50).for_each(|node| path.set(node, &moving(node, frame), Detail::default()));
        let sent = path.frame(usize::MAX);
        (bytes, values) = (bytes + sent.0, values + sent.1);
    }
    assert_eq!(values, 250 * 50);
    assert!(bytes < 5 * values, "{bytes}");
}

#[test]
fn a_lost_last_value_is_repeated_long_before_the_refresh_and_then_never_again() {
    let mut path = Path::new();
    path.set(1, &moving(1, 0), Detail::default());
    path.send(usize::MAX);
    let frames: Vec<_> = (1..190).filter(|_| path.frame(usize::MAX).1 > 0).collect();
    assert_eq!(frames, [14]);
}

#[test]
fn nothing_starves_when_only_a_few_values_fit() {
    let mut path = Path::new();
    for frame in 0..100 {
        (1..=50).for_each(|node| path.set(node, &moving(node, frame), Detail::default()));
        assert!(path.frame(100).0 <= 100);
        let oldest = (1..=50).map(|node| path.arrived.get(&NodeId(node)).map_or(START, |at| *at));
        assert!(path.now - oldest.min().unwrap() <= Micros(11 * FRAME.0));
    }
}

#[test]
fn a_thinned_value_keeps_its_interval_and_its_last_change_arrives() {
    let (mut path, mut values) = (Path::new(), 0);
    let detail = Detail {
        lod: 0,
        interval: Micros(4 * FRAME.0),
    };
    for frame in 0..42 {
        path.set(1, &moving(1, frame), detail);
        values += path.frame(usize::MAX).1;
    }
    assert_eq!(values, 11);
    (0..4).for_each(|_| _ = path.frame(usize::MAX));
    assert!(path.has_all());
}

#[test]
fn a_forged_acknowledgement_earns_nothing_but_the_refresh() {
    let mut path = Path::new();
    path.set(1, &moving(1, 0), Detail::default());
    let lost = path.send(usize::MAX).unwrap();
    let Ok(Datagram::Values(lost)) = Datagram::decode(&lost) else {
        panic!("{lost:?}")
    };
    for ahead in [0, 1, 1 << 31] {
        let newest = lost.sequence.wrapping_add(ahead);
        path.sender.on_ack(
            path.now,
            Ack {
                newest,
                bits: u64::MAX,
                interval_ms: 0,
            },
        );
    }
    assert_eq!(path.send(usize::MAX), None);
    path.set(1, &moving(1, 1), Detail::default());
    let sent: Vec<_> = (0..70)
        .map(|_| path.frame(usize::MAX))
        .filter(|sent| sent.0 > 0)
        .collect();
    // The receiver cannot read the repeated difference, and the repetitions slow down.
    assert!(sent.len() <= 6 && sent[0].1 == 0, "{sent:?}");
    assert!(path.has_all());
}

#[test]
fn values_beyond_the_last_alias_replace_settled_ones() {
    let mut path = Path::new();
    // One datagram per frame cannot refresh this many values every second.
    let config = PushConfig {
        global_data_update_interval: Micros::from_secs(60),
        ..PushConfig::SERVER
    };
    path.sender = ValueSender::new(config, START);
    for node in 1..=MAX_ALIASES as u64 + 100 {
        path.set(node, &Value::Bool(true), Detail::default());
        if node % 64 == 0 {
            path.frame(usize::MAX);
        }
    }
    path.frame(usize::MAX);
    assert!(path.has_all());
}

#[test]
fn a_value_beyond_the_receivers_limit_arrives_but_is_not_acknowledged() {
    for (limit, repeats) in [(2, 0), (1, 2)] {
        let mut path = Path::new();
        path.receiver.limit_aliases(limit);
        (1..=2).for_each(|node| path.set(node, &Value::Nil, Detail::default()));
        assert_eq!(path.frame(usize::MAX).1, 2);
        assert_eq!(
            (0..20).map(|_| path.frame(usize::MAX).1).sum::<usize>(),
            repeats
        );
    }
}

#[test]
fn a_refresh_costs_what_differs_and_not_what_agrees() {
    for (count, bytes_max) in [(1, 40), (100, 200), (MAX_ALIASES as u64, 450)] {
        let mut path = Path::at_rest(count);
        assert_eq!(path.round(), (19, 0));
        path.arrived.remove(&NodeId(count));
        let (bytes, values) = path.round();
        assert!(
            bytes <= bytes_max && values == 1,
            "{count}: {bytes}, {values}"
        );
        assert_eq!(path.round(), (19, 0));
    }
}

#[test]
fn withdrawn_and_dropped_values_are_settled_in_spite_of_loss() {
    let mut path = Path::at_rest(2_000);
    path.check_loss_percent = 20;
    path.newest
        .retain(|node, _| node.0 % 7 != 0 && node.0 < 1_000);
    path.arrived.retain(|node, _| node.0 % 70 != 1);
    assert_eq!((0..20).map(|_| path.round().1).sum::<usize>(), 15);
    assert!(path.has_all());
    path.check_loss_percent = 0;
    assert_eq!(path.round(), (19, 0));
}

#[test]
fn values_in_flight_are_no_difference() {
    let mut path = Path::at_rest(100);
    for frame in 0..200 {
        (1..=50).for_each(|node| path.set(node, &moving(node, frame), Detail::default()));
        // A round begins after the last datagram has arrived, and before it is acknowledged.
        let sent = path.send(usize::MAX).unwrap();
        path.acknowledge();
        assert_eq!(path.deliver(&sent), 50);
    }
    assert_eq!(path.check_bytes, 3 * 19);
}

#[test]
fn the_rate_of_missed_differences_agrees_with_a_large_epsilon() {
    const ROUNDS: usize = 1_000;
    let mut path = Path::at_rest(33);
    path.epsilon = Epsilon::new(0.25).unwrap();
    let (mut missed, mut run, mut run_max) = (0, 0, 0);
    for _ in 0..ROUNDS {
        path.arrived.remove(&NodeId(1));
        path.round();
        run = if path.has_all() { 0 } else { run + 1 };
        (missed, run_max) = (missed + run.min(1), run_max.max(run));
    }
    // Two comparisons of checksums can miss this difference, each with a quarter of epsilon. That
    // makes 121 misses, with a deviation of 10.
    assert!((90..=150).contains(&missed), "{missed}");
    assert!(
        run_max <= 6,
        "each round has a new key, but {run_max} in a row missed"
    );
}

#[test]
fn forged_checksums_earn_each_value_once_per_round() {
    let mut path = Path::at_rest(100);
    path.now = path.now + Micros::from_secs(1);
    let now = path.now;
    let opening = path.open(now).unwrap();
    path.arrived.remove(&NodeId(1));
    let wrong = path.check(now, &opening).remove(0);
    assert!(
        path.check(now, &opening).is_empty(),
        "rounds are rate-limited"
    );
    // The answer that none of the 128 aliases has a value.
    let nothing = [&wrong[..11], &[0x01, 0x80, 0x03, 0x00]].concat();
    let (mut values, mut replies) = (0, 0);
    for _ in 0..20 {
        replies += path.check(now, &nothing).len() + path.check(now, &wrong).len();
        values += path.drain();
    }
    assert!(values == 100 && replies <= 2, "{values}, {replies}");
    path.round();
    path.check(now, &nothing);
    assert_eq!(path.drain(), 0, "the round is over");
}
