//! The example of the guide to game logic, with a game server and two players at 80 ms.

use std::fs;

use synced_harness::{
    Failure, Outcome,
    code_blocks::CodeBlock,
    folder,
    game_session::{GameSession, game_server},
    godot::Godot,
    player::Player,
};

use crate::game_servers;

const PAGE: &str = "addons/synced_node/docs/game_servers.md";
/// The guide's main scene. Its camera lowers the detail of the target for the shooter, and its roof
/// is the only wall.
const SCENE: &str = r#"[gd_scene format=3]
[ext_resource type="Script" path="arena.gd" id="1"]
[sub_resource type="BoxShape3D" id="roof"]
size = Vector3(20, 0.2, 20)
[node name="Arena" type="Node3D"]
script = ExtResource("1")
[node name="SyncedNode" type="SyncedNode" parent="."]
confirmed_properties = PackedStringArray("scores")
write_access = 2
[node name="SyncedSpawner" type="SyncedSpawner" parent="."]
spawnable_scenes = PackedStringArray("res://things/duelist.tscn")
[node name="Camera" type="Camera3D" parent="."]
[node name="Roof" type="StaticBody3D" parent="."]
position = Vector3(0, 1, 0)
[node name="Shape" type="CollisionShape3D" parent="Roof"]
shape = SubResource("roof")
"#;
const LOBBY: &str = "[gd_scene format=3]\n[node name=\"Lobby\" type=\"Node3D\"]\n";
const ARENA: &str = "player.get_node(\"/root/Arena\")";
const DUELIST: &str = "player.get_node(\"/root/Arena/Duelist\")";

/// Returns a shooter and a target. The game server opens their arena, or else an empty lobby.
fn begin(name: &str, opens_arena: bool) -> Outcome<(GameSession, [Player; 2])> {
    let files = folder::fresh(&format!("{name}-files"))?;
    let lobby = files.join("lobby.tscn");
    fs::write(&lobby, LOBBY).map_err(Failure::of("lobby.tscn"))?;
    let scene = files.join("arena.tscn");
    let mut command = Godot::find()?.headless(
        &folder::repository().join("tests/godot/e2e"),
        &files.join("home"),
    )?;
    command.arg(if opens_arena { &scene } else { &lobby });
    let options = game_server()
        .set("host_rights", true)
        .set("game_server", game_servers::setting(&command));
    let session = GameSession::begin_with(name, &options)?;
    let script = CodeBlock::find(PAGE, "func fire")?
        .code
        .replace("synced://127.0.0.1:4870", &session.server().url())
        .replace("res://avatar.tscn", "res://things/duelist.tscn");
    fs::write(files.join("arena.gd"), script).map_err(Failure::of("arena.gd"))?;
    fs::write(&scene, SCENE).map_err(Failure::of("arena.tscn"))?;

    let join = |name: &str, is_target: bool| -> Outcome<Player> {
        let mut player = session.open(name, "nothing")?;
        player.run(&format!(
            "SyncedSession.debug.set_network_conditions(\
             {{round_trip_msec = 80, loss_percent = 2}})\n\
             player.add_sibling(load({scene:?}).instantiate())\n\
             player.get_tree().current_scene = {ARENA}\n\
             var duelist := Duelist.new()\nduelist.name = \"Duelist\"\n\
             duelist.is_target = {is_target}\n\
             {ARENA}.add_child(duelist)"
        ))?;
        Ok(player)
    };
    let (mut ann, ben) = (join("ann", false)?, join("ben", true)?);
    ann.until(&format!(
        "{DUELIST}.is_ready() and {DUELIST}.other().position.length() > 2"
    ))?;
    Ok((session, [ann, ben]))
}

#[test]
fn a_level_that_the_game_server_has_not_opened_has_no_hits_and_one_error() -> Outcome {
    const ERROR: &str = "arena.tscn\", because the room's game server has not opened it";
    let (session, [mut ann, ben]) = begin("game-logic-unopened", false)?;
    ann.until("not SyncedSession.is_in_same_level(SyncedSession.get_host_id())")?;
    ann.run(&format!("await {DUELIST}.predict(3)"))?;
    ann.wait_for_log(ERROR)?;
    assert_eq!(ann.get::<u32>(&format!("{DUELIST}.hits"))?, 0);
    assert_eq!(ann.count_in_log(ERROR), 1);
    assert_eq!(ann.count_in_log("a predicted hit was not confirmed"), 0);
    ann.quit_expecting(&[ERROR])?;
    session.end([ben])
}

#[test]
fn a_game_server_scores_what_the_shooter_saw_and_nothing_that_was_forged() -> Outcome {
    let (session, [mut ann, mut ben]) = begin("game-logic", true)?;
    ann.run(&format!("await {DUELIST}.hit(3); await seconds(1)"))?;
    assert_forged_shots_fail(&mut ann)?;

    let id: u32 = ann.get("me")?;
    let hits: u32 = ann.get(&format!("{DUELIST}.hits"))?;
    // An assignment would not even leave this game.
    ann.run(&format!(
        "SyncedTransaction.new().set_property({ARENA}.get_node(\"SyncedNode\"), \"scores\", \
         {{me: 99}}).commit()"
    ))?;
    ann.until(
        "journal.all(\"mutation_rejected\").any(func(it: Array) -> bool: return it[1] == \
         \"server_only\")",
    )?;
    for player in [&mut ann, &mut ben] {
        player.until(&format!("{ARENA}.scores == {{{id}: {hits}}}"))?;
    }
    session.end([ann, ben])
}

fn assert_forged_shots_fail(player: &mut Player) -> Outcome {
    let (hand, target) = (
        format!("{DUELIST}.own('hands')"),
        format!("{DUELIST}.other()"),
    );
    let hits: u32 = player.get(&format!("{DUELIST}.hits"))?;
    let aims_low = format!("{DUELIST}.aim_above = -1.5");
    let climbs = format!(
        "{DUELIST}.aim_above = 0; await player.create_tween().tween_property({hand}, \
         'position:y', 2.0, 0.2).finished"
    );
    let aimed = format!("{hand}.basis = Basis.looking_at({target}.position - {hand}.position)");
    // The shooter's game has another aim than its stream, moves the target, or lacks the roof.
    for (before, at_once, forgery) in [
        (
            &aims_low,
            "pass",
            format!("{hand}, 'basis', Basis.looking_at({target}.position)"),
        ),
        (
            &aims_low,
            "pass",
            format!("{target}, 'position', -3 * {hand}.basis.z"),
        ),
        (
            &climbs,
            &aimed,
            format!("{ARENA}.get_node('Roof'), 'collision_layer', 0"),
        ),
    ] {
        player.run(&format!(
            "{before}; await seconds(1); await player.get_tree().process_frame; {at_once}; \
             assert(await {DUELIST}.forge({forgery}))"
        ))?;
        assert_eq!(
            player.get::<u32>(&format!("{DUELIST}.hits"))?,
            hits,
            "{forgery}"
        );
    }
    assert!(player.count_in_log("Muzzle: shoot: a predicted hit was not confirmed") > 0);
    Ok(())
}
