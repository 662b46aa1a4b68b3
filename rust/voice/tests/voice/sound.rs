//! Synthetic sounds, and a microphone that hears them.

use std::f32::consts::{PI, TAU};

use synced_protocol::{time::Micros, voice::Frame};
use synced_testbed::{Purpose, Random};
use synced_voice::{NoiseModel, SAMPLE_RATE, Sender, SenderSettings};

pub(crate) const START: Micros = Micros::from_secs(100);
pub(crate) const SAMPLES_PER_MS: usize = 48;

pub(crate) const WEIGHTS: &[u8] =
    include_bytes!("../../../../addons/synced_node/voice/rnnoise.bin");

pub(crate) fn model() -> NoiseModel {
    NoiseModel::from_bytes(WEIGHTS).unwrap()
}

/// Syllables of 200 ms with a gliding pitch, without pauses.
pub(crate) fn speech(millis: usize, sample_rate: u32) -> Vec<f32> {
    let mut phase = 0.0;
    let sample = |i: usize| {
        let seconds = i as f32 / sample_rate as f32;
        phase = (phase + TAU * (140.0 + 35.0 * (seconds * 4.3).sin()) / sample_rate as f32) % TAU;
        let harmonics: f32 = (1..8).map(|k| (phase * k as f32).sin() / k as f32).sum();
        0.15 * harmonics * (PI * seconds * 5.0).sin().powi(2)
    };
    (0..millis * sample_rate as usize / 1000)
        .map(sample)
        .collect()
}

pub(crate) fn noise(millis: usize, peak: f32) -> Vec<f32> {
    let mut random = Random::new(1, Purpose::Players);
    (0..millis * SAMPLES_PER_MS)
        .map(|_| (random.unit() as f32 * 2.0 - 1.0) * peak)
        .collect()
}

pub(crate) fn silence(millis: usize) -> Vec<f32> {
    vec![0.0; millis * SAMPLES_PER_MS]
}

pub(crate) fn dbfs(samples: &[f32]) -> f32 {
    let energy: f32 = samples.iter().map(|sample| sample * sample).sum();
    10.0 * (energy / samples.len() as f32 + 1e-12).log10()
}

/// The default settings without the filters, so that a sound keeps its level.
pub(crate) fn unfiltered() -> SenderSettings {
    SenderSettings {
        noise_suppression: false,
        gain_control: false,
        ..SenderSettings::default()
    }
}

pub(crate) struct Microphone {
    pub(crate) sender: Sender,
    pub(crate) now: Micros,
    sample_rate: u32,
}

impl Microphone {
    pub(crate) fn new(settings: SenderSettings) -> Self {
        Self::with_rate(settings, SAMPLE_RATE)
    }

    pub(crate) fn with_rate(settings: SenderSettings, sample_rate: u32) -> Self {
        let mut sender = Sender::new(sample_rate, Some(&model())).unwrap();
        sender.set_settings(settings);
        Self {
            sender,
            now: START,
            sample_rate,
        }
    }

    /// Like [`Self::hear`], while the loudspeakers play.
    pub(crate) fn hear_while_playing(
        &mut self,
        sound: &[f32],
        played: &[f32],
    ) -> Vec<(Micros, Frame)> {
        let mut sent = Vec::new();
        for (played, sound) in played.chunks(528).zip(sound.chunks(528)) {
            self.sender
                .echo_reference(played.as_chunks::<1>().0, SAMPLE_RATE)
                .unwrap();
            sent.extend(self.hear(sound));
        }
        sent
    }

    /// Captures a sound in blocks of about 1 ms. Returns each frame with the time of its sending.
    pub(crate) fn hear(&mut self, sound: &[f32]) -> Vec<(Micros, Frame)> {
        let (start, mut captured, mut sent) = (self.now, 0, Vec::new());
        for block in sound
            .as_chunks::<1>()
            .0
            .chunks(self.sample_rate as usize / 1000)
        {
            captured += block.len() as u64;
            let end = start + Micros(captured * 1_000_000 / u64::from(self.sample_rate));
            self.sender
                .capture(block, self.now, |frame| sent.push((end, frame)));
            self.now = end;
        }
        sent
    }
}
