//! Messages that gain fields and kinds, and the negotiation between different releases.

use serde::{Deserialize, Serialize};
use synced_protocol::{
    control::{self, FirstFrame, Message, Negotiation},
    error::DecodeError,
    message::{ClientMessage, Refusal},
    versions::{Dialect, Features, Format, NewField, NewKind, Offer},
};

const COLORS: Features = Features(1 << 62);
const SHAPES: Features = Features(1 << 63);

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Before {
    Ball(u8, u8),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum After {
    Ball(u8, #[serde(with = "NewField::<{ COLORS.0 }>")] u8, u8),
    Cube(#[serde(with = "NewKind::<{ SHAPES.0 }>")] u8),
}

impl Message for Before {}
impl Message for After {}

#[test]
fn a_reader_without_a_feature_gets_the_bytes_of_its_own_release() {
    let new = control::encode_with(COLORS, &After::Ball(1, 2, 3)).unwrap();
    assert_eq!(control::decode_with(COLORS, &new), Ok(After::Ball(1, 2, 3)));
    let old = control::translate::<After>(new, COLORS, SHAPES).unwrap();
    assert_eq!(control::decode(&old), Ok(Before::Ball(1, 3)));
    assert_eq!(control::decode_with(SHAPES, &old), Ok(After::Ball(1, 0, 3)));
}

#[test]
fn a_kind_is_neither_sent_nor_accepted_without_its_feature() {
    let cube = control::encode_with(SHAPES, &After::Cube(1)).unwrap();
    assert_eq!(
        control::decode_with::<After>(COLORS, &cube),
        Err(DecodeError::BadMessage)
    );
    assert_eq!(
        control::translate::<After>(cube, SHAPES, COLORS),
        Err(DecodeError::Unsupported)
    );
}

#[test]
fn both_ends_agree_on_the_newest_common_version_and_the_common_features() {
    let offer = |oldest, newest, features| Offer {
        oldest,
        newest,
        features,
    };
    let server = offer(30, 31, COLORS);
    for (client, expected) in [
        (offer(28, 29, COLORS), None),
        (offer(29, 30, Features::NONE), Some((30, Features::NONE))),
        (offer(31, 32, Features(u64::MAX)), Some((31, COLORS))),
        (offer(32, 33, COLORS), None),
        (offer(31, 30, COLORS), None),
    ] {
        for (from, to) in [(client, server), (server, client)] {
            let leave = control::encode(&ClientMessage::Leave).unwrap();
            let first = Negotiation::new(from).with_preface(leave).unwrap();
            let mut receiver = Negotiation::new(to);
            let frame = expected.map_or(FirstFrame::Incompatible(from.newest), |_| {
                FirstFrame::Compatible(ClientMessage::Leave)
            });
            assert_eq!(receiver.decode(&first), Ok(frame));
            assert_eq!(
                receiver.dialect(),
                expected.map(|(version, features)| Dialect { version, features })
            );
        }
    }
}

#[test]
fn errors_name_the_side_to_update() {
    let refusal = |server, client| Refusal::ProtocolVersion { server, client }.to_string();
    assert!(refusal(30, 22).ends_with("update the game"));
    assert!(refusal(22, 30).contains("update the server"));
    let newer = Format::try_from(Format::NEWEST.number() + 1).unwrap_err();
    assert!(newer.to_string().ends_with("update SyncedNode"));
}
