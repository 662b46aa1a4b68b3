//! Live data costs its sender in proportion to its receivers.

use std::collections::BTreeMap;

use allocation_counter::measure;
use synced_protocol::{
    id::NodeId,
    link::ConnectionId,
    live::Datagram,
    message::ClientMessage,
    mutation::{Mutation, Spawn},
    push::Ack,
    time::Micros,
    value::Value,
    view::Observers,
    voice::VoiceSettings,
};
use synced_server_core::{Statement, config::NETWORK_DATA_WORK};
use synced_testbed::builders::{all_values, live_properties, loud_speech, short_message};

use crate::common::{TestSession, messages::*};

const ROUTER: [u8; 4] = [192, 0, 2, 1];
const FRAME: Micros = Micros::from_millis(10);

/// The players behind one router, each with a node that has 64 live properties.
struct Crowd {
    session: TestSession,
    members: Vec<(ConnectionId, NodeId)>,
}

impl Crowd {
    fn new(size: usize) -> Self {
        let mut crowd = Self {
            session: TestSession::new(),
            members: Vec::new(),
        };
        for _ in 0..size {
            let id = crowd.session.join_from(ROUTER, "Member");
            crowd.session.advance(FRAME);
            crowd
                .session
                .send(id, &ClientMessage::Voice(VoiceSettings::default()));
            let node = crowd.spawn(id, 1);
            crowd.members.push((id, node));
        }
        crowd
    }

    fn spawn(&mut self, id: ConnectionId, counter: u32) -> NodeId {
        let spawn = Spawn {
            properties: live_properties(),
            ..instance(self.session.player(id), counter)
        };
        let node = spawn.node;
        self.session.propose(id, Mutation::Spawn(spawn));
        self.session.advance(FRAME);
        node
    }

    fn statement(&self) -> Statement {
        self.session
            .server
            .statement(self.session.now, ROUTER.into())
    }

    /// Lets all members acknowledge and forget their datagrams. Returns the timestamps of the
    /// values that the last member has received.
    fn receive(&mut self) -> Vec<(NodeId, Micros)> {
        let values = self.session.client(self.members.last().unwrap().0).values();
        for &(id, _) in &self.members[..self.members.len() - 1] {
            let datagrams = std::mem::take(&mut self.session.client_mut(id).datagrams);
            let newest = datagrams
                .iter()
                .rev()
                .find_map(|bytes| match Datagram::decode(bytes) {
                    Ok(Datagram::Values(values)) => Some(values.sequence),
                    _ => None,
                });
            if let Some(newest) = newest {
                self.session.send_datagram(
                    id,
                    Ack {
                        newest,
                        bits: u64::MAX,
                        interval_ms: 0,
                    }
                    .encode()
                    .to_vec(),
                );
            }
        }
        // The last member acknowledges nothing, so that its values need no baselines.
        self.session
            .client_mut(self.members.last().unwrap().0)
            .datagrams
            .clear();
        values
            .iter()
            .map(|entry| (entry.node, entry.stamp))
            .collect()
    }
}

#[test]
fn each_kind_of_live_data_costs_more_with_each_receiver() {
    let [few, more, most] = [2, 5, 8].map(|size| {
        let mut crowd = Crowd::new(size);
        let ((id, node), now) = (crowd.members[0], crowd.session.session_time());
        [
            all_values(1, now, &[node]),
            samples(1, now, &[node]),
            loud_speech(1, None),
            short_message(crowd.session.player(id), &[]),
        ]
        .map(|datagram| {
            let before = crowd.statement().relay.charged;
            crowd.session.send_datagram(id, datagram);
            crowd.statement().relay.charged - before
        })
    });
    for kind in 0..few.len() {
        let steps = [more[kind] - few[kind], most[kind] - more[kind]];
        assert!(
            steps[0] >= 3 && steps[0].abs_diff(steps[1]) <= 1,
            "kind {kind}: {steps:?}"
        );
    }
}

#[test]
fn values_beyond_the_share_take_turns_and_the_last_of_each_arrives() {
    let mut crowd = Crowd::new(64);
    let (id, hand) = crowd.members[0];
    let nodes: Vec<_> = (2..6).map(|counter| crowd.spawn(id, counter)).collect();
    let (mut received, mut now) = (Vec::new(), Micros::ZERO);
    for frame in 0..100 {
        now = crowd.session.session_time();
        for (sequence, pair) in (2 * frame..).zip(nodes.chunks(2)) {
            crowd
                .session
                .send_datagram(id, all_values(sequence, now, pair));
        }
        crowd
            .session
            .send_datagram(id, samples(frame, now, &[hand]));
        crowd.session.advance(FRAME);
        received.extend(crowd.receive());
    }
    // Relaying all values would cost four times the share.
    assert!(crowd.statement().relay.charged < u64::from(NETWORK_DATA_WORK.per_second) * 3 / 2);
    assert_eq!(crowd.session.stats().counters.datagrams_throttled, 0);
    assert!(crowd.session.client(id).acks.last().unwrap().interval_ms > 30);
    for node in &nodes {
        let rate = received.iter().filter(|(of, _)| of == node).count() / 64;
        assert!((8..30).contains(&rate), "{rate} per second");
    }
    crowd.session.advance(Micros::from_millis(200));
    let newest = BTreeMap::from_iter(received.into_iter().chain(crowd.receive()));
    assert_eq!(Vec::from_iter(newest.into_values()), [now; 4]);
}

#[test]
fn the_ledger_counts_the_baselines_of_all_links_and_bounds_them() {
    let mut crowd = Crowd::new(64);
    let (id, _) = crowd.members[0];
    let nodes: Vec<_> = (2..130).map(|counter| crowd.spawn(id, counter)).collect();
    let streaming = measure(|| {
        for (sequence, pair) in (0..250).zip(nodes.chunks(2).cycle()) {
            let now = crowd.session.session_time();
            crowd
                .session
                .send_datagram(id, all_values(sequence, now, pair));
            crowd.session.advance(FRAME);
            crowd.receive();
        }
    });
    let Statement { queues, memory, .. } = crowd.statement();
    assert!(
        (queues.allowed / 2..queues.allowed).contains(&queues.charged),
        "{queues:?}"
    );
    assert!(
        streaming.bytes_max < queues.charged + memory.charged,
        "{streaming:?}, {queues:?}"
    );
    crowd.session.advance(Micros::from_secs(7));
    crowd.spawn(id, 130);
    assert!(crowd.statement().queues.charged < queues.allowed / 4);
}

/// Each player has three trackers and three moving values at 100 Hz, and six of them speak.
#[test]
fn thirty_players_behind_one_router_get_their_full_rates() {
    const FRAMES: u32 = 200;
    let mut crowd = Crowd::new(30);
    let mut players = Vec::new();
    for (place, (id, head)) in (0_u8..).zip(crowd.members.clone()) {
        let (nodes, x) = (
            [head, crowd.spawn(id, 2), crowd.spawn(id, 3)],
            1.5 * f32::from(place),
        );
        crowd
            .session
            .send(id, &ClientMessage::Observe(Observers::new([[x, 0.0, 0.0]])));
        for node in nodes {
            crowd
                .session
                .send_datagram(id, position_report(crowd.session.player(id), node, x));
        }
        players.push((id, nodes));
    }
    let mut received = Vec::new();
    for frame in 0..FRAMES {
        for (place, &(id, nodes)) in players.iter().enumerate() {
            let now = crowd.session.session_time();
            let value = |node| (node, LIVE, Value::Vector3([frame as f32; 3]));
            crowd.session.send_datagram(id, samples(frame, now, &nodes));
            crowd
                .session
                .send_datagram(id, live(frame, now, &nodes.map(value)));
            if place < 6 && frame % 2 == 0 {
                crowd
                    .session
                    .send_datagram(id, loud_speech(frame as u16 / 2, None));
            }
            crowd.session.advance(Micros(FRAME.0 / 30 + 1));
        }
        received.extend(crowd.receive());
    }
    crowd.session.advance(FRAME);
    received.extend(crowd.receive());
    assert_eq!(crowd.session.stats().counters.datagrams_throttled, 0);
    assert_eq!(received.len(), 29 * 3 * FRAMES as usize);
}
