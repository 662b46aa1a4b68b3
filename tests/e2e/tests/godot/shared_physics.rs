//! Shared physics: bodies that no player holds fall, stack and roll for all players, regardless of
//! who moved them.

use synced_harness::{
    Outcome,
    conditions::Conditions,
    game_session::{GameSession, game_server, wait_for_same_tree, wait_until_equal},
    lockstep::in_lockstep,
    player::Player,
};

/// The exact position and rotation of every body.
const PLACES: &str = "\"\\n\".join(world.get_children()\
    .filter(func(node): return (node is RigidBody3D or node is RigidBody2D) and not node is \
    VehicleBody3D)\
    .map(func(body): return \"%s at %s: %s\" % [body.name, body.position, \
    var_to_bytes([body.position, body.rotation]).hex_encode()]))";
const TOWER_HAS_FALLEN: &str =
    "range(1, 6).any(func(storey): return absf(thing(\"Storey%d\" % storey).position.x) > 0.3)";
/// The server's resume grace period, which must not affect the takeover.
const RESUME_GRACE_MSEC: u32 = 5_000;
/// The maximum number of physics ticks that a body may hang in mid-air when another player takes
/// over.
const STOP_TICKS_MAX: u32 = 2;
/// The largest allowed rotation in one tick, in radians, of a body that really rotates by 0.05.
const TURN_MAX: f64 = 0.3;

#[test]
fn a_crate_in_the_level_falls_and_rests_identically_for_everyone() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-crate")?;
    let mut players = session.join_all(["ann", "ben", "cid"], "tower")?;
    for player in &mut players {
        player.until("thing(\"Crate\").position.y < 0.2")?;
    }
    wait_for_identical_rest(&mut players)?;
    session.end(players)
}

#[test]
fn the_cup_of_the_guide_flies_when_it_is_thrown_and_falls_when_let_go() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-cup")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "tower")?;
    ben.run(
        "synced(\"Cup\").request_ownership(); thing(\"Cup\").linear_velocity = Vector3(1, 6, 0)",
    )?;
    for height in ["> 0.8", "< 0.2"] {
        for player in [&mut ann, &mut ben] {
            player.until(&format!("thing(\"Cup\").position.y {height}"))?;
        }
    }
    // Lift the cup and release it in mid-air, as a hand would.
    ann.run(
        "synced(\"Cup\").request_ownership(); thing(\"Cup\").position.y = 2.0; \
         synced(\"Cup\").release_ownership()",
    )?;
    ben.until("thing(\"Cup\").position.y > 1.0")?;
    let mut both = [ann, ben];
    for player in &mut both {
        player.until("thing(\"Cup\").position.y < 0.2")?;
    }
    wait_for_identical_rest(&mut both)?;
    session.end(both)
}

#[test]
fn a_body_pushed_by_any_players_script_flies_for_everyone() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-push")?;
    let mut players = session.join_all(["ann", "ben", "cid"], "tower")?;
    for pusher in [2, 1, 0] {
        wait_for_identical_rest(&mut players)?;
        players[pusher]
            .run("thing(\"Cup\").apply_central_impulse(Vector3.UP * 8.0 * thing(\"Cup\").mass)")?;
        for player in &mut players {
            player.until("thing(\"Cup\").position.y > 1.0")?;
        }
    }
    session.end(players)
}

#[test]
fn a_thrown_body_with_synced_position_and_rotation_rotates_smoothly() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-turning")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "tower")?;
    ann.run(
        "synced(\"Cup\").request_ownership(); thing(\"Cup\").freeze = true; \
         thing(\"Cup\").rotation.y = 1.0",
    )?;
    ben.until("absf(thing(\"Cup\").rotation.y - 1.0) < 0.01")?;
    ann.run(
        "thing(\"Cup\").freeze = false; thing(\"Cup\").linear_velocity = Vector3(0, 25, 0); \
         thing(\"Cup\").angular_velocity = Vector3(0, 3, 0)",
    )?;
    ben.until("thing(\"Cup\").position.y > 4.0")?;
    ben.run("FallWatcher.begin(player, thing(\"Cup\"))")?;
    ben.until("thing(\"Cup\").linear_velocity.y < -20.0")?;
    let turn: f64 = ben.get("act(\"FallWatcher\").widest_turn")?;
    assert!(
        turn < TURN_MAX,
        "the body rotated by {turn} rad in one tick"
    );
    session.end([ann, ben])
}

#[test]
fn a_tower_that_a_ball_hits_falls_for_everyone_and_for_late_joiners() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-tower")?;
    let mut both = session.join_all(["ann", "ben"], "tower")?;
    wait_for_identical_rest(&mut both)?;
    assert!(!both[1].get::<bool>(TOWER_HAS_FALLEN)?);
    throw(&mut both[1], "Vector3(-2, 1, 0)", "Vector3(12, 1, 0)")?;
    for player in &mut both {
        player.until(TOWER_HAS_FALLEN)?;
    }
    let [ann, ben] = both;
    let mut all = [ann, ben, session.join("cid", "tower")?];
    wait_for_identical_rest(&mut all)?;
    assert!(all[2].get::<bool>(TOWER_HAS_FALLEN)?);
    session.end(all)
}

#[test]
fn a_tall_tower_stands_still_for_everyone() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-tall")?;
    let mut both = [session.open("ann", "tower")?, session.open("ben", "tower")?];
    for player in &mut both {
        player.run(
            "for storey in 10:
	var crate: Node3D = load(\"res://things/body.tscn\").instantiate()
	crate.name = \"Tall%d\" % storey
	crate.position = Vector3(20, 0.5 + storey, 0)
	crate.get_node(\"Shape\").shape = BoxShape3D.new()
	world.add_child(crate)",
        )?;
        session.connect(player)?;
    }
    for player in &mut both {
        player.until("range(10).all(func(storey): return thing(\"Tall%d\" % storey).sleeping)")?;
        player.until("thing(\"Tall9\").position.distance_to(Vector3(20, 9.5, 0)) < 0.1")?;
    }
    wait_for_identical_rest(&mut both)?;
    session.end(both)
}

#[test]
fn a_late_joiner_sees_a_ball_in_flight() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-joining")?;
    let mut ann = session.join("ann", "tower")?;
    let mut ben = session.open("ben", "tower")?;
    throw(&mut ann, "Vector3(-3, 1, 0)", "Vector3(0, 40, 0)")?;
    session.connect(&mut ben)?;
    ben.until("thing(\"Ball\").position.y > 10.0")?;
    let mut both = [ann, ben];
    wait_for_identical_rest(&mut both)?;
    session.end(both)
}

#[test]
fn a_thrown_ball_keeps_flying_when_its_thrower_leaves() -> Outcome {
    in_lockstep();
    assert_ball_outlives_thrower("physics-leaving", Player::quit)
}

#[test]
fn a_thrown_ball_keeps_flying_when_its_thrower_is_killed() -> Outcome {
    in_lockstep();
    assert_ball_outlives_thrower("physics-killed", Player::kill)
}

#[test]
fn a_ball_that_the_last_player_threw_or_held_falls_for_the_next_one() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("physics-interrupted")?;
    let has_fallen = |x| format!("thing(\"Ball\").position.distance_to(Vector3({x}, 0, 0)) < 0.5");
    let mut ann = session.join("ann", "tower")?;
    hold_still(&mut ann, "Vector3(-6, 3, 0)")?;
    ann.run("thing(\"Ball\").freeze = false")?;
    throw(&mut ann, "Vector3(-6, 3, 0)", "Vector3(0, 90, 0)")?;
    ann.until("thing(\"Ball\").position.y > 4.0 and synced(\"Ball\").get_owner_id() == 0")?;
    ann.quit()?;
    let mut ben = session.join("ben", "tower")?;
    ben.until(&has_fallen(-6))?;
    hold_still(&mut ben, "Vector3(-9, 3, 0)")?;
    ben.quit()?;
    let mut both = session.join_all(["cid", "dan"], "tower")?;
    for player in &mut both {
        player.until(&has_fallen(-9))?;
    }
    wait_for_identical_rest(&mut both)?;
    session.end(both)
}

#[test]
fn a_thrown_ball_falls_no_matter_which_player_pauses() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-paused")?;
    let mut both = session.join_all(["ann", "ben"], "tower")?;
    for player in &mut both {
        player.run("player.process_mode = Node.PROCESS_MODE_ALWAYS")?;
    }
    for pausing in 1..=2 {
        throw(&mut both[0], "Vector3(-3, 1, 0)", "Vector3(0, 25, 0)")?;
        for player in &mut both {
            player.until("thing(\"Ball\").position.y > 4.0")?;
        }
        for player in &mut both[..pausing] {
            player.run("player.get_tree().paused = true")?;
        }
        // The players who did not pause see the ball fall.
        for player in &mut both[pausing..] {
            player.until("thing(\"Ball\").position.y < 0.2")?;
        }
        for player in &mut both[..pausing] {
            player.run("await seconds(1.0); player.get_tree().paused = false")?;
        }
        for player in &mut both {
            player.until("thing(\"Ball\").position.y < 0.2")?;
        }
        wait_for_identical_rest(&mut both)?;
    }
    session.end(both)
}

#[test]
fn a_thrown_ball_is_caught_in_flight_by_another_player() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-caught")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "tower")?;
    ben.run("Flight.begin(player, thing(\"Ball\"))")?;
    take_hands([&mut ann, &mut ben])?;
    ann.run("grab(\"Ball\").grab(synced(\"Hand1\"))")?;
    ann.until("journal.of_grab(grab(\"Ball\"), \"grab_confirmed\").size() == 1")?;
    ann.run("grab(\"Ball\").release(); thing(\"Ball\").linear_velocity = Vector3(0, 25, 0)")?;
    ben.until("thing(\"Ball\").position.y > 4.0 and not grab(\"Ball\").is_held()")?;
    // The ball flies on between two commands, and could leave the reach of a resting hand.
    ben.run(
        "thing('Hand2').position.y = thing('Ball').position.y; grab('Ball').grab(synced('Hand2'))",
    )?;
    ben.until("journal.of_grab(grab(\"Ball\"), \"grab_confirmed\").size() == 1")?;
    let heights: Vec<f64> = ben.get("act(\"Flight\").shown.map(func(it): return it[2])")?;
    assert!(
        ben.get::<bool>("grab(\"Ball\").is_held_locally() and thing(\"Ball\").position.y > 0.5")?,
        "{heights:.2?}"
    );
    // The ball follows the hand that caught it, for the thrower too.
    ben.run("thing(\"Hand2\").position += Vector3(0, 0, 3)")?;
    ann.until("synced(\"Ball\").get_owner_id() == 2 and thing(\"Ball\").position.z > 2.0")?;
    session.end([ann, ben])
}

#[test]
fn a_thrown_ball_slows_down_only_toward_another_player_and_keeps_its_velocity() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-filter")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "tower")?;
    take_hands([&mut ann, &mut ben])?;
    ben.run("thing('Hand2').position = Vector3(6, 20, 0)")?;
    ann.until("thing('Hand2').position.distance_to(Vector3(6, 20, 0)) < 0.01")?;
    ann.run("await seconds(1.0); thing('Ball').gravity_scale = 0.0")?;
    let mut throw_along = |speed: i32| -> Outcome<(u32, f64)> {
        hold_still(&mut ann, &format!("Vector3(0, 20, {speed} / 100.0)"))?;
        ann.run(&format!(
            "var ball: RigidBody3D = world.get_node('Ball'); var ticks := 0
await player.get_tree().physics_frame
ball.freeze = false; ball.linear_velocity = Vector3({speed}, 0, 0)
while absf(ball.position.x) < 6.3: await player.get_tree().physics_frame; ticks += 1
ball.set_meta('arrival', [ticks, ball.linear_velocity.length()])"
        ))?;
        ann.get("thing('Ball').get_meta('arrival')")
    };
    let (away, toward) = (throw_along(-8)?, throw_along(8)?);
    assert!(toward.0 >= away.0 + 3, "{toward:?} and {away:?}");
    assert!((toward.1 - away.1).abs() < 0.1, "{toward:?} and {away:?}");
    session.end([ann, ben])
}

#[test]
fn a_held_body_cannot_be_taken_or_pushed_away() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-held")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "tower")?;
    take_hands([&mut ann, &mut ben])?;
    ann.run("grab('Ball').shareable = false; grab('Ball').grab(synced('Hand1'))")?;
    ben.until("synced(\"Ball\").get_owner_id() == 1 and not grab(\"Ball\").can_grab()")?;
    ben.run("grab(\"Ball\").grab(synced(\"Hand2\"))")?;
    ben.until("journal.of_grab(grab(\"Ball\"), \"grab_denied\") == [[1]]")?;
    let place: String = ann.get("var_to_str(thing(\"Ball\").position)")?;
    // A collision in the other player's simulation does not move the held ball.
    ben.run(
        "synced(\"Cup\").request_ownership(); thing(\"Cup\").position = \
        thing(\"Ball\").position + Vector3(0.2, 1, 0); thing(\"Cup\").linear_velocity = Vector3(0, \
        -8, 0); synced(\"Cup\").release_ownership()",
    )?;
    ben.until("thing(\"Cup\").position.y < 0.3")?;
    for player in [&mut ann, &mut ben] {
        player.until(&format!(
            "thing(\"Ball\").position.is_equal_approx(str_to_var({place:?}))"
        ))?;
    }
    assert!(ann.get::<bool>("grab(\"Ball\").is_held_locally()")?);
    session.end([ann, ben])
}

#[test]
fn a_body_with_synced_freeze_can_be_lifted_and_dropped() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-freeze")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "tower")?;
    ann.run(
        "synced(\"Cup\").request_ownership(); thing(\"Cup\").freeze = true; \
         await lift(\"Cup\", 2.0)",
    )?;
    ben.until("thing(\"Cup\").position.y > 1.9 and thing(\"Cup\").freeze")?;
    ann.run("thing(\"Cup\").freeze = false; synced(\"Cup\").release_ownership()")?;
    let mut both = [ann, ben];
    for player in &mut both {
        player.until("thing(\"Cup\").position.y < 0.2 and not thing(\"Cup\").freeze")?;
    }
    wait_for_identical_rest(&mut both)?;
    session.end(both)
}

#[test]
fn a_body_with_synced_freeze_falls_when_its_holder_is_killed() -> Outcome {
    in_lockstep();
    let server = game_server().set("resume_grace_ms", 500);
    let session = GameSession::begin_with("physics-held-killed", &server)?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "tower")?;
    take_hands([&mut ann, &mut ben])?;
    ann.run(
        "thing(\"Hand1\").position = thing(\"Cup\").position; \
         grab(\"Cup\").grab(synced(\"Hand1\")); thing(\"Hand1\").position.y = 3.0",
    )?;
    ben.until("thing(\"Cup\").position.y > 2.9")?;
    ann.kill()?;
    ben.until("thing(\"Cup\").position.y < 0.2")?;
    session.end([ben])
}

/// A correction would move the ball by a few centimeters in each tick.
#[test]
fn a_late_joiner_gets_a_slow_body_in_one_step() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-late-slide")?;
    let [mut ann] = session.join_all(["ann"], "tower")?;
    let mut ben = session.open("ben", "tower")?;
    for player in [&mut ann, &mut ben] {
        player.run("thing(\"Ball\").gravity_scale = 0.0")?;
    }
    wait_for_identical_rest(std::slice::from_mut(&mut ann))?;
    // The ball circles, so that it stays too near its confirmed pose for a large error's jump.
    ann.run(
        "var ball: Node3D = thing(\"Ball\")
var center := ball.position + Vector3.UP * 0.7
player.get_tree().physics_frame.connect(func():
	var angle := Engine.get_physics_frames() / 30.0
	ball.sleeping = false
	ball.linear_velocity = 3.0 * (center + 0.2 * Vector3(cos(angle), 0, sin(angle)) - ball.position))
while ball.position.y < center.y - 0.05: await player.get_tree().physics_frame",
    )?;
    ben.run(
        "world.set_meta(\"heights\", [])
player.get_tree().physics_frame.connect(func():
	world.get_meta(\"heights\").append(thing(\"Ball\").position.y))",
    )?;
    session.connect(&mut ben)?;
    let height: f64 = ann.get("thing(\"Ball\").position.y")?;
    ben.until(&format!(
        "absf(thing(\"Ball\").position.y - {height}) < 0.1"
    ))?;
    let mut heights: Vec<f64> = ben.get("world.get_meta(\"heights\")")?;
    heights.retain(|y| (0.2..0.5).contains(&(height - y)));
    assert!(heights.is_empty(), "on the way to {height}: {heights:?}");
    session.end([ann, ben])
}

#[test]
fn an_arrow_frozen_on_impact_stays_in_place_for_late_joiners_too() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-arrow")?;
    let mut players = ["ann", "ben", "cid"].map(|name| session.open(name, "tower"));
    for player in players.iter_mut().flatten() {
        player.run(
            "thing(\"Ball\").contact_monitor = true; \
            thing(\"Ball\").max_contacts_reported = 1; \
            thing(\"Ball\").body_entered.connect(func(hit): if hit.name == \"Wall\": \
            thing(\"Ball\").freeze = true)
var shape := CollisionShape3D.new()
shape.shape = BoxShape3D.new()
shape.shape.size = Vector3(1, 20, 20)
var wall := StaticBody3D.new()
wall.name = \"Wall\"
wall.position = Vector3(-10, 0, 0)
wall.add_child(shape)
world.add_child(wall)",
        )?;
    }
    let [ann, ben, cid] = players;
    let [mut ann, mut ben, mut cid] = [ann?, ben?, cid?];
    session.connect(&mut ann)?;
    session.connect(&mut ben)?;
    throw(&mut ann, "Vector3(-5, 3, 0)", "Vector3(-15, 2, 0)")?;
    for player in [&mut ann, &mut ben] {
        player.until("thing(\"Ball\").freeze")?;
    }
    let mut all = [ann, ben];
    wait_until_equal(&mut all, PLACES)?;
    session.connect(&mut cid)?;
    let [ann, ben] = all;
    let mut all = [ann, ben, cid];
    wait_for_identical_rest(&mut all)?;
    assert!(all[2].get::<bool>("thing(\"Ball\").position.y > 2.0")?);
    session.end(all)
}

#[test]
fn freezing_and_moving_an_unowned_body_reports_that_ownership_is_needed() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-unrequested")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "tower")?;
    // In the first tick after its rest is confirmed, the ball is not yet at its exact position.
    ben.run(
        "while synced(\"Ball\").get_property_version(\"transform\") <= \
         synced(\"Ball\").get_property_version(\"label\"):
	await player.get_tree().process_frame
for tick in 2: await player.get_tree().physics_frame
thing(\"Ball\").freeze = true
for frame in 60:
	thing(\"Ball\").position.y += 0.02
	await player.get_tree().process_frame",
    )?;
    ben.until(
        "journal.of(synced(\"Ball\"), \"write_rejected\").size() > 0 and \
         thing(\"Ball\").position.y < 0.2",
    )?;
    assert!(ann.get::<bool>("thing(\"Ball\").position.y < 0.2")?);
    ben.quit_expecting(&[
        "only the node's owner may change a live property. Call request_ownership() first",
    ])?;
    session.end([ann])
}

#[test]
fn the_authority_moves_an_unowned_body_whether_it_is_frozen_or_not() -> Outcome {
    in_lockstep();
    const BALL: &str = "thing(\"Ball\")";
    let options = game_server().set("host_rights", true);
    let session = GameSession::begin_with("physics-authority", &options)?;
    let mut both = session.join_all(["ann", "ben"], "tower")?;
    assert!(both[0].get::<bool>("synced(\"Ball\").is_authority()")?);
    let mut moves_to = |x: f32, script: &str| {
        for player in &mut both {
            player.until(&format!("{BALL}.sleeping or {BALL}.freeze"))?;
        }
        wait_for_identical_rest(&mut both)?;
        both[0].run(&format!("var ball: Node3D = {BALL}\n{script}"))?;
        both[1].until(&format!("absf({BALL}.position.x - {x}) < 0.05"))?;
        wait_for_identical_rest(&mut both)
    };
    moves_to(-4.0, "ball.position.x = -4")?;
    moves_to(
        -5.0,
        "ball.freeze = true
for frame in 40:
	ball.position.x = -4.025 - 0.025 * frame
	await player.get_tree().process_frame",
    )?;
    moves_to(-5.1, "ball.position.x = -5.1")?;
    // The confirmation is lost, so the other player takes the body over.
    moves_to(
        -5.3,
        "SyncedSession.debug.set_network_conditions({round_trip_msec = 80})
ball.position.x = -5.3
for frame in 2: await player.get_tree().process_frame
while synced(\"Ball\").is_pending(): await player.get_tree().process_frame
SyncedSession.debug.simulate_outage(1000)",
    )?;
    moves_to(-7.0, "ball.position.x = -7; synced(\"Ball\").teleport()")?;
    moves_to(-8.0, "ball.position = Vector3(-8, 1, ball.position.z)")?;
    both[0].run(&format!("{BALL}.freeze = false; {BALL}.sleeping = false"))?;
    both[1].until(&format!("{BALL}.position.y < 0.2"))?;
    assert_eq!(both[1].get::<u32>("synced(\"Ball\").get_owner_id()")?, 0);
    session.end(both)
}

#[test]
fn the_authority_streams_the_other_live_properties_of_an_unowned_body() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("physics-authority-values")?;
    let mut both = [session.open("ann", "tower")?, session.open("ben", "tower")?];
    for player in &mut both {
        player.run(
            "player.remove_child(world)
synced(\"Ball\").live_properties = PackedStringArray([\"transform\", \"mass\"])
synced(\"Ball\").rest_time_msec = 60000
player.add_child(world)",
        )?;
        session.connect(player)?;
    }
    // The long rest time leaves only the stream to carry the value, whoever simulates the body.
    for (simulator, mass) in [(1, 2), (0, 3)] {
        both[simulator].run(
            "thing(\"Ball\").linear_velocity = Vector3.UP * 50; synced(\"Ball\").teleport()",
        )?;
        both[1 - simulator].until("thing(\"Ball\").linear_velocity.y > 20")?;
        both[0].run(&format!("thing(\"Ball\").mass = {mass}"))?;
        both[1].until(&format!("thing(\"Ball\").mass == {mass}"))?;
    }
    session.end(both)
}

#[test]
fn a_body_that_is_scaled_keeps_its_size_in_flight() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-scaled")?;
    let mut both = [session.open("ann", "tower")?, session.open("ben", "tower")?];
    for player in &mut both {
        player.run("thing(\"Cup\").scale = Vector3(2, 2, 2)")?;
        session.connect(player)?;
    }
    both[0].run(
        "synced(\"Cup\").request_ownership(); thing(\"Cup\").linear_velocity = Vector3(1, 15, \
         0); synced(\"Cup\").release_ownership()",
    )?;
    both[1].until("thing(\"Cup\").position.y > 5.0")?;
    wait_for_identical_rest(&mut both)?;
    // Godot Physics removes the scale of a moving body, also without a session.
    let size = if Conditions::current()?.has_godot_physics {
        1
    } else {
        2
    };
    for player in &mut both {
        assert!(player.get::<bool>(&format!(
            "thing(\"Cup\").scale.is_equal_approx(Vector3.ONE * {size})"
        ))?);
    }
    session.end(both)
}

#[test]
fn vehicles_jointed_bodies_and_2d_bodies_are_replicated() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-kinds")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "body_kinds")?;
    ann.run(
        "for path in [^\"Coin\", ^\"Lamp\"]: synced(path).request_ownership()
world.get_node(\"Coin\").linear_velocity = Vector2(150, -300)
world.get_node(\"Lamp\").linear_velocity = Vector3(4, 0, 0)
for path in [^\"Coin\", ^\"Lamp\"]: synced(path).release_ownership()",
    )?;
    ben.until("world.get_node(\"Lamp\").position.x > -9.7")?;
    ben.until("world.get_node(\"Coin\").position.x > 150")?;
    // The driver owns the car, which has been at rest since the session began.
    ben.until("world.get_node(\"Car\").sleeping")?;
    ben.run("synced(\"Car\").request_ownership(); world.get_node(\"Car\").engine_force = 60.0")?;
    ann.until("world.get_node(\"Car\").position.z > 1.0")?;
    ben.run(
        "world.get_node(\"Car\").engine_force = 0.0; world.get_node(\"Car\").brake = 2.0; \
         synced(\"Car\").release_ownership()",
    )?;
    let mut both = [ann, ben];
    wait_for_identical_rest(&mut both)?;
    for player in &mut both {
        player.until("world.get_node(\"Car\").linear_velocity.length() < 0.2")?;
    }
    let [here, there] = both
        .each_mut()
        .map(|player| player.get::<f64>("world.get_node(\"Car\").position.z"));
    assert!(
        (here? - there?).abs() < 0.05,
        "the car's position differs between players"
    );
    session.end(both)
}

#[test]
fn a_body_with_an_absurd_speed_does_not_harm_other_players() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-absurd")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "tower")?;
    take_hands([&mut ann, &mut ben])?;
    let mut both = [ann, ben];
    wait_for_identical_rest(&mut both)?;
    let [mut ann, mut ben] = both;
    ben.run("thing('Hand2').position.z = 4; grab('Cup').grab(synced('Hand2'))")?;
    ann.until("synced(\"Cup\").get_owner_id() == 2")?;
    for velocity in [
        "Vector3(0, 1e6, 0)",
        "Vector3(0, INF, 0)",
        "Vector3(0, NAN, 0)",
    ] {
        throw(&mut ann, "Vector3(-6, 1, 0)", velocity)?;
        ann.run("await seconds(0.3)")?;
    }
    assert!(ben.get::<bool>("grab(\"Cup\").is_held_locally() and synced(\"Cup\").is_owner()")?);
    assert!(!ben.get::<bool>(TOWER_HAS_FALLEN)?);
    // Ben can still throw the cup that he holds and take the thrown ball.
    ben.run(
        "grab(\"Cup\").release(); synced(\"Ball\").request_ownership(); \
         thing(\"Ball\").transform = Transform3D(Basis.IDENTITY, Vector3(-6, 3, 0))",
    )?;
    ben.until("synced(\"Ball\").is_owner() and not synced(\"Ball\").is_pending()")?;
    ben.run(
        "thing(\"Ball\").linear_velocity = Vector3.ZERO; synced(\"Ball\").release_ownership()",
    )?;
    ben.until("thing(\"Cup\").position.y < 0.2 and thing(\"Ball\").position.y < 0.2")?;
    ann.kill()?;
    session.end([ben])
}

#[test]
fn a_copy_with_an_invalid_state_is_reported_once_and_returns_to_its_pose() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-invalid")?;
    let mut both = session.join_all(["ann", "ben"], "tower")?;
    wait_for_identical_rest(&mut both)?;
    for harm in [
        "linear_velocity = Vector3(0, NAN, 0)",
        "position = Vector3(0, 1e12, 0)",
        // A push makes the guest the simulator first.
        "linear_velocity = Vector3(-1, 5, 0); await seconds(0.4); \
         thing(\"Ball\").linear_velocity.x = NAN",
    ] {
        both[1].run(&format!(
            "thing(\"Ball\").sleeping = false; thing(\"Ball\").{harm}; await seconds(0.3)"
        ))?;
        wait_for_identical_rest(&mut both)?;
    }
    let [mut ann, ben] = both;
    assert!(!ann.get::<bool>(TOWER_HAS_FALLEN)?);
    assert_eq!(ben.count_in_log("reset to its last resting position"), 1);
    ben.kill()?;
    session.end([ann])
}

#[test]
fn claiming_and_releasing_every_frame_does_not_block_other_grabs() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("physics-flapping")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "tower")?;
    take_hands([&mut ann, &mut ben])?;
    ann.run(
        "player.get_tree().process_frame.connect(func():
	for storey in range(1, 6):
		synced(\"Storey%d\" % storey).request_ownership()
		synced(\"Storey%d\" % storey).release_ownership())",
    )?;
    ben.run("await seconds(0.5); grab(\"Ball\").grab(synced(\"Hand2\"))")?;
    ben.until("journal.of_grab(grab(\"Ball\"), \"grab_confirmed\").size() == 1")?;
    ann.until("synced(\"Ball\").get_owner_id() == 2")?;
    ann.kill()?;
    session.end([ben])
}

/// The first player throws a ball and disappears. The other two see it keep flying and come to rest
/// at the same position.
fn assert_ball_outlives_thrower(name: &str, go: fn(Player) -> Outcome) -> Outcome {
    let server = game_server().set("resume_grace_ms", RESUME_GRACE_MSEC);
    let session = GameSession::begin_with(name, &server)?;
    let [mut ann, ben, cid] = session.join_all(["ann", "ben", "cid"], "tower")?;
    throw(&mut ann, "Vector3(-3, 1, 0)", "Vector3(-3, 25, 0)")?;
    let mut others = [ben, cid];
    for player in &mut others {
        player.until("thing(\"Ball\").position.y > 4.0")?;
        player.run("FallWatcher.begin(player, thing(\"Ball\"))")?;
    }
    go(ann)?;
    assert!(
        others[0].get::<bool>("thing(\"Ball\").position.y > 4.0")?,
        "the ball had already landed"
    );
    for player in &mut others {
        player.until("thing(\"Ball\").position.y < 0.2")?;
        let stop: u32 = player.get("act(\"FallWatcher\").longest_stop")?;
        assert!(
            stop <= STOP_TICKS_MAX,
            "the ball hung in mid-air for {stop} ticks"
        );
    }
    wait_for_identical_rest(&mut others)?;
    session.end(others)
}

/// Throws the ball as a script would: sets its position and velocity, and releases it immediately.
fn throw(player: &mut Player, from: &str, velocity: &str) -> Outcome {
    player.run(&format!(
        "synced(\"Ball\").request_ownership(); thing(\"Ball\").position = {from}; \
         thing(\"Ball\").linear_velocity = {velocity}; synced(\"Ball\").release_ownership()"
    ))
}

/// Holds the ball at a position until that pose is confirmed.
fn hold_still(player: &mut Player, position: &str) -> Outcome {
    player.run(&format!(
        "var ball: SyncedNode = synced(\"Ball\")
ball.request_ownership(); thing(\"Ball\").freeze = true
while ball.is_pending(): await player.get_tree().process_frame
var version := ball.get_property_version(\"transform\")
thing(\"Ball\").position = {position}
while ball.get_property_version(\"transform\") == version: await player.get_tree().process_frame"
    ))
}

/// Gives each player a hand.
fn take_hands(players: [&mut Player; 2]) -> Outcome {
    for (player, hand) in players.into_iter().zip(["Hand1", "Hand2"]) {
        player.run(&format!("synced({hand:?}).request_ownership()"))?;
        player.until(&format!(
            "synced({hand:?}).is_owner() and not synced({hand:?}).is_pending()"
        ))?;
    }
    Ok(())
}

/// Waits until every body is at rest with a bit-identical pose for all players.
fn wait_for_identical_rest(players: &mut [Player]) -> Outcome {
    wait_until_equal(players, PLACES)?;
    wait_for_same_tree(players).map(drop)
}
