//! A released game keeps its URL, its identity and its data while its service changes.

use std::process::Command;

use synced_harness::{
    Outcome,
    cluster::{CLUSTER_TIME_MAX, ClusterOptions, SyncedCluster, reserve_ports},
    code_blocks::CodeBlock,
    folder,
    game_session::{GAME_NAME, open_players},
    godot::Godot,
    player::Player,
    server::{self, ServerOptions, SyncedServer},
};
use synced_transport::{CERTIFICATE_FILE, KEY_FILE, ServerIdentity};

use crate::player_data::{PROGRESS, has, play, with_progress};

const PAGE: &str = "addons/synced_node/docs/growing.md";

/// Returns the room's code and the player's identity.
fn enter(player: &mut Player, url: &str) -> Outcome<(String, String)> {
    let options = format!("{{persistent = true, password = 'pw', server_url = {url:?}}}");
    let code = player.get(&format!(
        "await SyncedSession.join_or_create_room('home', {options})"
    ))?;
    player.until(&format!(
        "SyncedSession.is_joined() and is_settled() and {PROGRESS}.data.is_loaded()"
    ))?;
    Ok((code, player.get("SyncedSession.get_player_identity()")?))
}

fn leave(player: &mut Player) -> Outcome {
    player.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
    player.until(&has(0, "[]", 0))
}

#[test]
fn one_server_grows_to_three_and_changes_its_certificates_under_an_unchanged_game() -> Outcome {
    let folder = folder::fresh("growing")?;
    let (port, _reservation) = reserve_ports().unwrap();
    let options = ServerOptions::new(GAME_NAME, "1.0")
        .at(([127, 0, 0, 1], port).into())
        .set("public_host", "localhost")
        .set("temporary_world", false);
    let first = SyncedServer::start(&folder, &options)?;
    let url = first.invitation().to_owned();
    let mut ann =
        with_progress(open_players(&Godot::find()?, &folder, &["ann"], "nothing")?.remove(0))?;
    ann.run("SyncedSession.game_version = '1.0'")?;
    let released = enter(&mut ann, &url)?;
    play(&mut ann)?;
    leave(&mut ann)?;

    let guide = CodeBlock::in_language(PAGE, "sh", "synced rooms backup")?
        .code
        .replace("\\\n", "");
    let guide = guide.replace("/var/lib/synced/data", "server");
    let mut backup = Command::new(server::program()?);
    backup
        .args(guide.lines().next().unwrap().split_whitespace().skip(1))
        .current_dir(&folder);
    assert_eq!(
        backup.output().unwrap().status.code(),
        Some(7),
        "the server still runs"
    );
    first.stop()?;
    let output = backup.output().unwrap();
    assert!(output.status.success(), "{output:?}");

    let public = folder.join("public");
    ServerIdentity::load_or_create(&public).unwrap();
    let options = ClusterOptions::new(GAME_NAME, "1.0")
        .servers(3)
        .on_hosts(Vec::new(), port)
        .set("certificate_file", public.join(CERTIFICATE_FILE).display())
        .set("key_file", public.join(KEY_FILE).display());
    let mut cluster = SyncedCluster::restore(&folder, &options, &folder.join("last.backup"))?;
    (1..=3).try_for_each(|server| cluster.run(server))?;
    cluster.leader()?;
    assert_eq!(enter(&mut ann, &url)?, released);
    ann.until(&has(1, "['hat']", 7))?;

    cluster.run_command(&["cluster", "renew"])?;
    for server in 1..=3 {
        let text = "the server certificate was replaced";
        cluster
            .process(server)?
            .wait_for_line(text, CLUSTER_TIME_MAX, |line| {
                line.contains(text).then_some(())
            })?;
    }
    // The session outlasts the renewal, and the only server that its URL names.
    cluster.stop(1)?;
    ann.run(&format!("{PROGRESS}.buy('map', 1)"))?;
    let stored = has(0, "['hat', 'map']", 7);
    ann.until(&stored)?;
    cluster.run(1)?;
    leave(&mut ann)?;
    assert_eq!(enter(&mut ann, &url)?, released);
    ann.until(&stored)?;
    ann.quit()?;
    cluster.end()
}
