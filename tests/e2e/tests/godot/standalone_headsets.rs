//! What a standalone headset needs: bare hands, and the lock on its Wi-Fi.

use synced_harness::{
    Outcome, code_blocks::CodeBlock, game_session::GameSession, lockstep::in_lockstep,
    player::Player,
};

const RIGHT: &str = "act(\"Right\")";
const GRAB: &str = "world.get_node(\"Cup/SyncedGrab\")";
const ADD_CUP: &str = "var cup := Node3D.new()
cup.name = 'Cup'
cup.position = Vector3(0.2, 1.2, -0.4)
var node := SyncedNode.new()
node.live_properties = ['transform']
cup.add_child(node, true)
var grab := SyncedGrab.new()
grab.auto_grab = true
cup.add_child(grab, true)
world.add_child(cup)";
/// Imitates the part of Android's API that leads to a Wi-Fi lock.
const ANDROID_RUNTIME: &str = "extends Node
var is_held := false
var mode := 0
func getApplicationContext(): return self
func getSystemService(service): return self if service == 'wifi' else null
func createWifiLock(lock_mode, _tag):
	mode = lock_mode
	return self
func acquire(): is_held = true
func release(): is_held = false
func isHeld(): return is_held";

fn add_hands(player: &mut Player) -> Outcome {
    player.run(
        "var head := XRPositionalTracker.new()\nhead.name = 'head'\nXRServer.add_tracker(head)\n\
         head.set_pose(&'default', Transform3D(Basis(), Vector3(0, 1.6, 0)), Vector3.ZERO, \
         Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)\n\
         for side in ['left', 'right']: \
         player.add_child(load('res://acts/bare_hand.gd').new(side))",
    )
}

fn move_right(player: &mut Player, x: f32) -> Outcome {
    player.run(&format!(
        "await {RIGHT}.place(Transform3D(Basis(), Vector3({x}, 1.2, -0.4)))"
    ))
}

#[test]
fn a_fist_holds_through_a_loss_of_tracking_and_takes_turns_with_a_controller() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("bare-hands-grab")?;
    let [mut ann, mut ben] = [
        session.open("ann", "avatars")?,
        session.open("ben", "avatars")?,
    ];
    add_hands(&mut ben)?;
    ben.run(
        "var origin := XROrigin3D.new()\norigin.add_child(XRCamera3D.new())\n\
         world.add_child(origin)\nworld.get_node('SyncedAvatar').follow = origin\n\
         world.get_node('SyncedAvatar').circle_radius = 0",
    )?;
    for player in [&mut ann, &mut ben] {
        player.run(ADD_CUP)?;
        session.connect(player)?;
    }
    let id: u32 = ben.get("me")?;
    let avatar = format!("world.get_node('SyncedAvatar').get_avatar({id})");
    let controls = format!("{avatar}.right_hand.get_node('SyncedNode').get_controls()");
    let cup_is_at = |x: f32| format!("absf(world.get_node('Cup').global_position.x - {x}) < 0.1");
    ann.until(&format!("{avatar} != null"))?;
    move_right(&mut ben, 0.2)?;
    ben.run(&format!("await {RIGHT}.gesture(false, true)"))?;
    ann.until(&format!("{controls}.trigger == 1 and {controls}.grip == 0"))?;
    ben.run(&format!("await {RIGHT}.gesture(true)"))?;
    ann.until(&format!("{GRAB}.is_held()"))?;

    // The fingers are wrong for the first frame after the loss.
    ben.run(&format!(
        "{RIGHT}.joints.has_tracking_data = false\nawait seconds(0.5)\n\
         {RIGHT}.joints.has_tracking_data = true\nawait {RIGHT}.gesture(false)\n\
         await {RIGHT}.gesture(true)"
    ))?;
    move_right(&mut ben, 0.6)?;
    ann.until(&cup_is_at(0.6))?;
    assert!(ben.get::<bool>(&format!("journal.of_grab({GRAB}, &'released').is_empty()"))?);
    ben.run(&format!("await {RIGHT}.gesture(false)"))?;
    ann.until(&format!("not {GRAB}.is_held()"))?;

    for (is_still_tracked, x) in [(false, 1.2), (true, 1.8)] {
        // The fingers around a controller are no fist.
        ben.run(&format!("await {RIGHT}.pick_up_controller(0.2)"))?;
        ann.until(&format!("absf({controls}.grip - 0.2) < 0.01"))?;
        ben.run(&format!(
            "await {RIGHT}.put_down_controller({is_still_tracked})"
        ))?;
        move_right(&mut ben, x)?;
        ben.run(&format!("await {RIGHT}.gesture(true)"))?;
        ann.until(&format!(
            "{controls}.grip == 1 and absf({avatar}.right_hand.position.x - {x}) < 0.1"
        ))?;
    }

    // The runtime presents the hand as a controller, and keeps its pose without the joints.
    ben.run(&format!(
        "{RIGHT}.controller.profile = '/interaction_profiles/khr/simple_controller'\n\
         {RIGHT}.joints.has_tracking_data = false\nawait seconds(0.2)"
    ))?;
    assert!(ben.get::<bool>(&format!("{controls}.grip == 1"))?);

    // The buttons of a controller work without its pose.
    ben.run(&format!(
        "await {RIGHT}.pick_up_controller(1)\n{RIGHT}.controller.invalidate_pose(&'grip')\n\
         {RIGHT}.controller.set_input(&'grip', 0.5)"
    ))?;
    ann.until(&format!("absf({controls}.grip - 0.5) < 0.01"))?;
    session.end(vec![ann, ben])
}

#[test]
fn bare_hands_open_the_safety_menu_and_click_in_it() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("bare-hands-lobby")?;
    let mut ann = session.open("ann", "lobby")?;
    add_hands(&mut ann)?;
    let menu = CodeBlock::find("addons/synced_node/docs/safety_menu.md", "func toggle")?.code;
    let menu = menu.replace("Lobby3D", "Panel");
    ann.run(&format!(
        "world.get_node('Camera').position.y = 1.6\n\
         world.add_child(scripted(Node.new(), {menu:?}))"
    ))?;
    let is_shown = "world.get_node('Panel').visible";
    // Only the second palm faces the head.
    for (angle, opens) in [("PI", false), ("0", true)] {
        ann.run(&format!(
            "await act('Left').place(Transform3D(Basis(Vector3.UP, {angle}), \
             Vector3(0, 1.6, -0.3)))\n\
             for is_pinching in [true, false]: await act('Left').gesture(false, is_pinching)"
        ))?;
        assert_eq!(ann.get::<bool>(is_shown)?, opens);
    }
    ann.run(&format!("world.device = 'hand'\nworld.hand = {RIGHT}"))?;
    ann.run("await world.click(['More', 'PlayerName', 'Delete', 'Delete', 'L'])")?;
    ann.until("world.part('PlayerName').text == 'al'")?;

    // The idle left hand leaves the ray to a controller.
    ann.run(&format!(
        "await {RIGHT}.pick_up_controller(0)\nworld.device = 'controller'"
    ))?;
    ann.run("await world.tilt(world.part('PlayerName'), 0)\nawait seconds(0.1)")?;
    assert!(ann.get::<bool>(
        "world.part('PlayerName').get_global_rect().has_point(world.get_node('Panel')._pixel)"
    )?);
    session.end(vec![ann])
}

#[test]
fn android_holds_a_low_latency_wifi_lock_during_a_session() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("wifi-lock")?;
    let mut ann = session.open("ann", "avatars")?;
    ann.run(&format!(
        "var runtime := scripted(Node.new(), {ANDROID_RUNTIME:?})\nplayer.add_child(runtime)\n\
         Engine.register_singleton('AndroidRuntime', runtime)\nawait seconds(0.1)"
    ))?;
    let runtime = "Engine.get_singleton('AndroidRuntime')";
    assert!(!ann.get::<bool>(&format!("{runtime}.is_held"))?);
    session.connect(&mut ann)?;
    ann.until(&format!("{runtime}.is_held and {runtime}.mode == 4"))?;
    ann.run("SyncedSession.leave()")?;
    ann.until(&format!("not {runtime}.is_held"))?;
    ann.run("Engine.unregister_singleton('AndroidRuntime')")?;
    session.end(vec![ann])
}
