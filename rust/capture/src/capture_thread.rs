//! A thread that samples an in-process source at 1 kHz.

use std::sync::{
    Arc, Mutex, MutexGuard, PoisonError,
    atomic::{AtomicBool, Ordering},
};

use synced_protocol::{input::InputFrame, time::Micros};
use synced_transport::{clock, lockstep, worker::Worker};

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
static STOPPING: Mutex<Vec<Worker<()>>> = Mutex::new(Vec::new());

/// Joins all threads that were asked to stop. Must be called before the library is unloaded.
pub fn join_all() {
    let stopping = std::mem::take(&mut *stopping());
    for thread in stopping {
        let _ = thread.join();
    }
}

fn stopping() -> MutexGuard<'static, Vec<Worker<()>>> {
    STOPPING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Hands a stopping thread over to [`join_all`].
pub(crate) fn join_later(thread: Worker<()>) {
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
    thread: Option<Worker<()>>,
}

impl CaptureThread {
    /// Samples `source` into `writer` until the handle is dropped.
    pub fn start(source: impl SampleSource, writer: SampleWriter) -> Result<Self, String> {
        let stop = Arc::new(AtomicBool::new(false));
        let counters = Arc::new(PaceCounters::default());
        let mut sampler = Sampler { source, writer };
        let (is_stopped, counted) = (stop.clone(), counters.clone());
        let thread = if let Some(participant) = lockstep::current() {
            let begun = clock::now();
            participant.add_sampler(move |from, to| {
                !is_stopped.load(Ordering::Relaxed) && sampler.catch_up(begun, from, to, &counted)
            });
            None
        } else {
            let thread =
                Worker::spawn("synced-capture", move || sampler.run(&is_stopped, &counted));
            Some(thread.map_err(|error| format!("cannot start the capture thread: {error}"))?)
        };
        Ok(Self {
            stop,
            meter: PaceMeter::new(counters),
            thread,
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

struct Sampler<S> {
    source: S,
    writer: SampleWriter,
}

impl<S: SampleSource> Sampler<S> {
    fn run(mut self, stop: &AtomicBool, counters: &PaceCounters) {
        let mut pacer = Pacer::start(INTERVAL);
        let clock = LocalClock::read();
        let begun = clock.local(pacer.woken());
        while !stop.load(Ordering::Relaxed) && self.sample(begun, clock.local(pacer.woken())) {
            pacer.wait(counters);
        }
    }

    /// Takes the samples that a thread would have taken after `from` and until `to`.
    fn catch_up(
        &mut self,
        begun: Micros,
        from: Micros,
        to: Micros,
        counters: &PaceCounters,
    ) -> bool {
        let [first, last] = [from, to].map(|time| time.since(begun).0 / INTERVAL.0);
        counters.ticks.fetch_add(last - first, Ordering::Relaxed);
        (first + 1..=last).all(|tick| {
            counters.intervals.record(INTERVAL);
            self.sample(begun, begun + Micros(tick * INTERVAL.0))
        })
    }

    /// Returns false once the source is exhausted.
    fn sample(&mut self, begun: Micros, now: Micros) -> bool {
        self.source.samples(now - begun, &mut |frame| {
            self.writer.sample(InputFrame {
                sampled_at: begun + frame.sampled_at,
                ..frame
            });
        })
    }
}
