use std::{
    assert_matches,
    cell::Cell,
    io::{Cursor, Read, Seek, SeekFrom},
};

use synced_protocol::{
    control::encode,
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId, PropertyId},
    message::{
        Change, Game, JoinKeyHash, LiveEntry, LogEntry, NetworkHash, PlayerEntry, ServerMessage,
    },
    mutation::{Lane, Mutation, Spawn},
    time::Micros,
    update::{Cause, Update, ViewChange},
    value::Value,
};
use synced_testbed::builders::{property, scene_instance, set};
use synced_world::World;

use super::{
    Content, Damage, Decoder, Description, Ending, Entry, Recording, RecordingError, Writer,
    record, state::LIVE_MEMORY_MAX, timeline::KEYFRAME_SPACING_MIN,
};

const ANN: PlayerId = PlayerId(1);
const SCORE: PropertyId = PropertyId(0);
const SPEED: PropertyId = PropertyId(1);
const SECRET: [u8; 16] = *b"secret key hash!";

/// A room that is recorded, with one entry per second.
struct Room {
    world: World,
    writer: Writer,
    bytes: Vec<u8>,
    /// The end, the time and the digest of each entry, from the first snapshot on.
    marks: Vec<(usize, Micros, u64)>,
    time: Micros,
    seq: ClientSeq,
}

impl Room {
    /// Ann and her first cup are in the snapshot.
    fn new() -> Self {
        let mut room = Self {
            world: World::new(),
            writer: Writer::default(),
            bytes: Vec::new(),
            marks: Vec::new(),
            time: Micros::from_secs(1_000),
            seq: ClientSeq(0),
        };
        room.join(ANN);
        room.spawn(1);
        room.bytes.clear();
        room.add(Content::Start(Description {
            game: Game {
                name: "cups".into(),
                version: "1".into(),
            },
            room: None,
            has_live: true,
        }));
        room.marks.clear();
        room.snapshot();
        room
    }

    fn with_everything() -> Self {
        let mut room = Self::new();
        room.join(PlayerId(2));
        room.spawn(2);
        room.stream(1, Value::Float(0.5));
        room.propose(set(cup(1), SCORE, Value::Int(3)));
        room.snapshot();
        room.add(Content::Tick);
        room.propose(Mutation::Despawn { node: cup(2) });
        room.add(Content::End);
        room
    }

    fn add(&mut self, content: Content) {
        self.time = self.time + Micros::from_secs(1);
        let time = self.time;
        self.writer.write(Entry { time, content }).unwrap();
        self.bytes.extend(self.writer.take_bytes());
        let mark = (self.bytes.len(), time, self.world.digest());
        self.marks.push(mark);
    }

    fn snapshot(&mut self) {
        self.add(Content::Snapshot(Box::new(self.world.clone())));
    }

    fn commit(&mut self, change: Change) {
        let hlc = HlcTimestamp::from_physical(self.time + Micros::from_secs(1));
        let (entry, mut effects) = (LogEntry::new(hlc, change), Vec::new());
        let index = self.world.log_index().next();
        _ = self.world.apply(index, &entry, &mut effects).unwrap();
        let (update, digest) = (self.world.results(entry, &effects), self.world.digest());
        self.add(Content::Update {
            update,
            digest,
            format: Default::default(),
        });
    }

    fn join(&mut self, player: PlayerId) {
        let mut key_hash = JoinKeyHash(SECRET);
        key_hash.0[15] = player.0 as u8;
        self.commit(Change::PlayerJoined {
            player: PlayerEntry {
                player,
                ..PlayerEntry::default()
            },
            key_hash,
            network: NetworkHash::UNKNOWN,
            admission: None,
        });
    }

    fn propose(&mut self, mutation: Mutation) {
        self.seq = self.seq.next();
        self.commit(Change::Transaction {
            player: ANN,
            seq: self.seq,
            transaction: mutation.into(),
        });
    }

    fn spawn(&mut self, number: u32) {
        self.propose(Mutation::Spawn(Spawn {
            name: format!("Cup{number}"),
            properties: vec![
                property("score", Lane::Confirmed, Value::Nil),
                property("speed", Lane::Live, Value::Nil),
            ],
            ..scene_instance(cup(number), ANN)
        }));
    }

    fn stream(&mut self, number: u32, value: Value) {
        self.add(Content::Value(LiveEntry {
            node: cup(number),
            property: SPEED,
            stamp: self.time,
            value,
        }));
    }

    /// Appends a record with valid checksums, and returns why the recording ends before it.
    fn damage_of(mut self, kind: u8, time: Micros, content: &[&[u8]], count: usize) -> Damage {
        for _ in 0..count {
            record::put(&mut self.bytes, kind, time, content);
        }
        let recording = open(&self.bytes).unwrap();
        assert_eq!(recording.end(), self.time);
        match recording.ending() {
            Ending::Damaged(RecordingError::Damaged { damage, .. }) => *damage,
            other => panic!("{other:?}"),
        }
    }
}

fn cup(number: u32) -> NodeId {
    NodeId::spawned(ANN, number)
}

fn open(bytes: &[u8]) -> Result<Recording<Cursor<&[u8]>>, RecordingError> {
    Recording::open(Cursor::new(bytes), || false)
}

fn digest_at<R: Read + Seek>(recording: &mut Recording<R>, time: Micros) -> u64 {
    recording.seek(time, || false).unwrap();
    recording.state().world().digest()
}

fn frame(changes: Vec<ViewChange>, is_last: bool) -> Vec<u8> {
    let update = Update {
        log_index: Default::default(),
        hlc: HlcTimestamp::ZERO,
        cause: Cause::Entry,
        changes: changes.into(),
        is_last,
    };
    encode(&ServerMessage::Update(update)).unwrap().into()
}

#[test]
fn a_seek_in_either_direction_finds_the_digest_that_the_room_had() {
    let room = Room::with_everything();
    let mut recording = open(&room.bytes).unwrap();
    assert!(recording.warning().is_none());
    assert_eq!(recording.end(), room.time);
    for &(_, time, digest) in room.marks.iter().chain(room.marks.iter().rev()) {
        assert_eq!(digest_at(&mut recording, time), digest);
        assert_eq!(digest_at(&mut recording, time + Micros(999_999)), digest);
    }
    assert_eq!(digest_at(&mut recording, Micros::ZERO), room.marks[0].2);
}

#[test]
fn a_recording_that_is_cut_at_any_byte_plays_up_to_the_cut_and_says_so() {
    let room = Room::with_everything();
    for length in 0..room.bytes.len() {
        let opened = open(&room.bytes[..length]);
        let Some(&(_, time, digest)) = room.marks.iter().rfind(|mark| mark.0 <= length) else {
            assert!(matches!(opened, Err(RecordingError::Empty)), "{length}");
            continue;
        };
        let mut recording = opened.unwrap();
        assert!(recording.warning().unwrap().contains("cut off"), "{length}");
        assert_eq!(recording.end(), time);
        assert_eq!(digest_at(&mut recording, room.time), digest);
    }
}

#[test]
fn any_flipped_bit_is_reported_as_damage_and_the_entries_before_it_still_play() {
    let room = Room::with_everything();
    for (at, bit) in (0..room.bytes.len()).flat_map(|at| (0..8).map(move |bit| (at, bit))) {
        let mut bytes = room.bytes.clone();
        bytes[at] ^= 1 << bit;
        match (open(&bytes), room.marks.iter().rfind(|mark| mark.0 <= at)) {
            (Err(RecordingError::NotARecording), None) => assert!(at < 7),
            (Err(RecordingError::OtherVersion(_)), None) => assert!(at < 8),
            (Err(RecordingError::Damaged { .. }), None) => {}
            (Ok(mut recording), Some(&(end, _, digest))) => {
                let expected = format!("damaged at byte {end}: wrong checksum");
                assert!(recording.warning().unwrap().contains(&expected), "{at}");
                assert_eq!(digest_at(&mut recording, room.time), digest);
            }
            // Another known format may encode these records in the same way.
            (Ok(recording), None) if at == 7 => assert_eq!(recording.warning(), None),
            (opened, _) => panic!("byte {at}: {opened:?}"),
        }
    }
}

#[test]
fn a_changed_record_with_a_valid_checksum_plays_or_is_reported_as_damage() {
    // The size of the file's header, and of each record's length and checksum.
    const HEAD: usize = 8;
    let (Room { bytes, time, .. }, mut start, mut played) = (Room::with_everything(), HEAD, 0);
    while let [a, b, c, ..] = bytes[start..] {
        let body = start + HEAD..start + HEAD + u32::from_le_bytes([a, b, c, 0]) as usize;
        for (at, byte) in body
            .clone()
            .flat_map(|at| [0, 1, 127, 251, 255].map(|byte| (at, byte)))
        {
            let mut crafted = bytes.clone();
            crafted[at] = byte;
            let checksum = crc32fast::hash(&crafted[body.clone()]);
            crafted[start + 4..body.start].copy_from_slice(&checksum.to_le_bytes());
            if let Ok(mut recording) = open(&crafted) {
                let warning = recording.warning().unwrap_or_default();
                assert!(!warning.contains("checksum"), "{at}: {warning}");
                played += usize::from(recording.seek(time, || false).is_ok());
            }
        }
        start = body.end;
    }
    assert!(played > 0);
}

#[test]
fn hostile_records_with_valid_checksums_are_reported_as_damage() {
    let (time, digest) = (Micros::from_secs(2_000), [0; 8]);
    let damage = |changes, is_last, count| {
        let frame = frame(changes, is_last);
        Room::new().damage_of(record::KIND_FRAME, time, &[&digest, &frame], count)
    };
    assert_eq!(damage(Vec::new(), true, 1), Damage::Digest);
    let stranger = vec![ViewChange::PlayerLeft(PlayerId(9))];
    assert_matches!(damage(stranger, true, 1), Damage::Change(_));
    // Two bytes in the file are a hundred times as many in memory.
    let endless = damage(vec![ViewChange::Host(ANN); 5_000], false, 200);
    assert!(endless.to_string().contains("update memory"), "{endless}");

    let huge = Room::new().damage_of(record::KIND_TICK, time, &[&vec![0; 300_000]], 1);
    assert!(huge.to_string().contains("record exceeds"), "{huge}");
    let late = Room::new().damage_of(record::KIND_TICK, Micros(u64::MAX), &[], 1);
    assert_eq!(late, DecodeError::OutOfRange { what: "time" }.into());
    for kind in [
        0,
        record::KIND_START,
        record::KIND_VALUE,
        record::KIND_HANDS,
    ] {
        let damage = Room::new().damage_of(kind, time, &[&[0xff; 20]], 1);
        assert!(matches!(damage, Damage::Malformed(_)), "{kind}");
    }
}

#[test]
fn the_state_has_a_live_value_until_a_commit_replaces_it() {
    let mut room = Room::new();
    room.stream(1, Value::Float(0.5));
    let streamed_at = room.time;
    room.propose(set(cup(1), SPEED, Value::Float(0.7)));
    let mut recording = open(&room.bytes).unwrap();
    for (time, expected) in [(room.time, None), (streamed_at, Some(&Value::Float(0.5)))] {
        recording.seek(time, || false).unwrap();
        let live = recording.state().values().next();
        assert_eq!(live.map(|live| &live.value), expected);
    }
}

#[test]
fn the_live_values_of_a_state_take_bounded_memory() {
    let mut room = Room::new();
    let value = Value::Array(vec![Value::Nil; 5_000]);
    let count = LIVE_MEMORY_MAX / value.memory_bytes() + 10;
    for number in 2..count as u32 {
        room.spawn(number);
        room.stream(number, value.clone());
    }
    let mut recording = open(&room.bytes).unwrap();
    recording.seek(room.time, || false).unwrap();
    let bytes: usize = recording
        .state()
        .values()
        .map(LiveEntry::memory_bytes)
        .sum();
    assert!((LIVE_MEMORY_MAX / 2..=LIVE_MEMORY_MAX).contains(&bytes));
}

#[test]
fn a_seek_reads_only_from_the_nearest_keyframe() {
    struct Counted<'a>(Cursor<&'a [u8]>, &'a Cell<u64>);
    impl Read for Counted<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
            let read = self.0.read(buffer)?;
            self.1.set(self.1.get() + read as u64);
            Ok(read)
        }
    }
    impl Seek for Counted<'_> {
        fn seek(&mut self, to: SeekFrom) -> std::io::Result<u64> {
            self.0.seek(to)
        }
    }
    let mut room = Room::new();
    for byte in 0..=255 {
        let bytes = Value::PackedByteArray(vec![byte; 10_000]);
        room.propose(set(cup(1), SCORE, bytes));
    }
    let read = Cell::new(0);
    let source = Counted(Cursor::new(&room.bytes), &read);
    let mut recording = Recording::open(source, || false).unwrap();
    for mark in [250, 130, 131, 20, 200] {
        let (_, time, digest) = room.marks[mark];
        read.set(0);
        assert_eq!(digest_at(&mut recording, time), digest);
        assert!(read.get() < 2 * KEYFRAME_SPACING_MIN, "{}", read.get());
    }
}

#[test]
fn a_stream_decodes_byte_by_byte_and_is_written_back_unchanged() {
    let mut room = Room::new();
    // This snapshot needs several records.
    for number in 2..9 {
        room.spawn(number);
        let bytes = Value::PackedByteArray(vec![7; 15_000]);
        room.propose(set(cup(number), SCORE, bytes));
    }
    room.snapshot();
    let (mut decoder, mut writer) = (Decoder::default(), Writer::default());
    for byte in &room.bytes {
        decoder.push(&[*byte]);
        if let Some(entry) = decoder.poll().unwrap() {
            writer.write(entry).unwrap();
        }
    }
    assert!(writer.take_bytes() == room.bytes);
}

#[test]
fn a_recording_holds_no_key_hash() {
    let room = Room::with_everything();
    assert!(!room.bytes.windows(15).any(|window| *window == SECRET[..15]));
}
