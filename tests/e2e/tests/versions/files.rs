//! Opens the logs, snapshots, backups, saved worlds and recordings of every format with `synced`.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use ring::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use serde_json::Value as Json;
use synced_client::SessionConfig;
use synced_harness::{
    Outcome,
    bot::Bot,
    cluster::CLUSTER_TIME_MAX,
    folder, golden,
    process::Process,
    server::{self, SyncedServer},
};
use synced_protocol::{
    room::{Password, RoomRequest},
    versions::Format,
};
use synced_server_core::{BackupFile, without_players};

use crate::scene::{self, GAME};

const ROOM: &str = "KWDMXB";
const NEWEST: u8 = Format::NEWEST.number();
const RESTORE: &str = "rooms restore service.backup --without-authority --world-dir";

fn synced(folder: &Path, line: &str) -> Command {
    let mut command = Command::new(server::program().unwrap());
    command.args(line.split(' ')).current_dir(folder);
    command
}

/// Returns the output of a command that succeeds, and the error of one that fails.
fn run(folder: &Path, line: &str) -> Result<String, String> {
    let output = synced(folder, line).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    if output.status.success() {
        Ok(text(output.stdout))
    } else {
        Err(text(output.stderr))
    }
}

fn serving(world: &str) -> String {
    format!(
        "serve --game {} --game-version {} --listen 127.0.0.1:0 --world-dir {world}",
        GAME.0, GAME.1
    )
}

fn serve(folder: &Path, world: &str) -> Outcome<SyncedServer> {
    SyncedServer::of(Process::spawn(
        "synced",
        &mut synced(folder, &serving(world)),
        &folder.join("server.log"),
    )?)
}

fn play(server: &SyncedServer) -> Outcome {
    let room = RoomRequest::Code {
        code: ROOM.parse().unwrap(),
        password: Password::default(),
    };
    let mut bot = Bot::join(
        &server.url(),
        SessionConfig {
            room,
            ..Bot::config(GAME.0, GAME.1, "Ann")
        },
    )?;
    for transaction in scene::transactions(bot.player()) {
        bot.confirm(transaction)?;
    }
    bot.leave().map(drop)
}

/// Returns the format of a saved world, and how many plays it has when a hosting game loads it.
fn load(file: &Path) -> (u8, usize) {
    let (_, parts) = BackupFile::parse(&fs::read(file).unwrap()).unwrap();
    (
        Format::of_all(&parts).unwrap().number(),
        scene::count_complete(&without_players(&parts).unwrap()),
    )
}

/// Like [`load`], for the room of the running server.
fn served(folder: &Path) -> (u8, usize) {
    run(folder, &format!("rooms backup served.json --room {ROOM}")).unwrap();
    load(&folder.join("served.json"))
}

/// Returns the content of each file below a folder by its relative path, without keys and locks.
fn contents(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(folder).unwrap().flatten() {
        let (name, path) = (PathBuf::from(entry.file_name()), entry.path());
        if path.is_dir() {
            files.extend(
                contents(&path)
                    .into_iter()
                    .map(|(file, bytes)| (name.join(file), bytes)),
            );
        } else if !["lock", "resume.key"]
            .iter()
            .any(|other| name.ends_with(other))
        {
            files.insert(name, fs::read(path).unwrap());
        }
    }
    files
}

fn copy(from: &Path, to: &Path) {
    for (file, bytes) in contents(from) {
        fs::create_dir_all(to.join(&file).parent().unwrap()).unwrap();
        fs::write(to.join(file), bytes).unwrap();
    }
}

fn golden_copy(test: &str, format: u8) -> Outcome<PathBuf> {
    let folder = folder::fresh(&format!("golden-{test}-{format}"))?;
    copy(&golden::path(&format!("format-{format}")), &folder);
    Ok(folder)
}

fn formats() -> impl Iterator<Item = u8> {
    Format::ALL.into_iter().map(Format::number)
}

/// The first play ends up in snapshots, and the second one in the log after them.
#[test]
fn the_newest_format_has_golden_files() -> Outcome {
    let (folder, name) = (folder::fresh("golden-files")?, format!("format-{NEWEST}"));
    let server = serve(&folder, "first")?;
    run(&folder, &format!("rooms create --persistent --code {ROOM}")).unwrap();
    run(&folder, "players kick --address 192.0.2.1 --ban 365d").unwrap();
    play(&server)?;
    run(&folder, "rooms backup service.backup --without-authority").unwrap();
    server.stop()?;
    run(&folder, &format!("{RESTORE} world")).unwrap();

    let server = serve(&folder, "world")?;
    let mut record = synced(&folder, &format!("rooms record room.synrec --room {ROOM}"));
    let mut recorder = Process::spawn("the recorder", &mut record, &folder.join("recorder.log"))?;
    let await_recorded = |plays| {
        let deadline = std::time::Instant::now() + CLUSTER_TIME_MAX;
        while recorded_plays(&folder) != Ok(plays) {
            assert!(
                std::time::Instant::now() < deadline,
                "{:?}",
                recorded_plays(&folder)
            );
        }
    };
    await_recorded(1);
    play(&server)?;
    await_recorded(2);
    recorder.stop(CLUSTER_TIME_MAX)?;
    run(
        &folder,
        &format!("rooms backup saved_world.json --room {ROOM}"),
    )
    .unwrap();
    assert_eq!(served(&folder), (NEWEST, 2));
    server.stop()?;

    golden::require(&name, |fresh| {
        copy(&folder.join("world"), &fresh.join("world"));
        for file in ["service.backup", "room.synrec", "saved_world.json"] {
            fs::copy(folder.join(file), fresh.join(file)).unwrap();
        }
    });
    Ok(())
}

fn recorded_plays(folder: &Path) -> Result<usize, String> {
    Ok(run(folder, "rooms state room.synrec")?
        .matches(".coins = 12")
        .count())
}

#[test]
fn the_world_folder_of_each_format_is_served_in_that_format_until_it_is_finalized() -> Outcome {
    for format in formats() {
        let folder = golden_copy("world", format)?;
        let server = serve(&folder, "world")?;
        play(&server)?;
        assert_eq!(served(&folder), (format, 3));
        let status = run(&folder, "status").unwrap();
        assert!(
            status.contains("192.0.2.1") && status.contains(&format!("{format}/{NEWEST}")),
            "{status}"
        );
        assert_eq!(
            status.contains("synced maintenance finalize"),
            format < NEWEST
        );
        // A crash during an earlier attempt has left a draft.
        fs::write(folder.join("world/replica-0/identity.draft"), "torn").unwrap();
        for _ in 0..2 {
            run(&folder, "maintenance finalize").unwrap();
        }
        play(&server)?;
        drop(server);
        let server = serve(&folder, "world")?;
        assert_eq!(served(&folder), (NEWEST, 4));
        server.stop()?;
    }
    Ok(())
}

#[test]
fn the_backup_saved_world_and_recording_of_each_format_are_read() -> Outcome {
    for format in formats() {
        let folder = golden_copy("backup", format)?;
        assert_eq!(load(&folder.join("saved_world.json")), (format, 2));
        assert_eq!(recorded_plays(&folder), Ok(2));
        run(&folder, &format!("{RESTORE} restored")).unwrap();
        let server = serve(&folder, "restored")?;
        assert_eq!(served(&folder), (format, 1));
        run(&folder, "rooms create --persistent --code BBBBBB").unwrap();
        for other in formats() {
            fs::copy(
                golden::path(&format!("format-{other}/saved_world.json")),
                folder.join("other.json"),
            )
            .unwrap();
            let restored = run(&folder, "rooms restore other.json --room BBBBBB");
            assert_eq!(
                restored
                    .as_ref()
                    .err()
                    .map(|error| error.contains("finalize")),
                (other > format).then_some(true),
                "{restored:?}"
            );
        }
        server.stop()?;
    }
    Ok(())
}

#[test]
fn files_of_a_newer_format_are_refused_before_anything_is_written() -> Outcome {
    let folder = golden_copy("newer", NEWEST)?;
    let edit = |name: &str, change: &dyn Fn(&mut Vec<u8>)| {
        let mut bytes = fs::read(folder.join(name)).unwrap();
        change(&mut bytes);
        fs::write(folder.join(name), bytes).unwrap();
    };
    edit("room.synrec", &|bytes| bytes[b"SYNREC\0".len()] += 1);
    edit("service.backup", &|bytes| {
        bytes[b"synced service backup\n".len()] += 1;
        bytes.truncate(bytes.len() - SHA256_OUTPUT_LEN);
        bytes.extend(digest(&SHA256, bytes).as_ref());
    });
    edit("saved_world.json", &|bytes| {
        let mut file: Json = serde_json::from_slice(bytes).unwrap();
        file["parts"][0] = format!("{:02x}", NEWEST + 1).into();
        *bytes = file.to_string().into();
    });
    let before = contents(&folder);
    for line in [
        "rooms state room.synrec",
        &format!("{RESTORE} new"),
        "rooms restore saved_world.json --world-dir new",
    ] {
        let error = run(&folder, line).unwrap_err();
        assert!(error.contains("of a newer release"), "{line}: {error}");
    }
    assert!(contents(&folder) == before);
    Ok(())
}
