//! The guide to releases, with its commands and its script, on a real cluster.

use std::fs;

use synced_harness::{
    Failure, Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    code_blocks::CodeBlock,
    folder,
    game_session::{GAME_NAME, open_players},
    godot::Godot,
    player::Player,
};

const PAGE: &str = "addons/synced_node/docs/releases.md";
const SERVERS: [u16; 3] = [1, 2, 3];
const NOTICE: &str = "player.get_meta(\"notice\")";
const BELL: &str = "player.get_node(\"Vault/Bell\")";

#[test]
fn a_room_keeps_its_name_and_values_through_a_release_and_a_rollback() -> Outcome {
    let folder = folder::fresh("release-guide")?;
    let mut cluster = SyncedCluster::start(
        &folder,
        &ClusterOptions::new(GAME_NAME, "1.0")
            .servers(3)
            .set("host_rights", true),
    )?;
    let mut ann = open_players(&Godot::find()?, &folder, &["ann"], "nothing")?.remove(0);
    ann.add_latency()?;
    let script = CodeBlock::find(PAGE, "extends Label")?.code;
    ann.run(&format!(
        "player.set_meta(\"notice\", scripted(Label.new(), {script:?}))\n\
         player.add_child({NOTICE})"
    ))?;
    let code = enter_home(&mut ann, &cluster, "1.0")?;
    let new = CodeBlock::in_language(PAGE, "toml", "game_version")?.code;
    let old = new.replace("2.0", "1.0");
    let is_told = format!(
        "{NOTICE}.visible and {NOTICE}.text.ends_with(\" minutes. Version 2.0 is coming.\")"
    );
    for (from, to, version) in [(&old, &new, "2.0"), (&new, &old, "1.0")] {
        ann.run(&format!(
            "{BELL}.label = \"before {version}\"\nawait SyncedSession.mutation_confirmed"
        ))?;
        run_step(&cluster, "announce", version)?;
        ann.until(&is_told)?;
        run_step(&cluster, "backup", version)?;
        restart_with(&mut cluster, from, to)?;
        ann.until("SyncedSession.get_error_code() == \"other_version\"")?;
        ann.run(&format!(
            "player.get_node(\"Vault\").free()\n{NOTICE}.hide()"
        ))?;
        assert_eq!(enter_home(&mut ann, &cluster, version)?, code);
        ann.until(&format!(
            "{is_told} and {BELL}.label == \"before {version}\""
        ))?;
        let minutes: u32 = ann.get(&format!("int({NOTICE}.text.split(\" \")[2])"))?;
        assert!((1..=10).contains(&minutes), "{minutes}");
        run_step(&cluster, "cancel", version)?;
        ann.until(&format!("not {NOTICE}.visible"))?;
    }
    let loss = "\"color\" was removed, and its value stays dormant";
    let files = fs::read_dir(&folder).map_err(Failure::of("list the logs"))?;
    let logs: String = files
        .filter_map(|file| fs::read_to_string(file.ok()?.path()).ok())
        .collect();
    assert!(
        logs.lines()
            .any(|line| ["WARN", &code, loss].iter().all(|text| line.contains(text)))
    );
    ann.quit()?;
    cluster.end()
}

/// Opens a fresh scene, whose bell has another property in version 2.0. Returns the room's code.
fn enter_home(player: &mut Player, cluster: &SyncedCluster, version: &str) -> Outcome<String> {
    player.run(&format!(
        r#"SyncedSession.game_version = "{version}"
var vault: Node = load("res://things/vault.tscn").instantiate()
if SyncedSession.game_version == "2.0":
	vault.get_node("Bell/SyncedNode").confirmed_properties = ["color", "label"]
player.add_child(vault)"#
    ))?;
    let options = format!("{{persistent = true, server_url = {:?}}}", cluster.url());
    let code = player.get(&format!(
        "await SyncedSession.join_or_create_room(\"home\", {options})"
    ))?;
    player.until("SyncedSession.is_joined() and is_settled()")?;
    Ok(code)
}

/// Runs the guide's command that contains `word`. A backup is named after the next version.
fn run_step(cluster: &SyncedCluster, word: &str, version: &str) -> Outcome {
    let line = CodeBlock::in_language(PAGE, "sh", word)?
        .code
        .replace("before-2.0", &format!("before-{version}"));
    let mut parts = line.split('"');
    let words = parts.next().unwrap_or_default().split_whitespace().skip(1);
    let arguments: Vec<_> = words.chain(parts.next()).collect();
    let output = cluster
        .command(&arguments)
        .current_dir(cluster.directory())
        .output()
        .map_err(Failure::of(&line))?;
    assert!(output.status.success(), "{line}: {output:?}");
    Ok(())
}

fn restart_with(cluster: &mut SyncedCluster, from: &str, to: &str) -> Outcome {
    SERVERS.into_iter().try_for_each(|id| cluster.stop(id))?;
    let files = SERVERS.map(|id| cluster.folder(id).join("server.toml"));
    for file in files
        .into_iter()
        .chain([cluster.directory().join("cluster.toml")])
    {
        fs::read_to_string(&file)
            .and_then(|text| fs::write(&file, text.replace(from, to)))
            .map_err(Failure::of(file.display()))?;
    }
    SERVERS.into_iter().try_for_each(|id| cluster.run(id))?;
    cluster.leader().map(drop)
}
