//! A player's game attacks another one through an honest server.

use std::fs;

use synced_harness::{Failure, Outcome, folder, game_session::GameSession};

use super::OUTSIDE_SCENE;

/// Lets every pass and script of a game react to what has arrived.
const FRAMES: &str = "for frame in 5: await player.get_tree().process_frame";

#[test]
fn the_hands_of_a_player_load_only_listed_scenes() -> Outcome {
    send_foreign_hands(GameSession::begin_dedicated("hostile-hands")?)
}

#[test]
fn the_hands_of_a_guest_load_only_listed_scenes_in_a_hosting_game() -> Outcome {
    send_foreign_hands(GameSession::begin_hosted("hostile-hands-hosted")?)
}

fn send_foreign_hands(session: GameSession) -> Outcome {
    const GLOVE: &str = "res://things/glove.tscn";
    const HAND: &str = "world.get_node_or_null(\"Tools/Hands_2_1/LeftHand\")";
    let outside = session.folder().join("outside.tscn");
    fs::write(&outside, OUTSIDE_SCENE).map_err(Failure::of("outside.tscn"))?;
    let depth = folder::repository().join("tests/godot/e2e").iter().count();
    let escape = format!("res://..{}{}", "/..".repeat(depth), outside.display());
    let mut victim = session.join("victim", "nothing")?;
    let mut stranger = session.join("stranger", "nothing")?;
    assert!(stranger.get::<bool>(&format!("load({escape:?}) != null"))?);
    for player in [&mut victim, &mut stranger] {
        player.run(&format!(
            "var tools := SyncedXRTools.new()\ntools.name = \"Tools\"\n\
             tools.hand_scenes = [{GLOVE:?}]\nworld.add_child(tools)"
        ))?;
    }
    stranger.run(
        "var hands: SyncedSpawner = world.get_node(\"Tools/SyncedSpawner\")\n\
         hands.spawn(hands.spawnable_scenes[0])",
    )?;
    for path in [&escape, "res://things/tower.tscn", GLOVE] {
        stranger.run(&format!("{HAND}.scene = {path:?}"))?;
        victim.until(&format!("{HAND} != null and {HAND}.scene == {path:?}"))?;
        victim.run(FRAMES)?;
    }
    victim.until(&format!("{HAND}.has_node(\"Glove\")"))?;
    assert_eq!(victim.get::<Vec<String>>("Purse.breaches")?, [""; 0]);
    let texts = ["outside.tscn", "tower.tscn", "glove.tscn"];
    assert_eq!(
        texts.map(|it| victim.count_in_log(it) > 0),
        [false, false, true]
    );
    assert_eq!(victim.count_in_log("an unlisted scene"), 1);
    session.end([stranger, victim])
}
