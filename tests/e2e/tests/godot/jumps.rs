//! Jumps of a player's head and hands, and of what they hold.

use synced_harness::{
    Outcome, game_session::GameSession, jumps::assert_jump_is_instant, lockstep::in_lockstep,
    player::Player,
};

const PARTS: &str = "world.parts()";
const GRAB: &str = r#"grab("Lantern").grab(world.avatar().right_hand.get_node("SyncedNode"))"#;
const FRAMES: &str = "for frame in 3: await player.get_tree().process_frame";
const SNAP_TURN: &str = "world.origin.rotate_y(0.5)";
/// Too short to be noticed without the call.
const TELEPORT: &str = "world.origin.position.x += 0.2; world.avatar().synced.teleport()";
const JUMPS: [&str; 4] = [
    SNAP_TURN,
    TELEPORT,
    "XRServer.world_scale += 0.1",
    "world.lose_tracking(); await seconds(0.1); world.walked.x += 0.2; world.track()",
];

fn join(session: &GameSession, name: &str) -> Outcome<Player> {
    let mut player = session.join(name, "jumps")?;
    player.until("world.avatar() != null")?;
    Ok(player)
}

#[test]
fn a_head_its_hands_and_what_they_hold_are_not_interpolated_across_jumps() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("jumps")?;
    let (mut ann, mut ben) = (join(&session, "ann")?, join(&session, "ben")?);
    ann.run(GRAB)?;
    assert_jump_is_instant(&mut ann, &mut ben, PARTS, SNAP_TURN)?;
    ann.run("world.wear_headset()")?;
    for jump in JUMPS {
        assert_jump_is_instant(&mut ann, &mut ben, PARTS, jump)?;
    }
    session.end([ann, ben])
}

#[test]
fn lost_and_undeclared_leaps_are_neither_interpolated_nor_refused() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("lost-jumps")?;
    let (mut ann, mut ben) = (join(&session, "ann")?, join(&session, "ben")?);
    ann.run("world.wear_headset()")?;
    // The way back ends near the watcher, where poses are precise.
    ann.run("world.walked.x = 200; world.track(); await seconds(0.2)")?;
    ann.run("world.walked.x = 0; world.track()")?;
    let unheard = "SyncedSession.debug.set_network_conditions({loss_percent = 100})
await seconds(0.05)
XRServer.world_scale = 1.3
await seconds(0.4)
SyncedSession.debug.set_network_conditions({})";
    assert_jump_is_instant(&mut ann, &mut ben, "world.parts().slice(0, 3)", unheard)?;
    assert_eq!(session.server().stats()?.server.refused.speed, 0);
    session.end([ann, ben])
}

#[test]
fn a_jump_adds_nothing_to_a_throw() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("jump-throws")?;
    let mut ann = join(&session, "ann")?;
    ann.run("world.wear_headset()")?;
    for jump in JUMPS {
        ann.run(&format!(
            "{GRAB}\n{FRAMES}\n{jump}\n{FRAMES}\ngrab(\"Lantern\").release()"
        ))?;
        let speed: f64 =
            ann.get(r#"journal.of_grab(grab("Lantern"), "released")[-1][0].length()"#)?;
        assert!(speed < 0.01, "{jump}: {speed} m/s");
    }
    session.end([ann])
}
