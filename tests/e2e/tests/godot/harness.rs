//! The test harness detects errors in players.

use std::panic::{self, AssertUnwindSafe};

use synced_harness::{
    Outcome, folder, game_session::open_players, godot::Godot, lockstep::in_lockstep,
};

#[test]
fn a_script_error_fails_the_test_whether_the_player_quits_or_is_killed() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("harness")?;
    let mut players = open_players(&Godot::find()?, &folder, &["quits", "killed"], "nothing")?;
    for player in &mut players {
        player.run("(func(node): node.get_name()).call(null)")?;
    }
    assert!(players.remove(0).quit().is_err());
    assert!(panic::catch_unwind(AssertUnwindSafe(|| players.remove(0).kill())).is_err());
    Ok(())
}
