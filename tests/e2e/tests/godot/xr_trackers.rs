//! Other players as trackers of Godot's `XRServer`.

use std::time::Instant;

use synced_harness::{
    Outcome, code_blocks::CodeBlock, game_session::GameSession, lockstep::in_lockstep,
    player::Player, relay::Relay,
};
use synced_transport::NetworkConditions;

const PAGE: &str = "addons/synced_node/docs/xr_trackers.md";
const AVATARS: &str = "world.get_node(\"SyncedAvatar\")";
const XR: &str = "act(\"Xr\")";

fn open(session: &GameSession, name: &str) -> Outcome<Player> {
    let mut player = session.open(name, "avatars")?;
    player.run(
        "var xr: Node = load(\"res://acts/xr_devices.gd\").new()\n\
         xr.name = \"Xr\"\nplayer.add_child(xr)",
    )?;
    Ok(player)
}

/// Joins a player whose hands, body, face and eyes are tracked. Returns it with its id.
fn join_tracked(session: &GameSession) -> Outcome<(Player, u32)> {
    let mut ann = open(session, "ann")?;
    session.connect(&mut ann)?;
    ann.run(&format!(
        "{XR}.wear_headset()\n{XR}.track_hands()\n{XR}.track_body_and_face()"
    ))?;
    let id = ann.get("SyncedSession.get_player_id()")?;
    ann.until(&format!("{XR}.count({id}) == 5"))?;
    Ok((ann, id))
}

fn assert_shown_alike(ann: &mut Player, ben: &mut Player) -> Outcome {
    ann.run("for frame in 3:\n\tawait player.get_tree().process_frame")?;
    ann.until(&format!("{XR}.shown().size() == 32"))?;
    let shown: String = ann.get(&format!("var_to_str({XR}.shown())"))?;
    let error = format!("{XR}.error(str_to_var({shown:?}))");
    ben.until(&format!("{error}.x < 2 and {error}.y < 0.006"))?;
    println!(
        "degrees, meters: {}",
        ben.get::<String>(&format!("str({error})"))?
    );
    Ok(())
}

#[test]
fn godots_nodes_show_another_player_as_they_show_the_local_one() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("xr-trackers-nodes")?;
    let (mut ann, id) = join_tracked(&session)?;
    ann.run(&format!("{XR}.show_devices()"))?;
    let mut ben = open(&session, "ben")?;
    ben.run(
        "SyncedSession.debug.set_network_conditions({round_trip_msec = 80, loss_percent = 5})",
    )?;
    session.connect(&mut ben)?;
    let avatar = format!("{AVATARS}.get_avatar({id})");
    ben.until(&format!("{avatar} != null"))?;
    let example = format!(
        "extends Node3D\n{}",
        CodeBlock::find(PAGE, "add_hand")?.code
    );
    ben.run(&format!(
        "{XR}.show_trackers({avatar}, \"/synced/{id}/body\", \"/synced/{id}/face\", \
         \"/synced/{id}/eyes\")\n\
         scripted(world, {example:?}).add_hand({avatar}, {XR}.hand_skeleton)"
    ))?;
    assert_shown_alike(&mut ann, &mut ben)?;
    let jaw = format!("{XR}.face.get_blend_shape_value(0)");
    ben.until(&format!("absf({jaw} - 0.7) < 0.01"))?;
    ben.until(&format!(
        "absf({XR}.index_reach_of_body({id}) - {XR}.reach(\"Index\")) < 0.001"
    ))?;
    // Ben's own avatar has not picked up Ann's trackers.
    assert!(ben.get::<bool>(&format!(
        "{XR}.count(SyncedSession.get_player_id()) == 2 and \
         XRServer.get_trackers(XRServer.TRACKER_CONTROLLER | XRServer.TRACKER_HEAD).is_empty()"
    ))?);

    // The same nodes follow trackers that are registered again.
    for is_blocked in [true, false] {
        ben.run(&format!(
            "SyncedSession.moderation.set_player_blocked({id}, {is_blocked})"
        ))?;
        ben.until(&format!("{XR}.nodes.body.get_is_active() != {is_blocked}"))?;
    }
    ben.run("XRServer.world_scale = 0.5")?;
    ann.run(&format!(
        "XRServer.world_scale = 2.0\n{XR}.track_body_and_face()\n{XR}.unplug(\"right_hand\")"
    ))?;
    assert_shown_alike(&mut ann, &mut ben)?;
    ben.until(&format!(
        "{avatar}.right_hand.global_position.distance_to({XR}.bones.RightPalm.origin) < 0.15"
    ))?;

    ann.run(&format!(
        "for name in [\"hand_tracker/right\", \"body_tracker\", \"face_tracker\"]:\n\
         \t{XR}.unplug(\"/user/\" + name)\n\
         {XR}.place(\"/user/vive_tracker_htcx/role/waist\", Transform3D(Basis(), Vector3.UP))\n\
         {XR}.place(\"right_hand\")"
    ))?;
    ben.run(&format!(
        "{XR}.follow({avatar}, \"hips\", \"/synced/{id}/body\", \"hips\")"
    ))?;
    ben.until(&format!(
        "{jaw} == 0 and {XR}.nodes.hips.position.distance_to(Vector3.UP * 2) < 0.005 and \
         not {XR}.nodes.body.get_has_tracking_data()"
    ))?;
    for (grip, curled, straight) in [(1.0, "Ring", "Index"), (0.0, "Index", "Ring")] {
        ann.run(&format!(
            "{XR}.devices.right_hand.set_input(\"grip\", {grip:.1})\n\
             {XR}.devices.right_hand.set_input(\"trigger\", 1.0 - {grip})"
        ))?;
        ben.until(&format!(
            "{XR}.reach({curled:?}) < 0.1 and {XR}.reach({straight:?}) > 0.15"
        ))?;
    }
    session.end([ben, ann])
}

#[test]
fn trackers_exist_only_while_their_player_is_present() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("xr-trackers-presence")?;
    let (mut ann, id) = join_tracked(&session)?;
    let mut ben = open(&session, "ben")?;
    session.connect(&mut ben)?;
    let [all, none] = [5, 0].map(|count| format!("{XR}.count({id}) == {count}"));
    ann.run(&format!(
        "{AVATARS}.get_avatar().synced.visibility_radius = 20"
    ))?;
    let block =
        |is_blocked| format!("SyncedSession.moderation.set_player_blocked({id}, {is_blocked})");
    let walk = |x| format!("world.get_node(\"Camera\").position.x = {x}");
    for (away, back) in [(block(true), block(false)), (walk(100), walk(0))] {
        ben.until(&all)?;
        ben.run(&away)?;
        ben.until(&none)?;
        ben.run(&back)?;
    }
    ben.until(&all)?;
    ben.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
    ben.until(&format!(
        "XRServer.get_trackers(XRServer.TRACKER_ANY).size() == 2 and {XR}.count(1) == 2"
    ))?;
    session.connect(&mut ben)?;
    ben.until(&all)?;
    ann.quit()?;
    ben.until(&none)?;
    session.end([ben])
}

#[test]
fn an_avatars_hands_are_shown_at_the_time_of_its_root_while_that_moves() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("xr-trackers-walking")?;
    let ((mut ann, id), mut ben) = (join_tracked(&session)?, open(&session, "ben")?);
    session.connect(&mut ben)?;
    ben.until(&format!("{XR}.count({id}) == 5"))?;
    // Steps this rare need a much longer delay than the hands.
    ann.run(&format!(
        "{XR}.are_hands_moving = true
await seconds(1)
var timer := Timer.new()
timer.timeout.connect({XR}.get_node(\"Origin\").translate.bind(Vector3.RIGHT * 0.05))
player.add_child(timer)
timer.start(0.06)"
    ))?;
    let [root, hand] = ["synced", "left_hand.get_node(\"SyncedNode\")"]
        .map(|node| format!("{AVATARS}.get_avatar({id}).{node}.get_shown_time_usec()"));
    let delay = "Performance.get_custom_monitor(\"synced_node/playout_delay\")";
    ben.until(&format!("{delay} > 0.06 and {hand} == {root}"))?;
    session.end([ben, ann])
}

#[test]
#[ignore = "measures bandwidth"]
fn moving_fingers_add_at_most_four_kilobytes_per_second() -> Outcome {
    let session = GameSession::begin_dedicated("xr-trackers-bytes")?;
    let join = |name| -> Outcome<_> {
        let relay = Relay::start(session.server().address(), NetworkConditions::default(), 1)?;
        let mut player = open(&session, name)?;
        session.connect_by(relay.address(), &mut player)?;
        Ok((player, relay))
    };
    let ((mut ann, up), (mut ben, down)) = (join("ann")?, join("ben")?);
    ann.run(&format!(
        "Engine.max_fps = 90\n{XR}.wear_headset()\n{XR}.are_hands_moving = true"
    ))?;
    let id: u32 = ann.get("SyncedSession.get_player_id()")?;
    let mut measure = |change: &str| -> Outcome<[f64; 2]> {
        ann.run(&format!("{change}\nawait seconds(4)"))?;
        let read = || [up.traffic().up.bytes, down.traffic().down.bytes];
        let (began, before) = (Instant::now(), read());
        ann.run("await seconds(10)")?;
        let (seconds, after) = (began.elapsed().as_secs_f64(), read());
        let rates = [0, 1].map(|index| (after[index] - before[index]) as f64 / seconds);
        let delay: i64 = ben.get(&format!(
            "{AVATARS}.get_avatar().synced.get_shown_time_usec() - \
             {AVATARS}.get_avatar({id}).synced.get_shown_time_usec()"
        ))?;
        println!("{rates:.0?} B/s sent and received, with a playout delay of {delay} us");
        Ok(rates)
    };
    let without = measure(&format!("{XR}.are_fingers_moving = true"))?;
    let with = measure(&format!("{XR}.track_hands()"))?;
    assert!((0..2).all(|index| (1e3..=4e3).contains(&(with[index] - without[index]))));
    session.end([ben, ann])
}
