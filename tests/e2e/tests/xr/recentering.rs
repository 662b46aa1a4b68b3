//! Recentering the XR space moves the hands instantly.

use glam::DVec3;
use synced_harness::{Outcome, feeder::Motions, player::Player};

use crate::fixture::XrFixture;

const RIGHT: &str = "thing(\"Origin/Right\")";
/// The sensor noise and quantization error of a hand at rest.
const REST_M: f64 = 3e-3;
/// The minimum distance by which the space must move.
const MOVED_M: f64 = 0.3;

#[test]
fn recentering_moves_a_hand_instantly_for_other_players_too() -> Outcome {
    let fixture = XrFixture::begin("xr-recentre", Motions::at_rest(600.0))?;
    let mut ann = fixture.host("ann")?;
    let mut ben = fixture.start_onlooker("ben", &mut ann)?;
    let before = position(&mut ann)?;
    until_at(&mut ben, before)?;
    ben.run(&format!("Watcher.begin(player, {RIGHT})"))?;
    ann.run("XRServer.center_on_hmd(XRServer.RESET_BUT_KEEP_TILT, true)")?;
    ann.run("await seconds(0.2)")?;
    let after = position(&mut ann)?;
    assert!(before.distance(after) > MOVED_M, "{before} {after}");
    until_at(&mut ben, after)?;
    let seen: Vec<(f64, f64, f64)> = ben.get("as_numbers(act(\"Watcher\").positions)")?;
    let is_between =
        |point: &DVec3| point.distance(before) > REST_M && point.distance(after) > REST_M;
    let between: Vec<_> = seen
        .into_iter()
        .map(DVec3::from)
        .filter(is_between)
        .collect();
    assert!(
        between.is_empty(),
        "on its way from {before} to {after} the hand was shown at {between:?}"
    );
    ben.quit()?;
    ann.quit()
}

fn position(player: &mut Player) -> Outcome<DVec3> {
    player
        .get::<[f64; 3]>(&format!("as_numbers([{RIGHT}.position])[0]"))
        .map(DVec3::from)
}

fn until_at(player: &mut Player, point: DVec3) -> Outcome {
    let DVec3 { x, y, z } = point;
    player.until(&format!(
        "{RIGHT}.position.distance_to(Vector3({x}, {y}, {z})) < {REST_M}"
    ))
}
