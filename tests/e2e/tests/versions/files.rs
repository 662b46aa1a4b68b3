//! Reads the golden files without a running server, and refuses damaged and newer ones.

use std::{fs, path::Path};

use ring::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use serde_json::Value as Json;
use synced_harness::{
    Outcome, cluster::CLUSTER_TIME_MAX, folder, game_session::open_players, godot::Godot,
    process::Process,
};
use synced_protocol::{hexadecimal, versions::Format};

use crate::{
    assert_dump, dump, full_sets,
    service::{run, serve},
    sets::{self, BACKUP, HOSTED_WORLD, RECORDING, SAVED_WORLD, SCENE_RULES, Set, WORLD},
    small_sets,
};

const HOSTED_STATE: &str = r#"thing("Board").label == "saved" and not has_thing("Cup3") \
    and labelled("coin").size() == 1 and one("coin").value == 7 and one("coin").position.x == 3 \
    and synced("Cup1").get_holder() == thing("Cup2")"#;

#[test]
fn each_file_holds_what_its_release_has_read_from_it() {
    for set in small_sets().chain(full_sets()) {
        let folder = set.copy("stored");
        for (name, read) in dump::KINDS {
            if set.has(name) || set.stored_dump(name).exists() {
                let found = dump::of(&folder.join(name), set.format, read);
                assert_dump(&set.stored_dump(name), &found);
            }
        }
    }
}

#[test]
fn the_scene_rules_of_each_release_are_accepted_for_an_update() -> Outcome {
    for set in full_sets().filter(|set| set.has(SCENE_RULES)) {
        let line = format!("rooms check-update --scene-rules {SCENE_RULES} {BACKUP}");
        run(&set.path, &line)?;
    }
    Ok(())
}

#[test]
fn a_game_hosts_the_world_that_each_release_has_saved() -> Outcome {
    let (godot, folder) = (Godot::find()?, folder::fresh("golden-hosted")?);
    for set in full_sets().filter(|set| set.has(HOSTED_WORLD)) {
        let name = format!("host-{}", set.format);
        let mut host = open_players(&godot, &folder, &[&name], "things")?.remove(0);
        host.run(&format!(
            "SyncedSession.host({{port = 0, world_file = {:?}}})",
            set.path.join(HOSTED_WORLD)
        ))?;
        host.until(&format!("SyncedSession.is_joined() and {HOSTED_STATE}"))?;
        host.quit()?;
    }
    Ok(())
}

#[test]
fn damaged_files_are_refused_and_left_unchanged() -> Outcome {
    for set in full_sets() {
        let folder = set.copy("damaged");
        let log = sets::last_segment(&folder.join(WORLD));
        // Later damage could be a log's torn end, or would only end a recording early.
        for file in [log, folder.join(BACKUP), folder.join(RECORDING)] {
            edit(&file, |bytes| {
                let quarter = bytes.len() / 4;
                bytes[quarter] ^= 1;
            });
        }
        // A saved world has no checksum, so only the digest of its format can reveal this.
        edit(&folder.join(SAVED_WORLD), |bytes| {
            let [from, to] = [b"treasure", b"pleasure"].map(|word| hexadecimal::encode(word));
            *bytes = str::from_utf8(bytes).unwrap().replace(&from, &to).into();
        });
        assert_refused(&set, &folder, &["damaged", "digest"])?;
    }
    Ok(())
}

#[test]
fn files_of_a_newer_format_are_refused_and_left_unchanged() -> Outcome {
    let set = full_sets().last().unwrap();
    let (folder, newer) = (set.copy("newer"), Format::NEWEST.number() + 1);
    edit(&folder.join(RECORDING), |bytes| {
        bytes[b"SYNREC\0".len()] = newer;
    });
    edit(&folder.join(BACKUP), |bytes| {
        bytes[b"synced service backup\n".len()] = newer;
        bytes.truncate(bytes.len() - SHA256_OUTPUT_LEN);
        bytes.extend(digest(&SHA256, bytes).as_ref());
    });
    edit(&folder.join(SAVED_WORLD), |bytes| {
        let mut file: Json = serde_json::from_slice(bytes).unwrap();
        file["parts"][0] = format!("{newer:02x}").into();
        *bytes = file.to_string().into();
    });
    edit(&folder.join(WORLD).join("replica-0/identity"), |bytes| {
        let [from, to] = [set.format, newer].map(|format| format!("\"format\":{format}"));
        let found = bytes
            .windows(from.len())
            .position(|part| part == from.as_bytes());
        bytes[found.unwrap()..][..to.len()].copy_from_slice(to.as_bytes());
        let checksum = crc32fast::hash(&bytes[4..]);
        bytes[..4].copy_from_slice(&checksum.to_le_bytes());
    });
    assert_refused(&set, &folder, &["of a newer release"])
}

/// Changes a file, if the set has it.
fn edit(file: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    if let Ok(mut bytes) = fs::read(file) {
        change(&mut bytes);
        fs::write(file, bytes).unwrap();
    }
}

/// Each error must have one of the `words`.
fn assert_refused(set: &Set, folder: &Path, words: &[&str]) -> Outcome {
    let (before, mut errors) = (sets::contents(folder), Vec::new());
    for (name, command, options) in [
        (RECORDING, "state", ""),
        (BACKUP, "restore", " --without-authority --world-dir new"),
        (SAVED_WORLD, "restore", " --world-dir new"),
    ] {
        if set.has(name) {
            let refusal = run(folder, &format!("rooms {command} {name}{options}")).unwrap_err();
            errors.push(refusal.to_string());
        }
    }
    assert!(sets::contents(folder) == before);

    let (world, log) = (folder.join(WORLD), folder.join("server.log"));
    let before = sets::contents(&world);
    let mut server = Process::spawn("synced", &mut serve(folder), &log)?;
    assert!(!server.wait(CLUSTER_TIME_MAX)?.success());
    errors.push(server.output());
    assert!(sets::contents(&world) == before);
    for error in errors {
        assert!(words.iter().any(|word| error.contains(word)), "{error}");
    }
    Ok(())
}
