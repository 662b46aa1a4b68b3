//! Messages that gain fields, and the prefaces of different releases.

use serde::{Deserialize, Serialize};
use synced_protocol::{
    control::{self, FirstFrame, Message, PROTOCOL_VERSION},
    hlc::HlcTimestamp,
    id::PlayerId,
    message::{Change, ClientMessage, LogEntry, Refusal},
    replica,
    versions::{Format, Since},
};

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Ball(u8, #[serde(with = "Since::<23>")] u8, u8);

impl Message for Ball {}

#[test]
fn a_field_takes_no_bytes_before_its_format_and_is_read_as_its_default() {
    for (format, bytes, color) in [(22, &[22, 1, 3][..], 0), (23, &[23, 1, 2, 3], 2)] {
        let encoded = replica::encode(format.try_into().unwrap(), &Ball(1, 2, 3)).unwrap();
        assert_eq!(encoded, bytes);
        assert_eq!(replica::decode(bytes), Ok(Ball(1, color, 3)));
    }
    assert_eq!(control::encode(&Ball(1, 2, 3)).unwrap(), &[1, 2, 3][..]);
}

#[test]
fn a_log_entry_knows_the_format_that_it_was_stored_in() {
    let player = PlayerId(1);
    let entry = LogEntry::new(HlcTimestamp::ZERO, Change::PlayerLeft { player });
    for format in Format::ALL {
        let stored = replica::encode(format, &entry).unwrap();
        assert_eq!(replica::decode::<LogEntry>(&stored).unwrap().format, format);
    }
}

#[test]
fn only_the_same_protocol_version_is_compatible() {
    let mut first = control::encode_first(&ClientMessage::Leave)
        .unwrap()
        .to_vec();
    let same = Ok(FirstFrame::Compatible(ClientMessage::Leave));
    assert_eq!(control::decode_first(&first), same);
    for other in [0, 23, PROTOCOL_VERSION - 1, PROTOCOL_VERSION + 1] {
        first[4..6].copy_from_slice(&other.to_le_bytes());
        let decoded = control::decode_first::<ClientMessage>(&first);
        assert_eq!(decoded, Ok(FirstFrame::Incompatible(other)));
    }
}

#[test]
fn errors_name_the_side_to_update() {
    let refusal = |server, client| Refusal::ProtocolVersion { server, client }.to_string();
    assert!(refusal(30, 22).ends_with("update the game"));
    assert!(refusal(22, 30).contains("update the server"));
    let newer = Format::try_from(Format::NEWEST.number() + 1).unwrap_err();
    assert!(newer.to_string().ends_with("update SyncedNode"));
    let unreleased = Format::try_from(15).unwrap_err();
    assert!(unreleased.to_string().contains("no release has written"));
}
