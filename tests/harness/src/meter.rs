//! Measures CPU time and machine load.

use std::{
    fs, io,
    ops::Add,
    path::{Path, PathBuf},
    time::{Duration, Instant, SystemTime},
};

use crate::{
    Failure, Outcome,
    stalls::{Stall, Stalls},
};

/// Shorter stalls are not recorded.
const STALL_MIN: Duration = Duration::from_millis(1);

/// The CPU time of a process or thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct CpuTime(pub Duration);

impl CpuTime {
    /// Returns the total CPU time of a process's current threads.
    ///
    /// # Errors
    /// Fails if there is no such process.
    pub fn of_process(process: u32) -> Outcome<Self> {
        let folder = PathBuf::from(format!("/proc/{process}/task"));
        let failed = || Failure::of(format!("the threads of process {process}"));
        let mut sum = Duration::ZERO;
        for thread in fs::read_dir(&folder).map_err(failed())? {
            // A thread may have exited since the folder was listed.
            sum += run_time(&thread.map_err(failed())?.path()).unwrap_or_default();
        }
        Ok(Self(sum))
    }

    /// Returns the total CPU time of a process's current threads that have this name.
    ///
    /// # Errors
    /// Fails if there is no such process or no such thread.
    pub fn of_threads_named(process: u32, name: &str) -> Outcome<Self> {
        let tasks = fs::read_dir(format!("/proc/{process}/task"))
            .map_err(Failure::of(format!("the threads of process {process}")))?;
        let has_name = |task: &PathBuf| {
            fs::read_to_string(task.join("comm")).is_ok_and(|found| found.trim() == name)
        };
        let named = tasks.flatten().map(|task| task.path()).filter(has_name);
        let sum = named
            .filter_map(|task| run_time(&task).ok())
            .reduce(Add::add);
        sum.map(Self)
            .ok_or_else(|| Failure::new(format!("process {process} has no thread {name}")))
    }

    /// Returns the CPU time of the thread with this folder in `/proc`.
    ///
    /// # Errors
    /// Fails if there is no such thread.
    pub fn of_task(task: &Path) -> Outcome<Self> {
        let time = run_time(task).map(Self);
        time.map_err(Failure::of(task.display()))
    }

    /// Returns the CPU time of a thread of this process.
    ///
    /// # Errors
    /// Fails if there is no such thread.
    pub fn of_thread(thread: u32) -> Outcome<Self> {
        run_time(&PathBuf::from(format!("/proc/self/task/{thread}")))
            .map(Self)
            .map_err(Failure::of(format!("thread {thread}")))
    }

    /// Returns the CPU usage since `earlier`, as a percentage of one core.
    #[must_use]
    pub fn percent_since(self, earlier: Self, span: Duration) -> f64 {
        100.0 * self.0.saturating_sub(earlier.0).as_secs_f64() / span.as_secs_f64()
    }
}

/// Reads the CPU time from `schedstat` (`proc_pid_schedstat(5)`).
fn run_time(task: &Path) -> io::Result<Duration> {
    let text = fs::read_to_string(task.join("schedstat"))?;
    let nanos = text.split(' ').next().and_then(|word| word.parse().ok());
    nanos
        .map(Duration::from_nanos)
        .ok_or_else(|| io::Error::other(format!("no schedstat: {text}")))
}

/// Monitors machine load during a measurement.
#[derive(Debug)]
pub struct Watch {
    stalls: Stalls,
    clocks: Duration,
    began: Instant,
}

/// How busy the machine was during a measurement.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Surroundings {
    /// The one-minute load average, or NaN if it is unavailable.
    pub load: f64,
    /// The longest scheduling stall of an idle thread, in milliseconds.
    pub stall_ms_max: f64,
    /// The adjustment of the wall clock during the measurement, in milliseconds.
    pub clock_set_ms: f64,
}

impl Watch {
    /// Starts monitoring.
    #[must_use]
    pub fn begin() -> Self {
        Self {
            stalls: Stalls::watch(STALL_MIN),
            clocks: unix_time(),
            began: Instant::now(),
        }
    }

    /// Stops monitoring and returns the result.
    #[must_use]
    pub fn end(self) -> Surroundings {
        let (monotonic, unix) = (
            self.began.elapsed(),
            unix_time().saturating_sub(self.clocks),
        );
        let longest = self.stalls.end().into_iter().max_by_key(|stall| stall.late);
        let longest = longest.map_or(Duration::ZERO, |Stall { late, .. }| late);
        Surroundings {
            load: load_average().unwrap_or(f64::NAN),
            stall_ms_max: 1e3 * longest.as_secs_f64(),
            clock_set_ms: 1e3 * (unix.as_secs_f64() - monotonic.as_secs_f64()).abs(),
        }
    }
}

fn unix_time() -> Duration {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()
}

/// Returns the time for which the machine's cores have been idle, as a mean over them.
#[must_use]
pub fn idle_time() -> Option<Duration> {
    let stat = fs::read_to_string("/proc/stat").ok()?;
    let cores = stat.lines().skip(1).filter(|line| line.starts_with("cpu"));
    let uptime = fs::read_to_string("/proc/uptime").ok()?;
    let seconds: f64 = uptime.split_whitespace().nth(1)?.parse().ok()?;
    Duration::try_from_secs_f64(seconds / cores.count() as f64).ok()
}

/// Returns the one-minute load average, or `None` if it is unavailable.
#[must_use]
pub fn load_average() -> Option<f64> {
    let text = fs::read_to_string("/proc/loadavg").ok()?;
    text.split(' ').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use std::{process::Command, thread};

    use super::*;
    use crate::{folder, process::Process};

    #[test]
    fn a_busy_thread_uses_processor_time() {
        let read = || CpuTime::of_task(Path::new("/proc/thread-self")).unwrap();
        let before = read();
        let mut sum = 0_u64;
        while read() == before {
            sum = std::hint::black_box(sum + 1);
        }
        let after = read();
        assert!(after > before);
        let span = after.0 - before.0;
        assert!((after.percent_since(before, span) - 100.0).abs() < 1e-9);
    }

    #[test]
    fn a_busy_process_uses_processor_time() {
        let log = folder::fresh("meter-busy").unwrap().join("log");
        let script = ["-c", "while :; do :; done"];
        let busy = Process::spawn("busy", Command::new("sh").args(script), &log).unwrap();
        let read = || CpuTime::of_process(busy.id()).unwrap();
        let before = read();
        while read() == before {
            thread::yield_now();
        }
        assert!(read() > before);
    }

    #[test]
    fn a_missing_process_is_an_error() {
        assert!(CpuTime::of_process(u32::MAX).is_err());
    }
}
