//! The thread that samples all of the session's controllers. It does not allocate, lock or use
//! engine objects.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    thread::{self, JoinHandle},
};

use openxr_sys as xr;
use rtrb::{Consumer, Producer, RingBuffer};
use synced_protocol::{input::Controls, time::Micros};

use super::{
    channel::ControllerChannel,
    convert::Located,
    functions::{Functions, MAX_LOCATED, RuntimeFault},
    layer,
    space_mapping::SpaceMapping,
};
use crate::{
    histogram::AtomicHistogram,
    monotonic_clock::{self, LocalClock, Nanos},
    pacing::{PaceCounters, Pacer},
};

/// The maximum number of controllers sampled at once. Each has a pose and an aim pose.
pub(super) const MAX_CHANNELS: usize = MAX_LOCATED / 2;
/// The capacity of the command queue, which the thread drains in every tick.
const COMMANDS: usize = 64;
/// If the runtime needs one call per space, aim poses are located only once in this many ticks.
const TICKS_PER_AIM: u64 = 8;
/// The thread exits once all its calls have failed for this long, and at least this many.
const FAILING_MAX: Nanos = Nanos::from_micros(Micros::from_millis(50));
const FAILURES_MIN: u32 = 5;
/// The runtime's clock has jumped if its offset from the system's changes by more than this.
const CLOCK_STEP_MAX: Nanos = Nanos::from_micros(Micros::from_millis(20));

/// Why a tick has no samples.
#[derive(Debug)]
enum TickFault {
    Runtime(RuntimeFault),
    ClockJump,
}

/// A command from the main thread to the sampling thread.
#[derive(Debug)]
pub(super) enum SamplerCommand {
    Add(Box<ControllerChannel>),
    Remove(u64),
    Controls(u64, Controls),
    Map {
        mapping: SpaceMapping,
        is_jump: bool,
    },
    /// The runtime has moved the space in which it locates controllers.
    Jump,
}

/// Counters for runtime calls. Any thread may read them.
#[derive(Debug, Default)]
pub(super) struct RuntimeCounters {
    /// The time taken to locate all controllers, per tick.
    pub locates: AtomicHistogram,
    /// The number of failed calls.
    pub failures: AtomicU64,
}

/// A handle to the running thread. Dropping it joins the thread, which takes at most one tick plus
/// one runtime call.
pub(super) struct SamplerThread {
    stop: Arc<AtomicBool>,
    commands: Producer<SamplerCommand>,
    returned: Consumer<Box<ControllerChannel>>,
    counters: Arc<PaceCounters>,
    runtime: Arc<RuntimeCounters>,
    handle: Option<JoinHandle<Result<(), TickFault>>>,
}

impl SamplerThread {
    /// Starts the thread, which locates controllers in `base` once per `interval`.
    pub(super) fn start(
        functions: Functions,
        base: xr::Space,
        interval: Micros,
    ) -> Result<Self, String> {
        let stop = Arc::new(AtomicBool::new(false));
        let counters = Arc::new(PaceCounters::default());
        let runtime = Arc::new(RuntimeCounters::default());
        let (commands, command_queue) = RingBuffer::new(COMMANDS);
        let (gone, returned) = RingBuffer::new(COMMANDS);
        let sampler = Sampler {
            functions,
            base,
            clock: LocalClock::read(),
            channels: Vec::with_capacity(MAX_CHANNELS),
            mapping: SpaceMapping::default(),
            ticks: 0,
            clock_offset: None,
            command_queue,
            gone,
            counters: counters.clone(),
            runtime: runtime.clone(),
        };
        let body = {
            let stop = stop.clone();
            move || sampler.run(interval, &stop)
        };
        let spawned = thread::Builder::new().name("synced-openxr".to_owned());
        let handle = spawned
            .spawn(body)
            .map_err(|error| format!("cannot start the capture thread: {error}"))?;
        Ok(Self {
            stop,
            commands,
            returned,
            counters,
            runtime,
            handle: Some(handle),
        })
    }

    pub(super) fn pace_counters(&self) -> Arc<PaceCounters> {
        self.counters.clone()
    }

    pub(super) fn runtime_counters(&self) -> &RuntimeCounters {
        &self.runtime
    }

    /// Returns false if the queue is full, which happens only if the thread is stalled.
    pub(super) fn send(&mut self, command: SamplerCommand) -> bool {
        // Frees the channels that the thread has removed.
        while self.returned.pop().is_ok() {}
        self.commands.push(command).is_ok()
    }

    /// Stops the thread without waiting.
    pub(super) fn stop(&self) {
        self.stop.store(true, Relaxed);
    }

    /// Leaves the thread to itself.
    pub(super) fn detach(mut self) {
        self.handle = None;
    }

    pub(super) fn is_finished(&self) -> bool {
        self.handle.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// Stops and joins the thread. Returns the error if it had already exited on its own.
    pub(super) fn join(&mut self) -> Option<String> {
        self.stop();
        match self.handle.take()?.join() {
            Ok(Ok(())) => None,
            Ok(Err(TickFault::Runtime(fault))) => Some(format!("the runtime answers {fault}")),
            Ok(Err(TickFault::ClockJump)) => Some("the runtime's clock has jumped".to_owned()),
            Err(_) => Some("the capture thread panicked".to_owned()),
        }
    }
}

impl Drop for SamplerThread {
    fn drop(&mut self) {
        self.join();
    }
}

/// The state of the thread.
struct Sampler {
    functions: Functions,
    base: xr::Space,
    clock: LocalClock,
    #[expect(
        clippy::vec_box,
        reason = "channels arrive boxed, so that this thread never allocates or frees"
    )]
    channels: Vec<Box<ControllerChannel>>,
    mapping: SpaceMapping,
    ticks: u64,
    /// The runtime's time minus the system's in the last tick, and its uncertainty.
    clock_offset: Option<(i64, Nanos)>,
    command_queue: Consumer<SamplerCommand>,
    gone: Producer<Box<ControllerChannel>>,
    counters: Arc<PaceCounters>,
    runtime: Arc<RuntimeCounters>,
}

impl Sampler {
    fn run(mut self, interval: Micros, stop: &AtomicBool) -> Result<(), TickFault> {
        #[cfg(target_os = "android")]
        let _attachment = super::java::Attachment::new();
        let mut pacer = Pacer::start(interval);
        let (mut worked_at, mut failures) = (pacer.woken(), 0);
        while !stop.load(Relaxed) {
            self.run_commands();
            match self.sample(pacer.woken()) {
                Ok(()) => (worked_at, failures) = (pacer.woken(), 0),
                Err(TickFault::Runtime(_))
                    if failures < FAILURES_MIN || pacer.woken() - worked_at < FAILING_MAX =>
                {
                    failures += 1;
                    self.runtime.failures.fetch_add(1, Relaxed);
                }
                Err(fault) => return Err(fault),
            }
            self.ticks += 1;
            pacer.wait(&self.counters);
        }
        Ok(())
    }

    fn run_commands(&mut self) {
        while let Ok(command) = self.command_queue.pop() {
            match command {
                SamplerCommand::Add(channel) => self.channels.push(channel),
                SamplerCommand::Remove(id) => self.remove(id),
                SamplerCommand::Controls(id, controls) => {
                    let channel = self.channels.iter_mut().find(|channel| channel.id() == id);
                    let channel = channel.filter(|channel| channel.handles().actions.is_none());
                    if let Some(channel) = channel {
                        channel.set_controls(controls);
                    }
                }
                SamplerCommand::Map { mapping, is_jump } => {
                    self.mapping = mapping;
                    if is_jump {
                        self.jump();
                    }
                }
                SamplerCommand::Jump => self.jump(),
            }
        }
    }

    fn jump(&mut self) {
        self.channels.iter_mut().for_each(|channel| channel.jump());
    }

    fn remove(&mut self, id: u64) {
        if let Some(index) = self.channels.iter().position(|channel| channel.id() == id) {
            // If the ring buffer is full, the channel is freed here, which is slow but harmless.
            let _ = self.gone.push(self.channels.swap_remove(index));
        }
    }

    fn sample(&mut self, moment: Nanos) -> Result<(), TickFault> {
        if self.channels.is_empty() {
            return Ok(());
        }
        let time = self.time_of(moment)?;
        self.read_actions();
        let (found, aims) = self.locate(time).map_err(TickFault::Runtime)?;
        let now = self.clock.local(moment);
        for ((channel, found), aim) in self.channels.iter_mut().zip(&found).zip(&aims) {
            channel.sample(now, found, aim, &self.mapping);
        }
        Ok(())
    }

    /// Converts a time, unless the runtime's clock has jumped. Its poses would then be those of
    /// another time.
    fn time_of(&mut self, moment: Nanos) -> Result<xr::Time, TickFault> {
        let time = self.functions.time_of(moment).map_err(TickFault::Runtime)?;
        let offset = time.as_nanos().wrapping_sub_unsigned(moment.0);
        // On Windows, the conversion reads the clock itself, which can be this much later.
        let slack = monotonic_clock::now() - moment;
        match self.clock_offset.replace((offset, slack)) {
            Some((before, more)) if offset.abs_diff(before) > (CLOCK_STEP_MAX + slack + more).0 => {
                Err(TickFault::ClockJump)
            }
            _ => Ok(time),
        }
    }

    /// Reads the current buttons and axes, if the project enables that.
    fn read_actions(&mut self) {
        if self
            .channels
            .iter()
            .all(|channel| channel.handles().actions.is_none())
        {
            return;
        }
        layer::repeat(self.functions.session());
        for channel in &mut self.channels {
            if let Some(actions) = channel.handles().actions {
                channel.set_controls(actions.read(&self.functions.actions));
            }
        }
    }

    /// Locates the poses of all channels, and the aim poses that are due.
    fn locate(
        &self,
        time: xr::Time,
    ) -> Result<([Located; MAX_CHANNELS], [Located; MAX_CHANNELS]), RuntimeFault> {
        let mut spaces = [self.base; MAX_LOCATED];
        let mut count = 0;
        let mut put = |space| {
            spaces[count] = space;
            count += 1;
            count - 1
        };
        for channel in &self.channels {
            put(channel.handles().space);
        }
        let mut aim_indices = [None; MAX_CHANNELS];
        if self.functions.locates_at_once() || self.ticks.is_multiple_of(TICKS_PER_AIM) {
            for (index, channel) in aim_indices.iter_mut().zip(&self.channels) {
                *index = channel.handles().aim.map(&mut put);
            }
        }
        let mut found = [Located::default(); MAX_LOCATED];
        let begun = monotonic_clock::now();
        self.functions
            .locate(&spaces[..count], self.base, time, &mut found)?;
        let spent = monotonic_clock::now() - begun;
        self.runtime.locates.record(spent.as_micros());
        let poses = std::array::from_fn(|index| found[index]);
        let aims =
            aim_indices.map(|index| index.map_or_else(Located::default, |at: usize| found[at]));
        Ok((poses, aims))
    }
}
