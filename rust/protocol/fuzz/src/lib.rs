//! Properties that every decoder must satisfy for arbitrary input. `scripts/fuzz` runs them.
//! The protocol's tests include this file, so that it keeps compiling.

use std::fmt::Debug;

use synced_protocol::{
    bytes_io::Reader,
    control::{self, FirstFrame, Message},
    error::DecodeError,
    hlc::HlcTimestamp,
    id::PlayerId,
    input::{
        InputFrame, MAX_BATCH_FRAMES, Pose, Precision, decode_batch, decode_detail, encode_batch,
        encode_detail,
    },
    limits::MAX_VALUE_DEPTH,
    live::{BlockKind, BundleItem, Datagram, LiveDatagram, encode_ping, encode_pong, relay_header},
    messaging::Chunk,
    time::Micros,
    value::Value,
    voice::Speech,
};

/// Checks that a decoded frame re-encodes to no more bytes, and then decodes to the same message.
pub fn frame<M: Message + Debug>(bytes: &[u8]) {
    if let Ok(message) = control::decode::<M>(bytes) {
        reencode_message(&message, bytes.len());
    }
    if let Ok(FirstFrame::Compatible(message)) = control::decode_first::<M>(bytes) {
        reencode_message(&message, bytes.len());
    }
}

fn reencode_message<M: Message + Debug>(message: &M, bytes_max: usize) {
    let frame = control::encode(message).expect("a decoded message must fit in a frame");
    assert!(frame.len() <= bytes_max, "{message:?} has grown");
    let again: M = control::decode(&frame).expect("re-encoded bytes must decode");
    assert_eq!(control::encode(&again), Ok(frame), "{message:?}");
}

/// Runs the same checks as [`frame`] on a value.
pub fn value(bytes: &[u8]) {
    let Ok(value) = Value::from_bytes(bytes) else {
        return;
    };
    let encoded = encode(&value);
    assert!(encoded.len() <= bytes.len(), "{value:?} has grown");
    assert_eq!(value.encoded_len(), encoded.len());
    assert!(value.depth() <= MAX_VALUE_DEPTH);
    let again = Value::from_bytes(&encoded).expect("re-encoded bytes must decode");
    assert_eq!(encode(&again), encoded, "{value:?}");
}

fn encode(value: &Value) -> Vec<u8> {
    let mut bytes = Vec::new();
    value.encode(&mut bytes);
    bytes
}

/// Runs the same checks as [`frame`] on a datagram, and checks that a server can relay it.
pub fn datagram(bytes: &[u8]) {
    match Datagram::decode(bytes) {
        Err(_) => {}
        Ok(Datagram::Ping { sent_at, down_loss }) => {
            assert_eq!(encode_ping(sent_at, down_loss), bytes);
        }
        Ok(Datagram::Pong(pong)) => assert_eq!(encode_pong(&pong), bytes),
        Ok(Datagram::Down { live, .. }) => walk(&live),
        Ok(Datagram::Check(check)) => {
            let (mut receiver, mut writer) = (
                synced_protocol::push::ValueReceiver::default(),
                Default::default(),
            );
            receiver.on_check(
                Default::default(),
                &check,
                &mut writer,
                |_, _| true,
                |answer| assert!(Datagram::decode(&answer).is_ok()),
            );
        }
        Ok(Datagram::Ack(ack)) => assert_eq!(ack.encode(), bytes),
        Ok(Datagram::Values(values)) => {
            // The second pass finds the baselines of the first.
            let mut receiver = synced_protocol::push::ValueReceiver::default();
            let mut next = values;
            next.sequence = next.sequence.wrapping_add(1);
            for values in [values, next] {
                let _ = receiver.receive(values.sent_at, &values, |update, _| {
                    update
                        .packed
                        .coarser(1)
                        .is_none_or(|coarser| coarser.value().is_ok())
                });
            }
        }
        Ok(Datagram::Positions(report)) => {
            let mut entries = report.entries().flatten();
            assert!(entries.all(|(_, position)| position.iter().all(|number| number.is_finite())));
        }
        Ok(Datagram::Demand(demand)) => assert!(demand.entries().count() <= bytes.len()),
        Ok(Datagram::TrackerBundle(bundle)) => {
            let _ = bundle.read(|item| {
                if let BundleItem::Record(_, record, _) = item {
                    record.frames.iter().for_each(assert_sound);
                    record.detail.iter().for_each(|(_, packed)| detail(packed));
                }
                Ok(())
            });
        }
        Ok(Datagram::Up(live)) => {
            walk(&live);
            relay(bytes, &live);
        }
        Ok(Datagram::Messages(packets)) => {
            packets.iter().for_each(|packet| walk_chunks(packet.chunks))
        }
        Ok(Datagram::Forwarded { chunks, .. }) => walk_chunks(chunks),
        Ok(Datagram::Speech(speech)) => relay_speech(&speech),
        Ok(Datagram::RelayedSpeech(relayed)) => relayed.speech().iter().for_each(relay_speech),
        Ok(Datagram::Voice(voice)) => _ = voice.age(Micros::ZERO),
    }
}

fn walk_chunks(bytes: &[u8]) {
    let mut reader = Reader::new(bytes);
    while Chunk::take(&mut reader).is_ok() {}
}

fn relay_speech(speech: &Speech) {
    let mut bytes = Vec::new();
    speech.encode_for_listeners(PlayerId(7), &mut bytes);
    assert!(matches!(Datagram::decode(&bytes), Ok(Datagram::Voice(_))));
}

fn walk(live: &LiveDatagram<'_>) {
    for block in live.blocks().flatten() {
        match block.kind {
            BlockKind::Input { batch } => {
                let _ = decode_batch(batch, live.sent_at, |frame| assert_sound(&frame));
            }
            BlockKind::Aim { aim, .. } => assert_sound_pose(&aim),
            BlockKind::Detail { packed, .. } => detail(packed),
        }
    }
}

fn relay(bytes: &[u8], live: &LiveDatagram<'_>) {
    let player = PlayerId(7);
    let stamp = HlcTimestamp(8);
    let relayed = [&relay_header(player, stamp), &bytes[1..]].concat();
    let Ok(Datagram::Down {
        player: from,
        hlc,
        live: same,
    }) = Datagram::decode(&relayed)
    else {
        panic!("a valid client datagram failed to decode after relaying");
    };
    assert_eq!((from, hlc), (player, stamp));
    let blocks = [live, &same].map(|live| format!("{:?}", live.blocks().collect::<Vec<_>>()));
    assert_eq!(blocks[0], blocks[1]);
}

/// Decodes an 8-byte send time followed by a batch. The samples must be valid and must re-encode
/// with the same timestamps.
pub fn input_batch(bytes: &[u8]) {
    let Some((sent_at, batch)) = bytes.split_first_chunk() else {
        return;
    };
    let sent_at = Micros(u64::from_le_bytes(*sent_at));
    let Ok(frames) = decode(batch, sent_at) else {
        return;
    };
    assert!((1..=MAX_BATCH_FRAMES).contains(&frames.len()));
    frames.iter().for_each(assert_sound);

    let mut encoded = Vec::new();
    encode_batch(&frames, Precision::Exact, sent_at, &mut encoded);
    let again = decode(&encoded, sent_at).expect("re-encoded bytes must decode");
    let times = [&frames, &again].map(|frames| frames.iter().map(|frame| frame.sampled_at));
    let [before, after] = times;
    assert!(before.eq(after), "{frames:?}\n{again:?}");
}

fn decode(batch: &[u8], sent_at: Micros) -> Result<Vec<InputFrame>, DecodeError> {
    let mut frames = Vec::new();
    decode_batch(batch, sent_at, |frame| frames.push(frame))?;
    Ok(frames)
}

/// Checks that a decoded detail re-encodes without loss.
pub fn detail(bytes: &[u8]) {
    let Ok(detail) = decode_detail(bytes, Micros::ZERO) else {
        return;
    };
    let mut encoded = Vec::new();
    encode_detail(&detail, &mut encoded);
    assert_eq!(decode_detail(&encoded, Micros::ZERO), Ok(detail));
}

fn assert_sound_pose(pose: &Pose) {
    assert!(pose.position.is_finite(), "{pose:?}");
    assert!(pose.orientation.is_normalized(), "{pose:?}");
}

fn assert_sound(frame: &InputFrame) {
    assert!(frame.position.is_finite(), "{frame:?}");
    assert!(frame.orientation.is_normalized(), "{frame:?}");
    assert!(frame.linear_velocity.is_finite(), "{frame:?}");
    assert!(frame.angular_velocity.is_finite(), "{frame:?}");
    assert!((0.0..=1.0).contains(&frame.controls.trigger), "{frame:?}");
    assert!((0.0..=1.0).contains(&frame.controls.grip), "{frame:?}");
    for axis in frame.controls.stick {
        assert!((-1.0..=1.0).contains(&axis), "{frame:?}");
    }
}
