//! The precedence of settings, and the errors for invalid settings.

use std::{fs, net::UdpSocket, path::Path};

use crate::support::{error_text, folder, log, run, serve, serve_by, stop, synced};

const BASIC: [&str; 5] = ["serve", "--game", "cups", "--listen", "127.0.0.1:0"];

/// Runs the program, which must fail with this exit code, and returns its error output.
fn fails(folder: &Path, arguments: &[&str], code: i32) -> String {
    let output = run(&mut synced(folder, arguments));
    let text = error_text(&output);
    assert_eq!(output.status.code(), Some(code), "{text}");
    assert!(output.stdout.is_empty(), "the server printed its address");
    text
}

fn basic_and<'a>(more: &[&'a str]) -> Vec<&'a str> {
    BASIC.iter().chain(more).copied().collect()
}

#[test]
fn flags_override_variables_which_override_the_file() {
    let folder = folder("a_flag_goes_before");
    fs::write(
        folder.join("synced.toml"),
        "game = \"cups\"\nlisten = \"127.0.0.2:0\"",
    )
    .unwrap();
    let address_with = |variable: bool, flag: bool| {
        let mut command = synced(&folder, &["serve", "--config", "synced.toml"]);
        if variable {
            command.env("SYNCED_LISTEN", "127.0.0.3:0");
        }
        if flag {
            command.args(["--listen", "127.0.0.4:0"]);
        }
        let server = serve_by(&mut command);
        let host = server.address().ip().to_string();
        stop(server);
        host
    };
    assert_eq!(address_with(false, false), "127.0.0.2");
    assert_eq!(address_with(true, false), "127.0.0.3");
    assert_eq!(address_with(true, true), "127.0.0.4");
}

#[test]
fn the_first_lines_say_who_can_connect_and_where_the_data_is() {
    let folder = folder("the_first_lines");
    stop(serve_by(&mut synced(&folder, &BASIC)));
    let log = log(&folder);
    for wanted in [
        "only this machine",
        "synced-data",
        "synced-data/worlds/cups-",
    ] {
        assert!(log.contains(wanted), "{log}");
    }
    assert!(!log.contains("epsilon"), "{log}");
}

#[test]
fn the_debug_log_says_what_follows_from_epsilon() {
    let folder = folder("the_log_says");
    let mut command = synced(
        &folder,
        &basic_and(&["--epsilon", "1e-6", "--log", "debug"]),
    );
    stop(serve_by(&mut command));
    let log = log(&folder);
    assert!(
        log.contains("checksums of 20 bits, and up to 4 rounds"),
        "{log}"
    );
}

#[test]
fn the_default_file_is_printed_and_can_be_used() {
    let folder = folder("the_default_file");
    let printed = run(&mut synced(&folder, &["serve", "--print-default"]));
    assert!(printed.status.success());
    fs::write(folder.join("synced.toml"), &printed.stdout).unwrap();
    stop(serve(&folder, &["--config", "synced.toml"]));
}

#[test]
fn an_invalid_file_reports_the_key_and_allowed_values() {
    let folder = folder("a_wrong_file");
    let message = |text: &str| {
        fs::write(folder.join("synced.toml"), text).unwrap();
        fails(&folder, &basic_and(&["--config", "synced.toml"]), 3)
    };
    let unknown = message("player_max = 3");
    let wrong = message("players_max = 0");
    let broken = message("players_max =");
    for text in [&unknown, &wrong, &broken] {
        assert!(
            text.contains("synced.toml") && text.contains("line 1"),
            "{text}"
        );
    }
    assert!(unknown.contains("player_max") && unknown.contains("`players_max`"));
    assert!(
        wrong.contains("must be between 1 and 10000, got 0"),
        "{wrong}"
    );
    let missing = fails(&folder, &basic_and(&["--config", "nowhere.toml"]), 3);
    assert!(missing.contains("nowhere.toml"), "{missing}");
}

#[test]
fn an_invalid_variable_reports_the_allowed_values() {
    let folder = folder("a_wrong_variable");
    let output = run(synced(&folder, &BASIC).env("SYNCED_LOG_FORMAT", "xml"));
    let text = error_text(&output);
    assert_eq!(output.status.code(), Some(3), "{text}");
    assert!(text.contains("SYNCED_LOG_FORMAT") && text.contains("`text` or `json`"));
}

#[test]
fn an_invalid_flag_reports_the_allowed_values() {
    let folder = folder("a_wrong_flag");
    let wrong = fails(&folder, &basic_and(&["--players-max", "0"]), 2);
    assert!(
        wrong.contains("--players-max") && wrong.contains("must be between 1 and 10000, got 0"),
        "{wrong}"
    );
    let wrong = fails(&folder, &basic_and(&["--epsilon", "1"]), 2);
    assert!(
        wrong.contains("--epsilon") && wrong.contains("from 1e-18 to 0.5"),
        "{wrong}"
    );
    let unknown = fails(&folder, &basic_and(&["--colour", "red"]), 2);
    assert!(unknown.contains("--colour"), "{unknown}");
}

#[test]
fn a_missing_game_lists_the_ways_to_set_it() {
    let folder = folder("without_a_game");
    let text = fails(&folder, &["serve"], 3);
    for way in ["--game", "SYNCED_GAME", "\"game\""] {
        assert!(text.contains(way), "{text}");
    }
}

#[test]
fn the_error_names_an_address_that_is_in_use() {
    let folder = folder("an_address_that_is_taken");
    let taken = UdpSocket::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let text = fails(
        &folder,
        &["serve", "--game", "cups", "--listen", &address],
        4,
    );
    assert!(text.contains(&address), "{text}");
}

#[test]
fn the_error_names_an_invalid_key_file() {
    let folder = folder("a_key_that_is_none");
    fs::create_dir(folder.join("data")).unwrap();
    for file in ["ca-key.pem", "ca.pem"] {
        fs::write(folder.join("data").join(file), "not PEM").unwrap();
    }
    let text = fails(&folder, &basic_and(&["--data-dir", "data"]), 5);
    assert!(text.contains("data/"), "{text}");
}

#[test]
fn a_self_signed_identity_is_not_replaced_silently() {
    let folder = folder("a_self_signed_identity");
    synced_transport::ServerIdentity::load_or_create(&folder.join("data")).unwrap();
    let text = fails(&folder, &basic_and(&["--data-dir", "data"]), 5);
    assert!(text.contains("new invite URL"), "{text}");
}

#[test]
fn a_missing_game_server_program_is_reported_at_startup() {
    let folder = folder("a_missing_game_server");
    fs::write(folder.join("not_executable"), "").unwrap();
    for program in ["./missing", "missing-in-path", "./not_executable"] {
        let text = fails(&folder, &basic_and(&["--game-server", program]), 3);
        assert!(
            text.contains(&format!("game_server: {program:?}")),
            "{text}"
        );
    }
    stop(serve(&folder, &["--game-server", "sh -c true"]));
}

#[test]
fn an_unwritable_stats_file_is_reported_at_startup() {
    let folder = folder("a_stats_file");
    let text = fails(
        &folder,
        &basic_and(&["--stats-file", "nowhere/stats.json"]),
        6,
    );
    assert!(text.contains("nowhere/stats.json"), "{text}");
}

#[test]
fn logs_go_to_stderr_in_the_requested_format() {
    let folder = folder("the_log_goes");
    for (format, starts_with) in [("json", "{"), ("text", "20")] {
        let mut command = synced(&folder, &basic_and(&["--log-format", format]));
        command.env("SYNCED_SERVICE_HOST", "127.0.0.1");
        stop(serve_by(&mut command));
        let text = log(&folder);
        assert!(
            text.lines().all(|line| line.starts_with(starts_with)),
            "{text}"
        );
        assert!(
            text.contains("SYNCED_SERVICE_HOST") && text.contains("SIGTERM"),
            "{text}"
        );
    }
}

#[test]
fn a_variable_that_resembles_a_setting_is_refused() {
    let folder = folder("misspelled_variable");
    let output = run(synced(&folder, &basic_and(&[])).env("SYNCED_TOKEN", "public.pem"));
    let text = error_text(&output);
    assert!(
        !output.status.success() && text.contains("rename it to SYNCED_TOKENS"),
        "{text}"
    );
}

#[test]
fn help_lists_the_exit_codes_and_version_prints_the_version() {
    let folder = folder("help_tells");
    for arguments in [&["--help"][..], &["serve", "--help"]] {
        let help = run(&mut synced(&folder, arguments)).stdout;
        let help = String::from_utf8(help).unwrap();
        assert!(
            help.contains("Exit codes:") && help.contains("\n  6  "),
            "{help}"
        );
    }
    let version = run(&mut synced(&folder, &["--version"])).stdout;
    let expected = format!("synced {}\n", env!("CARGO_PKG_VERSION"));
    assert_eq!(String::from_utf8(version).unwrap(), expected);
}

#[test]
fn a_pod_has_twice_the_memory_that_its_quotas_allow() {
    let manifest = include_str!("../../deploy/kubernetes.yml");
    let number = |before: &str, after: &str| -> u32 {
        let rest = manifest.split_once(before).unwrap().1;
        rest.split_once(after).unwrap().0.parse().unwrap()
    };
    let quotas = number("SYNCED_MEMORY_MB_MAX, value: \"", "\"");
    assert!(2 * quotas <= 1024 * number("limits: {memory: ", "Gi"));
}
