//! `SyncedAvatar`, and the guides that get a newcomer started with it.

use std::time::Duration;

use synced_harness::{
    Outcome,
    code_blocks::CodeBlock,
    folder,
    game_session::{GameSession, game_server},
    lockstep::in_lockstep,
    player::Player,
    ports::free_udp_port,
    voice::SoundServer,
};
use synced_protocol::id::PlayerId;

use crate::{game_servers, scene_rules};

const PAGE: &str = "addons/synced_node/docs/avatars.md";
const CATCH_PAGE: &str = "addons/synced_node/docs/play_catch.md";
const SCORE_PAGE: &str = "addons/synced_node/docs/keep_score.md";
const SPAWN_PAGE: &str = "addons/synced_node/docs/spawn_and_call.md";
const VR_PAGE: &str = "addons/synced_node/docs/play_in_vr.md";
const LAN_PAGE: &str = "addons/synced_node/docs/local_network.md";
const ROOM_PAGE: &str = "addons/synced_node/docs/meet_in_a_room.md";
const CUSTOMIZING_PAGE: &str = "addons/synced_node/docs/customizing_avatars.md";
const AVATARS: &str = "world.get_node(\"SyncedAvatar\")";
const OWN: &str = "world.get_node(\"SyncedAvatar\").get_avatar()";
/// The other one of two avatars.
const OTHER: &str =
    "world.get_node(\"SyncedAvatar\").get_avatars().filter(func(it): return not it.is_local())[0]";

/// Waits until the player has exactly the avatars with these names, its own among them.
fn sees(player: &mut Player, names: &[&str]) -> Outcome {
    player.until(&format!(
        "{OWN} != null and {AVATARS}.get_child_count() == {} and {names:?}.all(func(name): \
         return {AVATARS}.get_avatars().any(func(it): return it.visible and it.name_tag.text == \
         name))",
        names.len()
    ))
}

/// Starts a player with the guide's scene, and with this script on its root.
fn follow_guide(session: &GameSession, name: &str, script: &str) -> Outcome<Player> {
    run_guide(session, session.open(name, "nothing")?, script)
}

/// Replaces a player's scene with the guide's, behind a bad network.
fn run_guide(session: &GameSession, mut player: Player, script: &str) -> Outcome<Player> {
    player.run(&format!(
        "world.free()\n\
         SyncedSession.debug.set_network_conditions({{round_trip_msec = 80, jitter_msec = 10, \
         loss_percent = 5}})\n\
         ProjectSettings.set_setting(\"synced_node/rooms/server_url\", {:?})\n\
         player.add_child(scripted(load(\"res://things/avatars.tscn\").instantiate(), {script:?}))",
        session.server().url()
    ))?;
    player.until("SyncedSession.is_joined()")?;
    Ok(player)
}

/// Returns the guide's first script, with a port of its own.
fn first_script() -> Outcome<String> {
    let start = format!("quick_start({{port = {}}})", free_udp_port()?);
    Ok(CodeBlock::find(PAGE, "quick_start")?
        .code
        .replace("quick_start()", &start))
}

/// Returns the expression for a new node that follows a bone of an avatar.
fn attach(player: &mut Player, avatar: &str, bone: &str) -> Outcome<String> {
    let skeleton = format!("{avatar}.humanoid.skeleton");
    player.run(&format!(
        "var it := BoneAttachment3D.new()\nit.name = '{bone}'\nit.bone_name = '{bone}'\n\
         {skeleton}.add_child(it)\nawait {skeleton}.skeleton_updated"
    ))?;
    Ok(format!("{skeleton}.get_node('{bone}')"))
}

fn assert_wave_is_seen(waver: &mut Player, watcher: &mut Player) -> Outcome {
    let is_raised = format!("{OTHER}.right_hand.global_position.y > 1.5");
    watcher.until(&format!("not {is_raised}"))?;
    // The key is held, so that a slow watcher cannot miss the wave.
    waver.run(
        "var key := InputEventKey.new()\nkey.keycode = KEY_Q\nkey.pressed = true\n\
         var held := Timer.new()\nheld.timeout.connect(player.get_viewport().push_input.bind(\
         key))\n\
         world.add_child(held)\nheld.start(0.1)",
    )?;
    watcher.until(&format!(
        "{is_raised} and world.get_node(\"Camera\").is_position_in_frustum({OTHER}.right_hand.\
         global_position)"
    ))
}

fn assert_throw_is_caught(thrower: &mut Player, catcher: &mut Player) -> Outcome {
    catcher.until(&format!(
        "synced(\"Ball\").get_owner_id() == {OTHER}.player_id and {OTHER}.right_hand.\
         global_position.distance_to(world.get_node(\"Ball\").global_position) < 0.1 and \
         world.get_node(\"Ball\").global_position.y > 1.25"
    ))?;
    thrower.run("press(\"ui_accept\")")?;
    catcher.until("world.get_node(\"Ball/SyncedGrab\").is_held_locally()")
}

fn assert_both_spawn_and_call(mut players: [&mut Player; 2]) -> Outcome {
    let script = CodeBlock::find(SPAWN_PAGE, "func announce")?.code;
    let script = script.replace("tomato.tscn", "docs/ball.tscn");
    for player in &mut players {
        player.run(&format!(
            "var news := scripted(Label3D.new(), {script:?})\nnews.position.y = 1.95\n\
             var spawner := SyncedSpawner.new()\n\
             spawner.spawnable_scenes = ['res://docs/ball.tscn']\n\
             news.add_child(spawner, true)\nadd_synced('News', news, {{}})"
        ))?;
        player.until("synced('News').is_in_view()")?;
    }
    for turn in 0..players.len() {
        let id: u32 = players[turn].get("SyncedSession.get_player_id()")?;
        players[turn].run(
            "var key := InputEventKey.new()\nkey.keycode = KEY_T\n\
             player.get_viewport().push_input(key)",
        )?;
        for player in &mut players {
            player.until(&format!(
                "world.get_node('News').text == 'Player {id} drops a tomato' and \
                 world.get_node('News').find_children('*', 'SyncedGrab', true, false).filter(\
                 func(grab): return grab.can_grab()).size() == {turn} + 1"
            ))?;
        }
    }
    Ok(())
}

#[test]
fn the_guides_players_face_each_other_and_wave_over_a_bad_network() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("avatars-guide")?;
    let script = first_script()?;
    assert!(script.lines().filter(|line| !line.is_empty()).count() <= 5);
    let mut ann = follow_guide(&session, "ann", &script)?;
    let mut ben = follow_guide(&session, "ben", &script)?;
    for player in [&mut ann, &mut ben] {
        sees(player, &["ann", "ben"])?;
        player.until(&format!(
            "{OWN}.color != {OTHER}.color and \
             {OWN}.head.to_local({OTHER}.head.global_position).distance_to(Vector3(0, 0, -2)) < \
             0.01"
        ))?;
        for (avatar, is_shown) in [(OWN, false), (OTHER, true)] {
            let mesh = format!("{avatar}.humanoid.skeleton.get_node('Face')");
            player.until(&format!(
                "({mesh}.to_global({mesh}.custom_aabb.get_center()).distance_to(\
                 {avatar}.head.global_position) >= {mesh}.visibility_range_begin) == {is_shown}"
            ))?;
        }
    }
    assert_wave_is_seen(&mut ann, &mut ben)?;
    assert_wave_is_seen(&mut ben, &mut ann)?;
    ben.quit()?;
    sees(&mut ann, &["ann"])?;
    session.end([ann])
}

#[test]
fn talking_is_heard_and_moves_the_mouth_and_a_mute_outlasts_the_avatar() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("avatars-talk")?;
    let sound = SoundServer::start(session.folder())?;
    sound.plug_in("microphone")?;
    let script = first_script()?;
    let start = |name| {
        let mut player = sound.open_player(session.godot(), name)?;
        player.run("world.enable_input()")?;
        run_guide(&session, player, &script)
    };
    let (mut ann, mut ben) = (start("ann")?, start("ben")?);
    let _speech = sound.speak(Duration::from_secs(180))?;
    let mouth = format!("{OTHER}.humanoid.skeleton.get_node('Face').get('blend_shapes/JawOpen')");
    for player in [&mut ann, &mut ben] {
        sees(player, &["ann", "ben"])?;
        player.until(&format!(
            "{mouth} > 0.25 and AudioServer.get_bus_peak_volume_left_db(0, 0) > -40"
        ))?;
    }
    let mute =
        CodeBlock::find(CUSTOMIZING_PAGE, "_on_mute_toggled")?.script("res://docs/context.gd");
    ben.add_latency()?;
    ben.run(&format!("scripted(world, {mute:?})._on_mute_toggled(true)"))?;
    assert!(ben.get::<bool>(&format!("{OWN}.voice.microphone_muted"))?);
    ann.until(&format!("{mouth} < 0.0025"))?;
    ben.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
    sees(&mut ben, &["ben"])?;
    assert!(ben.get::<bool>(&format!("{OWN}.voice.microphone_muted"))?);
    session.end([ben, ann])
}

#[test]
fn the_guides_friends_meet_by_an_invite_and_play_catch_in_a_room() -> Outcome {
    in_lockstep();
    let session =
        GameSession::begin_with("avatars-friends", &game_server().set("host_rights", true))?;
    let room = CodeBlock::find(VR_PAGE, "use_xr")?.code;
    let join = CodeBlock::find(ROOM_PAGE, "join_or_create_room")?.code;
    assert!(room.contains(&join));
    let script = |text| -> Outcome<String> {
        let lines = CodeBlock::find(LAN_PAGE, text)?.code;
        Ok(room.replace(&join, &lines.replace('\n', "\n    ")))
    };
    let hosting = script("get_invite_url")?.replace("{address", "{port = 0, address");
    let mut ann = follow_guide(&session, "ann", &hosting)?;
    let invite: String = ann.get("SyncedSession.get_invite_url()")?;
    // The test must not depend on the machine's network.
    let (_, port_and_pin) = invite.rsplit_once(':').unwrap();
    let invite = format!("synced://127.0.0.1:{port_and_pin}");
    let joining = script("connect_to_server")?;
    let joining = joining.replace("synced://192.168.1.20:4870#sha256=…", &invite);
    let mut ben = follow_guide(&session, "ben", &joining)?;
    sees(&mut ben, &["ann", "ben"])?;
    ben.quit()?;
    ann.quit()?;

    let mut cat = follow_guide(&session, "cat", &room)?;
    let mut dan = follow_guide(&session, "dan", &room)?;
    let ball = CodeBlock::find(CATCH_PAGE, "extends RigidBody3D")?.code;
    let score = CodeBlock::find(SCORE_PAGE, "extends Label3D")?.code;
    for player in [&mut cat, &mut dan] {
        sees(player, &["cat", "dan"])?;
        player.run(&format!(
            "var table: Node = load(\"res://addons/synced_node/tutorial/table.tscn\").\
             instantiate()\n\
             var ball: Node = load(\"res://docs/ball.tscn\").instantiate()\n\
             world.add_child(table)\nworld.add_child(scripted(ball, {ball:?}))\n\
             add_synced(\"Score\", scripted(Label3D.new(), {score:?}), \
             {{confirmed_properties = [\"catches\"]}})"
        ))?;
        player.until("is_settled()")?;
    }
    cat.run("press(\"ui_accept\")")?;
    assert_throw_is_caught(&mut cat, &mut dan)?;
    assert_throw_is_caught(&mut dan, &mut cat)?;
    for player in [&mut cat, &mut dan] {
        player.until("world.get_node(\"Score\").text == \"Catches: 2\"")?;
    }
    assert_both_spawn_and_call([&mut cat, &mut dan])?;
    session.end([cat, dan])
}

#[test]
fn an_avatar_follows_a_camera_and_then_a_headset_with_replaced_models() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("avatars-follow")?;
    let mut ann = session.open("ann", "avatars")?;
    ann.add_latency()?;
    let hats = CodeBlock::find(CUSTOMIZING_PAGE, "add_hat")?.code;
    ann.run(&format!(
        "{AVATARS}.models.assign([null, load('res://acts/puppet.gd').variant('mixamo')])\n\
         scripted(world, {hats:?})._ready()"
    ))?;
    session.connect(&mut ann)?;
    let mut ben = session.open("ben", "avatars")?;
    ben.run(&format!("{AVATARS}.model_index = 1"))?;
    session.connect(&mut ben)?;
    sees(&mut ann, &["ann", "ben"])?;
    for (chosen, shown) in [(1, 1), (-1, 0), (1, 1), (i64::MAX, 0)] {
        ben.run(&format!("{AVATARS}.model_index = {chosen}"))?;
        ann.until(&format!(
            "{OTHER}.humanoid.model == {AVATARS}.models[{shown}] and \
             {OTHER}.head.get_child(-1) is CSGCylinder3D and {OTHER}.color == \
             {OTHER}.humanoid.skeleton.get_node('Body').get_active_material(0).albedo_color"
        ))?;
    }

    let is_at = |part: &str, position: &str| {
        format!("{OTHER}.{part}.global_position.distance_to(Vector3({position})) < 0.02")
    };
    ben.run(
        "world.get_node(\"Camera\").look_at_from_position(Vector3(3, 2, 0), Vector3(0, -1, 0))",
    )?;
    ann.until(&format!(
        "{} and {OTHER}.head.global_basis.z.angle_to(Vector3(1, 1, 0)) < 0.02",
        is_at("head", "3, 2, 0")
    ))?;

    ben.run(
        "for name: String in [\"head\", \"left_hand\"]:\n\
         \tvar tracker := XRControllerTracker.new()\n\
         \ttracker.name = name\n\
         \tvar pose := Transform3D(Basis(), Vector3(0, 1.2 if name == \"head\" else 0.7, -0.5))\n\
         \ttracker.set_pose(\"default\", pose, Vector3.ZERO, Vector3.ZERO, \
         XRPose.XR_TRACKING_CONFIDENCE_HIGH)\n\
         \tXRServer.add_tracker(tracker)\n\
         var origin := XROrigin3D.new()\n\
         origin.transform = Transform3D(Basis(Vector3.UP, PI / 2), Vector3(-2, 0, 0))\n\
         origin.add_child(XRCamera3D.new())\n\
         world.add_child(origin)\n\
         origin.get_child(0).make_current()",
    )?;
    ann.until(&is_at("head", "-2.5, 1.2, 0"))?;
    ann.until(&is_at("left_hand", "-2.5, 0.7, 0"))?;
    let wrist = attach(&mut ann, OTHER, "LeftHand")?;
    ann.until(&format!(
        "{OTHER}.left_hand.to_local({wrist}.global_position).distance_to(\
         Vector3(-0.03, 0.065, 0.0375)) < 0.01"
    ))?;
    let finger = attach(&mut ann, OTHER, "LeftMiddleProximal")?;
    for (grip, degrees) in [(1.0, 75), (0.0, 10)] {
        ben.run(&format!(
            "XRServer.get_tracker('left_hand').set_input('grip', {grip:?})"
        ))?;
        ann.until(&format!(
            "absf(rad_to_deg({finger}.basis.y.angle_to({wrist}.basis.y)) - {degrees}) < 1"
        ))?;
    }
    session.end([ann, ben])
}

/// Moves a simulated headset to a height in real meters and a pitch in degrees. The first call
/// adds it.
fn hold_headset(player: &mut Player, height: f32, pitch: f32) -> Outcome {
    player.run(&format!(
        "if XRServer.get_tracker('head') == null:
\tvar tracker := XRControllerTracker.new()
\ttracker.name = 'head'
\tXRServer.add_tracker(tracker)
\tvar origin := XROrigin3D.new()
\torigin.add_child(XRCamera3D.new())
\tworld.add_child(origin)
\torigin.get_child(0).make_current()
var gaze := Basis(Vector3.RIGHT, deg_to_rad({pitch}))
XRServer.get_tracker('head').set_pose('default', Transform3D(gaze, Vector3(3, {height}, 0)), \
         Vector3.ZERO, Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)"
    ))
}

/// Waits until an avatar is shown at the size at which its standing eyes have this height.
fn until_size(player: &mut Player, avatar: &str, height: f32) -> Outcome {
    player.until(&format!(
        "absf({avatar}.humanoid.skeleton.global_basis.y.length() * 1.6 / {height} - 1) < 0.015"
    ))
}

fn join_with_small_model(session: &GameSession, name: &str) -> Outcome<Player> {
    let mut player = session.open(name, "avatars")?;
    player.run(&format!(
        "{AVATARS}.models.assign([null, load('res://acts/puppet.gd').resized(0.5)])"
    ))?;
    session.connect(&mut player)?;
    player.until(&format!("{OWN} != null"))?;
    Ok(player)
}

#[test]
fn a_seated_player_keeps_their_size_for_a_late_joiner_a_new_model_and_a_new_avatar() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("avatars-size")?;
    let mut ann = join_with_small_model(&session, "ann")?;
    ann.run(&format!("{OWN}.humanoid.hide()"))?;
    hold_headset(&mut ann, 1.9, 0.0)?;
    ann.until(&format!("{OWN}._calibration.x > 1.89"))?;
    hold_headset(&mut ann, 1.4, 0.0)?;
    let mut ben = join_with_small_model(&session, "ben")?;
    sees(&mut ben, &["ann", "ben"])?;
    until_size(&mut ben, OTHER, 1.9)?;

    ann.run(&format!("{AVATARS}.model_index = 1"))?;
    for (player, avatar) in [(&mut ann, OWN), (&mut ben, OTHER)] {
        player.until(&format!("{avatar}.humanoid.model != null"))?;
        until_size(player, avatar, 1.9)?;
    }
    ann.run(&format!("{OWN}._calibration = Vector2(1e9, -1)"))?;
    until_size(&mut ben, OTHER, 2.3)?;
    ben.quit()?;

    ann.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
    sees(&mut ann, &["ann"])?;
    until_size(&mut ann, OWN, 1.9)?;
    ann.quit()
}

#[test]
fn a_late_joiner_sees_a_player_lie_on_the_back() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("avatars-lying")?;
    let mut ann = session.join("ann", "avatars")?;
    hold_headset(&mut ann, 0.2, 90.0)?;
    let mut ben = session.join("ben", "avatars")?;
    for (player, avatar) in [(&mut ann, OWN), (&mut ben, OTHER)] {
        sees(player, &["ann", "ben"])?;
        let hips = attach(player, avatar, "Hips")?;
        player.until(&format!(
            "{hips}.global_basis.z.normalized().y > 0.9 and \
             {avatar}.to_local({hips}.global_position).distance_to(Vector3(3, 0.13, -0.65)) < 0.1"
        ))?;
    }
    session.end([ann, ben])
}

#[test]
fn a_model_keeps_its_size_and_the_camera_or_the_world_scale_follows() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("avatars-own-size")?;
    let mut ann = join_with_small_model(&session, "ann")?;
    let mut ben = join_with_small_model(&session, "ben")?;
    sees(&mut ann, &["ann", "ben"])?;
    let stands = |viewer: &mut Player, height: f32| {
        viewer.until(&format!(
            "absf({OTHER}.head.global_position.y - {height}) < 0.02 and \
             absf({OTHER}.global_position.y) < 0.01"
        ))?;
        until_size(viewer, OTHER, height)
    };
    ben.run(&format!(
        "{AVATARS}.model_index = 1\n{AVATARS}.keep_model_size = true"
    ))?;
    stands(&mut ann, 0.8)?;

    hold_headset(&mut ben, 1.4, 0.0)?;
    ann.until(&format!("absf({OTHER}.world_scale - 0.8 / 1.4) < 0.01"))?;
    stands(&mut ann, 0.8)?;

    ben.run(&format!("{AVATARS}.keep_model_size = false"))?;
    stands(&mut ann, 1.4)?;
    ben.until("is_equal_approx(world.get_node('Camera').position.y, 1.6)")?;
    session.end([ann, ben])
}

#[test]
fn a_player_has_one_avatar_alone_in_a_session_and_after_a_scene_change() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("avatars-one")?;
    let mut ann = session.join("ann", "avatars")?;
    let mut ben = session.open("ben", "avatars")?;
    sees(&mut ben, &["ben"])?;
    session.connect(&mut ben)?;
    for change in [
        "pass".to_owned(),
        format!("{AVATARS}.spawn({AVATARS}.body_scene)"),
        format!("{AVATARS}.despawn_all()"),
        "world.free()\nopen(\"avatars\")".to_owned(),
    ] {
        ben.run(&change)?;
        ben.until("is_settled()")?;
        sees(&mut ben, &["ann", "ben"])?;
        let id: String = ben.get(&format!("str({OWN}.synced.get_synced_id())"))?;
        ann.until(&format!("SyncedSession.get_node_by_id({id}) != null"))?;
        sees(&mut ann, &["ann", "ben"])?;
    }
    ben.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
    sees(&mut ben, &["ben"])?;
    ben.run("SyncedSession.host({port = 0})\nawait SyncedSession.session_joined")?;
    sees(&mut ben, &["ben"])?;
    ben.quit()?;
    session.end([ann])
}

#[test]
fn with_scene_rules_and_game_servers_an_avatar_survives_a_restart_and_changes_rooms() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("avatars-export")?;
    let rules = folder.join("scene_rules.json");
    scene_rules::export(&folder, &rules)?;
    let game = game_servers::running("avatars", "avatars_server")?;
    let options = game_server()
        .set("scene_rules_file", rules.display())
        .set("game_server", game_servers::setting(&game))
        .set("resume_grace_ms", 120_000);
    let session = GameSession::begin_with("avatars-rooms", &options)?;
    let enter = |name: &str, room: &str| -> Outcome<Player> {
        let mut player = session.open(name, "avatars")?;
        player.run(&format!(
            "await SyncedSession.join_or_create_room({room:?}, {{server_url = {:?}, identity = \
             {name:?}}})",
            session.server().url()
        ))?;
        player
            .until("SyncedSession.get_host_id() not in SyncedSession.get_players().keys() + [0]")?;
        Ok(player)
    };
    let (mut ann, mut cat) = (enter("ann", "day")?, enter("cat", "night")?);
    let mut ben = enter("ben", "day")?;
    sees(&mut ben, &["ann", "ben"])?;
    let id = format!("str({OWN}.synced.get_synced_id())");
    let before: String = ben.get(&id)?;
    ben.kill()?;
    let mut ben = enter("ben", "day")?;
    sees(&mut ben, &["ann", "ben"])?;
    assert_eq!(ben.get::<String>(&id)?, before);
    ben.until("world.get_node(\"Camera\").position.distance_to(Vector3(0, 1.6, 0)) > 0.9")?;
    sees(&mut ann, &["ann", "ben"])?;
    let moves = |mover: &mut Player, watcher: &mut Player, x: u8| {
        mover.until(&format!(
            "{OWN}.get_node(\"Head/SyncedNode\").is_ownership_accepted()"
        ))?;
        mover.run(&format!("look_from({x})"))?;
        watcher.until(&format!(
            "absf({OTHER}.head.global_position.x - {x}) < 0.02"
        ))
    };
    moves(&mut ben, &mut ann, 3)?;

    ben.run(&format!(
        "await SyncedSession.change_room(\"night\", [{OWN}.synced])"
    ))?;
    sees(&mut ann, &["ann"])?;
    sees(&mut ben, &["ben", "cat"])?;
    sees(&mut cat, &["ben", "cat"])?;
    moves(&mut ben, &mut cat, 4)?;
    let carried = format!("Avatar_{}_", PlayerId::VISITOR.0);
    assert!(
        ben.get::<String>(&format!("{OWN}.name"))?
            .starts_with(&carried)
    );
    // The world tells a restarted game that the carried avatar is no gift.
    ben.kill()?;
    let mut ben = enter("ben", "night")?;
    sees(&mut ben, &["ben", "cat"])?;
    let name: String = ben.get(&format!("{OWN}.name"))?;
    assert!(name.starts_with(&carried));
    sees(&mut cat, &["ben", "cat"])?;
    moves(&mut ben, &mut cat, 5)?;
    ben.run("await SyncedSession.change_room(\"day\", [])")?;
    sees(&mut cat, &["cat"])?;
    sees(&mut ben, &["ann", "ben"])?;
    sees(&mut ann, &["ann", "ben"])?;
    session.end([ann, ben, cat])
}
