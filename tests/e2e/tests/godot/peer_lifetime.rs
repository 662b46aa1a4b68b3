//! `SyncedMultiplayerPeer` starts and ends its session as a game's menus expect.

use synced_harness::{
    Outcome, game_session::GameSession, lockstep::in_lockstep, ports::free_udp_port,
};

const CONNECTED: &str = "world.has(\"connected_to_server\")";
const FAILED: &str = "world.has(\"connection_failed\")";
const CUT_OFF: &str = "world.has(\"server_disconnected\")";
const SERVING: &str = "world.has(\"server_started\")";
const OFFLINE: &str = "SyncedSession.get_state() == SyncedSession.STATE_OFFLINE";

fn has_ended(code: &str) -> String {
    format!("{OFFLINE} and SyncedSession.get_error_code() == {code:?}")
}

#[test]
fn matches_follow_each_other_at_once_and_a_kick_frees_the_only_seat() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("peer-matches")?;
    let open = |name| session.open(name, "game");
    let (mut ann, mut ben, mut cat) = (open("ann")?, open("ben")?, open("cat")?);
    let port = free_udp_port()?;
    let host = format!("world.start(\"create_server\", [{port}, 1])");
    let join = format!("world.start(\"create_client\", [\"localhost\", {port}])");
    let cannot_host = format!("{host} == ERR_CANT_CREATE");

    ann.run(&format!(
        "{host}; world.api.multiplayer_peer.get_host().compress(1)"
    ))?;
    ben.run(&join)?;
    ben.until(CONNECTED)?;
    for player in [&mut ann, &mut ben, &mut cat] {
        assert!(player.get::<bool>(&cannot_host)?);
    }
    cat.run(&join)?;
    cat.until(&format!("{FAILED} and {}", has_ended("full")))?;

    // The guest returns while the previous server still has the port.
    for again in [
        format!("world.api.multiplayer_peer = null; {host}"),
        format!(
            "var peer = world.api.multiplayer_peer; peer.close(); \
             world.api.multiplayer_peer = null; peer.create_server({port}, 1); world.use(peer)"
        ),
    ] {
        let before: i32 = ben.get("world.first_id")?;
        ben.run(&format!(
            "world.api.server_disconnected.connect(func(): {join}, CONNECT_ONE_SHOT)"
        ))?;
        ann.run(&again)?;
        ben.until(&format!("world.first_id != {before} and {CONNECTED}"))?;
        let id: i32 = ben.get("world.first_id")?;
        ann.until(&format!("Array(world.api.get_peers()) == [{id}]"))?;
    }

    ann.run(
        "var id: int = world.api.get_peers()[0]; \
         world.api.multiplayer_peer.disconnect_peer(id)",
    )?;
    ben.until(&format!("{CUT_OFF} and {}", has_ended("kicked")))?;
    ann.until("SyncedSession.get_players().size() == 1")?;
    cat.run(&join)?;
    cat.until(CONNECTED)?;
    cat.run("world.api.multiplayer_peer = OfflineMultiplayerPeer.new()")?;
    cat.until(OFFLINE)?;
    ann.until("SyncedSession.get_players().size() == 1")?;
    for player in [ann, ben] {
        player.quit_expecting(&["the port is in use"])?;
    }
    session.end([cat])
}

#[test]
fn a_room_gets_the_peer_1_that_was_asked_for_and_no_wait_is_endless() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("peer-roles")?;
    let open = |name| session.open(name, "game");
    let (mut ann, mut ben, mut cat) = (open("ann")?, open("ben")?, open("cat")?);
    let url = format!("server_url = {:?}", session.server().url());
    let enter = |room: &str, role: &str| {
        format!("world.start(\"join_or_create_room\", [{room:?}, {{{url}, {role}}}])")
    };
    let mut dan = open("dan")?;
    dan.run(&enter("empty", "server = false"))?;

    ben.run(&enter("arena", "server = false"))?;
    ben.until("SyncedSession.is_joined()")?;
    ann.run(&enter("arena", "server = true"))?;
    ann.until(SERVING)?;
    ben.until(CONNECTED)?;
    cat.run(&enter("arena", "server = true"))?;
    cat.until(&format!("{CUT_OFF} and {}", has_ended("failed")))?;

    // The guest leaves with peer 1, so that it does not hold the host role in its menu.
    ann.run("world.api.multiplayer_peer.close()")?;
    ben.until(&format!("{CUT_OFF} and {}", has_ended("host_left")))?;
    cat.run(&enter("arena", ""))?;
    cat.until(SERVING)?;
    ben.run(&enter("arena", ""))?;
    ben.until(CONNECTED)?;

    ann.until(OFFLINE)?;
    ann.run(&format!(
        "await SyncedSession.join_room(\"KWDMXB\", {{{url}}}); world.use_session()"
    ))?;
    ann.until(FAILED)?;
    dan.until(&format!("{FAILED} and {}", has_ended("unreachable")))?;
    session.end([ann, ben, cat, dan])
}

#[test]
fn an_attempt_fails_if_the_host_has_just_closed_or_if_it_ends_before_a_poll() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("peer-late")?;
    let (mut ann, mut ben) = (session.open("ann", "game")?, session.open("ben", "game")?);
    let port = free_udp_port()?;
    ann.run(&format!("world.start('create_server', [{port}])"))?;
    ann.until(SERVING)?;

    ben.run(&format!(
        "world.get_tree().multiplayer_poll = false\n\
         var peer := SyncedMultiplayerPeer.new()\n\
         peer.options = {{fingerprint = '0'.repeat(64)}}\n\
         peer.create_client('127.0.0.1', {port})\n\
         await SyncedSession.session_failed\n\
         world.use(peer)\n\
         world.get_tree().multiplayer_poll = true"
    ))?;
    ben.until(FAILED)?;

    // The server runs on until the host's next frame, which is late if it loads a menu.
    let frames = "world.get_node('/root/SyncedEarly').set_process";
    ann.run(&format!(
        "{frames}(false); world.api.multiplayer_peer.close()"
    ))?;
    ben.run(&format!(
        "world.take(); SyncedSession.connect_to_server('127.0.0.1:{port}'); world.use_session()"
    ))?;
    ben.until(&format!("{FAILED} or SyncedSession.is_joined()"))?;
    ann.run(&format!("{frames}(true)"))?;
    ben.until(&format!("{FAILED} or {CUT_OFF}"))?;
    assert!(ben.get::<bool>(FAILED)?);
    session.end([ann, ben])
}
