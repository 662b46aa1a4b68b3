//! Checks how one player's jumps appear to another player.

use crate::{Outcome, player::Player};

/// Covers the quantization of poses, in meters.
const TOLERANCE_M: f64 = 0.01;
const RECORDER: &str = "extends Node
var nodes := []
var seen := []
func _process(_delta):
	for node in nodes: seen.append(node.global_position)";

/// Runs the statements `jump`, and asserts that the watcher shows each node only at its old and its
/// new position. `nodes` is an expression for an array of nodes at rest, for both players.
///
/// # Errors
/// If a script fails, or the watcher's nodes do not arrive.
///
/// # Panics
/// If a node does not move, or is shown anywhere else.
pub fn assert_jump_is_instant(
    jumper: &mut Player,
    watcher: &mut Player,
    nodes: &str,
    jump: &str,
) -> Outcome {
    let positions = format!("as_numbers({nodes}.map(func(it): return it.global_position))");
    let settle = |jumper: &mut Player, watcher: &mut Player| -> Outcome<Vec<[f64; 3]>> {
        jumper.run("for frame in 4: await player.get_tree().process_frame")?;
        let places: Vec<[f64; 3]> = jumper.get(&positions)?;
        for (index, [x, y, z]) in places.iter().enumerate() {
            let distance = format!("global_position.distance_to(Vector3({x}, {y}, {z}))");
            watcher.until(&format!("{nodes}[{index}].{distance} < {TOLERANCE_M} / 2"))?;
        }
        Ok(places)
    };
    // The watcher has frames between any two samples.
    jumper.run("Engine.max_fps = 25")?;
    let before = settle(jumper, watcher)?;
    watcher.run(&format!(
        r#"var recorder := scripted(Node.new(), {RECORDER:?})
recorder.name = "JumpRecorder"
recorder.nodes = {nodes}
player.add_child(recorder)"#
    ))?;
    jumper.run(jump)?;
    let after = settle(jumper, watcher)?;
    let seen: Vec<[f64; 3]> = watcher.get("as_numbers(act(\"JumpRecorder\").seen)")?;
    let is_near = |a: [f64; 3], b: [f64; 3]| glam::DVec3::from(a).distance(b.into()) < TOLERANCE_M;
    for (shown, index) in seen.into_iter().zip((0..before.len()).cycle()) {
        let (from, to) = (before[index], after[index]);
        assert!(
            is_near(shown, from) != is_near(shown, to),
            "`{jump}` showed node {index} at {shown:?}, on its way from {from:?} to {to:?}"
        );
    }
    watcher.run("act(\"JumpRecorder\").free()")
}
