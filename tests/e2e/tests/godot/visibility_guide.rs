//! The card game of the guide to bandwidth and visibility.

use serde_json::Value;
use synced_harness::{
    Outcome,
    code_blocks::CodeBlock,
    game_session::{GameSession, game_server},
    lockstep::in_lockstep,
    player::Player,
};

const PAGE: &str = "addons/synced_node/docs/bandwidth_and_visibility.md";
const TABLE: &str = "world.get_node(\"Table\")";

#[test]
fn players_see_only_their_own_cards_until_the_dealer_shows_them() -> Outcome {
    in_lockstep();
    let session =
        GameSession::begin_with("visibility-guide", &game_server().set("host_rights", true))?;
    let mut ann = sit_down(&session, "ann")?;
    let (mut ben, mut cat) = (sit_down(&session, "ben")?, sit_down(&session, "cat")?);
    let cards = format!("{TABLE}.hand_of(2).cards");
    let held: [i64; 5] = ben.get(&cards)?;
    let play = format!("{TABLE}.ask_dealer(\"play\", [{}])", held[0]);
    cat.run(&play)?;
    cat.wait_for_log("You do not hold card")?;
    ben.run(&play)?;
    cat.until(&format!("{TABLE}.played == [{}]", held[0]))?;
    assert!(cat.get::<bool>(&format!(
        "{TABLE}.hand_of(1) == null and {TABLE}.hand_of(2) == null and \
         {TABLE}.get_node(\"Deck\").cards == []"
    ))?);

    let pair = Value::from(CodeBlock::find(PAGE, "func pair")?.script("res://docs/context.gd"));
    ann.run(&format!(
        "var guide := scripted(Node.new(), {pair})\n\
         guide.pair(2, 3, 1, {TABLE}.hand_of(2).get_node(\"SyncedNode\"))\nguide.free()"
    ))?;
    cat.until(&format!(
        "{TABLE}.hand_of(2) != null and {TABLE}.hand_of(1) == null"
    ))?;
    assert_eq!(cat.get::<Vec<i64>>(&cards)?, held[1..]);
    ann.run(&format!("{TABLE}.show_hands()"))?;
    ben.until(&format!(
        "{TABLE}.hand_of(1) != null and {TABLE}.hand_of(3) != null"
    ))?;
    assert_eq!(ben.count_in_log("You do not hold card"), 0);
    session.end([ben, cat, ann])
}

/// Builds the guide's two scenes, and waits for the player's hand.
fn sit_down(session: &GameSession, name: &str) -> Outcome<Player> {
    let mut player = session.open(name, "nothing")?;
    player.add_latency()?;
    let cards = Value::from(CodeBlock::find(PAGE, "var cards")?.code);
    let connect = format!("connect_to_server({:?})", session.server().url());
    let table = CodeBlock::find(PAGE, "func sit_down")?
        .code
        .replace("quick_start()", &connect);
    let table = Value::from(table.replace("res://hand", "user://hand"));
    player.run(&format!(
        "var table := scripted(Node.new(), {table})
for title in [\"Hand\", \"Deck\"]:
\tvar pile := scripted(Node.new(), {cards})
\tvar secret := SyncedNode.new()
\tpile.name = title
\tsecret.name = \"SyncedNode\"
\tsecret.confirmed_properties = [\"cards\", \"player\"] if title == \"Hand\" else [\"cards\"]
\tsecret.write_access = SyncedNode.ACCESS_SERVER
\tsecret.public_visibility = false
\tpile.add_child(secret)
\tsecret.owner = pile
\ttable.add_child(pile)
var scene := PackedScene.new()
scene.pack(table.get_node(\"Hand\"))
ResourceSaver.save(scene, \"user://hand.tscn\")
table.get_node(\"Hand\").free()
var hands := SyncedSpawner.new()
hands.name = \"SyncedSpawner\"
hands.spawnable_scenes = [\"user://hand.tscn\"]
hands.spawn_access = SyncedNode.ACCESS_SERVER
table.add_child(hands)
add_synced(\"Table\", table, {{confirmed_properties = [\"played\"], write_access = \
SyncedNode.ACCESS_SERVER}})"
    ))?;
    player.until(&format!("me != 0 and {TABLE}.hand_of(me) != null"))?;
    Ok(player)
}
