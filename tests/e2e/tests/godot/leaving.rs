//! Players who join late, leave, are killed, or resume their session.

use std::time::Duration;

use synced_harness::{
    Outcome, folder,
    game_session::{GameSession, game_server, wait_for_same_tree},
    lockstep::in_lockstep,
    player::Player,
};

/// How long the server keeps the session of a lost player.
const RESUME_GRACE_MSEC: u32 = 500;
/// The timeout for the server to detect the lost connection and end its grace period.
const GONE_TIME_MAX: Duration = Duration::from_secs(30);

#[test]
fn a_player_who_joins_late_sees_what_the_others_see() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("late-joiner")?;
    let mut ann = session.join("ann", "things")?;
    ann.run("synced(\"Cup1\").request_ownership(); await seconds(0.2)")?;
    ann.run("thing(\"Cup1\").label = \"mine\"; thing(\"Cup1\").position = Vector3(1, 2, 3)")?;
    ann.run("synced(\"Cup1\").reparent_synced(world.get_node(\"Left\"))")?;
    ann.run("spawner().spawn(\"res://things/thing.tscn\", {label = \"new\", color = Color.RED})")?;
    ann.until("is_settled()")?;
    let mut ben = session.join("ben", "things")?;
    ben.until("has_thing(\"Left/Cup1\") and thing(\"Left/Cup1\").label == \"mine\"")?;
    ben.until("thing(\"Left/Cup1\").position == Vector3(1, 2, 3)")?;
    ben.until("synced_nodes().any(func(node): return node.get_root().label == \"new\")")?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn leaving_despawns_a_players_avatar_and_releases_its_other_nodes() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("leaving")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    settle_in(&mut ben, &mut ann)?;
    ben.quit()?;
    ann.until("journal.all(\"player_left\") == [[2]]")?;
    assert_only_the_avatar_is_gone(&mut ann)?;
    session.end([ann])
}

#[test]
fn a_crash_despawns_a_players_avatar_and_releases_its_other_nodes() -> Outcome {
    in_lockstep();
    let server = game_server().set("resume_grace_ms", RESUME_GRACE_MSEC);
    let session = GameSession::begin_with("killed", &server)?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    settle_in(&mut ben, &mut ann)?;
    ben.kill()?;
    ann.run("synced(\"Cup2\").request_ownership()")?;
    ann.until("synced(\"Cup2\").is_owner()")?;
    ann.until_within(GONE_TIME_MAX, "journal.all(\"player_left\") == [[2]]")?;
    assert_only_the_avatar_is_gone(&mut ann)?;

    let mut again = session.join("ben-again", "things")?;
    assert_eq!(
        again.get::<u32>("me")?,
        3,
        "a player who rejoins must get a new id"
    );
    settle_in(&mut again, &mut ann)?;
    let mut both = [ann, again];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_persistent_world_survives_killing_its_server() -> Outcome {
    in_lockstep();
    let world = folder::fresh("kept-world-server")?;
    let options = game_server().set("world_dir", world.display());
    let session = GameSession::begin_with("kept-world", &options)?;
    let mut ann = session.join("ann", "things")?;
    ann.run("synced(\"Cup1\").request_ownership(); await seconds(0.2)")?;
    ann.run("thing(\"Cup1\").position = Vector3(1, 2, 3); thing(\"Board\").label = \"kept\"")?;
    ann.run("spawner().spawn(\"res://things/thing.tscn\", {label = \"new\"})")?;
    ann.until("is_settled()")?;
    let session = session.restart_server(&options)?;
    ann.until("journal.count(\"session_resumed\") == 1")?;
    ann.run("thing(\"Board\").label = \"and goes on\"")?;
    let mut ben = session.join("ben", "things")?;
    ben.until("thing(\"Board\").label == \"and goes on\"")?;
    ben.until(
        "thing(\"Cup1\").position == Vector3(1, 2, 3) and synced(\"Cup1\").get_owner_id() == 1",
    )?;
    ben.until("synced_nodes().any(func(node): return node.get_root().label == \"new\")")?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_player_whose_process_was_frozen_resumes_its_session() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("resumed")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    settle_in(&mut ben, &mut ann)?;
    ben.freeze()?;
    ann.run("thing(\"Board\").label = \"while you were away\"")?;
    // Longer than the idle timeout of a connection, and shorter than the server's grace period.
    ann.run("await seconds(5.0)")?;
    ben.unfreeze()?;
    ben.until("journal.count(\"session_resumed\") == 1")?;
    ben.until("thing(\"Board\").label == \"while you were away\"")?;
    assert!(
        ben.get::<bool>("me == 2 and synced(\"Cup1\").is_owner()")?,
        "ben resumed as a different player"
    );
    assert_eq!(ann.get::<u32>("journal.count(\"player_left\")")?, 0);
    assert_eq!(ben.get::<u32>("journal.count(\"changes_skipped\")")?, 0);
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn resuming_after_the_resume_buffer_overflows_signals_skipped_changes() -> Outcome {
    in_lockstep();
    let options = game_server().set("resume_grace_ms", 120_000);
    let session = GameSession::begin_with("skipped", &options)?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ben.freeze()?;
    // Longer than the idle timeout of a connection.
    ann.run("await seconds(5.0)")?;
    while ann.get::<u32>("thing(\"Board\").rung.size()")? < 750 {
        ann.run("for call in 10: synced(\"Board\").call_synced(\"ring\", [\"x\".repeat(12_000)])")?;
        ann.until("is_settled()")?;
    }
    ann.run("thing(\"Board\").label = \"while you were away\"")?;
    ben.unfreeze()?;
    ben.until(
        "thing(\"Board\").label == \"while you were away\" and \
         journal.count(\"changes_skipped\") == 1",
    )?;
    session.end([ann, ben])
}

/// One player takes a cup, changes its color and spawns an avatar. Waits until the other player
/// sees this.
fn settle_in(player: &mut Player, other: &mut Player) -> Outcome {
    player.run("synced(\"Cup1\").request_ownership()")?;
    player.until("synced(\"Cup1\").is_owner()")?;
    player.run("thing(\"Cup1\").color = Color.RED")?;
    player.run("spawner().spawn(\"res://things/avatar.tscn\", {label = \"avatar\"})")?;
    other.until("thing(\"Cup1\").color == Color.RED and avatars() == 1")
}

fn assert_only_the_avatar_is_gone(player: &mut Player) -> Outcome {
    player.until("avatars() == 0 and synced(\"Cup1\").get_owner_id() == 0")?;
    assert!(
        player.get::<bool>("thing(\"Cup1\").color == Color.RED")?,
        "the player's changes were lost"
    );
    Ok(())
}
