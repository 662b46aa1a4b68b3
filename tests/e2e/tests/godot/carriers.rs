//! A hosted session over a `MultiplayerPeer` that the game provides.

use std::{collections::BTreeMap, net::Ipv4Addr, process::Command, thread, time::Duration};

use synced_harness::{
    Failure, Outcome,
    carrier::CarrierKind::{self, ENet, WebSocket},
    code_blocks::CodeBlock,
    conditions::Conditions,
    distribution::Distribution,
    folder,
    game_session::{open_players, wait_for_same_tree},
    godot::Godot,
    godot_log,
    lan::Lan,
    player::{Player, all_run},
    ports::free_udp_port,
    process::Process,
    relay::Relay,
    voice::SoundServer,
};
use synced_transport::limits::IDLE_TIMEOUT;

const CARRIED: &str = "carrier = carrier";
const IS_CLOSED: &str = "carrier.get_connection_status() == carrier.CONNECTION_DISCONNECTED";
const IS_OFFLINE: &str = "SyncedSession.get_state() == SyncedSession.STATE_OFFLINE";
const SPAWN_HAND: &str = "spawner().spawn('res://things/hand.tscn', {label = 'hand'})";
/// Longer than a test takes on a busy machine.
const PLAY_TIME_MAX: Duration = Duration::from_secs(400);

#[test]
fn guests_play_over_enet_through_a_stall_and_a_reconnection() -> Outcome {
    play_through_faults(ENet)
}

#[test]
fn guests_play_over_a_web_socket_through_a_stall_and_a_reconnection() -> Outcome {
    play_through_faults(WebSocket)
}

fn play_through_faults(kind: CarrierKind) -> Outcome {
    let [mut ann, mut ben, mut cat] = open(&format!("carrier-{kind:?}"), ["ann", "ben", "cat"])?;
    let port = kind.listen(&mut ann)?;
    let url = host(&mut ann, "carrier = carrier, reconnect_msec = 600000")?;
    // Many small datagrams pile up during the stall.
    ben.run("ProjectSettings.set_setting('synced_node/tuning/batch_interval_msec', 2)")?;
    kind.dial(&mut ben, port)?;
    join(&mut ben, &url, "carrier = carrier, reconnect_msec = 600000")?;
    join(&mut cat, &url, "")?;
    ben.until("SyncedSession.debug.get_transport() == 'carrier'")?;
    let mut all = [ann, ben, cat];
    play(&mut all)?;
    let [mut ann, mut ben, mut cat] = all;

    ann.run(&format!("OS.delay_msec({})", 2 * IDLE_TIMEOUT.as_millis()))?;
    pass_label(&mut ben, &mut cat, "'after the stall'")?;
    // A guest cannot tell a blocked game from a silent one.
    assert_eq!(ben.get::<u32>("journal.count('session_resumed')")?, 1);

    ben.run("carrier.close()")?;
    ben.until("journal.count('session_lost') == 2")?;
    kind.redial(&mut ben, port)?;
    pass_label(&mut ben, &mut cat, "'back again'")?;
    assert_eq!(ben.get::<u32>("journal.count('session_resumed')")?, 2);

    // No frame runs after this, so the last packets leave while the game exits.
    cat.quit()?;
    ann.run("player.get_tree().quit.call_deferred()")?;
    fails_with(&mut ben, "host_left")?;
    ben.until(IS_CLOSED)?;
    ben.quit()
}

#[test]
fn a_guest_waits_for_a_hosting_game_that_sleeps() -> Outcome {
    let [mut ann, mut ben] = open("carrier-sleep", ["ann", "ben"])?;
    let port = ENet.listen(&mut ann)?;
    let url = host(&mut ann, CARRIED)?;
    ENet.dial(&mut ben, port)?;
    join(&mut ben, &url, CARRIED)?;
    ann.run(SPAWN_HAND)?;
    ben.run(SPAWN_HAND)?;
    let notify = |what| format!("player.get_tree().root.propagate_notification(Node.{what})");
    // No frame follows the announcement, and the sleep outlasts the wait for a silent host.
    ann.run(&format!(
        "{}; OS.execute('sh', ['-c', 'kill -STOP %d; sleep 17; kill -CONT %d' % \
         [OS.get_process_id(), OS.get_process_id()]]); {}",
        notify("NOTIFICATION_APPLICATION_PAUSED"),
        notify("NOTIFICATION_APPLICATION_RESUMED"),
    ))?;
    ben.until("journal.count('session_resumed') == 1 and not SyncedSession.is_away(1)")?;
    pass_label(&mut ben, &mut ann, "'awake'")?;
    ben.freeze()?;
    ann.until("SyncedSession.is_absent(2)")?;
    ben.unfreeze()?;
    pass_label(&mut ben, &mut ann, "'awake too'")?;
    ben.quit()?;
    ann.quit()
}

#[test]
fn the_manuals_example_works_with_delay_and_loss_and_frees_its_port() -> Outcome {
    let mut both = open("carrier-manual", ["ann", "ben"])?;
    let block = CodeBlock::find("addons/synced_node/docs/carriers.md", "func host_over_enet")?;
    let code = block.script("res://docs/context.gd");
    all_run(
        &mut both,
        &format!("var it = scripted(Node.new(), {code:?}); it.name = 'It'; player.add_child(it)"),
    )?;
    let port = free_udp_port()?;
    let relay = lagging(port)?;
    both[0].run(&format!("act('It').host_over_enet({port})"))?;
    let url: String = both[0].get("SyncedSession.get_invite_url()")?;
    both[1].run(&format!(
        "act('It').join_over_enet('127.0.0.1', {}, {url:?})",
        relay.address().port()
    ))?;
    play(&mut both)?;
    let [mut ann, ben] = both;
    ben.quit()?;
    ann.run(&format!(
        "SyncedSession.leave(); await SyncedSession.session_left\n\
         act('It').host_over_enet({port})"
    ))?;
    ann.until("journal.count('session_joined') == 2")?;
    ann.quit()
}

#[test]
fn a_guest_verifies_its_host_and_a_wrong_carrier_is_explained() -> Outcome {
    let [mut ann, mut ben] = open("carrier-trust", ["ann", "ben"])?;
    let port = ENet.listen(&mut ann)?;
    let url = host(&mut ann, CARRIED)?;
    let forged = format!("localhost#sha256={}", "ab".repeat(32));
    for (url, options) in [(&*forged, ""), ("localhost", "token = 'secret'")] {
        ENet.dial(&mut ben, port)?;
        connect(
            &mut ben,
            url,
            &format!("{CARRIED}, allow_unverified = true, {options}"),
        )?;
        fails_with(&mut ben, "untrusted")?;
    }

    ENet.dial(&mut ben, port)?;
    connect(&mut ben, "127.0.0.1", CARRIED)?;
    for wrong in [
        "7",
        "ENetMultiplayerPeer.new()",
        "SyncedMultiplayerPeer.new()",
        "player.multiplayer.multiplayer_peer",
        "OfflineMultiplayerPeer.new()",
    ] {
        connect(&mut ben, &url, &format!("carrier = {wrong}"))?;
    }
    ben.run("SyncedSession.host({carrier = carrier})")?;
    join(&mut ben, "", "carrier = carrier, allow_unverified = true")?;
    // The session that is still closing must leave the peer to the next one.
    ben.run(&format!(
        "SyncedSession.leave(); await SyncedSession.session_left\n\
         carrier.peer_connected.disconnect(carrier.peer_connected.get_connections()[0].callable)\n\
         carrier.close(); carrier.create_client('127.0.0.1', {port})\n\
         SyncedSession.connect_to_server({url:?}, {{{CARRIED}}})"
    ))?;
    ben.until("journal.count('session_joined') == 2")?;

    ann.run("carrier.close()")?;
    fails_with(&mut ben, "unreachable")?;
    assert!(ann.get::<bool>("SyncedSession.is_joined()")?);
    ben.quit_expecting(&[
        "cannot be verified without its fingerprint",
        "must be a MultiplayerPeer",
        "is closed",
        "cannot be a SyncedMultiplayerPeer",
        "would take its packets",
        "is a server",
        "is a client",
    ])?;
    ann.quit()
}

#[test]
fn godots_multiplayer_runs_on_top_of_a_carrier() -> Outcome {
    let mut both = open("carrier-multiplayer", ["ann", "ben"])?;
    let start = |method: &str| {
        format!(
            "var peer = SyncedMultiplayerPeer.new(); peer.options = {{{CARRIED}}}\n\
             peer.{method}; player.multiplayer.multiplayer_peer = peer"
        )
    };
    let port = ENet.listen(&mut both[0])?;
    both[0].run(&start("create_server(0)"))?;
    both[0].until("SyncedSession.is_joined()")?;
    let url: String = both[0].get("SyncedSession.get_invite_url()")?;
    ENet.dial(&mut both[1], port)?;
    both[1].run(&start(&format!("create_client({url:?}, 0)")))?;
    both[1].until("SyncedSession.debug.get_transport() == 'carrier'")?;
    for player in &mut both {
        player.until("player.multiplayer.get_peers().size() == 1")?;
    }
    both.into_iter().rev().try_for_each(Player::quit)
}

#[test]
fn neither_a_ban_nor_a_flood_affects_another_guest() -> Outcome {
    let [mut ann, mut ben, mut eve] = open("carrier-hostile", ["ann", "ben", "eve"])?;
    let port = ENet.listen(&mut ann)?;
    let url = host(&mut ann, CARRIED)?;
    ENet.dial(&mut eve, port)?;
    join(&mut eve, &url, CARRIED)?;
    ann.until("SyncedSession.get_players().size() == 2")?;
    ann.run("SyncedSession.moderation.kick_player(2, 'rude', 600)")?;
    eve.until(IS_OFFLINE)?;
    ENet.dial(&mut eve, port)?;
    connect(&mut eve, &url, CARRIED)?;
    fails_with(&mut eve, "banned")?;

    ENet.dial(&mut eve, port)?;
    eve.run(
        "var peer = carrier\n\
         while peer.get_connection_status() != peer.CONNECTION_CONNECTED:\n\
         \tpeer.poll(); await seconds(0.01)\n\
         player.get_tree().process_frame.connect(func():\n\
         \tpeer.poll()\n\
         \tfor count in 30:\n\
         \t\tvar header = PackedByteArray([randi() % 4, 0, randi() % 99, 0])\n\
         \t\tvar size = [1, 30, 600, 600, 1096, 3000].pick_random()\n\
         \t\tpeer.put_packet(header + Crypto.new().generate_random_bytes(size)))",
    )?;
    ENet.dial(&mut ben, port)?;
    join(&mut ben, &url, CARRIED)?;
    let mut both = [ann, ben];
    play(&mut both)?;
    eve.kill()?;
    both.into_iter().rev().try_for_each(Player::quit)
}

#[test]
fn a_relay_connects_players_behind_two_routers() -> Outcome {
    let (folder, lan) = (folder::fresh("carrier-routers")?, Lan::new(5)?);
    lan.put_behind(1, 4)?;
    lan.put_behind(2, 5)?;
    let [ann, ben, relay] = [(1, "ann"), (2, "ben"), (3, "relay")]
        .map(|(host, name)| Player::start_on(&lan, host, name, &folder));
    let (mut both, mut relay) = ([ann?.ready()?, ben?.ready()?], relay?.ready()?);
    relay.run("player.add_child(RelayedPeer.Relay.new(3478))")?;
    for (id, player) in (1..).zip(&mut both) {
        player.run(&format!(
            "open('things'); carrier = RelayedPeer.new('{}', 3478, {id})",
            lan.address(3)
        ))?;
    }
    let url = host(&mut both[0], "carrier = carrier, address = '0.0.0.0'")?;
    for direct in [url.clone(), lan.address(4).to_string()] {
        connect(&mut both[1], &direct, "timeout_msec = 500")?;
        fails_with(&mut both[1], "unreachable")?;
    }
    join(&mut both[1], &url, CARRIED)?;
    play(&mut both)?;
    let [ann, ben] = both;
    [ben, ann, relay].into_iter().try_for_each(Player::quit)
}

#[test]
fn speech_is_heard_in_both_directions() -> Outcome {
    let (godot, sound) = (
        Godot::find()?,
        SoundServer::start(&folder::fresh("carrier-voice")?)?,
    );
    sound.plug_in("microphone")?;
    let mut both = [
        sound.open_player(&godot, "ann")?,
        sound.open_player(&godot, "ben")?,
    ];
    let relay = lagging(ENet.listen(&mut both[0])?)?;
    let url = host(&mut both[0], CARRIED)?;
    ENet.dial(&mut both[1], relay.address().port())?;
    join(&mut both[1], &url, CARRIED)?;
    all_run(&mut both, "world.enable_input(); world.add_voice()")?;
    let _speech = sound.speak(PLAY_TIME_MAX)?;
    for player in &mut both {
        player.until(
            "world.voice(3 - me) != null and world.voice(3 - me).get_level() > 0.1 \
             and world.is_audible()",
        )?;
    }
    both.into_iter().rev().try_for_each(|mut player| {
        player.run("await world.leave()")?;
        player.quit()
    })
}

#[test]
fn the_demos_games_are_played_with_speech() -> Outcome {
    let (godot, folder) = (Godot::find()?, folder::fresh("carrier-demo")?);
    let sound = SoundServer::start(&folder)?;
    sound.plug_in("microphone")?;
    let _speech = sound.speak(PLAY_TIME_MAX)?;
    let port = free_udp_port()?;
    let relay = lagging(port)?;
    let (mut bots, mut compare) = (Vec::new(), Command::new("python3"));
    compare
        .arg(folder::repository().join("scripts/lib/compare_reports.py"))
        .arg("1");
    for (number, port) in (1..).zip([port, port, relay.address().port()]) {
        let home = folder.join(format!("bot-{number}"));
        let mut command = godot.headless(&folder::repository().join("godot_project"), &home)?;
        sound.attach(&mut command);
        let options = format!("-- --bot 1 --players 3 --carrier --port {port} --number {number}");
        command
            .args(options.split(' '))
            .arg("--report")
            .arg(home.with_extension("json"));
        compare.arg(home.with_extension("json"));
        let mut bot = Process::spawn("a bot", &mut command, &home.with_extension("log"))?;
        bot.wait_for_line("it joined", PLAY_TIME_MAX, |line| {
            line.find("is in the room")
        })?;
        bots.push(bot);
    }
    for mut bot in bots {
        assert!(bot.wait(PLAY_TIME_MAX)?.success(), "{}", bot.output());
        assert_eq!(godot_log::faults(&bot.output(), &[]), [""; 0]);
    }
    assert!(compare.status().map_err(Failure::of("python3"))?.success());
    Ok(())
}

/// The rates differ, so that the frames of the players pass through every phase.
const FPS: [u32; 3] = [90, 91, 89];
const FRAME_MSEC: f64 = 1e3 / 90.0;

#[test]
fn hands_are_at_most_a_frame_older_at_each_end_than_over_udp() -> Outcome {
    let direct = hand_ages(None)?;
    let mut is_within = true;
    for kind in [ENet, WebSocket] {
        for ((from, to), age) in hand_ages(Some(kind))? {
            let over_udp = direct[&(from, to)];
            println!("{kind:?}, from {from} to {to}: {age:.1} ms, and {over_udp:.1} ms over UDP");
            // Between guests, a hand also waits for the host's frame.
            let ends = if from == 1 || to == 1 { 2.0 } else { 3.0 };
            is_within &= age - over_udp <= ends * FRAME_MSEC;
        }
    }
    assert!(is_within);
    Ok(())
}

/// Returns the median age of the shown hands in milliseconds, without prediction, by the ids of the
/// owner and the viewer. It goes by the system's clock, so an error of session time hides nothing.
fn hand_ages(kind: Option<CarrierKind>) -> Outcome<BTreeMap<(usize, usize), f64>> {
    let mut all = open("carrier-ages", ["ann", "ben", "cat"])?;
    let port = kind.map(|kind| kind.listen(&mut all[0])).transpose()?;
    let url = host(&mut all[0], kind.map_or("port = 0", |_| CARRIED))?;
    for guest in &mut all[1..] {
        if let Some((kind, port)) = kind.zip(port) {
            kind.dial(guest, port)?;
        }
        join(guest, &url, kind.map_or("", |_| CARRIED))?;
    }
    for (player, fps) in all.iter_mut().zip(FPS) {
        player.run(&format!("Engine.max_fps = {fps}; {SPAWN_HAND}"))?;
    }
    all.iter_mut()
        .try_for_each(|player| player.until("hands().size() == 3"))?;
    // The playout delay settles.
    thread::sleep(Duration::from_secs(5));
    all_run(
        &mut all,
        "player.add_child(HandAges.new(hands())); await seconds(5)\n\
         act('HandAges').set_process(false)",
    )?;
    let median = |values: Vec<f64>| Distribution::from_iter(values).median();
    let mut ages = BTreeMap::new();
    for to in 1..=all.len() {
        let frames: Vec<f64> = all[to - 1].get("act('HandAges').frame_times")?;
        if frames
            .iter()
            .filter(|msec| **msec > 1.3 * FRAME_MSEC)
            .count()
            > frames.len() / 50
        {
            return Err(Failure::inconclusive("the players missed their frame rate"));
        }
        for from in (1..=all.len()).filter(|from| *from != to) {
            let lead = median(all[from - 1].get("act('HandAges').clock_leads")?);
            let age = median(all[to - 1].get(&format!("act('HandAges').ages[{from}]"))?);
            ages.insert((from, to), age + lead);
        }
    }
    all.into_iter().rev().try_for_each(Player::quit)?;
    Ok(ages)
}

fn open<const N: usize>(test: &str, names: [&str; N]) -> Outcome<[Player; N]> {
    let players = open_players(&Godot::find()?, &folder::fresh(test)?, &names, "things")?;
    players
        .try_into()
        .map_err(|_| Failure::new("a player is missing"))
}

/// Puts delay and loss in front of a UDP port.
fn lagging(port: u16) -> Outcome<Relay> {
    let network = "lag".parse::<Conditions>()?.network().unwrap_or_default();
    Relay::start((Ipv4Addr::LOCALHOST, port).into(), network, 1)
}

/// Returns the invite URL.
fn host(player: &mut Player, options: &str) -> Outcome<String> {
    player.run(&format!("SyncedSession.host({{{options}}})"))?;
    player.until("SyncedSession.is_joined()")?;
    player.get("SyncedSession.get_invite_url()")
}

fn connect(player: &mut Player, url: &str, options: &str) -> Outcome {
    player.run(&format!(
        "SyncedSession.connect_to_server({url:?}, {{{options}}})"
    ))
}

fn join(player: &mut Player, url: &str, options: &str) -> Outcome {
    connect(player, url, options)?;
    player.until("SyncedSession.is_joined()")
}

fn fails_with(player: &mut Player, code: &str) -> Outcome {
    player.until(IS_OFFLINE)?;
    assert_eq!(
        player.get::<String>("SyncedSession.get_error_code()")?,
        code
    );
    Ok(())
}

/// Everyone sees all hands move, and the first two players exchange values of many packets.
fn play(players: &mut [Player]) -> Outcome {
    for player in &mut *players {
        player.until("SyncedSession.is_joined()")?;
        player.run(SPAWN_HAND)?;
    }
    for index in 0..players.len() {
        for player in &mut *players {
            player.until(&format!(
                "hands().size() > {index} and hands()[{index}].synced.get_controls().trigger > 0.5"
            ))?;
        }
    }
    if let [host, guest, ..] = players {
        pass_label(host, guest, "str(range(2000))")?;
        pass_label(guest, host, "str(range(2001))")?;
    }
    wait_for_same_tree(players).map(drop)
}

fn pass_label(from: &mut Player, to: &mut Player, text: &str) -> Outcome {
    from.run(&format!("own_hand().label = 'hand' + {text}"))?;
    to.until(&format!("one('hand' + {text}) != null"))
}
