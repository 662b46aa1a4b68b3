//! A long measurement that detects growing memory.

use std::{iter, time::Duration};

use serde::Serialize;
use synced_bench::crowd::{CrowdPhase, Progress};
use synced_protocol::time::Micros;

use crate::{
    crowd::PlayerProcesses,
    memory_curve::{MemoryCurve, Trend},
    samples::ServerSample,
};

/// The sampling interval, which is lengthened to stay within [`SAMPLES_MAX`].
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of samples per process, so that a day needs no more memory than two hours.
const SAMPLES_MAX: u32 = 7_200;
/// How often a progress line is printed.
const PROGRESS_INTERVAL: Micros = Micros::from_secs(60);
/// The tolerated growth of a process in the second half, by linear regression. Allocator caches
/// cause less. The servers' bounded buffers (about 40 MB of log, recent frames and caches) must be
/// full by then, which takes about 60 MB of writes.
const GROWTH_BYTES_MAX: f64 = 4.0 * 1024.0 * 1024.0;
/// The tolerated growth as a share of the mean, if that is larger.
const GROWTH_SHARE_MAX: f64 = 0.05;

pub(crate) struct Soak {
    span: Duration,
    began_at: Option<Micros>,
    samples_at: Micros,
    next_progress_at: Micros,
    curves: Vec<MemoryCurve>,
}

#[derive(Debug, Clone, Serialize)]
pub(crate) struct SoakFigures {
    pub(crate) span_s: f64,
    pub(crate) processes: Vec<ProcessFigures>,
}

#[derive(Debug, Clone, Serialize)]
pub(crate) struct ProcessFigures {
    #[serde(flatten)]
    pub(crate) curve: MemoryCurve,
    /// `None` if the run was too short.
    pub(crate) trend: Option<Trend>,
    /// The tolerated growth in the second half.
    pub(crate) growth_bytes_max: f64,
}

impl Soak {
    pub(crate) const fn new(span: Duration) -> Self {
        Self {
            span,
            began_at: None,
            samples_at: Micros::ZERO,
            next_progress_at: Micros::ZERO,
            curves: Vec::new(),
        }
    }

    /// Takes samples and prints progress, when either is due during the measurement.
    pub(crate) fn poll(
        &mut self,
        now: Micros,
        servers: Option<&ServerSample>,
        processes: &PlayerProcesses,
    ) {
        let progress = processes.progress();
        if progress.phase != CrowdPhase::Counted {
            return;
        }
        let began_at = *self.began_at.get_or_insert(now);
        if now >= self.samples_at {
            self.samples_at = now + self.interval();
            let at_s = now.since(began_at).as_secs_f64();
            for (name, bytes) in held(servers, processes) {
                self.sample(name, at_s, bytes);
            }
        }
        if now >= self.next_progress_at {
            self.next_progress_at = now + PROGRESS_INTERVAL;
            eprintln!("{}", self.line(now.since(began_at), servers, &progress));
        }
    }

    pub(crate) fn end(self) -> SoakFigures {
        let processes = self.curves.into_iter().map(ProcessFigures::of);
        SoakFigures {
            span_s: self.span.as_secs_f64(),
            processes: processes.collect(),
        }
    }

    fn interval(&self) -> Micros {
        let interval = (self.span / SAMPLES_MAX).max(SAMPLE_INTERVAL);
        Micros(interval.as_micros() as u64)
    }

    fn sample(&mut self, name: String, at_s: f64, bytes: u64) {
        let known = self.curves.iter().position(|curve| curve.name == name);
        let index = known.unwrap_or(self.curves.len());
        if known.is_none() {
            self.curves.push(MemoryCurve::new(name));
        }
        self.curves[index].samples.push((at_s, bytes));
    }

    fn line(&self, since: Micros, servers: Option<&ServerSample>, progress: &Progress) -> String {
        let servers = servers.into_iter().flat_map(|sample| {
            let held = sample.resident_bytes();
            held.map(|(server, bytes)| {
                let leads = if server == sample.leader() {
                    " leads"
                } else {
                    ""
                };
                format!("{server}{leads} {:.1}", megabytes(bytes as f64))
            })
        });
        let players = format!("players {:.1}", megabytes(progress.resident_bytes as f64));
        let held: Vec<_> = servers.chain(iter::once(players)).collect();
        format!(
            "{:.0} of {:.0} min: {} confirmed and {} live operations received; memory in MB: \
             {}; {}",
            since.as_secs_f64() / 60.0,
            self.span.as_secs_f64() / 60.0,
            progress.confirmed_seen,
            progress.live_seen,
            held.join(", "),
            progress.broken
        )
    }
}

/// Returns the resident memory of each process that reports it.
fn held(servers: Option<&ServerSample>, processes: &PlayerProcesses) -> Vec<(String, u64)> {
    let servers = servers.into_iter().flat_map(ServerSample::resident_bytes);
    let servers = servers.map(|(server, bytes)| (server.to_string(), bytes));
    let processes = processes.each().enumerate();
    let processes =
        processes.map(|(number, part)| (format!("players {}", number + 1), part.resident_bytes));
    servers
        .chain(processes)
        .filter(|(_, bytes)| *bytes > 0)
        .collect()
}

impl SoakFigures {
    /// Names the process whose memory grows, if there is one.
    pub(crate) fn fault(&self) -> Option<String> {
        let grown = self.processes.iter().find(|process| !process.is_flat())?;
        let trend = grown.trend?;
        Some(format!(
            "the memory of {} grew by {:.1} MB in the second half of {:.0} min; the tolerance \
             is {:.1} MB",
            grown.curve.name,
            megabytes(trend.growth_bytes),
            self.span_s / 60.0,
            megabytes(grown.growth_bytes_max)
        ))
    }
}

impl ProcessFigures {
    fn of(curve: MemoryCurve) -> Self {
        let trend = curve.trend();
        let share = trend.map_or(0.0, |trend| trend.mean_bytes * GROWTH_SHARE_MAX);
        Self {
            curve,
            trend,
            growth_bytes_max: GROWTH_BYTES_MAX.max(share),
        }
    }

    pub(crate) fn is_flat(&self) -> bool {
        self.trend
            .is_none_or(|trend| trend.growth_bytes <= self.growth_bytes_max)
    }
}

pub(crate) fn megabytes(bytes: f64) -> f64 {
    bytes / 1e6
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two processes over 200 s.
    fn soak(bytes: impl Fn(f64) -> f64) -> SoakFigures {
        let mut soak = Soak::new(Duration::from_secs(200));
        for second in 0..=200 {
            let at_s = f64::from(second);
            soak.sample("server 1".to_owned(), at_s, 50_000_000);
            soak.sample("players 1".to_owned(), at_s, bytes(at_s) as u64);
        }
        soak.end()
    }

    #[test]
    fn memory_growth_is_reported_with_the_process_and_amount() {
        assert_eq!(soak(|_| 2e7).fault(), None);
        let fault = soak(|at_s| 2e7 + 1e5 * at_s).fault().unwrap();
        assert!(fault.contains("players 1 grew by 10.0 MB"), "{fault}");
    }

    #[test]
    fn early_or_small_growth_is_tolerated() {
        assert_eq!(soak(|at_s| 2e7 + 1e6 * at_s.min(90.0)).fault(), None);
        assert_eq!(soak(|at_s| 2e8 + 8e4 * at_s).fault(), None);
    }

    #[test]
    fn long_soaks_sample_less_often() {
        let interval = |hours: u64| Soak::new(Duration::from_secs(hours * 3_600)).interval();
        assert_eq!(interval(1), Micros::from_secs(1));
        assert_eq!(interval(2), Micros::from_secs(1));
        assert_eq!(interval(24), Micros::from_secs(12));
    }
}
