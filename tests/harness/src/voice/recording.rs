//! Compares what was said with what was heard.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use crate::{Failure, Outcome, folder, process::Process, setup};

/// The rate of wideband PESQ.
pub(super) const SAMPLE_RATE: usize = 16_000;
const FRAME_BYTES: usize = 4;
const DELAY_MAX_MS: usize = 600;
/// Below this correlation of the envelopes, the speech counts as not heard.
const CORRELATION_MIN: f64 = 0.7;

/// The speech and the games' output, on one clock.
#[derive(Debug)]
pub struct Recording {
    path: PathBuf,
    /// The envelopes, with one value per millisecond.
    said: Vec<f64>,
    heard: Vec<f64>,
}

impl Recording {
    pub(super) fn read(path: PathBuf) -> Outcome<Self> {
        let bytes = fs::read(&path).map_err(Failure::of(path.display()))?;
        let envelope = |offset: usize| {
            let level = |frame: &[u8]| i16::from_le_bytes([frame[offset], frame[offset + 1]]);
            let (milliseconds, _) = bytes.as_chunks::<{ FRAME_BYTES * SAMPLE_RATE / 1_000 }>();
            let levels: Vec<f64> = milliseconds
                .iter()
                .map(|millisecond| {
                    millisecond
                        .chunks(FRAME_BYTES)
                        .map(|frame| f64::from(level(frame)).abs())
                        .sum()
                })
                .collect();
            // Smoothing removes the pitch, which would match at several delays.
            levels
                .windows(20)
                .map(|window| window.iter().sum())
                .collect()
        };
        Ok(Self {
            said: envelope(0),
            heard: envelope(2),
            path,
        })
    }

    /// The time from mouth to ear in milliseconds, for what was said in the two seconds after
    /// `start`. `None` if that was not heard.
    #[must_use]
    pub fn delay_ms(&self, start: Duration) -> Option<f64> {
        const SPAN_MS: usize = 2_000;
        let start = start.as_millis() as usize;
        let said = self.said.get(start..start + SPAN_MS)?;
        let heard = self.heard.get(start..start + SPAN_MS + DELAY_MAX_MS)?;
        let matches = heard.windows(SPAN_MS).map(|heard| correlation(said, heard));
        let (delay, best) = matches.enumerate().max_by(|a, b| a.1.total_cmp(&b.1))?;
        (best >= CORRELATION_MIN).then_some(delay as f64)
    }

    /// The wideband PESQ score of each piece of 8 s, from 1 to 4.6, after aligning it.
    ///
    /// # Errors
    /// Fails if the recording is shorter than 8.5 s or has no speech.
    pub fn pesq(&self) -> Outcome<Vec<f64>> {
        let process = run_script(&["score".as_ref()], &self.path)?;
        let scores: Result<_, _> = process.output().trim().split(' ').map(str::parse).collect();
        scores.map_err(|_| process.failure("printed no scores"))
    }
}

/// Runs a command of `voice_scores.py`, whose last argument is `file`.
pub(super) fn run_script(arguments: &[&Path], file: &Path) -> Outcome<Process> {
    let mut command = Command::new(setup::path("pesq")?);
    let script = folder::repository().join("scripts/lib/voice_scores.py");
    command.arg(script).args(arguments).arg(file);
    let mut process = Process::spawn("pesq", &mut command, &file.with_extension("pesq"))?;
    if process.wait(Duration::from_secs(600))?.success() {
        Ok(process)
    } else {
        Err(process.failure("failed"))
    }
}

fn correlation(a: &[f64], b: &[f64]) -> f64 {
    let (mut ab, mut aa, mut bb) = (0.0, 0.0, 0.0);
    for (a, b) in a.iter().zip(b) {
        (ab, aa, bb) = (ab + a * b, aa + a * a, bb + b * b);
    }
    ab / f64::sqrt(aa * bb).max(1.0)
}
