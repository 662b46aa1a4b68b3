//! Tests the sending side of the live lane, with a decoder as receiver.

mod aim_and_details;
mod samples;
mod send_rate;

use std::collections::BTreeMap;

use rtrb::{Producer, RingBuffer};
use synced_protocol::{
    input::{Detail, DetailKind, InputFrame, Pose, decode_batch},
    live::{BlockKind, Datagram},
    push::ValueReceiver,
    sketch::Epsilon,
};

use super::*;

const START: Micros = Micros::from_secs(50);
const HAND: NodeId = NodeId(1);
const VALUE: PropertyId = PropertyId(0);

struct UpstreamTest {
    upstream: Upstream,
    clock: ClockSync,
    meter: SessionMeter,
    now: Micros,
    sent: Vec<(Micros, Bytes)>,
}

/// Returns a configuration without thinning, for tests that count samples.
fn all_samples() -> LiveConfig {
    LiveConfig {
        thinning: false,
        ..LiveConfig::default()
    }
}

impl UpstreamTest {
    fn new(config: LiveConfig) -> Self {
        let mut upstream = Upstream::new(config);
        upstream.connected(
            START,
            START,
            Micros::from_secs(1),
            Epsilon::DEFAULT,
            Interruption::Long,
        );
        Self {
            upstream,
            clock: ClockSync::new(START, START + Micros::from_secs(1_000)),
            meter: SessionMeter::default(),
            now: START,
            sent: Vec::new(),
        }
    }

    fn tracker(&mut self, node: NodeId) -> Producer<InputFrame> {
        let (producer, consumer) = RingBuffer::new(1_024);
        assert!(self.upstream.attach(node, TrackerFeed::new(consumer)));
        producer
    }

    fn set(&mut self, node: u64, value: i64) {
        let key = (NodeId(node), VALUE);
        let stamp = self.clock.session_time(self.now);
        assert!(self.upstream.set(self.now, key, stamp, Value::Int(value)));
    }

    fn end_frame(&mut self) {
        self.upstream.end_frame(self.now);
    }

    /// Polls at each deadline until `end`.
    fn run_until(&mut self, end: Micros) {
        loop {
            let sent = &mut self.sent;
            let now = self.now;
            self.upstream.poll(
                now,
                &self.clock,
                NodeNames::default(),
                &mut self.meter,
                |bytes| sent.push((now, bytes)),
            );
            match self.upstream.poll_deadline() {
                Some(next) if next <= end => self.now = next.max(now + Micros(1)),
                _ => break,
            }
        }
        self.now = end;
    }

    fn run_for(&mut self, span: Micros) {
        self.run_until(self.now + span);
    }

    fn bytes(&self) -> usize {
        self.sent.iter().map(|(_, bytes)| bytes.len()).sum()
    }
}

/// The decoded content of one datagram.
#[derive(Default)]
struct Content {
    sequence: u32,
    samples: BTreeMap<NodeId, Vec<Micros>>,
    values: Vec<(NodeId, i64)>,
    aims: Vec<(Micros, Pose)>,
    details: Vec<Micros>,
}

fn content(bytes: &[u8]) -> Content {
    let live = match Datagram::decode(bytes).unwrap() {
        Datagram::Up(live) => live,
        // Nothing is acknowledged in these tests, so each datagram can be read alone.
        Datagram::Values(datagram) => {
            let mut content = Content::default();
            let read = ValueReceiver::default().receive(START, &datagram, |update, value| {
                let Value::Int(value) = value else {
                    panic!("{value:?}")
                };
                content.values.push((update.name.node, value));
                true
            });
            return read.map(|()| content).unwrap();
        }
        Datagram::Check(_) => return Content::default(),
        other => panic!("{other:?}"),
    };
    let mut content = Content {
        sequence: live.sequence,
        ..Content::default()
    };
    for block in live.blocks() {
        let block = block.unwrap();
        let node = block.node;
        match block.kind {
            BlockKind::Input { batch } => {
                let times = content.samples.entry(node).or_default();
                decode_batch(batch, live.sent_at, |frame| times.push(frame.sampled_at)).unwrap();
            }
            BlockKind::Aim { stamp, aim } => content.aims.push((stamp, aim)),
            BlockKind::Detail { stamp, .. } => content.details.push(stamp),
        }
    }
    content
}

fn sample(at: Micros) -> InputFrame {
    let t = (at.0 % 10_000_000) as f32 * 1e-6;
    InputFrame {
        sampled_at: at,
        position: glam::Vec3::new((3.0 * t).sin(), 1.5, (2.0 * t).cos()),
        orientation: glam::Quat::from_rotation_y(5.0 * t),
        ..InputFrame::default()
    }
}

/// Feeds a sample to each tracker at each interval.
fn feed(
    test: &mut UpstreamTest,
    trackers: &mut [Producer<InputFrame>],
    interval: Micros,
    count: u64,
) {
    for _ in 0..count {
        let at = test.now + interval;
        test.run_until(at);
        for tracker in &mut *trackers {
            tracker.push(sample(at)).unwrap();
        }
    }
}

/// Returns the sample times that a receiver has if `count` datagrams are lost, starting at index
/// `lost`.
fn received_without(test: &UpstreamTest, lost: usize, count: usize, node: NodeId) -> Vec<Micros> {
    let lost = lost..lost + count;
    let others = test
        .sent
        .iter()
        .enumerate()
        .filter(|(index, _)| !lost.contains(index));
    let mut times: Vec<_> = others
        .flat_map(|(_, (_, bytes))| content(bytes).samples.remove(&node).unwrap_or_default())
        .collect();
    times.sort();
    times.dedup();
    times
}
