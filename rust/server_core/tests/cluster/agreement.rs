//! Replicas that catch up by a sketch, compare their digests, and repair each other.

use std::{cell::RefCell, io, sync::Arc};

use bytes::Bytes;
use synced_protocol::{
    id::{GroupId, NodeId, PlayerId, ServerId},
    mutation::Mutation,
    replica::{self, AgreementMessage, ExchangeStep, WantedState},
    sketch::{Correction, FIRST_CELLS, Item, SketchCells, Slot},
    store::LogSnapshot,
    time::Micros,
    value::Value,
    versions::Format,
};
use synced_server_core::{ServerCounters, read_snapshot, write_snapshot};
use synced_testbed::{ConnectionLane, SimulatedDisk};
use synced_world::{PatchReader, World};

use crate::{
    messages::{CONFIRMED, despawn, instance, set, steps},
    net::{Net, server},
};

const SECOND: Micros = Micros::from_secs(1);
const CUPS: u32 = 1_000;
/// The kind of an [`AgreementMessage`], and the size of the header that precedes it.
const KIND: u8 = 12;
const HEADER_BYTES: usize = 15;
const FORMAT_OFFSET: usize = 10;
const FORGED: Value = Value::Int(-666);
/// The only player of most tests.
const ANN: usize = 0;

thread_local! { static LOG: RefCell<Vec<u8>> = RefCell::default(); }

/// Collects the log of the test on each thread.
struct LogWriter;

impl io::Write for LogWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        LOG.with_borrow_mut(|log| log.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Starts a cluster with short logs, whose snapshots contain [`CUPS`] nodes.
fn with_cups(servers: u16) -> Net {
    _ = tracing_subscriber::fmt()
        .with_max_level(tracing::Level::WARN)
        .with_writer(|| LogWriter)
        .try_init();
    LOG.take();
    let mut net = Net::stopped(servers, |_| Default::default());
    net.cluster.consensus.log_bytes_kept_max = 4_000;
    net.digests = None;
    net.start_all();
    net.wait_for_leader();
    net.join("Ann");
    let ann = net.client(ANN).id();
    net.for_all_cups(|counter| Mutation::Spawn(instance(ann, counter)));
    paint(&mut net, 100);
    net
}

impl Net {
    fn for_all_cups(&mut self, step: impl Fn(u32) -> Mutation) {
        for first in (1..=CUPS).step_by(50) {
            self.propose(ANN, steps((first..first + 50).map(&step)));
            self.run(Micros::from_millis(2));
        }
    }
}

/// Writes one node many times, so that the logs are compacted.
fn paint(net: &mut Net, writes: i64) {
    let cup = net.own(ANN, 1);
    for number in 0..writes {
        net.propose(ANN, set(cup, CONFIRMED, Value::Int(number)));
        net.run(Micros(1_250));
    }
    net.run(Micros::from_millis(50));
}

fn counters(net: &Net, id: ServerId) -> ServerCounters {
    net.core(id).stats().counters
}

fn stored_snapshot(net: &Net, id: ServerId) -> Arc<LogSnapshot> {
    Arc::clone(
        net.machine(id)
            .disk
            .group(GroupId::DEFAULT_ROOM)
            .unwrap()
            .snapshot(),
    )
}

fn sent(net: &Net, id: ServerId) -> impl Iterator<Item = &Bytes> {
    net.server(id)
        .sent
        .iter()
        .map(|(_, bytes)| bytes)
        .filter(|bytes| bytes[1] == KIND)
}

fn steps_sent(net: &Net, id: ServerId) -> impl Iterator<Item = ExchangeStep> {
    sent(net, id).filter_map(
        |bytes| match replica::decode(&bytes[HEADER_BYTES..]).unwrap() {
            AgreementMessage::Exchange(_, step) => Some(step),
            AgreementMessage::Digest { .. } => None,
        },
    )
}

fn forge(net: &mut Net, from: ServerId, to: ServerId, message: &AgreementMessage) {
    let mut bytes = vec![0; HEADER_BYTES];
    bytes[..2].copy_from_slice(&[1, KIND]);
    bytes[FORMAT_OFFSET] = Format::NEWEST.number();
    bytes.extend(replica::encode(Format::NEWEST, message).unwrap());
    net.handle_peer(to, ConnectionLane::Frame.peer_event(from, bytes.into()));
}

/// Stops a server, and changes the world in its snapshot without making the snapshot invalid.
fn tamper(net: &mut Net, id: ServerId, change: impl FnOnce(World) -> World) {
    net.kill(id);
    let mut groups = net.machine_mut(id).disk.open();
    let room = groups
        .iter_mut()
        .find(|stored| stored.group == GroupId::DEFAULT_ROOM)
        .unwrap();
    let snapshot = Arc::make_mut(&mut room.snapshot);
    snapshot.parts = write_snapshot(change(read_snapshot(&snapshot.parts).unwrap())).unwrap();
    net.machine_mut(id).disk = SimulatedDisk::new(groups);
}

fn last_cup() -> NodeId {
    NodeId::spawned(PlayerId(1), CUPS)
}

fn forge_last_cup(world: World) -> World {
    let mut patch = PatchReader::new(&world);
    patch
        .add(Correction::Value {
            node: last_cup(),
            property: CONFIRMED,
            version: world.log_index(),
            value: FORGED,
        })
        .unwrap();
    patch.finish(world.log_index(), world.host()).unwrap()
}

fn is_forged(world: &World) -> bool {
    *world
        .node(last_cup())
        .unwrap()
        .property(CONFIRMED)
        .unwrap()
        .value()
        == FORGED
}

#[track_caller]
fn assert_cup_is_logged(world: &World) {
    let item = Item {
        id: last_cup().0,
        slot: Slot::of(CONFIRMED),
    };
    let log = String::from_utf8(LOG.take()).unwrap();
    assert!(
        log.contains(&format!(" in {} ", world.describe(item))),
        "{log}"
    );
}

#[track_caller]
fn assert_repaired(net: &mut Net, id: ServerId) {
    net.run(Micros::from_millis(200));
    assert!(net.core(id).serves(net.local(id)));
    assert!(!is_forged(
        &read_snapshot(&stored_snapshot(net, id).parts).unwrap()
    ));
    assert!(counters(net, id).replica_mismatches > 0);
    for other in net.alive() {
        assert!(!is_forged(net.core(other).world()));

        assert_eq!(
            counters(net, other).replica_repairs,
            u64::from(other == id),
            "{other}"
        );
    }
    net.assert_same_world();
}

#[test]
fn a_restarted_follower_behind_the_log_pays_only_for_what_differs() {
    let (mut net, late) = (with_cups(3), server(3));
    net.kill(late);
    let bob = net.join("Bob");
    net.spawn(bob, 1);
    let gone = net.own(ANN, 2);
    net.propose(ANN, despawn(gone));
    paint(&mut net, 200);
    net.start(late);
    net.run(Micros::from_millis(300));
    net.assert_same_world();
    assert_eq!(
        (
            counters(&net, late).snapshots_reconciled,
            net.stats(late).snapshots_received
        ),
        (1, 0)
    );
    let leader = net.leader().unwrap();
    let paid: usize = sent(&net, late)
        .chain(sent(&net, leader))
        .map(Bytes::len)
        .sum();
    let (stored, original) = (stored_snapshot(&net, late), stored_snapshot(&net, leader));
    let whole: usize = original.parts.iter().map(Bytes::len).sum();
    println!("{paid} bytes instead of {whole}");
    assert!(paid < 2_500 && paid * 15 < whole, "{paid} of {whole}");
    let digest = |snapshot: &LogSnapshot| {
        (
            snapshot.index,
            read_snapshot(&snapshot.parts).unwrap().replica_digest(),
        )
    };
    assert_eq!(digest(&stored), digest(&original));
}

#[test]
fn a_follower_downloads_the_snapshot_if_that_is_cheaper_or_the_leader_is_silent() {
    for is_silent in [false, true] {
        let (mut net, late) = (with_cups(3), server(3));
        net.kill(late);
        if is_silent {
            let leader = net.leader().unwrap();
            net.act(leader, |server, _| server.lost_kind = Some(KIND));
        } else {
            net.for_all_cups(|counter| {
                set(
                    NodeId::spawned(PlayerId(1), counter),
                    CONFIRMED,
                    Value::Int(1),
                )
            });
        }
        paint(&mut net, 200);
        net.start(late);
        net.run_until(
            Micros::from_millis(if is_silent { 2_500 } else { 300 }),
            |net| net.stats(late).snapshots_received == 1,
        );
        // The player's paced proposals are still being committed.
        net.run(Micros::from_millis(100));
        assert!(steps_sent(&net, late).next().is_some());
        assert_eq!(counters(&net, late).snapshots_reconciled, 0);
        net.assert_same_world();
    }
}

#[test]
fn the_last_state_of_a_quiet_room_is_compared_and_then_costs_nothing() {
    let mut net = with_cups(3);
    net.run(Micros::from_millis(1_500));
    let world = net.core(server(1)).world();
    let (index, digest) = (world.log_index(), world.replica_digest());
    let last = replica::encode(
        Format::NEWEST,
        &AgreementMessage::Digest {
            index,
            digest,
            asks: true,
        },
    )
    .unwrap();
    for id in net.alive() {
        assert!(sent(&net, id).any(|bytes| bytes.ends_with(&last)));
    }
    let count = |net: &Net| {
        net.alive()
            .into_iter()
            .map(|id| sent(net, id).count())
            .sum::<usize>()
    };
    let before = count(&net);
    net.run(Micros::from_secs(3));
    assert_eq!(count(&net), before);
}

#[test]
fn a_diverged_follower_of_a_quiet_room_is_repaired_in_memory_and_on_disk() {
    let (mut net, wrong) = (with_cups(3), server(3));

    net.run(Micros::from_millis(1_500));
    tamper(&mut net, wrong, forge_last_cup);
    net.start(wrong);
    net.run_until(Micros::from_secs(2), |net| {
        counters(net, wrong).replica_repairs == 1
    });
    assert_repaired(&mut net, wrong);
    assert_cup_is_logged(net.core(wrong).world());

    // This time, the snapshot already covers the whole log.
    let index = stored_snapshot(&net, wrong).index;
    tamper(&mut net, wrong, forge_last_cup);
    net.start(wrong);
    net.run_until(Micros::from_secs(2), |net| {
        counters(net, wrong).replica_repairs == 1
    });
    assert_repaired(&mut net, wrong);
    assert_eq!(stored_snapshot(&net, wrong).index, index);
}

#[test]
fn state_that_no_sketch_covers_is_repaired_by_a_whole_copy_while_the_room_is_busy() {
    let (mut net, wrong) = (with_cups(3), server(3));
    tamper(&mut net, wrong, |mut world| {
        _ = world.finish_restore(PlayerId(99), world.touched_until(), (0, Format::NEWEST));
        world
    });
    net.start(wrong);
    let (cup, end) = (net.own(ANN, 1), net.now() + Micros::from_secs(5));
    while counters(&net, wrong).replica_repairs == 0 {
        assert!(net.now() < end);
        net.propose(ANN, set(cup, CONFIRMED, Value::Int(0)));
        net.run(Micros::from_millis(4));
    }
    assert!(steps_sent(&net, wrong).any(|step| step == ExchangeStep::Fetch(WantedState::Whole)));
    assert_repaired(&mut net, wrong);
}

#[test]
fn a_diverged_leader_is_left_alone_without_a_majority_and_resigns_once_it_is_outvoted() {
    let (mut net, wrong, third) = (with_cups(3), server(1), server(3));
    net.kill(third);
    tamper(&mut net, wrong, forge_last_cup);
    net.start(wrong);
    net.run(SECOND);
    let leader = net.wait_for_leader();
    if leader != wrong {
        net.request(leader, r#"{"do":"transfer","to":1}"#);
    }
    net.move_to(ANN, wrong);
    let bob = net.join_at("Bob", wrong);
    net.run(Micros::from_secs(3));
    assert_eq!(
        (net.leader(), net.client(ANN).home()),
        (Some(wrong), Some(wrong))
    );
    for id in net.alive() {
        assert_eq!(is_forged(net.core(id).world()), id == wrong);
        assert_eq!(counters(&net, id).replica_mismatches, 1);
    }
    assert_cup_is_logged(net.core(wrong).world());

    assert!(is_forged(net.client(bob).world()));

    // Its requests are lost, so that the repair has to wait.
    net.act(wrong, |server, _| server.lost_kind = Some(KIND));
    net.start(third);
    net.run(Micros::from_secs(2));
    let leader = net.leader().unwrap();
    assert!(leader != wrong && !net.core(wrong).serves(net.local(wrong)));
    assert!(net.client(ANN).home().is_some_and(|home| home != wrong));
    net.request(leader, r#"{"do":"transfer","to":1}"#);
    net.run(Micros::from_millis(100));
    assert!(net.leader().is_some_and(|leader| leader != wrong));

    net.move_to(bob, server(2));
    net.run(Micros::from_millis(100));
    assert!(!is_forged(net.client(bob).world()));

    net.act(wrong, |server, _| server.lost_kind = None);
    net.run_until(Micros::from_secs(5), |net| {
        counters(net, wrong).replica_repairs == 1
    });
    assert_repaired(&mut net, wrong);
}

#[test]
fn neither_of_two_replicas_is_overwritten() {
    let (mut net, wrong) = (with_cups(2), server(2));
    tamper(&mut net, wrong, forge_last_cup);
    net.start(wrong);
    net.run(Micros::from_secs(3));
    for id in net.alive() {
        assert!(net.core(id).serves(net.local(id)));
        assert_eq!(is_forged(net.core(id).world()), id == wrong);
        assert_eq!(counters(&net, id).replica_mismatches, 1);
    }
    assert_cup_is_logged(net.core(wrong).world());
}

#[test]
fn a_lying_server_stops_nobody_and_its_sketches_cost_bounded_work() {
    let (mut net, honest, liar) = (with_cups(3), server(1), server(3));
    net.run(Micros::from_millis(1_500));
    let index = net.core(honest).world().log_index();
    // Servers outside the room do not count, however many there are.
    for from in [liar, server(4), server(5)] {
        forge(
            &mut net,
            from,
            honest,
            &AgreementMessage::Digest {
                index,
                digest: 1,
                asks: false,
            },
        );
    }
    let cells = SketchCells {
        cells: vec![0xa5; FIRST_CELLS * 17],
        counts: vec![0; FIRST_CELLS * 2],
    };
    for number in 0..100 {
        let step = |step| AgreementMessage::Exchange(number, step);
        forge(
            &mut net,
            liar,
            honest,
            &step(ExchangeStep::Fetch(WantedState::Current)),
        );
        net.run(Micros::from_millis(15));
        for _ in 0..20 {
            forge(
                &mut net,
                liar,
                honest,
                &step(ExchangeStep::Cells(cells.clone())),
            );
        }
        assert!(net.core(honest).serves(net.local(honest)));
    }
    let is_first =
        |step: &ExchangeStep| matches!(step, ExchangeStep::Request(request) if request.start == 0);
    assert_eq!(steps_sent(&net, honest).filter(is_first).count(), 4);
    assert!(!steps_sent(&net, honest).any(|step| matches!(step, ExchangeStep::Fetch(_))));
    assert_eq!(counters(&net, honest).replica_mismatches, 1);
    net.assert_same_world();
}
