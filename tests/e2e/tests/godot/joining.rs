//! Joining a session: refusals, timeouts, retries, joining again.

use std::net::{SocketAddr, UdpSocket};

use synced_harness::{
    Failure, Outcome, folder,
    game_session::{GameSession, game_server, open_players, wait_for_same_tree},
    godot::Godot,
    lockstep::in_lockstep,
    server::SyncedServer,
};

#[test]
fn a_player_of_another_game_or_version_is_refused_with_a_reason() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("refused")?;
    let mut ann = session.open("ann", "things")?;
    for (setting, ours, theirs) in [
        ("game_version", "version \"1\"", "version \"2\""),
        ("game_name", "\"SyncedNode end-to-end tests\"", "\"Chess\""),
    ] {
        let other = theirs.trim_start_matches("version ");
        ann.run(&format!(
            "SyncedSession.{setting} = {other}; SyncedSession.connect_to_server({:?})",
            session.server().url()
        ))?;
        ann.until("journal.count(\"session_failed\") == 1")?;
        let (_, reason): (String, String) = ann.get("journal.last(\"session_failed\")")?;
        assert!(reason.contains(ours) && reason.contains(theirs), "{reason}");
        assert!(ann.get::<bool>("SyncedSession.get_state() == SyncedSession.STATE_OFFLINE")?);
        ann.run(&format!(
            "SyncedSession.{setting} = \"\"; journal.all(\"session_failed\").clear()"
        ))?;
    }
    session.connect(&mut ann)?;
    session.end([ann])
}

#[test]
fn connecting_to_a_missing_or_silent_server_fails_with_a_reason() -> Outcome {
    in_lockstep();
    let silent = UdpSocket::bind("127.0.0.1:0").map_err(Failure::of("a silent port"))?;
    let silent_port = port_of(&silent)?;
    let closed_port =
        port_of(&UdpSocket::bind("127.0.0.1:0").map_err(Failure::of("a closed port"))?)?;
    let folder = folder::fresh("no-server")?;
    let mut ann = open_players(&Godot::find()?, &folder, &["ann"], "things")?.remove(0);
    for port in [silent_port, closed_port] {
        ann.run(&format!(
            "SyncedSession.connect_to_server(\"synced://127.0.0.1:{port}\", {{timeout_msec = 500}})"
        ))?;
        ann.until("journal.count(\"session_failed\") == 1")?;
        let (_, reason): (String, String) = ann.get("journal.last(\"session_failed\")")?;
        assert!(!reason.is_empty());
        assert!(ann.get::<bool>("SyncedSession.get_state() == SyncedSession.STATE_OFFLINE")?);
        ann.run("journal.all(\"session_failed\").clear()")?;
    }
    ann.quit()
}

#[test]
fn a_retry_finds_a_server_that_starts_later() -> Outcome {
    in_lockstep();
    let kept = UdpSocket::bind("127.0.0.1:0").map_err(Failure::of("a port"))?;
    let port = port_of(&kept)?;
    let folder = folder::fresh("retry")?;
    let mut ann = open_players(&Godot::find()?, &folder, &["ann"], "things")?.remove(0);
    ann.run(&format!(
        "SyncedSession.connect_to_server(\"synced://127.0.0.1:{port}\", {{timeout_msec = 300, \
         retry = true}}); await seconds(2.0)"
    ))?;
    assert!(
        ann.get::<bool>("SyncedSession.get_state() == SyncedSession.STATE_CONNECTING")?,
        "the client stopped retrying"
    );
    drop(kept);
    let server = SyncedServer::start(
        &folder,
        &game_server().at(SocketAddr::from(([127, 0, 0, 1], port))),
    )?;
    ann.until("SyncedSession.is_joined() and journal.count(\"session_joined\") == 1")?;
    assert_eq!(ann.get::<u32>("journal.count(\"session_failed\")")?, 0);
    ann.quit()?;
    server.stop()
}

#[test]
fn a_wrong_fingerprint_is_refused_and_the_error_names_the_right_one() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("fingerprint")?;
    let mut ann = session.open("ann", "things")?;
    let wrong = format!(
        "synced://{}#sha256={}",
        session.server().address(),
        "ab".repeat(32)
    );
    ann.run(&format!("SyncedSession.connect_to_server({wrong:?})"))?;
    ann.until("journal.count(\"session_failed\") == 1")?;
    let (_, reason): (String, String) = ann.get("journal.last(\"session_failed\")")?;
    let url = session.server().url();
    let right = url.split_once("sha256=").map_or("", |(_, digits)| digits);
    assert!(reason.contains(right), "{reason}");
    session.end([ann])
}

#[test]
fn a_player_can_rejoin_and_sees_the_same_world() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("join-again")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run(
        "thing(\"Board\").label = \"hello\"; spawner().spawn(\"res://things/thing.tscn\", {label \
         = \"new\"})",
    )?;
    ben.until("thing(\"Board\").label == \"hello\" and labelled(\"new\").size() == 1")?;
    ben.run("SyncedSession.leave()")?;
    ben.until("journal.count(\"session_left\") == 1 and labelled(\"new\").is_empty()")?;
    ann.until("journal.all(\"player_left\") == [[2]]")?;
    ben.run("thing(\"Board\").label = \"alone\"")?;
    session.connect(&mut ben)?;
    ben.until("thing(\"Board\").label == \"hello\" and labelled(\"new\").size() == 1 and me == 3")?;
    let mut both = [ann, ben];
    synced_harness::game_session::wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn joining_a_world_with_different_node_settings_warns_once() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("other-settings")?;
    let mut ann = session.join("ann", "things")?;
    ann.until("is_settled()")?;
    let mut ben = session.open("ben", "nothing")?;
    ben.run(
        "world.free(); world = load(\"res://things/things.tscn\").instantiate()
for cup in [\"Cup1\", \"Cup2\"]:
	synced(cup).write_access = SyncedNode.ACCESS_ANYONE
	synced(cup).despawn_with_owner = true
player.add_child(world)",
    )?;
    session.connect(&mut ben)?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    let warning =
        "/SyncedNode: this scene's settings for write_access and despawn_with_owner have no effect";
    // The host first gets some time to update the nodes.
    both[1].wait_for_log(warning)?;
    assert_eq!(
        both.each_ref().map(|player| player.count_in_log(warning)),
        [0, 1]
    );
    session.end(both)
}

fn port_of(socket: &UdpSocket) -> Outcome<u16> {
    socket
        .local_addr()
        .map(|address| address.port())
        .map_err(Failure::of("the port of a socket"))
}

#[test]
#[ignore = "the declarations take 13 s at the rate limit"]
fn a_host_declares_a_scene_of_ten_thousand_nodes() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("joining-large")?;
    let mut ann = session.open("ann", "nothing")?;
    ann.run("ProjectSettings.set_setting('synced_node/tuning/apply_budget_usec', 1_000_000)")?;
    ann.run("Crowd.count = 10_000\nworld.add_child(Crowd.new(), true)")?;
    session.connect(&mut ann)?;
    let has_all = "SyncedSession.debug.get_stats().client.world.nodes == 10_000";
    ann.until_within(std::time::Duration::from_secs(300), has_all)?;
    session.end([ann])
}
