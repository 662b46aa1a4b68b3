//! A released game connects to a cluster that was restored at other addresses.

use synced_harness::{
    Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    game_session::{GAME_NAME, open_players},
    godot::Godot,
    player::Player,
};

const BELL: &str = "player.get_node(\"Vault/Bell\")";

#[test]
fn a_player_keeps_its_identity_and_its_room_after_a_restore() -> Outcome {
    let folder = folder::fresh("backup-guide")?;
    let options = ClusterOptions::new(GAME_NAME, "1.0")
        .servers(3)
        .set("host_rights", true);
    let old = SyncedCluster::start(&folder, &options)?;
    let mut ann = open_players(&Godot::find()?, &folder, &["ann"], "nothing")?.remove(0);
    let before = enter_home(&mut ann, old.url())?;
    ann.run(&format!(
        "{BELL}.label = \"saved\"\nawait SyncedSession.mutation_confirmed"
    ))?;
    let file = folder.join("service.backup");
    old.run_command(&["rooms", "backup", file.to_str().unwrap()])?;
    ann.run(
        "SyncedSession.leave()\nawait SyncedSession.session_left\n\
         player.get_node(\"Vault\").free()",
    )?;

    let mut new = SyncedCluster::restore(&folder.join("new"), &options, &file)?;
    let (addresses, _) = new.url().split_once('#').unwrap_or_default();
    let (_, fingerprint) = old.url().split_once('#').unwrap_or_default();
    let url = format!("{addresses}#{fingerprint}");
    assert_ne!(url, old.url());
    old.end()?;
    (1..=3).try_for_each(|server| new.run(server))?;
    new.leader()?;
    assert_eq!(enter_home(&mut ann, &url)?, before);
    ann.until(&format!("{BELL}.label == \"saved\""))?;
    ann.quit()?;
    new.end()
}

/// Returns the room's code and the player's identity.
fn enter_home(player: &mut Player, url: &str) -> Outcome<(String, String)> {
    player.run(
        "SyncedSession.game_version = \"1.0\"\n\
         player.add_child(load(\"res://things/vault.tscn\").instantiate())",
    )?;
    let options = format!("{{persistent = true, password = \"pw\", server_url = {url:?}}}");
    let code = player.get(&format!(
        "await SyncedSession.join_or_create_room(\"home\", {options})"
    ))?;
    player.until("SyncedSession.is_joined() and is_settled()")?;
    let identity: String = player.get("SyncedSession.get_player_identity()")?;
    assert!(!identity.is_empty());
    Ok((code, identity))
}
