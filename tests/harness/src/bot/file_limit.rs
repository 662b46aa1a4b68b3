//! Raises the limit of open files (`RLIMIT_NOFILE`) for a process with many players.

use crate::{Failure, Outcome};

/// File descriptors per player: one socket per server, plus those for polling and waking the
/// thread. That makes eight, and server discovery needs more.
const FILES_PER_PLAYER: u64 = 16;
/// File descriptors that a process needs without players.
const FILES_PER_PROCESS: u64 = 64;

/// Raises the limit of open files for this many players.
///
/// # Errors
/// Fails if the hard limit is too low. The message explains how to fix that.
pub fn raise_file_limit(players: usize) -> Outcome {
    let needed = FILES_PER_PROCESS + players as u64 * FILES_PER_PLAYER;
    let allowed = raise_limit(needed);
    if allowed >= needed {
        return Ok(());
    }
    Err(Failure::new(format_args!(
        "{players} players need up to {needed} file descriptors, but this process may open \
         {allowed}: raise the limit (`ulimit -Hn`), or use more processes"
    )))
}

/// Raises the soft limit to `needed` if possible; returns the new limit.
#[cfg(unix)]
fn raise_limit(needed: u64) -> u64 {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let limit = getrlimit(Resource::Nofile);
    let (allowed, most) = (
        limit.current.unwrap_or(u64::MAX),
        limit.maximum.unwrap_or(u64::MAX),
    );
    if allowed >= needed {
        return allowed;
    }
    let raised = Rlimit {
        current: Some(needed.min(most)),
        maximum: limit.maximum,
    };
    match setrlimit(Resource::Nofile, raised) {
        Ok(()) => needed.min(most),
        Err(_) => allowed,
    }
}

#[cfg(not(unix))]
const fn raise_limit(_needed: u64) -> u64 {
    u64::MAX
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn the_limit_is_raised_and_exceeding_the_hard_limit_gives_advice() {
        assert_eq!(raise_file_limit(10), Ok(()));
        let most = rustix::process::getrlimit(rustix::process::Resource::Nofile).maximum;
        let Some(most) = most else { return };
        let text = raise_file_limit(most as usize).unwrap_err().to_string();
        assert!(
            text.contains(&format!("may open {most}")) && text.contains("ulimit"),
            "{text}"
        );
    }
}
