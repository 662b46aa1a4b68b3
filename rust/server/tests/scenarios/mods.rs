//! Signed and unsigned mods.

use std::{fs, path::Path, thread, time::Duration};

use synced_harness::folder::replace_with_fixed_time;

use crate::support::{
    error_text, folder,
    joining::{ann, join},
    log, run, serve_by, stop, synced,
};

#[allow(dead_code, reason = "the tests of the sandbox use more")]
#[path = "../../../mods/tests/sandbox/guests.rs"]
mod guests;

use guests::{A0, A7, ECALL, NAME, RET, TEXT, ZERO, addi, elf_with, li};

/// Returns a mod that prints `text` ten times per second while a player is connected.
fn prints(text: u64) -> Vec<u8> {
    let print = [li(A7, 500), li(A0, text)].concat();
    elf_with(
        "tick",
        &[&print[..], &[ECALL, addi(A0, ZERO, 0), RET]].concat(),
    )
}

fn sign(folder: &Path, keys: &str) {
    let arguments = ["mod", "sign", "rules.elf", "--keys", keys];
    let output = run(&mut synced(folder, &arguments));
    assert!(output.status.success(), "{}", error_text(&output));
    assert_eq!(output.stdout, b"rules.elf.sig\n");
}

/// Waits until `count` log lines contain all of `parts`.
fn wait_for_log(folder: &Path, parts: &[&str], count: usize) {
    let has_all = |line: &&str| parts.iter().all(|part| line.contains(part));
    loop {
        let log = log(folder);
        if log.lines().filter(has_all).count() >= count {
            return;
        }
        thread::sleep(Duration::from_millis(50));
    }
}

#[test]
fn signed_mods_are_jit_compiled_and_others_are_interpreted() {
    let folder = folder("signed_mods");
    let game_mod = folder.join("rules.elf");
    fs::write(&game_mod, prints(TEXT)).unwrap();
    sign(&folder, "own");
    let mut command = synced(
        &folder,
        &["serve", "--game", "cups", "--listen", "127.0.0.1:0"],
    );
    command.args(["--mod", "rules.elf", "--mod-key", "own/public.pem"]);
    let server = serve_by(&mut command);
    let _player = join(server.invitation(), ann()).unwrap();
    wait_for_log(&folder, &["rules.elf is JIT-compiled"], 1);
    wait_for_log(&folder, &["rules.elf: A score is at most 100."], 1);

    // Replace the mod, but keep the old signature.
    fs::write(&game_mod, prints(NAME)).unwrap();
    wait_for_log(&folder, &["rules.elf is interpreted", "does not match"], 1);
    wait_for_log(&folder, &["rules.elf: score"], 1);
    sign(&folder, "own");
    wait_for_log(&folder, &["rules.elf is JIT-compiled"], 2);
    sign(&folder, "others");
    wait_for_log(&folder, &["rules.elf is interpreted", "own/public.pem"], 2);
    fs::remove_file(folder.join("rules.elf.sig")).unwrap();
    wait_for_log(&folder, &["rules.elf is interpreted", "no signature"], 1);
    stop(server);
    let log = log(&folder);
    assert!(!log.contains("cranelift"), "{log}");
}

#[test]
#[cfg(target_os = "linux")]
fn a_signed_mod_is_interpreted_with_a_warning_where_executable_memory_is_denied() {
    /// `PR_SET_MDWE` of Linux 6.3, which systemd's `MemoryDenyWriteExecute` uses.
    const DENY: &str = "import ctypes, os, sys\n\
        assert ctypes.CDLL(None).prctl(65, 1, 0, 0, 0) == 0\n\
        os.execv(sys.argv[1], sys.argv[1:])";
    let folder = folder("no_executable_memory");
    fs::write(folder.join("rules.elf"), prints(TEXT)).unwrap();
    sign(&folder, "own");
    let mut serve = synced(
        &folder,
        &["serve", "--game", "cups", "--listen", "127.0.0.1:0"],
    );
    serve.args(["--mod", "rules.elf", "--mod-key", "own/public.pem"]);
    let mut command = crate::support::wrapped(&["python3", "-c", DENY], &serve);
    stop(serve_by(&mut command));
    let log = log(&folder);
    let line = log
        .lines()
        .find(|line| line.contains("rules.elf is interpreted"));
    let is_advice = |line: &str| line.contains("WARN") && line.contains("MemoryDenyWriteExecute");
    assert!(line.is_some_and(is_advice), "{log}");
}

#[test]
fn signing_needs_a_compiled_mod_and_verifying_needs_a_public_key() {
    let folder = folder("signing_something_else");
    fs::write(folder.join("rules.c"), "int main;").unwrap();
    let output = run(&mut synced(&folder, &["mod", "sign", "rules.c"]));
    let text = error_text(&output);
    assert!(text.contains("synced mod build"), "{text}");
    assert!(!folder.join("synced-mod-keys").exists());

    fs::write(folder.join("rules.elf"), prints(TEXT)).unwrap();
    sign(&folder, "own");
    for (key, reason) in [
        ("own/private.pem", "found a private key"),
        ("nowhere.pem", "synced mod sign"),
    ] {
        let output = run(&mut synced(
            &folder,
            &["serve", "--game", "cups", "--mod-key", key],
        ));
        let text = error_text(&output);
        assert!(text.contains(key) && text.contains(reason), "{text}");
    }
}

#[test]
fn a_mod_that_has_failed_to_load_is_reported_and_tried_again() {
    const WARNING: &str = "keeping the previous mod";
    let folder = folder("retried_mod");
    let (file, program) = (folder.join("rules.elf"), prints(TEXT));
    fs::write(&file, &program).unwrap();
    let mut command = synced(
        &folder,
        &["serve", "--game", "cups", "--listen", "127.0.0.1:0"],
    );
    let server = serve_by(command.args(["--mod", "rules.elf"]));
    for (content, is_broken) in [(vec![0; program.len()], true), (program, false)] {
        replace_with_fixed_time(&file, &content).unwrap();
        while error_text(&run(&mut synced(&folder, &["status"]))).contains(WARNING) != is_broken {
            thread::sleep(Duration::from_millis(100));
        }
    }
    wait_for_log(&folder, &["the mod was replaced"], 1);
    stop(server);
    assert_eq!(log(&folder).matches(WARNING).count(), 1);
}
