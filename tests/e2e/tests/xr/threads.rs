//! The threads of a player's process, from `/proc`.

use std::{fs, path::PathBuf};

use synced_harness::{Failure, Outcome, meter::CpuTime};

/// The name of the thread that samples the OpenXR session.
pub(crate) const CAPTURE: &str = "synced-openxr";

/// A running thread.
pub(crate) struct Thread(PathBuf);

impl Thread {
    /// The threads of this name in a process.
    pub(crate) fn named(name: &str, process: u32) -> Outcome<Vec<Self>> {
        let tasks = PathBuf::from(format!("/proc/{process}/task"));
        let listed = fs::read_dir(&tasks).map_err(Failure::of("the threads of a process"))?;
        let folders = listed.filter_map(|task| Some(task.ok()?.path()));
        let is_named = |folder: &PathBuf| {
            fs::read_to_string(folder.join("comm")).is_ok_and(|comm| comm.trim_end() == name)
        };
        Ok(folders.filter(is_named).map(Self).collect())
    }

    /// Returns the thread's CPU time in seconds.
    pub(crate) fn busy_seconds(&self) -> Outcome<f64> {
        Ok(CpuTime::of_task(&self.0)?.0.as_secs_f64())
    }
}
