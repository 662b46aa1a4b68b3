//! What a server keeps by default, and the starts that would hide it.

use std::{
    fs,
    path::{Path, PathBuf},
};

use synced_harness::{cluster::forge_boot_id, server::SyncedServer};
use synced_protocol::value::Value::Int;

use crate::{
    operating::ask,
    player_data::{coins, set_coins},
    rooms::done,
    support::{files, folder, log, serve, serve_by, stop, synced},
};

const SERVE: &str = "serve --listen 127.0.0.1:0 --until-input-ends";

/// Runs a command that must fail with this exit code, and whose error must have all these parts.
fn fails(folder: &Path, command: &str, code: i32, parts: &[&str]) {
    let (text, found) = ask(folder, &Vec::from_iter(command.split(' ')));
    assert_eq!(found, Some(code), "{command}: {text}");
    for part in parts {
        assert!(text.contains(part), "{command}: no {part} in {text}");
    }
}

/// Checks that a server with these flags refuses to start.
fn refuses(folder: &Path, flags: &str, code: i32, parts: &[&str]) {
    fails(folder, &format!("{SERVE} --game cups {flags}"), code, parts);
}

/// Lets a server with these flags confirm 50 coins.
fn earn(folder: &Path, flags: &[&str]) {
    let server = serve(folder, flags);
    set_coins(&server, 50);
    stop(server);
}

fn assert_coins(folder: &Path, flags: &[&str], expected: i64) {
    let server = serve(folder, flags);
    assert_eq!(coins(&server), Int(expected), "{flags:?}");
    stop(server);
}

fn fingerprint(folder: &Path, flags: &[&str]) -> String {
    serve(folder, flags).fingerprint().to_owned()
}

fn subfolders<const N: usize>(folder: &Path, names: [&str; N]) -> [PathBuf; N] {
    names.map(|name| {
        fs::create_dir(folder.join(name)).unwrap();
        folder.join(name)
    })
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

#[test]
fn coins_rooms_and_bans_outlast_a_stop_a_kill_and_a_new_version() {
    let folder = folder("kept-by-default");
    let server = serve(&folder, &[]);
    set_coins(&server, 50);
    done(&folder, "rooms create --code KWDMXB --persistent");
    done(&folder, "players kick --address 203.0.113.7 --ban 2d");
    drop(server);
    for flags in [&[][..], &[], &["--game-version", "2"]] {
        let server = serve(&folder, flags);
        assert!(done(&folder, "rooms").contains("KWDMXB"));
        assert!(done(&folder, "status").contains("203.0.113.7"));
        if flags.is_empty() {
            assert_eq!(coins(&server), Int(50));
        }
        stop(server);
    }
}

#[test]
fn each_game_has_its_own_world_inside_the_data_folder() {
    let folder = folder("a-world-per-game");
    earn(&folder, &[]);
    for game in ["Cups", "../../cups"] {
        let server = serve(&folder, &["--game", game]);
        assert!(!done(&folder, "rooms").contains("players' data"), "{game}");
        stop(server);
    }
    assert_eq!(
        folder
            .join("synced-data/worlds")
            .read_dir()
            .unwrap()
            .count(),
        3
    );
    assert_eq!(folder.read_dir().unwrap().count(), 1);
    assert_coins(&folder, &[], 50);
    let parts = ["several games", "--world-dir", "synced-data/worlds/cups-"];
    fails(&folder, "maintenance set-time", 3, &parts);
    fs::write(folder.join("two.toml"), "[[games]]\nname = 'cups'").unwrap();
    refuses(
        &folder,
        "--game plates --config two.toml",
        3,
        &["has a world"],
    );
}

#[test]
fn a_temporary_world_is_forgotten_and_leaves_the_saved_one_alone() {
    let folder = folder("temporary-world");
    earn(&folder, &[]);
    let worlds = folder.join("synced-data/worlds");
    let before = files(&worlds);
    let server = serve(&folder, &["--temporary-world"]);
    assert_eq!(coins(&server), Int(0));
    set_coins(&server, 7);
    stop(server);
    fs::write(folder.join("server.toml"), "temporary_world = true").unwrap();
    assert_coins(&folder, &["--config", "server.toml"], 0);
    assert!(files(&worlds) == before);
    refuses(&folder, "--temporary-world --world-dir w", 3, &["both set"]);
}

#[test]
fn a_second_server_in_a_data_folder_is_refused_and_commands_reach_the_first() {
    let folder = folder("two-servers");
    let first = serve(&folder, &[]);
    done(&folder, "rooms create --code KWDMXB --persistent");
    let data = folder.join("synced-data");
    for flags in [
        "--game cups",
        "--game plates",
        "--world-dir test",
        "--temporary-world",
    ] {
        refuses(&folder, flags, 7, &[text(&data), "--data-dir"]);
    }
    assert!(!folder.join("test").exists());
    assert!(done(&folder, "rooms").contains("KWDMXB"));
    stop(first);
}

#[test]
fn a_world_may_share_the_data_folder() {
    let folder = folder("one-folder");
    earn(&folder, &["--world-dir", "synced-data"]);
    assert_coins(&folder, &["--world-dir", "synced-data"], 50);
}

#[test]
fn a_world_refuses_other_keys_and_follows_its_own() {
    let folder = folder("own-keys");
    let [world, own, moved] = ["world", "own", "moved"].map(|name| folder.join(name));
    earn(&folder, &["--world-dir", "world", "--data-dir", "own"]);
    stop(serve(&folder, &["--data-dir", "other"]));
    let before = files(&folder);
    for wrong in ["other", "new"] {
        let path = folder.join(wrong);
        let parts = [text(&world), text(&own), text(&path)];
        refuses(
            &folder,
            &format!("--world-dir world --data-dir {wrong}"),
            5,
            &parts,
        );
    }
    let backup = "rooms backup saved --game-version 1 --world-dir world --directory other";
    fails(&folder, backup, 5, &[text(&own)]);
    assert!(files(&folder) == before);

    fs::rename(&own, &moved).unwrap();
    assert_coins(
        &folder,
        &["--world-dir", "world", "--data-dir", "moved"],
        50,
    );
    refuses(&folder, "--world-dir world", 5, &[text(&moved)]);
}

#[test]
fn a_world_whose_files_are_lost_continues_only_when_the_operator_says_so() {
    let folder = folder("lost-keys");
    let flags = ["--world-dir", "world"];
    earn(&folder, &flags);
    let away = folder.join("away");
    for (lost, code, advice) in [
        ("synced-data", 5, "keys.toml"),
        ("synced-data/ca.pem", 5, "keys.toml"),
        ("world/resume.key", 5, "keys.toml"),
        ("world/replica-0", 7, "from a backup"),
    ] {
        fs::rename(folder.join(lost), &away).unwrap();
        refuses(&folder, "--world-dir world", code, &[advice]);
        fs::rename(&away, folder.join(lost)).unwrap();
    }
    fs::write(folder.join("world/keys.toml"), b"\xff").unwrap();
    refuses(&folder, "--world-dir world", 7, &["keys.toml is damaged"]);

    fs::remove_dir_all(folder.join("synced-data")).unwrap();
    fs::remove_file(folder.join("world/keys.toml")).unwrap();
    let server = serve(&folder, &flags);
    assert!(done(&folder, "rooms").contains("players' data"));
    stop(server);
    assert!(log(&folder).contains("gets new keys"));
}

#[test]
fn a_world_without_a_record_adopts_its_keys() {
    let folder = folder("adopted-keys");
    let flags = ["--world-dir", "world"];
    earn(&folder, &flags);
    fs::remove_file(folder.join("world/keys.toml")).unwrap();
    assert_coins(&folder, &flags, 50);
    assert!(!log(&folder).contains("new keys"));
    refuses(
        &folder,
        "--world-dir world --data-dir new",
        5,
        &["synced-data"],
    );
}

#[test]
fn a_configuration_finds_its_data_from_any_directory() {
    for (name, settings) in [("default", ""), ("given", "world_dir = 'world'")] {
        let folder = folder(&format!("any-directory-{name}"));
        let [etc, first, second, trial] = subfolders(&folder, ["etc", "first", "second", "trial"]);
        fs::write(etc.join("server.toml"), settings).unwrap();
        let flags = ["--config", "../etc/server.toml"];
        let own = fingerprint(&first, &flags);
        earn(&first, &flags);
        for elsewhere in [&second, &etc] {
            assert_eq!(fingerprint(elsewhere, &flags), own);
        }
        assert_coins(&second, &flags, 50);
        stop(serve(&trial, &[]));
        let parts = ["first/synced-data", "trial/synced-data", "set data_dir"];
        refuses(&trial, &flags.join(" "), 3, &parts);
    }
}

#[test]
fn a_configuration_that_has_left_no_note_finds_its_keys_or_is_refused() {
    let folder = folder("no-note");
    let [etc, first, second] = subfolders(&folder, ["etc", "first", "second"]);
    fs::write(etc.join("server.toml"), "world_dir = 'world'").unwrap();
    let own = fingerprint(&first, &["--world-dir", "../etc/world"]);
    let flags = ["--config", "../etc/server.toml"];
    fs::remove_file(etc.join("world/keys.toml")).unwrap();
    refuses(
        &second,
        &flags.join(" "),
        3,
        &["etc/world", "second/synced-data"],
    );
    assert_eq!(fingerprint(&first, &flags), own);

    fs::rename(first.join("synced-data"), etc.join("synced-data")).unwrap();
    assert_eq!(fingerprint(&second, &flags), own);
    fs::rename(&etc, folder.join("moved")).unwrap();
    assert_eq!(
        fingerprint(&second, &["--config", "../moved/server.toml"]),
        own
    );
}

#[test]
fn commands_find_the_default_world_of_a_stopped_server_and_restore_one() {
    let folder = folder("stopped-default");
    fails(&folder, "maintenance set-time", 3, &["found no world"]);
    earn(&folder, &[]);
    done(&folder, "maintenance set-time");
    fails(&folder, "rooms backup saved", 8, &["--game-version"]);
    done(&folder, "rooms backup saved --game-version=");
    let restore = "rooms restore saved --data-dir";
    fails(
        &folder,
        &format!("{restore} synced-data"),
        7,
        &["not empty"],
    );
    done(&folder, &format!("{restore} new"));
    done(&folder, "maintenance set-time --directory new");
    assert_coins(&folder, &["--data-dir", "new"], 50);

    done(&folder, &format!("{restore} keys --world-dir world"));
    let keys = folder.join("keys");
    refuses(
        &folder,
        "--world-dir world --data-dir lost",
        5,
        &[text(&keys)],
    );
}

#[test]
fn a_default_cluster_continues_after_its_machine_has_crashed() {
    let folder = folder("cluster-reboot");
    done(
        &folder,
        "cluster init --game cups --servers 1 --base-port 0",
    );
    let start = || -> SyncedServer {
        let config = ["serve", "--config", "synced-cluster/server-1/server.toml"];
        serve_by(&mut synced(&folder, &config))
    };
    set_coins(&start(), 50);
    forge_boot_id(&folder.join("synced-cluster/server-1/data/replica-0")).unwrap();
    let server = start();
    assert_eq!(coins(&server), Int(50));
    assert!(log(&folder).contains("ended in a machine crash"));
}
