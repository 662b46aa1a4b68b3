//! Runs a test's games and servers on virtual time, with the coordinator of the addon's runner.
//!
//! After [`in_lockstep`], each [`Player`](crate::player::Player) and
//! [`SyncedServer`](crate::server::SyncedServer) that this thread starts takes part. Time passes
//! only while the test waits for one of them, and nothing else can reach them over the network.

use std::{cell::RefCell, env, process::Command, thread, time::Duration};

use synced_protocol::time::Micros;
use synced_transport::lockstep::{Coordinator, Pace, Progress, Seat, TICKET_VARIABLE};

use crate::{Failure, Outcome};

/// The environment variable with the seed of every test. Without it, the seed is 1.
pub const SEED_VARIABLE: &str = "SYNCED_NODE_SEED";
/// The real time that a start or a frame may take. Allows for a busy machine.
const PATIENCE: Duration = Duration::from_secs(60);

thread_local! {
    static RUN: RefCell<Option<Run>> = const { RefCell::new(None) };
}

struct Run {
    coordinator: Coordinator,
    /// The name and the process id for each seat.
    processes: Vec<(String, u32)>,
}

/// Puts the rest of this test in lockstep.
///
/// # Panics
/// Panics if [`SEED_VARIABLE`] is not a number.
pub fn in_lockstep() {
    let seed = env::var(SEED_VARIABLE).map_or(Ok(1), |text| text.parse());
    in_lockstep_with(seed.unwrap_or_else(|error| panic!("{SEED_VARIABLE}: {error}")));
}

/// Like [`in_lockstep`], for a test that needs this seed. It ends any earlier run of the test.
pub fn in_lockstep_with(seed: u64) {
    // The test harness shows this line if the test fails.
    println!("in lockstep, with {SEED_VARIABLE}={seed}");
    RUN.set(Some(Run {
        coordinator: Coordinator::new(seed, PATIENCE),
        processes: Vec::new(),
    }));
}

/// Calls the coordinator. Returns `None` in real time.
pub fn coordinator<T>(act: impl FnOnce(&mut Coordinator) -> T) -> Option<T> {
    RUN.with_borrow_mut(|run| Some(act(&mut run.as_mut()?.coordinator)))
}

/// Lets time pass, virtual or real.
///
/// # Errors
/// Fails if a process hangs.
pub fn pass(span: Duration) -> Outcome {
    if coordinator(|_| ()).is_none() {
        thread::sleep(span);
        return Ok(());
    }
    run_until(span, |_| None::<()>).map(drop)
}

/// Gives the command a ticket, if this test is in lockstep. [`started`] must follow.
pub(crate) fn invite(command: &mut Command, pace: Pace) -> Outcome<Option<Seat>> {
    let invited = coordinator(|coordinator| coordinator.invite(pace)).transpose();
    let invited = invited.map_err(Failure::of("cannot open the coordinator's port"))?;
    Ok(invited.map(|(seat, ticket)| {
        command.env(TICKET_VARIABLE, ticket.to_string());
        seat
    }))
}

pub(crate) fn started(name: &str, process_id: u32) {
    RUN.with_borrow_mut(|run| {
        run.as_mut()
            .map(|run| run.processes.push((name.to_owned(), process_id)))
    });
}

/// Runs the processes until `find` returns a value, or for `span` of virtual time.
pub(crate) fn run_until<T>(
    span: Duration,
    mut find: impl FnMut(&mut Coordinator) -> Option<T>,
) -> Outcome<Option<T>> {
    RUN.with_borrow_mut(|run| {
        let Run {
            coordinator,
            processes,
        } = run.as_mut().ok_or_else(|| Failure::new("no lockstep"))?;
        let limit = coordinator.now() + Micros(span.as_micros() as u64);
        loop {
            if let Some(found) = find(coordinator) {
                return Ok(Some(found));
            }
            let progress = coordinator.step(limit);
            match progress.map_err(|fault| format!("{} {fault}", processes[fault.seat.0].0)) {
                Ok(Progress::Limit) => return Ok(None),
                Ok(Progress::Starting(seat)) if has_exited(processes[seat.0].1) => {
                    coordinator.remove(seat);
                }
                Ok(_) => {}
                Err(message) => return Err(Failure::new(message)),
            }
        }
    })
}

/// Leaves the exit status for the process's owner.
fn has_exited(process_id: u32) -> bool {
    use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    Pid::from_raw(process_id.cast_signed())
        .is_none_or(|pid| !matches!(waitid(WaitId::Pid(pid), options), Ok(None)))
}
