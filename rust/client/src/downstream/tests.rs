//! Tests the events that a player's datagrams produce while the world changes.

use synced_protocol::{
    attachment::{Attachment, HolderKind, Mount},
    id::{ClientSeq, LogIndex},
    input::{InputFrame, Precision},
    live::{Datagram, LiveWriter, relay_header},
    message::{Change, JoinKeyHash, LogEntry, NetworkHash, PlayerEntry},
    mutation::{Access, Lane, Mutation, Policy, Spawn, Transfer},
    value::Value,
};
use synced_testbed::builders::{property, scene_instance, under, values_datagram};

use super::{remote_player::TIE_LIFETIME, *};
use crate::playout::PlayoutDelays;

const ANN: PlayerId = PlayerId(1);
const BOB: PlayerId = PlayerId(2);
const CUP: NodeId = NodeId::spawned(ANN, 1);
const RIG: NodeId = NodeId::spawned(ANN, 2);
const HAND: NodeId = NodeId::spawned(ANN, 3);
const COLOUR: PropertyId = PropertyId(0);
const POSE: PropertyId = PropertyId(1);
const NOW: Micros = Micros::from_secs(100);

/// A world in which Ann owns a cup, and a third player who receives the live lane.
struct DownstreamTest {
    downstream: Downstream,
    world: World,
    counters: Counters,
    seqs: BTreeMap<PlayerId, u64>,
    /// The send and receive time of datagrams.
    now: Micros,
}

impl DownstreamTest {
    fn new() -> Self {
        let mut test = Self {
            downstream: Downstream::default(),
            world: World::new(),
            counters: Counters::default(),
            seqs: BTreeMap::new(),
            now: NOW + Micros::from_secs(1),
        };
        for player in [ANN, BOB] {
            let name = String::new();
            let hosts = false;
            let player = PlayerEntry {
                player,
                name,
                hosts,
                roles: Vec::new(),
                host_rights: false,
                identity: None,
                team: Default::default(),
                returns: 0,
                is_muted: false,
                presence: Default::default(),
                whereabouts: None,
            };
            test.commit(
                NOW,
                Change::PlayerJoined {
                    player,
                    key_hash: JoinKeyHash::default(),
                    network: NetworkHash::UNKNOWN,
                    admission: None,
                },
            );
        }
        test.propose(NOW, ANN, Mutation::Spawn(cup()));
        test
    }

    fn commit(&mut self, at: Micros, change: Change) {
        let hlc = HlcTimestamp::from_physical(at);
        let mut effects = Vec::new();
        let index = LogIndex(self.world.log_index().0 + 1);
        let entry = LogEntry::new(hlc, change);
        let applied = self.world.apply(index, &entry, &mut effects);
        assert_eq!(applied, Ok(synced_world::ApplyOutcome::Applied));
        self.downstream.committed(hlc, &effects, &self.world);
    }

    fn propose(&mut self, at: Micros, player: PlayerId, mutation: Mutation) {
        let seq = self.seqs.entry(player).or_default();
        *seq += 1;
        let change = Change::Transaction {
            player,
            seq: ClientSeq(*seq),
            transaction: mutation.into(),
        };
        self.commit(at, change);
    }

    fn attach(&mut self, node: NodeId, mount: Mount) {
        let attach = Mutation::Attach {
            node,
            attachment: Box::new(Attachment::new(mount)),
            beside: PlayerId::SERVER,
        };
        self.propose(NOW, ANN, attach);
    }

    /// The events of one datagram.
    fn receive(
        &mut self,
        player: PlayerId,
        sequence: u32,
        write: impl FnOnce(&mut LiveWriter),
    ) -> Vec<SessionEvent> {
        let mut writer = LiveWriter::default();
        writer.begin(sequence, self.now);
        write(&mut writer);
        let header = relay_header(player, HlcTimestamp::ZERO);
        let bytes = [&header, &writer.bytes()[1..]].concat();
        let Ok(Datagram::Down { player, live, .. }) = Datagram::decode(&bytes) else {
            panic!("not a datagram");
        };
        let mut events = Vec::new();
        let received = ReceivedDatagram {
            player,
            live,
            relayed_at: self.now,
            at: self.now,
        };
        let emit = |event| events.push(event);
        self.downstream
            .receive(received, &self.world, &mut self.counters, emit)
            .unwrap();
        events
    }

    /// The events of one datagram of values.
    fn values(
        &mut self,
        player: PlayerId,
        stamp: Micros,
        values: &[(NodeId, PropertyId, Value)],
    ) -> Vec<SessionEvent> {
        let bytes = values_datagram(player, 0, stamp, values);
        let Ok(Datagram::Values(datagram)) = Datagram::decode(&bytes) else {
            panic!("not a datagram")
        };
        let received = ReceivedValues {
            datagram: &datagram,
            own: PlayerId(3),
            now: self.now,
            at: self.now,
        };
        let (mut events, mut meter) = (Vec::new(), SessionMeter::default());
        meter.counters = self.counters;
        let emit = |event| {
            events.push(event);
            true
        };
        self.downstream
            .receive_values(received, &self.world, &mut meter, emit)
            .unwrap();
        self.counters = meter.counters;
        events
    }

    /// The stamp emitted for a pose, in microseconds after [`NOW`].
    fn pose(&mut self, player: PlayerId, stamp_us: u64) -> Option<u64> {
        let stamp = NOW + Micros(stamp_us);
        let events = self.values(player, stamp, &[(CUP, POSE, Value::Nil)]);
        match events.as_slice() {
            [] => None,
            [SessionEvent::LiveValue { stamp, .. }] => Some(stamp.since(NOW).0),
            other => panic!("{other:?}"),
        }
    }

    /// The times of the emitted samples, in microseconds after [`NOW`].
    fn samples(&mut self, player: PlayerId, sequence: u32, times_us: &[u64]) -> Vec<u64> {
        let frames: Vec<_> = times_us
            .iter()
            .map(|us| InputFrame {
                sampled_at: NOW + Micros(*us),
                ..InputFrame::default()
            })
            .collect();
        let events = self.receive(player, sequence, |writer| {
            let _ = writer.input(CUP, &frames, Precision::Fine);
        });
        let times = events.into_iter().map(|event| match event {
            SessionEvent::Input { frame, .. } => frame.sampled_at.since(NOW).0,
            other => panic!("{other:?}"),
        });
        times.collect()
    }
}

fn cup() -> Spawn {
    Spawn {
        policy: Policy {
            call: Access::Owner,
            transfer: Transfer::ByOwner,
            ..Policy::default()
        },
        properties: vec![
            property(":colour", Lane::Confirmed, Value::Nil),
            property(":position", Lane::Live, Value::Nil),
        ],
        ..scene_instance(CUP, ANN)
    }
}

#[test]
fn the_newest_value_wins_and_late_or_repeated_ones_are_dropped() {
    let mut test = DownstreamTest::new();
    let events = [5, 7, 7, 6, 8].map(|stamp| test.pose(ANN, stamp));
    assert_eq!(events, [Some(5), Some(7), None, None, Some(8)]);
}

#[test]
fn a_confirmed_write_supersedes_only_earlier_live_values() {
    let mut test = DownstreamTest::new();
    let set = |property| Mutation::SetProperties {
        node: CUP,
        properties: vec![(property, Value::Nil)],
    };
    test.propose(NOW + Micros(10), ANN, set(POSE));
    assert_eq!(
        [10, 11].map(|stamp| test.pose(ANN, stamp)),
        [None, Some(11)]
    );
    test.propose(NOW + Micros(20), ANN, set(COLOUR));
    assert_eq!(test.pose(ANN, 15), Some(15), "another property was written");
}

#[test]
fn only_the_owners_data_counts_even_if_the_new_owners_clock_is_behind() {
    let mut test = DownstreamTest::new();
    assert_eq!(test.pose(BOB, 1), None);
    assert_eq!(test.counters.live_foreign, 1);
    assert_eq!(test.pose(ANN, 900), Some(900));
    assert_eq!(test.samples(ANN, 1, &[800, 900]), [800, 900]);
    let give = Mutation::TransferOwnership { node: CUP, to: BOB };
    test.propose(NOW + Micros(500), ANN, give.clone());
    assert_eq!(test.pose(ANN, 950), None);
    assert_eq!(test.pose(BOB, 400), None, "from before the change");
    assert_eq!(test.pose(BOB, 600), Some(600));
    assert!(test.samples(BOB, 1, &[550]).is_empty(), "not accepted");
    test.propose(NOW + Micros(560), BOB, give);
    assert_eq!(test.samples(BOB, 2, &[600, 700]), [600, 700]);
}

#[test]
fn data_for_missing_nodes_and_for_confirmed_properties_is_dropped() {
    let mut test = DownstreamTest::new();
    let stranger = PlayerId(9);
    assert_eq!(test.pose(stranger, 1), None);
    let keys = [(CUP, COLOUR), (CUP, PropertyId(7)), (NodeId(77), POSE)];
    let events = test.values(
        ANN,
        NOW,
        &keys.map(|(node, property)| (node, property, Value::Nil)),
    );
    assert!(events.is_empty());
    assert_eq!(test.counters.live_foreign, 4);
    assert_eq!(
        test.downstream.ack_at(),
        None,
        "the server must send them again"
    );
    test.pose(ANN, 1);
    assert!(test.downstream.ack_at().is_some());
}

#[test]
fn samples_are_emitted_once_even_if_repeated_or_late() {
    let mut test = DownstreamTest::new();
    assert_eq!(test.samples(ANN, 0, &[0, 1_000]), [0, 1_000]);
    assert_eq!(test.samples(ANN, 1, &[0, 1_000, 2_000]), [2_000]);
    assert_eq!(test.samples(ANN, 3, &[1_000, 4_000]), [4_000]);
    assert_eq!(test.samples(ANN, 2, &[2_000, 3_000]), [3_000]);
    assert_eq!(test.counters.samples_received, 5);
    assert_eq!(test.counters.samples_late, 1);
}

#[test]
fn a_gap_is_healed_if_no_sample_fits_in_it() {
    let mut test = DownstreamTest::new();
    test.samples(ANN, 0, &[0, 1_000]);
    test.samples(ANN, 2, &[2_000, 3_000, 4_000]);
    assert_eq!((test.counters.live_lost, test.counters.live_healed), (1, 1));
    test.samples(ANN, 4, &[6_000, 7_000]);
    assert_eq!((test.counters.live_lost, test.counters.live_healed), (2, 1));
    test.samples(ANN, 6, &[8_000]);
    assert_eq!((test.counters.live_lost, test.counters.live_healed), (3, 2));
    test.samples(ANN, 8, &[7_000, 8_000, 9_000]);
    assert_eq!((test.counters.live_lost, test.counters.live_healed), (4, 3));
}

/// The playout delays emitted for a value that is streamed without latency.
fn delays(interval: Micros, value: &Value) -> Vec<Micros> {
    let mut test = DownstreamTest::new();
    let mut events = Vec::new();
    for _ in 0..40 {
        test.now = test.now + interval;
        events.extend(test.values(ANN, test.now, &[(CUP, POSE, value.clone())]));
    }
    let delays = events.into_iter().filter_map(|event| match event {
        SessionEvent::PlayoutDelay { player: ANN, delay } => Some(delay.values),
        _ => None,
    });
    delays.collect()
}

/// The delays of Ann's hand and of her values in [`DownstreamTest::play`].
const APART: [Micros; 2] = [Micros::from_millis(11), Micros::from_millis(41)];
const TOGETHER: [Micros; 2] = [APART[1]; 2];

impl DownstreamTest {
    /// Adds a rig with a hand below `parent`.
    fn with_hand(parent: NodeId) -> Self {
        let mut test = Self::new();
        for (node, parent) in [(RIG, parent), (HAND, RIG)] {
            let spawn = Spawn {
                node,
                parent: under(parent),
                name: node.to_string(),
                ..cup()
            };
            test.propose(NOW, ANN, Mutation::Spawn(spawn));
        }
        test
    }

    /// Moves the hand every 10 ms and the `nodes` every 40 ms, for somewhat longer than a tie
    /// lasts. Returns the last delays of trackers and values that were emitted.
    fn play(&mut self, nodes: &[NodeId]) -> Option<[Micros; 2]> {
        let pose = |node: &NodeId| (*node, POSE, Value::Vector3([0.0; 3]));
        let poses: Vec<_> = nodes.iter().map(pose).collect();
        let (end, mut events) = (
            self.now + TIE_LIFETIME + Micros::from_millis(200),
            Vec::new(),
        );
        while self.now < end {
            self.now = self.now + Micros::from_millis(10);
            let step = (self.now.0 / 10_000) as u32;
            let frame = InputFrame {
                sampled_at: self.now,
                ..InputFrame::default()
            };
            events.extend(self.receive(ANN, step, |writer| {
                let _ = writer.input(HAND, &[frame], Precision::Fine);
            }));
            if step.is_multiple_of(4) {
                events.extend(self.values(ANN, self.now, &poses));
            }
        }
        events.into_iter().rev().find_map(|event| match event {
            SessionEvent::PlayoutDelay {
                delay: PlayoutDelays { trackers, values },
                ..
            } => Some([trackers, values]),
            _ => None,
        })
    }
}

#[test]
fn trackers_wait_for_values_only_while_a_node_above_them_moves() {
    let mut test = DownstreamTest::with_hand(NodeId::ROOT);
    assert_eq!(test.play(&[CUP]), Some(APART));
    assert_eq!(test.play(&[RIG, CUP]), Some(TOGETHER));
    assert_eq!(test.play(&[CUP]), Some(APART));
    assert_eq!(DownstreamTest::with_hand(CUP).play(&[CUP]), Some(TOGETHER));
}

#[test]
fn trackers_wait_for_the_vehicle_that_their_rig_is_attached_to() {
    let mut test = DownstreamTest::with_hand(NodeId::ROOT);
    test.attach(RIG, Mount::new(under(CUP), HolderKind::Node, ANN));
    assert_eq!(test.play(&[CUP]), Some(TOGETHER));
}

#[test]
fn trackers_wait_for_a_held_node_only_if_it_keeps_its_own_stream() {
    for (is_streamed, delays) in [(true, TOGETHER), (false, APART)] {
        let mut test = DownstreamTest::with_hand(NodeId::ROOT);
        let hand = Mount::new(under(HAND), HolderKind::Hand, ANN);
        test.attach(
            CUP,
            Mount {
                is_streamed,
                ..hand
            },
        );
        assert_eq!(test.play(&[CUP]), Some(delays));
    }
}

#[test]
fn the_playout_delay_depends_only_on_spatial_values() {
    let frame = Micros(16_667);
    let index = Value::Vector3([0.0; 3]);
    let events = delays(frame, &index);
    assert_eq!(events.len(), 1, "{events:?}");
    assert!(
        (frame..=frame + Micros(1_000)).contains(&events[0]),
        "{events:?}"
    );
    assert!(delays(frame, &Value::Float(0.5)).is_empty());
    assert_eq!(delays(INTERPOLATION_SPAN_MAX, &index).len(), 1);
    let now_and_then = INTERPOLATION_SPAN_MAX + Micros(1);
    assert!(delays(now_and_then, &index).is_empty());
}

#[test]
fn datagrams_missed_while_disconnected_do_not_count_as_lost() {
    let mut test = DownstreamTest::new();
    test.samples(ANN, 0, &[0]);
    test.downstream.connected(Interruption::Long);
    test.samples(ANN, 90, &[1_000]);
    test.downstream.connected(Interruption::Short);
    test.samples(ANN, 290, &[2_000]);
    assert_eq!(test.counters.live_lost, 0);
}

#[test]
fn a_playout_delay_is_kept_after_a_short_interruption_but_not_a_long_one() {
    let mut test = DownstreamTest::new();
    for sequence in 0..40 {
        test.now = NOW + Micros::from_millis(20 * u64::from(sequence));
        let frame = InputFrame {
            sampled_at: test.now,
            ..InputFrame::default()
        };
        test.receive(ANN, sequence, |writer| {
            let _ = writer.input(CUP, &[frame], Precision::Fine);
        });
    }
    let delay = test.downstream.delay_max();
    assert!(delay > Micros::ZERO);
    test.downstream.connected(Interruption::Short);
    assert_eq!(test.downstream.delay_max(), delay);
    test.downstream.connected(Interruption::Long);
    assert_eq!(test.downstream.delay_max(), Micros::ZERO);
}

#[test]
fn state_of_removed_nodes_and_players_is_dropped() {
    let mut test = DownstreamTest::new();
    test.pose(ANN, 5);
    test.samples(ANN, 1, &[5]);
    let mut other = DownstreamTest::new();
    other.downstream = std::mem::take(&mut test.downstream);
    other.downstream.replaced(&World::new());
    assert!(other.downstream.values.is_empty() && other.downstream.trackers.is_empty());

    other.pose(ANN, 5);
    other.samples(ANN, 1, &[5]);
    other.propose(NOW, ANN, Mutation::Despawn { node: CUP });
    other.commit(NOW, Change::PlayerLeft { player: ANN });
    let Downstream {
        values,
        trackers,
        remotes,
        ..
    } = &other.downstream;
    assert!(values.is_empty() && trackers.is_empty() && remotes.is_empty());
}

#[test]
fn a_live_value_that_no_server_should_relay_is_dropped() {
    let mut test = DownstreamTest::new();
    let mut events = |sequence, value| {
        let stamp = NOW + Micros(u64::from(sequence) + 1);
        let events = test.values(ANN, stamp, &[(CUP, POSE, value)]);
        let is_value = |event: &&SessionEvent| matches!(event, SessionEvent::LiveValue { .. });
        events.iter().filter(is_value).count()
    };
    assert_eq!(events(0_u32, Value::Vector3([f32::NAN; 3])), 0);
    assert_eq!(events(1, Value::Transform3D([f32::INFINITY; 12])), 0);
    assert_eq!(events(2, Value::Vector3([1.0; 3])), 1);
}
