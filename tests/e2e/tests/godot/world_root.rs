//! Games whose world roots differ and move, and players with a spectator view.

use std::collections::BTreeMap;

use synced_harness::{Outcome, game_session::GameSession, lockstep::in_lockstep, player::Player};

const GRAB: &str = r#"grab("Lantern").grab(world.avatar().right_hand.get_node("SyncedNode"))"#;
const SIGN: &str = r#"world.get_node("Sign")"#;
const SPAWNED: &str = r#"world.get_node("Loose").get_child(0)"#;
const VERSIONS: &str = r#"Array(synced("Sign").confirmed_properties).map(
synced("Sign").get_property_version)"#;
const LAUNCH: &str = r#"synced("Ball").request_ownership()
thing("Ball").linear_velocity = world.basis.x * 2
spawner().spawn("res://things/cup.tscn", {
position = world.to_global(Vector3(0, 8, 1)), linear_velocity = world.basis.x * 2,
gravity_scale = 0.0, linear_damp_mode = 1})"#;

fn join(session: &GameSession, name: &str, x: f64, heading: f64) -> Outcome<Player> {
    let mut player = session.open(name, "shifting")?;
    player.run(&format!("await world.shift_to({x}, {heading})"))?;
    session.connect(&mut player)?;
    player.until(r#"world.avatar() != null and synced("Sign").is_in_view()"#)?;
    Ok(player)
}

fn is_at(node: &str, place: &str) -> String {
    format!("world.place_of({node}).distance_to(Vector3({place})) < 0.005")
}

#[test]
fn nobody_notices_where_a_world_root_is_or_that_it_moves() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("root-shifts")?;
    let mut ann = join(&session, "ann", 300.0, 1.0)?;
    ann.run("world.wear_headset()")?;
    ann.until(&is_at("world.avatar().right_hand", "0.3, 1.2, -0.4"))?;
    ann.run(&format!(
        r#"{GRAB}
{LAUNCH}
{SIGN}.rotation.y = 0.5
var place: Vector3 = world.to_global(Vector3(3, 2, 1))
SyncedTransaction.new().set_property(synced("Sign"), "global_position", place).commit()"#
    ))?;
    let mut both = [ann, join(&session, "ben", -500.0, -2.5)?];
    for player in &mut both {
        player.until(&is_at("world.avatar().right_hand", "0.3, 1.2, -0.4"))?;
        player.until(&is_at(SIGN, "3, 2, 1"))?;
        player.until(&format!("absf({SIGN}.rotation.y - 0.5) < 0.001"))?;
        player.until(&is_at(
            SPAWNED,
            &format!("maxf(world.place_of({SPAWNED}).x, 1), 8, 1"),
        ))?;
        player.until(r#"thing("Cargo").sleeping"#)?;
        player.run(&format!(
            r#"var resting: Array = world.parts() + [{SIGN}, thing("Cargo")]
world.watch(resting, [thing("Ball"), {SPAWNED}])"#
        ))?;
    }
    // A flight shifts in time for a moment when a second player arrives.
    both[0].run("await seconds(1)")?;
    let versions: Vec<u64> = both[1].get(VERSIONS)?;
    let speed: f64 = both[0].get("await world.shift_about()")?;
    assert!((speed - 2.0).abs() < 0.02, "the ball flew at {speed} m/s");
    both[1].run("await world.shift_about(); await seconds(0.5)")?;
    for player in &mut both {
        let strayed: BTreeMap<String, f64> = player.get("world.strayed")?;
        assert!(
            strayed.len() == 8 && strayed.values().all(|distance| *distance < 0.02),
            "{strayed:?}"
        );
        assert_eq!(player.get::<Vec<u64>>(VERSIONS)?, versions);
    }
    session.end(both)
}

#[test]
fn a_shift_adds_nothing_to_a_throw_whether_or_not_it_moves_the_rig() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("root-throws")?;
    let mut ann = join(&session, "ann", 0.0, 0.0)?;
    ann.run("world.wear_headset()")?;
    for parent in ["world", "player"] {
        ann.run(&format!("world.origin.reparent({parent})"))?;
        for (pose, frames) in [("0.1, 0", 3), ("0.1, 0.1", 3), ("3, 1", 0), ("0, 0", 1)] {
            ann.run(&format!(
                r#"for frame in 20: await world.processed
{GRAB}
for frame in 3: await world.processed
await world.shift_to({pose})
for frame in {frames}: await world.processed
grab("Lantern").release()"#
            ))?;
            let speed: f64 =
                ann.get(r#"journal.of_grab(grab("Lantern"), "released")[-1][0].length()"#)?;
            assert!(speed < 0.01, "below {parent}, to {pose}: {speed} m/s");
        }
    }
    session.end([ann])
}

#[test]
fn a_2d_body_keeps_its_course_in_turned_world_roots() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("root-2d")?;
    let join = |name, angle: f64| -> Outcome<Player> {
        let mut player = session.open(name, "nothing")?;
        player.run(&format!(
            r#"world.free()
world = Node2D.new()
world.name = "World"
world.transform = Transform2D({angle}, Vector2(4000, 700) * {angle})
player.add_child(world)
SyncedSession.world_root = world
var puck := RigidBody2D.new()
puck.gravity_scale = 0
puck.linear_damp_mode = RigidBody2D.DAMP_MODE_REPLACE
add_synced("Puck", puck, {{live_properties = ["global_transform"]}})"#
        ))?;
        session.connect(&mut player)?;
        Ok(player)
    };
    let (mut ann, mut ben) = (join("ann", 1.0)?, join("ben", -2.0)?);
    let puck = r#"world.get_node("Puck")"#;
    ann.run(r#"synced("Puck").request_ownership()"#)?;
    ann.run(&format!("{puck}.linear_velocity = world.transform.x * 200"))?;
    for _ in 0..2 {
        let x: f64 = ann.get(&format!("{puck}.position.x + 100"))?;
        ben.until(&format!(
            "{puck}.position.x > {x} and absf({puck}.position.y) < 2"
        ))?;
        ann.run("world.rotation += 1; world.position.x -= 9000")?;
    }
    session.end([ann, ben])
}

#[test]
fn a_giant_in_a_viewport_is_where_its_headset_is() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("root-spectator")?;
    let (mut ann, mut ben) = (
        join(&session, "ann", 0.0, 0.0)?,
        join(&session, "ben", 0.0, 0.0)?,
    );
    ben.run(
        "var view := SubViewport.new()
world.add_child(view)
world.origin.reparent(view)
var spectator := Camera3D.new()
spectator.position.z = 90
world.add_child(spectator)",
    )?;
    ben.until(r#"not synced("Sign").is_in_view()"#)?;
    ben.run("world.origin.world_scale = 3; world.wear_headset()")?;
    ben.until(r#"synced("Sign").is_in_view()"#)?;
    let head = r#"world.get_node("SyncedAvatar").get_avatar(2).head"#;
    ann.until(r#"world.get_node("SyncedAvatar").get_avatar(2) != null"#)?;
    ann.until(&is_at(head, "0.9, 4.8, 0"))?;
    ann.until(&format!(
        r#"absf({head}.owner.humanoid.skeleton.global_basis.y.length() - 3) < 0.1"#
    ))?;
    session.end([ann, ben])
}
