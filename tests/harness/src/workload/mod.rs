//! Bots that repeat an operation on a background thread, while a test injects faults.
//!
//! | Module | Operation |
//! |---|---|
//! | [`counters`] | raises counters, and checks that every bot sees every write |
//! | [`spawns`] | spawns nodes, and checks that other players see exactly the confirmed ones |

pub mod counters;
pub mod spawns;

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use synced_client::event::SessionEvent;

use crate::{Failure, Outcome, bot::Bot};

/// The timeout for confirmations. It allows for a busy machine.
const WAIT_TIME_MAX: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(1);
/// No round begins while a bot has this many unanswered proposals. On a busy machine, its client's
/// queue would overflow.
const PENDING_MAX: usize = 1_000;

/// What the bots of a [`Workload`] do. The bots themselves check the answers to their proposals.
pub trait Operation: Send + 'static {
    /// Makes the writes of one round. The workload flushes them.
    fn write(&mut self, bots: &mut [Bot]);

    /// Receives an event of the bot with this index.
    ///
    /// # Errors
    /// An error ends the workload.
    fn observe(&mut self, _bot: usize, _event: &SessionEvent) -> Outcome {
        Ok(())
    }

    /// Describes what the bots have yet to see after the last round, besides their answers.
    fn awaited(&self, _bots: &[Bot]) -> Option<String> {
        None
    }

    /// Judges the result once nothing is awaited, before the bots leave.
    ///
    /// # Errors
    /// Describes the fault.
    fn check(&self, _bots: &[Bot]) -> Outcome {
        Ok(())
    }
}

/// The timing of a workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate {
    /// The time between two rounds of writes.
    pub interval: Duration,
    /// The pause between two reads of the events. At most one round follows each pause.
    pub poll: Duration,
    /// The treatment of rounds whose time has passed while the thread was not running.
    pub missed: Missed,
}

/// The treatment of missed rounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Missed {
    /// They are left out, so that no burst distorts a latency.
    Skip,
    /// They follow as soon as possible, so that a busy machine makes no fewer writes.
    MakeUp,
}

impl Rate {
    /// One round per `interval`, to the millisecond. Missed rounds are skipped.
    #[must_use]
    pub const fn every(interval: Duration) -> Self {
        Self {
            interval,
            poll: POLL,
            missed: Missed::Skip,
        }
    }

    fn round_after(self, due: Instant, now: Instant) -> Instant {
        match self.missed {
            Missed::Skip => now.max(due + self.interval),
            Missed::MakeUp => due + self.interval,
        }
    }
}

/// Bots that write until [`end`](Self::end) is called or one of them finds a fault.
pub struct Workload<O> {
    progress: Arc<Progress>,
    thread: JoinHandle<Outcome<O>>,
}

#[derive(Default)]
struct Progress {
    confirmed: AtomicU64,
    fault: OnceLock<Failure>,
    is_stopped: AtomicBool,
}

impl<O: Operation> Workload<O> {
    /// Starts the thread. The bots must have joined.
    pub fn start(bots: Vec<Bot>, operation: O, rate: Rate) -> Self {
        let progress = Arc::<Progress>::default();
        let runner = Runner {
            bots,
            operation,
            rate,
            progress: progress.clone(),
        };
        let thread = thread::spawn(move || {
            let progress = runner.progress.clone();
            (runner.run()).map_err(|fault| progress.fault.get_or_init(|| fault).clone())
        });
        Self { progress, thread }
    }

    /// How many proposals of all bots have been confirmed.
    #[must_use]
    pub fn confirmed(&self) -> u64 {
        self.progress.confirmed.load(Ordering::Relaxed)
    }

    /// Checks that the bots are still writing.
    ///
    /// # Errors
    /// Returns the fault that has ended the workload.
    pub fn check_running(&self) -> Outcome {
        if self.thread.is_finished() {
            return Err(self.progress.fault.get().cloned().unwrap_or_else(panicked));
        }
        Ok(())
    }

    /// Waits until this many more proposals are confirmed.
    ///
    /// # Errors
    /// Fails on a timeout, or like [`check_running`](Self::check_running).
    pub fn wait_for_more(&self, more: u64) -> Outcome {
        let goal = self.confirmed() + more;
        let deadline = Instant::now() + WAIT_TIME_MAX;
        while self.confirmed() < goal {
            self.check_running()?;
            if Instant::now() > deadline {
                let confirmed = self.confirmed();
                return Err(timed_out(&format!("write {} of {goal}", confirmed + 1)));
            }
            thread::sleep(POLL);
        }
        Ok(())
    }

    /// Stops writing, waits until every write is answered and seen, and lets the bots leave.
    ///
    /// # Errors
    /// Returns the first fault that a bot or the operation has found, or a timeout.
    pub fn end(self) -> Outcome<O> {
        self.progress.is_stopped.store(true, Ordering::Relaxed);
        self.thread.join().map_err(|_| panicked())?
    }
}

struct Runner<O> {
    bots: Vec<Bot>,
    operation: O,
    rate: Rate,
    progress: Arc<Progress>,
}

impl<O: Operation> Runner<O> {
    fn run(mut self) -> Outcome<O> {
        self.write_until_stopped()?;
        self.settle()?;
        self.operation.check(&self.bots)?;
        for bot in self.bots {
            bot.leave()?;
        }
        Ok(self.operation)
    }

    fn write_until_stopped(&mut self) -> Outcome {
        let mut due = Instant::now();
        while !self.progress.is_stopped.load(Ordering::Relaxed) {
            let now = Instant::now();
            let has_room = |bot: &Bot| bot.proposals().pending() < PENDING_MAX;
            if now >= due && self.bots.iter().all(has_room) {
                due = self.rate.round_after(due, now);
                self.operation.write(&mut self.bots);
            }
            self.run_frame()?;
        }
        Ok(())
    }

    fn settle(&mut self) -> Outcome {
        let deadline = Instant::now() + WAIT_TIME_MAX;
        while let Some(awaited) = self.awaited() {
            if Instant::now() > deadline {
                return Err(timed_out(&awaited));
            }
            self.run_frame()?;
        }
        Ok(())
    }

    fn awaited(&self) -> Option<String> {
        match self.bots.iter().map(|bot| bot.proposals().pending()).sum() {
            0_usize => self.operation.awaited(&self.bots),
            pending => Some(format!("the answers to {pending} proposals")),
        }
    }

    fn run_frame(&mut self) -> Outcome {
        self.bots.iter_mut().for_each(Bot::flush);
        let mut confirmed = 0;
        for (index, bot) in self.bots.iter_mut().enumerate() {
            while let Some(event) = bot.next_event()? {
                self.operation.observe(index, &event)?;
            }
            confirmed += bot.proposals().confirmed();
        }
        self.progress.confirmed.store(confirmed, Ordering::Relaxed);
        thread::sleep(self.rate.poll);
        Ok(())
    }
}

fn timed_out(what: &str) -> Failure {
    let seconds = WAIT_TIME_MAX.as_secs();
    Failure::new(format_args!("the workload waited {seconds} s for {what}"))
}

fn panicked() -> Failure {
    Failure::new("the workload's thread panicked")
}
