//! The cost of recording.

use glam::Vec3;
use synced_protocol::{
    id::ClientSeq,
    message::{Change, LogEntry, PlayerEntry},
    mutation::{Lane, Mutation, Spawn},
    value::Value,
    voice::Payload,
};
use synced_testbed::builders::{property, scene_instance, steps, under};

use super::*;
use crate::room::live::values::LiveValues;

const PLAYER: PlayerId = PlayerId(1);

/// Returns a world with an avatar whose transform is all zeros.
fn world_with(body: NodeId, trackers: [NodeId; 3]) -> World {
    let join = Change::PlayerJoined {
        player: PlayerEntry {
            player: PLAYER,
            name: String::new(),
            hosts: false,
            roles: Vec::new(),
            host_rights: false,
            identity: None,
            team: Default::default(),
            returns: 0,
            is_muted: false,
            whereabouts: None,
        },
        key_hash: Default::default(),
        network: NetworkHash::UNKNOWN,
        admission: None,
    };
    let transform = Value::Transform3D(Default::default());
    let root = Spawn {
        properties: vec![property("transform", Lane::Live, transform)],
        ..scene_instance(body, PLAYER)
    };
    let parts = trackers.map(|it| Spawn {
        parent: under(body),
        ..scene_instance(it, PLAYER)
    });
    let spawn = Change::Transaction {
        player: PLAYER,
        seq: ClientSeq(1),
        transaction: steps([root].into_iter().chain(parts).map(Mutation::Spawn)),
    };
    let (mut world, hlc) = (World::new(), Default::default());
    for change in [join, spawn] {
        let (index, entry) = (world.log_index().next(), LogEntry { hlc, change });
        assert!(world.apply(index, &entry, &mut Vec::new()).is_ok());
    }
    world
}

#[test]
fn recording_does_not_allocate_and_a_collapsed_parent_hides_no_hand() {
    let [body, trackers @ ..] = [1, 2, 3, 4].map(|it| NodeId::spawned(PLAYER, it));
    let (world, values) = (world_with(body, trackers), LiveValues::default());
    let (poses, mut history) = (Poses::new(PLAYER, &world, &values), History::default());
    let input = InputFrame {
        position: Vec3::ONE,
        ..InputFrame::default()
    };
    let speech = Frame {
        sequence: 0,
        time: Micros::ZERO,
        loudness: 0,
        is_last: false,
        payload: Payload::new(&[1]).unwrap(),
    };
    let mut record = |frame: u64| {
        let now = Micros::from_millis(10 * frame);
        for node in trackers {
            assert!(history.on_tracker(now, node, &input, poses));
        }
        history.on_value(now, world.node(body).unwrap(), PropertyId(0), poses);
        history.on_speech(now, PLAYER, &speech);
    };
    record(0);
    let allocations = allocation_counter::measure(|| (1..10_000).for_each(record));
    assert_eq!(allocations.count_total, 0);

    let (_, evidence) = history.evidence(PLAYER).unwrap();
    let Evidence::Movement(tracks) = &*evidence[0] else {
        panic!("no movement")
    };
    let positions = tracks[2].samples.iter().map(|it| it.pose.position);
    assert!(positions.eq([[1.0; 3]; 300]));
}
