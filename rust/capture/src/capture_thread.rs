//! A thread that samples an in-process source at 1 kHz.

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
    pacing::{INTERVAL, PaceCounters, Pacer},
    rings::SampleWriter,
};

/// A source that can be sampled on its own thread. It must not use engine objects.
pub trait SampleSource: Send + 'static {
    /// Calls `each` for every new sample up to `elapsed`. Both `elapsed` and the samples'
    /// timestamps are relative to the start. Returns false once the source is exhausted.
    fn samples(&mut self, elapsed: Micros, each: &mut dyn FnMut(InputFrame)) -> bool;
}

/// Threads that were asked to stop and may still be running.
static STOPPING: Mutex<Vec<JoinHandle<()>>> = Mutex::new(Vec::new());

/// Joins all threads that were asked to stop. Must be called before the library is unloaded.
pub fn join_all() {
    let stopping = std::mem::take(&mut *stopping());
    for thread in stopping {
        let _ = thread.join();
    }
}

fn stopping() -> MutexGuard<'static, Vec<JoinHandle<()>>> {
    STOPPING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Hands a stopping thread over to [`join_all`].
pub(crate) fn join_later(thread: JoinHandle<()>) {
    let mut stopping = stopping();
    for ended in stopping.extract_if(.., |thread| thread.is_finished()) {
        let _ = ended.join();
    }
    stopping.push(thread);
}

/// A handle to the running thread. Dropping it stops the thread without waiting.
#[derive(Debug)]
pub struct CaptureThread {
    stop: Arc<AtomicBool>,
    meter: PaceMeter,
    thread: Option<JoinHandle<()>>,
}

impl CaptureThread {
    /// Samples `source` into `writer` until the handle is dropped.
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
        let thread = thread.map_err(|error| format!("cannot start the capture thread: {error}"))?;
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
    let mut pacer = Pacer::start(INTERVAL);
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
