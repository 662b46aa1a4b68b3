//! Creating, joining and listing rooms from scripts and through the lobby.

use serde_json::{Value, json};
use std::path::Path;
use synced_harness::{
    Failure, Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    code_blocks::CodeBlock,
    folder,
    game_session::{GAME_NAME, GAME_VERSION, game_server, open_players},
    godot::Godot,
    lockstep::in_lockstep,
    player::Player,
    server::SyncedServer,
};

const PAGE: &str = "addons/synced_node/docs/rooms.md";
const BOARD: &str = "add_synced(\"Board\", scripted(Node.new(), \"extends Node\\nvar score := \
    0\"), {confirmed_properties = [\"score\"], write_access = SyncedNode.ACCESS_ANYONE})";

/// Starts players whose project setting names the server.
fn players<const N: usize>(folder: &Path, url: &str, names: [&str; N]) -> Outcome<[Player; N]> {
    let mut players = open_players(&Godot::find()?, folder, &names, "nothing")?;
    for player in &mut players {
        player.add_latency()?;
        player.run(&format!(
            "ProjectSettings.set_setting(\"synced_node/rooms/server_url\", {url:?})\n{BOARD}"
        ))?;
    }
    players
        .try_into()
        .map_err(|_| Failure::new("a player is missing"))
}

/// Awaits a method of the session, and returns its result and the session's fault.
fn call(player: &mut Player, method: &str) -> Outcome<(String, String)> {
    player.get(&format!(
        "[await SyncedSession.{method}, SyncedSession.get_error_code()]"
    ))
}

fn enter(player: &mut Player, method: &str) -> Outcome<String> {
    let (code, fault) = call(player, method)?;
    assert_eq!((code.len(), fault.as_str()), (6, ""), "{method}");
    Ok(code)
}

fn assert_fails(player: &mut Player, method: &str, fault: &str) -> Outcome {
    assert_eq!(
        call(player, method)?,
        (String::new(), fault.to_owned()),
        "{method}"
    );
    Ok(())
}

fn leave(player: &mut Player) -> Outcome {
    player.run("SyncedSession.leave()\nawait SyncedSession.session_left")
}

/// Awaits a function of the guide.
fn run_guide(player: &mut Player, block: &str, call: &str) -> Outcome {
    let guide = CodeBlock::find(PAGE, block)?.node();
    player.run(&format!(
        "var guide := {guide}\nawait guide.{call}\nguide.free()"
    ))
}

#[test]
fn friends_meet_by_code_name_and_quick_match_and_each_failure_has_its_code() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("rooms")?;
    let server = SyncedServer::start(&folder, &game_server())?;
    let [mut ann, mut ben] = players(&folder, &server.url(), ["ann", "ben"])?;

    run_guide(&mut ann, "func create", "create()")?;
    let code: String = ann.get("SyncedSession.get_room_code()")?;
    assert_eq!(ann.count_in_log(&format!("this code: {code}")), 1);
    ann.run("world.get_node(\"Board\").score = 3")?;
    let other = enter(
        &mut ben,
        "join_or_create_room(\"den\", {password = \"pw\", players_max = 1})",
    )?;
    assert_ne!(other, code);
    assert_eq!(
        ben.get::<(u32, u32)>(
            "[SyncedSession.get_players().size(), world.get_node(\"Board\").score]"
        )?,
        (1, 0)
    );
    leave(&mut ben)?;
    run_guide(
        &mut ben,
        "func join",
        &format!("join({:?})", code.to_lowercase()),
    )?;
    ben.until("world.get_node(\"Board\").score == 3")?;
    assert_fails(&mut ben, "create_room()", "")?;
    leave(&mut ann)?;
    leave(&mut ben)?;

    assert_eq!(
        enter(
            &mut ann,
            "join_or_create_room(\"den\", {password = \"pw\"})"
        )?,
        other
    );
    for (method, fault) in [
        (format!("join_room({other:?})"), "wrong_password"),
        (
            format!("join_room({other:?}, {{password = \"pw\"}})"),
            "full",
        ),
        ("join_room(\"ZZZZZZ\")".to_owned(), "room_not_found"),
        ("join_room(\"hello\")".to_owned(), "malformed_code"),
    ] {
        assert_fails(&mut ben, &method, fault)?;
    }
    assert_eq!(ben.get::<u32>("journal.count(\"session_failed\")")?, 4);
    for method in [
        "create_room({size = 2})",
        "create_room({properties = {at = Vector2()}})",
        "quick_match({has_space = 1})",
        "create_room({server_url = \"\"})",
    ] {
        assert_fails(&mut ben, method, "invalid_option")?;
    }
    ben.run(
        "SyncedSession.game_version = \"2\"\n\
         SyncedSession.room_list_failed.connect(func(code: String, _text: String) -> void: \
         world.set_meta(\"list\", code))",
    )?;
    assert_fails(&mut ben, &format!("join_room({code:?})"), "other_version")?;
    assert_eq!(
        ben.get::<Value>("[await SyncedSession.list_rooms(), world.get_meta(\"list\")]")?,
        json!([[], "other_version"])
    );
    ben.run("SyncedSession.game_version = \"\"")?;
    leave(&mut ann)?;

    run_guide(&mut ann, "func play_duel", "play_duel()")?;
    let duel: String = ann.get("SyncedSession.get_room_code()")?;
    run_guide(&mut ben, "func show_duels", "show_duels()")?;
    assert_eq!(ben.count_in_log(&format!("{duel}: ")), 1);
    assert_eq!(
        ben.get::<Value>("await SyncedSession.list_rooms({properties = {mode = \"race\"}})")?,
        json!([])
    );
    run_guide(&mut ben, "func play_duel", "play_duel()")?;
    let info = json!({
        "code": duel, "name": "", "public": true, "has_password": false, "players": 2,
        "players_max": 2, "persistent": false, "region": "", "properties": {"mode": "duel"},
    });
    assert_eq!(ben.get::<Value>("SyncedSession.get_room_info()")?, info);

    ann.quit()?;
    ben.quit_expecting(&[
        "a session is already running",
        "unknown option \"size\"",
        "property \"at\" must have",
        "in the filter: option \"has_space\" must be a bool",
        "no server is set",
    ])?;
    server.stop()
}

#[test]
fn the_lobby_works_with_a_mouse_a_controller_and_a_pointer() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("rooms-lobby")?;
    let server = SyncedServer::start(&folder, &game_server())?;
    let [mut ann, mut ben] = players(&folder, &server.url(), ["ann", "ben"])?;
    for player in [&mut ann, &mut ben] {
        player.run("world.free()\nopen(\"lobby\")")?;
    }
    let click =
        |player: &mut Player, names: &str| player.run(&format!("await world.click({names})"));
    let shows = |text: &str| format!("{text:?} in world.part(\"Status\").text");

    click(&mut ann, r#"["More", "RoomName"]"#)?;
    ann.run("world.type(\"Den\")")?;
    click(
        &mut ann,
        r#"["Public", "Password", "P", "Shift", "W", "CreateRoom"]"#,
    )?;
    ann.until("world.part('Room').visible and 'password' in world.part('Hint').text")?;
    let code = ann
        .get::<String>("world.part(\"RoomCode\").text")?
        .replace(' ', "");
    assert_eq!(ann.get::<String>("SyncedSession.get_room_code()")?, code);

    ben.run("world.device = \"controller\"")?;
    click(&mut ben, r#"["Join", "B", "A", "Enter"]"#)?;
    ben.until(&shows("six letters"))?;
    click(
        &mut ben,
        &format!("[\"Delete\"] + Array({code:?}.split()) + [\"Enter\"]"),
    )?;
    ben.until(&shows("password"))?;
    click(&mut ben, r#"["P", "Shift", "W", "Enter"]"#)?;
    ann.until("SyncedSession.get_players().size() == 2")?;
    ben.until("world.part(\"Room\").visible")?;

    ben.run("world.device = \"xr_tools\"")?;
    click(&mut ben, r#"["Leave"]"#)?;
    ben.until(
        "world.part(\"Menu\").visible and world.part(\"Rooms\").get_child_count() == 1 and not \
         world.part(\"Refresh\").disabled",
    )?;
    let row: String = ben.get("world.part(\"Rooms\").get_child(-1).text")?;
    assert!(row.ends_with("(password)   Den"), "{row}");
    click(&mut ben, "['Join']")?;
    ben.until("not world.part('Refresh').disabled")?;
    ben.run("await world.click_control(world.part(\"Rooms\").get_child(-1))")?;
    ben.until(&format!("SyncedSession.get_room_code() == {code:?}"))?;

    for player in [&mut ann, &mut ben] {
        click(player, "['Leave']")?;
        player.until("world.part('Menu').visible")?;
        click(player, "['Play']")?;
        player.until("world.part('Room').visible and 'password' not in world.part('Hint').text")?;
    }
    ann.until("world.listed().size() == 2")?;

    ann.quit()?;
    ben.quit()?;
    server.stop()
}

#[test]
fn a_room_of_a_cluster_is_found_through_any_server_and_survives_a_crash() -> Outcome {
    let folder = folder::fresh("rooms-cluster")?;
    let options = ClusterOptions::new(GAME_NAME, GAME_VERSION);
    let mut cluster = SyncedCluster::start(&folder, &options)?;
    let [mut ann, mut ben] = players(&folder, cluster.url(), ["ann", "ben"])?;
    let code = enter(&mut ann, "create_room({replicas = 3})")?;
    let holders: Vec<u16> = ann.get("SyncedSession.debug.get_servers().keys()")?;
    assert_eq!(holders.len(), 3);
    let outsider = (1..=5).find(|server| !holders.contains(server));
    let url = cluster.url_of(outsider.unwrap_or_default())?;
    enter(
        &mut ben,
        &format!("join_room({code:?}, {{server_url = {url:?}}})"),
    )?;

    let guide = CodeBlock::find("addons/synced_node/docs/clusters.md", "server_changed")?;
    ann.run(&format!("player.add_child({})", guide.node()))?;
    cluster.kill(ann.get("SyncedSession.debug.get_server_id()")?)?;
    ann.wait_for_log("connected to server")?;
    ann.run("world.get_node(\"Board\").score = 3")?;
    ben.until("world.get_node(\"Board\").score == 3")?;
    assert_eq!(ann.get::<String>("SyncedSession.get_room_code()")?, code);

    cluster.run_command(&["rooms", "close", &code])?;
    for mut player in [ann, ben] {
        player.until("journal.count(\"session_failed\") == 1")?;
        assert_eq!(
            player.get::<String>("SyncedSession.get_error_code()")?,
            "room_closed"
        );
        player.quit()?;
    }
    cluster.end()
}

#[test]
fn a_room_is_listed_and_joined_over_tcp_where_udp_is_blocked() -> Outcome {
    let folder = folder::fresh("rooms-tcp")?;
    // This port leads to the server over TCP, and to nothing over UDP.
    let port = synced_harness::ports::free_tcp_port()?;
    let front = std::net::SocketAddr::from(([127, 0, 0, 1], port));
    let server = SyncedServer::start(&folder, &game_server().set("tcp_listen", front))?;
    let blocked = server.url_by(front).replace('#', &format!("?tcp={port}#"));
    let [mut ann, mut ben] = players(&folder, &server.url(), ["ann", "ben"])?;
    ben.run(&format!(
        "ProjectSettings.set_setting(\"synced_node/rooms/server_url\", {blocked:?})"
    ))?;
    assert_eq!(
        ben.get::<String>("SyncedSession.debug.get_transport()")?,
        ""
    );

    let code = enter(&mut ann, "create_room({public = true})")?;
    assert_eq!(
        ben.get::<u32>("(await SyncedSession.list_rooms()).size()")?,
        1
    );
    enter(&mut ben, &format!("join_room({code:?})"))?;
    ben.run("world.get_node(\"Board\").score = 7")?;
    ann.until("world.get_node(\"Board\").score == 7")?;
    let transports =
        "[SyncedSession.debug.get_transport(), SyncedSession.debug.get_stats().transport.kind]";
    assert_eq!(ann.get::<[String; 2]>(transports)?, ["udp"; 2]);
    assert_eq!(ben.get::<[String; 2]>(transports)?, ["tcp"; 2]);
    let guide = CodeBlock::find("addons/synced_node/docs/networks.md", "describe_connection")?;
    ben.run(&format!("world.add_child({})", guide.node()))?;
    assert!(ben.get::<bool>("'blocks UDP' in world.get_child(-1).describe_connection()")?);
    ann.quit()?;
    ben.quit()?;
    server.stop()
}
