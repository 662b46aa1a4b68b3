//! Golden bytes of every datagram and block.

use std::assert_matches;

use glam::{Quat, Vec3};
use synced_protocol::{
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    input::{InputFrame, Precision},
    live::{
        BlockKind, Datagram, Fit, LiveDatagram, LiveWriter, Loss, Pong, encode_ping, encode_pong,
        relay_header,
    },
    time::Micros,
};

use crate::golden::{dump, hex};

const SENT_AT: Micros = Micros(0x0006_0a24_181e_4000);
const HEADER: &str = "
    04030201            # sequence
    00401e18240a0600    # sent at
";
const INPUT_BLOCK: &str = "
    01                  # input
    0200000001000000    # node
    0a                  # bytes
    40000000cc2a6af8e800
";

const AIM_BLOCK: &str = "
    03                  # aim
    0200000001000000    # node
    ac02                # age
    0000003e 00000000 000080be          # position
    00000000 0000003f 00000000 d7b35d3f # orientation
";
const DETAIL_BLOCK: &str = "
    04                  # detail
    0200000001000000    # node
    ac02                # age
    02 1234             # bytes
";

fn golden(parts: &[&str]) -> Vec<u8> {
    hex(&parts.concat())
}

fn up(datagram: &[u8]) -> LiveDatagram<'_> {
    match Datagram::decode(datagram) {
        Ok(Datagram::Up(live)) => live,
        other => panic!("{other:?}"),
    }
}

fn assert_blocks(live: &LiveDatagram<'_>) {
    assert_eq!((live.sequence, live.sent_at), (0x0102_0304, SENT_AT));
    let blocks: Result<Vec<_>, _> = live.blocks().collect();
    let [input] = &blocks.unwrap()[..] else {
        panic!("one block");
    };
    assert_eq!(input.node, NodeId(0x1_0000_0002));
    assert_eq!(input.raw, hex(INPUT_BLOCK));

    assert_matches!(input.kind, BlockKind::Input { batch } if batch == &input.raw[10..]);
}

#[test]
fn a_players_datagram_matches_golden_bytes() {
    let mut writer = LiveWriter::default();
    writer.begin(0x0102_0304, SENT_AT);
    let still = InputFrame {
        sampled_at: SENT_AT,
        ..InputFrame::default()
    };
    let input = writer.input(NodeId(0x1_0000_0002), &[still], Precision::Fine);
    assert_eq!(input, Fit::Written);

    let golden = golden(&["01", HEADER, INPUT_BLOCK]);
    assert_eq!(dump(writer.bytes()), dump(&golden));
    assert_blocks(&up(&golden));
}

#[test]
fn an_aim_pose_and_a_detail_match_golden_bytes() {
    let datagram = golden(&["01", HEADER, AIM_BLOCK, DETAIL_BLOCK]);
    let live = up(&datagram);
    let blocks: Vec<_> = live.blocks().map(Result::unwrap).collect();
    assert_eq!(blocks[0].raw, hex(AIM_BLOCK));
    assert_eq!(blocks[1].raw, hex(DETAIL_BLOCK));
    let (node, at) = (NodeId(0x1_0000_0002), SENT_AT - Micros(300));
    let BlockKind::Aim { stamp, aim } = blocks[0].kind else {
        panic!("no aim");
    };
    assert_eq!((blocks[0].node, stamp), (node, at));
    assert_eq!(aim.position, Vec3::new(0.125, 0.0, -0.25));
    let turn = Quat::from_rotation_y(60_f32.to_radians());
    assert!(aim.orientation.abs_diff_eq(turn, 1e-6), "{aim:?}");
    let BlockKind::Detail { stamp, packed } = blocks[1].kind else {
        panic!("no detail");
    };
    assert_eq!(
        (blocks[1].node, stamp, packed),
        (node, at, &[0x12, 0x34][..])
    );

    let mut writer = LiveWriter::default();
    writer.begin(0x0102_0304, SENT_AT);
    assert_eq!(writer.aim(node, at, &aim), Fit::Written);
    assert_eq!(
        dump(writer.bytes()),
        dump(&golden(&["01", HEADER, AIM_BLOCK]))
    );
}

#[test]
fn an_invalid_aim_pose_is_refused() {
    for (number, wrong) in [
        (0, f32::NAN),
        (2, f32::INFINITY),
        (4, f32::NAN),
        (6, f32::INFINITY),
    ] {
        let mut datagram = golden(&["01", HEADER, AIM_BLOCK]);
        let at = datagram.len() - 28 + 4 * number;
        datagram[at..at + 4].copy_from_slice(&wrong.to_le_bytes());
        assert_eq!(
            first_error(&datagram),
            DecodeError::OutOfRange { what: "aim" }
        );
    }
    let mut no_direction = golden(&["01", HEADER, AIM_BLOCK]);
    let orientation = no_direction.len() - 16;
    no_direction[orientation..].fill(0);
    assert_eq!(
        first_error(&no_direction),
        DecodeError::OutOfRange { what: "aim" }
    );
}

fn first_error(datagram: &[u8]) -> DecodeError {
    let live = up(datagram);
    live.blocks().find_map(Result::err).unwrap()
}

#[test]
fn a_relayed_datagram_matches_golden_bytes() {
    let stamp = HlcTimestamp(0x0807_0605_0403_0201);
    let header = relay_header(PlayerId(7), stamp);
    let relayed = "02  07000000  0102030405060708";
    assert_eq!(dump(&header), dump(&hex(relayed)));
    match Datagram::decode(&golden(&[relayed, HEADER, INPUT_BLOCK])) {
        Ok(Datagram::Down { player, hlc, live }) => {
            assert_eq!((player, hlc), (PlayerId(7), stamp));
            assert_blocks(&live);
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn ping_and_pong_match_golden_bytes() {
    let golden = hex("03 0807060504030201 0201");
    let sent_at = Micros(0x0102_0304_0506_0708);
    assert_eq!(dump(&encode_ping(sent_at, Loss(0x0102))), dump(&golden));
    assert_matches!(
        Datagram::decode(&golden),
        Ok(Datagram::Ping { sent_at: s, down_loss: Loss(0x0102) }) if s == sent_at
    );

    let golden = hex("04 0100000000000000 0002000000000000 0000030000000000 0400 1027");
    let pong = Pong {
        ping_sent_at: Micros(1),
        received_at: Micros(0x200),
        sent_at: Micros(0x3_0000),
        up_loss: Loss(4),
        peers_loss: Loss::ALL,
    };
    assert_eq!(dump(&encode_pong(&pong)), dump(&golden));
    assert_matches!(Datagram::decode(&golden), Ok(Datagram::Pong(p)) if p == pong);
    for whole in [&hex("03 0807060504030201 0201"), &golden] {
        let cut = Datagram::decode(&whole[..whole.len() - 1]);
        assert_matches!(cut, Err(DecodeError::Truncated));
        let longer = [whole.as_slice(), &[0]].concat();
        assert_matches!(Datagram::decode(&longer), Err(DecodeError::Trailing));
    }
}

#[test]
fn unknown_datagrams_and_blocks_are_refused() {
    for tag in [0, 16] {
        let mut bytes = vec![tag];
        bytes.extend([0; 64]);
        let refused = DecodeError::BadTag {
            what: "datagram",
            tag,
        };
        assert_eq!(Datagram::decode(&bytes).err(), Some(refused));
    }
    for tag in ["00", "02", "05", "40", "80", "ff"] {
        let bytes = golden(&["01", HEADER, tag, &"00".repeat(64)]);
        let live = up(&bytes);
        let mut blocks = live.blocks();
        assert_matches!(
            blocks.next(),
            Some(Err(DecodeError::BadTag { what: "block", .. }))
        );
        assert!(blocks.next().is_none(), "no block is read after an error");
    }
}
