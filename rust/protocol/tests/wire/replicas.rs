//! Golden bytes of the messages that servers store and exchange.

use std::fmt::Debug;

use synced_protocol::{
    control::{self, Message},
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    message::{
        AccountHash, Admission, Change, JoinKeyHash, LiveEntry, LivePose, LogEntry, NetworkHash,
        SnapshotPart,
    },
    moderation::{ClientMarks, Departure, KnownPlayer, ModerationRecord, Mute, Rank, RoomBan},
    replica::{
        self, AgreementMessage, DormantNode, ExchangeStep, LiveSnapshot, PlayerRecord,
        ReplicaError, ReplicaPart, WantedState,
    },
    sketch::{Correction, Epsilon, SketchCells, SketchKey, SketchRequest},
    time::Micros,
    value::Value,
    versions::{Format, Release, UnknownFormat},
};

use crate::golden::{dump, hex};

/// Parses golden bytes, and puts the number of a format before them.
fn in_format(format: Format, golden: &str) -> Vec<u8> {
    [vec![format.number()], hex(golden)].concat()
}

pub(crate) fn assert_replica<M: Message + PartialEq + Debug>(message: &M, golden: &str) {
    let golden = in_format(Format::OLDEST_WRITTEN, golden);
    let encoded = replica::encode(Format::OLDEST_WRITTEN, message).unwrap();
    assert_eq!(dump(&encoded), dump(&golden), "{message:?}");
    // A log entry has the format that it is read from, which is compared as the newest.
    let decoded = replica::decode::<M>(&golden).unwrap();
    let decoded = control::decode::<M>(&control::encode(&decoded).unwrap());
    assert_eq!(decoded.as_ref(), Ok(message));
    for cut in 0..golden.len() {
        assert!(
            replica::decode::<M>(&golden[..cut]).is_err(),
            "cut at {cut}"
        );
    }
    let longer = [&golden, [0].as_slice()].concat();
    let trailing = ReplicaError::Broken(DecodeError::Trailing);
    assert_eq!(replica::decode::<M>(&longer), Err(trailing));
    let later = [&[u8::MAX], &golden[1..]].concat();
    assert_eq!(
        replica::decode::<M>(&later),
        Err(ReplicaError::OtherVersion(UnknownFormat(u8::MAX)))
    );
}

#[test]
fn a_log_entry_matches_golden_bytes() {
    let entry = LogEntry::new(
        HlcTimestamp(6),
        Change::PlayerLeft {
            player: PlayerId(7),
        },
    );
    assert_replica(&entry, "06 02 07 # hlc, left: player");
}

#[test]
fn each_agreement_message_matches_golden_bytes() {
    let digest = AgreementMessage::Digest {
        index: LogIndex(5),
        digest: 6,
        asks: true,
    };
    assert_replica(&digest, "00 05 06 01");
    let key = SketchKey {
        seed: [7; 16],
        epsilon: Epsilon::DEFAULT,
    };
    for (step, golden) in [
        (
            ExchangeStep::Fetch(WantedState::Snapshot(LogIndex(5))),
            "00 00 05",
        ),
        (ExchangeStep::Fetch(WantedState::Current), "00 01"),
        (ExchangeStep::Fetch(WantedState::Whole), "00 02"),
        (
            ExchangeStep::Cells(SketchCells {
                cells: vec![8],
                counts: vec![9],
            }),
            "01 01 08 01 09",
        ),
        (ExchangeStep::Next, "02"),
        (ExchangeStep::Refused, "03"),
        (
            ExchangeStep::Request(SketchRequest {
                key,
                capacity: 100,
                start: 0,
                end: 64,
            }),
            "04 07070707070707070707070707070707 1e 64 00 40",
        ),
        (
            ExchangeStep::Corrections(vec![Correction::Tombstone(NodeId(5).into())]),
            "05 01 04 05 00",
        ),
        (
            ExchangeStep::Patched {
                log_index: LogIndex(5),
                hlc: HlcTimestamp(6),
                host: PlayerId(7),
            },
            "06 05 06 07",
        ),
        (
            ExchangeStep::Part(ReplicaPart::Intents(Vec::new())),
            "07 04 00",
        ),
    ] {
        assert_replica(
            &AgreementMessage::Exchange(9, step),
            &format!("01 09 {golden}"),
        );
    }
}

#[test]
fn each_replica_part_matches_golden_bytes() {
    let part = SnapshotPart {
        log_index: LogIndex(12),
        hlc: HlcTimestamp(3),
        players: Vec::new(),
        nodes: Vec::new(),
        despawned: vec![NodeId(5).into()],
        live: Vec::new(),
        poses: Vec::new(),
        last: true,
        host: PlayerId::SERVER,
        levels: Vec::new(),
    };
    assert_replica(
        &ReplicaPart::World(part),
        "00  0c 03 00 00 00 01 05 00 00 00 00 01",
    );
    let players = vec![PlayerRecord {
        player: PlayerId(1),
        key_hash: JoinKeyHash([0x4d; 16]),
        network: NetworkHash(8),
        last_seq: ClientSeq(300),
        last_spawn_counter: 2,
        touched_until: Micros(5),
        admission: Some(Admission {
            account: AccountHash([0x41; 16]),
            resumes_until: Micros(4),
        }),
        token_used: 3,
    }];
    assert_replica(
        &ReplicaPart::PlayerRecords { players },
        "01  01  01 4d4d4d4d 4d4d4d4d 4d4d4d4d 4d4d4d4d  08
         01 41414141 41414141 41414141 41414141 04  03  fb2c01 02 05",
    );
    let end = ReplicaPart::End {
        release: None,
        last_player: PlayerId(9),
        touched_until: Micros(6),
        digest: 0x0123_4567_89ab_cdef,
    };
    assert_replica(&end, "02  09 06 fd efcdab8967452301");
    let creators = vec![(NodeId(5), NetworkHash(8))];
    assert_replica(&ReplicaPart::Creators { creators }, "03  01  05 08");
    assert_replica(&ReplicaPart::Uninvited(vec![NodeId(5)]), "05  01  05");
    let ban = RoomBan {
        target: ClientMarks {
            network: NetworkHash(8),
            ..ClientMarks::default()
        },
        by: Some(Rank::Moderator),
        until: Micros(9),
        reason: Default::default(),
        player: synced_protocol::id::PlayerId(7),
        name: Default::default(),
    };
    assert_replica(
        &ReplicaPart::Bans(vec![ban]),
        "06  01  00 00 08  01 02  09 00  07 00",
    );
}

#[test]
fn the_parts_of_format_24_match_golden_bytes() {
    let values = vec![crate::mutations::dormant()];
    let dormant = ReplicaPart::Dormant(vec![DormantNode {
        node: NodeId(5),
        values,
    }]);
    let names = ReplicaPart::LevelNames(vec![crate::mutations::level_name()]);
    for (part, golden) in [
        (dormant, "08  01  05  01  01 61  01 00  01 00  00"),
        (names, "09  01  01 61  07 09"),
    ] {
        let (format, golden) = (Format::try_from(24).unwrap(), hex(golden));
        assert_eq!(
            dump(&replica::encode(format, &part).unwrap()[1..]),
            dump(&golden)
        );
    }
}

#[test]
fn a_live_snapshot_matches_golden_bytes() {
    let standby = LiveSnapshot {
        live: vec![LiveEntry {
            node: NodeId(2),
            property: PropertyId(0),
            stamp: Micros(1000),
            value: Value::Bool(true),
        }],
        poses: vec![LivePose {
            node: NodeId(3),
            sent_at: Micros(1000),
            batch: vec![0xab, 0xcd],
        }],
        required_index: LogIndex(9),
    };
    assert_replica(
        &standby,
        "01  02  00  fb e803  02 0101 # live: node, property, stamp, a value of two bytes
         01  03  fb e803  02 abcd     # poses: node, sent at, a batch of two bytes
         09                           # required index",
    );
}

#[test]
fn departures_and_mutes_match_golden_bytes() {
    let player = KnownPlayer {
        id: PlayerId(7),
        name: "go".to_owned(),
        identity: None,
        account: None,
        key_hash: Default::default(),
        network: NetworkHash(8),
        token_used: 3,
        rank: Rank::Moderator,
    };
    let mute = Mute {
        identity: None,
        by: Rank::Host,
        renewed_at: Micros(5),
    };
    let records = vec![
        ModerationRecord::Departure(Departure {
            player,
            at: Micros(9),
        }),
        ModerationRecord::Mute(PlayerId(7), mute),
        ModerationRecord::LastKick(Micros(6)),
    ];
    let key = "00".repeat(16);
    assert_replica(
        &ReplicaPart::Moderation(records),
        &format!("07 03  00 07 02 676f 00 00 {key} 08 03 02 09  01 07 00 01 05  02 06"),
    );
}

#[test]
fn releases_match_golden_bytes() {
    let release = Release([1, 2, 300]);
    let end = ReplicaPart::End {
        last_player: PlayerId(4),
        touched_until: Micros(5),
        digest: 6,
        release: Some(release),
    };
    for format in Format::ALL {
        let golden = match format.number() {
            8 | 22 => "02 04 05 06",
            _ => "02 04 05 06  01 01 02 fb2c01",
        };
        assert_eq!(
            replica::encode(format, &end).unwrap(),
            in_format(format, golden)
        );
    }
}
