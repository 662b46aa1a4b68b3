//! Repeatedly starts sampling and ends it in every possible way, and checks for crashes and leaks.
//!
//! `SYNCED_NODE_XR_ROUNDS` sets the number of rounds.

use std::{env, fs};

use synced_harness::{Failure, Outcome, feeder::Motions, player::Player, print_uncaptured};
use synced_transport::process_usage::resident_bytes_of;

use crate::{
    endings::{FAULTS_OF_A_LOST_SESSION, IS_OVER, capture_threads, until_no_thread},
    fixture::{IS_CAPTURING, XrFixture},
};

const ROUNDS_VARIABLE: &str = "SYNCED_NODE_XR_ROUNDS";
/// One round for each ending.
const ROUNDS: usize = 4;
/// The number of restarts within one process, per round.
const RESTARTS: usize = 4;
/// The memory growth that is always allowed, because heap sizes vary.
const GROWTH_KB_MAX: u64 = 2 * 1024;
/// The memory growth allowed per restart. The session's log and the test's journal grow by about 7
/// kB.
const GROWTH_KB_PER_RESTART_MAX: u64 = 32;

/// How a player's sampling ends in a round.
#[derive(Debug, Clone, Copy)]
enum Ending {
    Quit,
    Uninitialize,
    RuntimeDies,
    SceneClosed,
}

const ENDINGS: [Ending; ROUNDS] = [
    Ending::Quit,
    Ending::Uninitialize,
    Ending::RuntimeDies,
    Ending::SceneClosed,
];

#[test]
fn ending_sampling_never_crashes_or_leaks_a_thread() -> Outcome {
    let rounds = rounds()?;
    for (round, ending) in ENDINGS.into_iter().cycle().take(rounds).enumerate() {
        let mut fixture = XrFixture::begin("xr-hunt", Motions::circles(600.0))?;
        let mut ann = fixture.host("ann")?;
        restart(&mut ann)?;
        end(&mut fixture, ann, ending)
            .map_err(|failure| Failure::new(format!("round {round}, {ending:?}: {failure}")))?;
    }
    print_uncaptured(&format!("hunt: {rounds} rounds"))
}

#[test]
fn restarting_sampling_leaks_no_thread_file_or_memory() -> Outcome {
    let restarts = RESTARTS * rounds()?;
    let fixture = XrFixture::begin("xr-restarts", Motions::circles(600.0))?;
    let mut ann = fixture.host("ann")?;
    // Restart once before measuring, to exclude one-time allocations.
    restart(&mut ann)?;
    let growth_kb_max = GROWTH_KB_MAX + GROWTH_KB_PER_RESTART_MAX * restarts as u64;
    let before = ProcessResources::by(ann.process_id())?;
    (0..restarts).try_for_each(|_| restart(&mut ann))?;
    let after = ProcessResources::by(ann.process_id())?;
    print_uncaptured(&format!(
        "{restarts} restarts: {before:?} before, {after:?} after"
    ))?;
    assert!(
        after.threads <= before.threads && after.files <= before.files,
        "{before:?} {after:?}"
    );
    assert!(
        after.memory_kb <= before.memory_kb + growth_kb_max,
        "{before:?} {after:?}"
    );
    ann.quit()
}

/// The resources of a process.
#[derive(Debug)]
struct ProcessResources {
    threads: usize,
    files: usize,
    memory_kb: u64,
}

impl ProcessResources {
    fn by(process: u32) -> Outcome<Self> {
        let count = |what: &str| {
            let listed = fs::read_dir(format!("/proc/{process}/{what}"));
            listed
                .map(Iterator::count)
                .map_err(Failure::of(format!("/proc/{process}/{what}")))
        };
        let memory = resident_bytes_of(process);
        let memory =
            memory.ok_or_else(|| Failure::new("cannot read the memory usage of the process"))?;
        Ok(Self {
            threads: count("task")?,
            files: count("fd")?,
            memory_kb: memory / 1_024,
        })
    }
}

fn restart(player: &mut Player) -> Outcome {
    player.run("for node in synced_nodes(): node.release_ownership()")?;
    player.until(IS_OVER)?;
    until_no_thread(player)?;
    player.run("for node in synced_nodes(): node.request_ownership()")?;
    player.until(IS_CAPTURING)
}

fn end(fixture: &mut XrFixture, mut player: Player, ending: Ending) -> Outcome {
    match ending {
        Ending::Quit => return player.quit(),
        Ending::Uninitialize => player.run("XRServer.find_interface(\"OpenXR\").uninitialize()")?,
        Ending::RuntimeDies => fixture.monado.kill()?,
        Ending::SceneClosed => player.run("world.free()")?,
    }
    until_no_thread(&mut player)?;
    player.run("await seconds(0.3)")?;
    assert_eq!(capture_threads(&player)?, 0, "sampling began again");
    match ending {
        Ending::RuntimeDies => player.quit_expecting(&FAULTS_OF_A_LOST_SESSION),
        _ => player.quit(),
    }
}

fn rounds() -> Outcome<usize> {
    let Some(rounds) = env::var_os(ROUNDS_VARIABLE) else {
        return Ok(ROUNDS);
    };
    let rounds = rounds.to_string_lossy().parse();
    rounds.map_err(|error| Failure::new(format!("{ROUNDS_VARIABLE}: {error}")))
}
