//! The main thread's side of a running recording.

use std::{
    io::{self, Write},
    sync::{Arc, OnceLock},
};

use rtrb::{Producer, RingBuffer};
use synced_protocol::input::InputFrame;

use super::{format::SAMPLES_MAX, writer};
use crate::capture_thread;
use synced_transport::worker::Worker;

/// The number of samples that can be queued for the disk: eight seconds at 1 kHz.
const RING_SAMPLES: usize = 8_192;

/// Passes samples to the thread that writes the file. Never blocks on the disk.
#[derive(Debug)]
pub struct Recording {
    path: String,
    ring: Option<Producer<InputFrame>>,
    writer: Option<Worker<()>>,
    written: Arc<OnceLock<io::Result<()>>>,
    samples: usize,
    samples_max: usize,
    /// Why the recording ended early.
    fault: Option<&'static str>,
}

/// A recording that has ended and whose file is closed.
#[derive(Debug, PartialEq, Eq)]
pub struct FinishedRecording {
    /// The path that was passed to [`Recording::start`].
    pub path: String,
    /// Why the recording is incomplete; empty if it is complete.
    pub fault: String,
}

impl Recording {
    /// Starts recording to an open file. `path` is the name reported to the game.
    ///
    /// # Errors
    /// Returns an error if the writer thread cannot be started.
    pub fn start(path: String, file: impl Write + Send + 'static) -> io::Result<Self> {
        Self::with_limit(path, file, SAMPLES_MAX)
    }

    fn with_limit(
        path: String,
        file: impl Write + Send + 'static,
        samples_max: usize,
    ) -> io::Result<Self> {
        let (ring, samples) = RingBuffer::new(RING_SAMPLES);
        let written = Arc::new(OnceLock::new());
        let body = {
            let written = written.clone();
            move || _ = written.set(writer::write(samples, file))
        };
        let writer = Worker::spawn("synced-recording", body)?;
        Ok(Self {
            path,
            ring: Some(ring),
            writer: Some(writer),
            written,
            samples: 0,
            samples_max,
            fault: None,
        })
    }

    /// Whether samples are still being recorded.
    pub const fn is_open(&self) -> bool {
        self.ring.is_some()
    }

    /// Records a sample.
    pub fn push(&mut self, sample: InputFrame) {
        let Some(ring) = &mut self.ring else { return };
        if self.samples == self.samples_max {
            self.end_with("the trace has reached its maximum length");
        } else if ring.push(sample).is_err() {
            // A writer that has exited, for example because the disk is full, reports its own
            // error.
            let is_writing = !ring.is_abandoned();
            self.end();
            self.fault = is_writing.then_some("the disk is too slow: samples would be lost");
        } else {
            self.samples += 1;
        }
    }

    /// Ends the recording because samples were dropped before they reached it.
    pub fn lost_samples(&mut self) {
        if self.is_open() {
            self.end_with("a frame took so long that samples were lost");
        }
    }

    /// Ends the recording. Queued samples are still written.
    pub fn end(&mut self) {
        self.ring = None;
        if let Some(writer) = &self.writer {
            writer.unpark();
        }
    }

    /// Returns the result once the file is closed.
    pub fn poll(&mut self) -> Option<FinishedRecording> {
        let writer = self.writer.take_if(|writer| writer.is_finished())?;
        let _ = writer.join();
        self.ring = None;
        let fault = match self.written.get() {
            Some(Ok(())) => self.fault.unwrap_or_default().to_owned(),
            Some(Err(error)) => error.to_string(),
            None => "the writer thread panicked".to_owned(),
        };
        Some(FinishedRecording {
            path: std::mem::take(&mut self.path),
            fault,
        })
    }

    fn end_with(&mut self, fault: &'static str) {
        self.end();
        self.fault = Some(fault);
    }
}

impl Drop for Recording {
    fn drop(&mut self) {
        self.end();
        if let Some(writer) = self.writer.take() {
            capture_thread::join_later(writer);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use synced_protocol::time::Micros;

    use super::{super::line, *};

    #[derive(Clone, Default)]
    struct Disk {
        bytes: Arc<Mutex<Vec<u8>>>,
        bytes_max: Option<usize>,
    }

    impl Write for Disk {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let mut written = self.bytes.lock().unwrap();
            if self
                .bytes_max
                .is_some_and(|max| written.len() + bytes.len() > max)
            {
                return Err(io::ErrorKind::StorageFull.into());
            }
            written.extend(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl Disk {
        fn times(&self) -> Vec<u64> {
            let text = String::from_utf8(self.bytes.lock().unwrap().clone()).unwrap();
            let lines = text.lines().filter(|line| !line.starts_with('#'));
            lines
                .map(|text| line::parse(text).unwrap().sampled_at.0)
                .collect()
        }
    }

    fn sample(number: u64) -> InputFrame {
        InputFrame {
            sampled_at: Micros(number),
            ..InputFrame::default()
        }
    }

    fn end(recording: &mut Recording) -> FinishedRecording {
        recording.end();
        loop {
            if let Some(recorded) = recording.poll() {
                return recorded;
            }
            std::thread::yield_now();
        }
    }

    fn recorded(fault: &str) -> FinishedRecording {
        FinishedRecording {
            path: "user://hand.trace".to_owned(),
            fault: fault.to_owned(),
        }
    }

    #[test]
    fn a_finished_file_has_every_sample_in_order() {
        let disk = Disk::default();
        let mut recording = Recording::start("user://hand.trace".to_owned(), disk.clone()).unwrap();
        (0..5_000).for_each(|number| recording.push(sample(number)));
        assert!(recording.is_open());
        assert_eq!(end(&mut recording), recorded(""));
        assert_eq!(disk.times(), (0..5_000).collect::<Vec<_>>());
        assert!(!recording.is_open() && recording.poll().is_none());
    }

    #[test]
    fn a_full_disk_ends_the_recording_with_its_error() {
        let disk = Disk {
            bytes_max: Some(30_000),
            ..Disk::default()
        };
        let mut recording = Recording::start("user://hand.trace".to_owned(), disk.clone()).unwrap();
        (0..5_000).for_each(|number| recording.push(sample(number)));
        let fault = end(&mut recording).fault;
        assert_eq!(
            fault,
            io::Error::from(io::ErrorKind::StorageFull).to_string()
        );
    }

    #[test]
    fn a_stalled_disk_ends_the_recording_without_blocking_the_caller() {
        let disk = Disk::default();
        let mut recording = Recording::start("user://hand.trace".to_owned(), disk.clone()).unwrap();
        let standing = disk.bytes.lock().unwrap();
        (0..2 * RING_SAMPLES as u64).for_each(|number| recording.push(sample(number)));
        assert!(!recording.is_open() && recording.poll().is_none());
        drop(standing);
        let fault = "the disk is too slow: samples would be lost";
        assert_eq!(end(&mut recording), recorded(fault));
        let written = disk.times();
        assert!(written.len() >= RING_SAMPLES);
        assert!(
            written.iter().copied().eq(0..written.len() as u64),
            "a sample is missing"
        );
    }

    #[test]
    fn a_recording_ends_by_itself_at_its_limit() {
        let disk = Disk::default();
        let path = "user://hand.trace".to_owned();
        let mut recording = Recording::with_limit(path, disk.clone(), 3).unwrap();
        (0..5).for_each(|number| recording.push(sample(number)));
        assert!(!recording.is_open());
        assert_eq!(
            end(&mut recording),
            recorded("the trace has reached its maximum length")
        );
        assert_eq!(disk.times(), [0, 1, 2]);
    }

    #[test]
    fn dropped_samples_end_the_recording() {
        let mut recording =
            Recording::start("user://hand.trace".to_owned(), Disk::default()).unwrap();
        recording.push(sample(1));
        recording.lost_samples();
        recording.push(sample(2));
        let fault = "a frame took so long that samples were lost";
        assert_eq!(end(&mut recording), recorded(fault));
    }
}
