//! Blocks, kicks and bans from scripts.

use synced_harness::{Outcome, game_session::GameSession, lockstep::in_lockstep, player::Player};

use crate::grabbing::spawn_hand;

#[test]
fn a_block_stops_the_trackers_of_empty_hands_and_outlasts_both_games() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("block")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    spawn_hand(&mut ann)?;
    ann.run("grab(\"Cup\").grab(hand().synced)")?;
    ben.until("synced(\"Cup\").get_owner_id() == 1 and hands().size() == 1")?;
    until_moving(&mut ben, "[true, true]")?;
    ben.run("SyncedSession.moderation.set_player_blocked(1)")?;
    ben.run("await seconds(0.5)")?;
    until_moving(&mut ben, "[true, true]")?;
    ann.run("grab(\"Cup\").release()")?;
    until_moving(&mut ben, "[false]")?;
    let (identity, name): (String, String) =
        ann.get("[SyncedSession.get_player_identity(), SyncedSession.get_players()[1]]")?;
    ben.quit()?;
    ann.quit()?;

    let mut ben = session.open("ben", "cups")?;
    ben.until(&format!(
        "SyncedSession.moderation.get_blocked_players() == {{{identity:?}: {name:?}}}"
    ))?;
    session.connect(&mut ben)?;
    let mut ann = session.join("ann", "cups")?;
    let id: u32 = ann.get("me")?;
    spawn_hand(&mut ann)?;
    ben.until(&format!(
        "SyncedSession.moderation.is_player_blocked({id}) and hands().size() == 1"
    ))?;
    until_moving(&mut ben, "[false]")?;
    ben.run(&format!(
        "SyncedSession.moderation.set_player_blocked({identity:?}, false)"
    ))?;
    until_moving(&mut ben, "[true]")?;
    let changes: Vec<(u32, bool)> = ben.get("journal.all(\"player_blocked_changed\")")?;
    assert_eq!(changes, [(id, true), (id, false)]);
    session.end([ann, ben])
}

/// Waits for a moment in which the hand, and possibly the cup, move or stand still as expected.
fn until_moving(player: &mut Player, expected: &str) -> Outcome {
    player.run(&format!(
        "var moving := []
while moving.slice(0, {expected}.size()) != {expected}:
\tvar nodes := [hand(), thing(\"Cup\")]
\tawait player.get_tree().process_frame
\tvar before := nodes.map(func(it): return it.position)
\tawait seconds(0.3)
\tmoving = [0, 1].map(func(it): return nodes[it].position.distance_to(before[it]) > 0.01)"
    ))
}

#[test]
fn a_hosting_game_kicks_and_bans_and_its_saved_world_keeps_the_ban() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("ban")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "nothing")?;
    let may_kick = "[1, 2, 3].map(SyncedSession.moderation.can_kick_player)";
    assert_eq!(ann.get::<[bool; 3]>(may_kick)?, [false, true, false]);
    assert_eq!(ben.get::<[bool; 3]>(may_kick)?, [false; 3]);
    assert_eq!(
        ben.get::<i64>("SyncedSession.moderation.kick_player(1)")?,
        0
    );
    ann.run("SyncedSession.moderation.kick_player(2, \"Be kind.\")")?;
    is_told(&mut ben, "kicked")?;
    session.connect(&mut ben)?;
    ann.until("SyncedSession.get_players().keys() == [1, 3]")?;
    ann.run("SyncedSession.moderation.kick_player(3, \"Be kind.\", 86400)")?;
    is_told(&mut ben, "banned")?;
    // The second file must keep the ban that was loaded from the first.
    for _ in 0..2 {
        ann.run("SyncedSession.save_world(\"user://w\"); await SyncedSession.world_saved")?;
        ann.run("SyncedSession.leave(); await SyncedSession.session_left")?;
        ann.run("SyncedSession.host({port = 0, world_file = \"user://w\"})")?;
        ann.until("SyncedSession.is_joined()")?;
        let url: String = ann.get("SyncedSession.get_invite_url()")?;
        ben.run(&format!("SyncedSession.connect_to_server({url:?})"))?;
        is_told(&mut ben, "banned")?;
    }
    ann.run("SyncedSession.moderation.unban_player(3)")?;
    ann.run("SyncedSession.save_world(\"user://w\"); await SyncedSession.world_saved")?;
    let url: String = ann.get("SyncedSession.get_invite_url()")?;
    ben.run(&format!("SyncedSession.connect_to_server({url:?})"))?;
    ben.until("SyncedSession.is_joined()")?;
    ben.quit_expecting(&["only the host and moderators can kick"])?;
    session.end([ann])
}

pub(crate) fn is_told(player: &mut Player, expected: &str) -> Outcome {
    player.until("journal.count(\"session_failed\") == 1")?;
    let (code, text): (String, String) =
        player.get("journal.all(\"session_failed\").pop_back()")?;
    let reason = text.split_once(": ").map(|(_, reason)| reason);
    assert_eq!((&*code, reason), (expected, Some("Be kind.")));
    Ok(())
}
