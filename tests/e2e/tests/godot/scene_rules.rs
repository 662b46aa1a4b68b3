//! A node's rules come from its scene, not from the player who declares the node first.

use std::{path::Path, process::Command, time::Duration};

use synced_harness::{
    Failure, Outcome,
    code_blocks::CodeBlock,
    folder,
    game_session::{GameSession, game_server, open_players},
    godot::Godot,
    lockstep::in_lockstep,
    player::Player,
    ports::free_udp_port,
    process::Process,
    terminal::shell,
};

const PAGE: &str = "addons/synced_node/docs/scene_rules.md";
const EXPORT_TIME_MAX: Duration = Duration::from_secs(180);
/// A modified game: the door is open and writable by anyone, the bell is writable by no player, and
/// anyone may mint.
const CHANGED_VAULT: &str = "var vault: Node = load(\"res://things/vault.tscn\").instantiate()
    vault.get_node(\"Door\").label = \"open\"
    vault.get_node(\"Door/SyncedNode\").write_access = SyncedNode.ACCESS_ANYONE
    vault.get_node(\"Bell/SyncedNode\").write_access = SyncedNode.ACCESS_SERVER
    vault.get_node(\"Mint\").spawn_access = SyncedNode.ACCESS_ANYONE
    player.add_child(vault)";
const MINTING_REFUSED: &str = "SyncedSpawner at /root/Player/Vault/Mint: the spawn was rejected, \
    and the instance was removed";
const OVER_THE_LIMIT: &str = "raise the spawner's limit_per_player";
const VAULT: &str = "player.add_child(load(\"res://things/vault.tscn\").instantiate())";

#[test]
fn exported_rules_override_the_first_players_declaration() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("scene-rules-export")?;
    let rules = folder.join("scene_rules.json");
    export(&folder, &rules)?;
    let options = game_server().set("scene_rules_file", rules.display());
    let mut session = GameSession::begin_with("scene-rules", &options)?;
    let mut ann = session.open("ann", "nothing")?;
    ann.run(&unindented(CHANGED_VAULT))?;
    session.connect(&mut ann)?;
    ann.until("is_settled()")?;
    let mut ben = session.open("ben", "nothing")?;
    ben.run(VAULT)?;
    session.connect(&mut ben)?;
    assert_vault_follows_the_scene_rules(&mut ann, &mut ben)?;
    session
        .server_mut()
        .wait_for_log("was declared with rules or a parent")?;
    assert_minting_is_rejected(&mut ann)?;
    assert_only_the_owner_writes_nested_spawns(&mut ann, &mut ben)?;
    ann.quit_expecting(&[MINTING_REFUSED])?;
    session.end([ben])
}

#[test]
fn the_hosts_scene_determines_the_rules() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("scene-rules-hosted")?;
    let players = open_players(&Godot::find()?, &folder, &["host", "guest"], "nothing")?;
    let [mut host, mut guest]: [Player; 2] = players
        .try_into()
        .map_err(|_| Failure::new("expected two players"))?;
    let port = free_udp_port()?;
    host.run(&format!("SyncedSession.host({{port = {port}}})"))?;
    host.until("SyncedSession.is_joined()")?;
    guest.run(&unindented(CHANGED_VAULT))?;
    guest.run(&format!(
        "SyncedSession.connect_to_server(\"synced://127.0.0.1:{port}\")"
    ))?;
    guest.until("SyncedSession.is_joined() and is_settled()")?;
    // Mint before the host's scene restricts minting to minters.
    guest.run(&mint("early"))?;
    guest.until("is_settled() and labelled(\"early\").size() == 1")?;
    host.run(VAULT)?;
    guest.until("labelled(\"early\").is_empty()")?;
    assert_vault_follows_the_scene_rules(&mut guest, &mut host)?;
    assert_minting_is_rejected(&mut guest)?;
    host.run(&mint("official"))?;
    guest.until("labelled(\"official\").size() == 1")?;
    host.until("labelled(\"\").size() == 3")?;
    guest.quit_expecting(&[MINTING_REFUSED])?;
    host.quit()
}

#[test]
fn a_hosting_game_decides_anchors_first_values_and_the_number_of_spawns() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("scene-rules-casino-hosted")?;
    let (host, guest) = cheat_in_the_casino(&session)?;
    // The guest declares its card again, unless the host's own declaration reaches it first.
    let rejected = Some("the server rejected the node").filter(|text| guest.count_in_log(text) > 0);
    guest.quit_expecting(&Vec::from_iter(
        rejected.into_iter().chain([OVER_THE_LIMIT]),
    ))?;
    session.end([host])
}

#[test]
fn exported_rules_decide_anchors_first_values_and_the_number_of_spawns() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("scene-rules-casino-export")?;
    let rules = folder.join("scene_rules.json");
    export(&folder, &rules)?;
    let options = game_server()
        .set("scene_rules_file", rules.display())
        .set("host_rights", true);
    let session = GameSession::begin_with("scene-rules-casino", &options)?;
    let (host, guest) = cheat_in_the_casino(&session)?;
    guest.quit_expecting(&["the server rejected the node", OVER_THE_LIMIT])?;
    session.end([host])
}

/// A modified game opens the level before the host, without the private deck above the card. It
/// then spawns too many scenes, with values that only the server may write.
fn cheat_in_the_casino(session: &GameSession) -> Outcome<(Player, Player)> {
    let [mut host, mut guest] = session.join_all(["host", "guest"], "nothing")?;
    let casino = "var casino: Node = load(\"res://things/casino.tscn\").instantiate()";
    guest.run(&format!(
        "{casino}\ncasino.get_node(\"Deck/SyncedNode\").free()\n\
         casino.get_node(\"Deck\").set_script(null)\n\
         casino.get_node(\"Gamblers\").limit_per_player = 0\nplayer.add_child(casino)\n\
         for frame in 2: await player.get_tree().process_frame"
    ))?;
    guest.until("is_settled()")?;
    host.run(&format!("{casino}\nplayer.add_child(casino)"))?;
    let card = "player.get_node(\"Casino/Deck/Card\")";
    host.until(&format!("is_settled() and not {card}.synced.is_pending()"))?;
    host.run(&format!(
        "SyncedTransaction.new().set_property({card}.synced, \"label\", \"ace\").commit()"
    ))?;
    host.until(&format!("is_settled() and {card}.label == \"ace\""))?;

    guest.run(
        "player.get_node(\"Casino\").child_entered_tree.connect(\
         func(node: Node) -> void: node.get_node(\"Purse\").label = \"rich\")",
    )?;
    guest.run(
        "for count in 3: player.get_node(\"Casino/Gamblers\").spawn(\"res://things/gambler.tscn\", \
         {label = \"master\", position = Vector3.UP})",
    )?;
    guest.until("journal.count(\"mutation_rejected\") == 2")?;
    assert_eq!(
        guest.get::<String>("journal.last(\"mutation_rejected\")[1]")?,
        "spawn_limit"
    );
    assert_eq!(guest.count_in_log(OVER_THE_LIMIT), 1);
    for player in [&mut guest, &mut host] {
        player.until(
            "labelled(\"novice\").size() == 1 and labelled(\"poor\").size() == 1 and \
             one(\"novice\").position == Vector3.UP and \
             player.get_node(\"Casino/Sign\").position == Vector3(1, 2, 3)",
        )?;
    }
    assert_eq!(guest.get::<String>(&format!("{card}.label"))?, "blank");
    Ok((host, guest))
}

/// Makes the modified game attempt the changes that only its own scene allows.
fn assert_vault_follows_the_scene_rules(changed: &mut Player, honest: &mut Player) -> Outcome {
    let (door, bell) = (
        "player.get_node(\"Vault/Door\")",
        "player.get_node(\"Vault/Bell\")",
    );
    for player in [&mut *changed, &mut *honest] {
        player.until(&format!("{door}.label == \"locked\""))?;
    }
    changed.run(&format!("{door}.label = \"open\""))?;
    changed.until(&format!(
        "journal.of({door}.get_node(\"SyncedNode\"), \"write_rejected\").size() == 1 and \
         {door}.label == \"locked\""
    ))?;
    honest.run(&format!("{bell}.label = \"rings\""))?;
    changed.until(&format!("{bell}.label == \"rings\""))?;
    honest.until(&format!("{door}.label == \"locked\""))
}

fn mint(label: &str) -> String {
    format!(
        "player.get_node(\"Vault/Mint\").spawn(\"res://things/thing.tscn\", {{label = {label:?}}})"
    )
}

/// Makes a player without permission try to mint twice.
fn assert_minting_is_rejected(player: &mut Player) -> Outcome {
    player.run("journal.all(\"mutation_rejected\").clear()")?;
    player.run(&mint("forged"))?;
    player.run(&mint("forged"))?;
    player
        .until("journal.count(\"mutation_rejected\") == 2 and labelled(\"forged\").is_empty()")?;
    let (_, code, message): (u64, String, String) =
        player.get("journal.last(\"mutation_rejected\")")?;
    assert_eq!(code, "role_missing");
    let reason = "/root/Player/Vault/Mint requires the role \"minter\"";
    assert!(message.contains(reason), "{message}");
    assert_eq!(
        player.count_in_log(MINTING_REFUSED),
        1,
        "the error must be logged once"
    );
    Ok(())
}

/// Makes the modified game spawn a node that anyone may write, from inside a spawned scene.
fn assert_only_the_owner_writes_nested_spawns(
    changed: &mut Player,
    honest: &mut Player,
) -> Outcome {
    changed.run(&unindented(
        "var press: Node = player.get_node(\"Vault/Presses\").spawn(\"res://things/press.tscn\")
        var changed: PackedScene = load(\"res://things/open_thing.tscn\")
        changed.take_over_path(\"res://things/thing.tscn\")
        press.get_node(\"Tray\").spawn(\"res://things/thing.tscn\", {label = \"pressed\"})",
    ))?;
    honest.until("labelled(\"pressed\").size() == 1")?;
    honest.run(
        "SyncedTransaction.new().set_property(labelled(\"pressed\")[0].synced, \"label\", \
         \"mine\").commit()",
    )?;
    honest.until("journal.count(\"mutation_rejected\") == 1")?;
    let (_, code, _): (u64, String, String) = honest.get("journal.last(\"mutation_rejected\")")?;
    assert_eq!(code, "not_owner");
    Ok(())
}

/// Exports the rules of the players' project as the guide describes.
pub(crate) fn export(folder: &Path, rules: &Path) -> Outcome {
    let command = CodeBlock::in_language(PAGE, "sh", "export_scene_rules.gd")?.code;
    let command = command.replace("build/scene_rules.json", &rules.display().to_string());
    let project = folder::repository().join("tests/godot/e2e");
    // Imports the project.
    let _: Command = Godot::find()?.headless(&project, &folder.join("home"))?;
    let mut shell = shell(folder, command.trim_end())?;
    shell
        .current_dir(project)
        .env("XDG_DATA_HOME", folder.join("data"));
    let mut exporter = Process::spawn("the export", &mut shell, &folder.join("export.log"))?;
    let status = exporter.wait(EXPORT_TIME_MAX)?;
    if status.success() && rules.is_file() {
        return Ok(());
    }
    Err(exporter.failure(&format!("ended with {status}")))
}

fn unindented(code: &str) -> String {
    let lines: Vec<_> = code.lines().map(str::trim_start).collect();
    lines.join("\n")
}
