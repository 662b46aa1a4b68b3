//! The jitter buffer under loss, jitter, stalls and drift.

use std::sync::LazyLock;

use synced_protocol::{live::Loss, time::Micros, voice::Frame};
use synced_voice::{SAMPLE_RATE, Sender};

use crate::{
    call::{Listener, transmit},
    sound::{Microphone, SAMPLES_PER_MS, START, dbfs, silence, speech, unfiltered},
};

/// The delay without loss, in milliseconds: 26.5 in the sender, and a margin.
const NORMAL_MS: std::ops::RangeInclusive<u64> = 27..=35;

/// Speech without pauses. The payloads repeat, because encoding takes most of a test's time.
pub(crate) fn monologue(seconds: usize) -> Vec<(Micros, Frame)> {
    static SENT: LazyLock<Vec<(Micros, Frame)>> = LazyLock::new(|| {
        let mut microphone = Microphone::new(unfiltered());
        // Without a model, the sender adds no delay.
        microphone.sender = Sender::new(SAMPLE_RATE, None).unwrap();
        microphone.sender.report_loss(Loss(500));
        microphone.hear(&speech(2000, SAMPLE_RATE))
    });
    let frame = |i: usize| {
        let (at, frame) = SENT[i % SENT.len()];
        let shift = Micros::from_millis((i - i % SENT.len()) as u64 * 20);
        (
            at + shift,
            Frame {
                sequence: i as u16,
                time: frame.time + shift,
                ..frame
            },
        )
    };
    (0..seconds * 50).map(frame).collect()
}

fn hear(sent: &[(Micros, Frame)], millis: usize) -> Vec<f32> {
    Listener::new(transmit(sent, 0.0, 0, 0)).listen(millis)
}

fn assert_normal_delay(listener: &Listener) {
    assert!(listener.playout.is_speaking());
    assert!(
        NORMAL_MS.contains(&listener.delay_ms()),
        "{} ms at {:?}",
        listener.delay_ms(),
        listener.now
    );
}

#[test]
fn a_talk_spurt_ends_even_if_its_last_frame_is_lost() {
    let sent =
        Microphone::new(unfiltered()).hear(&[speech(400, SAMPLE_RATE), silence(500)].concat());
    for frames in [&sent[..], &sent[..16]] {
        let mut listener = Listener::new(transmit(frames, 0.0, 0, 0));
        assert!(listener.playout.is_idle());
        listener.listen(180);
        assert!(listener.playout.is_speaking() && listener.playout.level() > 0.7);
        listener.listen(800);
        assert!(listener.playout.is_idle() && listener.playout.level() == 0.0);
        assert_eq!(listener.listen(100), silence(100));
    }
}

#[test]
fn duplicates_and_a_wrapping_sequence_change_nothing() {
    let sent = monologue(1);
    let wrap = |&(at, frame): &(Micros, Frame)| {
        let frame = Frame {
            sequence: frame.sequence.wrapping_sub(20),
            ..frame
        };
        [
            (at, frame),
            (at, frame),
            (at + Micros::from_millis(70), frame),
        ]
    };
    let repeated: Vec<_> = sent.iter().flat_map(wrap).collect();
    assert!(hear(&repeated, 1200) == hear(&sent, 1200));
}

#[test]
fn reordered_frames_are_played_in_order() {
    let sent = monologue(2);
    let mut overtaking = sent.clone();
    for (at, _) in overtaking.iter_mut().skip(11).step_by(2) {
        *at = *at - Micros::from_millis(30);
    }
    assert!(hear(&overtaking, 2400) == hear(&sent, 2400));
}

#[test]
fn a_lost_frame_is_restored_from_the_next_at_the_default_bitrate() {
    let heard = |sent: &[(Micros, Frame)]| hear(sent, 4200).split_off(2000 * SAMPLES_PER_MS);
    let mut sent = monologue(4);
    // The first loss makes the playout wait for the copies.
    sent.remove(3);
    let whole = heard(&sent);
    // These frames begin syllables, which concealment cannot guess.
    sent.retain(|(_, frame)| frame.sequence < 100 || frame.sequence % 10 != 3);
    let error: Vec<f32> = heard(&sent)
        .iter()
        .zip(&whole)
        .map(|(a, b)| a - b)
        .collect();
    assert!(
        dbfs(&error) < dbfs(&whole) - 9.0,
        "{} and {}",
        dbfs(&error),
        dbfs(&whole)
    );
}

#[test]
fn error_correction_is_awaited_only_while_frames_get_lost() {
    let sent = monologue(10);
    let arrivals = [
        transmit(&sent[..150], 0.05, 0, 1),
        transmit(&sent[150..], 0.0, 0, 0),
    ]
    .concat();
    let mut listener = Listener::new(arrivals);
    listener.listen(3500);
    assert!(
        (46..=52).contains(&listener.delay_ms()),
        "{}",
        listener.delay_ms()
    );
    listener.listen(6000);
    assert_normal_delay(&listener);
}

#[test]
fn the_delay_covers_jitter_and_no_more() {
    for seed in 0..4 {
        let mut listener = Listener::new(transmit(&monologue(6), 0.05, 30, seed));
        listener.listen(3000);
        for _ in 0..25 {
            listener.listen(100);
            assert!(
                (68..=92).contains(&listener.delay_ms()),
                "{}",
                listener.delay_ms()
            );
        }
    }
}

#[test]
fn the_delay_is_normal_within_a_second_of_a_stall() {
    for stall in [60, 150, 400, 3000].map(Micros::from_millis) {
        let (from, sent) = (START + Micros::from_secs(2), monologue(7));
        let hold = |&(at, frame): &(Micros, Frame)| {
            (if at > from { at.max(from + stall) } else { at }, frame)
        };
        let held: Vec<_> = sent.iter().map(hold).collect();
        let mut listener = Listener::new(transmit(&held, 0.0, 0, 0));
        listener.listen(3040 + stall.0 as usize / 1000);
        assert_normal_delay(&listener);

        let mut listener = Listener::new(transmit(&sent, 0.0, 0, 0));
        listener.listen(2000);
        listener.now = listener.now + stall;
        listener.listen(1000);
        assert_normal_delay(&listener);
    }
}

#[test]
fn the_delay_covers_hitches_that_recur_every_few_seconds() {
    let mut sent = monologue(14);
    for (at, _) in sent.iter_mut().skip(50).step_by(125) {
        *at = *at + Micros::from_millis(18);
    }
    let mut listener = Listener::new(transmit(&sent, 0.0, 0, 0));
    listener.listen(8000);
    for _ in 0..50 {
        listener.listen(100);
        assert!(
            (45..=54).contains(&listener.delay_ms()),
            "{}",
            listener.delay_ms()
        );
    }
}

#[test]
fn a_late_frame_is_not_concealed_before_its_samples_are_needed() {
    let sent = monologue(1);
    let mut listener = Listener::new(transmit(&sent[..5], 0.0, 0, 0));
    listener.listen((sent[4].0 - START).0 as usize / 1000 + 50);
    let (mut playout, now, mut block) = (listener.playout, listener.now, silence(20));
    assert!(playout.pull_received(&mut block, now) < block.len());
    assert_eq!(playout.pull_received(&mut block, now), 0);
    playout.receive(&sent[5].1, now);
    assert_eq!(playout.pull_received(&mut block, now), block.len());
}

#[test]
fn speech_goes_on_when_the_network_becomes_slower() {
    let mut sent = monologue(4);
    sent[100..]
        .iter_mut()
        .for_each(|(at, _)| *at = *at + Micros::from_millis(300));
    let mut listener = Listener::new(transmit(&sent, 0.0, 0, 0));
    listener.listen(2400);
    assert!(
        listener
            .listen(1000)
            .chunks(200 * SAMPLES_PER_MS)
            .all(|syllable| dbfs(syllable) > -27.0)
    );
    assert!(
        NORMAL_MS.contains(&(listener.delay_ms() - 300)),
        "{}",
        listener.delay_ms()
    );
}

fn assert_no_drift(seconds: usize, ppm: i64) {
    for ppm in [ppm, -ppm] {
        let mut listener = Listener::new(transmit(&monologue(seconds), 0.0, 0, 0));
        listener.block_ns = listener.block_ns.saturating_add_signed(2 * ppm);
        listener.listen(1000);
        for _ in 0..(seconds - 2) * 5 {
            assert!(dbfs(&listener.listen(200)) > -25.0);
            assert!(
                (27..=37).contains(&listener.delay_ms()),
                "{}",
                listener.delay_ms()
            );
        }
    }
}

#[test]
fn clocks_that_differ_much_do_not_change_the_delay() {
    assert_no_drift(30, 2000);
}

#[test]
#[ignore = "plays an hour of speech"]
fn half_an_hour_without_pauses_does_not_change_the_delay() {
    assert_no_drift(1800, 200);
}

#[test]
fn the_mouth_opens_and_closes_with_the_sound() {
    let mut listener = Listener::new(transmit(&monologue(1), 0.0, 0, 0));
    let mut loud_blocks = 0;
    for _ in 0..700 {
        let block = listener.listen(2);
        let level = listener.playout.level();
        if dbfs(&block) > -30.0 {
            loud_blocks += 1;
            assert!(level > 0.0, "{:?}", listener.now);
        } else if loud_blocks == 0 && !listener.playout.is_speaking() {
            assert_eq!(level, 0.0);
        }
    }
    assert!(loud_blocks > 100 && listener.playout.level() == 0.0);
}

#[test]
fn a_restarted_sender_is_heard_whatever_its_sequence() {
    for jump in [0u16.wrapping_sub(50), 0u16.wrapping_sub(3), 9_000, 40_000] {
        let mut sent = monologue(3);
        sent[50..]
            .iter_mut()
            .for_each(|(_, frame)| frame.sequence = frame.sequence.wrapping_add(jump));
        let mut listener = Listener::new(transmit(&sent, 0.0, 0, 0));
        listener.listen(1260);
        assert!(dbfs(&listener.listen(200)) > -25.0, "{jump}");
        listener.listen(1000);
        assert_normal_delay(&listener);
    }
}

#[test]
fn playing_does_not_allocate() {
    let mut listener = Listener::new(transmit(&monologue(3), 0.1, 60, 1));
    let mut heard = silence(3500);
    assert_eq!(
        allocation_counter::measure(|| listener.fill(&mut heard)).count_total,
        0
    );
    assert!(dbfs(&heard) > -26.0);
}
