//! Messages, unreliable calls, and what `SyncedMultiplayerPeer` does beyond ENet's behavior.

use synced_client::{OutgoingMessage, event::EndReason};
use synced_harness::{
    Outcome,
    bot::Bot,
    game_session::{GAME_NAME, GAME_VERSION, GameSession, game_server},
    lockstep::in_lockstep,
    player::Player,
};
use synced_protocol::{
    control,
    id::NodeId,
    message::Refusal,
    messaging::{Channel, Delivery, Recipients, Service},
    services::{PeerControl, UnreliableCall},
    value::Value,
};

/// Records each message, and whether its sender was known.
const LISTEN: &str = "var got := []; world.set_meta(\"got\", got)
SyncedSession.message_received.connect(func(id: int, bytes: PackedByteArray, channel: int) -> void:
\tgot.append([id, bytes.size(), channel, journal.all(\"player_joined\").any(func(it): return \
it[0] == id)]))";
const GOT: &str = "world.get_meta(\"got\")";

#[test]
fn messages_and_unreliable_calls_reach_only_their_receivers() -> Outcome {
    let session = GameSession::begin_dedicated("messages")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    let mut cat = session.open("cat", "things")?;
    for player in [&mut ann, &mut ben, &mut cat] {
        player.run(LISTEN)?;
    }
    cat.run("SyncedSession.session_joined.connect(func(_id): SyncedSession.send_message([]))")?;
    session.connect(&mut cat)?;
    ben.until(&format!("{GOT} == [[3, 0, 0, true]]"))?;
    ann.until(&format!("{GOT} == [[3, 0, 0, true]]"))?;
    ann.run(
        "SyncedSession.send_message_to([1, 2, 2], range(100000), 2, 9); \
         SyncedSession.send_message([1], 2, 9)",
    )?;
    ben.until(&format!(
        "{GOT}.slice(1) == [[1, 100000, 9, true], [1, 1, 9, true]]"
    ))?;
    cat.until(&format!("{GOT} == [[1, 1, 9, true]]"))?;
    for call in [
        "_to([9], [])",
        "([], 3)",
        "([], 2, 256)",
        "(range(300000), 0)",
    ] {
        assert!(ann.get::<bool>(&format!(
            "SyncedSession.send_message{call} == ERR_INVALID_PARAMETER"
        ))?);
    }

    let tap = |player: &mut Player, node: &str| {
        player.get::<i64>(&format!("synced({node:?}).call_synced(\"tap\", [5])"))
    };
    let tapped = |node: &str| format!("thing({node:?}).rung == [[5, 1]]");
    assert_eq!(tap(&mut ann, "Cup1")?, -1);
    assert!(ann.get::<bool>(&tapped("Cup1"))?);
    ben.until(&tapped("Cup1"))?;
    // Only the server knows who sees a private node, even one that is about to become private.
    ann.run("synced(\"Cup2\").request_ownership()")?;
    ann.until("is_settled()")?;
    ann.run(
        "synced(\"Cup2\").public_visibility = false; synced(\"Cup2\").set_visibility_for(2, true)
world.set_meta(\"sent\", synced(\"Cup2\").call_synced(\"tap\", [5]))",
    )?;
    assert!(ann.get::<i64>("world.get_meta(\"sent\")")? > 0);
    ben.until(&tapped("Cup2"))?;
    assert!(tap(&mut ann, "Cup2")? > 0);
    ben.until("thing(\"Cup2\").rung.size() == 2")?;

    let mut eve = attacker(&session)?;
    for (node, method, count) in [
        ("Rules", "tap", 1),
        ("Cup2", "tap", 1),
        ("Cup3", "ring", 1),
        ("Cup3", "free", 0),
        ("Cup3", "tap", 17),
        ("Cup4", "tap", 1),
    ] {
        let id: String = ben.get(&format!("str(synced({node:?}).get_synced_id())"))?;
        let call = UnreliableCall {
            node: NodeId(id.parse::<i64>().unwrap().cast_unsigned()),
            method: method.to_owned(),
            arguments: vec![Value::Nil; count],
        };
        send(&mut eve, Service::Call, &control::encode(&call).unwrap());
    }
    ben.until("thing(\"Cup4\").rung == [[null, 4]]")?;
    assert_eq!(
        ben.get::<[u32; 3]>(
            "[\"Rules\", \"Cup2\", \"Cup3\"].map(func(it): return thing(it).rung.size())"
        )?,
        [0, 2, 0]
    );

    let refused = [
        "because the method's @rpc is reliable",
        "\"free\" by player 4 was ignored",
    ];
    for player in [&mut ann, &mut cat] {
        player.until("thing(\"Cup4\").rung.size() == 1")?;
    }
    ben.quit_expecting(&refused)?;
    cat.quit_expecting(&refused)?;
    let invalid = [
        "player 9 is not",
        "3 is not a transfer mode",
        "channel 256",
        "300000 bytes exceed",
    ];
    ann.quit_expecting(&[&refused[..], &invalid].concat())?;
    session.end([])
}

#[test]
fn peer_1_outlasts_the_host_role_and_guests_reconnect_when_it_is_gone() -> Outcome {
    let server = game_server().set("resume_grace_ms", 300_000);
    let session = GameSession::begin_with("peer-host", &server)?;
    let has_peers = |count: u32| format!("world.api.get_peers().size() == {count}");
    let mut ann = session.open("ann", "game")?;
    ann.run("world.use_session()")?;
    assert!(
        ann.get::<bool>("world.take() == [\"status 2, server true\"]")?,
        "a peer is alone without a session"
    );
    session.connect(&mut ann)?;
    let mut ben = session.join("ben", "game")?;
    ben.run("world.use_session(); world.api.server_disconnected.connect(world.use_session)")?;
    ben.until(&has_peers(1))?;

    // A restarted peer 1 is a new server.
    ann.kill()?;
    ben.until("SyncedSession.is_host()")?;
    assert!(ben.get::<bool>(&has_peers(1))?);
    let mut ann = session.join("ann", "game")?;
    ben.until("world.has(\"server_disconnected\") and world.api.is_server()")?;
    ann.run("world.use_session(); world.api.server_disconnected.connect(world.use_session)")?;
    ben.until(&has_peers(1))?;
    let ids = "[world.api.get_peers()[0], \
        world.api.multiplayer_peer.get_player_id(world.api.get_peers()[0]), \
        world.api.multiplayer_peer.get_peer_id(2)]";
    let ann_id = ann.get("world.first_id")?;
    assert_eq!(ben.get::<[i32; 3]>(ids)?, [ann_id, 1, 1]);
    ann.until(&has_peers(1))?;
    ann.run("world.take()")?;

    // The role moves while peer 1 is unreachable, and a late joiner still finds peer 1.
    ben.freeze()?;
    ann.until("SyncedSession.is_host()")?;
    ben.unfreeze()?;
    let mut cat = session.join("cat", "game")?;
    let mut eve = attacker(&session)?;
    let server = PeerControl::Server(eve.player());
    for control in [
        server,
        PeerControl::Closed,
        PeerControl::Welcome(1),
        PeerControl::Bye(1),
        PeerControl::Kick(1),
    ] {
        send(&mut eve, Service::Peer, &control.to_bytes());
    }
    // The bytes of `send_bytes()`, on the first link.
    send(&mut eve, Service::Peer, &[1, 3, 9]);
    for player in [&mut ann, &mut cat] {
        player.run(LISTEN)?;
    }
    send(&mut eve, Service::Script, &[]);
    cat.until(&format!("{GOT}.size() == 1"))?;
    ann.until(&format!("{GOT}.size() == 1"))?;
    cat.run("world.use_session()")?;
    cat.until(&has_peers(2))?;
    assert_eq!(
        cat.get::<u32>("world.api.multiplayer_peer.get_player_id(1)")?,
        2
    );
    ann.until(&has_peers(2))?;
    let cat_id: i32 = cat.get("world.first_id")?;
    assert_eq!(
        ann.get::<Vec<String>>("world.take()")?,
        [format!("peer_connected <{cat_id}>")]
    );
    let peer_of = |player: u32| format!("world.api.multiplayer_peer.get_peer_id({player})");
    assert_eq!(ann.get::<i32>(&peer_of(3))?, cat_id);
    assert_eq!(cat.get::<i32>(&peer_of(1))?, ann_id);

    // What comes through Godot's multiplayer does not pass for the call of a mod.
    ann.run(
        "world.api.peer_packet.connect(func(_id, _bytes): world.set_meta(\"sender\", \
         SyncedSession.get_remote_sender_id()))",
    )?;
    cat.run("world.api.send_bytes([1])")?;
    ann.until("world.has_meta(\"sender\")")?;
    let senders = "[world.get_meta(\"sender\"), SyncedSession.get_remote_sender_id()]";
    assert_eq!(ann.get::<[i32; 2]>(senders)?, [-1, 0]);

    // A peer that is dropped inside its own signal is closed.
    cat.run("world.api.peer_disconnected.connect(func(_id): world.api.multiplayer_peer = null)")?;
    ben.quit()?;
    ann.until("world.api.is_server()")?;
    cat.until("world.api.multiplayer_peer == null")?;
    cat.run("world.use_session()")?;
    ann.until(&has_peers(1))?;
    cat.run("world.api.multiplayer_peer = null")?;
    ann.until(&has_peers(0))?;
    session.end([cat, ann])
}

#[test]
fn an_rpc_through_the_peer_needs_call_access() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_with("peer-access", &game_server().set("host_rights", true))?;
    let mut players = session.join_all(["ann", "ben", "cat"], "game")?;
    for player in &mut players {
        player.run(
            "world.api.auth_callback = Callable(); world.add_sink(); world.use_session(); \
             var guard := SyncedNode.new(); guard.name = \"Guard\"; \
             guard.call_access = SyncedNode.ACCESS_SERVER; \
             world.get_node(\"/root/Sink\").add_child(guard)",
        )?;
    }
    for player in &mut players {
        player.until("world.api.get_peers().size() == 2")?;
        player.until("world.get_node(\"/root/Sink/Guard\").is_in_view()")?;
    }
    // The first call names the node by its path, and the second by a number.
    for round in 1..=2 {
        for sender in [1, 0] {
            players[sender].run(&format!(
                "world.get_node(\"/root/Sink\").accept.rpc(0); world.api.send_bytes([{sender}])"
            ))?;
        }
        for receiver in [0, 2] {
            players[receiver].until(&format!(
                "world.record.filter(func(line): return \"bytes [1]\" in line).size() == {round}"
            ))?;
        }
    }
    let calls = "world.record.filter(func(line): return line.begins_with(\"int\"))";
    players[2].until(&format!("{calls} == [\"int <1>\", \"int <1>\"]"))?;
    assert_eq!(players[0].get::<Vec<String>>(calls)?, [""; 0]);
    let [ann, ben, cat] = players;
    ben.quit()?;
    for receiver in [cat, ann] {
        receiver.quit_expecting(&["was ignored because of call_access"])?;
    }
    session.end([])
}

#[test]
fn a_guest_poses_neither_as_peer_1_nor_as_another_guest_and_sends_no_object() -> Outcome {
    // The packets of `SceneMultiplayer`.
    const ADD_PEER: u8 = 1;
    const REMOVE_PEER: u8 = 2;
    let system = |command: u8, peer: u32| [&[7, command][..], &peer.to_le_bytes()].concat();
    let relay = |peer, packet| [system(3, peer), packet].concat();
    let bytes = |byte: u8| vec![3, byte];
    // Calls the first method of the node `Sink`, whose path follows the one argument.
    let call = |argument: Vec<u8>| {
        let path_at = 1 << 31 | (7 + argument.len() as u32);
        [
            &[0x20][..],
            &path_at.to_le_bytes(),
            &[0, 1],
            &argument,
            b"Sink\0",
        ]
        .concat()
    };

    let session = GameSession::begin_with("peer-forger", &game_server().set("host_rights", true))?;
    let mut players = [session.join("ann", "game")?, session.join("ben", "game")?];
    for player in &mut players {
        player
            .run("world.api.auth_callback = Callable(); world.add_sink(); world.use_session()")?;
    }
    players[1].until("world.has(\"connected_to_server\")")?;
    let mut eve = attacker(&session)?;
    let ben: u32 = players[1].get("world.first_id")?;
    send(
        &mut eve,
        Service::Peer,
        &PeerControl::Hello(1, 3).to_bytes(),
    );
    for player in &mut players {
        player.until("world.api.get_peers().size() == 2")?;
        player.run("world.take()")?;
    }

    // Everything also goes directly to the other guest, whose link has the same number.
    for control in [
        PeerControl::Server(eve.player()),
        PeerControl::Closed,
        PeerControl::Welcome(1),
    ] {
        send(&mut eve, Service::Peer, &control.to_bytes());
    }
    let mut encode = |value| players[0].get(&format!("Array(var_to_bytes_with_objects({value}))"));
    for packet in [
        relay(ben, relay(1, bytes(6))),
        relay(1, relay(ben, bytes(6))),
        relay(0, relay(1, bytes(6))),
        system(ADD_PEER, 99),
        system(REMOVE_PEER, ben),
        relay(ben, system(ADD_PEER, 99)),
        relay(ben, system(REMOVE_PEER, 1)),
        call(encode("Resource.new()")?),
        call(encode("\"text\"")?),
        relay(0, bytes(9)),
    ] {
        send(&mut eve, Service::Peer, &[vec![1], packet].concat());
    }
    // Godot passes null in place of an object.
    let expected = [
        &["Nil <3>", "String <3>", "bytes [9] <3>"][..],
        &["bytes [9] <3>"],
    ];
    for (player, expected) in players.iter_mut().zip(expected) {
        player.until("world.has(\"bytes [9]\")")?;
        assert_eq!(player.get::<Vec<String>>("world.take()")?, expected);
    }

    // These clients do not leave when they are asked to.
    players[0].run("world.api.multiplayer_peer.disconnect_peer(3)")?;
    let mut removed = vec![eve];
    for id in [1, ben, 3] {
        let mut thief = attacker(&session)?;
        send(
            &mut thief,
            Service::Peer,
            &PeerControl::Hello(1, id).to_bytes(),
        );
        removed.push(thief);
    }
    for mut client in removed {
        let end = client.wait_for_end()?;
        assert!(
            matches!(end, EndReason::Refused(Refusal::Removed { .. })),
            "{end:?}"
        );
    }
    assert_eq!(
        players[0].get::<Vec<String>>("world.take()")?,
        ["peer_disconnected <3>"]
    );
    // Godot logs an error for each packet that it refuses.
    players.into_iter().try_for_each(Player::kill)?;
    session.end([])
}

fn attacker(session: &GameSession) -> Outcome<Bot> {
    let config = Bot::config(GAME_NAME, GAME_VERSION, "eve");
    Bot::join(&session.server().url(), config)
}

fn send(player: &mut Bot, service: Service, bytes: &[u8]) {
    player.send_message(OutgoingMessage {
        to: Recipients::Others,
        channel: Channel { service, number: 0 },
        delivery: Delivery::Reliable,
        bytes: bytes.to_vec().into(),
    });
}
