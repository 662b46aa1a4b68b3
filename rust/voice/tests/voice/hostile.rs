//! Frames from a sender that means harm.

use opus::{Application, Channels, Encoder};
use synced_protocol::{
    time::Micros,
    voice::{Frame, MAX_FRAME_BYTES, Payload},
};
use synced_testbed::{Purpose, Random};
use synced_voice::{Playout, SAMPLE_RATE};

use crate::{
    call::{Listener, transmit},
    playout::monologue,
    sound::{START, dbfs, noise},
};

#[test]
fn frames_of_another_duration_or_in_stereo_are_ignored() {
    let cases = [
        (Channels::Mono, 480),
        (Channels::Mono, 2880),
        (Channels::Stereo, 1920),
        (Channels::Mono, 960),
    ];
    for (channels, samples) in cases {
        let mut encoder = Encoder::new(SAMPLE_RATE, channels, Application::Audio).unwrap();
        let bytes = encoder
            .encode_vec_float(&noise(60, 0.5)[..samples], MAX_FRAME_BYTES)
            .unwrap();
        let frame = Frame {
            payload: Payload::new(&bytes).unwrap(),
            ..monologue(1)[0].1
        };
        let mut playout = Playout::new().unwrap();
        playout.receive(&frame, START);
        assert_eq!(playout.is_idle(), samples != 960);
    }
}

#[test]
fn garbage_stays_below_the_volume_limit_and_leaves_no_trace() {
    let mut random = Random::new(1, Purpose::Faults);
    let mut garbage = |i: u64| {
        let mut bytes: Vec<u8> = (0..random.below(161))
            .map(|_| random.next_u64() as u8)
            .collect();
        if let Some(header) = bytes.first_mut().filter(|_| random.chance(0.8)) {
            *header = *random.choose(&[0x08, 0x48, 0x78, 0xf8]).unwrap();
        }
        let at = START + Micros::from_millis(i * 10);
        let (sequence, time) = match random.below(if i < 1000 { 200 } else { 6 }) {
            0 => (random.next_u64() as u16, Micros(random.next_u64())),
            1 => (i as u16, Micros::ZERO),
            2 => (i as u16, Micros(u64::MAX)),
            _ => (i as u16 / 2, at),
        };
        let payload = Payload::new(&bytes).unwrap();
        (
            at,
            Frame {
                sequence,
                time,
                loudness: 255,
                is_last: random.chance(0.02),
                payload,
            },
        )
    };
    let mut arrivals: Vec<_> = (0..2000).map(&mut garbage).collect();
    arrivals.extend(transmit(&monologue(26)[1000..], 0.0, 0, 0));
    let mut listener = Listener::new(arrivals);
    let heard = listener.listen(20_000);
    assert!(heard.iter().all(|sample| sample.abs() <= 0.901));
    let loudest = heard.chunks(9600).map(dbfs).fold(f32::MIN, f32::max);
    assert!((-14.0..-9.5).contains(&loudest), "{loudest}");
    listener.listen(5000);
    assert!(dbfs(&listener.listen(400)) > -25.0 && listener.delay_ms() < 60);
}

#[test]
fn a_flood_takes_no_memory_and_is_over_soon() {
    let (at, frame) = monologue(1)[5];
    let flood = (0..50_000).map(|sequence| (at, Frame { sequence, ..frame }));
    let mut listener = Listener::new(flood.collect());
    let mut heard = noise(1500, 0.0);
    assert_eq!(
        allocation_counter::measure(|| listener.fill(&mut heard)).count_total,
        0
    );
    assert!(listener.playout.is_idle());
    assert!(heard.iter().any(|&sample| sample != 0.0));
}
