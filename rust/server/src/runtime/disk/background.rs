//! The thread for disk work that writes should not wait for.

use std::{
    io,
    thread::{self, JoinHandle},
};

use synced_protocol::id::GroupId;
use synced_storage::Background;

use super::report::{LoadResult, WriteReport};

/// The thread's nice value. Under contention the thread gets a tenth of another thread's CPU time,
/// so that players are served first.
#[cfg(target_os = "linux")]
const NICENESS: i32 = 10;

/// Starts the thread, which runs until the store is closed or an error is reported.
pub(super) fn start(
    background: Background,
    report: WriteReport,
    loaded: impl Fn(GroupId, LoadResult) + Send + 'static,
) -> io::Result<JoinHandle<()>> {
    let run = move || {
        lower_priority();
        if let Err(error) = background.run(loaded) {
            report.send(Err(error.to_string()));
        }
    };
    let thread = thread::Builder::new().name("snapshots".to_owned());
    thread.spawn(run)
}

/// Lowers the calling thread's priority, if the platform supports it.
fn lower_priority() {
    // On Linux this affects the calling thread only.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::nice(NICENESS);
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    fn niceness() -> i32 {
        rustix::process::getpriority_process(None).unwrap()
    }

    #[test]
    fn only_the_background_thread_has_low_priority() {
        const LAST: i32 = 19;
        let own = niceness();
        let lowered = thread::spawn(|| {
            lower_priority();
            niceness()
        });
        assert_eq!(lowered.join().unwrap(), (own + NICENESS).min(LAST));
        assert_eq!(niceness(), own);
    }
}
