//! Humanoid models, driven by plain nodes.

use synced_harness::{Outcome, game_session::GameSession, lockstep::in_lockstep, player::Player};

const PUPPET: &str = "load('res://acts/puppet.gd')";
const FIRST: &str = "world.get_child(0)";
const LAST: &str = "world.get_child(-1)";

fn add(player: &mut Player, model: &str) -> Outcome {
    player.run(&format!("{PUPPET}.new().start(world, {model})"))?;
    player.until(&format!("{LAST}.updates > 5"))
}

fn assert_reaches(player: &mut Player, model: &str) -> Outcome {
    player.until(&format!(
        "{LAST}.solved.RightHand.origin.distance_to({LAST}.right_hand.global_position) < 0.003"
    ))?;
    let (angle, ankle): (f64, f64) = player.get(&format!(
        "[{LAST}.solved.RightHand.basis.z.angle_to({LAST}.right_hand.global_basis.z), \
         {LAST}.solved.LeftFoot.origin.y]"
    ))?;
    assert!(
        angle < 0.01 && (0.0..0.2).contains(&ankle),
        "{model}: {angle}, {ankle}"
    );
    Ok(())
}

#[test]
fn a_model_looks_the_same_with_any_names_axes_units_and_rest_pose() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("humanoids-rigs")?;
    let mut ann = session.open("ann", "nothing")?;
    add(&mut ann, "null")?;
    for scheme in ["mixamo", "vrm", "unreal", "rigify", "numbers"] {
        add(&mut ann, &format!("{PUPPET}.variant('{scheme}')"))?;
        assert_reaches(&mut ann, scheme)?;
        // Without names, the eyes are estimated.
        let limit = if scheme == "numbers" { 0.08 } else { 0.01 };
        ann.until(&format!("{LAST}.distance_to({FIRST}) < {limit}"))?;
    }
    let folder = std::env::var_os("SYNCED_NODE_MODELS");
    for entry in folder
        .iter()
        .flat_map(|folder| std::fs::read_dir(folder).unwrap())
    {
        let path = entry.unwrap().path().display().to_string();
        if [".glb", ".gltf", ".vrm", ".fbx"]
            .iter()
            .any(|extension| path.ends_with(extension))
        {
            add(&mut ann, &format!("{PUPPET}.read({path:?})"))?;
            assert_reaches(&mut ann, &path)?;
        }
    }
    add(&mut ann, &format!("{PUPPET}.one_legged()"))?;
    assert!(ann.get::<bool>(&format!("{LAST}.has_node('Model/DefaultModel')"))?);
    ann.wait_for_log("Missing bones: LeftLowerLeg, LeftFoot.")?;
    assert_eq!(ann.count_in_log("the default avatar is shown"), 1);
    ann.quit()
}

#[test]
fn a_near_rider_is_never_late_and_a_distant_humanoid_is_solved_less_often() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("humanoids-ride")?;
    let mut ann = session.open("ann", "nothing")?;
    add(&mut ann, "null")?;
    add(&mut ann, "null")?;
    ann.run(&format!(
        "var near = {FIRST}
var far = {LAST}
var tree := player.get_tree()
var vehicle = world
near.add_child(Camera3D.new())
far.position.z = -50
tree.physics_interpolation = true
for tick in 30: await tree.physics_frame
tree.physics_frame.connect(func(): vehicle.position.x += 0.02)
await tree.process_frame
near.updates = 0; far.updates = 0; near.wrist_error = 0.0
var lift := 0.0
var ankle: float = near.solved.LeftFoot.origin.y
for frame in 60:
\tnear.right_hand.position.y = 1.2 + 0.1 * (frame % 2)
\tawait tree.process_frame
\tlift = maxf(lift, near.solved.LeftFoot.origin.y - ankle)
world.set_meta('seen', [near.updates, far.updates, near.wrist_error, lift])"
    ))?;
    let seen: (u32, u32, f64, f64) = ann.get("world.get_meta('seen')")?;
    assert!(seen.0 >= 60 && (7..60).contains(&seen.1), "{seen:?}");
    assert!(seen.2 < 0.003 && seen.3 < 0.01, "{seen:?}");

    // A player with longer arms than the model's.
    ann.run(&format!(
        "{FIRST}.right_hand.position = Vector3(0.8, 1.4, 0.1)"
    ))?;
    ann.until(&format!(
        "{FIRST}.solved.RightLowerArm.basis.y.length() > 1.1 and \
         absf({FIRST}.solved.RightHand.origin.x - {FIRST}.solved.Head.origin.x - 0.8) < 0.003"
    ))?;

    for place in ["0, -5, 0", "1e30, 0, 0", "0.3, 1.35, -0.2", "1.5, 1.6, 0"] {
        ann.run(&format!(
            "{FIRST}.head.position = Vector3({place}); {FIRST}.updates = 0"
        ))?;
        ann.until(&format!("{FIRST}.updates > 2"))?;
        assert!(
            ann.get::<bool>(&format!(
                "{FIRST}.solved.values().all(func(it): return it.is_finite()) and \
             {FIRST}.solved.RightHand.origin.distance_to({FIRST}.solved.RightLowerArm.origin) < 0.4"
            ))?,
            "{place}"
        );
    }
    ann.quit()
}

#[test]
fn a_humanoid_blinks_and_follows_the_trackers_of_its_fingers_and_face() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("humanoids-face")?;
    let mut ann = session.open("ann", "nothing")?;
    add(&mut ann, &format!("{PUPPET}.variant('unreal')"))?;
    let weight = |shape| format!("{LAST}.weight_of('{shape}')");
    ann.until(&format!("{} > 0.9", weight("EyeClosedLeft")))?;
    ann.run(&format!(
        "{LAST}.tracker_prefix = '/puppet'
{LAST}.mouth_opening = 0.25
var face := XRFaceTracker.new()
face.name = '/puppet/face'
face.set_blend_shape(XRFaceTracker.FT_MOUTH_SMILE_LEFT, 0.5)
face.set_blend_shape(XRFaceTracker.FT_JAW_OPEN, 0.75)
XRServer.add_tracker(face)
var hand := XRHandTracker.new()
hand.name = '/puppet/right_hand'
hand.hand = XRPositionalTracker.TRACKER_HAND_RIGHT
hand.has_tracking_data = true
for joint in 26:
\thand.set_hand_joint_flags(joint, 15)
\thand.set_hand_joint_transform(joint, Transform3D(Basis(Vector3.RIGHT, PI / 2 * int(joint == 7))))
XRServer.add_tracker(hand)"
    ))?;
    let (smile, jaw) = (weight("MouthSmileLeft"), weight("JawOpen"));
    ann.until(&format!(
        "{smile} == 0.5 and {jaw} == 0.75 and {LAST}.right_hand.basis.z.angle_to(\
         {LAST}.solved.RightIndexIntermediate.origin - {LAST}.solved.RightIndexProximal.origin) \
         < 0.005"
    ))?;
    ann.run("XRServer.remove_tracker(XRServer.get_tracker('/puppet/face'))")?;
    ann.until(&format!("{smile} == 0 and {jaw} == 0.25"))?;
    ann.run("XRServer.remove_tracker(XRServer.get_tracker('/puppet/right_hand'))")?;
    ann.until(&format!(
        "{LAST}.solved.RightHand.basis.y.angle_to({LAST}.solved.RightIndexProximal.basis.y) < 0.5"
    ))?;
    ann.quit()
}

#[test]
fn the_copies_for_the_first_person_follow_the_look_and_the_eyes_in_the_same_frame() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("humanoids-first-person")?;
    let mut ann = session.open("ann", "nothing")?;
    add(&mut ann, "null")?;
    ann.run(&format!(
        "var puppet = {LAST}
puppet.first_person = true
var body: MeshInstance3D = puppet.skeleton.get_node('Body')
await puppet.skeleton.skeleton_updated
var results := []
for layers in [2, 4, 8]:
\tawait player.get_tree().process_frame
\tbody.layers = layers
\tbody.material_overlay = StandardMaterial3D.new() if layers == 2 else null
\tpuppet.head.position.x += 0.2
\tawait puppet.skeleton.skeleton_updated
\tfor copy in body.get_children(true):
\t\tresults.append(copy.layers == layers and copy.material_overlay == body.material_overlay and \
copy.to_global(copy.custom_aabb.get_center()).distance_to(puppet.head.global_position) < 0.02)
for material in [StandardMaterial3D.new(), null]:
\tawait player.get_tree().process_frame
\tbody.set_surface_override_material(0, material)
\tawait puppet.skeleton.skeleton_updated
\tresults.append(body.get_child(0, true).get_surface_override_material(0) == material)
world.set_meta('results', results)"
    ))?;
    let results: Vec<bool> = ann.get("world.get_meta('results')")?;
    assert_eq!(results, [true; 8]);
    ann.quit()
}

#[test]
fn spring_bones_fall_onto_their_colliders_at_any_scale_and_rest_with_their_humanoid() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("humanoids-springs")?;
    let mut ann = session.open("ann", "nothing")?;
    for scale in [1.0, 5.0] {
        add(&mut ann, &format!("{PUPPET}.with_tail()"))?;
        ann.run(&format!(
            "{LAST}.world_scale = {scale}; {LAST}.head.position *= {scale}; {LAST}.position.x = 2"
        ))?;
        ann.until(&format!("{LAST}.updates > 150"))?;
        // The tail, the ball's offset and its radius form an equilateral triangle.
        ann.until(&format!(
            "absf({LAST}.solved.Tail.origin.direction_to({LAST}.solved.TailEnd.origin).y + 0.5) \
             < 0.05"
        ))?;
    }
    ann.run(&format!(
        "{LAST}.hide()
for frame in 2: await player.get_tree().process_frame
{LAST}.updates = 0
for frame in 10: await player.get_tree().process_frame"
    ))?;
    assert_eq!(ann.get::<u32>(&format!("{LAST}.updates"))?, 0);
    ann.quit()
}
