//! Godot's own trackers have the poses that were sent to the runtime.

use std::collections::BTreeMap;

use glam::{DQuat, DVec3};
use synced_harness::{
    Outcome,
    feeder::{FedPose, Motions},
};
use synced_testbed::motion::{HandState, Motion};

use crate::fixture::XrFixture;

/// The number of frames checked. The runtime paces them at 20 Hz.
const FRAMES: usize = 40;
/// The position tolerance. Positions pass through the runtime unchanged, but in single precision.
const DISTANCE_M_MAX: f64 = 1e-5;
/// The rotation tolerance. The runtime may combine the position of one fed pose with the rotation
/// of the next.
const ANGLE_RAD_MAX: f64 = 0.02;

#[test]
fn godots_trackers_have_the_poses_sent_to_the_runtime() -> Outcome {
    let fixture = XrFixture::begin("xr-trackers", Motions::circles(600.0))?;
    let mut ann = fixture.player("ann")?;
    ann.run("Witness.begin(player)")?;
    ann.until(&format!("act(\"Witness\").frames.size() >= {FRAMES}"))?;
    let frames: Vec<BTreeMap<String, [f64; 7]>> = ann.get("act(\"Witness\").frames")?;
    ann.quit()?;
    let (motions, fed) = (fixture.feeder.motions(), fixture.feeder.fed());
    for (tracker, motion) in [
        ("head", &motions.head),
        ("left_hand", &motions.left),
        ("right_hand", &motions.right),
    ] {
        let seen: Vec<_> = frames
            .iter()
            .filter_map(|frame| frame.get(tracker))
            .collect();
        assert!(
            seen.len() + 1 >= FRAMES,
            "{tracker} had a pose in {} frames of {FRAMES}",
            seen.len()
        );
        let strays: Vec<_> = seen
            .iter()
            .filter(|pose| !was_fed(pose, motion, &fed))
            .collect();
        assert!(
            strays.is_empty(),
            "{tracker} had a pose that was never sent: {strays:?}"
        );
        let moved = seen.windows(2).filter(|pair| pair[0] != pair[1]).count();
        assert!(
            moved > FRAMES / 2,
            "{tracker} moved in {moved} frames of {FRAMES}"
        );
    }
    Ok(())
}

fn was_fed(pose: &[f64; 7], motion: &Motion, fed: &[FedPose]) -> bool {
    let [x, y, z, turn @ ..] = *pose;
    let (position, orientation) = (DVec3::new(x, y, z), DQuat::from_array(turn));
    let is_here = |state: HandState| {
        state.position.distance(position) < DISTANCE_M_MAX
            && state.orientation.angle_between(orientation) < ANGLE_RAD_MAX
    };
    fed.iter().any(|fed| is_here(motion.at(fed.seconds)))
}
