//! Runs many seeds in parallel.

use std::{
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    thread,
};

use synced_protocol::time::Micros;

use crate::{
    bug::InjectedBug,
    plan::FaultPlan,
    report::{RunReport, Summary},
    simulation::{SimulationConfig, run},
};

/// A range of seeds to run.
#[derive(Debug, Clone)]
pub struct SeedBatch {
    /// The first seed.
    pub first_seed: u64,
    /// Number of seeds.
    pub count: u64,
    /// Number of parallel runs.
    pub threads: usize,
    /// How long faults are injected in each run.
    pub time: Micros,
    /// A bug to inject.
    pub bug: Option<InjectedBug>,
    /// Whether to continue after an invariant was broken.
    pub keep_going: bool,
}

/// Runs all seeds of a batch, and calls `on_report` after each.
pub fn run_batch(
    plan: &FaultPlan,
    batch: &SeedBatch,
    on_report: impl Fn(&RunReport) + Sync,
) -> Summary {
    let next = AtomicU64::new(0);
    let summary = Mutex::new(Summary::default());
    let work = || {
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            if index >= batch.count {
                return;
            }
            let (report, _) = run(batch.config(plan, index), None);
            on_report(&report);
            if report.violation.is_some() && !batch.keep_going {
                next.store(batch.count, Ordering::Relaxed);
            }
            let mut summary = summary.lock().unwrap_or_else(PoisonError::into_inner);
            summary.add(report);
        }
    };
    thread::scope(|scope| {
        for _ in 0..batch.threads.max(1) {
            scope.spawn(work);
        }
    });
    summary.into_inner().unwrap_or_else(PoisonError::into_inner)
}

impl SeedBatch {
    fn config(&self, plan: &FaultPlan, index: u64) -> SimulationConfig {
        SimulationConfig {
            seed: self.first_seed + index,
            plan: plan.clone(),
            time: self.time,
            bug: self.bug,
        }
    }
}
