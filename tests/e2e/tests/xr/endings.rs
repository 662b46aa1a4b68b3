//! The ways in which sampling ends: the game stops it, the XR interface is uninitialized, or the
//! runtime dies.

use synced_harness::{Failure, Outcome, feeder::Motions, player::Player};

use crate::{
    fixture::{IS_CAPTURING, SIGNALED_STARTS, XrFixture},
    threads::{CAPTURE, Thread},
};

/// Godot keeps polling a runtime that has died, and logs these errors.
pub(crate) const FAULTS_OF_A_LOST_SESSION: [&str; 2] = [
    "OpenXR: Failed to poll events!",
    "OpenXR: failed to sync active action sets!",
];

/// True once sampling has ended.
pub(crate) const IS_OVER: &str = "SyncedSession.debug.get_stats().capture.source == \"frame\"";

#[test]
fn sampling_runs_from_the_first_owned_tracker_to_the_last() -> Outcome {
    let fixture = XrFixture::begin("xr-ownership", Motions::circles(600.0))?;
    let mut ann = fixture.host("ann")?;
    assert_eq!(capture_threads(&ann)?, 1, "one for all of them");
    for _ in 0..3 {
        ann.run("for node in synced_nodes(): node.release_ownership()")?;
        ann.until(IS_OVER)?;
        until_no_thread(&mut ann)?;
        ann.run("for node in synced_nodes(): node.request_ownership()")?;
        ann.until(IS_CAPTURING)?;
    }
    ann.until(&format!("{SIGNALED_STARTS} == 1"))?;
    ann.quit()
}

#[test]
fn uninitializing_the_interface_ends_sampling_but_not_the_session() -> Outcome {
    let fixture = XrFixture::begin("xr-uninitialize", Motions::circles(600.0))?;
    let mut ann = fixture.host("ann")?;
    ann.until(&format!("{SIGNALED_STARTS} == 1"))?;
    ann.run("XRServer.find_interface(\"OpenXR\").uninitialize()")?;
    assert_eq!(
        capture_threads(&ann)?,
        0,
        "the sampling thread outlived the XR interface"
    );
    ann.until(&format!("{SIGNALED_STARTS} == 0"))?;
    assert_session_continues(&mut ann)?;
    ann.quit()
}

#[test]
fn the_runtimes_death_ends_sampling_but_not_the_session() -> Outcome {
    let mut fixture = XrFixture::begin("xr-runtime-dies", Motions::circles(600.0))?;
    let mut ann = fixture.host("ann")?;
    ann.until(&format!("{SIGNALED_STARTS} == 1"))?;
    fixture.monado.kill()?;
    ann.until(&format!("{SIGNALED_STARTS} == 0"))?;
    until_no_thread(&mut ann)?;
    assert_session_continues(&mut ann)?;
    // Sampling does not restart by itself with the old XR session.
    fixture.monado.restart()?;
    assert_session_continues(&mut ann)?;
    assert_eq!(ann.get::<u32>(SIGNALED_STARTS)?, 0);
    ann.quit_expecting(&FAULTS_OF_A_LOST_SESSION)
}

#[test]
fn a_game_that_quits_while_sampling_exits_cleanly() -> Outcome {
    let fixture = XrFixture::begin("xr-quit", Motions::circles(600.0))?;
    let mut ann = fixture.host("ann")?;
    ann.until("SyncedSession.debug.get_stats().capture.ticks > 1000")?;
    ann.quit()
}

/// Kills the game, as the editor's stop button does.
#[test]
fn the_runtime_remains_usable_after_a_sampling_game_is_killed() -> Outcome {
    let fixture = XrFixture::begin("xr-killed", Motions::circles(600.0))?;
    fixture.host("ann")?.kill()?;
    fixture.host("ben")?.quit()
}

/// Checks that proposals are still confirmed.
fn assert_session_continues(player: &mut Player) -> Outcome {
    let confirmed: u32 = player.get("journal.count(&\"mutation_confirmed\")")?;
    player.run("synced_nodes()[0].release_ownership(); synced_nodes()[0].request_ownership()")?;
    player.until(&format!(
        "journal.count(&\"mutation_confirmed\") >= {}",
        confirmed + 2
    ))
}

pub(crate) fn capture_threads(player: &Player) -> Outcome<usize> {
    Thread::named(CAPTURE, player.process_id()).map(|threads| threads.len())
}

/// Waits until the capture thread has ended. The thread is not joined, so it ends a moment after
/// sampling does.
pub(crate) fn until_no_thread(player: &mut Player) -> Outcome {
    const LOOKS_MAX: u32 = 200;
    for _ in 0..LOOKS_MAX {
        if capture_threads(player)? == 0 {
            return Ok(());
        }
        player.run("await seconds(0.05)")?;
    }
    Err(Failure::new("the capture thread does not end"))
}
