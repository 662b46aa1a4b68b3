//! How motion reaches other players: teleports, angles, physics ticks, interpolation and pushes.

use std::collections::BTreeMap;

use synced_harness::{
    Outcome,
    game_session::GameSession,
    lockstep::in_lockstep,
    player::{Player, all_run},
};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

/// Typical headset settings, with which frames and physics ticks do not coincide.
const HEADSET: &str = "Engine.max_fps = 72; player.get_tree().physics_interpolation = true";

/// The values of each probe of `things/motion.gd`.
type Seen = BTreeMap<String, Vec<f64>>;

#[test]
fn a_teleport_by_half_a_meter_is_never_interpolated() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("motion-teleport")?;
    let [mut ann, mut ben] = stage(
        &session,
        r#"world.add("Pawn", Node3D.new(), ["position"])
world.add("Hand", Node3D.new(), [], {tracker = "right_hand"})
world.add("Ball", world.drifting(RigidBody3D.new()), ["transform"])
world.add("Unmarked", world.drifting(RigidBody3D.new()), ["transform"])
world.add("Puck", world.drifting(RigidBody2D.new()), ["transform"])
world.add("Loose", world.drifting(RigidBody3D.new()), ["transform"])"#,
    )?;
    ann.run(r#"await world.take(["Pawn", "Hand", "Ball", "Unmarked", "Puck"])"#)?;
    ben.run(
        r#"var stage := world
for path in ["Pawn", "Hand", "Ball", "Unmarked"]:
	world.watch(path, func(): return stage.drawn(path).x)
world.watch("Puck", func(): return stage.get_node("Puck").position.x / 100.0)"#,
    )?;
    ann.run(
        r#"for path in ["Ball", "Unmarked"]: world.get_node(path).linear_velocity = Vector3.UP
world.get_node("Puck").linear_velocity = Vector2(0, 100)
for frame in range(1, 181):
	await player.get_tree().process_frame
	for path in ["Pawn", "Hand"]: world.get_node(path).position.y += 0.01
	if frame % 20 > 0: continue
	for path in ["Pawn", "Hand", "Ball", "Unmarked", "Puck"]:
		world.get_node(path).position.x = (frame / 20 % 2) * (50.0 if path == "Puck" else 0.5)
		if path != "Unmarked": synced(path).teleport()"#,
    )?;
    for (name, xs) in seen(&mut ben)? {
        let between: Vec<_> = xs.iter().filter(|x| (0.02..0.48).contains(*x)).collect();
        assert!(between.is_empty(), "{name} slid: {between:?}");
        let jumps = xs.windows(2).filter(|pair| pair[1] > pair[0] + 0.4);
        assert!(jumps.count() >= 2, "{name} did not jump: {xs:?}");
    }

    ben.run(r#"world.get_node("Loose").position.z = 0.5; synced("Loose").teleport()"#)?;
    ann.until(r#"absf(world.get_node("Loose").position.z - 0.5) < 0.01"#)?;
    ben.run(r#"for attempt in 2: synced("Pawn").teleport()"#)?;
    let error = "teleport: this player does not own the node";
    assert_eq!(ben.count_in_log(error), 1);
    ben.quit_expecting(&[error])?;
    session.end([ann])
}

#[test]
fn a_node_that_is_moved_and_shown_in_one_frame_appears_at_its_new_position() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("motion-lanes")?;
    let [mut ann, mut ben] = stage(
        &session,
        r#"var settings := {
	confirmed_properties = PackedStringArray(["visible", "process_priority"])}
for path in ["Resting", "Flying", "Called", "Runner", "Car"]:
	world.add(path, Node3D.new(), ["position"], settings)
world.add("Ball", world.drifting(RigidBody3D.new()), ["transform"], settings)
world.set_meta("steps", {"Resting": 0.2, "Flying": 8.0, "Ball": 0.9, "Called": 0.1})"#,
    )?;
    ann.run(r#"await world.take(["Resting", "Flying", "Called", "Runner", "Car", "Ball"])"#)?;
    // `process_priority` counts how often a pooled node was reused. Each reuse moves the node one
    // step further.
    ben.run(
        r#"for path in ["Resting", "Flying", "Called", "Ball"]:
	var node := world.get_node(path)
	var step: float = world.get_meta("steps")[path]
	world.watch(path, func(): return node.process_priority * step - node.position.x)"#,
    )?;
    ann.run(
        r#"world.get_node("Ball").linear_velocity = Vector3.UP
var versions := {"Runner": {}, "Car": {}}
for frame in range(1, 101):
	await player.get_tree().process_frame
	for path in ["Flying", "Called", "Runner"]: world.get_node(path).position.y += 0.02
	world.get_node("Car").position.y = SyncedSession._get_ticks_usec() * 30e-6
	if frame > 5: world.get_node("Car").process_priority = frame
	# The confirmation of the initial rest may still be on its way before that.
	if frame >= 40:
		for path in versions: versions[path][synced(path).get_property_version("position")] = true
	world.get_node("Runner").visible = frame < 5 or frame % 2 == 0
	if frame % 20 > 0: continue
	for path in ["Resting", "Flying", "Ball", "Called"]:
		var node := world.get_node(path)
		node.position.x += world.get_meta("steps")[path]
		node.process_priority += 1
		node.visible = not node.visible
	synced("Called").teleport()
	synced("Called").request_ownership()
world.set_meta("versions", versions.values().map(func(it): return it.size()))"#,
    )?;
    let [runner, car]: [u32; 2] = ann.get(r#"world.get_meta("versions")"#)?;
    assert_eq!(runner, 1, "steady motion went through the log");
    assert_eq!(car, 1, "fast motion went through the log");
    ben.until(r#"world.get_node("Called").process_priority == 5"#)?;
    for (name, behind) in seen(&mut ben)? {
        assert!(largest(&behind) < 0.01, "{name} was behind: {behind:?}");
    }
    session.end([ann, ben])
}

#[test]
fn a_child_that_is_shown_while_its_parent_jumps_appears_at_the_new_position() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("motion-child")?;
    let [mut ann, mut ben] = stage(
        &session,
        r#"world.add("Pawn", Node3D.new(), ["position"])
var model := Node3D.new(); var settings := SyncedNode.new()
model.name = "Model"; settings.name = "SyncedNode"
settings.confirmed_properties = ["process_priority"]
model.add_child(settings); world.get_node("Pawn").add_child(model)"#,
    )?;
    ann.run(r#"await world.take(["Pawn", "Pawn/Model"])"#)?;
    ben.run(
        r#"var model := world.get_node("Pawn/Model")
world.watch("Model", func(): return model.process_priority * 20 - model.global_position.x)"#,
    )?;
    ann.run(
        r#"for use in range(1, 4):
	await seconds(0.2)
	world.get_node("Pawn/Model").process_priority = use
	world.get_node("Pawn").position.x = use * 20"#,
    )?;
    ben.until(r#"world.get_node("Pawn/Model").process_priority == 3"#)?;
    let behind = &seen(&mut ben)?["Model"];
    assert!(largest(behind) < 0.01, "{behind:?}");
    session.end([ann, ben])
}

#[test]
fn a_body_stays_where_its_owner_freezes_and_moves_it_just_after_it_rests() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("motion-freeze")?;
    let [mut ann, mut ben] = stage(
        &session,
        "for index in 8: world.add(\"Ball%d\" % index, world.drifting(RigidBody3D.new()), \
         [\"transform\"])",
    )?;
    // Move the balls one at a time, so that some move while their rest position is still guarded.
    ann.run(
        r#"var names := range(8).map(func(index): return "Ball%d" % index)
await world.take(names)
for ball in names: world.get_node(ball).position.x = 1
await synced("Ball0").property_confirmed
for ball in names:
	await seconds(0.15)
	world.get_node(ball).freeze = true
	world.get_node(ball).position.y = 3"#,
    )?;
    for player in [&mut ann, &mut ben] {
        player.until("world.get_children().all(func(ball): return ball.position.y == 3)")?;
    }
    session.end([ann, ben])
}

#[test]
fn angles_and_hues_take_the_shortest_path_when_they_wrap() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("motion-angles")?;
    let [mut ann, mut ben] = stage(
        &session,
        r#"world.add("Yaw", Node3D.new(), [".:rotation:y"]).rotation.y = PI
world.add("Global", Node3D.new(), ["global_rotation"]).rotation.y = PI
world.add("Pitch", Node3D.new(), ["rotation_degrees"]).rotation.x = PI / 2
world.add("Flat", Node2D.new(), ["rotation"]).rotation = PI
world.add("Hue", Node2D.new(), [".:modulate:h"]).modulate = Color.RED"#,
    )?;
    ann.run(r#"await world.take(["Yaw", "Global", "Pitch", "Flat", "Hue"])"#)?;
    ben.run(
        r#"for path in ["Yaw", "Global", "Pitch"]:
	var node := world.get_node(path)
	var middle: Quaternion = node.quaternion
	world.watch(path, func(): return node.quaternion.angle_to(middle))
var flat := world.get_node("Flat")
var hue := world.get_node("Hue")
world.watch("Flat", func(): return absf(angle_difference(flat.rotation, PI)))
world.watch("Hue", func(): return absf(angle_difference(hue.modulate.h * TAU, 0.0)))"#,
    )?;
    ann.run(
        r#"for frame in 100:
	await player.get_tree().process_frame
	var swing := 0.2 * sin(0.4 * frame + 0.2)
	for path in ["Yaw", "Global"]: world.get_node(path).basis = Basis(Vector3.UP, PI + swing)
	world.get_node("Pitch").basis = Basis(Vector3.RIGHT, PI / 2 + swing)
	world.get_node("Flat").rotation = wrapf(PI + swing, -PI, PI)
	world.get_node("Hue").modulate.h = wrapf(swing / TAU, 0.0, 1.0)"#,
    )?;
    for (name, angles) in seen(&mut ben)? {
        let widest = largest(&angles);
        assert!((0.1..0.3).contains(&widest), "{name} swung by {widest}");
    }
    session.end([ann, ben])
}

#[test]
fn with_physics_interpolation_nodes_are_drawn_where_the_extension_puts_them() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("motion-interpolation")?;
    let [mut ann, mut ben] = stage(
        &session,
        r#"world.add("Hand", Node3D.new(), [], {tracker = "right_hand"}).scale = Vector3(-2, 3, 4)
world.add("Pawn", Node3D.new(), ["position"])
var grab := SyncedGrab.new()
grab.name = "SyncedGrab"
world.add("Cup", world.drifting(RigidBody3D.new()), ["transform"]).add_child(grab)"#,
    )?;
    ann.run(r#"await world.take(["Hand", "Pawn"]); grab("Cup").grab(synced("Hand"))"#)?;
    ben.until(r#"synced("Cup").get_owner_id() == 1"#)?;
    for (player, paths) in [
        (&mut ann, r#"["Cup"]"#),
        (&mut ben, r#"["Cup", "Hand", "Pawn"]"#),
    ] {
        player.run(&format!(
            "var stage := world
for path in {paths}:
	world.watch(path, func(): return stage.drawn(path).distance_to(stage.get_node(path).position))"
        ))?;
    }
    ann.run(
        r#"for frame in 80:
	await player.get_tree().process_frame
	for path in ["Hand", "Pawn"]: world.get_node(path).position.x += 0.05"#,
    )?;
    ben.until(r#"["Cup", "Hand", "Pawn"].all(func(path): return world.drawn(path).x > 3.9)"#)?;
    for player in [&mut ann, &mut ben] {
        for (name, errors) in seen(player)? {
            assert!(largest(&errors) < 1e-3, "{name} lagged: {errors:?}");
        }
        assert!(player.get::<bool>(r#"world.get_node("Cup").is_physics_interpolated()"#)?);
        let hand = r#"world.get_node("Hand").basis"#;
        let is_kept = format!("{hand}.is_equal_approx(Basis.from_scale(Vector3(-2, 3, 4)))");
        assert!(player.get::<bool>(&is_kept)?, "the tracker lost its scale");
    }
    session.end([ann, ben])
}

#[test]
fn session_time_and_platforms_advance_by_even_steps_in_physics_ticks() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("motion-ticks")?;
    let [mut ann, mut ben] = stage(
        &session,
        // The delay must cover lost packets, which are uneven steps too.
        r#"SyncedSession.playout_delay_min_msec = 200
world.add("Lift", AnimatableBody3D.new(), ["position"])
world.add("Raft", AnimatableBody2D.new(), ["position"])"#,
    )?;
    ann.run(
        r#"await world.take(["Lift", "Raft"])
var stage := world
world.watch_ticks("Mover", func():
	stage.get_node("Lift").position.y += 0.02
	stage.get_node("Raft").position.x += 2.0)"#,
    )?;
    ben.until(r#"world.get_node("Lift").position.y > 1.0"#)?;
    // Each probe should increase by one per tick.
    ben.run(
        r#"var stage := world
var start := SyncedSession.get_session_time_usec()
world.watch_ticks("Time", func(): return (SyncedSession.get_session_time_usec() - start) * 60e-6)
world.watch_ticks("Lift", func(): return stage.get_node("Lift").position.y / 0.02)
world.watch_ticks("Raft", func(): return stage.get_node("Raft").position.x / 2.0)"#,
    )?;
    ben.until("world.seen.Time.size() > 300")?;
    for (name, values) in seen(&mut ben)? {
        // The clocks settle during the first second.
        let changes = values[60..].windows(3);
        let changes = changes.map(|triple| (triple[2] - 2.0 * triple[1] + triple[0]).abs());
        // At 72 fps, using the frame's time would make two of every five steps uneven.
        let is_even = largest(&Vec::from_iter(changes)) < 0.2;
        assert!(
            is_even && largest(&values) > values[0] + 290.0,
            "{name}: {values:?}"
        );
    }
    session.end([ann, ben])
}

#[test]
fn impulses_of_a_distant_player_move_bodies_for_everyone() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("motion-pushes")?;
    let distant = NetworkConditions::default().with_round_trip(Micros::from_millis(80));
    let mut both = open_stage(
        &session,
        r#"world.add_child(world.boxed(StaticBody3D.new(), Vector3(0, -0.5, 0), Vector3(40, 1, 40)))
world.add("Crate", world.boxed(RigidBody3D.new(), Vector3(1.2, 0.5, 0)), ["transform"]).mass = 10.0
world.add("Walker", world.boxed(CharacterBody3D.new(), Vector3(0, 0.51, 0)), ["position"])
for path in ["Balloon", "Target"]: world.add(path, world.drifting(RigidBody3D.new()), ["transform"])
world.add("Puck", world.drifting(RigidBody2D.new()), ["transform"])"#,
    )?;
    let [ann, ben] = &mut both;
    session.connect(ann)?;
    session.connect(ben)?;
    ben.set_network(distant)?;
    ann.run(r#"world.get_node("Target").linear_velocity = Vector3(1, 0, 0)"#)?;
    ben.until(r#"world.get_node("Target").position.x > 1.0"#)?;
    ben.run(
        r#"await world.take(["Walker"])
world.get_node("Balloon").apply_central_impulse(Vector3(0.3, 0, 0))
world.get_node("Puck").apply_central_impulse(Vector2(30, 0))
world.get_node("Target").apply_central_impulse(Vector3(0, 0, 1))
var walker: CharacterBody3D = world.get_node("Walker")
# On the floor, Godot Physics can jam a character beside a box, also without a session.
walker.motion_mode = CharacterBody3D.MOTION_MODE_FLOATING
for tick in 180:
	await player.get_tree().physics_frame
	walker.velocity = Vector3(1.5, 0, 0)
	walker.move_and_slide()
	for index in walker.get_slide_collision_count():
		var hit := walker.get_slide_collision(index)
		if hit.get_collider() is RigidBody3D:
			hit.get_collider().apply_central_impulse(hit.get_normal() * -3.0)"#,
    )?;
    for player in &mut both {
        for moved in [
            r#""Crate").position.x > 3.0"#,
            r#""Balloon").position.x > 0.6"#,
            r#""Puck").position.x > 60.0"#,
            r#""Target").position.z > 2.0"#,
        ] {
            player.until(&format!("world.get_node({moved}"))?;
        }
    }
    session.end(both)
}

/// Starts two players with headset settings, who build the same nodes and join.
fn stage(session: &GameSession, build: &str) -> Outcome<[Player; 2]> {
    let mut both = open_stage(session, build)?;
    for player in &mut both {
        session.connect(player)?;
        player.until("is_settled()")?;
    }
    Ok(both)
}

fn open_stage(session: &GameSession, build: &str) -> Outcome<[Player; 2]> {
    let mut both = [
        session.open("ann", "motion")?,
        session.open("ben", "motion")?,
    ];
    all_run(&mut both, &format!("{HEADSET}\n{build}"))?;
    Ok(both)
}

fn seen(player: &mut Player) -> Outcome<Seen> {
    let seen: Seen = player.get("world.seen")?;
    assert!(!seen.is_empty() && seen.values().all(|values| values.len() > 10));
    Ok(seen)
}

fn largest(values: &[f64]) -> f64 {
    values.iter().copied().fold(f64::MIN, f64::max)
}
