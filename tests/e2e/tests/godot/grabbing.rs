//! `SyncedGrab`: hands grab, hold and throw.

use synced_harness::{
    Outcome,
    conditions::Conditions,
    folder,
    game_session::{GameSession, open_players, wait_for_same_tree},
    godot::Godot,
    lockstep::in_lockstep,
    player::{Player, all_run},
};

type Point = (f64, f64, f64);

/// The allowed relative error of a throw's velocity.
const THROW_SHARE: f64 = 0.02;
/// A displayed position: the time in microseconds, x and y.
type ShownPosition = (i64, f64, f64);

/// The part of a flight that is compared: until the body hits the ground.
const FLIGHT_USEC: i64 = 400_000;
/// The allowed position error, which is the distance that the body flies in one physics tick.
const SEEN_METERS: f64 = 0.1;
/// How many displayed positions of a flight are compared at least.
const POSITIONS_MIN: usize = 15;
/// How often two players grab the same cup.
const CONTESTS: usize = 6;

#[test]
fn a_cup_is_grabbed_at_once_thrown_at_hand_velocity_and_released_at_rest() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("grab")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    spawn_hand(&mut ann)?;
    ann.run("grab(\"Cup\").grab(hand().synced)")?;
    assert!(
        ann.get::<bool>("grab(\"Cup\").is_held() and grab(\"Cup\").get_holder() == hand().synced")?
    );
    ann.until("journal.of_grab(grab(\"Cup\"), \"grab_confirmed\").size() == 1")?;
    assert_follows_the_hand(&mut ann)?;
    ben.until("synced(\"Cup\").get_owner_id() == 1 and grab(\"Cup\").get_holder_id() == 1")?;

    remove_the_shelf(&mut ben)?;
    let_go_and_check_the_throw(&mut ann)?;
    for player in [&mut ann, &mut ben] {
        player.until("synced(\"Cup\").get_owner_id() == 0 and grab(\"Cup\").can_grab()")?;
        player.until("thing(\"Cup\").sleeping and thing(\"Cup\").position.y < 0.5")?;
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_held_body_stays_in_the_air_for_late_joiners_until_its_owners_scene_ends() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("grab-late")?;
    let mut ann = session.join("ann", "tower")?;
    ann.run(
        "synced(\"Ball\").request_ownership(); thing(\"Ball\").freeze = true; \
         thing(\"Ball\").position.y = 3.0; await seconds(1)",
    )?;
    let mut ben = session.join("ben", "tower")?;
    ben.until("thing(\"Ball\").position.y == 3.0")?;
    ben.run("thing(\"Ball\").sleeping = false; await seconds(1)")?;
    assert!(ben.get::<bool>(
        "thing(\"Ball\").position.y == 3.0 and synced(\"Ball\").get_owner_id() == 1"
    )?);
    ann.run("world.queue_free()")?;
    ben.until("synced(\"Ball\").get_owner_id() == 0 and thing(\"Ball\").position.y < 1.0")?;
    session.end([ann, ben])
}

#[test]
fn others_see_a_thrown_body_at_its_position_for_the_playout_time() -> Outcome {
    in_lockstep();
    assert_throw_is_on_its_course("grab-seen", |_, _| Ok(()))
}

#[test]
fn a_body_is_held_and_thrown_at_the_time_of_its_hand_although_other_values_are_later() -> Outcome {
    in_lockstep();
    assert_throw_is_on_its_course("grab-seen-apart", |ann, ben| {
        // A value that is sent this rarely needs a long delay.
        ann.run(
            "synced(\"Lantern\").request_ownership()
var timer := Timer.new()
timer.timeout.connect(thing(\"Lantern\").translate.bind(Vector3.UP * 0.01))
player.add_child(timer)
timer.start(0.06)",
        )?;
        let [hand, cup, lantern] = ["hand().synced", "synced(\"Cup\")", "synced(\"Lantern\")"]
            .map(|node| format!("{node}.get_shown_time_usec()"));
        ben.until(&format!("{hand} - {lantern} > 35_000 and {cup} == {hand}"))
    })
}

/// Runs once the thrower holds the cup, with the thrower and the viewer.
type BeforeThrow = fn(&mut Player, &mut Player) -> Outcome;

fn assert_throw_is_on_its_course(name: &str, before: BeforeThrow) -> Outcome {
    let session = GameSession::begin(name)?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    spawn_hand(&mut ann)?;
    ann.run("grab(\"Cup\").grab(hand().synced)")?;
    ann.until("journal.of_grab(grab(\"Cup\"), \"grab_confirmed\").size() == 1")?;
    before(&mut ann, &mut ben)?;
    for player in [&mut ann, &mut ben] {
        player.run("Flight.begin(player, thing(\"Cup\"))")?;
    }
    // Release at the top of the circle, where the hand moves to the left.
    ann.run(
        "while (hand().position - Circle.CENTRE).normalized().dot(Vector3.UP) < 0.97:
	await player.get_tree().process_frame
grab(\"Cup\").release()
player.set_meta(&\"let_go_usec\", SyncedSession.get_session_time_usec())",
    )?;
    let let_go_usec: i64 = ann.get("player.get_meta(&\"let_go_usec\")")?;
    for player in [&mut ann, &mut ben] {
        player.until(&format!(
            "act(\"Flight\").shown.any(func(it): return it[0] > {let_go_usec} + {FLIGHT_USEC})"
        ))?;
    }
    let [flown, seen] = [&mut ann, &mut ben].map(|player| {
        let shown: Outcome<Vec<ShownPosition>> = player.get("act(\"Flight\").shown");
        shown.map(|mut shown| {
            shown.retain(|(usec, ..)| (0..FLIGHT_USEC).contains(&(usec - let_go_usec)));
            shown
        })
    });
    let (flown, seen) = (flown?, seen?);
    assert!(seen.is_sorted_by_key(|(usec, ..)| usec), "{seen:?}");
    let off = Vec::from_iter(seen.iter().filter_map(|shown| meters_off(shown, &flown)));
    // In the first frames, the cup blends from the predicted hand into its flight. With loss, any
    // frame may have to correct an extrapolation.
    let exact_from = if Conditions::current()?.has_lag {
        usize::MAX
    } else {
        3
    };
    let limit = |frame| SEEN_METERS * if frame < exact_from { 2.0 } else { 1.0 };
    let is_on_course =
        off.len() >= POSITIONS_MIN && (0..).zip(&off).all(|(frame, off)| *off < limit(frame));
    assert!(is_on_course, "the cup is seen off its course by {off:?} m");
    session.end([ann, ben])
}

#[test]
fn when_two_players_grab_one_cup_exactly_one_gets_it() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("grab-contest")?;
    let mut both = session.join_all(["ann", "ben"], "cups")?;
    for player in &mut both {
        spawn_hand(player)?;
    }
    // A player who comes a moment later would otherwise join the hold.
    all_run(&mut both, "grab('Cup').shareable = false")?;
    for contest in 1..=CONTESTS {
        all_run(&mut both, "grab(\"Cup\").grab(own_hand().synced)")?;
        let results = "journal.of_grab(grab(\"Cup\"), \"grab_confirmed\").size() + \
            journal.of_grab(grab(\"Cup\"), \"grab_denied\").size()";
        for player in &mut both {
            player.until(&format!("{results} == {contest}"))?;
        }
        let held: Vec<bool> = both
            .iter_mut()
            .map(|player| player.get("grab(\"Cup\").is_held_locally()"))
            .collect::<Outcome<_>>()?;
        assert_eq!(
            held.iter().filter(|held| **held).count(),
            1,
            "{held:?} hold it"
        );
        let winner = usize::from(held[1]);
        let owner = winner + 1;
        let loser = &mut both[1 - winner];
        assert_eq!(
            loser.get::<Vec<u32>>("journal.of_grab(grab(\"Cup\"), \"grab_denied\")[-1]")?,
            [owner as u32]
        );
        let others = "journal.of(synced(\"Cup\"), \"ownership_denied\").size() + \
            journal.of(synced(\"Cup\"), \"write_rejected\").size()";
        assert_eq!(loser.get::<usize>(others)?, 0);
        loser.until("is_frozen(\"Cup\")")?;
        // Reset the cup's position, because each throw would move it farther away.
        both[winner].run(
            "grab(\"Cup\").release(); var cup := thing(\"Cup\"); \
             cup.linear_velocity = Vector3.ZERO; cup.angular_velocity = Vector3.ZERO; \
             cup.position = Vector3(0.9, 0.5, 0.0)",
        )?;
        for player in &mut both {
            player.until("synced(\"Cup\").get_owner_id() == 0")?;
        }
    }
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn without_a_session_a_hand_follows_its_tracker_and_can_throw() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("grab-alone")?;
    let mut ann = open_players(&Godot::find()?, &folder, &["ann"], "cups")?.swap_remove(0);
    ann.run(
        "Circle.write_trace(\"user://circle.trace\"); \
         world.add_child(load(\"res://things/circling_hand.tscn\").instantiate()); \
         thing(\"CirclingHand\").label = \"hand\"",
    )?;
    ann.until("hand().position.x < 0.5")?;
    ann.run("grab(\"Cup\").grab(hand().synced)")?;
    ann.until("journal.of_grab(grab(\"Cup\"), \"grab_confirmed\").size() == 1")?;
    assert_follows_the_hand(&mut ann)?;
    let_go_and_check_the_throw(&mut ann)?;
    ann.until("thing(\"Cup\").sleeping and thing(\"Cup\").position.y < 0.5")?;
    ann.quit()
}

#[test]
fn a_throw_adds_the_walking_speed() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("grab-walking")?;
    let mut ann = open_players(&Godot::find()?, &folder, &["ann"], "cups")?.swap_remove(0);
    ann.run(
        "Circle.write_trace(\"user://circle.trace\"); \
         thing(\"Cart\").add_child(load(\"res://things/circling_hand.tscn\").instantiate()); \
         thing(\"Cart/CirclingHand\").label = \"hand\"",
    )?;
    ann.until("hand().position.x < 0.5")?;
    ann.run("Mover.begin(player, [thing(\"Cart\")] as Array[Node3D], INF)")?;
    // A frame that is preempted moves the cart at another time than the one that the grab records.
    let mut walks = Vec::new();
    for _ in 0..7 {
        ann.run("grab(\"Cup\").grab(hand().synced); await seconds(0.3)")?;
        ann.run(
            "player.set_meta(&\"truth\", \
             Circle.velocity_at(thing(\"Cart\").to_local(thing(\"Cup\").global_position))); \
             grab(\"Cup\").release()",
        )?;
        let [linear, _]: [Point; 2] = ann.get(RELEASED)?;
        let by_hand: Point = ann.get("as_numbers([player.get_meta(&\"truth\")])[0]")?;
        walks.push((linear.0 - by_hand.0, linear.1 - by_hand.1));
    }
    let is_right = |walk: &&(f64, f64)| (walk.0 - 1.0).abs() < 0.5 && walk.1.abs() < 0.1;
    assert!(
        2 * walks.iter().filter(is_right).count() > walks.len(),
        "{walks:?}"
    );
    ann.quit()
}

#[test]
fn a_stealable_node_is_taken_out_of_the_hand_with_a_signal() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("grab-taken")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    for player in [&mut ann, &mut ben] {
        spawn_hand(player)?;
    }
    ann.run("grab(\"Prize\").grab(own_hand().synced)")?;
    ann.until("journal.of_grab(grab(\"Prize\"), \"grab_confirmed\").size() == 1")?;
    ben.until("synced(\"Prize\").get_owner_id() == 1 and grab(\"Prize\").can_grab()")?;
    ben.run("grab(\"Prize\").grab(own_hand().synced)")?;
    ben.until("journal.of_grab(grab(\"Prize\"), \"grab_confirmed\").size() == 1")?;
    ann.until("journal.of_grab(grab(\"Prize\"), \"grab_denied\") == [[2]]")?;
    assert!(!ann.get::<bool>("grab(\"Prize\").is_held_locally()")?);
    assert!(ben.get::<bool>("grab(\"Prize\").is_held_locally()")?);
    ann.until("is_frozen(\"Prize\")")?;
    session.end([ann, ben])
}

#[test]
fn a_player_has_authority_from_the_frame_of_the_grab() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("grab-authority")?;
    let [ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    spawn_hand(&mut ben)?;
    ben.run("grab(\"Cup\").grab(own_hand().synced); synced(\"Cup\").set_visibility_for(1, true)")?;
    ben.until("journal.of_grab(grab(\"Cup\"), \"grab_confirmed\").size() == 1")?;
    session.end([ann, ben])
}

#[test]
fn a_node_can_be_grabbed_again_while_its_release_is_pending() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("grab-again")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    spawn_hand(&mut ann)?;
    ann.run("grab(\"Cup\").grab(hand().synced)")?;
    ann.until("journal.of_grab(grab(\"Cup\"), \"grab_confirmed\").size() == 1")?;
    ann.run(
        "grab(\"Cup\").release(); synced(\"Cup\").release_ownership(); \
         grab(\"Cup\").grab(hand().synced)",
    )?;
    ann.until("journal.of_grab(grab(\"Cup\"), \"grab_confirmed\").size() == 2")?;
    assert_follows_the_hand(&mut ann)?;
    let owners = "journal.of(synced(\"Cup\"), \"ownership_changed\")";
    ben.until(&format!("{owners} == [[0, 1], [1, 0], [0, 1]]"))?;
    // Ben leaves first. He lacks the trace of Ann's hand, so starting its tracker would log an
    // error.
    session.end([ben, ann])
}

#[test]
fn a_node_without_physics_stays_where_it_is_released() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("grab-no-body")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cups")?;
    spawn_hand(&mut ann)?;
    ann.run(
        "grab(\"Lantern\").grab(own_hand().synced); await seconds(0.3); grab(\"Lantern\").release()"
    )?;
    for player in [&mut ann, &mut ben] {
        player.until("synced(\"Lantern\").get_owner_id() == 0 and grab(\"Lantern\").can_grab()")?;
    }
    let left: Point = ann.get("as_numbers([thing(\"Lantern\").position])[0]")?;
    assert_ne!(left, (0.0, 0.0, 0.0));
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    for player in &mut both {
        assert_eq!(
            player.get::<Point>("as_numbers([thing(\"Lantern\").position])[0]")?,
            left
        );
    }
    session.end(both)
}

#[test]
fn a_node_that_grows_in_a_hand_keeps_its_new_scale() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("grab-scale")?;
    let mut ann = session.join("ann", "cups")?;
    spawn_hand(&mut ann)?;
    ann.run(
        r#"grab("Lantern").grab(own_hand().synced); await seconds(0.1)
thing("Lantern").scale = Vector3(2, 3, 4); await seconds(0.2)"#,
    )?;
    assert!(ann.get::<bool>(r#"thing("Lantern").scale.distance_to(Vector3(2, 3, 4)) < 0.001"#)?);
    session.end([ann])
}

#[test]
fn closing_the_grip_near_a_cup_grabs_it_and_opening_it_throws() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("grab-by-grip")?;
    let mut ann = session.join("ann", "cups")?;
    // Disable gravity, or the cup would land before the hand reaches it.
    ann.run(
        "thing(\"Cup\").gravity_scale = 0.0; thing(\"Cup\").linear_velocity = Vector3.ZERO; \
         thing(\"Cup\").position = Vector3(0.9, 1.2, 0)",
    )?;
    ann.run(
        "grab('Cup').auto_grab = true
grab('Cup').released.connect(func(_linear, _angular): \
    player.set_meta(&'truth', Circle.velocity_at(thing('Cup').position)), CONNECT_ONE_SHOT)",
    )?;
    spawn_hand(&mut ann)?;
    ann.until("journal.of_grab(grab(\"Cup\"), \"released\").size() == 1")?;
    assert!(ann.get::<bool>("journal.of_grab(grab(\"Cup\"), \"grabbed\")[0] == [hand().synced]")?);
    let [linear, angular]: [Point; 2] = ann.get(RELEASED)?;
    // A long frame releases the cup later, at another place of the circle.
    let truth: Point = ann.get("as_numbers([player.get_meta(&'truth')])[0]")?;
    let error = (linear.0 - truth.0).hypot(linear.1 - truth.1);
    assert!(
        error < 0.8 && truth.0.hypot(truth.1) > 1.5,
        "{linear:?}, {truth:?}"
    );
    assert!(
        (angular.2 - std::f64::consts::TAU).abs() < 0.2,
        "{angular:?}"
    );
    session.end([ann])
}

#[test]
fn a_held_cup_can_switch_hands_and_falls_when_its_last_hand_is_removed() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("grab-passed-over")?;
    let mut ann = session.join("ann", "cups")?;
    // The cup switches only between hands that are close, so both begin their circle together.
    ann.run(
        "Circle.write_trace('user://circle.trace')
for label in ['hand 1', 'hand 2']:
	spawner().spawn('res://things/circling_hand.tscn', {label = label})",
    )?;
    ann.until("hands().filter(func(it): return it.position.x > 0.1).size() == 2")?;
    ann.run("grab(\"Cup\").grab(hands()[0].synced)")?;
    ann.until("journal.of_grab(grab(\"Cup\"), \"grab_confirmed\").size() == 1")?;
    ann.run("grab(\"Cup\").grab(hands()[1].synced)")?;
    assert!(ann.get::<bool>("grab(\"Cup\").get_holder() == hands()[1].synced")?);
    remove_the_shelf(&mut ann)?;
    ann.run("hands()[1].synced.despawn()")?;
    ann.until("hands().size() == 1 and grab(\"Cup\").get_holder() == hand().synced")?;
    ann.run("hand().synced.despawn()")?;
    ann.until("journal.of_grab(grab(\"Cup\"), \"released\").size() == 1")?;
    assert!(!ann.get::<bool>("grab(\"Cup\").is_held_locally()")?);
    ann.until("synced(\"Cup\").get_owner_id() == 0 and thing(\"Cup\").position.y < 0.5")?;
    session.end([ann])
}

#[test]
fn a_node_follows_the_later_of_two_hands_at_one_place_and_returns_to_the_other() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("grab-two-scripted")?;
    let mut both = session.join_all(["ann", "ben"], "tower")?;
    both[0].run(
        r#"for path in [^"Hand1", ^"Hand2"]: synced(path).request_ownership()
thing("Ball").position = Vector3(-3, 1, 1)
grab("Ball").grab(synced("Hand1"))"#,
    )?;
    let second = r#"thing("Hand2").position = thing("Hand1").position
grab("Ball").grab(synced("Hand2")); thing("Hand2").position.y +="#;
    let let_go = r#"grab("Ball").release_hand(synced("Hand2"))"#;
    for (step, height) in [
        (format!("{second} 0.2"), 1.2),
        (format!(r#"{let_go}; thing("Hand1").position.y += 1"#), 2.2),
        // A hand that does not hold the ball cannot drop it.
        (format!("{let_go}; {second} 2"), 4.2),
        // The first hand is far away now.
        (let_go.to_owned(), 2.2),
        (format!("{second} 1"), 3.2),
    ] {
        both[0].run(&step)?;
        for player in &mut both {
            player.until(&format!(
                r#"absf(thing("Ball").position.y - {height}) < 0.01"#
            ))?;
        }
    }
    both[0].run(r#"grab("Ball").release()"#)?;
    assert!(both[0].get::<bool>(
        r#"not grab("Ball").is_held() and journal.of_grab(grab("Ball"), "released").size() == 1"#
    )?);
    session.end(both)
}

#[test]
fn auto_grab_keeps_a_node_in_whichever_hand_stays_closed() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("grab-two-grips")?;
    let mut ann = session.join("ann", "cups")?;
    ann.run(
        r#"grab("Lantern").auto_grab = true
for side: String in ["left_hand", "right_hand"]:
	var tracker := XRControllerTracker.new()
	tracker.name = side
	XRServer.add_tracker(tracker)
	tracker.set_pose(&"default", Transform3D(Basis.IDENTITY, Vector3.UP * 0.1), Vector3.ZERO,
			Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)
	add_synced(side, Thing.new(), {tracker = side})"#,
    )?;
    for side in ["left_hand", "right_hand"] {
        ann.until("is_settled()")?;
        ann.run(&format!("synced({side:?}).request_ownership()"))?;
        ann.until(&format!("thing({side:?}).position.y > 0.05"))?;
    }
    let (left, right) = (r#"synced("left_hand")"#, r#"synced("right_hand")"#);
    for (left_grip, right_grip, holder) in [
        (1, 0, left),
        (1, 1, right),
        (1, 0, left),
        (1, 1, right),
        (0, 1, right),
        (1, 0, left),
        (1, 1, right),
        (0, 0, "null"),
    ] {
        ann.run(&format!(
            r#"XRServer.get_tracker("left_hand").set_input(&"grip", {left_grip}.0)
XRServer.get_tracker("right_hand").set_input(&"grip", {right_grip}.0)
for frame in 3: await player.get_tree().process_frame"#
        ))?;
        ann.until(&format!(r#"grab("Lantern").get_holder() == {holder}"#))?;
    }
    let releases: u32 = ann.get(r#"journal.of_grab(grab("Lantern"), "released").size()"#)?;
    assert_eq!(releases, 1);
    session.end([ann])
}

const RELEASED: &str =
    "journal.of_grab(grab(\"Cup\"), \"released\")[-1].map(func(it): return as_numbers([it])[0])";

/// Spawns a player's hand, which moves in a circle.
pub(crate) fn spawn_hand(player: &mut Player) -> Outcome {
    player.run(
        "Circle.write_trace(\"user://circle.trace\"); \
         spawner().spawn(\"res://things/circling_hand.tscn\", {label = \"hand of %d\" % me})",
    )?;
    player.until("own_hand().position.x > 0.1")
}

/// Checks that the cup stays fixed to the hand for some frames.
fn assert_follows_the_hand(player: &mut Player) -> Outcome {
    player.run("await seconds(0.1)")?;
    let drift: f64 = player.get(
        "await (func():
	var grip = func(): return hand().global_transform.affine_inverse() * \
 thing(\"Cup\").global_transform
	var first = grip.call()
	var drift := 0.0
	for frame in 20:
		await player.get_tree().process_frame
		drift = maxf(drift, grip.call().origin.distance_to(first.origin))
	return drift).call()",
    )?;
    assert!(drift < 1e-4, "the cup slipped by {drift} m");
    Ok(())
}

/// Makes sure that the cup reaches the floor. From some points of the circle, it would fall back
/// onto its shelf.
fn remove_the_shelf(player: &mut Player) -> Outcome {
    player.run("world.get_node(\"Shelf\").collision_layer = 0")
}

fn let_go_and_check_the_throw(player: &mut Player) -> Outcome {
    remove_the_shelf(player)?;
    player.run(
        "var cup := thing(\"Cup\"); player.set_meta(&\"truth\", \
         Circle.velocity_at(cup.global_position)); grab(\"Cup\").release(); \
         player.set_meta(&\"flies\", cup.linear_velocity)",
    )?;
    let [linear, angular]: [Point; 2] = player.get(RELEASED)?;
    let truth: Point = player.get("as_numbers([player.get_meta(&\"truth\")])[0]")?;
    let flies: Point = player.get("as_numbers([player.get_meta(&\"flies\")])[0]")?;
    assert_eq!(
        flies, linear,
        "the body's velocity differs from the signaled one"
    );
    assert_near(linear, truth);
    assert_near(angular, (0.0, 0.0, std::f64::consts::TAU));
    Ok(())
}

fn assert_near(found: Point, truth: Point) {
    let length = |point: Point| point.0.hypot(point.1).hypot(point.2);
    let off = length((found.0 - truth.0, found.1 - truth.1, found.2 - truth.2));
    assert!(
        off < THROW_SHARE * length(truth),
        "{found:?} is not {truth:?}"
    );
}

/// Returns the distance between a position and the interpolated path at the same time, or `None` if
/// the path does not cover that time.
fn meters_off(&(at, x, y): &ShownPosition, flown: &[ShownPosition]) -> Option<f64> {
    let pair = flown
        .windows(2)
        .find(|pair| (pair[0].0..pair[1].0).contains(&at))?;
    let share = (at - pair[0].0) as f64 / (pair[1].0 - pair[0].0) as f64;
    let between = |from: f64, to: f64| from + (to - from) * share;
    Some((x - between(pair[0].1, pair[1].1)).hypot(y - between(pair[0].2, pair[1].2)))
}
