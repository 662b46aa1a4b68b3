//! Passes a recording through a simulated call, for `scripts/bench codec`.
//!
//! Usage: `call MODEL LOSS_PERCENT JITTER_MS SEED ECHO_CANCELLATION <input >output`. All samples
//! are 32-bit floats. The input has two channels at 44.1 kHz: the microphone and the loudspeakers.
//! The output is mono at 48 kHz. Figures go to standard error.

use std::{
    error::Error,
    io::{Read, Write, stdin, stdout},
};

use synced_protocol::{time::Micros, voice::FrameLoss};
use synced_testbed::{Purpose, Random};
use synced_voice::{NoiseModel, Playout, Sender, SenderSettings};

const START: Micros = Micros::from_secs(100);
/// The shortest block that is a whole number of samples at both rates: 3.3 ms.
const BLOCK_SAMPLES: usize = 147;
/// The sender learns the loss with each pong, twice per second.
const REPORT_BLOCKS: usize = 150;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Result<Vec<u32>, _> =
        std::env::args().skip(2).map(|text| text.parse()).collect();
    let [loss_percent, jitter_ms, seed, echo_cancellation] = arguments?[..] else {
        return Err("expected MODEL LOSS_PERCENT JITTER_MS SEED ECHO_CANCELLATION".into());
    };
    let model = std::fs::read(std::env::args().nth(1).unwrap_or_default())?;
    let mut bytes = Vec::new();
    stdin().read_to_end(&mut bytes)?;
    let [recording, played]: [Vec<_>; 2] = [0, 1].map(|channel| {
        let samples = bytes.as_chunks().0.iter().skip(channel).step_by(2);
        samples
            .map(|&sample| [f32::from_le_bytes(sample)])
            .collect()
    });

    let mut random = Random::new(seed.into(), Purpose::Network);
    let mut sender = Sender::new(44_100, Some(&NoiseModel::from_bytes(&model)?))?;
    sender.set_settings(SenderSettings {
        echo_cancellation: echo_cancellation != 0,
        ..SenderSettings::default()
    });
    let (mut playout, mut meter) = (Playout::new()?, FrameLoss::default());
    let (mut now, mut in_flight, mut heard) = (START, Vec::new(), Vec::new());
    let (mut sizes, mut delays) = (Vec::new(), Vec::new());
    for (i, block) in recording.chunks(BLOCK_SAMPLES).enumerate() {
        let captured = now;
        let samples = ((i + 1) * BLOCK_SAMPLES) as u64;
        now = START + Micros(samples * 1_000_000 / 44_100);
        if i.is_multiple_of(REPORT_BLOCKS) {
            sender.report_loss(meter.loss(now).unwrap_or_default());
        }
        sender.echo_reference(&played[i * BLOCK_SAMPLES..][..block.len()], 44_100)?;
        sender.capture(block, captured, |frame| {
            sizes.push(frame.payload.len());
            let jitter = Micros(random.between([0, u64::from(jitter_ms) * 1000]));
            if !random.chance(f64::from(loss_percent) / 100.0) {
                in_flight.push((now + jitter, frame));
            }
        });
        for (at, frame) in in_flight.extract_if(.., |(at, _)| *at <= now) {
            meter.record(at, &frame);
            playout.receive(&frame, at);
        }
        let mut output = [0.0; BLOCK_SAMPLES * 48_000 / 44_100];
        playout.pull(&mut output, now, 0);
        heard.extend(output);
        delays.extend(playout.is_speaking().then(|| playout.delay()));
    }
    delays.sort_unstable();
    eprintln!(
        "{:.1} kbit/s, median delay {} ms",
        (8 * sizes.iter().sum::<usize>()) as f64 / 20.0 / sizes.len() as f64,
        delays
            .get(delays.len() / 2)
            .map_or(0, |delay| delay.0 / 1000),
    );
    let bytes: Vec<u8> = heard.into_iter().flat_map(f32::to_le_bytes).collect();
    Ok(stdout().write_all(&bytes)?)
}
