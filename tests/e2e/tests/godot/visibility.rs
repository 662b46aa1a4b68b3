//! Views: visibility by radius, player list and team, and owner-only properties. The first player
//! is the host, who has every node in range unless the server denies it host rights.

use synced_harness::{
    Outcome,
    conditions::Conditions,
    game_session::{GameSession, game_server, wait_until_equal},
    lockstep::in_lockstep,
    player::Player,
};

const SPAWN_RANGED: &str = "spawner().spawn(\"res://things/ranged_thing.tscn\", {label = \
    \"cart\", position = Vector3(100, 0, 0)})";

fn begin(name: &str) -> Outcome<GameSession> {
    if Conditions::current()?.is_hosted {
        GameSession::begin(name)
    } else {
        GameSession::begin_with(name, &game_server().set("host_rights", true))
    }
}

/// Waits until `reader` has received everything that the host has proposed so far.
fn catch_up(host: &mut Player, reader: &mut Player) -> Outcome {
    let count: usize = reader.get("thing(\"Board\").rung.size()")?;
    host.run("synced(\"Board\").call_synced(\"ring\")")?;
    reader.until(&format!("thing(\"Board\").rung.size() > {count}"))
}

#[test]
fn nodes_enter_and_leave_by_distance_with_hysteresis() -> Outcome {
    in_lockstep();
    let session = begin("view-radius")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "views")?;
    ann.run(&format!(
        "thing(\"Post/Sign\").label = \"north\"; thing(\"Board\").value = {SPAWN_RANGED}"
    ))?;
    ann.run("synced(\"Key\").reparent_synced(one(\"cart\"))")?;
    catch_up(&mut ann, &mut ben)?;
    assert!(ben.get::<bool>(
        "misses(\"Post\") and misses(\"Post/Sign\") and misses(\"Key\") and one(\"cart\") == \
         null and is_settled()"
    )?);
    assert_eq!(ben.get::<i64>("synced(\"Post\").request_ownership()")?, 0);

    let sees_all = "sees(\"Post/Sign\") and thing(\"Post/Sign\").label == \"north\" and \
        one(\"cart\") != null and one(\"cart\").has_node(\"Key\") and thing(\"Board\").value == \
        one(\"cart\")";
    ben.run("look_from(91)")?;
    ben.until(sees_all)?;
    // The marker enters once the server has the new position, which is 11 m from the post.
    ben.run("look_from(89)")?;
    ben.until("sees(\"Marker\")")?;
    catch_up(&mut ann, &mut ben)?;
    assert!(ben.get::<bool>(sees_all)?);
    ben.run("look_from(87)")?;
    ben.until(
        "misses(\"Post\") and one(\"cart\") == null and has_thing(\"Key\") and misses(\"Key\")",
    )?;
    ben.run("look_from(95)")?;
    ben.until(sees_all)?;
    let signals = "[&\"entered_view\", &\"left_view\", &\"despawned\"].map(func(it): return \
        journal.of(synced(\"Post\"), it).size())";
    assert_eq!(ben.get::<[u32; 3]>(signals)?, [2, 2, 0]);

    // The owner reports where it moves a node, without any signal for the game.
    ann.run("one(\"cart\").position.x = 0.0")?;
    ben.until("one(\"cart\") == null")?;
    ben.run("SyncedSession.set_observers([thing(\"Board\")])")?;
    ben.until("one(\"cart\") != null and one(\"cart\").position.x == 0.0 and misses(\"Post\")")?;
    assert_eq!(ben.get::<u32>("journal.count(\"mutation_confirmed\")")?, 0);
    ann.run("synced(\"Post\").despawn()")?;
    ben.until("not has_thing(\"Post\")")?;
    ben.run("SyncedSession.leave()")?;
    ben.until("sees(\"Marker\")")?;
    ben.quit_expecting(&[
        "Post/SyncedNode: request_ownership: the node is outside this player's view",
    ])?;
    session.end([ann])
}

#[test]
fn a_unit_that_returns_to_the_view_has_its_changes() -> Outcome {
    in_lockstep();
    let session = begin("view-return")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "views")?;
    let spawn = SPAWN_RANGED.replace("\"cart\"", "str(index), value = \"old\".repeat(100)");
    ann.run(&format!("for index in 40:\n\t{spawn}"))?;
    catch_up(&mut ann, &mut ben)?;
    let client = "SyncedSession.debug.get_stats().client";
    let count = |expected: u32| {
        format!("range(40).filter(func(it): return one(str(it)) != null).size() == {expected}")
    };
    let walk = |ben: &mut Player, x: u32, expected: u32| -> Outcome {
        ben.run(&format!("look_from({x})"))?;
        ben.until(&count(expected))?;
        ben.until(&format!(
            "SyncedSession.debug.get_stats().has(\"client\") and ({client}.world.nodes > 40) == \
             ({expected} > 0)"
        ))
    };
    walk(&mut ben, 0, 0)?;
    walk(&mut ben, 95, 40)?;
    walk(&mut ben, 0, 0)?;
    ann.run("one(\"7\").value = \"new\"")?;
    catch_up(&mut ann, &mut ben)?;
    ben.run(
        "spawner().spawned.connect(func(node): world.set_meta(\"at_\" + node.label, node.value))",
    )?;
    walk(&mut ben, 95, 40)?;
    assert_eq!(
        ben.get::<[String; 2]>("[world.get_meta(\"at_7\"), world.get_meta(\"at_8\")]")?,
        ["new".to_owned(), "old".repeat(100)]
    );
    session.end([ann, ben])
}

#[test]
fn a_late_joiner_declares_a_distant_node_only_when_it_is_near() -> Outcome {
    in_lockstep();
    let session = begin("view-late")?;
    let mut ann = session.join("ann", "views")?;
    ann.run(SPAWN_RANGED)?;
    ann.until("is_settled()")?;
    let mut ben = session.open("ben", "views")?;
    let add_hut = "var hut := Thing.new(); hut.position.x = 200.0; \
        hut.label = str(SyncedSession.is_joined())\n\
        add_synced(\"Hut\", hut, {confirmed_properties = [\"label\", \"visible\"], \
        visibility_radius = 10.0})";
    ben.run(&format!(
        "look_from(100)\n{add_hut}\n\
        SyncedSession.session_joined.connect(func(_id): world.set_meta(\"at_join\", \
        [sees(\"Post\"), one(\"cart\") != null, misses(\"Hut\"), misses(\"Marker\"), \
        is_settled()]))"
    ))?;
    session.connect(&mut ben)?;
    assert_eq!(
        ben.get::<[bool; 5]>("world.get_meta(\"at_join\")")?,
        [true; 5]
    );
    ben.run("look_from(195)")?;
    ben.until("sees(\"Hut\") and is_settled()")?;
    ann.run(add_hut)?;
    ann.until("thing(\"Hut\").label == \"false\" and sees(\"Hut\")")?;

    // A player's own spawn leaves if it is unowned and far away.
    ben.run(
        &SPAWN_RANGED
            .replace("cart", "far")
            .replace("})", "}, false)"),
    )?;
    ben.until("one(\"far\") == null")?;
    ann.until("one(\"far\") != null")?;
    session.end([ann, ben])
}

#[test]
fn without_host_rights_the_first_player_declares_distant_nodes_and_a_2d_camera_finds_them()
-> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("view-no-host")?;
    let mut ann = session.join("ann", "views")?;
    ann.until("misses(\"Post\") and misses(\"Post/Sign\") and is_settled()")?;
    let mut ben = session.open("ben", "views")?;
    // Godot's group calls skip a node that has the address of one freed in the same frame. Such a
    // camera would never become current, so the new one is created first.
    ben.run(
        "var camera := Camera2D.new(); camera.position.x = 9200; \
    world.get_node(\"Camera\").free(); world.add_child(camera); await seconds(0.1)\n\
    SyncedSession.session_joined.connect(func(_id): world.set_meta(\"at_join\", \
    sees(\"Post/Sign\") and misses(\"Marker\")))",
    )?;
    session.connect(&mut ben)?;
    assert!(ben.get::<bool>("world.get_meta(\"at_join\")")?);
    session.end([ann, ben])
}

#[test]
fn a_held_node_is_seen_by_those_who_see_the_hand() -> Outcome {
    in_lockstep();
    let session = begin("view-held")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    ann.run(
        "synced(\"Lantern\").visibility_radius = 5.0; \
         Circle.write_trace(\"user://circle.trace\"); \
         spawner().spawn(\"res://things/circling_hand.tscn\", {label = \"hand\"})",
    )?;
    ben.until("misses(\"Lantern\") and not grab(\"Lantern\").can_grab()")?;
    ann.until("hand().synced.is_owner() and is_settled()")?;
    ann.run("grab(\"Lantern\").grab(hand().synced)")?;
    ben.until("sees(\"Lantern\") and synced(\"Lantern\").get_owner_id() == 1")?;
    ann.run("grab(\"Lantern\").release()")?;
    ben.until("misses(\"Lantern\")")?;
    session.end([ann, ben])
}

#[test]
fn a_body_stays_on_a_support_that_is_outside_the_view() -> Outcome {
    in_lockstep();
    let session = begin("view-edge")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "views")?;
    ann.until(
        "thing(\"Upper\").sleeping and synced(\"Upper\").get_property_version(\"transform\") > 0 \
         and is_settled()",
    )?;
    ben.run("look_from(-50, 10.3)")?;
    ben.until("sees(\"Upper\") and thing(\"Upper\").sleeping")?;
    // A body that enters the view takes some ticks to be placed and to count as resting.
    ben.run("for tick in 20:\n\tawait player.get_tree().physics_frame")?;
    assert!(ben.get::<bool>(
        "misses(\"Lower\") and is_frozen(\"Lower\") and \
         PhysicsServer3D.body_get_collision_layer(thing(\"Lower\").get_rid()) == 0"
    )?);
    ben.run(
        "thing(\"Upper\").sleeping = false\nvar lowest := INF\nfor tick in 120:\n\
        \tawait player.get_tree().physics_frame\n\
        \tlowest = minf(lowest, thing(\"Upper\").position.y)\nworld.set_meta(\"lowest\", lowest)",
    )?;
    let lowest: f64 = ben.get("world.get_meta(\"lowest\")")?;
    assert!(lowest > 0.38, "the body sank to {lowest} m");
    assert!(
        ben.get::<bool>("misses(\"Lower\")")?,
        "the body was claimed"
    );

    ben.run("look_from(-50, 2)")?;
    ben.until("sees(\"Lower\") and not is_frozen(\"Lower\")")?;
    ben.run("await seconds(0.3); thing(\"Upper\").apply_central_impulse(Vector3(2, 0, 0))")?;
    ann.until(
        "thing(\"Upper\").position.y < 0.2 and thing(\"Upper\").position.y > 0.0 and \
         thing(\"Upper\").sleeping",
    )?;
    let mut both = [ann, ben];
    wait_until_equal(
        &mut both,
        "var_to_str([thing(\"Lower\").position, thing(\"Upper\").position])",
    )?;
    session.end(both)
}

#[test]
fn lists_and_teams_decide_who_receives_a_private_node() -> Outcome {
    in_lockstep();
    let session = begin("view-rules")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "views")?;
    ben.run("synced(\"Key\").public_visibility = false; SyncedSession.set_player_team(me, 1)")?;
    ben.run("spawner().spawned.connect(func(_node): world.set_meta(\"has_spawned\", true))")?;
    ann.run(
        "thing(\"Key\").label = \"open\"; synced(\"Key\").public_visibility = false; \
        thing(\"Key\").label = \"secret\"\n\
        world.child_entered_tree.connect(func(node): \
        node.get_node(\"SyncedNode\").public_visibility = false, CONNECT_ONE_SHOT)\n\
        spawner().spawn(\"res://things/thing.tscn\", {label = \"plan\"})",
    )?;
    catch_up(&mut ann, &mut ben)?;
    assert!(ben.get::<bool>(
        "misses(\"Key\") and thing(\"Key\").label == \"open\" and not \
         world.has_meta(\"has_spawned\")"
    )?);

    ann.run("synced(\"Key\").set_visibility_for(2, true)")?;
    ben.until("sees(\"Key\") and thing(\"Key\").label == \"secret\"")?;
    assert!(ben.get::<bool>(
        "synced(\"Key\").get_visibility_for(me) and not synced(\"Key\").get_visibility_for(0)"
    )?);
    let mut cat = session.join("cat", "views")?;
    cat.until("misses(\"Key\") and is_settled()")?;

    ann.run(
        "one(\"plan\").synced.visibility_team = 7; SyncedSession.set_player_team(3, 7); \
         synced(\"Key\").set_visibility_for(2, false)",
    )?;
    cat.until("one(\"plan\") != null and SyncedSession.get_player_team() == 7")?;
    ben.until("misses(\"Key\") and journal.all(\"player_team_changed\") == [[3, 7]]")?;
    ann.run("SyncedSession.set_player_team(3, 0)")?;
    cat.until("one(\"plan\") == null and thing(\"Key\").label == \"\"")?;
    assert!(!ben.get::<bool>("world.has_meta(\"has_spawned\")")?);
    ben.quit_expecting(&[
        "Key/SyncedNode: public_visibility: only the node's authority",
        "set_player_team: only the host",
    ])?;
    session.end([ann, cat])
}

#[test]
fn secrets_of_a_spawned_scene_follow_its_owner() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("view-owner-only")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "views")?;
    let shown = |is_known: bool| {
        let (color, value) = if is_known {
            ("RED", "7")
        } else {
            ("WHITE", "null")
        };
        format!(
            "one(\"spy\") != null and one(\"spy\").color == Color.{color} and one(\"spy\").value \
             == {value}"
        )
    };
    ann.run(
        "spawner().spawn(\"res://things/secretive_thing.tscn\", {label = \"spy\", color = \
         Color.RED, value = 7}).get_node(\"Pocket\").label = \"map\"",
    )?;
    let pocket = "one(\"spy\").get_node(\"Pocket\")";
    ben.until(&format!("{} and not {pocket}.visible", shown(false)))?;
    ann.until("is_settled()")?;
    assert!(ann.get::<bool>(&shown(true))?);
    ann.run(&format!(
        "one(\"spy\").synced.give_ownership(2); {pocket}.synced.give_ownership(2)"
    ))?;
    ben.until(&format!(
        "{} and {pocket}.visible and {pocket}.label == \"map\"",
        shown(true)
    ))?;
    ann.until(&format!("{} and not {pocket}.visible", shown(false)))?;
    session.end([ann, ben])
}

#[test]
fn a_player_who_takes_a_node_does_not_overwrite_its_secrets() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("view-take-secrets")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "views")?;
    ann.run(
        "spawner().spawn(\"res://things/secretive_thing.tscn\", {label = \"spy\", color = \
         Color.RED, scale = Vector3.ONE * 2}).synced.release_ownership()",
    )?;
    ann.until("is_settled()")?;
    ben.until("one(\"spy\") != null and one(\"spy\").synced.get_owner_id() == 0")?;
    ben.run("one(\"spy\").synced.request_ownership(); one(\"spy\").color.a = 0.5")?;
    let is_intact = "one(\"spy\").color == Color.RED and one(\"spy\").scale == Vector3.ONE * 2";
    ben.until(&format!("{is_intact} and is_settled()"))?;
    ben.run("one(\"spy\").synced.give_ownership(1)")?;
    ann.until(&format!(
        "one(\"spy\").synced.get_owner_id() == 1 and {is_intact}"
    ))?;
    ben.quit_expecting(&["Wait for ownership_changed"])?;
    session.end([ann])
}

#[test]
fn a_missing_observer_and_hiding_a_public_node_from_one_player_are_reported() -> Outcome {
    in_lockstep();
    let session = begin("view-mistakes")?;
    let [ann, mut ben] = session.join_all(["ann", "ben"], "views")?;
    ben.run("thing(\"Camera\").free(); synced(\"Board\").set_visibility_for(1, false)")?;
    ben.wait_for_log("this player has no observer")?;
    ben.quit_expecting(&["everyone sees a public node"])?;
    session.end([ann])
}

#[test]
fn an_edit_keeps_the_references_to_nodes_outside_the_view() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("view-edits")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "views")?;
    ann.run(
        "var at := func(x: int) -> Node: return spawner().spawn('res://things/ranged_thing.tscn', \
         {label = str(x), position = Vector3(x, 0, 0)})
var pets := [1, 2, 300, 301].map(at)
thing('Board').value = {list = pets, ages = {pets[2]: 5, pets[3]: 6}}",
    )?;
    // Ben loses sight of two nodes, and has never seen the others.
    ben.until("thing('Board').value != null and thing('Board').value.list.count(null) == 2")?;
    ben.run("look_from(200.0); synced('Board').request_ownership()")?;
    ben.until("one('1') == null and one('2') == null and synced('Board').is_owner()")?;
    ben.run(
        "thing('Board').value.list.remove_at(0); await player.get_tree().process_frame
thing('Board').value.list.append(thing('Key')); thing('Board').value.ages[thing('Key')] = 7",
    )?;
    let edited = "thing('Board').value == {list = [one('2'), one('300'), one('301'), \
        thing('Key')], ages = {one('300'): 5, one('301'): 6, thing('Key'): 7}}";
    ann.until(edited)?;
    ben.until("is_settled()")?;
    ben.run("look_from(300.0)")?;
    ben.until(edited)?;
    session.end([ben, ann])
}

#[test]
fn whoever_takes_the_node_of_a_crashed_owner_gets_the_scenes_value() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_with(
        "view-sealed",
        &game_server().set("resume_grace_ms", 300_000),
    )?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "views")?;
    let add_bag = |player: &mut Player| {
        player.run(
            "add_synced('Bag', Thing.new(), \
             {confirmed_properties = ['label'], owner_only_properties = ['label']})",
        )?;
        player.until("not journal.of(synced('Bag'), 'entered_view').is_empty() and is_settled()")
    };
    let take = "synced('Bag').request_ownership(); await synced('Bag').ownership_changed";
    add_bag(&mut ann)?;
    add_bag(&mut ben)?;
    let blank: String = ann.get("thing('Bag').label")?;
    ben.run(take)?;
    ben.run("thing('Bag').label = 'werewolf'; await synced('Bag').property_confirmed")?;
    ben.kill()?;
    ann.until("SyncedSession.is_absent(2)")?;
    ann.run(take)?;
    ann.until("is_settled()")?;
    assert_eq!(ann.get::<String>("thing('Bag').label")?, blank);

    ann.run("synced('Bag').release_ownership()")?;
    let mut ben = session.join("ben", "views")?;
    add_bag(&mut ben)?;
    ben.run(take)?;
    ben.until("thing('Bag').label == 'werewolf'")?;
    session.end([ben, ann])
}

#[test]
fn the_host_deals_a_private_node_again_with_the_scenes_values() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_with("view-seat", &game_server().set("host_rights", true))?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "views")?;
    let add_seat = "add_synced('Seat', Thing.new(), \
         {confirmed_properties = ['label'], public_visibility = false})";
    let deal = |ann: &mut Player, player: &mut Player| {
        player.run(add_seat)?;
        let id: u32 = player.get("SyncedSession.get_player_id()")?;
        ann.until("synced('Seat').is_in_view() and is_settled()")?;
        ann.run(&format!("synced('Seat').give_ownership({id})"))?;
        player.until("synced('Seat').is_authority() and is_settled()")?;
        player.get::<String>("thing('Seat').label")
    };
    ann.run(add_seat)?;
    let blank = deal(&mut ann, &mut ben)?;
    ben.run("thing('Seat').label = 'werewolf'; await synced('Seat').property_confirmed")?;
    ann.until("not synced('Seat').is_in_view()")?;
    ben.quit()?;

    let mut cat = session.join("cat", "views")?;
    assert_eq!(deal(&mut ann, &mut cat)?, blank);
    assert_eq!(ann.get::<String>("thing('Seat').label")?, blank);
    ann.until("not synced('Seat').is_in_view()")?;
    cat.quit()?;
    let mut ben = session.join("ben", "views")?;
    assert_eq!(deal(&mut ann, &mut ben)?, "werewolf");
    session.end([ben, ann])
}

#[test]
fn a_handler_of_ownership_changed_has_the_owner_only_values() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("view-handover")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "views")?;
    for player in [&mut ann, &mut ben] {
        player.run(
            "add_synced('Bag', Thing.new(), \
             {confirmed_properties = ['label'], owner_only_properties = ['label']})",
        )?;
        player
            .until("not journal.of(synced('Bag'), 'entered_view').is_empty() and is_settled()")?;
    }
    ann.run("thing('Bag').label = 'gold'; await synced('Bag').property_confirmed")?;
    for step in ["request", "release"] {
        ben.run(&format!(
            "synced('Bag').{step}_ownership(); await synced('Bag').ownership_changed; \
             thing('Bag').ring(thing('Bag').label)"
        ))?;
    }
    assert_eq!(ben.get::<Vec<String>>("thing('Bag').rung")?, ["gold"; 2]);
    session.end([ben, ann])
}
