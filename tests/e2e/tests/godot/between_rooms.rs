//! Transactions between rooms, and players who change rooms with what they carry.

use serde_json::{Value, json};
use synced_harness::{
    Failure, Outcome, folder,
    game_session::{GameSession, game_server, wait_for_same_tree},
    lockstep::in_lockstep,
    player::Player,
};

use crate::scene_rules;

const VAULT: &str = "\"Player/World/Vault\"";

/// Starts players in the default room. They reach other rooms by the same emulated network.
fn players<const N: usize>(
    session: &GameSession,
    names: [&str; N],
    scene: &str,
) -> Outcome<[Player; N]> {
    let mut players = session.join_all(names, scene)?;
    for player in &mut players {
        player.run(
            "ProjectSettings.set_setting(\"synced_node/rooms/server_url\", \
             SyncedSession.get_invite_url())",
        )?;
    }
    Ok(players)
}

/// Leaves the room, enters another with this method, and returns its code.
fn enter(player: &mut Player, method: &str) -> Outcome<String> {
    player.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
    let code: String = player.get(&format!("await SyncedSession.{method}"))?;
    assert_eq!(code.len(), 6, "{method}");
    player.until("is_settled()")?;
    Ok(code)
}

fn spawn(scene: &str, label: &str) -> String {
    format!("spawner().spawn(\"res://things/{scene}.tscn\", {{label = {label:?}}})")
}

/// Commits the transaction `tx` after these statements. Returns the code and the message of its
/// rejection, or two empty strings.
fn commit(player: &mut Player, statements: &str) -> Outcome<(String, String)> {
    player.run(&format!(
        "var tx := SyncedTransaction.new()\n{statements}\nplayer.set_meta(\"seq\", tx.commit())"
    ))?;
    let seq: u64 = player.get("player.get_meta(\"seq\")")?;
    assert_ne!(seq, 0, "{statements}");
    let of =
        |signal: &str| format!("journal.all({signal:?}).filter(func(it): return it[0] == {seq})");
    let (confirmed, rejected) = (of("mutation_confirmed"), of("mutation_rejected"));
    player.until(&format!("{confirmed}.size() + {rejected}.size() == 1"))?;
    let is_decided: bool = player.get(&format!("{}.size() == 1", of("transaction_decided")))?;
    let rejection: Option<(u64, String, String)> = player.get(&format!("{rejected}.pop_back()"))?;
    assert_eq!(is_decided, rejection.is_none(), "{statements}");
    Ok(rejection
        .map(|(_, code, message)| (code, message))
        .unwrap_or_default())
}

fn assert_commits(player: &mut Player, statements: &str) -> Outcome {
    assert_eq!(
        commit(player, statements)?,
        Default::default(),
        "{statements}"
    );
    Ok(())
}

fn assert_rejected(player: &mut Player, statements: &str, code: &str, start: &str) -> Outcome {
    let rejection = commit(player, statements)?;
    assert!(
        rejection.0 == code && rejection.1.starts_with(start),
        "{statements}: {rejection:?}"
    );
    Ok(())
}

fn wait_until_unloaded(session: &GameSession, player: &mut Player) -> Outcome {
    for _ in 0..300 {
        let rooms = session.server().stats()?.server.rooms;
        if rooms.stored == 1 && rooms.loaded == 0 {
            return Ok(());
        }
        player.run("await seconds(0.2)")?;
    }
    Err(Failure::new("the empty room was not unloaded"))
}

#[test]
fn a_vault_in_another_room_pays_or_refuses_with_a_reason_and_is_loaded_on_demand() -> Outcome {
    in_lockstep();
    let worlds = folder::fresh("between-rooms-worlds")?;
    let options = game_server()
        .set("world_dir", worlds.display())
        .set("rooms_unload_after_ms", 100);
    let session = GameSession::begin_with("between-rooms-vault", &options)?;
    let [mut ann, mut ben] = players(&session, ["ann", "ben"], "portals")?;
    let bank = "join_or_create_room(\"bank\", {password = \"pw\", persistent = true})";
    enter(&mut ben, bank)?;
    ben.run("add_synced(\"Purse\", Purse.new(), {})")?;
    ben.until("synced(\"Purse\").get_synced_id() != 0 and is_settled()")?;
    let room = "tx.in_room(\"bank\", \"pw\")";
    let withdraw = |coins: u32| {
        format!(
            "tx.set_property(synced(\"Vault\"), \"value\", thing(\"Vault\").value + {coins})
{room}.require_at_least({VAULT}, \"value\", {coins})
tx.in_room(\"bank\").add_to_property(\"/root/\" + {VAULT}, \"value\", -{coins})"
        )
    };
    let calls = format!(
        "{room}.call_method(\"Player/World/Purse\", \
         \"fine\").call_method(\"Player/World/Purse\", \"pay\", [5])"
    );
    assert_commits(&mut ann, &format!("{}\n{calls}", withdraw(5)))?;
    ben.until("thing(\"Vault\").value == 3")?;
    assert!(ben.get::<bool>("purse(\"Purse\").calls == [[\"pay 5\", SyncedSession.VISITOR_ID]]")?);

    let at = |place: &str| format!("room \"bank\", Player/World/{place}: ");
    for (statements, code, start) in [
        (withdraw(5), "guard_failed", at("Vault:value")),
        (
            format!(
                "{room}.set_property({VAULT}, \"value\", 0).set_property(\"Player/World/Door\", \
                 \"label\", \"open\")"
            ),
            "server_only",
            at("Door:label"),
        ),
        (
            format!("{room}.require_exists({VAULT}).despawn(\"Player/World/Safe\")"),
            "node_missing",
            at("Safe"),
        ),
        (
            format!("{room}.require_equal({VAULT}, \"gold\", 1)"),
            "property_missing",
            at("Vault:gold"),
        ),
        (
            format!("{room}.add_to_property({VAULT}, \"value\", 0.5)"),
            "not_a_number",
            at("Vault:value"),
        ),
        (
            format!("tx.in_room(\"bank\").require_exists({VAULT})"),
            "wrong_password",
            "room \"bank\": ".into(),
        ),
        (
            format!(
                "{room}.require_at_most({VAULT}, \"value\", 3)\n\
                 tx.in_room(\"ZZZZZZ\").despawn({VAULT})"
            ),
            "room_not_found",
            "room \"ZZZZZZ\": ".into(),
        ),
        (
            format!("for i in 9: tx.in_room(str(i)).require_exists({VAULT})"),
            "too_many_rooms",
            String::new(),
        ),
    ] {
        assert_rejected(&mut ann, &statements, code, &start)?;
    }
    assert_eq!(
        ann.get::<u32>(&format!(
            "SyncedTransaction.new().in_room(\"bank\").set_property({VAULT}, \"value\", \
             [thing(\"Door\")]).commit()"
        ))?,
        0
    );

    ben.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
    wait_until_unloaded(&session, &mut ann)?;
    assert_commits(&mut ann, &withdraw(2))?;
    assert_eq!(ann.get::<u32>("thing(\"Vault\").value")?, 15);
    ben.run(&format!("await SyncedSession.{bank}"))?;
    assert_eq!(ben.get::<u32>("thing(\"Vault\").value")?, 1);
    ann.quit_expecting(&["a value for another room cannot refer to a node"])?;
    session.end([ben])
}

#[test]
fn a_transferred_scene_keeps_its_parts_state_and_pose_for_every_player() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("between-rooms-transfer")?;
    let [mut ann, mut ben, mut cat] = players(&session, ["ann", "ben", "cat"], "portals")?;
    let code = enter(&mut cat, "create_room()")?;
    for (scene, label) in [("carrier", "avatar"), ("carrier", "bag"), ("thing", "gem")] {
        ann.run(&spawn(scene, label))?;
    }
    ben.until("one(\"gem\") != null")?;
    // Nothing here is confirmed yet when the transaction is sent.
    let transfer = format!(
        "one(\"avatar\").position = Vector3(1, 0, 0)
hang(\"bag\", one(\"avatar\").get_node(\"Holster\"))
hang(\"gem\", one(\"bag\").get_node(\"Holster\"))
one(\"bag\").get_node(\"Holster\").color = Color.RED
one(\"gem\").value = one(\"bag\")
one(\"bag\").global_position = Vector3(2, 3, 4)
one(\"gem\").position = Vector3.UP
tx.transfer_to_room(one(\"bag\").synced, {code:?}, \"Player/World/Deck\")"
    );
    assert_commits(&mut ann, &transfer)?;
    for player in [&mut ann, &mut ben] {
        player
            .until("one(\"bag\") == null and one(\"gem\") == null and one(\"avatar\") != null")?;
    }
    enter(&mut ben, &format!("join_room({code:?})"))?;
    let mut there = [cat, ben];
    for player in &mut there {
        player.until("is_below(\"bag\", world.get_node(\"Deck\"))")?;
        let seen: Value = player.get(
            "[one(\"bag\").global_position.distance_to(Vector3(2, 3, \
            4)) < 0.001, one(\"gem\").position == Vector3.UP, one(\"gem\").get_parent().color == \
            Color.RED, one(\"gem\").value == one(\"bag\"), one(\"bag\").synced.get_owner_id()]",
        )?;
        assert_eq!(seen, json!([true, true, true, true, 0]));
    }
    // The scene is like any other: it can be pooled, and sent on. The query pools it at once, so
    // that it returns in the frame in which the gem, which is not Ben's, is being freed.
    there[1].run(
        "one(\"bag\").synced.request_ownership()\nawait SyncedSession.mutation_confirmed\n\
         var bag := one(\"bag\")\nbag.get_parent().remove_child(bag)\n\
         spawner().has_own_instance()\nworld.add_child(bag)",
    )?;
    there[0].until("is_below(\"bag\", world)")?;
    wait_for_same_tree(&mut there)?;
    assert_commits(
        &mut there[1],
        "tx.transfer_to_room(one(\"bag\").synced, \"default\")",
    )?;
    ann.until(
        "is_below(\"bag\", world) and one(\"bag\").get_node(\"Holster\").color == Color.RED",
    )?;

    for node in [
        "synced(\"Vault\")",
        "one(\"avatar\").get_node(\"Holster\").synced",
    ] {
        ann.run(&format!(
            "SyncedTransaction.new().transfer_to_room({node}, {code:?}).commit()"
        ))?;
    }
    // This room has opened another scene.
    there[0].run(
        "world.free()\nworld = load(\"res://things/vault.tscn\").instantiate()\n\
         player.get_tree().root.add_child(world)",
    )?;
    let other = enter(&mut there[0], "create_room()")?;
    there[0].run("await seconds(0.5)")?;
    assert_rejected(
        &mut ann,
        &format!("tx.transfer_to_room(one(\"avatar\").synced, {other:?})"),
        "cannot_spawn",
        &format!("room {other:?}, transfer of /root/Player/World/Carrier_"),
    )?;
    assert!(ann.get::<bool>("is_below(\"avatar\", world)")?);
    ann.quit_expecting(&[
        "Vault cannot be transferred: only a spawned scene",
        "Holster cannot be transferred: it is a part",
    ])?;
    session.end(there)
}

#[test]
fn the_other_rooms_scene_rules_decide_what_arrives() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("between-rooms-export")?;
    let rules = folder.join("scene_rules.json");
    scene_rules::export(&folder, &rules)?;
    let options = game_server()
        .set("scene_rules_file", rules.display())
        .set("host_rights", true);
    let session = GameSession::begin_with("between-rooms-rules", &options)?;
    let [mut ann, mut ben] = players(&session, ["ann", "ben"], "nothing")?;
    let code = enter(&mut ben, "create_room()")?;
    let transfer = |label: &str| format!("tx.transfer_to_room(one({label:?}).synced, {code:?})");
    for player in [&mut ann, &mut ben] {
        // The scene rules know the scene by its own name.
        player.run("player.add_child(load(\"res://things/portals.tscn\").instantiate())")?;
    }
    ann.run(
        "player.get_node(\"Portals/SyncedSpawner\").spawn(\"res://things/carrier.tscn\", {label \
         = \"bag\"})",
    )?;
    assert_commits(
        &mut ann,
        &format!(
            "one(\"bag\").get_node(\"Holster\").color = Color.RED\n{}",
            transfer("bag")
        ),
    )?;
    ben.until("one(\"bag\") != null and one(\"bag\").get_node(\"Holster\").color == Color.RED")?;
    // Only a room's host may mint.
    ann.run(
        "player.get_node(\"Portals/Mint\").spawn(\"res://things/thing.tscn\", {label = \"coin\"})",
    )?;
    assert_rejected(
        &mut ann,
        &transfer("coin"),
        "server_only",
        &format!("room {code:?}, transfer of"),
    )?;
    ann.run(
        "player.get_node(\"Portals/Armory\").spawn(\"res://things/thing.tscn\", {label = \"axe\"})",
    )?;
    assert_commits(&mut ann, &transfer("axe"))?;
    ben.until("one(\"axe\") != null")?;
    ann.run(
        "var forge := SyncedSpawner.new()
forge.name = \"Forge\"
forge.spawnable_scenes = [\"res://things/thing.tscn\"]
player.get_node(\"Portals\").add_child(forge)
forge.spawn(\"res://things/thing.tscn\", {label = \"blade\"})",
    )?;
    ann.until("one(\"coin\") != null and one(\"blade\") == null")?;
    ann.quit_expecting(&["the scene rules lack this spawner"])?;
    session.end([ben])
}

#[test]
fn a_player_changes_rooms_and_back_with_a_cup_in_the_hand_or_stays_if_refused() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("between-rooms-portal")?;
    let [mut ann, mut ben] = players(&session, ["ann", "ben"], "portals")?;
    // As a game does, spawn what is missing after each join.
    let equip = format!(
        "var equip := func(_id: int) -> void:
	world = player.get_node(\"World\")
	player.set_meta(\"owned\", labelled(\"bag\").map(func(it): return it.synced.is_owner()))
	{}
SyncedSession.session_joined.connect(equip)
equip.call(0)",
        spawn("mouse_hand", "hand")
    );
    ann.run(&format!(
        "{equip}\n{}\n{}",
        spawn("cup", "cup"),
        spawn("carrier", "bag")
    ))?;
    ann.until("hand().position != Vector3.ZERO")?;
    ann.run(
        "var cup: Node3D = one(\"cup\")
cup.gravity_scale = 0.0
cup.linear_velocity = Vector3.ZERO
cup.global_position = hand().global_position + Vector3(0, 0, 0.05)
cup.get_node(\"SyncedGrab\").auto_grab = true
Device.press_mouse(MOUSE_BUTTON_RIGHT, true)",
    )?;
    let is_at_hand = "one(\"cup\").global_position.distance_to(hand().global_position + \
        Vector3(0, 0, 0.05)) < 0.01";
    let is_held = format!(
        "one(\"cup\").get_node(\"SyncedGrab\").get_holder() == hand().synced and {is_at_hand}"
    );
    ann.until(&is_held)?;
    let change = |player: &mut Player, arguments: &str| -> Outcome<Value> {
        player.run(&format!(
            "var nodes: Array[SyncedNode] = [one(\"cup\").synced, one(\"bag\").synced]\n\
             player.set_meta(\"result\", await SyncedSession.change_room({arguments}))"
        ))?;
        player.get(
            "[player.get_meta(\"result\").get(\"code\"), SyncedSession.get_error_code(), \
            player.get_meta(\"result\").get(\"nodes\", []).map(func(it): return \
            [it.get_root().label, it.is_owner()])]",
        )
    };

    let full = enter(&mut ben, "create_room({players_max = 1})")?;
    assert_eq!(
        change(&mut ann, &format!("{full:?}"))?,
        json!([null, "full", []])
    );
    let den = enter(
        &mut ben,
        "join_or_create_room(\"den\", {password = \"pw\"})",
    )?;
    for (arguments, fault) in [
        ("\"den\", nodes", "wrong_password"),
        ("\"ZZZZZZ\", nodes", "room_not_found"),
        ("\"default\"", "same_room"),
        ("\"den\", [world]", "invalid_option"),
    ] {
        assert_eq!(
            change(&mut ann, arguments)?,
            json!([null, fault, []]),
            "{arguments}"
        );
    }
    assert!(ann.get::<bool>(&format!(
        "journal.count(\"session_left\") == 0 and {is_held}"
    ))?);

    let identity: String = ann.get("SyncedSession.get_player_identity()")?;
    let carried = json!([["cup", true], ["bag", true]]);
    assert_eq!(
        change(&mut ann, "\"den\", nodes, {password = \"pw\"}")?,
        json!([den, "", carried])
    );
    assert_eq!(
        ann.get::<Value>(&format!(
            "[{is_held}, player.get_meta(\"owned\"), SyncedSession.get_player_identity()]"
        ))?,
        json!([true, [true], identity])
    );

    ben.until(&format!(
        "one(\"cup\") != null and hands().size() == 1 and {is_at_hand}"
    ))?;

    // The game may replace its scene between the rooms.
    ann.run(
        "var reopen := func() -> void:
	player.set_meta(\"was_changing\", SyncedSession.is_changing_room())
	player.get_node(\"World\").free()
	open(\"portals\")
SyncedSession.session_left.connect(reopen, CONNECT_ONE_SHOT)",
    )?;
    assert_eq!(
        change(&mut ann, "\"default\", nodes")?,
        json!(["", "", carried])
    );
    assert!(ann.get::<bool>(&format!("{is_held} and player.get_meta(\"was_changing\")"))?);
    ann.run(
        "for is_pressed in [true, false]:\n\tDevice.press_mouse(MOUSE_BUTTON_RIGHT, is_pressed)\n\
         \tawait seconds(0.1)",
    )?;
    ann.until("one(\"cup\").synced.get_owner_id() == 0")?;
    ben.until(
        "one(\"cup\") == null and one(\"bag\") == null and SyncedSession.get_players().size() == 1",
    )?;
    assert_eq!(
        change(&mut ann, &format!("{den:?}, [], {{password = \"pw\"}}"))?,
        json!([den, "", []])
    );
    ann.quit_expecting(&["each carried node must be a SyncedNode"])?;
    session.end([ben])
}
