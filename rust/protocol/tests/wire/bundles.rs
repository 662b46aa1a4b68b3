//! Positions, demands and tracker bundles.

use glam::{Quat, Vec3};
use synced_protocol::{
    curve::rotation::angle_between,
    error::DecodeError,
    id::PlayerId,
    input::{Controls, InputFrame, Lod, Pose},
    live::{BundleItem, BundleWriter, Datagram, Demand, Group, NodeRef, Positions, Record},
    time::Micros,
};

use crate::golden::hex;

const WAITED: Micros = Micros::from_millis(1);

#[test]
fn positions() {
    let golden = hex("05 07 40 03 8001 09");
    let mut bytes = Vec::new();
    Positions::begin(PlayerId(7), &mut bytes);
    assert!(Positions::put(
        NodeRef::Own(9),
        [1.01, -0.25, 8.0],
        &mut bytes
    ));
    assert_eq!(bytes, golden);
    let Ok(Datagram::Positions(report)) = Datagram::decode(&golden) else {
        panic!("not positions")
    };
    assert_eq!(report.player, PlayerId(7));
    assert!(
        report
            .entries()
            .eq([Ok((NodeRef::Own(9), [1.0, -0.25, 8.0]))])
    );
}

#[test]
fn demand() {
    let needs = [(PlayerId(2), Lod::EXACT), (PlayerId(130), Lod::COARSEST)];
    let mut bytes = Vec::new();
    Demand::write(5, &mut needs.into_iter(), &mut bytes);
    assert_eq!(bytes, hex("07 05 02 00 8201 0c"));
    bytes.extend([3, 13, 4, 0]);
    let Ok(Datagram::Demand(demand)) = Datagram::decode(&bytes) else {
        panic!("not a demand")
    };
    let error = Err(DecodeError::OutOfRange {
        what: "level of detail",
    });
    assert!(
        demand
            .entries()
            .eq(needs.map(Ok).into_iter().chain([error]))
    );
}

fn bundle(group: Group, record: &Record<'_>, sent_at: Micros) -> Vec<u8> {
    let (mut writer, mut encoded) = (BundleWriter::default(), Vec::new());
    record.encode(group, &mut encoded);
    writer.begin(sent_at);
    assert!(!writer.add(
        group,
        &encoded,
        WAITED,
        BundleWriter::HEADER_BYTES + encoded.len()
    ));
    assert!(
        writer.add(group, &encoded, WAITED, 1_000) && writer.add(group, &encoded, WAITED, 1_000)
    );
    assert!(writer.add(
        Group {
            player: PlayerId(3),
            ..group
        },
        &[],
        WAITED,
        1_000
    ));
    writer.bytes().unwrap().to_vec()
}

#[test]
fn a_bundle_with_two_records_and_a_notice() {
    let group = Group {
        player: PlayerId(2),
        lod: Lod::COARSEST,
        time: Micros(3_000),
    };
    let frame = InputFrame {
        sampled_at: Micros(2_000),
        position: Vec3::X * 0.0224,
        ..InputFrame::default()
    };
    let record = Record {
        node: NodeRef::Own(9),
        frames: &[frame],
        aim: None,
        detail: None,
    };
    // The bits of a sample: the width and value of the age, the width and steps of the position,
    // the largest component, three ratios of 0 as digits of base 31, and 9 zero bits.
    let golden = hex("06 7c15000000000000
        02 2c 04 01         # player 2, two records of LOD 12, 2 ms old, 1 ms in the server
        00 09 5104bfe80000  # own node 9 with one sample
        00 09 5104bfe80000
        03 0c               # a notice for player 3");
    assert_eq!(bundle(group, &record, Micros(5_500)), golden);
}

#[test]
fn records_keep_the_error_of_their_lod_and_everything_else_exactly() {
    let frames = [0_u16, 1, 2].map(|index| InputFrame {
        sampled_at: Micros::from_millis(9_700 + 150 * u64::from(index)),
        position: Vec3::new(-20.123, 1.777, 0.01) * f32::from(index + 1),
        orientation: Quat::from_scaled_axis(Vec3::new(0.3, -1.9, 0.8) * f32::from(index)),
        linear_velocity: Vec3::new(1.5, -0.3, 0.0),
        angular_velocity: Vec3::Y,
        controls: Controls {
            buttons: index,
            trigger: 1.0,
            ..Controls::default()
        },
        is_jump: index == 1,
    });
    let (aim, detail) = (
        Some(Pose::default()),
        Some((Micros(9_999_123), &[1, 2, 3][..])),
    );
    for lod in Lod::all().skip(1) {
        let group = Group {
            player: PlayerId(200),
            lod,
            time: Micros::from_secs(10),
        };
        let record = Record {
            node: NodeRef::Prefix(0xab_cdef),
            frames: &frames,
            aim,
            detail,
        };
        let bytes = bundle(group, &record, Micros(9_900_001));
        let Ok(Datagram::TrackerBundle(bundle)) = Datagram::decode(&bytes) else {
            panic!("not a bundle")
        };
        let mut samples = 0;
        let read = bundle.read(|item| {
            let BundleItem::Record(found, decoded, WAITED) = item else {
                return Ok(());
            };
            assert_eq!(
                (found, decoded.node, decoded.aim, decoded.detail),
                (group, record.node, aim, detail)
            );
            for (a, b) in decoded.frames.iter().zip(&frames) {
                assert_eq!(
                    (a.sampled_at, a.controls, a.is_jump),
                    (b.sampled_at, b.controls, b.is_jump)
                );
                assert!(a.position.distance(b.position) < lod.position_error_m() / 2.0);
                let angle = angle_between(a.orientation, b.orientation);
                assert!(
                    angle < lod.orientation_error_rad() / 2.0,
                    "{angle} at {lod:?}"
                );
                samples += 1;
            }
            Ok(())
        });
        assert_eq!((read, samples), (Ok(()), 6));
    }
}
