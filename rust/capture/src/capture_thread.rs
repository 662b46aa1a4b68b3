//! A thread that samples a source within this process at 1 kHz.

use std::{
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
};

use synced_protocol::{input::InputFrame, time::Micros};

use super::{
    monotonic_clock::LocalClock,
    pace_meter::PaceMeter,
    pacing::{PaceCounters, Pacer},
    rings::SampleWriter,
};

/// Something that can be sampled on a thread of its own. It uses no object of the engine.
pub trait SampleSource: Send + 'static {
    /// Calls `each` with every new sample up to `elapsed`, which is the time since the start, as are the samples' own times. Returns
    /// false once there are no more.
    fn samples(&mut self, elapsed: Micros, each: &mut dyn FnMut(InputFrame)) -> bool;
}

/// Threads that were told to stop and may still be running.
static STOPPING: Mutex<Vec<JoinHandle<()>>> = Mutex::new(Vec::new());

/// Waits for all threads that were told to stop. For the end of the game: the library must not be unloaded before.
pub fn join_all() {
    let stopping = std::mem::take(&mut *stopping());
    for thread in stopping {
        let _ = thread.join();
    }
}

fn stopping() -> MutexGuard<'static, Vec<JoinHandle<()>>> {
    STOPPING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Leaves a thread that was told to stop to [`join_all`].
pub(crate) fn join_later(thread: JoinHandle<()>) {
    let mut stopping = stopping();
    for ended in stopping.extract_if(.., |thread| thread.is_finished()) {
        let _ = ended.join();
    }
    stopping.push(thread);
}

/// The running thread. Dropping it stops the thread without waiting.
#[derive(Debug)]
pub struct CaptureThread {
    stop: Arc<AtomicBool>,
    meter: PaceMeter,
    thread: Option<JoinHandle<()>>,
}

impl CaptureThread {
    /// Samples `source` into its rings until this is dropped.
    pub fn start(source: impl SampleSource, writer: SampleWriter) -> Result<Self, String> {
        let stop = Arc::new(AtomicBool::new(false));
        let counters = Arc::new(PaceCounters::default());
        let body = {
            let (stop, counters) = (stop.clone(), counters.clone());
            move || run(source, writer, &stop, &counters)
        };
        let thread = thread::Builder::new()
            .name("synced-capture".to_owned())
            .spawn(body);
        let thread =
            thread.map_err(|error| format!("the capture thread cannot be started: {error}"))?;
        Ok(Self {
            stop,
            meter: PaceMeter::new(counters),
            thread: Some(thread),
        })
    }

    /// Updates the measured sampling rate. Call once per frame.
    pub fn update(&mut self) {
        self.meter.update();
    }

    /// Returns the number of samples skipped since the thread started.
    pub fn skipped(&self) -> u64 {
        self.meter.skipped()
    }

    /// Returns the thread's statistics.
    pub fn report(&self) -> serde_json::Value {
        self.meter.report("thread")
    }
}

impl Drop for CaptureThread {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            join_later(thread);
        }
    }
}

fn run(
    mut source: impl SampleSource,
    mut writer: SampleWriter,
    stop: &AtomicBool,
    counters: &PaceCounters,
) {
    let mut pacer = Pacer::start();
    let clock = LocalClock::read();
    let begun = clock.local(pacer.woken());
    while !stop.load(Ordering::Relaxed) {
        let elapsed = clock.local(pacer.woken()) - begun;
        let has_more = source.samples(elapsed, &mut |frame| {
            writer.sample(InputFrame {
                sampled_at: begun + frame.sampled_at,
                ..frame
            });
        });
        if !has_more {
            return;
        }
        pacer.wait(counters);
    }
}
