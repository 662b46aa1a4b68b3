//! Players who sleep, crash and return. The steps are in `tests/godot/away`.

use std::{fs, os::unix::fs::PermissionsExt, path::Path};

use synced_harness::{
    Failure, Outcome, godot::LAUNCHER_VARIABLE, lockstep::in_lockstep, preload, server,
};

use crate::{attachments::play_with, testing::avatar_project};

const SOURCE: &str = "tests/godot/away";

fn server_option() -> Outcome<String> {
    Ok(format!("--server={}", server::program()?.display()))
}

/// Plays sleeps of this length. Only guests that were told wait for more than 15 seconds.
fn sleep(name: &str, seconds: u32, has_server: bool, is_frozen: bool) -> Outcome {
    let project = avatar_project(name)?;
    let announced = if has_server || seconds < 10 {
        "true, false"
    } else {
        "true"
    };
    let settings = format!("[away]\nseconds={seconds}\nannounced=[{announced}]\n");
    fs::write(project.join("override.cfg"), settings).map_err(Failure::of("override.cfg"))?;
    if is_frozen {
        freeze_clocks(&project)?;
    }
    let timeout = format!("--timeout={}", 150 + 4 * seconds);
    let options = [Some(timeout), has_server.then(server_option).transpose()?];
    play_with(
        &project,
        SOURCE,
        "sleep",
        &Vec::from_iter(options.into_iter().flatten()),
    )
}

/// Gives the project a launcher under which the monotonic clock stands still during a sleep.
fn freeze_clocks(project: &Path) -> Outcome {
    let library = preload::build("tests/e2e/tests/godot/frozen_clock.c", project)?;
    let launcher = project.join("launcher");
    let script =
        format!("#!/bin/sh\nLD_PRELOAD={library:?} exec \"${LAUNCHER_VARIABLE}\" \"$@\"\n");
    fs::write(&launcher, script)
        .and_then(|()| fs::set_permissions(&launcher, fs::Permissions::from_mode(0o755)))
        .map_err(Failure::of("the launcher"))
}

#[test]
fn a_guest_and_a_hosting_game_return_from_a_sleep() -> Outcome {
    in_lockstep();
    sleep("sleep-hosted", 6, false, false)
}

#[test]
fn a_guest_and_a_rooms_host_return_although_their_clocks_stood_still() -> Outcome {
    sleep("sleep-room-frozen", 6, true, true)
}

#[test]
#[ignore = "sleeps for 17 minutes"]
fn sleeps_of_minutes_end_in_the_same_session() -> Outcome {
    in_lockstep();
    let cases = [
        (240, true, true),
        (240, false, false),
        (60, true, false),
        (60, false, true),
    ];
    let running = cases.map(|(seconds, has_server, is_frozen)| {
        let name = format!("sleep-{seconds}-server-{has_server}-frozen-{is_frozen}");
        std::thread::spawn(move || sleep(&name, seconds, has_server, is_frozen))
    });
    running
        .into_iter()
        .try_for_each(|case| case.join().unwrap())
}

#[test]
fn a_crashed_guest_loses_the_key_and_a_crashed_host_lets_nobody_win() -> Outcome {
    in_lockstep();
    play_with(&avatar_project("away-crash")?, SOURCE, "crash", &[])
}

#[test]
fn a_player_whose_place_has_expired_joins_again_unless_kicked_or_canceled() -> Outcome {
    in_lockstep();
    play_with(
        &avatar_project("away-rejoin")?,
        SOURCE,
        "rejoin",
        &[server_option()?],
    )
}
