//! Avatars that come too close fade out, and those of blocked players are gone.

use synced_harness::{
    Outcome, folder, game_session::GameSession, godot::Godot, lockstep::in_lockstep, player::Player,
};

const AVATARS: &str = "world.get_node('SyncedAvatar')";

#[test]
fn heads_bodies_and_hands_intrude_but_a_handshake_does_not() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("personal-space")?;
    let (mut ann, mut ben) = (
        session.join("ann", "avatars")?,
        session.join("ben", "avatars")?,
    );
    let other = format!("{AVATARS}.get_avatar(2)");
    let opacity = format!("{AVATARS}._space._fades[2]._opacity");
    ann.until(&format!("{other} != null"))?;
    ann.run("look_from(0, 1.6)")?;
    ben.run(&format!("{AVATARS}.animate_hands = false"))?;
    // Ann looks along -Z.
    for (what, head, hand, expected) in [
        ("face to face", "0, 1.6, -0.4", "0, 1, -0.6", 0),
        ("a handshake", "0, 1.6, -0.7", "0, 1.1, -0.25", 1),
        ("a hand in the face", "0, 1.6, -0.7", "0, 1.6, -0.15", 0),
        (
            "a controller that was put down",
            "0, 1.6, -1.6",
            "0, 1.1, 0",
            1,
        ),
        ("a hand on the back", "0, 1.6, 0.8", "0, 1, 0.25", 0),
        ("a high five", "0, 1.6, -0.7", "0.2, 1.8, -0.25", 1),
        ("standing over her", "0, 2.6, -0.3", "0, 2.6, -0.6", 0),
        ("a conversation", "0, 1.6, -1", "0, 1, -1", 1),
        ("an arm through her head", "0, 1.6, -0.6", "0, 1.6, 0.9", 0),
        ("a step back", "0, 1.6, -1", "0, 1, -1", 1),
    ] {
        ben.run(&format!(
            "world.get_node('Camera').position = Vector3({head})\n\
             for frame in 9: await player.get_tree().physics_frame\n\
             {other}.right_hand.global_position = Vector3({hand})"
        ))?;
        ann.until(&format!(
            "{other}.right_hand.global_position.distance_to(Vector3({hand})) < 0.01"
        ))?;
        ann.run("for step in 10: await seconds(0.06)")?;
        assert!(
            ann.get::<bool>(&format!("{opacity} == {expected}"))?,
            "{what}"
        );
    }

    // Ben's controller stays at his side, while the joints of his hand reach for her face.
    ben.run(&format!(
        "var xr: Node = load('res://acts/xr_devices.gd').new()\nxr.name = 'Xr'\n\
         player.add_child(xr)\nxr.set_process(false)\nxr.wear_headset()\nxr.track_hands()\n\
         xr.get_node('Origin').transform = Transform3D(Basis(), Vector3(0, 0, -0.8))\n\
         {AVATARS}.follow = xr.get_node('Origin')\n\
         xr._pose_hand(xr.devices['/user/hand_tracker/right'], \
         Transform3D(Basis(), Vector3(0, 1.6, 0.7)), 0)"
    ))?;
    ann.until(&format!(
        "{opacity} == 0 and {other}.right_hand.global_position.z < -0.7"
    ))?;
    ben.run("act('Xr').unplug('/user/hand_tracker/right')")?;
    ann.until(&format!("{opacity} == 1"))?;

    // With a headset, Ann grows until her space reaches Ben.
    ann.run(&format!(
        "var head := XRPositionalTracker.new()\nhead.name = &'head'\n\
         head.type = XRServer.TRACKER_HEAD\nXRServer.add_tracker(head)\n\
         var origin := XROrigin3D.new()\norigin.add_child(XRCamera3D.new())\n\
         world.add_child(origin)\norigin.world_scale = 4\n{AVATARS}.follow = origin\n\
         head.set_pose(&'default', Transform3D(Basis(), Vector3(0, 0.4, 0)), Vector3.ZERO, \
         Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)"
    ))?;
    ann.until(&format!("{opacity} == 0"))?;
    ann.run(&format!("{AVATARS}.personal_space = 0"))?;
    ann.until(&format!("{opacity} == 1"))?;
    session.end([ben, ann])
}

#[test]
fn a_blocked_avatar_is_hidden_and_touches_nothing_also_after_its_player_rejoins() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("blocked-avatar")?;
    let (mut ann, mut ben) = (
        session.join("ann", "avatars")?,
        session.open("ben", "avatars")?,
    );
    ann.run(&format!(
        "var add := func(body: Node, parent: Node, radius: float) -> void:\n\
         \tvar shape := CollisionShape3D.new()\n\tshape.shape = SphereShape3D.new()\n\
         \tshape.shape.radius = radius\n\tbody.add_child(shape)\n\tparent.add_child(body, true)\n\
         add.call(Area3D.new(), world, 9)\n\
         {AVATARS}.avatar_added.connect(func(it: Node) -> void:\n\
         \tif not it.is_local(): add.call(CharacterBody3D.new(), it.right_hand, 0.1))"
    ))?;
    let is_there = |id: u32, expected: bool| {
        format!(
            "{AVATARS}.get_avatar({id}) != null and \
             {AVATARS}.get_avatar({id}).name_tag.is_visible_in_tree() == {expected} and \
             world.get_node('Area3D').has_overlapping_bodies() == {expected}"
        )
    };
    session.connect(&mut ben)?;
    ann.until(&is_there(2, true))?;
    ann.run("SyncedSession.moderation.set_player_blocked(2)")?;
    ann.until(&is_there(2, false))?;
    ben.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
    session.connect(&mut ben)?;
    let id = ben.get("me")?;
    ann.until(&is_there(id, false))?;
    ann.run(&format!(
        "SyncedSession.moderation.set_player_blocked({id}, false)"
    ))?;
    ann.until(&is_there(id, true))?;
    session.end([ben, ann])
}

/// `SYNCED_NODE_RENDERER=mobile` selects a renderer that takes much longer to start without a GPU.
#[test]
fn the_fade_shows_in_the_pixels_of_every_kind_of_material() -> Outcome {
    in_lockstep();
    let (folder, repository) = (folder::fresh("fade")?, folder::repository());
    let mut command = Godot::find()?.drawing(
        Some(&repository.join("scripts/with-display")),
        &repository.join("tests/godot/e2e"),
        &folder.join("ann"),
    )?;
    let renderer = std::env::var("SYNCED_NODE_RENDERER");
    let renderer = renderer.as_deref().unwrap_or("gl_compatibility");
    command.args(["--resolution", "64x64", "--rendering-method", renderer]);
    let mut ann = Player::start_by(command, "ann", &folder)?.ready()?;
    ann.run("player.add_child(load('res://things/fading.gd').new())")?;
    let stages: [[f64; 5]; 4] = ann.get("await player.get_child(-1).measure()")?;
    for (parts, expected) in stages.iter().zip([0.5, 0.0, 0.0, 1.0]) {
        assert!(
            parts.iter().all(|part| (part - expected).abs() < 0.02),
            "{stages:?}"
        );
    }
    ann.quit()
}
