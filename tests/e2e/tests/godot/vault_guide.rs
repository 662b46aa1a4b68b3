//! The code of the guide to transactions between rooms, against a server with tokens, scene rules
//! and a mod. `things/bank/main.tscn` gives the rules the guide's main scene.

use serde_json::Value;
use synced_harness::{
    Outcome,
    code_blocks::CodeBlock,
    folder,
    game_session::{GameSession, game_server},
    lockstep::in_lockstep,
    player::Player,
    setup,
};

use crate::{mods, scene_rules, tokens};

const PAGE: &str = "addons/synced_node/docs/transactions_between_rooms.md";
const MAIN: &str = "player.get_node(\"../Main\")";
const SWORDS: &str = "labelled(\"sword\")";

#[test]
fn coins_move_through_the_protected_vault_and_a_sword_changes_rooms() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("vault-guide-files")?;
    let source = CodeBlock::in_language(PAGE, "c", "PLAYER_VISITOR")?.code;
    let rules = mods::build(&setup::path("mods")?, &folder.join("vault.c"), &source)?;
    let treasurer = tokens::signed(&folder, "synced token player --player ann --role treasurer")?;
    let customer = tokens::signed(&folder, "synced token player --player ben")?;
    let scenes = folder.join("scene_rules.json");
    scene_rules::export(&folder, &scenes)?;
    let options = game_server()
        .set("scene_rules_file", scenes.display())
        .set("host_rights", false)
        .set("mods", rules.display())
        .set("tokens", folder.join("synced-tokens/public.pem").display());
    let session = GameSession::begin_with("vault-guide", &options)?;
    let mut ann = start(&session, "ann", &treasurer, true)?;
    let vault = format!("{MAIN}.get_node(\"Vault/SyncedNode\")");
    let takeover = format!("{vault}.ownership_denied.connect(print)\n{vault}.request_ownership()");
    assert_rejected(&mut ann, &takeover, "Use the vault from another room.")?;
    ann.quit()?;

    let mut ann = start(&session, "ann", &treasurer, false)?;
    let mut ben = start(&session, "ben", &customer, false)?;
    let deposit = "var move := SyncedTransaction.new()\n\
        move.in_room(\"vault\").add_to_property(\"Main/Vault\", \"coins\", 11)";
    let payment = "move.in_room(SyncedSession.get_room_code())\
        .add_to_property(\"Main/Chest\", \"coins\", -11)";
    for (cheat, reason) in [
        (
            format!("{MAIN}.get_node(\"Chest\").coins = 99"),
            "only by add_to_property()",
        ),
        (format!("{deposit}\nmove.commit()"), "as much as it adds"),
        (
            format!("{deposit}\n{payment}\nmove.commit()"),
            "cannot become negative",
        ),
    ] {
        assert_rejected(&mut ben, &cheat, reason)?;
    }
    for result in ["Deposit: done", "Deposit: done", "Deposit: guard_failed"] {
        press(&mut ben, "ui_up", result)?;
    }
    press(&mut ben, "ui_down", "Withdrawal: against_rules")?;
    for _ in 0..4 {
        press(&mut ann, "ui_down", "Withdrawal: done")?;
    }
    press(&mut ann, "ui_down", "Withdrawal: guard_failed")?;
    let coins = format!("{MAIN}.get_node(\"Chest\").coins");
    assert_eq!((ann.get(&coins)?, ben.get(&coins)?), (30, 0));

    let spawn = "spawner().spawn(\"res://things/thing.tscn\", {label = \"sword\"})";
    let send = script("transfer_to_room(sword")?;
    ann.run(&format!(
        "var guide := scripted(Node.new(), {send})\nguide.sword = {spawn}.synced\nguide.run()\n\
         guide.free()"
    ))?;
    ann.until(&format!("{SWORDS}.is_empty()"))?;
    ben.run(spawn)?;
    let portal = script("func enter_portal")?;
    for (room, printed) in [
        ("nowhere", "The portal refuses: room_not_found"),
        ("vault", "Arrived with ["),
    ] {
        ben.run(&format!(
            "var guide := scripted(Node.new(), {portal})\n\
             var carried: Array[SyncedNode] = [one(\"sword\").synced]\n\
             await guide.enter_portal({room:?}, carried)\nguide.free()"
        ))?;
        ben.wait_for_log(printed)?;
    }
    ben.until(&format!(
        "{SWORDS}.size() == 2 and {MAIN}.get_node(\"Vault\").coins == 0"
    ))?;
    session.end([ann, ben])
}

/// Returns a block of the guide as a string literal.
fn script(text: &str) -> Outcome<Value> {
    Ok(CodeBlock::find(PAGE, text)?
        .script("res://docs/context.gd")
        .into())
}

/// Builds the guide's main scene, whose script enters a room.
fn start(session: &GameSession, name: &str, token: &str, opens_vault: bool) -> Outcome<Player> {
    let mut player = session.open(name, "things")?;
    player.add_latency()?;
    // The rules at this path are those of another scene's board.
    player.run("world.get_node(\"Board\").free()")?;
    let (url, coins) = (session.server().url(), script("var coins")?);
    let main = CodeBlock::find(PAGE, "func move_coins")?
        .code
        .replace(
            "\"--open-vault\" in OS.get_cmdline_user_args()",
            &opens_vault.to_string(),
        )
        .replace("create_room()", "create_room({})")
        .replace("({", &format!("({{token = {token:?}, "))
        .replace(
            ", {persistent",
            &format!(", {{token = {token:?}, persistent"),
        );
    player.run(&format!(
        "ProjectSettings.set_setting(\"synced_node/rooms/server_url\", {url:?})\n\
         world = scripted(Node.new(), {})\nworld.name = \"Main\"\n\
         for box in [\"Chest\", \"Vault\"]: add_synced(box, scripted(Node.new(), {coins}), \
         {{confirmed_properties = [\"coins\"], write_access = SyncedNode.ACCESS_ANYONE}})\n\
         player.add_sibling(world)",
        Value::from(main)
    ))?;
    player.until(&format!(
        "SyncedSession.is_joined() and is_settled() and not \
         {MAIN}.get_node(\"Vault/SyncedNode\").is_pending()"
    ))?;
    Ok(player)
}

/// Presses a key, and waits until the guide's script prints this result once more.
fn press(player: &mut Player, action: &str, result: &str) -> Outcome {
    let before = player.count_in_log(result);
    player.run(&format!("press({action:?})\nawait {MAIN}.answered"))?;
    player.run("await player.get_tree().process_frame")?;
    assert_eq!(player.count_in_log(result), before + 1, "{result}");
    Ok(())
}

fn assert_rejected(player: &mut Player, statement: &str, reason: &str) -> Outcome {
    player.run("journal.all(\"mutation_rejected\").clear()")?;
    player.run(statement)?;
    player.until("journal.count(\"mutation_rejected\") == 1")?;
    let message: String = player.get("journal.last(\"mutation_rejected\")[2]")?;
    assert!(message.contains(reason), "{message}");
    Ok(())
}
