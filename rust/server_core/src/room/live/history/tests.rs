//! The cost of recording, and what decoys can hide.

use glam::{Affine3A, Vec3};
use synced_protocol::{
    id::{ClientSeq, PropertyId},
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
            presence: Default::default(),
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
    let parts = trackers.map(|tracker| Spawn {
        parent: under(body),
        ..scene_instance(tracker, PLAYER)
    });
    let spawn = Change::Transaction {
        player: PLAYER,
        seq: ClientSeq(1),
        transaction: steps([root].into_iter().chain(parts).map(Mutation::Spawn)),
    };
    let (mut world, hlc) = (World::new(), Default::default());
    for change in [join, spawn] {
        let (index, entry) = (world.log_index().next(), LogEntry::new(hlc, change));
        assert!(world.apply(index, &entry, &mut Vec::new()).is_ok());
    }
    world
}

fn transform(node: NodeId, pose: Affine3A) -> LiveEntry {
    LiveEntry {
        node,
        property: PropertyId(0),
        stamp: Micros::ZERO,
        value: Value::Transform3D(pose.to_cols_array()),
    }
}

#[test]
fn recording_does_not_allocate_and_a_collapsed_parent_hides_no_hand() {
    let [body, trackers @ ..] = [1, 2, 3, 4].map(|number| NodeId::spawned(PLAYER, number));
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
    let collapsed = transform(body, Affine3A::ZERO);
    let mut record = |frame: u64| {
        let now = Micros::from_millis(10 * frame);
        for node in trackers {
            assert!(history.on_tracker(now, node, &[input], poses));
        }
        history.on_value(now, world.node(body).unwrap(), &collapsed, poses);
        history.on_speech(now, PLAYER, &speech, &world);
    };
    record(0);
    let allocations = allocation_counter::measure(|| (1..10_000).for_each(record));
    assert_eq!(allocations.count_total, 0);

    let (_, evidence) = history.evidence(PLAYER, PlayerId(2)).unwrap();
    let Evidence::Movement(tracks) = &*evidence[0] else {
        panic!("no movement")
    };
    let positions = tracks[2].samples.iter().map(|sample| sample.pose.position);
    assert!(positions.eq([[1.0; 3]; 300]));
}

/// Returns the percentage of the first track's poses that are away from the origin.
fn percent_away(history: &History) -> usize {
    let (_, evidence) = history.evidence(PLAYER, PlayerId(2)).unwrap();
    let Evidence::Movement(tracks) = &*evidence[0] else {
        panic!("no movement")
    };
    let samples = &tracks[0].samples;
    100 * samples
        .iter()
        .filter(|sample| sample.pose.position[2] > 0.4)
        .count()
        / samples.len()
}

#[test]
fn decoys_hide_no_gesture_by_their_timestamps_order_or_number() {
    let [body, trackers @ ..] = [1, 2, 3, 4].map(|counter| NodeId::spawned(PLAYER, counter));
    let (world, values) = (world_with(body, trackers), LiveValues::default());
    for (shift_ms, batch) in [(480, 1), (0, 1), (-2_000, 1), (0, 41)] {
        let (poses, mut history) = (Poses::new(PLAYER, &world, &values), History::default());
        for time_ms in (5_000_u64..35_000).step_by(20) {
            let now = Micros::from_millis(time_ms);
            let mut frames: [_; 41] = std::array::from_fn(|index| InputFrame {
                sampled_at: Micros::from_millis(time_ms.saturating_add_signed(shift_ms)),
                position: Vec3::splat(index as f32 / 4e3),
                ..InputFrame::default()
            });
            (frames[20].sampled_at, frames[20].position.z) = (now, 0.5);
            for frames in frames.chunks(batch) {
                assert!(history.on_tracker(now, trackers[0], frames, poses));
            }
        }
        let percent = percent_away(&history);
        assert!((35..65).contains(&percent), "{percent}% at {shift_ms} ms");
    }
}

#[test]
fn decoys_around_each_live_value_hide_no_movement() {
    let [node, trackers @ ..] = [1, 2, 3, 4].map(|counter| NodeId::spawned(PLAYER, counter));
    let (world, values) = (world_with(node, trackers), LiveValues::default());
    let (poses, mut history) = (Poses::new(PLAYER, &world, &values), History::default());
    for time_ms in (5_000..35_000).step_by(20) {
        let now = Micros::from_millis(time_ms);
        for z in [0.0, 0.0, 0.5, 0.0, 0.0] {
            let entry = transform(node, Affine3A::from_translation(Vec3::Z * z));
            history.on_value(now, world.node(node).unwrap(), &entry, poses);
        }
    }
    assert!((35..65).contains(&percent_away(&history)));
}
