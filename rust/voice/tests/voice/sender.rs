//! Activation, filters, bytes and times of the sending side.

use opus::{Channels, Decoder};
use synced_protocol::{live::Loss, time::Micros, voice::Frame};
use synced_voice::{Activation, NoiseModel, SAMPLE_RATE, Sender, SenderSettings, VoiceError};

use crate::{
    call::{Listener, transmit},
    sound::{
        Microphone, SAMPLES_PER_MS, START, WEIGHTS, dbfs, model, noise, silence, speech, unfiltered,
    },
};

fn always() -> SenderSettings {
    SenderSettings {
        activation: Activation::Always,
        ..unfiltered()
    }
}

fn scaled(sound: &[f32], gain: f32) -> Vec<f32> {
    sound.iter().map(|sample| sample * gain).collect()
}

/// What was sent, placed by the frames' times.
fn decoded(sent: &[(Micros, Frame)], millis: usize) -> Vec<f32> {
    let mut decoder = Decoder::new(SAMPLE_RATE, Channels::Mono).unwrap();
    let mut sound = silence(millis);
    for (_, frame) in sent {
        let position = (frame.time - START).0 as usize * SAMPLES_PER_MS / 1000;
        decoder
            .decode_float(&frame.payload, &mut sound[position..][..960], false)
            .unwrap();
    }
    sound
}

/// The mean time of a sound's energy, in milliseconds.
fn center_ms(sound: &[f32]) -> f64 {
    let energies = || sound.iter().map(|&sample| f64::from(sample * sample));
    let weighted: f64 = energies()
        .enumerate()
        .map(|(i, energy)| i as f64 * energy)
        .sum();
    weighted / energies().sum::<f64>() / SAMPLES_PER_MS as f64
}

#[test]
fn nothing_is_sent_in_silence_or_steady_noise() {
    for settings in [unfiltered(), SenderSettings::default(), always()] {
        for sound in [silence(1000), noise(1000, 0.003)] {
            let mut microphone = Microphone::new(settings);
            microphone.hear(&sound);
            assert_eq!(microphone.hear(&sound).len(), 0, "{settings:?}");
            assert!(!microphone.sender.is_speaking());
        }
    }
}

#[test]
fn a_talk_spurt_bridges_short_gaps_and_announces_its_end() {
    let mut microphone = Microphone::new(unfiltered());
    let word = speech(400, SAMPLE_RATE);
    let mut sent =
        microphone.hear(&[&silence(500), &word, &silence(100), &word[..14_400]].concat());
    assert!(microphone.sender.is_speaking() && microphone.sender.level() > 0.7);
    sent.extend(microphone.hear(&silence(1000)));
    assert_eq!(microphone.sender.level(), 0.0);
    let frames: Vec<Frame> = sent.iter().map(|(_, frame)| *frame).collect();
    assert_eq!(frames[0].sequence, 26);
    assert!(
        frames
            .windows(2)
            .all(|pair| pair[1].sequence == pair[0].sequence + 1)
    );
    assert_eq!(
        frames.iter().position(|frame| frame.is_last),
        Some(frames.len() - 1)
    );
    assert!((53..=59).contains(&frames.len()), "{}", frames.len());
    assert_eq!(frames.iter().map(|frame| frame.loudness).max(), Some(109));
}

#[test]
fn a_soft_onset_is_not_clipped() {
    let hiss: Vec<f32> = noise(66, 0.06)
        .windows(6)
        .map(|w| w.iter().sum::<f32>() / 18.0)
        .collect();
    let sound = [
        silence(510),
        hiss.clone(),
        speech(200, SAMPLE_RATE),
        silence(500),
    ]
    .concat();
    let sent = Microphone::new(unfiltered()).hear(&sound);
    let heard = decoded(&sent, 1300);
    let first = dbfs(&heard[510 * SAMPLES_PER_MS..][..20 * SAMPLES_PER_MS]);
    assert!(dbfs(&hiss) < -45.0 && first > dbfs(&hiss) - 8.0, "{first}");
}

#[test]
fn push_to_talk_follows_the_key_and_muting_overrides_it() {
    let released = SenderSettings {
        activation: Activation::PushToTalk,
        ..unfiltered()
    };
    let held = SenderSettings {
        is_talking: true,
        ..released
    };
    let muted = SenderSettings {
        is_muted: true,
        ..held
    };
    let mut microphone = Microphone::new(released);
    for (settings, frames, ends) in [
        (released, 0, 0),
        (held, 20, 0),
        (released, 3, 1),
        (held, 20, 0),
        (muted, 1, 1),
    ] {
        microphone.sender.set_settings(settings);
        let sent = microphone.hear(&speech(400, SAMPLE_RATE));
        let last = sent.iter().filter(|(_, frame)| frame.is_last).count();
        assert_eq!((sent.len(), last), (frames, ends), "{settings:?}");
        assert!(!settings.is_muted || sent[0].1.loudness == 0);
    }
}

#[test]
fn frames_stay_within_the_bitrate_on_average() {
    let dense = speech(6000, SAMPLE_RATE).into_iter().zip(noise(6000, 0.3));
    let dense: Vec<f32> = dense
        .map(|(voice, noise)| voice * (1.0 + noise * 3.0))
        .collect();
    for (bitrate, bytes) in [(16_000, 40), (32_000, 80)] {
        let mut microphone = Microphone::new(SenderSettings {
            bitrate,
            ..unfiltered()
        });
        let sent = &microphone.hear(&dense)[100..];
        let total: usize = sent.iter().map(|(_, frame)| frame.payload.len()).sum();
        assert!(
            (bytes * 9 / 10..=bytes).contains(&(total / sent.len())),
            "{total} / {}",
            sent.len()
        );
    }
}

#[test]
fn a_frames_time_is_that_of_its_sound_at_any_rate_and_with_any_filter() {
    let echo = SenderSettings {
        echo_cancellation: true,
        ..unfiltered()
    };
    let cases = [
        (unfiltered(), 48_000),
        (unfiltered(), 44_100),
        (unfiltered(), 16_000),
        (SenderSettings::default(), 96_000),
        (echo, 48_000),
    ];
    for (settings, rate) in cases {
        let pause = vec![0.0; rate as usize / 2];
        let sound = [pause.clone(), speech(200, rate), pause].concat();
        let heard = decoded(&Microphone::with_rate(settings, rate).hear(&sound), 1200);
        let center = center_ms(&heard);
        assert!(
            (center - 600.0).abs() < 4.0,
            "{center} at {rate} Hz with {settings:?}"
        );
    }
}

#[test]
fn mouth_to_ear_takes_at_most_48_ms_more_than_the_network() {
    let sound = [vec![0.0; 22_050], speech(200, 44_100), vec![0.0; 22_050]].concat();
    let sent = Microphone::with_rate(SenderSettings::default(), 44_100).hear(&sound);
    let heard = Listener::new(transmit(&sent, 0.0, 0, 0)).listen(1300);
    let delay_ms = center_ms(&heard) - 600.0 - 40.0;
    assert!((40.0..=48.0).contains(&delay_ms), "{delay_ms}");
}

#[test]
fn capture_times_are_smoothed_but_follow_lost_samples() {
    let mut sender = Microphone::new(always()).sender;
    let mut times = Vec::new();
    for (i, block) in speech(2000, SAMPLE_RATE).chunks(480).enumerate() {
        let stereo: Vec<[f32; 2]> = block.iter().map(|&sample| [sample, sample]).collect();
        let late_ms = i % 3 * 7 + if i >= 100 { 93 } else { 0 };
        let time = START + Micros::from_millis((i * 10 + late_ms) as u64);
        sender.capture(&stereo, time, |frame| times.push(frame.time));
    }
    let steps = times.windows(2).map(|pair| (pair[1] - pair[0]).0);
    let uneven: Vec<u64> = steps.filter(|step| step.abs_diff(20_000) > 1000).collect();
    assert!(matches!(uneven[..], [105_000..=120_000]), "{uneven:?}");
}

#[test]
fn noise_is_suppressed_the_more_the_louder_it_is_and_speech_is_kept() {
    let words = [silence(600), speech(400, SAMPLE_RATE)].concat().repeat(4);
    for (peak, expected_db) in [(0.0003, -1.0..1.0), (0.004, 3.0..12.0), (0.03, 15.0..30.0)] {
        let sound: Vec<f32> = words
            .iter()
            .zip(noise(4000, peak))
            .map(|(a, b)| a + b)
            .collect();
        let [with, without] = [true, false].map(|noise_suppression| {
            let settings = SenderSettings {
                noise_suppression,
                ..unfiltered()
            };
            let heard = decoded(&Microphone::new(settings).hear(&sound), 4100);
            [2800, 3100].map(|ms| dbfs(&heard[ms * SAMPLES_PER_MS..][..150 * SAMPLES_PER_MS]))
        });
        assert!(
            (without[0] - with[0]).abs() < 1.5 && expected_db.contains(&(without[1] - with[1])),
            "{peak}: {with:?} and {without:?}"
        );
    }
}

#[test]
fn quiet_and_loud_microphones_come_out_alike_and_noise_alone_is_not_amplified() {
    let heard = |sound: &[f32], input_dbfs: f32| {
        let gain = 10f32.powf((input_dbfs - dbfs(sound)) / 20.0);
        let sound: Vec<f32> = sound.iter().map(|sample| sample * gain).collect();
        let mut microphone = Microphone::new(SenderSettings {
            gain_control: true,
            ..always()
        });
        dbfs(&decoded(&microphone.hear(&sound), 3100)[1000 * SAMPLES_PER_MS..])
    };
    let words = [silence(400), speech(600, SAMPLE_RATE)].concat().repeat(3);
    let (quiet, loud) = (heard(&words, -40.0), heard(&words, -15.0));
    assert!(
        (quiet - loud).abs() < 1.5 && quiet > -30.0,
        "{quiet} and {loud}"
    );
    assert!(heard(&noise(3000, 1.0), -40.0) < -39.0);
}

#[test]
fn loud_clatter_does_not_open_the_gate_but_softer_speech_does() {
    for settings in [unfiltered(), SenderSettings::default()] {
        let mut microphone = Microphone::new(settings);
        // A key is struck five times per second, and rings for 20 ms.
        let clatter: Vec<f32> = noise(3000, 0.5)
            .iter()
            .enumerate()
            .map(|(i, sample)| sample * (0.001 + (((i + 4800) % 9600) as f32 / -200.0).exp()))
            .collect();
        // The first strokes may be taken for consonants.
        microphone.hear(&clatter);
        assert_eq!(microphone.hear(&clatter).len(), 0);
        assert!(
            microphone
                .hear(&scaled(&speech(400, SAMPLE_RATE), 0.2))
                .len()
                >= 15
        );
    }
}

#[test]
fn a_constant_offset_does_not_hide_quiet_speech() {
    let words = [silence(400), speech(600, SAMPLE_RATE)].concat().repeat(3);
    let [without, with] = [0.0, 0.1].map(|offset| {
        let sound: Vec<f32> = words.iter().map(|sample| 0.15 * sample + offset).collect();
        dbfs(
            &decoded(
                &Microphone::new(SenderSettings::default()).hear(&sound),
                3100,
            )[2000 * SAMPLES_PER_MS..],
        )
    });
    assert!((without - with).abs() < 2.0, "{without} and {with}");
}

#[test]
fn gain_follows_a_change_of_level_within_three_seconds() {
    let words = [silence(200), speech(800, SAMPLE_RATE)].concat().repeat(4);
    for gains in [[1.0, 0.2], [1.0, 0.45], [0.2, 1.0]] {
        let sound = gains.map(|gain| scaled(&words, gain)).concat();
        let heard = decoded(
            &Microphone::new(SenderSettings::default()).hear(&sound),
            8100,
        );
        let [before, after] =
            [3200, 7200].map(|ms| dbfs(&heard[ms * SAMPLES_PER_MS..][..200 * SAMPLES_PER_MS]));
        assert!(
            (before - after).abs() < 3.0,
            "{gains:?}: {before} and {after}"
        );
    }
}

#[test]
fn a_hum_that_is_there_as_the_microphone_opens_is_not_taken_for_a_voice() {
    let hum: Vec<f32> = (0..2 * SAMPLE_RATE)
        .map(|i| 0.04 * ((i % 400) as f32 / 400.0 - 0.5))
        .collect();
    let heard = decoded(&Microphone::new(SenderSettings::default()).hear(&hum), 2100);
    let change_db = dbfs(&heard[400 * SAMPLES_PER_MS..]) - dbfs(&hum);
    assert!(change_db < -15.0, "{change_db}");
}

#[test]
fn a_steady_tone_is_sent_without_voice_activation() {
    let tone: Vec<f32> = (0..SAMPLE_RATE)
        .map(|i| 0.3 * (std::f32::consts::TAU * (i % 120) as f32 / 120.0).sin())
        .collect();
    let mut microphone = Microphone::new(SenderSettings {
        gain_control: true,
        ..always()
    });
    assert_eq!(microphone.hear(&tone.repeat(20)).len(), 1000);
    assert!(microphone.sender.level() > 0.5);
}

#[test]
fn error_correction_begins_with_loss_and_ends_after_it() {
    let (mut microphone, sound) = (Microphone::new(always()), speech(2000, SAMPLE_RATE));
    let mut protected = |loss, repeats| {
        microphone.sender.report_loss(loss);
        let sent = microphone.hear(&sound.repeat(repeats));
        // The second bit of a SILK frame announces the copy: RFC 6716, section 4.2.3.
        let latest = sent.iter().rev().take(100);
        latest
            .filter(|(_, frame)| frame.payload[1] & 0x40 != 0)
            .count()
    };
    assert_eq!(protected(Loss::NONE, 4), 0);
    assert!(protected(Loss(500), 1) > 50);
    assert_eq!(protected(Loss::NONE, 6), 0);
}

#[test]
fn echo_cancellation_removes_what_the_loudspeakers_play() {
    let played: Vec<f32> = speech(3000, SAMPLE_RATE)
        .iter()
        .zip(noise(3000, 2.0))
        .map(|(a, b)| a * (1.0 + b))
        .collect();
    let echo: Vec<f32> = silence(60)
        .into_iter()
        .chain(played.iter().map(|sample| sample * 0.4))
        .collect();
    let loudness = |echo_cancellation| {
        let mut microphone = Microphone::new(SenderSettings {
            echo_cancellation,
            ..always()
        });
        let sent = microphone.hear_while_playing(&echo, &played);
        dbfs(&decoded(&sent, 3100)[2000 * SAMPLES_PER_MS..])
    };
    let (with, without) = (loudness(true), loudness(false));
    assert!(with < without - 25.0, "{with} and {without}");
}

#[test]
fn echo_is_cancelled_with_the_blocks_and_the_delay_of_android() {
    const RATE: u32 = 44_100;
    const MIX: usize = 1_024;
    const BLOCK: usize = 2_048;
    let played = speech(6000, RATE).into_iter().zip(noise(6000, 2.0));
    let played: Vec<[f32; 1]> = played.map(|(a, b)| [a * (1.0 + b)]).collect();
    for delay_ms in [60, 200] {
        let delayed =
            std::iter::repeat_n(0.0, delay_ms * 44).chain(played.iter().map(|[sample]| *sample));
        let echo: Vec<_> = delayed.map(|sample| [sample * 0.4]).collect();
        let loudness = |echo_cancellation| {
            let settings = SenderSettings {
                echo_cancellation,
                ..always()
            };
            let mut microphone = Microphone::with_rate(settings, RATE);
            let (mut sent, mut mixed, mut recorded) = (Vec::new(), 0, 0);
            // Each frame at 72 fps passes on the blocks that are complete.
            for now in (0..played.len()).step_by(RATE as usize / 72) {
                let (mixed_to, recorded_to) = (now - now % MIX, now - now % BLOCK);
                let reference = &played[std::mem::replace(&mut mixed, mixed_to)..mixed_to];
                microphone.sender.echo_reference(reference, RATE).unwrap();
                let time = START + Micros(recorded as u64 * 1_000_000 / u64::from(RATE));
                let block = &echo[std::mem::replace(&mut recorded, recorded_to)..recorded_to];
                if !block.is_empty() {
                    (microphone.sender).capture(block, time, |frame| sent.push((time, frame)));
                }
            }
            dbfs(&decoded(&sent, 6100)[3000 * SAMPLES_PER_MS..])
        };
        let (with, without) = (loudness(true), loudness(false));
        assert!(with < without - 25.0, "{delay_ms} ms: {with} and {without}");
    }
}

#[test]
fn speech_over_an_echo_keeps_its_level() {
    let words = [silence(2000), speech(2000, SAMPLE_RATE)].concat();
    let played = scaled(&noise(4000, 1.0), 0.2);
    let heard = |echo_gain: f32, echo_cancellation| {
        let echo = silence(60).into_iter().chain(scaled(&played, echo_gain));
        let sound: Vec<f32> = words.iter().zip(echo).map(|(a, b)| a + b).collect();
        let mut microphone = Microphone::new(SenderSettings {
            echo_cancellation,
            ..always()
        });
        decoded(&microphone.hear_while_playing(&sound, &played), 4100)
    };
    let alone = heard(0.0, false);
    for echo_gain in [0.0, 0.3] {
        let together = heard(echo_gain, true);
        for ms in (2200..3800).step_by(200) {
            let [expected, level] = [&alone, &together]
                .map(|sound| dbfs(&sound[ms * SAMPLES_PER_MS..][..200 * SAMPLES_PER_MS]));
            assert!(
                (expected - level).abs() < 1.0,
                "{echo_gain} at {ms}: {level} for {expected}"
            );
        }
    }
}

#[test]
fn silence_clipping_and_new_sample_rates_cause_no_burst() {
    let mut microphone = Microphone::new(SenderSettings {
        activation: Activation::Always,
        echo_cancellation: true,
        ..SenderSettings::default()
    });
    let words = speech(600, SAMPLE_RATE);
    for (rate, gain) in [
        (48_000, 0.05),
        (44_100, 100.0),
        (16_000, 0.05),
        (96_000, 100.0),
    ] {
        microphone.sender.set_sample_rate(rate).unwrap();
        let loudest =
            |sent: Vec<(Micros, Frame)>| sent.iter().map(|(_, frame)| frame.loudness).max();
        // The limiter allows -10 dBFS.
        assert!(loudest(microphone.hear(&scaled(&words, gain))) <= Some(117));
        microphone.hear(&silence(400));
        microphone.sender.set_sample_rate(SAMPLE_RATE).unwrap();
        assert!(loudest(microphone.hear(&silence(1000))) < Some(60));
    }
}

#[test]
fn a_damaged_model_is_refused_and_speech_is_sent_without_one() {
    for damaged in [
        &[],
        &WEIGHTS[..WEIGHTS.len() / 2],
        &WEIGHTS[4..],
        &WEIGHTS[..WEIGHTS.len() - 128],
    ] {
        assert!(matches!(
            NoiseModel::from_bytes(damaged),
            Err(VoiceError::Data)
        ));
    }
    let mut microphone = Microphone::new(unfiltered());
    microphone.sender = Sender::new(SAMPLE_RATE, None).unwrap();
    assert!(microphone.hear(&noise(500, 0.001)).is_empty());
    assert!(microphone.hear(&speech(400, SAMPLE_RATE)).len() >= 19);
}

/// Returns the model with a number written over the start of an array.
fn overwritten(array: &str, number: [u8; 4]) -> Vec<u8> {
    let is_name = |bytes: &[u8]| bytes == array.as_bytes();
    let name = WEIGHTS.windows(array.len()).position(is_name).unwrap();
    let mut weights = WEIGHTS.to_vec();
    weights[name + 44..][..8].copy_from_slice([number; 2].as_flattened());
    weights
}

#[test]
fn a_model_that_points_outside_its_layers_or_has_no_numbers_is_refused() {
    for (array, number) in [
        ("gru1_input_weights_idx", 384_u32.to_le_bytes()),
        ("gru1_input_weights_idx", 3_u32.to_le_bytes()),
        ("gru3_recurrent_weights_idx", u32::MAX.to_le_bytes()),
        ("conv1_weights_float", f32::NAN.to_le_bytes()),
        ("conv2_scale", f32::INFINITY.to_le_bytes()),
    ] {
        let model = NoiseModel::from_bytes(&overwritten(array, number));
        assert!(matches!(model, Err(VoiceError::Data)), "{array}");
    }
}

#[test]
fn a_model_with_extreme_weights_or_further_arrays_still_passes_clean_speech() {
    // RNNoise's tool can add the weights of the quantized layers as floats.
    let mut further = b"DNNw".to_vec();
    further.extend([0_u32, 0, 60, 64].into_iter().flat_map(u32::to_le_bytes));
    further.extend(b"conv2_weights_float");
    further.resize(128, 0);
    let extreme = overwritten("conv2_scale", f32::MAX.to_le_bytes());
    for weights in [[WEIGHTS, &further].concat(), extreme] {
        let model = NoiseModel::from_bytes(&weights).unwrap();
        let mut microphone = Microphone::new(always());
        microphone.sender = Sender::new(SAMPLE_RATE, Some(&model)).unwrap();
        microphone.sender.set_settings(always());
        let words = [silence(200), speech(400, SAMPLE_RATE)].concat();
        let heard = decoded(&microphone.hear(&words), 600);
        assert!((dbfs(&heard) - dbfs(&words)).abs() < 1.5);
    }
}

#[test]
fn a_faulty_device_does_no_lasting_harm() {
    for rate in [0, 7_999, 384_001] {
        assert!(matches!(
            Sender::new(rate, None),
            Err(VoiceError::SampleRate(_))
        ));
    }
    let mut microphone = Microphone::with_rate(SenderSettings::default(), 44_100);
    microphone.hear(&[f32::NAN, f32::INFINITY, f32::MAX, 0.0].repeat(1000));
    let sent = microphone.hear(&speech(1000, 44_100));
    assert!(dbfs(&decoded(&sent, 1200)) > -35.0);
}

#[test]
fn sending_does_not_allocate() {
    let mut sender = Sender::new(44_100, Some(&model())).unwrap();
    let sound = [speech(400, 44_100), silence(500)].concat();
    let mut frames = 0;
    let mut talk = || sender.capture(sound.as_chunks::<1>().0, START, |_| frames += 1);
    talk();
    assert_eq!(allocation_counter::measure(talk).count_total, 0);
    assert!(frames > 40);
}
