//! The datagrams and settings of voice.

use synced_protocol::{
    control,
    id::{NodeId, PlayerId},
    live::Datagram,
    message::ClientMessage,
    time::Micros,
    voice::*,
};

use crate::golden::hex;

const SPEAKER: PlayerId = PlayerId(3);
const SPEECH: &str = "e4 0500000000000000 0000803f 00000000 000000c0 1900 # loudness and source
                      84 0201 0700 aabb # last frame on channel 2, sequence, time, payload";

fn speech() -> Speech {
    Speech {
        scope: Scope::Channel(2),
        source: Some(Source {
            node: Some(NodeId(5)),
            position: [1.0, 0.0, -2.0],
            range_m: 25,
        }),
        frame: Frame {
            sequence: 258,
            time: Micros::from_millis(7),
            loudness: 100,
            is_last: true,
            payload: Payload::new(&[0xaa, 0xbb]).unwrap(),
        },
    }
}

#[test]
fn a_frame_keeps_its_content_on_every_hop_and_listeners_get_no_source() {
    let (mut up, mut relayed, mut down) = (Vec::new(), Vec::new(), Vec::new());
    speech().encode(&mut up);
    speech().encode_relayed(SPEAKER, &[PlayerId(9)], &mut relayed);
    speech().encode_for_listeners(SPEAKER, &mut down);
    assert_eq!(up, [hex("0d"), hex(SPEECH)].concat());
    assert_eq!(relayed, [hex("0e 03 01 09000000"), hex(SPEECH)].concat());
    assert_eq!(down, hex("0f 03 84 0201 0700 aabb"));

    let [
        Ok(Datagram::Speech(up)),
        Ok(Datagram::RelayedSpeech(relayed)),
        Ok(Datagram::Voice(down)),
    ] = [&up, &relayed, &down].map(|bytes| Datagram::decode(bytes))
    else {
        panic!("a datagram was not decoded");
    };
    assert_eq!((up, relayed.speech()), (speech(), Ok(speech())));
    assert!(relayed.blocked().eq([PlayerId(9)]));
    assert_eq!(
        (down.speaker, down.frame.payload),
        (SPEAKER, up.frame.payload)
    );
    let ages = [3 * 65_536 + 47, 3 * 65_536 - 47].map(|now| down.age(Micros::from_millis(now)));
    assert_eq!(ages, [Micros::from_millis(40), Micros::ZERO]);
}

#[test]
fn a_malformed_frame_is_refused() {
    let too_long = [hex("0d 00 00 0000 0000"), vec![0; MAX_FRAME_BYTES + 1]].concat();
    assert!(Datagram::decode(&too_long[..too_long.len() - 1]).is_ok());
    let unknown_channel = hex("0d 00 22 0000 0000");
    let not_a_position = hex("0d 80 0000000000000000 0000c07f 00000000 00000000 0000 00 0000 0000");
    for bytes in [
        too_long,
        unknown_channel,
        not_a_position,
        hex("0d 00 00 0000 00"),
    ] {
        assert!(Datagram::decode(&bytes).is_err(), "{bytes:02x?}");
    }
}

#[test]
fn settings_have_a_fixed_encoding() {
    let settings = VoiceSettings {
        channels: 5,
        muted: vec![PlayerId(7)],
        ..VoiceSettings::default()
    };
    let frame = control::encode(&ClientMessage::Voice(settings)).unwrap();
    assert_eq!(frame, hex("0c 04 05 01 07 00"));
}

#[test]
fn only_frames_that_are_missing_within_a_talk_spurt_count_as_lost() {
    let percent = |numbers: &mut dyn Iterator<Item = u16>, last: u16| {
        let mut meter = FrameLoss::default();
        for number in numbers {
            let frame = Frame {
                sequence: number.wrapping_sub(150),
                is_last: number % 10 == last,
                ..speech().frame
            };
            meter.record(Micros::ZERO, &frame);
        }
        assert_eq!(meter.loss(Micros::from_secs(6)), None);
        (meter.loss(Micros::ZERO).unwrap().ratio() * 100.0).round()
    };
    assert_eq!(percent(&mut (0..200).filter(|n| n % 10 != 5), 10), 10.0);
    assert_eq!(percent(&mut (0..200).filter(|n| n % 10 != 5), 4), 0.0);
    assert_eq!(percent(&mut (0..200).filter(|n| n % 40 < 30), 10), 0.0);
    assert_eq!(percent(&mut (0..200).flat_map(|n| [n ^ 1; 2]), 10), 0.0);
}
