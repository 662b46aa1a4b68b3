//! Finding games by multicast DNS and mapping ports by UPnP, with each player on a host of its own.

use std::{net::Ipv4Addr, path::Path, process::Command};

use serde_json::{Value, json};
use synced_harness::{
    Failure, Outcome,
    code_blocks::CodeBlock,
    folder,
    game_session::{GAME_NAME, GAME_VERSION},
    lan::{Lan, UpnpRouter},
    player::Player,
    process::Process,
    server,
};
use synced_protocol::control::PROTOCOL_VERSION;

const PAGE: &str = "addons/synced_node/docs/local_network.md";
const ROWS: &str = "world.part(\"LanGames\").get_children()";
const NAMES: &str = "Array(SyncedSession.lan.get_games()).map(func(game): return game.name)";
const ROUTER: u8 = 4;
/// miniupnpd and Godot take the networks that are reserved for documentation for private ones.
const PUBLIC: Ipv4Addr = Ipv4Addr::new(11, 0, 0, 1);
const ALLOW: &str = "allow 0-65535 0.0.0.0/0 0-65535";

/// Starts a player on each of the first hosts, and opens a scene.
fn players<const N: usize>(
    lan: &Lan,
    folder: &Path,
    names: [&str; N],
    scene: &str,
) -> Outcome<[Player; N]> {
    let mut starting = Vec::new();
    for (host, name) in (1..).zip(names) {
        let route = format!("route add default via {}", lan.address(ROUTER));
        lan.configure(host, "ip", &route)?;
        starting.push(Player::start_on(lan, host, name, folder)?);
    }
    let mut players = Vec::new();
    for player in starting {
        let mut player = player.ready()?;
        player.run(&format!("open({scene:?})"))?;
        players.push(player);
    }
    players
        .try_into()
        .map_err(|_| Failure::new("a player is missing"))
}

fn click_row(player: &mut Player, name: &str) -> Outcome {
    let rows = format!("{ROWS}.filter(func(row): return row.text.ends_with({name:?}))");
    player.until(&format!("{rows}.size() == 1"))?;
    player.run(&format!("await world.click_control({rows}[0])"))
}

fn leave_all(players: [&mut Player; 2]) -> Outcome {
    for player in players {
        player.run("SyncedSession.leave()")?;
        player.until("world.part('Menu').visible")?;
    }
    Ok(())
}

fn cancel_and_play_at_once(ann: &mut Player, ben: &mut Player) -> Outcome {
    ben.run("SyncedSession.connect_to_server('127.0.0.1:9', {retry = true})")?;
    ben.until("not world.part('Menu').visible")?;
    ben.run("await world.click(['CancelConnecting'])")?;
    ben.until("world.part('Menu').visible")?;

    // Neither has found the other yet, so both host.
    for player in [&mut *ann, &mut *ben] {
        player.run("SyncedSession.lan.stop_discovery(); world.part('Play').pressed.emit()")?;
    }
    for player in [&mut *ann, &mut *ben] {
        player.until("SyncedSession.get_players().size() == 2")?;
    }
    leave_all([ann, ben])?;

    ann.run("SyncedSession.host({lan_name = 'full', players_max = 1})")?;
    ann.until("SyncedSession.is_joined()")?;
    ben.until(&format!("{NAMES} == ['full']"))?;
    ben.run("await world.click(['Play'])")?;
    ben.until("SyncedSession.is_hosting() and SyncedSession.is_joined()")?;
    leave_all([ben, ann])?;
    ann.until(&format!("{NAMES}.is_empty()"))?;
    ben.until(&format!("{NAMES}.is_empty()"))
}

#[test]
fn players_meet_through_the_lobby_without_typing_and_send_no_token() -> Outcome {
    let (folder, lan) = (folder::fresh("local-network-lobby")?, Lan::new(3)?);
    let [mut ann, mut ben] = players(&lan, &folder, ["ann", "ben"], "lobby")?;
    ben.run("world.device = 'controller'; await world.click(['Join'])")?;
    ann.run("await world.click(['More'])")?;
    ann.run("world.part(\"Password\").text = \"secret\"\nawait world.click([\"Host\"])")?;
    ann.until("\"cannot have a password\" in world.part(\"Status\").text")?;
    ann.run("world.part(\"Password\").clear()\nawait world.click([\"Host\"])")?;
    click_row(&mut ben, "ann")?;
    ben.until("world.listed() == [\"ann\", \"ben\"]")?;
    ben.run("await world.click([\"Leave\"])")?;
    ben.until(&format!("{ROWS}.size() == 1 and {NAMES} == [\"ann\"]"))?;
    ann.run("await world.click([\"Leave\"])")?;
    ben.until(&format!("{ROWS}.is_empty()"))?;

    cancel_and_play_at_once(&mut ann, &mut ben)?;

    // Without a server, the first to press Play hosts, and the second joins.
    ann.run("await world.click(['Play'])")?;
    ben.until("'ann' in world.part('PlayNote').text")?;
    ben.run("await world.click(['Play'])")?;
    ben.until("world.listed() == ['ann', 'ben'] and world.part('Room').visible")?;
    ben.run("await world.click(['Leave'])")?;
    ben.until("world.part('Menu').visible")?;
    ben.run("await world.click(['Join'])")?;

    // This server would admit the token, so its refusal shows that the lobby has not sent it.
    let synced = |arguments: &[&str]| {
        let mut command = Command::new(server::program()?);
        command.args(arguments);
        let mut command = lan.on(3, &command);
        command.current_dir(&folder);
        Ok::<_, Failure>(command)
    };
    let signed = synced(&["token", "player", "--player", "ben"])?.output();
    let token = signed.map_err(Failure::of("synced token"))?.stdout;
    let token = String::from_utf8_lossy(&token);
    let game = ["--game", GAME_NAME, "--game-version", GAME_VERSION];
    let mut serve = synced(&[
        "serve",
        "--lan-name",
        "Cellar",
        "--tokens",
        "synced-tokens/public.pem",
    ])?;
    let _server = Process::spawn("synced serve", serve.args(game), &folder.join("server.log"))?;
    ben.run(&format!(
        "world.lobby.connection_options = {{token = {token:?}}}"
    ))?;
    click_row(&mut ben, "Cellar")?;
    ben.until("SyncedSession.get_error_code() == \"token_missing\"")?;
    ben.run(
        "SyncedSession.connect_to_server(SyncedSession.lan.get_games()[0].url, \
         world.lobby.connection_options)",
    )?;
    ben.until("SyncedSession.is_joined()")?;
    ann.quit()?;
    ben.quit()
}

#[test]
fn a_typed_address_joins_without_secrets_and_the_code_reveals_an_impostor() -> Outcome {
    const SHOWN: &str = "world.part(\"Verification\").text";
    const IDENTITY: &str = "SyncedSession.get_player_identity(SyncedSession.get_player_id())";
    const IS_OFFLINE: &str = "SyncedSession.get_state() == SyncedSession.STATE_OFFLINE";
    let (folder, lan) = (folder::fresh("local-network-typed")?, Lan::new(2)?);
    let [mut ann, mut ben] = players(&lan, &folder, ["ann", "ben"], "lobby")?;
    let address = lan.address(1).to_string();
    lan.configure(1, "ip", &format!("address add {PUBLIC}/32 dev lo"))?;
    lan.configure(2, "ip", &format!("route add {PUBLIC} via {address}"))?;
    let visit = |ben: &mut Player, join: &str| {
        ben.run(join)?;
        ben.until("world.part(\"Verification\").is_visible_in_tree()")?;
        let seen: (String, String) = ben.get(&format!("[{SHOWN}, {IDENTITY}]"))?;
        ben.run("SyncedSession.leave()")?;
        ben.until(IS_OFFLINE)?;
        Ok::<_, Failure>(seen)
    };
    let connect = |arguments: String| format!("SyncedSession.connect_to_server({arguments})");
    ann.run("await world.click(['Create'])")?;
    ben.run(&format!(
        "await world.click(['Join'])\nworld.type({address:?})\nawait world.click(['Back'])"
    ))?;
    let typed = "await world.click(['Join', 'Enter'])";
    let real = visit(&mut ben, typed)?;
    assert_eq!(real.0, ann.get::<String>(SHOWN)?);
    let invite: String = ann.get("SyncedSession.get_invite_url()")?;
    for arguments in [
        format!("{invite:?}"),
        format!("\"{PUBLIC}\", {{allow_unverified = true}}"),
    ] {
        assert_eq!(visit(&mut ben, &connect(arguments))?, real);
    }

    for refused in [
        connect(format!("\"{PUBLIC}\"")),
        connect(format!(
            "{address:?}, {{token = \"a\", allow_unverified = true}}"
        )),
        format!("SyncedSession.create_room({{server_url = {address:?}, password = \"a\"}})"),
    ] {
        ben.run(&refused)?;
        ben.until(IS_OFFLINE)?;
        assert_eq!(
            ben.get::<String>("SyncedSession.get_error_code()")?,
            "untrusted"
        );
    }
    ben.run(&format!(
        "world.part(\"Status\").text = \"\"\n\
         await SyncedSession.list_rooms({{}}, {{server_url = {address:?}, token = \"a\"}})"
    ))?;
    ben.until("\"not trusted\" in world.part(\"Status\").text")?;

    // Another certificate at the same address.
    ann.run("SyncedSession.leave()")?;
    ann.until(IS_OFFLINE)?;
    ann.run(
        r#"for file in ["cert.pem", "key.pem"]:
	DirAccess.remove_absolute("user://synced_node/" + file)
await world.click(["Create"])"#,
    )?;
    let impostor = visit(&mut ben, typed)?;
    assert!(impostor.0 != real.0 && impostor.1 != real.1, "{real:?}");
    ben.run(typed)?;
    ben.until("SyncedSession.is_joined()")?;
    ben.run(
        r#"SyncedSession.set_token("a")
await SyncedSession.change_room("vault", [], {password = "a"})"#,
    )?;
    ben.quit_expecting(&["a token is not sent", "a password is not sent"])?;
    ann.quit()
}

#[test]
fn a_peer_joins_a_public_address_without_a_token_and_both_know_the_other_end() -> Outcome {
    const OTHER: &str = "world.get_meta('other')";
    let (folder, lan) = (folder::fresh("local-network-peer")?, Lan::new(2)?);
    let [mut ann, mut ben] = players(&lan, &folder, ["ann", "ben"], "game")?;
    lan.configure(1, "ip", &format!("address add {PUBLIC}/32 dev lo"))?;
    lan.configure(
        2,
        "ip",
        &format!("route add {PUBLIC} via {}", lan.address(1)),
    )?;
    for player in [&mut ann, &mut ben] {
        player.run(
            "world.api.peer_authenticating.connect(func(id): \
             var other: SyncedPacketPeer = world.api.multiplayer_peer.get_peer(id); \
             world.set_meta('other', other); \
             world.set_meta('end', [other.get_remote_address(), other.get_remote_port()]))",
        )?;
    }
    ann.run("world.start('create_server', [7000])")?;
    let join = |options: &str| {
        format!(
            "var peer := SyncedMultiplayerPeer.new(); peer.options = {{{options}}}; \
             peer.create_client('{PUBLIC}', 7000); world.take(); world.use(peer)"
        )
    };
    for options in ["token = 'a'", "allow_unverified = false"] {
        ben.run(&join(options))?;
        ben.until("world.has('connection_failed')")?;
        assert_eq!(
            ben.get::<String>("SyncedSession.get_error_code()")?,
            "untrusted"
        );
    }

    ben.run(
        "SyncedSession.debug.set_network_conditions({round_trip_msec = 80, loss_percent = 2})",
    )?;
    ben.run(&join(""))?;
    for player in [&mut ann, &mut ben] {
        player.until("world.has('peer_connected')")?;
        player.until(&format!(
            "{OTHER}.get_statistic(ENetPacketPeer.PEER_ROUND_TRIP_TIME) >= 70"
        ))?;
    }
    let end = |player: &mut Player| player.get::<(Ipv4Addr, u16)>("world.get_meta('end')");
    assert_eq!(end(&mut ben)?, (PUBLIC, 7000));
    let (address, port) = end(&mut ann)?;
    assert!(address == lan.address(2) && port > 0, "{address}:{port}");
    ben.quit()?;
    ann.until(&format!("not {OTHER}.is_active()"))?;
    assert!(ann.get::<bool>("world.api.multiplayer_peer.get_peer(1) == null")?);
    ann.quit_expecting(&["peer 1 is not connected"])
}

#[test]
fn forged_announcements_are_filtered_bounded_and_pinned() -> Outcome {
    let (folder, lan) = (folder::fresh("local-network-forged")?, Lan::new(2)?);
    let [mut ann, mut eve] = players(&lan, &folder, ["ann", "eve"], "lobby")?;
    eve.run(
        "world.free()\nworld = load(\"res://things/forger.gd\").new()\nworld.name = \"World\"\n\
         player.add_child(world)\nSyncedSession.host({address = \"0.0.0.0\"})",
    )?;
    let near = lan.address(2).to_string();
    let valid = json!({"game": GAME_NAME, "version": GAME_VERSION, "protocol": PROTOCOL_VERSION});
    let forge = |address: &str, texts: Value| {
        format!("world.announce({address:?}, {texts}.merged({valid}))\n")
    };
    let long = format!("\u{202e}Long\n{}", "g".repeat(200));
    let forged = [
        forge("8.8.8.8", json!({"name": "On the internet"})),
        forge("192.168.77.1", json!({"name": "In another subnet"})),
        forge("127.0.0.1", json!({"name": "On the victim's machine"})),
        forge(&lan.address(255).to_string(), json!({"name": "Broadcast"})),
        forge(&near, json!({"name": "No pin", "sha256": ""})),
        forge(&near, json!({"name": "Another game", "game": "Chess"})),
        "world.damage()\n".to_owned(),
        forge(&near, json!({"name": "Old game", "version": "0"})),
        forge(&near, json!({"name": "Old addon", "protocol": 1})),
        forge(&near, json!({"name": long})),
        forge(&near, json!({"name": "Wrong pin"})),
    ];
    eve.run(&forged.concat().replace('\u{202e}', "\\u202e"))?;
    let cut = format!("Long{}", "g".repeat(60));
    let names = json!(["Old game", "Old addon", cut, "Wrong pin"]);
    ann.until(&format!("{names}.all(func(name): return name in {NAMES})"))?;
    assert_eq!(ann.get::<Vec<String>>(NAMES)?.len(), 4);
    let closed = format!("{ROWS}.filter(func(row): return row.disabled).size()");
    assert_eq!(ann.get::<usize>(&closed)?, 2);
    ann.run(&format!(
        "{ROWS}.filter(func(row): return \"Wrong pin\" in row.text)[0].pressed.emit()"
    ))?;
    ann.until("\"certificate\" in world.part(\"Status\").text")?;

    let flood = forge(&near, json!({"name": "Flood"}));
    eve.run(&format!("for count in 100:\n\t{flood}"))?;
    ann.until(&format!("{ROWS}.size() >= 64"))?;
    assert_eq!(ann.get::<Vec<String>>(NAMES)?.len(), 64);
    ann.quit()?;
    eve.quit()
}

#[test]
fn the_guides_scripts_find_a_game_and_open_a_port_of_the_router() -> Outcome {
    let (folder, lan) = (folder::fresh("local-network-guide")?, Lan::new(4)?);
    let [mut ann, mut ben, mut cat] = players(&lan, &folder, ["ann", "ben", "cat"], "nothing")?;
    lan.put_outside(2, ROUTER, PUBLIC)?;
    let _router = UpnpRouter::start(&lan, ROUTER, None, ALLOW, &folder)?;
    let call = |player: &mut Player, block: &str| {
        let guide = CodeBlock::find(PAGE, block)?.node();
        player.run(&format!(
            "world.add_child({guide})\nworld.get_child(-1).{block}"
        ))
    };

    ann.run("SyncedSession.host({lan_name = 'Ada'})")?;
    cat.add_latency()?;
    call(&mut cat, "search()")?;
    cat.wait_for_log("Ada at ")?;
    cat.run("world.get_child(-1).join_chosen(SyncedSession.lan.get_games()[0])")?;
    ann.until("SyncedSession.get_players().size() == 2")?;
    cat.quit()?;

    ann.run("SyncedSession.leave(); await SyncedSession.session_left")?;
    call(&mut ann, "host_for_friends()")?;
    ann.wait_for_log("Send this to your friends: ")?;
    let url: String = ann.get("SyncedSession.get_invite_url()")?;
    let (_, port_and_pin) = url.rsplit_once(':').unwrap();
    ben.add_latency()?;
    ben.run(&format!(
        "SyncedSession.session_failed.connect(func(_code, _message): pass)\n\
         SyncedSession.connect_to_server('synced://{PUBLIC}:{port_and_pin}')"
    ))?;
    ben.until("SyncedSession.get_error_code() == 'not_invited'")?;
    let sent: String = ann.get("SyncedPortMapping._instance.invite_url")?;
    ben.run(&format!("SyncedSession.connect_to_server({sent:?})"))?;
    ben.until("SyncedSession.get_players().size() == 2")?;
    ben.quit()?;
    ann.quit()
}

#[test]
fn a_router_lets_a_friend_in_while_the_game_hosts() -> Outcome {
    let (folder, lan) = (folder::fresh("local-network-router")?, Lan::new(4)?);
    let [mut ann, mut ben, mut cat] = players(&lan, &folder, ["ann", "ben", "cat"], "lobby")?;
    lan.put_outside(2, ROUTER, PUBLIC)?;
    let router = UpnpRouter::start(&lan, ROUTER, None, ALLOW, &folder)?;
    let is_forwarded = || {
        let rules = lan.configure(ROUTER, "nft", "list ruleset")?;
        Ok::<_, Failure>(rules.contains("dnat"))
    };

    // Another game in the home takes the router's first port.
    for host in [&mut cat, &mut ann] {
        host.run("await world.click(['More', 'Internet'])")?;
        host.until("world.part(\"InviteRow\").visible")?;
    }
    cat.quit()?;
    let url: String = ann.get("world.part(\"Invite\").text")?;
    assert!(
        url.starts_with(&format!("synced://{PUBLIC}:4871#sha256=")),
        "{url}"
    );
    ben.run(&format!(
        "await world.click(['Join'])\nworld.type({url:?})\nawait world.click(['Enter'])"
    ))?;
    ben.until("SyncedSession.get_players().size() == 2")?;
    ben.quit()?;

    ann.run("SyncedPortMapping.open(3)")?;
    // The first request, the one with the short lease, and its renewal.
    router.wait_for_log("AddPortMapping: ext port 4871", 3)?;
    ann.run("await world.click([\"Leave\"])")?;
    router.wait_for_log("DeletePortMapping: external port: 4871", 1)?;

    ann.run("await world.click(['More', 'Internet'])")?;
    ann.until("world.part(\"InviteRow\").visible")?;
    assert!(is_forwarded()?);
    ann.quit_expecting(&["Couldn't add port mapping"])?;
    assert!(!is_forwarded()?);
    Ok(())
}

#[test]
fn the_lobby_says_why_a_router_does_not_help() -> Outcome {
    let (folder, lan) = (folder::fresh("local-network-refusals")?, Lan::new(4)?);
    let [mut ann] = players(&lan, &folder, ["ann"], "lobby")?;
    lan.put_outside(2, ROUTER, Ipv4Addr::new(100, 64, 0, 1))?;
    ann.run(
        r#"var lease = load("res://addons/synced_node/port_mapping/lease.gd").new(
	"synced://0.0.0.0:1")
var thread := Thread.new()
thread.start(lease.acquire.bind(3))
lease.cancel()
player.set_meta(&"search", thread.wait_to_finish())"#,
    )?;
    assert_eq!(
        ann.get::<String>("player.get_meta(&\"search\")")?,
        "canceled"
    );
    let mut is_told = |cause: &str| {
        ann.run("await world.click(['More', 'Internet'])")?;
        ann.until("\"a room on a server\" in world.part(\"InviteNote\").text")?;
        let note: String = ann.get("world.part(\"InviteNote\").text")?;
        assert!(note.contains(cause), "{note}");
        ann.run("await world.click([\"Leave\"])")?;
        ann.until("world.part(\"Menu\").visible")
    };
    is_told("No router answers")?;
    let router = UpnpRouter::start(&lan, ROUTER, None, ALLOW, &folder)?;
    is_told("carrier-grade NAT")?;
    drop(router);
    let deny = "deny 0-65535 0.0.0.0/0 0-65535";
    let _router = UpnpRouter::start(&lan, ROUTER, Some(PUBLIC), deny, &folder)?;
    is_told("refuses")?;
    ann.quit_expecting(&["Couldn't add port mapping"])
}

#[test]
fn a_guest_wakes_with_another_address_in_the_same_place() -> Outcome {
    let (lan, folder) = (Lan::new(ROUTER)?, folder::fresh("lan-sleep")?);
    let [mut ann, mut ben] = players(&lan, &folder, ["ann", "ben"], "things")?;
    ann.run("SyncedSession.host({address = '0.0.0.0'})")?;
    ann.until("SyncedSession.is_joined()")?;
    ben.run(&format!(
        "SyncedSession.connect_to_server('{}')",
        lan.address(1)
    ))?;
    ann.until("SyncedSession.get_players().size() == 2")?;
    ben.until("SyncedSession.is_joined()")?;
    ben.freeze()?;
    // The test's own connection to the player keeps the old address, which the host no longer sees.
    let [a, b, c, _] = lan.address(2).octets();
    let (new, host) = (Ipv4Addr::new(a, b, c, 77), lan.address(1));
    lan.configure(2, "ip", &format!("address add {new}/24 dev eth0"))?;
    lan.configure(2, "ip", &format!("route add {host} dev eth0 src {new}"))?;
    lan.configure(1, "ip", &format!("route add blackhole {}", lan.address(2)))?;
    ann.until("SyncedSession.is_absent(2)")?;
    ben.unfreeze()?;
    ben.until("journal.count('session_resumed') == 1 and me == 2")?;
    ann.until("not SyncedSession.is_absent(2)")?;
    [ben, ann].into_iter().try_for_each(Player::quit)
}
