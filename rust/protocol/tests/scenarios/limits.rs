//! The limits that decoders and encoders enforce: the last valid value and the first invalid one.

use std::assert_matches;

use synced_protocol::{
    bits::BitWriter,
    control::{self, FirstFrame},
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    input::{
        InputFrame, MAX_BATCH_FRAMES, MAX_FRAME_AGE, Pose, Precision, decode_batch, encode_batch,
    },
    limits::{
        MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES, MAX_LIVE_VALUE_BYTES, MAX_VALUE_BYTES, MAX_VALUE_DEPTH,
    },
    live::{
        Block, BlockKind, Datagram, Fit, LiveWriter, MAX_UP_DATAGRAM_BYTES, MAX_VALUE_AGE,
        ROOM_PREFIX_BYTES, relay_header,
    },
    message::{ClientMessage, ServerMessage},
    mutation::{Mutation, Transaction},
    push::Packed,
    time::Micros,
    update::{Cause, Update, ViewChange},
    value::Value,
};

const NODE: NodeId = NodeId(1);
const SENT_AT: Micros = Micros::from_secs(1_000_000);
const PREFACE_BYTES: usize = 16;

/// Returns a message of 12 bytes plus one byte per id.
fn small_numbers(ids: usize) -> ServerMessage {
    ServerMessage::Update(Update {
        log_index: LogIndex(1),
        hlc: Default::default(),
        cause: Cause::Proposal {
            player: Default::default(),
            seq: Default::default(),
        },
        changes: vec![ViewChange::EndScene(vec![NODE; ids])].into(),
        is_last: true,
    })
}

/// A value of this encoded size.
fn value_of_bytes(bytes: usize) -> Value {
    let count_bytes = 1 + usize::from(bytes >= 130) + usize::from(bytes >= 16_387);
    let value = Value::PackedByteArray(vec![7; bytes - 1 - count_bytes]);
    assert_eq!(value.encoded_len(), bytes);
    value
}

fn encoded(value: &Value) -> Vec<u8> {
    let mut bytes = Vec::new();
    value.encode(&mut bytes);
    bytes
}

fn first_block(datagram: &[u8]) -> Result<Block<'_>, DecodeError> {
    match Datagram::decode(datagram)? {
        Datagram::Up(live) => live.blocks().next().unwrap(),
        other => panic!("{other:?}"),
    }
}

fn too_long<T>(what: &'static str, limit: usize) -> Result<T, DecodeError> {
    Err(DecodeError::TooLong { what, limit })
}

#[test]
fn a_full_frame_of_small_numbers_round_trips() {
    let message = small_numbers(MAX_FRAME_BYTES - 14);
    let frame = control::encode(&message).unwrap();
    assert_eq!(frame.len(), MAX_FRAME_BYTES);
    assert_eq!(control::decode(&frame), Ok(message));
}

#[test]
fn an_oversized_frame_is_neither_encoded_nor_decoded() {
    let message = small_numbers(MAX_FRAME_BYTES - 13);
    let refused = too_long("frame", MAX_FRAME_BYTES);
    assert_eq!(control::encode(&message), refused);
    let longer = vec![0; MAX_FRAME_BYTES + 1];
    let refused = too_long("frame", MAX_FRAME_BYTES);
    assert_eq!(control::decode::<ServerMessage>(&longer), refused);
}

#[test]
fn the_preface_counts_towards_the_limit_of_the_first_frame() {
    let message = small_numbers(MAX_FRAME_BYTES - 14 - PREFACE_BYTES);
    let frame = control::encode_first(&message).unwrap();
    assert_eq!(frame.len(), MAX_FRAME_BYTES);
    assert_eq!(
        control::decode_first(&frame),
        Ok(FirstFrame::Compatible(message))
    );

    let message = small_numbers(MAX_FRAME_BYTES - 13 - PREFACE_BYTES);
    assert_eq!(
        control::encode_first(&message),
        too_long("frame", MAX_FRAME_BYTES)
    );
    let longer = [&frame, [0].as_slice()].concat();
    assert_eq!(
        control::decode_first::<ServerMessage>(&longer),
        too_long("frame", MAX_FRAME_BYTES)
    );
}

#[test]
fn a_value_round_trips_up_to_the_size_limit() {
    let largest = value_of_bytes(MAX_VALUE_BYTES);
    assert_eq!(Value::from_bytes(&encoded(&largest)), Ok(largest));
    let larger = encoded(&value_of_bytes(MAX_VALUE_BYTES + 1));
    assert_eq!(
        Value::from_bytes(&larger),
        too_long("value", MAX_VALUE_BYTES)
    );
}

#[test]
fn an_oversized_value_is_refused_inside_a_frame() {
    let frame = |bytes| {
        let step = Mutation::SetProperties {
            node: NODE,
            properties: vec![(PropertyId(0), value_of_bytes(bytes))],
        };
        let message = ClientMessage::Propose {
            seq: ClientSeq(1),
            transaction: Transaction::from(step),
        };
        (control::encode(&message).unwrap(), message)
    };
    let (largest, message) = frame(MAX_VALUE_BYTES);
    assert_eq!(control::decode(&largest), Ok(message));
    let (larger, _) = frame(MAX_VALUE_BYTES + 1);
    let refused = control::decode::<ClientMessage>(&larger);
    assert_eq!(refused, Err(DecodeError::BadMessage));
}

#[test]
fn a_value_round_trips_up_to_the_depth_limit() {
    let wraps: [fn(Value) -> Value; 3] = [
        |inner| Value::Array(vec![inner]),
        |inner| Value::Dictionary(vec![(inner, Value::Nil)]),
        |inner| Value::Dictionary(vec![(Value::Nil, inner)]),
    ];
    // An array has depth 1 whether it is empty or has a plain value.
    let innermost = [Value::Array(vec![Value::Nil]), Value::Array(Vec::new())];
    for (wrap, innermost) in wraps
        .into_iter()
        .flat_map(|wrap| innermost.clone().map(|value| (wrap, value)))
    {
        let nested = |depth| (1..depth).fold(innermost.clone(), |inner, _| wrap(inner));
        let deepest = nested(MAX_VALUE_DEPTH);
        assert_eq!(deepest.depth(), MAX_VALUE_DEPTH);
        assert_eq!(Value::from_bytes(&encoded(&deepest)), Ok(deepest));
        let deeper = encoded(&nested(MAX_VALUE_DEPTH + 1));
        assert_eq!(Value::from_bytes(&deeper), Err(DecodeError::TooDeep));
    }
}

#[test]
fn a_live_value_round_trips_up_to_the_size_limit() {
    let pack = |bytes| Packed::new(&value_of_bytes(bytes), None, &mut Vec::new());
    let largest = pack(MAX_LIVE_VALUE_BYTES).unwrap();
    assert_eq!(largest.value(), Ok(value_of_bytes(MAX_LIVE_VALUE_BYTES)));
    assert_eq!(pack(MAX_LIVE_VALUE_BYTES + 1), None);
}

#[test]
fn an_expired_aim_is_clamped_on_write_and_refused_on_read() {
    let stamp = |age: u64| {
        let mut writer = LiveWriter::default();
        writer.begin(0, SENT_AT);
        let fit = writer.aim(NODE, SENT_AT - Micros(age), &Pose::default());
        assert_eq!(fit, Fit::Written);
        match first_block(writer.bytes()).unwrap().kind {
            BlockKind::Aim { stamp, .. } => SENT_AT - stamp,
            other => panic!("{other:?}"),
        }
    };
    for age in [0, 1, MAX_VALUE_AGE.0] {
        assert_eq!(stamp(age), Micros(age));
    }
    assert_eq!(stamp(MAX_VALUE_AGE.0 + 1), MAX_VALUE_AGE);

    let older = [&[1][..], &[0; 12], &[3], &[0; 8], &[0x80, 0x80, 0x80, 0x01]].concat();
    let refused = first_block(&older).map(|_| ());
    assert_eq!(refused, too_long("age of an aim", MAX_VALUE_AGE.0 as usize));
}

#[test]
fn a_players_datagram_still_fits_when_it_is_relayed() {
    let mut writer = LiveWriter::default();
    writer.begin(0, SENT_AT);
    let still = InputFrame {
        sampled_at: SENT_AT,
        ..InputFrame::default()
    };
    // Blocks of 20 bytes fill the datagram exactly.
    while writer.input(NODE, &[still], Precision::Fine) == Fit::Written {}

    let fullest = writer.bytes();
    assert_eq!(fullest.len(), MAX_UP_DATAGRAM_BYTES);
    assert_matches!(Datagram::decode(fullest), Ok(Datagram::Up(_)));
    let header = relay_header(PlayerId(1), HlcTimestamp::ZERO);
    let relayed = [&header, &fullest[1..]].concat();
    assert_eq!(relayed.len() + ROOM_PREFIX_BYTES, MAX_DATAGRAM_BYTES);
    assert_matches!(Datagram::decode(&relayed), Ok(Datagram::Down { .. }));
}

#[test]
fn an_oversized_datagram_is_refused() {
    let refused = |kind: u8, bytes: usize| {
        let mut datagram = vec![0; bytes];
        datagram[0] = kind;
        Datagram::decode(&datagram).err()
    };
    let (up, down) = (1, 2);
    for (kind, limit) in [(up, MAX_UP_DATAGRAM_BYTES), (down, MAX_DATAGRAM_BYTES)] {
        assert_eq!(refused(kind, limit), None);
        let what = "datagram";
        let too_long = DecodeError::TooLong { what, limit };
        assert_eq!(refused(kind, limit + 1), Some(too_long));
    }
}

#[test]
fn a_batch_holds_the_newest_samples() {
    let frames: Vec<InputFrame> = (0..MAX_BATCH_FRAMES as u64 + 1)
        .map(|index| InputFrame {
            sampled_at: SENT_AT - Micros::from_secs(1) + Micros::from_millis(index),
            ..InputFrame::default()
        })
        .collect();
    let mut bytes = Vec::new();
    encode_batch(&frames, Precision::Fine, SENT_AT, &mut bytes);
    let mut decoded = Vec::new();
    decode_batch(&bytes, SENT_AT, |frame| decoded.push(frame)).unwrap();
    assert_eq!(decoded, frames[1..]);
}

/// The first sample of a batch, at rest at the origin.
fn begin_batch(bits: &mut BitWriter<'_>, rest: u32, precision: u32, age_ticks: u32) {
    bits.put(rest, 6);
    bits.put(precision, 2);
    if rest > 0 {
        // Constant models, Rice codes with parameter 0 for intervals, and no other codes.
        bits.put(0, 6);
        bits.put(0x11, 8);
        bits.put(0, 16);
    }
    bits.put(0, 15);
    bits.put(3, 2);
    bits.put(age_ticks, 24);
    bits.put(0, 1);
    let w_is_largest = 3;
    bits.put(w_is_largest, 2);
    let ratios_bits = [43, 37][precision as usize & 1];
    bits.put_wide(0, ratios_bits);
}

fn batch_of_age(precision: u32, age_ticks: u32) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut bits = BitWriter::new(&mut bytes);
    begin_batch(&mut bits, 0, precision, age_ticks);
    bits.finish();
    bytes
}

/// Returns a batch of two samples that are 1 ms minus `ticks_less` ticks apart. The first sample
/// has the given age.
fn batch_of_interval(precision: u32, age_ticks: u32, ticks_less: i32) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut bits = BitWriter::new(&mut bytes);
    begin_batch(&mut bits, 1, precision, age_ticks);
    bits.put_rice_unsigned(0, 0);
    bits.put_rice(-ticks_less, 0);
    bits.put(0, 1);
    bits.finish();
    bytes
}

const EXACT: u32 = 0;
const FINE: u32 = 1;

/// The age of the newest sample.
fn decode_age(batch: &[u8]) -> Result<Micros, DecodeError> {
    let mut age = Micros::ZERO;
    decode_batch(batch, SENT_AT, |frame| age = SENT_AT - frame.sampled_at)?;
    Ok(age)
}

fn out_of_range(what: &'static str) -> Result<Micros, DecodeError> {
    Err(DecodeError::OutOfRange { what })
}

#[test]
fn an_expired_sample_is_clamped_on_write_and_refused_on_read() {
    for age in [MAX_FRAME_AGE, MAX_FRAME_AGE + Micros(1)] {
        let frame = InputFrame {
            sampled_at: SENT_AT - age,
            ..InputFrame::default()
        };
        for precision in [Precision::Exact, Precision::Fine, Precision::Coarse] {
            let mut bytes = Vec::new();
            encode_batch(&[frame], precision, SENT_AT, &mut bytes);
            assert_eq!(decode_age(&bytes), Ok(MAX_FRAME_AGE));
        }
    }
    let oldest = MAX_FRAME_AGE.0 as u32;
    for (precision, oldest) in [(EXACT, oldest), (FINE, oldest / 10)] {
        let age = decode_age(&batch_of_age(precision, oldest));
        assert_eq!(age, Ok(MAX_FRAME_AGE));
        let age = decode_age(&batch_of_age(precision, oldest + 1));
        assert_eq!(age, out_of_range("sample time"));
    }
}

#[test]
fn a_sample_later_than_its_datagram_or_out_of_order_is_refused() {
    assert_eq!(
        decode_age(&batch_of_interval(FINE, 100, 0)),
        Ok(Micros::ZERO)
    );
    let behind = decode_age(&batch_of_interval(FINE, 99, 0));
    assert_eq!(behind, out_of_range("sample time"));
    let same = decode_age(&batch_of_interval(FINE, 100, 100));
    assert_eq!(same, Ok(Micros::from_millis(1)));
    let before = decode_age(&batch_of_interval(FINE, 100, 101));
    assert_eq!(before, out_of_range("interval between samples"));
}

#[test]
fn the_time_of_a_sample_does_not_overflow() {
    for age_ticks in [0, 999] {
        let batch = batch_of_interval(EXACT, age_ticks, 0);
        let result = decode_batch(&batch, Micros(u64::MAX), |_| {});
        let refused = DecodeError::OutOfRange {
            what: "sample time",
        };
        assert_eq!(result, Err(refused));
    }
}

#[test]
fn an_unknown_precision_or_model_is_refused() {
    let two_samples = |precision: u32, position_model: u32, orientation_model: u32| {
        let mut bytes = Vec::new();
        let mut bits = BitWriter::new(&mut bytes);
        bits.put(1, 6);
        bits.put(precision, 2);
        bits.put(position_model, 2);
        bits.put(orientation_model, 2);
        bits.put(0, 26);
        bits.put_wide(0, 64);
        bits.finish();
        decode_age(&bytes)
    };
    assert_eq!(two_samples(3, 0, 0), out_of_range("precision"));
    assert_eq!(two_samples(FINE, 3, 0), out_of_range("model"));
    assert_eq!(two_samples(FINE, 0, 3), out_of_range("model"));
}
