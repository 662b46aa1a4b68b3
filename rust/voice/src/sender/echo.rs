//! Removes the loudspeakers' sound from the microphone's signal, with WebRTC's AEC3.

use sonora::three_band_filter_bank::ThreeBandFilterBank;
use sonora_aec3::{
    block::Block, block_processor::BlockProcessor, common::BLOCK_SIZE, config::EchoCanceller3Config,
};

use crate::{
    loudness,
    units::{BLOCK_SAMPLES, FRAME_SAMPLES, FrameSamples, PCM_SCALE, SAMPLE_RATE},
};

pub(super) const DELAY_US: i64 = 5_000;

/// AEC3 works on bands of 8 kHz.
const BANDS: usize = 3;
/// A microphone that reaches this peak distorts the echo.
const CLIPPING_PEAK: f32 = 0.998;
/// The ratio of the echo's power to the signal's, above which no speech is left to protect.
const OVERWHELMING_ECHO: f32 = 1_000.0;
/// The share by which the mean powers follow each frame.
const POWER_RATE: f32 = 0.1;
/// The canceller knows the room after this many frames of audible sound.
const LEARNING_FRAMES: u8 = 200;
const AUDIBLE_DBFS: f32 = -50.0;
/// Speech that dominates the echo loses less than this.
const SPEECH_LOSS_DB: f32 = 0.7;

/// Both halves of a frame, for each band.
type Bands = [[[f32; BLOCK_SAMPLES / BANDS]; 2]; BANDS];

pub(super) struct Canceller {
    processor: Box<BlockProcessor>,
    reference_bank: ThreeBandFilterBank,
    microphone_bank: ThreeBandFilterBank,
    block: Block,
    reference_power: f32,
    input_power: f32,
    output_power: f32,
    audible_frames: u8,
}

impl Canceller {
    pub(super) fn new() -> Self {
        Self {
            processor: Box::new(BlockProcessor::new(&config(), SAMPLE_RATE as usize, 1, 1)),
            reference_bank: ThreeBandFilterBank::new(),
            microphone_bank: ThreeBandFilterBank::new(),
            block: Block::new(BANDS, 1),
            reference_power: 0.0,
            input_power: 0.0,
            output_power: 0.0,
            audible_frames: 0,
        }
    }

    /// Takes what the loudspeakers play. The canceller finds the echo's delay by itself.
    pub(super) fn hear_reference(&mut self, frame: &FrameSamples) {
        follow(&mut self.reference_power, frame);
        if loudness::dbfs(frame) > AUDIBLE_DBFS {
            self.audible_frames = self.audible_frames.saturating_add(1);
        }
        let mut bands = split(&mut self.reference_bank, frame);
        for_each_block(&mut bands, &mut self.block, |block| {
            self.processor.buffer_render(block)
        });
    }

    pub(super) fn apply(&mut self, frame: &mut FrameSamples) {
        follow(&mut self.input_power, frame);
        let is_clipped = loudness::peak(frame) >= CLIPPING_PEAK;
        let mut bands = split(&mut self.microphone_bank, frame);
        for_each_block(&mut bands, &mut self.block, |block| {
            self.processor
                .process_capture(false, is_clipped, None, block);
        });
        for (half, samples) in frame.as_chunks_mut().0.iter_mut().enumerate() {
            self.microphone_bank
                .synthesis(&bands.map(|band| band[half]), samples);
        }
        *frame = frame.map(|sample| sample / PCM_SCALE);
        follow(&mut self.output_power, frame);
    }

    /// Whether the output may be mostly the rest of an echo, which must not be amplified.
    pub(super) fn may_leak(&self) -> bool {
        let change_db = loudness::decibels(self.output_power / self.input_power).abs();
        self.output_power < self.reference_power
            && (self.audible_frames < LEARNING_FRAMES || change_db > SPEECH_LOSS_DB)
    }
}

fn follow(power: &mut f32, frame: &FrameSamples) {
    *power += POWER_RATE * (loudness::rms(frame).powi(2) - *power);
}

fn split(bank: &mut ThreeBandFilterBank, frame: &FrameSamples) -> Bands {
    let mut halves = [[[0.0; BLOCK_SAMPLES / BANDS]; BANDS]; 2];
    for (samples, half) in frame.as_chunks().0.iter().zip(&mut halves) {
        bank.analysis(&samples.map(|sample| sample * PCM_SCALE), half);
    }
    std::array::from_fn(|band| halves.map(|half| half[band]))
}

/// Passes the bands through `block`. A frame has exactly five of AEC3's blocks.
fn for_each_block(bands: &mut Bands, block: &mut Block, mut process: impl FnMut(&mut Block)) {
    for start in (0..FRAME_SAMPLES / BANDS).step_by(BLOCK_SIZE) {
        let mut swap = |block: &mut Block| {
            for (index, band) in bands.iter_mut().enumerate() {
                let part = &mut band.as_flattened_mut()[start..][..BLOCK_SIZE];
                block.view_mut(index, 0).swap_with_slice(part);
            }
        };
        swap(block);
        process(block);
        swap(block);
    }
}

/// AEC3 subtracts an estimate of the echo, and then mutes the frequencies in which it suspects a
/// rest. Its defaults sacrifice speech to that. These settings only subtract while the player
/// talks.
fn config() -> EchoCanceller3Config {
    let mut config = EchoCanceller3Config::default();
    // The fast filter adapts to the player's voice, and would subtract a part of it.
    config.filter.enable_coarse_filter_output_usage = false;
    // The slow filter alone must then follow a player who moves, and clocks that drift.
    config.filter.refined.leakage_converged = 0.005;
    config.filter.refined.leakage_diverged = 0.1;
    config.filter.refined_initial.leakage_diverged = 0.05;
    // An echo that has not been found is faint, as with headphones.
    config.ep_strength.default_gain = 0.05;
    // A living room reverberates for longer than the default assumes. The rest of an echo would
    // otherwise be taken for the player's voice.
    config.ep_strength.default_len = 0.92;
    config.ep_strength.nearend_len = 0.92;

    let suppressor = &mut config.suppressor;
    // The unit is a block of 4 ms. The player keeps the floor through the gaps between words.
    let talking = &mut suppressor.dominant_nearend_detection;
    talking.trigger_threshold = 4;
    talking.hold_duration = 150;
    talking.snr_threshold = 3.0;
    talking.enr_exit_threshold = OVERWHELMING_ECHO;
    let tuning = &mut suppressor.nearend_tuning;
    for mask in [&mut tuning.mask_lf, &mut tuning.mask_hf] {
        mask.enr_transparent = OVERWHELMING_ECHO;
        mask.enr_suppress = 2.0 * OVERWHELMING_ECHO;
    }
    // The first syllable must not fade in, and consonants must not follow the gain at 2 kHz.
    tuning.max_inc_factor = 100.0;
    suppressor.floor_first_increase = 0.1;
    suppressor.high_frequency_suppression.bands_in_limiting_gain = 0;
    config
}
