//! Plays a trace in a loop.

use synced_protocol::{input::InputFrame, time::Micros};

use super::{format::SAMPLES_MAX, line};
use crate::capture_thread::SampleSource;

/// The interval between the last sample and the first sample of the next loop.
const LOOP_PAUSE: Micros = Micros::from_millis(1);
/// Samples that are overdue by more than this are skipped.
const LATENESS_MAX: Micros = Micros::from_secs(1);
/// If the first sample is further than this from the last one, each loop begins with a jump.
const SEAM_METERS_MAX: f32 = 0.05;
/// Like [`SEAM_METERS_MAX`], for the orientation.
const SEAM_RADIANS_MAX: f32 = 0.2;

/// The samples of a trace, played back with their recorded timing.
#[derive(Debug)]
pub struct TracePlayback {
    /// Timestamps start at zero.
    frames: Vec<InputFrame>,
    length: Micros,
    /// The start of the current loop.
    loop_start: Micros,
    /// The index of the next sample.
    next: usize,
}

impl TracePlayback {
    /// Parses the contents of the trace file at `path`.
    ///
    /// # Errors
    /// Returns a message that names `path` if the contents are empty or malformed.
    pub fn from_bytes(path: &str, bytes: Vec<u8>) -> Result<Self, String> {
        if bytes.is_empty() {
            return Err(format!("trace \"{path}\" is empty or cannot be read"));
        }
        let text =
            String::from_utf8(bytes).map_err(|_| format!("trace \"{path}\" is not valid UTF-8"))?;
        Self::parse(&text).map_err(|fault| format!("trace \"{path}\", {fault}"))
    }

    fn parse(text: &str) -> Result<Self, String> {
        let mut frames: Vec<InputFrame> = Vec::new();
        for (number, line) in (1..).zip(text.lines()) {
            let line = line.trim();
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let frame = line::parse(line).and_then(|frame| in_order(&frames, frame));
            frames.push(frame.map_err(|fault| format!("line {number}: {fault}"))?);
        }
        Self::new(frames).ok_or_else(|| "no samples found".to_owned())
    }

    fn new(mut frames: Vec<InputFrame>) -> Option<Self> {
        let (first, last) = (*frames.first()?, *frames.last()?);
        for frame in &mut frames {
            frame.sampled_at = frame.sampled_at - first.sampled_at;
        }
        frames[0].is_jump |= !is_seamless(&last, &first);
        Some(Self {
            frames,
            length: (last.sampled_at - first.sampled_at) + LOOP_PAUSE,
            loop_start: Micros::ZERO,
            next: 0,
        })
    }
}

/// Checks that a sample may follow the previous samples.
fn in_order(before: &[InputFrame], frame: InputFrame) -> Result<InputFrame, String> {
    let last = before.last().map(|last| last.sampled_at);
    if last.is_some_and(|last| last >= frame.sampled_at) {
        Err("timestamps must increase".to_owned())
    } else if before.len() == SAMPLES_MAX {
        Err(format!("a trace has at most {SAMPLES_MAX} samples"))
    } else {
        Ok(frame)
    }
}

fn is_seamless(last: &InputFrame, first: &InputFrame) -> bool {
    let meters = last.position.distance(first.position);
    let radians = last
        .orientation
        .normalize()
        .angle_between(first.orientation.normalize());
    meters <= SEAM_METERS_MAX && radians <= SEAM_RADIANS_MAX
}

impl SampleSource for TracePlayback {
    fn samples(&mut self, elapsed: Micros, each: &mut dyn FnMut(InputFrame)) -> bool {
        let oldest = elapsed - LATENESS_MAX;
        loop {
            let frame = self.frames[self.next];
            let sampled_at = self.loop_start + frame.sampled_at;
            if sampled_at > elapsed {
                return true;
            }
            if sampled_at >= oldest {
                each(InputFrame {
                    sampled_at,
                    ..frame
                });
            }
            self.next += 1;
            if self.next == self.frames.len() {
                self.next = 0;
                self.loop_start = self.loop_start + self.length;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &str = "0.1 1.2 -0.3 0 0 0 1 1 0 0 0 0 0 3 0.5 0 0 0";

    fn played(trace: &mut TracePlayback, elapsed: u64) -> Vec<(u64, f32)> {
        let mut played = Vec::new();
        trace.samples(Micros(elapsed), &mut |frame| {
            played.push((frame.sampled_at.0, frame.position.x));
        });
        played
    }

    #[test]
    fn each_sample_is_played_once_per_loop_at_its_own_time() {
        let text = format!(
            "# a hand\n\n5000 {LINE}\n6300 {}\n",
            LINE.replace("0.1", "0.2")
        );
        let mut trace = TracePlayback::parse(&text).unwrap();
        assert_eq!(played(&mut trace, 1_299), [(0, 0.1)]);
        assert_eq!(played(&mut trace, 1_299), []);
        assert_eq!(
            played(&mut trace, 3_700),
            [(1_300, 0.2), (2_300, 0.1), (3_600, 0.2)]
        );
    }

    #[test]
    fn a_loop_starts_with_a_jump_unless_the_trace_ends_at_its_start_pose() {
        let to = |end: &str| format!("0 {LINE}\n1000 {}\n", LINE.replace("0.1", end));
        let is_jump = |text: &str| TracePlayback::parse(text).unwrap().frames[0].is_jump;
        assert!(is_jump(&to("0.2")));
        assert!(!is_jump(&to("0.12")));
    }

    #[test]
    fn only_the_last_second_is_played_after_a_pause() {
        let text = format!("0 {LINE}\n1000 {LINE}\n");
        let mut trace = TracePlayback::parse(&text).unwrap();
        let times = played(&mut trace, 10_000_000);
        assert_eq!(times.first().unwrap().0, 9_000_000);
        assert_eq!(times.len(), 1_001);
    }

    #[test]
    fn errors_name_the_line_of_the_trace() {
        for (text, fault) in [
            ("", "no samples found"),
            ("# a hand\n0 1 2", "line 2: expected at least 19 numbers"),
            (
                &format!("1 {LINE}\n1 {LINE}"),
                "line 2: timestamps must increase",
            ),
        ] {
            assert_eq!(TracePlayback::parse(text).unwrap_err(), fault);
        }
    }

    #[test]
    fn a_trace_with_too_many_samples_is_refused() {
        let line = line::parse(&format!("0 {LINE}")).unwrap();
        let full = vec![line; SAMPLES_MAX];
        let late = InputFrame {
            sampled_at: Micros(1),
            ..line
        };
        assert!(in_order(&full[1..], late).is_ok());
        assert_eq!(
            in_order(&full, late).unwrap_err(),
            "a trace has at most 600000 samples"
        );
    }
}
