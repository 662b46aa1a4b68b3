//! One script over `ENetMultiplayerPeer` and over `SyncedMultiplayerPeer` gives equal records.

use std::net::{Ipv4Addr, SocketAddr};

use synced_harness::{
    Failure, Outcome,
    game_session::{GameSession, open_players},
    player::Player,
    ports::free_udp_port,
    relay::Relay,
};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

const NAMES: [&str; 3] = ["host", "ann", "ben"];
const HOST: usize = 0;
const ANN: usize = 1;
const BEN: usize = 2;
const OURS: &str = "SyncedMultiplayerPeer.new()";
/// Loss and a busy machine can delay a handshake.
const PATIENT: &str = "timeout_msec = 60000";

#[test]
fn the_records_equal_those_of_enet_hosted_and_in_a_room() -> Outcome {
    let session = GameSession::begin_dedicated("peer-conformance")?;
    let open = |names| open_players(session.godot(), session.folder(), names, "game");

    let start =
        |new: &str, call: String| format!("var peer := {new}; peer.{call}; world.use(peer)");
    let play_hosted = |players: &mut [Player], new: &str, options: &str| {
        let port = free_udp_port()?;
        players[HOST].run(&start(new, format!("create_server({port})")))?;
        play(players, (Ipv4Addr::LOCALHOST, port).into(), |by| {
            let call = format!("create_client(\"127.0.0.1\", {})", by.port());
            start(&format!("{new}{options}"), call)
        })
    };

    let mut players = open(&["enet-host", "enet-ann", "enet-ben"])?;
    let expected = play_hosted(&mut players, "ENetMultiplayerPeer.new()", "")?;
    // ENet logs errors for packets to a peer that is disconnecting.
    players.into_iter().try_for_each(Player::kill)?;

    let mut players = open(&NAMES)?;
    let hosted = play_hosted(
        &mut players,
        OURS,
        &format!("; peer.options = {{{PATIENT}}}"),
    )?;
    assert_eq!(hosted.join("\n"), expected.join("\n"));
    players.into_iter().try_for_each(Player::quit)?;

    let mut players = open(&["first", "second", "third"])?;
    let server = session.server();
    let enter = |by, is_server: bool| {
        let url = server.url_by(by);
        let options = format!("server = {is_server}, server_url = {url:?}, {PATIENT}");
        start(
            OURS,
            format!("join_or_create_room(\"game\", {{{options}}})"),
        )
    };
    players[HOST].run(&enter(server.address(), true))?;
    let in_room = play(&mut players, server.address(), |by| enter(by, false))?;
    assert_eq!(in_room.join("\n"), expected.join("\n"));
    session.end(players)
}

/// Games change the scene in that handler. The guest's long frames let the packet arrive in time
/// for the same poll.
#[test]
fn the_first_packet_comes_in_a_later_frame_than_connected_to_server() -> Outcome {
    let session = GameSession::begin_dedicated("peer-first-packet")?;
    let mut players = open_players(session.godot(), session.folder(), &NAMES[..2], "nothing")?;
    let port = free_udp_port()?;
    players[HOST].run(&format!(
        r#"var peer := {OURS}; peer.create_server({port})
var api: SceneMultiplayer = world.multiplayer; api.multiplayer_peer = peer
api.peer_connected.connect(api.send_bytes.bind(PackedByteArray([1])).unbind(1))"#
    ))?;
    players[ANN].run(&format!(
        r#"Engine.max_fps = 5
var peer := {OURS}; peer.options = {{{PATIENT}}}; peer.create_client("127.0.0.1", {port})
var api: SceneMultiplayer = world.multiplayer; api.multiplayer_peer = peer
await api.connected_to_server
var frame := Engine.get_process_frames()
await api.peer_packet
world.set_meta(&"frames", Engine.get_process_frames() - frame); Engine.max_fps = 60"#
    ))?;
    assert!(players[ANN].get::<u64>("world.get_meta(&\"frames\")")? >= 2);
    players.reverse();
    session.end(players)
}

/// The players of one run, and what they have recorded.
struct Run<'a> {
    players: &'a mut [Player],
    /// Each player's current peer id.
    ids: [i64; 3],
    record: Vec<String>,
}

impl Run<'_> {
    fn run(&mut self, player: usize, script: &str) -> Outcome {
        self.players[player].run(script)
    }

    fn join(&mut self, player: usize, script: &str) -> Outcome {
        self.run(player, script)?;
        self.ids[player] = self.players[player].get("world.first_id")?;
        self.players[player].until("world.has(\"peer_authenticating\")")
    }

    /// Waits for a condition of each listed player, and then collects all records.
    fn step(&mut self, name: &str, conditions: &[(usize, &str)]) -> Outcome {
        for (player, condition) in conditions {
            let reached = self.players[*player].until(condition);
            reached.map_err(|failure| Failure::with(failure, name, &self.record.join("\n")))?;
        }
        for (player, own) in self.players.iter_mut().zip(NAMES) {
            for mut line in player.get::<Vec<String>>("world.take()")? {
                for (id, other) in self.ids.iter().zip(NAMES).filter(|(id, _)| **id != 0) {
                    line = line.replace(&format!("<{id}>"), other);
                }
                self.record.push(format!("{name}, {own}: {line}"));
            }
        }
        Ok(())
    }

    /// Calls a method until it has arrived, for one player or for all others.
    fn say(&mut self, from: usize, method: &str, to: Option<usize>, size: usize) -> Outcome {
        let target = to.map_or(0, |to| self.ids[to]);
        self.run(from, &format!("world.say({method:?}, {target}, {size})"))?;
        for player in (0..3).filter(|player| to.map_or(*player != from, |to| to == *player)) {
            self.players[player].until(&format!("world.has({method:?})"))?;
        }
        self.run(from, "world.repeated = Callable()")?;
        self.step("call", &[])
    }
}

/// Plays the script with a host that is already peer 1. `join` returns the script with which a
/// guest connects through an address.
fn play(
    players: &mut [Player],
    server: SocketAddr,
    join: impl Fn(SocketAddr) -> String,
) -> Outcome<Vec<String>> {
    let lossy = NetworkConditions::losing(0.05).with_jitter(Micros::from_millis(20));
    let relays = [
        Relay::start(server, lossy, 1)?,
        Relay::start(server, lossy, 2)?,
    ];
    let [ann_joins, ben_joins] = relays.each_ref().map(|relay| join(relay.address()));
    let mut run = Run {
        players,
        ids: [1, 0, 0],
        record: Vec::new(),
    };
    let peers = |count: usize| format!("world.api.get_peers().size() == {count}");
    let cubes = |count: usize, test: &str| {
        format!("world.count_cubes(func(cube): return {test}) == {count}")
    };
    let (one_peer, two_peers) = (peers(1), peers(2));
    let is_cut_off = "world.has(\"server_disconnected\") and world.cubes.get_child_count() == 0";

    run.join(ANN, &ann_joins)?;
    run.step("join", &[(HOST, &one_peer), (ANN, &one_peer)])?;
    run.run(
        HOST,
        "world.get_tree().multiplayer_poll = false; world.repeated = world.read_probes",
    )?;
    run.run(ANN, "world.repeated = world.send_probe")?;
    run.players[HOST].until("world.record.size() >= 6")?;
    run.run(ANN, "world.repeated = Callable()")?;
    run.run(
        HOST,
        "world.get_tree().multiplayer_poll = true; world.repeated = Callable()",
    )?;
    run.step("modes and channels", &[])?;
    run.run(HOST, "world.spawn(60)")?;
    run.step("spawn", &[(ANN, &cubes(60, "cube.is_greeted"))])?;
    let secret = "world.cubes.get_node(\"0/Synchronizer\")";
    run.run(
        HOST,
        &format!(
            "{secret}.set_visibility_for({}, true); {secret}.public_visibility = false",
            run.ids[ANN]
        ),
    )?;
    run.join(BEN, &ben_joins)?;
    run.step(
        "late join",
        &[(HOST, &two_peers), (ANN, &two_peers), (BEN, &two_peers)],
    )?;

    // The transforms fill packets that are larger than a datagram.
    run.run(
        HOST,
        "for cube in world.cubes.get_children(): cube.position.x = 2; cube.label = \"new\"",
    )?;
    let is_new = "cube.position.x == 2 and cube.label == \"new\"";
    run.step(
        "synchronize",
        &[(ANN, &cubes(60, is_new)), (BEN, &cubes(59, is_new))],
    )?;
    run.run(HOST, &format!("{secret}.public_visibility = true"))?;
    run.step("reveal", &[(BEN, &cubes(60, is_new))])?;
    run.run(HOST, "world.cubes.get_node(\"1\").free()")?;
    run.step(
        "despawn",
        &[(ANN, &cubes(59, "true")), (BEN, &cubes(59, "true"))],
    )?;

    for method in ["reliable", "reliable_local", "unreliable", "ordered"] {
        for (from, to) in [
            (HOST, None),
            (ANN, None),
            (ANN, Some(HOST)),
            (BEN, Some(ANN)),
        ] {
            run.say(from, method, to, 10)?;
        }
    }
    run.say(HOST, "reliable", Some(ANN), 1 << 20)?;
    run.say(ANN, "reliable", Some(BEN), 1 << 20)?;
    let [_, ann, ben] = run.ids;
    run.run(BEN, "world.count_on(0, 200)")?;
    let has_counted = format!("world.has_counted({ben}, 200)");
    run.step("order", &[(HOST, &has_counted), (ANN, &has_counted)])?;
    run.run(
        BEN,
        &format!("world.api.send_bytes([1], -{ann}); world.api.send_bytes([2], -1)"),
    )?;
    let has_bytes = "world.has(\"bytes\")";
    run.step("all but one", &[(HOST, has_bytes), (ANN, has_bytes)])?;

    // ENet does not repeat its goodbye, and few messages of fifty datagrams would arrive.
    for relay in &relays {
        relay.set_network(NetworkConditions::default());
    }
    run.say(HOST, "unreliable", Some(ANN), 50_000)?;
    run.run(BEN, "world.closes_in_signal = true")?;
    run.run(
        HOST,
        &format!("world.api.multiplayer_peer.disconnect_peer({ben})"),
    )?;
    run.step(
        "kick",
        &[(HOST, &one_peer), (ANN, &one_peer), (BEN, is_cut_off)],
    )?;

    // ENet does not tell a refused guest, which must time out.
    run.run(HOST, "world.api.refuse_new_connections = true")?;
    run.run(BEN, &ben_joins)?;
    run.players[BEN].until("world.has(\"peer_authenticating\")")?;
    run.run(
        BEN,
        "var peer = world.api.multiplayer_peer\n\
         if peer is ENetMultiplayerPeer and not world.has(\"server\"): \
         peer.get_peer(1).set_timeout(1, 1, 1)",
    )?;
    run.step("refusal", &[(BEN, is_cut_off)])?;
    run.run(HOST, "world.api.refuse_new_connections = false")?;
    run.run(BEN, "world.closes_in_signal = false")?;
    run.run(HOST, "world.completes_auth = false")?;
    run.join(BEN, &ben_joins)?;
    let has_auth = "world.has(\"auth\")";
    run.step("authentication", &[(HOST, has_auth), (BEN, has_auth)])?;
    let reject = format!(
        "world.api.multiplayer_peer.disconnect_peer({})",
        run.ids[BEN]
    );
    run.run(HOST, &format!("{reject}; world.completes_auth = true"))?;
    let has_failed = "world.has(\"peer_authentication_failed\")";
    run.step("rejection", &[(HOST, has_failed), (BEN, is_cut_off)])?;
    run.join(BEN, &ben_joins)?;
    run.step(
        "return",
        &[
            (HOST, &two_peers),
            (ANN, &two_peers),
            (BEN, &two_peers),
            (BEN, &cubes(59, "true")),
        ],
    )?;
    run.run(BEN, "world.api.multiplayer_peer.close()")?;
    run.step(
        "leave",
        &[(HOST, &one_peer), (ANN, &one_peer), (BEN, is_cut_off)],
    )?;
    run.run(HOST, "world.api.multiplayer_peer.close()")?;
    run.step(
        "close",
        &[
            (HOST, "world.has(\"server_disconnected\")"),
            (ANN, is_cut_off),
        ],
    )?;
    for player in [ANN, BEN, HOST] {
        run.players[player].until("SyncedSession.get_state() == SyncedSession.STATE_OFFLINE")?;
    }
    Ok(run.record)
}
