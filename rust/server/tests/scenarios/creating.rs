//! Creating a cluster, and the errors that prevent it.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

use crate::support::{error_text, folder, run, synced};

const INIT: [&str; 6] = ["cluster", "init", "--directory", "cups", "--game", "Cups"];

fn init(folder: &Path, more: &[&str]) -> String {
    let output = run(synced(folder, &INIT).args(more));
    assert!(output.status.success(), "{}", error_text(&output));
    String::from_utf8(output.stdout).unwrap()
}

fn fails(folder: &Path, arguments: &[&str], code: i32) -> String {
    let output = run(&mut synced(folder, arguments));
    let text = error_text(&output);
    assert_eq!(output.status.code(), Some(code), "{text}");
    text
}

fn files(folder: &Path) -> Vec<String> {
    let names = fs::read_dir(folder).unwrap();
    let mut names: Vec<_> = names
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

#[test]
fn a_new_cluster_has_a_ca_operator_credentials_and_a_folder_per_server() {
    let folder = folder("a_cluster_has");
    let text = init(&folder, &["--servers", "3"]);
    let lines: Vec<_> = text.lines().collect();
    assert_eq!(lines.len(), 4);
    assert_eq!(lines[1], "synced serve --config cups/server-2/server.toml");
    let hosts = "invite synced://127.0.0.1:4870,127.0.0.1:4871,127.0.0.1:4872#sha256=";
    assert!(lines[3].starts_with(hosts), "{text}");
    let cups = folder.join("cups");
    let of_operator = [
        "ca-key.pem",
        "ca.pem",
        "cluster.toml",
        "operator-key.pem",
        "operator.pem",
        "resume.key",
        "server-1",
        "server-2",
        "server-3",
    ];
    assert_eq!(files(&cups), of_operator);
    let of_server = [
        "certificate.pem",
        "data",
        "key.pem",
        "resume.key",
        "server.toml",
    ];
    assert_eq!(files(&cups.join("server-3")), of_server);
}

#[test]
fn secrets_are_readable_only_by_their_owner() {
    let folder = folder("secrets");
    init(&folder, &["--servers", "1"]);
    for file in [
        "ca-key.pem",
        "operator-key.pem",
        "resume.key",
        "server-1/key.pem",
        "server-1/resume.key",
    ] {
        let mode = fs::metadata(folder.join("cups").join(file))
            .unwrap()
            .permissions()
            .mode();
        assert_eq!(mode & 0o077, 0, "{file}");
    }
}

#[test]
fn remote_servers_advertise_their_host_and_listen_on_all_addresses() {
    let folder = folder("servers_on_hosts");
    let text = init(
        &folder,
        &["--servers", "3", "--hosts", "a.example,b.example,10.0.0.3"],
    );
    assert!(
        text.contains("synced://a.example:4870,b.example:4870,10.0.0.3:4870#"),
        "{text}"
    );
    let server = fs::read_to_string(folder.join("cups/server-2/server.toml")).unwrap();
    for line in [
        "listen = \"[::]:4870\"",
        "peer_listen = \"[::]:4970\"",
        "2 b.example:4970 b.example:4870",
    ] {
        assert!(server.contains(line), "{server}");
    }
}

#[test]
fn only_the_first_five_servers_vote() {
    let folder = folder("five_voters");
    init(&folder, &["--servers", "8"]);
    let opened = synced_storage::Store::open(&folder.join("cups/server-8/data")).unwrap();
    let members = &opened.groups[0].snapshot.members;
    assert_eq!(
        [
            members.voters.len(),
            members.learners.len(),
            members.addresses.len()
        ],
        [5, 3, 8]
    );
}

#[test]
fn all_cores_get_a_server_with_its_own_durable_rooms() {
    let folder = folder("all_cores");
    let text = init(&folder, &["--all-cores", "--hosts", "play.example"]);
    let cores = std::thread::available_parallelism().unwrap().get();
    assert_eq!(
        text.matches("synced serve").count(),
        cores.min(64),
        "{text}"
    );
    let server = fs::read_to_string(folder.join("cups/server-1/server.toml")).unwrap();
    for line in [
        "1 127.0.0.1:4970 play.example:4870",
        "quorum-disk",
        "[rooms]\nreplicas = 1",
    ] {
        assert!(server.contains(line), "{server}");
    }
}

#[test]
fn an_existing_cluster_does_not_start_for_another_game_or_layout() {
    let folder = folder("a_cluster_that_is_there");
    init(&folder, &["--servers", "1", "--game-version", "1.0"]);
    for (flag, other, there) in [("--game", "Mugs", "Cups"), ("--game-version", "1.1", "1.0")] {
        let up = ["cluster", "up", "--directory", "cups", flag, other];
        let text = fails(&folder, &up, 3);
        let names_all = [flag, other, there, "cups/cluster.toml"];
        assert!(names_all.iter().all(|part| text.contains(part)), "{text}");
    }
    let up = ["cluster", "up", "--directory", "cups", "--all-cores"];
    let text = fails(&folder, &up, 3);
    assert!(text.contains("was created without it"), "{text}");
}

#[test]
fn an_invalid_server_count_suggests_a_fix() {
    let folder = folder("an_even_number");
    let four = fails(
        &folder,
        &["cluster", "init", "--game", "x", "--servers", "4"],
        3,
    );
    assert!(
        four.contains("4 servers tolerate no more failures than 3; use 3 or 5"),
        "{four}"
    );
    let many = fails(
        &folder,
        &["cluster", "init", "--game", "x", "--servers", "65"],
        3,
    );
    assert!(many.contains("at most 64"), "{many}");
    assert_eq!(
        files(&folder),
        Vec::<String>::new(),
        "init left files behind"
    );
}

#[test]
fn a_cluster_needs_a_game_and_a_folder_of_its_own() {
    let folder = folder("a_cluster_needs");
    let no_game = fails(&folder, &["cluster", "init"], 3);
    assert!(no_game.contains("--game \"My Game\""), "{no_game}");
    init(&folder, &["--servers", "1"]);
    let again = fails(&folder, &INIT, 7);
    assert!(
        again.contains("already contains a cluster") && again.contains("--directory"),
        "{again}"
    );
    fs::create_dir(folder.join("full")).unwrap();
    fs::write(folder.join("full/file"), "").unwrap();
    let full = fails(
        &folder,
        &["cluster", "init", "--game", "x", "--directory", "full"],
        7,
    );
    assert!(full.contains("full is not empty"), "{full}");
}

#[test]
fn a_missing_cluster_suggests_cluster_init() {
    let folder = folder("a_folder_without");
    let file = "synced-cluster/cluster.toml";
    for (arguments, missing) in [
        (&["status"][..], "neither synced-data nor synced-cluster"),
        (&["cluster", "remove", "--server", "1"], file),
        (&["cluster", "transfer"], file),
    ] {
        let text = fails(&folder, arguments, 3);
        assert!(
            text.contains(missing) && text.contains("synced cluster init"),
            "{text}"
        );
    }
}

#[test]
fn commands_reject_an_unknown_server() {
    let folder = folder("a_command_for_a_server");
    init(&folder, &["--servers", "3"]);
    for command in ["remove", "drain"] {
        let arguments = ["cluster", command, "--directory", "cups", "--server", "9"];
        let text = fails(&folder, &arguments, 3);
        assert!(text.contains("server 9 is not in cluster"), "{text}");
    }
}
