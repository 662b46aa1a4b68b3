//! The dashboard of `synced cluster up`.

use std::process::Command;

use synced_e2e::browser::Browser;
use synced_harness::{Outcome, folder, process::Process, server};

use crate::{TIME_MAX, assert_no_errors};

#[test]
fn all_servers_are_shown_and_one_is_drained() -> Outcome {
    let folder = folder::fresh("dashboard-cluster")?;
    let mut command = Command::new(server::program()?);
    command.args([
        "cluster",
        "up",
        "--dashboard",
        "--servers",
        "3",
        "--base-port",
        "0",
        "--game",
        "dashboard",
    ]);
    let mut up = Process::spawn(
        "cluster up",
        command.current_dir(&folder),
        &folder.join("up.log"),
    )?;
    let link = up.wait_for_line("its link", TIME_MAX, |line| {
        line.strip_prefix("dashboard ").map(str::to_owned)
    })?;
    let mut browser = Browser::start(&folder, &[])?;
    browser.open(&link)?;
    browser.until_text(".tiles", "3 of 3")?;
    browser.click("[aria-label='Drain server 3']")?;
    // On a busy machine, the server may not answer in time. The dialog then stays open.
    browser.until(
        "!document.querySelector('dialog') || document.querySelector('dialog .primary').click()",
    )?;
    browser.until_text("#servers tr:nth-child(3)", "drained")?;
    assert_no_errors(&browser);
    up.stop(TIME_MAX)
}
