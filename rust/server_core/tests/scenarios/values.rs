//! Live values: who gets them, when, and in how much detail.

use crate::common::{TestSession, config, messages::*};
use synced_protocol::{
    id::{NodeId, PlayerId},
    input::Precision,
    link::ConnectionId,
    live::{NodeRef, Positions},
    message::ClientMessage,
    mutation::Mutation,
    push::{Packed, ValueName, ValueUpdate, ValueWriter},
    time::Micros,
    value::Value,
    view::{Observers, VisibilityChange},
};
use synced_server_core::{
    ServerConfig,
    config::{PACKET_INTERVAL_PER_PLAYER, UNPACED_PLAYERS_MAX},
};

const FRAME: Micros = Micros::from_millis(10);

/// Three players. The first one streams a cup.
struct Scene {
    session: TestSession,
    ids: [ConnectionId; 3],
    cup: NodeId,
    sequence: u32,
}

impl Scene {
    fn new() -> Self {
        Self::with(config())
    }

    fn with(config: ServerConfig) -> Self {
        let mut session = TestSession::with(config);
        let ids = ["Ann", "Bob", "Cid"].map(|name| session.join(name));
        let cup = session.spawn(ids[0], 1);
        Self {
            session,
            ids,
            cup,
            sequence: 0,
        }
    }

    /// Lets time pass, and then sends a value for each node at the default precision.
    fn stream_to(&mut self, nodes: &[NodeId], after: Micros, value: &Value) {
        self.session.advance(after);
        let (mut writer, stamp) = (ValueWriter::default(), self.session.session_time());
        let packed = &Packed::new(value, Some(Precision::Fine), &mut Vec::new()).unwrap();
        self.sequence += 1;
        writer.begin(self.sequence, stamp);
        for &node in nodes {
            let name = ValueName {
                node,
                property: LIVE,
                player: PlayerId::SERVER,
            };
            assert!(writer.add(ValueUpdate {
                name,
                stamp,
                is_thinned: false,
                packed
            }));
        }
        self.session
            .send_datagram(self.ids[0], writer.finish().unwrap());
    }

    fn stream(&mut self, after: Micros, number: i64) {
        self.stream_to(&[self.cup], after, &Value::Int(number));
    }

    /// Removes and returns the values that a player was sent. It never acknowledges any.
    fn take(&mut self, id: ConnectionId) -> Vec<(NodeId, Value)> {
        let values = self.session.client(id).values().into_iter();
        self.session.client_mut(id).datagrams.clear();
        values.map(|entry| (entry.node, entry.value)).collect()
    }

    fn numbers(&mut self, id: ConnectionId) -> Vec<i64> {
        let numbers = self.take(id).into_iter().map(|(_, value)| match value {
            Value::Int(number) => number,
            other => panic!("{other:?}"),
        });
        numbers.collect()
    }

    /// Lets time pass in small steps.
    fn wait(&mut self, frames: u32) {
        (0..frames).for_each(|_| self.session.advance(FRAME));
    }

    /// The interval that the server last asked the cup's owner to send at.
    fn requested_interval_ms(&self) -> Option<u8> {
        self.session
            .client(self.ids[0])
            .acks
            .last()
            .map(|ack| ack.interval_ms)
    }
}

#[test]
fn a_small_room_relays_every_value_at_once_and_a_large_one_in_batches() {
    let mut scene = Scene::new();
    let [ann, bob, _] = scene.ids;
    for number in 1..=3 {
        scene.stream(Micros(1), number);
        assert_eq!(scene.numbers(bob), [number]);
    }
    assert_eq!(scene.take(ann), []);

    for number in 3..=UNPACED_PLAYERS_MAX {
        scene.session.join(&format!("Player {number}"));
    }
    (4..=6).for_each(|number| scene.stream(Micros(1), number));
    assert_eq!(scene.numbers(bob), [4]);
    scene.session.advance(PACKET_INTERVAL_PER_PLAYER);
    assert_eq!(scene.numbers(bob), [6]);
}

#[test]
fn changes_wait_for_their_maximum_age_or_count() {
    let mut config = config();
    (
        config.push.local_delta_max_age,
        config.push.local_delta_max_count,
    ) = (FRAME, 2);
    let mut scene = Scene::with(config);
    let [ann, bob, _] = scene.ids;
    let plate = scene.session.spawn(ann, 2);
    scene.stream(FRAME, 1);
    scene.stream(Micros(1), 2);
    assert_eq!(scene.numbers(bob), [1]);
    scene.session.advance(FRAME - Micros(1));
    assert_eq!(scene.numbers(bob), [2]);
    scene.stream_to(&[scene.cup, plate], Micros(1), &Value::Int(3));
    assert_eq!(scene.numbers(bob), [3, 3]);
}

#[test]
fn a_far_player_gets_coarser_values_at_the_full_rate() {
    let mut scene = Scene::new();
    let [ann, bob, cid] = scene.ids;
    let mut report = Vec::new();
    Positions::begin(scene.session.player(ann), &mut report);
    assert!(Positions::put(
        NodeRef::Id(scene.cup),
        [10.0, 0.0, 0.0],
        &mut report
    ));
    scene.session.send_datagram(ann, report);
    let observe = |x| ClientMessage::Observe(Observers::new([[x, 0.0, 0.0]]));
    scene.session.send(bob, &observe(11.0));
    scene.session.send(cid, &observe(50.0));
    let x = |frame: u8| 10.0 + 0.0123 * f32::from(frame);
    let play = |scene: &mut Scene| {
        for frame in 1..=18 {
            scene.stream_to(&[scene.cup], FRAME, &Value::Vector3([x(frame), 0.0, 0.0]));
        }
    };
    play(&mut scene);
    scene.wait(6);
    let [near, far] = [bob, cid].map(|id| scene.take(id));
    let error = |values: &[(NodeId, Value)]| match values.last() {
        Some((_, Value::Vector3([last, ..]))) => (last - x(18)).abs(),
        other => panic!("{other:?}"),
    };
    assert!(near.len() == 18 && error(&near) < 1e-4, "{near:?}");
    assert!(
        far.len() == 18 && (1e-3..4e-3).contains(&error(&far)),
        "{far:?}"
    );
    assert_eq!(scene.requested_interval_ms(), Some(0));

    scene.session.send(bob, &observe(25.0));
    play(&mut scene);
    assert_eq!(scene.requested_interval_ms(), Some(0));
}

#[test]
fn a_sender_learns_that_all_receivers_can_afford_only_a_lower_rate() {
    let mut config = config();
    config.limits.player_bandwidth = 8_000;
    let mut scene = Scene::with(config);
    let nodes: Vec<_> = (2..80)
        .map(|counter| scene.session.spawn(scene.ids[0], counter))
        .collect();
    (1..=300).for_each(|number| scene.stream_to(&nodes, FRAME, &Value::Int(number)));
    assert_eq!(scene.requested_interval_ms(), Some(60));
}

#[test]
fn a_small_budget_is_kept_and_every_last_value_arrives() {
    const BYTES_PER_SECOND: u32 = 16_000;
    let mut config = config();
    config.limits.player_bandwidth = BYTES_PER_SECOND;
    let mut scene = Scene::with(config);
    let [ann, bob, _] = scene.ids;
    let nodes: Vec<_> = (2..80)
        .map(|counter| scene.session.spawn(ann, counter))
        .collect();
    scene.wait(100);
    (1..=100).for_each(|number| scene.stream_to(&nodes, FRAME, &Value::Int(number)));
    let bytes: usize = scene
        .session
        .client(bob)
        .datagrams
        .iter()
        .map(|datagram| datagram.len())
        .sum();
    let budget = BYTES_PER_SECOND as usize;
    assert!((budget / 3..budget).contains(&bytes), "{bytes}");

    let during = scene.take(bob);
    scene.wait(20);
    let after = scene.take(bob);
    for node in nodes {
        assert!(during.iter().filter(|(other, _)| *other == node).count() >= 5);
        assert!(
            during
                .iter()
                .chain(&after)
                .any(|received| *received == (node, Value::Int(100)))
        );
    }
}

#[test]
fn a_hidden_value_is_neither_sent_nor_repeated_until_its_node_is_shown() {
    let mut scene = Scene::new();
    let ([ann, bob, _], node) = (scene.ids, scene.cup);
    let show = |is_public| Mutation::SetVisibility {
        node,
        change: VisibilityChange::Public(is_public),
    };
    scene.stream(FRAME, 1);
    assert_eq!(scene.numbers(bob), [1]);
    scene.session.propose(ann, show(false));
    scene.stream(FRAME, 2);
    scene.wait(120);
    assert_eq!(scene.take(bob), []);
    scene.session.propose(ann, show(true));
    scene.session.advance(Micros(1));
    assert_eq!(scene.numbers(bob), [2]);
}

#[test]
fn a_value_is_repeated_only_while_it_is_current() {
    let repeats_after = |change: fn(&mut Scene)| {
        let mut scene = Scene::new();
        scene.stream(FRAME, 1);
        scene.session.advance(FRAME);
        change(&mut scene);
        scene.take(scene.ids[2]);
        scene.wait(120);
        !scene.take(scene.ids[2]).is_empty()
    };
    assert!(repeats_after(|_| {}));
    let changes: [fn(&mut Scene); 4] = [
        |scene| {
            _ = scene
                .session
                .propose(scene.ids[0], set(scene.cup, LIVE, Value::Int(2)))
        },
        |scene| _ = scene.session.propose(scene.ids[0], despawn(scene.cup)),
        |scene| {
            _ = scene.session.propose(
                scene.ids[0],
                give(scene.cup, scene.session.player(scene.ids[1])),
            )
        },
        // The sender has stopped refreshing the value.
        |scene| scene.wait(410),
    ];
    assert_eq!(changes.map(repeats_after), [false; 4]);
}

#[test]
fn late_joiners_get_the_same_quantized_pose_as_the_others() {
    let mut scene = Scene::new();
    let pose = Value::Transform3D([
        1.0, 0.0, 0.0, 0.0, 0.0, 1.0, 0.0, -1.0, 0.0, 0.123_456, 1.0, 2.0,
    ]);
    scene.stream_to(&[scene.cup], FRAME, &pose);
    let seen = scene.session.client(scene.ids[1]).values();
    assert_ne!(seen[0].value, pose);
    let late = scene.session.join("Dan");
    assert_eq!(scene.session.client(late).live, seen);
}
