//! The demo of XR Tools, with its staging, its levels and its hands.

use std::time::Duration;

use synced_harness::{
    Outcome,
    game_session::{GameSession, game_server},
    player::{Player, all_run},
    xr_tools::XrToolsProject,
};

/// The errors that the demo also prints in single player, without a headset.
const OWN_ERRORS: [&str; 3] = [
    "OpenXR: Failed to initialize",
    "Viewport Texture must be set",
    "Parameter \"material\" is null",
];

/// Starts a player with the demo's main scene `staging` or `spectator`.
fn join(session: &GameSession, name: &str, main: &str, level: &str) -> Outcome<Player> {
    let starting = XrToolsProject::demo()?.start(session.godot(), name, session.folder())?;
    let mut player = starting.ready()?;
    player.run(&format!("open('demo'); world.start('{main}', '{level}')"))?;
    session.connect(&mut player)?;
    player.until(&format!("world.is_in('{level}')"))?;
    Ok(player)
}

fn quit(player: Player) -> Outcome {
    assert_eq!(player.count_in_log("WARNING: Synced"), 0);
    let mut printed = OWN_ERRORS.to_vec();
    printed.retain(|text| player.count_in_log(text) > 0);
    // The headless renderer occasionally loses a texture that a thread loads.
    let lost_texture = ["Parameter \"t\" is null", "DummyTextureE' were leaked"];
    if player.count_in_log(lost_texture[0]) > 0 {
        printed.extend(lost_texture);
    }
    player.quit_expecting(&printed)
}

/// The first player may be hosting, and quits last.
fn end<const N: usize>(session: GameSession, players: [Player; N]) -> Outcome {
    players.into_iter().rev().try_for_each(quit)?;
    session.end([])
}

fn all_see<'a>(players: impl IntoIterator<Item = &'a mut Player>, condition: &str) -> Outcome {
    players
        .into_iter()
        .try_for_each(|player| player.until(condition))
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn levers_and_buttons_emit_their_signals_for_everyone() -> Outcome {
    const BUTTON: &str = "world.at('PushButton1/InteractableAreaButton')";
    const LIFT: &str = "await world.move_by(Vector3.UP * 0.4)";
    let session = GameSession::begin("xr-tools-demo-signals")?;
    let mut ann = join(&session, "ann", "staging", "interactables")?;
    let press = format!("await world.reach({BUTTON}.get_node('CollisionShape3D').global_position)");
    ann.run(&press)?;
    ann.until(&format!("{BUTTON}.pressed"))?;
    let mut ben = join(&session, "ben", "spectator", "interactables")?;
    ben.until(&format!("{BUTTON}.pressed and world.model_of(1) != null"))?;
    for player in [&mut ann, &mut ben] {
        player.run(
            "world.listen('PushButton1/InteractableAreaButton', ['button_pressed', \
             'button_released'])",
        )?;
    }
    ben.until("world.closed_pose_of(world.model_of(1)).resource_path.ends_with('Sign 1.res')")?;
    // The button stays down until the last finger has left it.
    ben.run(&press)?;
    ann.until(&format!(
        "{BUTTON}.get_node('SyncedTouches') in {BUTTON}._trigger_items"
    ))?;
    ann.run(LIFT)?;
    assert!(ann.get::<bool>(&format!("{BUTTON}.pressed"))?);
    ben.run(LIFT)?;
    let once = "world.heard.button_released == [[]] and world.heard.button_pressed == []";
    all_see([&mut ann, &mut ben], once)?;

    for (node, signal) in [
        ("LeverSmooth/InteractableLever", "hinge_moved"),
        ("SliderSmooth/InteractableSlider", "slider_moved"),
        ("JoystickSmooth/InteractableJoystick", "joystick_moved"),
    ] {
        for player in [&mut ann, &mut ben] {
            player.run(&format!(
                "world.listen('{node}', ['{signal}', 'grabbed', 'released'])
world.listen('{node}/InteractableHandle', ['grabbed', 'released'], 'handle_')"
            ))?;
        }
        ben.run(&pull(node))?;
        ann.until(&format!(
            "world.heard.grabbed == [[]] and world.heard.handle_grabbed == [[]] and \
             world.heard.{signal} != [] and world.heard.released == []"
        ))?;
        ben.run("await world.drop()")?;
        let released = "world.heard.released == [[]] and world.heard.handle_released == [[]]";
        all_see([&mut ann, &mut ben], released)?;
        let last = format!("world.heard.{signal}[-1][-1]");
        let (held, seen): (f64, f64) = (ben.get(&last)?, ann.get(&last)?);
        assert!((held - seen).abs() < 1e-3, "{signal}: {seen} is not {held}");
    }

    // A lever springs back when its holder leaves the level, and a button when its player quits.
    let angle = "world.at('LeverZero/InteractableLever').hinge_position";
    ann.run(&pull("LeverZero"))?;
    ben.until(&format!("absf({angle}) > 5"))?;
    ann.run("world.level.load_scene(world.file_of('basic_movement'))")?;
    ann.until("world.is_in('basic_movement')")?;
    ben.until(&format!("{angle} == 0 and world.model_of(1) == null"))?;
    ben.run(&press)?;
    ann.run("world.go('interactables')")?;
    ann.until(&format!(
        "world.is_in('interactables') and {BUTTON}.pressed and {angle} == 0"
    ))?;
    quit(ben)?;
    ann.until(&format!("not {BUTTON}.pressed"))?;
    end(session, [ann])
}

fn pull(node: &str) -> String {
    format!(
        "await world.take('{node}/InteractableHandle', 0.0); \
         await world.move_by(Vector3(0.08, 0, 0.08))"
    )
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_scope_stays_on_a_rifle_and_a_cup_returns_after_their_player_has_left() -> Outcome {
    const MOUNTED: &str = "world.at('PicatinnyScope').is_picked_up() and \
        world.at('PicatinnyRail').is_ancestor_of(world.at('PicatinnyScope').get_picked_up_by()) \
        and world.owner_of('PicatinnyScope') == 0";
    const ZONE: &str = "var_to_str(world.at('PicatinnyScope').get_picked_up_by().position)";
    const HAS_CUP: &str = "world.at('TeacupStand/SnapZone1').has_snapped_object()";
    let session = GameSession::begin("xr-tools-demo-attachments")?;
    let mut ann = join(&session, "ann", "staging", "pickable")?;
    let mut ben = join(&session, "ben", "staging", "pickable")?;
    ann.run("await world.take('SniperRifle'); await world.move_by(Vector3.UP)")?;
    ben.run("await world.take('PicatinnyScope'); await world.drop_on('PicatinnyRail')")?;
    all_see([&mut ann, &mut ben], MOUNTED)?;
    let zone: String = ben.get(ZONE)?;
    ann.run("world.move_by(Vector3.UP * 3)")?;
    let slip: f64 = ben.get("await world.slip_until('PicatinnyScope', 4.0)")?;
    assert!(slip < 0.002, "{slip} m");

    ben.run("await world.take('TeacupStand/Teacup'); await world.move_by(Vector3.UP)")?;
    ann.until(&format!(
        "not {HAS_CUP} and world.owner_of('TeacupStand/Teacup') == 2"
    ))?;
    ben.run("SyncedSession.leave()")?;
    ann.until(HAS_CUP)?;
    ben.run("await world.drop()")?;
    ben.until("not world.at('PicatinnyScope').is_picked_up()")?;
    session.connect(&mut ben)?;
    ben.until(MOUNTED)?;
    ann.until("world.company()[0].size() == 1")?;
    // Godot leaks a sound that has just been stopped when the game quits.
    ben.run("await seconds(1.0)")?;
    quit(ben)?;

    let mut cid = join(&session, "cid", "spectator", "pickable")?;
    let is_there = format!("{MOUNTED} and str_to_var({ZONE}).distance_to({zone}) < 0.001");
    all_see([&mut ann, &mut cid], &format!("{is_there} and {HAS_CUP}"))?;
    ann.run("await world.move_by(Vector3.DOWN * 3.3, 3)")?;
    cid.run("await world.take('PicatinnyScope'); await world.move_by(Vector3.UP * 2)")?;
    ann.until(
        "world.owner_of('PicatinnyScope') != 0 and \
         world.at('PicatinnyScope').global_position.y > 3",
    )?;
    let mut both = [ann, cid];
    all_run(&mut both, "await world.drop()")?;
    end(session, both)
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_hand_has_the_pose_material_and_size_that_its_player_sees() -> Outcome {
    const GLOVE: &str = "res://addons/godot-xr-tools/hands/materials/labglove.tres";
    const UNLISTED: &str = "res://assets/digitaln8m4r3/materials/token.material";
    const MATERIAL: &str = "world.model_of(1)._hand_mesh.material_override";
    const POSE: &str = "world.closed_pose_of(world.model_of(1)).resource_path";
    let session = GameSession::begin("xr-tools-demo-hands")?;
    let mut ann = join(&session, "ann", "staging", "pickable")?;
    ann.run(&format!(
        "world.hand.hand_material_override = load('{GLOVE}'); await world.take('SniperRifle')"
    ))?;
    let mut ben = join(&session, "ben", "staging", "pickable")?;
    ben.until(&format!(
        "world.model_of(1) != null and {POSE}.ends_with('Pistol.res') and {MATERIAL} != null and \
         {MATERIAL}.resource_path == '{GLOVE}'"
    ))?;
    ann.run(&format!(
        "await world.drop(); await world.move_by(Vector3.UP)
XRServer.world_scale = 2
world.hand.hand_material_override = load('{UNLISTED}')
world.hand.hand_material_override.albedo_color = Color.RED"
    ))?;
    ben.until(&format!(
        "{POSE}.ends_with('Grip.res') and world.model_of(1).scale.is_equal_approx(Vector3.ONE * 2) \
         and {MATERIAL}.albedo_color == Color.RED"
    ))?;
    assert!(ann.count_in_log(UNLISTED) > 0 && ben.count_in_log(UNLISTED) == 0);
    ann.run("world.hand.hand_material_override = null")?;
    ben.until(&format!("{MATERIAL} == null"))?;

    // A pose of the game's own is found at its grab point, and leaves the local hand's alone.
    for (player, own) in [(&mut ben, "Right"), (&mut ann, "Left")] {
        player.run(&format!(
            "for side in ['Left', 'Right']:
\tvar pose: Resource = world.at('SniperRifle/GrabPointGrip' + side).hand_pose
\tpose.closed_pose = world.hand.default_pose.closed_pose.duplicate()
\tpose.open_pose = null
\tpose.closed_pose.resource_path = 'res://' + side
world.hand.add_pose_override(world, 1000, world.at('SniperRifle/GrabPointGrip{own}').hand_pose)"
        ))?;
    }
    ben.until(&format!(
        "{POSE} == 'res://Left' and world.closed_pose_of(world.hand).resource_path == 'res://Right'"
    ))?;
    end(session, [ann, ben])
}

const ROUND_TIME_MAX: Duration = Duration::from_secs(240);
/// The level of each player in each round. Each pair meets, and each player is also alone.
const TOUR: [[&str; 3]; 5] = [
    ["pickable", "pickable", "interactables"],
    ["interactables", "audio", "audio"],
    ["teleport", "interactables", "teleport"],
    ["audio", "teleport", "climbing_gliding"],
    ["climbing_gliding", "climbing_gliding", "pickable"],
];

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn three_players_tour_five_levels_on_a_server() -> Outcome {
    let server = game_server().set("host_rights", true);
    tour(GameSession::begin_with("xr-tools-demo-tour", &server)?)
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn three_players_tour_five_levels_in_a_hosted_game() -> Outcome {
    tour(GameSession::begin_hosted("xr-tools-demo-tour-hosted")?)
}

fn tour(session: GameSession) -> Outcome {
    let mut players = [
        join(&session, "ann", "staging", TOUR[0][0])?,
        join(&session, "ben", "spectator", TOUR[0][1])?,
        join(&session, "cid", "staging", TOUR[0][2])?,
    ];
    for levels in TOUR {
        for (player, level) in players.iter_mut().zip(levels) {
            player.run(&format!(
                "if not world.is_in('{level}'): world.go('{level}')"
            ))?;
        }
        meet(&mut players, levels)?;
        all_run(&mut players, "world.play()")?;
        for player in &mut players {
            player.until_within(ROUND_TIME_MAX, "not world.is_playing")?;
        }
    }
    // The call also reaches a player whose staging is busy with another level.
    players[1].run("world.go('teleport')")?;
    // On a server, the host role moves when a game stalls.
    all_run(
        &mut players,
        "if SyncedSession.is_host(): SyncedSession.change_level(world.file_of('poke'))",
    )?;
    meet(&mut players, ["poke"; 3])?;
    end(session, players)
}

/// Waits until each player sees the hands and avatars of exactly those in the same level.
fn meet(players: &mut [Player; 3], levels: [&str; 3]) -> Outcome {
    for (index, (player, level)) in players.iter_mut().zip(levels).enumerate() {
        let others = (0..3).filter(|other| *other != index && levels[*other] == level);
        let ids: Vec<_> = others.map(|other| other + 1).collect();
        player.until(&format!(
            "world.is_in('{level}') and world.company() == [{ids:?}, {ids:?}]"
        ))?;
    }
    Ok(())
}
