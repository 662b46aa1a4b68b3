//! A player's outdated knowledge of a body never replaces what the other players know.

use std::fs;

use synced_harness::{
    Failure, Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
};

const THROW: &str = r#"synced("Cup").request_ownership()
thing("Cup").position = Vector3(5, 1, 0); thing("Cup").linear_velocity = Vector3(0, 9, 0)
synced("Cup").release_ownership()"#;
const IS_FLYING: &str = r#"thing("Cup").position.y > 2.0 and synced("Cup").get_owner_id() == 0"#;
const VERSION: &str = r#"synced("Cup").get_property_version("transform")"#;

#[derive(Clone, Copy)]
enum Stall {
    MainThread,
    Process,
}

#[test]
fn a_thrower_whose_main_thread_stalled_takes_the_confirmed_pose() -> Outcome {
    in_lockstep();
    assert_flight_is_not_replayed(GameSession::begin("stale-thread")?, Stall::MainThread)
}

#[test]
fn a_thrower_whose_process_stalled_takes_the_confirmed_pose() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("stale-process")?;
    assert_flight_is_not_replayed(session, Stall::Process)
}

#[test]
fn a_thrower_that_stalled_with_its_server_does_not_replay_the_flight() -> Outcome {
    in_lockstep();
    assert_flight_is_not_replayed(GameSession::begin_hosted("stale-host")?, Stall::Process)
}

#[test]
fn an_onlooker_whose_process_stalled_does_not_rewind_a_flight() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("stale-onlooker")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    for player in [&mut ann, &mut ben] {
        player.run(
            r#"thing("Cup").gravity_scale = 0.0
thing("Cup").linear_damp_mode = RigidBody3D.DAMP_MODE_REPLACE"#,
        )?;
    }
    ann.run(THROW)?;
    ben.until(IS_FLYING)?;
    ben.freeze()?;
    ann.run(r#"await seconds(1.5); Flight.begin(player, thing("Cup"))"#)?;
    let height: f64 = ann.get(r#"thing("Cup").position.y"#)?;
    ben.unfreeze()?;
    ben.until(&format!(r#"thing("Cup").position.y > {height} + 5.0"#))?;
    let lowest: f64 = ann.get(r#"act("Flight").shown.map(func(it): return it[2]).min()"#)?;
    assert!(lowest > height - 3.0, "from {height} m back to {lowest} m");
    session.end([ann, ben])
}

#[test]
fn a_flying_body_that_is_frozen_at_the_same_place_again_is_there_for_everyone() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("stale-serve")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    ann.run(r#"synced("Cup").request_ownership()"#)?;
    let teleport = r#"synced("Cup").teleport()"#;
    for call in [teleport, teleport, ""] {
        ann.run(r#"thing("Cup").freeze = false; thing("Cup").linear_velocity = Vector3.UP * 20"#)?;
        ben.until(r#"thing("Cup").position.y > 4.0"#)?;
        ann.run(&format!(
            r#"thing("Cup").freeze = true
thing("Cup").transform = Transform3D(Basis.IDENTITY, Vector3(5, 1, 0))
{call}"#
        ))?;
        ben.until(r#"is_frozen("Cup") and thing("Cup").position == Vector3(5, 1, 0)"#)?;
    }
    session.end([ann, ben])
}

#[test]
fn a_teleport_sends_an_unchanged_value() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("stale-teleport")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    let version = r#"synced("Lantern").get_property_version("transform")"#;
    for step in [
        r#"synced("Lantern").request_ownership(); thing("Lantern").position.x = 2.0"#,
        r#"synced("Lantern").teleport()"#,
    ] {
        let before: u64 = ben.get(version)?;
        ann.run(step)?;
        for player in [&mut ann, &mut ben] {
            player.until(&format!("{version} > {before}"))?;
        }
    }
    session.end([ann, ben])
}

/// Ann stalls while her throw is in the air, and returns after Ben has simulated its end.
fn assert_flight_is_not_replayed(session: GameSession, stall: Stall) -> Outcome {
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    let file = session.folder().join("ben-is-done");
    ann.run(THROW)?;
    ben.until(IS_FLYING)?;
    let thrown: u64 = ben.get(VERSION)?;
    match stall {
        Stall::MainThread => ann.run(&format!("stall_until({file:?}, func(): pass)"))?,
        Stall::Process => ann.freeze()?,
    }
    if session.is_hosted() && matches!(stall, Stall::Process) {
        // Nothing is confirmed until the server runs again.
        ben.until(r#"thing("Cup").position.y < 0.2 and thing("Cup").sleeping"#)?;
    } else {
        ben.until(&format!("{VERSION} > {thrown}"))?;
    }
    ben.run(r#"Flight.begin(player, thing("Cup"))"#)?;
    match stall {
        Stall::MainThread => fs::write(&file, "").map_err(Failure::of(file.display()))?,
        Stall::Process => ann.unfreeze()?,
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    let highest: f64 = both[1].get(r#"act("Flight").shown.map(func(it): return it[2]).max()"#)?;
    assert!(highest < 0.3, "the resting cup rose to {highest} m");
    session.end(both)
}
