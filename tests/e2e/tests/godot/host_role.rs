//! The host role on a dedicated server, and players who restart their game.

use synced_harness::{
    Outcome, folder,
    game_session::{GameSession, game_server, wait_for_same_tree},
    lockstep::in_lockstep,
    player::Player,
};

/// A grace period that outlasts the start of a game on a busy machine.
const GRACE_MS: u32 = 300_000;

#[test]
fn the_role_and_its_authority_move_when_the_host_is_away_or_killed() -> Outcome {
    in_lockstep();
    let server = game_server()
        .set("host_rights", true)
        .set("resume_grace_ms", GRACE_MS);
    let session = GameSession::begin_with("host-role", &server)?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    let state = "[SyncedSession.is_host(), synced(\"Rules\").is_authority(), \
        journal.all(\"host_changed\")]";
    ann.until(&format!("{state} == [true, true, [[1]]]"))?;
    ben.until(&format!("{state} == [false, false, [[1]]]"))?;
    ann.run("thing(\"Rules\").label = \"ann\"; thing(\"Cup1\").position.x = 1")?;
    ben.until("thing(\"Rules\").label == \"ann\" and thing(\"Cup1\").position.x == 1")?;

    ann.run("world.get_tree().root.propagate_notification(Node.NOTIFICATION_APPLICATION_PAUSED)")?;
    ann.until(&format!("{state} == [false, false, [[1]]]"))?;
    ben.until(&format!("{state} == [true, true, [[1], [2]]]"))?;
    ann.run("world.get_tree().root.propagate_notification(Node.NOTIFICATION_APPLICATION_RESUMED)")?;
    ann.until(&format!("{state} == [false, false, [[1], [2]]]"))?;
    ben.run("thing(\"Rules\").label = \"ben\"; synced(\"Rules\").call_synced(\"ring\")")?;
    ann.until("thing(\"Rules\").label == \"ben\" and thing(\"Rules\").rung.size() == 1")?;

    // The cup never rests, so only the hand-over confirms its position.
    ben.run(
        "var cup := thing(\"Cup1\"); world.get_tree().process_frame.connect(func() -> void: \
         cup.position.x += 0.01)",
    )?;
    ann.until("thing(\"Cup1\").position.x > 2")?;
    ben.kill()?;
    ann.until(&format!("{state} == [true, true, [[1], [2], [1]]]"))?;
    assert!(
        ann.get::<bool>("thing(\"Cup1\").position.x > 2 and thing(\"Rules\").label == \"ben\"")?
    );
    ann.run("thing(\"Cup1\").position.x = -1")?;
    let mut both = [ann, session.join("cyd", "things")?];
    both[1].until("thing(\"Cup1\").position.x == -1")?;
    both[0].run("SyncedSession.set_away(true)")?;
    both[1].until("SyncedSession.is_host()")?;
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_restarted_game_gets_its_id_and_nodes_back_and_drops_what_it_held() -> Outcome {
    in_lockstep();
    let session =
        GameSession::begin_with("returning", &game_server().set("resume_grace_ms", GRACE_MS))?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    for player in [&mut ann, &mut ben] {
        player.run("Circle.write_trace(\"user://circle.trace\")")?;
    }
    let spawn = "if not spawner().has_own_instance(): \
        spawner().spawn(\"res://things/circling_hand.tscn\", {label = \"hand\"})";
    ann.run(spawn)?;
    ann.until("is_settled()")?;
    ann.run("grab(\"Cup\").grab(hand().synced)")?;
    ben.until("synced(\"Cup\").get_owner_id() == 1")?;
    let identity: String = ben.get("SyncedSession.get_player_identity(1)")?;
    assert_eq!(identity.len(), 32);
    ann.kill()?;

    // A player with the same name has the same user folder.
    let mut ann = session.join("ann", "cups")?;
    assert_eq!(
        ann.get::<String>("SyncedSession.get_player_identity()")?,
        identity
    );
    ann.run(spawn)?;
    assert!(ann.get::<bool>(
        "me == 1 and SyncedSession.has_returned() and hands().size() == 1 and \
         hand().synced.is_owner()"
    )?);
    ben.until("journal.all(\"player_returned\") == [[1]] and grab(\"Cup\").can_grab()")?;
    ben.until("thing(\"Cup\").sleeping")?;
    ben.run("world.set_meta(\"hand\", hand().position)")?;
    ben.until("hand().position.distance_to(world.get_meta(\"hand\")) > 0.05")?;

    // A second instance on the same device is another player.
    let command = session.godot().headless(
        &folder::repository().join("tests/godot/e2e"),
        &session.folder().join("ann"),
    )?;
    let mut twin = Player::start_by(command, "twin", session.folder())?.ready()?;
    session.connect(&mut twin)?;
    assert!(twin.get::<bool>(
        "me == 3 and SyncedSession.get_player_identity() not in [\"\", \
         SyncedSession.get_player_identity(1)]"
    )?);
    session.end([ann, ben, twin])
}
