//! The motion capture benchmark, on a generated clip.

use std::{f32::consts::TAU, fs};

use crate::support::{Printout, folder, synced_bench};

/// Nests joints in the BVH format. Each is a name and an offset in centimeters.
fn chain(prefix: &str, joints: &[(&str, [i32; 3])], inner: &str) -> String {
    let sign = if prefix == "Right" { -1 } else { 1 };
    joints
        .iter()
        .rfold(inner.to_owned(), |inner, (name, [x, y, z])| {
            let channels = match *name {
                "Arm" => "2 Xrotation Zrotation",
                "UpLeg" => "1 Xrotation",
                _ => "0",
            };
            let x = sign * x;
            format!("JOINT {prefix}{name} {{ OFFSET {x} {y} {z} CHANNELS {channels} {inner} }} ")
        })
}

/// Five seconds of walking with straight limbs.
fn walk() -> String {
    let both =
        |joints: &[(&str, [i32; 3])]| chain("Left", joints, "") + &chain("Right", joints, "");
    let arms = both(&[
        ("Shoulder", [3, 10, 0]),
        ("Arm", [15, 0, 0]),
        ("ForeArm", [29, 0, 0]),
        ("Hand", [26, 0, 0]),
    ]);
    let legs = both(&[
        ("UpLeg", [9, -6, 0]),
        ("Leg", [0, -45, 0]),
        ("Foot", [0, -45, 0]),
        ("Toe", [0, -5, 13]),
    ]);
    let neck = chain("", &[("Neck", [0, 15, 0]), ("Head", [0, 10, 0])], "");
    let spine = chain(
        "",
        &["Spine", "Spine1", "Spine2"].map(|name| (name, [0, 12, 0])),
        &(neck + &arms),
    );
    let mut text = format!(
        "HIERARCHY ROOT Hips {{ OFFSET 0 0 0 CHANNELS 2 Yposition Zposition {spine} {legs} }} \
         MOTION Frames: 250 Frame Time: 0.02\n"
    );
    for frame in 0..250_u8 {
        let time = f32::from(frame) * 0.02;
        let left = 19.0 * (TAU * 0.95 * time).sin();
        let (y, z, right) = (13.5 + 90.0 * left.to_radians().cos(), 115.0 * time, -left);
        text += &format!("{y} {z} {right} -82 {left} 82 {left} {right}\n");
    }
    text
}

#[test]
fn the_skeleton_in_godot_walks_in_step_with_an_actor() {
    let clips = folder("mocap");
    fs::write(clips.join("walk.bvh"), walk()).unwrap();
    let printed = Printout::of(synced_bench(&clips).arg("mocap").arg(&clips));
    for (figure, at_most) in [
        ("three points", 10.0),
        ("relative to doll", 1.0),
        ("six points", 4.0),
        ("wrist in reach max", 1.0),
        ("wrists over 1 cm", 1.0),
        ("planted foot slides", 2.0),
        ("foot in the air", 75.0),
    ] {
        let value = printed.value("walk.bvh", figure);
        assert!(value <= at_most, "{figure}: {value}");
    }
}
