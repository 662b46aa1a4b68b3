//! A device keeps what it has confirmed: through kills, failing disks, several instances of the
//! game, and updates of the addon.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

use serde_json::Value;
use synced_harness::{
    Failure, Outcome, folder, game_session::GameSession, golden, lockstep::in_lockstep,
    player::Player,
};

use crate::player_data::{ADD_REWARDS, PROGRESS, REWARDS, has, with_progress};

/// The folder of slot 0.
const SAVE: &str = "user://synced_node/player_b44f9404cf4106a8";
const AS_EDITOR: [&str; 2] = ["--editor-pid", "1"];
const IDENTITY: &str = "SyncedSession.get_player_identity()";

/// Starts a game in the user folder that all of this test's instances share.
fn launch(session: &GameSession, name: &str, arguments: &[&str]) -> Outcome<Player> {
    let project = folder::repository().join("tests/godot/e2e");
    let home = session.folder().join("device");
    let mut command = session.godot().headless(&project, &home)?;
    command.args(arguments);
    let mut player = Player::start_by(command, name, session.folder())?.ready()?;
    player.run("open(\"nothing\")")?;
    Ok(player)
}

/// Adds the guide's data, and a list of all answers and failed assignments in their order.
fn with_data(player: Player) -> Outcome<Player> {
    let mut player = with_progress(player)?;
    player.run(&format!(
        "var told := []\nplayer.set_meta('told', told)\nplayer.set_meta('words', self)
SyncedSession.mutation_confirmed.connect(func(_seq: int) -> void: told.append('confirmed'))
SyncedSession.mutation_rejected.connect(func(_seq: int, code: String, _text: String) -> void:
\ttold.append(code))
SyncedSession.session_left.connect(func() -> void: told.append('left'))
{PROGRESS}.data.write_rejected.connect(func(code: String, _text: String) -> void:
\ttold.append('assignment: ' + code))"
    ))?;
    Ok(player)
}

fn start(session: &GameSession, name: &str) -> Outcome<Player> {
    with_data(launch(session, name, &[])?)
}

fn earn(coins: i32) -> String {
    format!(
        "SyncedTransaction.new().add_to_player_data({PROGRESS}.data, 'coins', {coins}, 0).commit()"
    )
}

/// Waits until a script has been told `count` things, and returns and forgets them.
fn told(player: &mut Player, count: usize) -> Outcome<Vec<String>> {
    player.until(&format!("player.get_meta('told').size() >= {count}"))?;
    let told = player.get("player.get_meta('told')")?;
    player.run("player.get_meta('told').clear()")?;
    Ok(told)
}

fn path(player: &mut Player, path: &str) -> Outcome<PathBuf> {
    player.get(&format!("ProjectSettings.globalize_path({path:?})"))
}

/// Keeps all instances from writing, as a slow disk would.
fn stall(save: &Path) -> Outcome<File> {
    folder::make(save)?;
    let lock = File::create(save.join("save.lock")).map_err(Failure::of("the lock"))?;
    lock.lock().map_err(Failure::of("the lock"))?;
    Ok(lock)
}

#[test]
fn confirmed_coins_survive_a_kill_alone_as_the_host_and_as_a_guest() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("device-kills")?;
    let host = session.join("host", "nothing")?;
    for (round, role) in [(0, "alone"), (1, "hosting"), (2, "guest")] {
        let mut player = start(&session, role)?;
        assert!(player.get::<bool>(&has(510 * round, "[]", 0))?, "{role}");
        match role {
            "hosting" => {
                player.run("SyncedSession.host({port = 0})\nawait SyncedSession.session_joined")?;
            }
            "guest" => session.connect(&mut player)?,
            _ => {}
        }
        let killed = player.run(&format!(
            "{}\nawait SyncedSession.mutation_confirmed\n{}\n\
             await SyncedSession.mutation_confirmed\nOS.kill(OS.get_process_id())",
            earn(10),
            earn(500)
        ));
        assert!(killed.is_err());
    }

    // The room still has the guest, with fewer coins than it now earns alone.
    let mut guest = start(&session, "returning")?;
    guest.run(&format!("{PROGRESS}.coins += 1"))?;
    session.connect(&mut guest)?;
    assert!(guest.get::<bool>("SyncedSession.has_returned()")?);
    guest.run(&earn(1))?;
    assert_eq!(told(&mut guest, 1)?, ["confirmed"]);
    assert!(guest.get::<bool>(&has(1532, "[]", 0))?);
    session.end([host, guest])
}

#[test]
fn answers_wait_for_the_disk_in_their_order_while_the_game_goes_on() -> Outcome {
    let session = GameSession::begin_hosted("device-order")?;
    let mut ann = start(&session, "ann")?;
    session.connect(&mut ann)?;
    let lock = stall(&path(&mut ann, SAVE)?)?;
    ann.run(&earn(5))?;
    ann.until(&has(5, "[]", 0))?;
    ann.run("SyncedTransaction.new().despawn(synced('0')).commit()")?;
    ann.until("not world.has_node('0')")?;
    ann.run(&[earn(-9), earn(4)].join("\n"))?;
    ann.run("SyncedSession.leave()\nfor frame in 10: await player.get_tree().process_frame")?;
    assert!(told(&mut ann, 0)?.is_empty());
    assert!(ann.get::<bool>(&has(5, "[]", 0))?);
    assert!(ann.get::<bool>("journal.count('transaction_decided') == 0")?);
    drop(lock);
    let expected = [
        "confirmed",
        "confirmed",
        "out_of_bounds",
        "confirmed",
        "left",
    ];
    assert_eq!(told(&mut ann, 5)?, expected);
    session.end([ann])
}

#[test]
fn a_change_that_cannot_be_written_is_undone_and_reported() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("device-full")?;
    let mut ann = start(&session, "ann")?;
    ann.run(&earn(5))?;
    assert_eq!(told(&mut ann, 1)?, ["confirmed"]);
    // Permissions would not stop a test that runs as root.
    let obstacle = path(&mut ann, SAVE)?.join("progress.txt.draft");
    folder::make(&obstacle)?;
    ann.run(&format!("{PROGRESS}.buy('hat', 2)"))?;
    assert_eq!(told(&mut ann, 1)?, ["not_saved"]);
    ann.run(&format!("{PROGRESS}.record_score(7)"))?;
    assert_eq!(told(&mut ann, 1)?, ["assignment: not_saved"]);
    assert!(ann.get::<bool>(&has(5, "[]", 0))?);

    fs::remove_dir(obstacle).map_err(Failure::of("the obstacle"))?;
    ann.run(&format!("{PROGRESS}.buy('hat', 4)"))?;
    assert_eq!(told(&mut ann, 1)?, ["confirmed"]);
    ann.kill()?;
    let mut ann = start(&session, "again")?;
    assert!(ann.get::<bool>(&has(1, "[\"hat\"]", 0))?);
    session.end([ann])
}

#[test]
fn a_damaged_or_newer_file_is_refused_and_left_unchanged() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("device-damaged")?;
    let mut running = start(&session, "running")?;
    running.run(&earn(5))?;
    assert_eq!(told(&mut running, 1)?, ["confirmed"]);
    let file = path(&mut running, SAVE)?.join("progress.txt");
    let text = fs::read_to_string(&file).map_err(Failure::of("the save"))?;
    let cut = &text[..=text.trim_end().rfind('\n').unwrap()];
    for (name, bad) in [("cut", cut), ("newer", &text.replacen(" 1\n", " 2\n", 1))] {
        fs::write(&file, bad).map_err(Failure::of("the save"))?;
        let mut later = start(&session, name)?;
        for player in [&mut running, &mut later] {
            player.run(&earn(1))?;
            assert_eq!(told(player, 1)?, ["not_saved"]);
        }
        later.quit_expecting(&["it is damaged, or from a newer version"])?;
        assert_eq!(fs::read_to_string(&file).unwrap(), bad);
    }
    session.end([running])
}

#[test]
fn two_instances_share_one_save_and_erase_nothing() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("device-shared")?;
    let mut both = [start(&session, "ann")?, start(&session, "ben")?];
    let save = path(&mut both[0], SAVE)?;
    // Each instance has made its change before it can learn of the other's.
    let race = |both: &mut [Player; 2], scripts: [String; 2], count| -> Outcome<Vec<String>> {
        let lock = stall(&save)?;
        for (player, script) in both.iter_mut().zip(scripts) {
            player.run(&script)?;
        }
        drop(lock);
        let mut all = [told(&mut both[0], count)?, told(&mut both[1], count)?].concat();
        all.sort();
        Ok(all)
    };
    let set = |property: &str, value: &str| {
        format!(
            "SyncedTransaction.new().set_player_data({PROGRESS}.data, '{property}', {value})\
             .commit()"
        )
    };
    let agree = |both: &mut [Player; 2], state: &str| {
        both.iter_mut().try_for_each(|player| player.until(state))
    };

    let many = format!("for coin in 5: {}", earn(10));
    assert_eq!(race(&mut both, [many.clone(), many], 5)?, ["confirmed"; 10]);
    agree(&mut both, &has(100, "[]", 0))?;
    let keys = [set("items", "['map']"), set("best_score", "7")];
    assert_eq!(race(&mut both, keys, 1)?, ["confirmed"; 2]);
    agree(&mut both, &has(100, "['map']", 7))?;
    let key = [set("best_score", "8"), set("best_score", "8")];
    assert_eq!(race(&mut both, key, 1)?, ["confirmed", "conflict"]);
    let spend = [earn(-60), earn(-60)];
    assert_eq!(race(&mut both, spend, 1)?, ["confirmed", "out_of_bounds"]);
    agree(&mut both, &has(40, "['map']", 8))?;

    // In one session they are two players, with one save.
    for player in &mut both {
        player.run(&format!(
            "{ADD_REWARDS}\n{REWARDS}.get_node('Data').player_loaded.connect(func(id: int) -> void:
\tplayer.set_meta('loaded', id))"
        ))?;
        session.connect(player)?;
    }
    let [mut ann, mut ben] = both;
    assert_ne!(ann.get::<String>(IDENTITY)?, ben.get::<String>(IDENTITY)?);
    ann.until("player.get_meta('loaded', 0) == 2")?;
    ann.run(&format!(
        "var data: SyncedPlayerData = {REWARDS}.get_node('Data')\n\
         SyncedTransaction.new().add_to_player_data(data, 'gems', 5, 0, INF, 2)\
         .add_to_player_data(data, 'gems', 5).add_to_player_data({PROGRESS}.data, 'coins', -1)\
         .commit()"
    ))?;
    let state = format!("{REWARDS}.gems == 10 and {}", has(39, "['map']", 8));
    ann.until(&state)?;
    ben.until(&state)?;
    ben.kill()?;
    ann.kill()?;
    let mut next = start(&session, "next")?;
    next.run(ADD_REWARDS)?;
    assert!(next.get::<bool>(&state)?);
    session.end([next])
}

#[test]
fn an_instance_has_the_identity_of_the_device_unless_another_is_on_that_server() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("device-identity")?;
    let visit = |player: &mut Player| {
        session.connect(player)?;
        player.get::<String>(IDENTITY)
    };
    let mut lingering = start(&session, "lingering")?;
    let first = visit(&mut lingering)?;
    let mut twin = launch(&session, "twin", &[])?;
    assert_ne!(visit(&mut twin)?, first);
    twin.quit()?;
    lingering.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
    lingering.run("SyncedSession.host({port = 0})\nawait SyncedSession.session_joined")?;
    let mut next = launch(&session, "next", &[])?;
    assert_eq!(visit(&mut next)?, first);
    session.end([lingering, next])
}

#[test]
fn the_instances_of_the_editor_have_a_save_each() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("device-editor")?;
    let mut instances = Vec::new();
    for (name, coins) in [("first", 1), ("second", 2)] {
        let mut player = with_data(launch(&session, name, &AS_EDITOR)?)?;
        player.run(&earn(coins))?;
        assert_eq!(told(&mut player, 1)?, ["confirmed"]);
        assert_eq!(player.get::<i32>(&format!("{PROGRESS}.coins"))?, coins);
        instances.push(player);
    }
    let mut exported = start(&session, "exported")?;
    assert!(exported.get::<bool>(&has(1, "[]", 0))?);
    let mut chosen = launch(&session, "chosen", &[])?;
    chosen.run("OS.set_environment('SYNCED_NODE_SLOT', '1')")?;
    let mut chosen = with_data(chosen)?;
    assert!(chosen.get::<bool>(&has(2, "[]", 0))?);
    instances.extend([exported, chosen]);
    session.end(instances)
}

/// `expected.json` has what the commit's own games have seen in each profile.
#[test]
fn the_files_of_released_commits_open_whole() -> Outcome {
    in_lockstep();
    for commit in ["9ce99ce0", "e24c2f5f"] {
        let session = GameSession::begin_hosted(&format!("device-{commit}"))?;
        let golden = golden::path(&format!("device-{commit}"));
        let text = fs::read_to_string(golden.join("expected.json")).map_err(Failure::of(commit))?;
        let profiles: Vec<Value> = serde_json::from_str(&text).unwrap();
        assert_eq!(profiles.len(), 3);
        let mut player = launch(&session, "player", &[])?;
        let user = path(&mut player, "user://synced_node")?;
        folder::copy_changed(&golden.join("synced_node"), &user).map_err(Failure::of(commit))?;
        let names: Vec<_> = profiles[0]["values"].as_object().unwrap().keys().collect();
        let variables: String = names.iter().map(|name| format!("var {name}\n")).collect();
        player.run(&format!(
            "var node := scripted(Node.new(), {:?})\nnode.name = 'Progress'\n\
             var data := SyncedPlayerData.new()\ndata.name = 'Data'\ndata.properties = {names:?}\n\
             node.add_child(data)\nplayer.add_child(node)",
            format!("extends Node\n{variables}")
        ))?;
        for profile in profiles {
            let own = profile["option"].to_string();
            // After a visit to another profile, the game reads the file that it has rewritten.
            for (option, added) in [(&*own, 0), ("'other'", 0), (&*own, 1)] {
                player.run(&format!(
                    "SyncedSession.host({{port = 0, identity = {option}}})\n\
                     await SyncedSession.session_joined"
                ))?;
                if option == own {
                    check_profile(&mut player, &profile, added)?;
                }
                player.run("SyncedSession.leave()\nawait SyncedSession.session_left")?;
            }
        }
        session.end([player])?;
    }
    Ok(())
}

/// Compares the game with a golden profile to whose coins `added` were added, and adds one more.
fn check_profile(player: &mut Player, profile: &Value, added: i32) -> Outcome {
    for (name, expected) in profile["values"].as_object().unwrap() {
        let less = if name == "coins" {
            format!(" - {added}")
        } else {
            String::new()
        };
        let seen: Value = player.get(&format!("var_to_str({PROGRESS}.{name}{less})"))?;
        assert_eq!(seen, *expected, "{name}");
    }
    assert_eq!(player.get::<Value>(IDENTITY)?, profile["identity"]);
    let blocked = "var_to_str(SyncedSession.moderation.get_blocked_players())";
    assert_eq!(player.get::<Value>(blocked)?, profile["blocked"]);
    player.run(&format!(
        "SyncedTransaction.new().add_to_player_data({PROGRESS}.get_node('Data'), 'coins', 1)\
         .commit()\nawait SyncedSession.mutation_confirmed"
    ))
}
