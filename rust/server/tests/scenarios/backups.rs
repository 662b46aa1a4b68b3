//! Backups, the commands that restore them, and the jobs that make them.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use ring::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use synced_client::{SessionConfig, event::EndReason};
use synced_consensus::RaftConfig;
use synced_harness::{
    bot::spawn::spawn_number, code_blocks::CodeBlock, folder::repository, server::SyncedServer,
};
use synced_protocol::{
    hexadecimal,
    id::PlayerId,
    link::{Event, Logic},
    message::Refusal,
    mutation::Mutation,
    peer::{PeerEvent, PeerLogic, PeerOutput},
    room::{Password, RoomOptions, RoomRefusal, RoomRequest},
    time::Micros,
};
use synced_server_core::{
    Server, ServerConfig,
    backup::ServiceBackup,
    recovery::{NewReplicas, Recovery},
};

use crate::{
    operating::ask,
    rooms::{by_code, done, refused},
    support::{
        error_text, files, folder,
        joining::{ann, in_room, join, with_token},
        run, serve, serve_by, stop, synced, wrapped,
    },
    tokens::token,
};

const NEW_CLUSTER: &str = "--servers 1 --base-port 0 --directory";
const STANDALONE: &str = "serve --game cups --listen 127.0.0.1:0";
const NEW_FOLDERS: &str = "--world-dir new --data-dir new-data";
const RESTORE_CLUSTER: &str = "cluster init --from saved";
const RESTORE_SERVER: &str = "rooms restore saved";

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn fails(folder: &Path, command: &str, reason: &str) {
    let (text, code) = ask(folder, &words(command));
    assert!(
        code == Some(7) && text.contains(reason),
        "{command}: {code:?}, {text}"
    );
}

fn start(folder: &Path, command: &str) -> SyncedServer {
    serve_by(&mut synced(folder, &words(command)))
}

/// Returns a folder with the files `saved` and `keys` of a stopped server with one room.
fn backed_up(test: &str) -> PathBuf {
    let folder = folder(test);
    let server = serve(&folder, &["--world-dir", "world"]);
    done(&folder, "rooms create --persistent --code KWDMXB");
    done(&folder, "rooms backup saved --authority keys");
    stop(server);
    folder
}

#[test]
fn a_restored_server_keeps_its_fingerprint_names_passwords_and_bans() {
    let flags = |name: &str| format!("--data-dir {name} --world-dir {name}-world");
    let restore = format!("{RESTORE_SERVER} {}", flags("new"));
    check_restore(&folder("restored-server"), &restore, |name| {
        format!("{STANDALONE} {}", flags(name))
    });
}

#[test]
fn a_restored_cluster_keeps_its_fingerprint_names_passwords_and_bans() {
    let folder = folder("restored-cluster");
    done(
        &folder,
        &format!("cluster init --game cups {NEW_CLUSTER} old"),
    );
    let restore = format!("{RESTORE_CLUSTER} {NEW_CLUSTER} new");
    check_restore(&folder, &restore, |name| {
        format!("serve --config {name}/server-1/server.toml")
    });
}

#[test]
fn a_cluster_that_is_restored_as_a_standalone_server_keeps_its_identity() {
    let folder = folder("cluster-to-server");
    done(
        &folder,
        &format!("cluster init --game cups {NEW_CLUSTER} old"),
    );
    let flags = "--data-dir new --world-dir new-world";
    check_restore(
        &folder,
        &format!("{RESTORE_SERVER} {flags}"),
        |name| match name {
            "old" => "serve --config old/server-1/server.toml".to_owned(),
            _ => format!("{STANDALONE} {flags}"),
        },
    );
}

/// `serve` returns the command for the service in the folder `old` or `new`.
fn check_restore(folder: &Path, restore: &str, serve: impl Fn(&str) -> String) {
    let [anna, bert] = ["anna", "bert"].map(|name| token(folder, &["--player", name]));
    let serve = |name| {
        start(
            folder,
            &format!("{} --tokens synced-tokens/public.pem", serve(name)),
        )
    };
    let vault = |password: &str| RoomOptions {
        name: "vault".to_owned(),
        password: Password(password.to_owned()),
        is_persistent: true,
        ..RoomOptions::default()
    };
    let enter = |server: &SyncedServer, room| {
        join(
            server.invitation(),
            SessionConfig {
                room,
                ..with_token(&anna)
            },
        )
    };
    let by_name = |password| RoomRequest::JoinOrCreate(Box::new(vault(password)));
    let old = serve("old");
    // This room is older, but its name does not lead to it.
    enter(&old, RoomRequest::Create(Box::new(vault(""))))
        .unwrap()
        .leave()
        .unwrap();
    let mut owner = enter(&old, by_name("pw")).unwrap();
    let (code, node) = (owner.seen().room, owner.new_node());
    owner
        .confirm(Mutation::Spawn(spawn_number(node, PlayerId::SERVER)))
        .unwrap();
    owner.leave().unwrap();
    let _banned = join(old.invitation(), with_token(&bert)).unwrap();
    done(folder, "players kick bert --ban 1d --directory old");
    done(folder, "rooms backup saved --directory old");
    let late = enter(&old, by_name("pw")).unwrap().player();
    done(folder, restore);

    let new = serve("new");
    assert_ne!(new.address(), old.address());
    assert_eq!(
        new.invitation().split('#').nth(1),
        old.invitation().split('#').nth(1)
    );
    assert_eq!(
        enter(&new, by_name("guess")).err(),
        refused(RoomRefusal::WrongPassword)
    );
    let owner = enter(&new, by_name("pw")).unwrap();
    assert_eq!(
        (owner.seen().room, owner.numbers().get(node)),
        (code, Some(0))
    );
    assert!(owner.player() > late, "a lost id must not be used again");
    let refusal = join(new.invitation(), with_token(&bert)).err();
    assert!(
        matches!(refusal, Some(EndReason::Refused(Refusal::Removed { .. }))),
        "{refusal:?}"
    );
}

#[test]
fn a_backup_is_private_and_is_verified_without_a_server() {
    let folder = backed_up("verified");
    for name in ["saved", "keys"] {
        assert_eq!(
            fs::metadata(folder.join(name))
                .unwrap()
                .permissions()
                .mode()
                & 0o077,
            0
        );
    }
    let before = files(&folder);
    let text = done(&folder, "rooms backup saved --verify --authority keys");
    assert!(
        text.contains("is intact, with the default room and 1 other")
            && text.ends_with("keys is its authority"),
        "{text}"
    );
    done(&folder, "rooms backup saved --verify --without-authority");
    fails(&folder, "rooms backup saved --verify", "--authority");
    fails(&folder, "rooms backup keys", "holds the keys");
    fails(
        &folder,
        "rooms backup saved --room default",
        "holds the backup",
    );
    assert_ne!(ask(&folder, &["rooms", "backup", "saved"]).1, Some(0));
    assert!(files(&folder) == before);
}

#[test]
fn damaged_truncated_and_foreign_files_are_refused_before_anything_is_written() {
    let (folder, foreign) = (backed_up("bad-files"), backed_up("foreign-files"));
    for (name, damaged) in [
        ("saved", "damaged or incomplete"),
        ("keys", "not an intact authority"),
    ] {
        let good = fs::read(folder.join(name)).unwrap();
        let mut flipped = good.clone();
        flipped[good.len() / 2] ^= 1;
        for (bytes, reason) in [
            (flipped, damaged),
            (good[..good.len() / 2].to_vec(), damaged),
            (good[..good.len() - 2].to_vec(), damaged),
            (Vec::new(), name),
            (b"a shopping list".to_vec(), name),
            (fs::read(foreign.join(name)).unwrap(), "of another service"),
        ] {
            fs::write(folder.join(name), bytes).unwrap();
            let before = files(&folder);
            fails(
                &folder,
                "rooms backup saved --verify --authority keys",
                reason,
            );
            for restore in [
                format!("{RESTORE_CLUSTER} --directory new"),
                format!("{RESTORE_SERVER} {NEW_FOLDERS}"),
            ] {
                fails(&folder, &format!("{restore} --authority keys"), reason);
            }
            assert!(files(&folder) == before, "{name}: {reason}");
        }
        fs::write(folder.join(name), good).unwrap();
    }
}

#[test]
fn a_changed_backup_with_a_valid_checksum_is_refused_or_served_without_a_panic() {
    let folder = folder("crafted-backup");
    let server = serve(&folder, &["--world-dir", "world"]);
    done(&folder, "rooms create --persistent --code KWDMXB");
    done(&folder, "players kick --address 192.0.2.1 --ban 1d");
    let mut ann = join(server.invitation(), in_room(by_code("KWDMXB", ""))).unwrap();
    let spawn = spawn_number(ann.new_node(), PlayerId::SERVER);
    ann.confirm(Mutation::Spawn(spawn)).unwrap();
    done(&folder, "rooms backup saved");
    stop(server);
    let good = fs::read(folder.join("saved")).unwrap();
    let (content, mut served) = (&good[..good.len() - SHA256_OUTPUT_LEN], 0);
    for position in 0..content.len() {
        for byte in [0, 1, 127, 251, 255] {
            let mut crafted = content.to_vec();
            crafted[position] = byte;
            crafted.extend(digest(&SHA256, &crafted).as_ref());
            served += usize::from(is_served(crafted));
        }
    }
    assert!((1..5 * content.len()).contains(&served), "{served}");
}

/// Restores a backup, and lets a server handle its first writes.
fn is_served(file: Vec<u8>) -> bool {
    let replicas = NewReplicas::standalone();
    let Ok(Ok(restored)) =
        ServiceBackup::decode(file.into()).map(|backup| Recovery::of_backup(&backup, &replicas))
    else {
        return false;
    };
    let (own, now) = (replicas.stored[0], Micros::ZERO);
    let config = ServerConfig::new(ann().game);
    let Ok(mut server) = Server::stored(
        config,
        RaftConfig::new(own),
        restored.held_by(own.server()),
        [0; 32],
        now,
    ) else {
        return false;
    };
    server.handle(now, Event::Woken);
    while let Some(output) = server.poll_peer_output() {
        if let PeerOutput::Store(write) = output {
            server.handle_peer(now, PeerEvent::Stored { write: write.id });
        }
    }
    server.serves(now)
}

#[test]
fn a_name_in_an_authority_file_cannot_leave_the_folder() {
    let folder = backed_up("crafted-authority");
    let (keys, escaped) = (
        fs::read_to_string(folder.join("keys")).unwrap(),
        folder.join("escaped"),
    );
    let mut keys: serde_json::Value = keys.lines().next().unwrap().parse().unwrap();
    for name in ["../escaped", escaped.to_str().unwrap()] {
        keys["files"][name] = "41".into();
    }
    let checksum = hexadecimal::encode(digest(&SHA256, keys.to_string().as_bytes()).as_ref());
    fs::write(folder.join("keys"), format!("{keys}\n{checksum}\n")).unwrap();
    done(
        &folder,
        &format!("{RESTORE_SERVER} {NEW_FOLDERS} --authority keys"),
    );
    assert!(!escaped.exists());
}

#[test]
fn the_keys_of_another_service_are_never_replaced() {
    let folder = backed_up("other-keys");
    let keys = fs::read(folder.join("keys")).unwrap();
    let other = serve(&folder, &["--data-dir", "other"]);
    fails(
        &folder,
        "rooms backup second --authority keys --directory other",
        "of another service",
    );
    stop(other);
    assert_eq!(fs::read(folder.join("keys")).unwrap(), keys);
    let before = files(&folder);
    fails(
        &folder,
        "rooms restore saved --authority keys --world-dir new --data-dir other",
        "belongs to another server",
    );
    assert!(files(&folder) == before);
}

#[test]
fn an_interrupted_restore_can_be_run_again() {
    let servers = [
        "serve --config new/server-1/server.toml".to_owned(),
        format!("{STANDALONE} {NEW_FOLDERS}"),
    ];
    let restores = [
        format!("{RESTORE_CLUSTER} {NEW_CLUSTER} new"),
        format!("{RESTORE_SERVER} {NEW_FOLDERS}"),
    ];
    for (restore, server) in restores.into_iter().zip(servers) {
        let folder = backed_up("interrupted-restore");
        let restore = format!("{restore} --authority keys");
        // The kernel kills the command when a file exceeds the limit, each time at a later point.
        let completes = |bytes: &u32| {
            assert!(!folder.join("new").exists());
            let limit = ["prlimit", "--core=0", &format!("--fsize={bytes}")];
            let output = run(&mut wrapped(&limit, &synced(&folder, &words(&restore))));
            assert!(
                matches!(output.status.code(), None | Some(0)),
                "{}",
                error_text(&output)
            );
            output.status.success()
        };
        assert!((4..20).map(|power| 1 << power).find(completes) > Some(64));
        let server = start(&folder, &server);
        join(server.invitation(), in_room(by_code("KWDMXB", ""))).unwrap();
    }
}

#[test]
fn a_restore_fills_an_empty_mount_point_after_an_interruption() {
    let folder = backed_up("mount-point");
    let script = format!(
        r#"for disk in new cluster; do
            mkdir $disk; mount -t tmpfs none $disk; mkdir $disk/lost+found
        done
        prlimit --core=0 --fsize=40 "$0" {RESTORE_SERVER} --world-dir new --without-authority || :
        "$0" {STANDALONE} --world-dir new --until-input-ends </dev/null 2>&1 | grep unfinished
        "$0" {RESTORE_SERVER} {NEW_FOLDERS} --authority keys
        "$0" {RESTORE_CLUSTER} {NEW_CLUSTER} cluster --authority keys
        mkdir copy; cp -r new cluster copy"#
    );
    let shell = [
        "unshare",
        "--map-root-user",
        "--mount",
        "sh",
        "-ec",
        &script,
    ];
    let output = run(&mut wrapped(&shell, &synced(&folder, &[])));
    assert!(output.status.success(), "{}", error_text(&output));
    for command in [
        &format!("{STANDALONE} --world-dir copy/new --data-dir new-data"),
        "serve --config copy/cluster/server-1/server.toml",
    ] {
        let server = start(&folder, command);
        join(server.invitation(), in_room(by_code("KWDMXB", ""))).unwrap();
    }
}

#[test]
fn one_room_is_restored_from_the_backup_of_a_service() {
    let folder = folder("one-room-of-many");
    let server = serve(&folder, &[]);
    let enter = |code| join(server.invitation(), in_room(by_code(code, ""))).unwrap();
    let build = |code| {
        let mut bot = enter(code);
        let node = bot.new_node();
        bot.confirm(Mutation::Spawn(spawn_number(node, PlayerId::SERVER)))
            .unwrap();
        bot.leave().unwrap();
    };
    for code in ["BBBBBB", "CCCCCC"] {
        done(&folder, &format!("rooms create --persistent --code {code}"));
    }
    build("CCCCCC");
    done(&folder, "rooms backup saved --without-authority");
    ["BBBBBB", "BBBBBB", "CCCCCC"].into_iter().for_each(build);
    done(&folder, "rooms close CCCCCC");
    fails(&folder, "rooms restore saved", "select a room with --room");
    fails(
        &folder,
        "rooms restore saved --room DDDDDD",
        "has no room DDDDDD",
    );
    done(&folder, "rooms restore saved --room CCCCCC");
    assert_eq!(
        ["BBBBBB", "CCCCCC"].map(|code| enter(code).numbers().nodes().count()),
        [2, 1]
    );
    stop(server);
}

#[test]
fn the_default_room_is_restored_while_the_server_runs() {
    let folder = folder("default-room-restored");
    let server = serve(&folder, &[]);
    let enter = || join(server.invitation(), in_room(RoomRequest::Default)).unwrap();
    let build = || {
        let mut bot = enter();
        let node = bot.new_node();
        bot.confirm(Mutation::Spawn(spawn_number(node, PlayerId::SERVER)))
            .unwrap();
        bot.leave().unwrap();
    };
    build();
    done(&folder, "rooms backup saved --without-authority");
    build();
    done(&folder, "rooms restore saved --room default");
    assert_eq!(enter().numbers().nodes().count(), 1);
    stop(server);
}

#[test]
fn the_systemd_job_writes_a_backup() {
    let folder = folder("systemd-job");
    let _server = serve(&folder, &["--data-dir", "var/lib/synced/data"]);
    let unit = CodeBlock::in_language("addons/synced_node/docs/backups.md", "ini", "ExecStart")
        .unwrap()
        .code;
    run_job(
        &folder,
        &unit
            .split('\'')
            .nth(1)
            .unwrap()
            .replace("$$", "$")
            .replace("%%", "%"),
    );
}

#[test]
fn the_kubernetes_job_needs_only_the_files_of_its_secret() {
    let folder = folder("kubernetes-job");
    done(
        &folder,
        &format!("cluster init --game cups {NEW_CLUSTER} synced-cluster"),
    );
    let server = start(
        &folder,
        "serve --config synced-cluster/server-1/server.toml",
    );
    let _player = join(server.invitation(), in_room(RoomRequest::Default)).unwrap();
    let secret = CodeBlock::in_language(
        "addons/synced_node/docs/containers.md",
        "sh",
        "generic synced-operator",
    )
    .unwrap()
    .code;
    let (_, arguments) = secret.split_once("generic synced-operator").unwrap();
    let mount = folder.join("etc/synced");
    fs::create_dir_all(&mount).unwrap();
    for name in arguments
        .split_whitespace()
        .filter_map(|word| word.strip_prefix("synced-cluster/"))
    {
        fs::copy(folder.join("synced-cluster").join(name), mount.join(name)).unwrap();
    }
    let manifest =
        fs::read_to_string(repository().join("rust/server/deploy/kubernetes.yml")).unwrap();
    let script = manifest
        .lines()
        .map(str::trim)
        .skip_while(|line| !line.starts_with("exec synced"));
    run_job(&folder, &script.take(2).collect::<Vec<_>>().join(" "));

    let (file, _) = files(&folder.join("var/lib/synced-backups"))
        .pop_first()
        .unwrap();
    fs::rename(file, folder.join("saved")).unwrap();
    done(&folder, "cluster init --game cups --directory other");
    for (authority, reason) in [
        ("other", "of another service"),
        ("synced-cluster/server-1", "lacks"),
    ] {
        fails(
            &folder,
            &format!("cluster init --from saved --directory new --authority {authority}"),
            reason,
        );
    }
    let text = done(
        &folder,
        "cluster init --from saved --directory new --authority synced-cluster",
    );
    assert!(
        text.ends_with(server.invitation().split_once('#').unwrap().1),
        "{text}"
    );
}

/// Runs a job's script with `root` as the root of its paths. It must write a backup and no keys.
fn run_job(root: &Path, script: &str) {
    let backups = root.join("var/lib/synced-backups");
    fs::create_dir_all(&backups).unwrap();
    let script = script
        .replace(" /", " ./")
        .replace("exec synced", "exec \"$0\"");
    let output = run(Command::new("sh")
        .args(["-c", &script, env!("CARGO_BIN_EXE_synced")])
        .current_dir(root));
    assert!(output.status.success(), "{script}: {}", error_text(&output));
    let written: Vec<_> = files(&backups).into_keys().collect();
    assert_eq!(written.len(), 1, "{written:?}");
    let verify = [
        "rooms",
        "backup",
        "--verify",
        "--without-authority",
        written[0].to_str().unwrap(),
    ];
    assert_eq!(ask(root, &verify).1, Some(0));
}
