//! The dashboard of `synced cluster up`.

use std::process::Command;

use synced_e2e::browser::Browser;
use synced_harness::{
    Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    process::Process,
    server,
};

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

#[test]
fn rooms_that_lack_a_copy_or_a_majority_are_named() -> Outcome {
    let folder = folder::fresh("dashboard-health")?;
    let options = ClusterOptions::new("dashboard", "1").servers(3);
    let mut cluster = SyncedCluster::start(&folder, &options.set("api_listen", "127.0.0.1:0"))?;
    cluster.run_command(&["rooms", "create", "--code", "KWDMXB", "--persistent"])?;
    cluster.run_command(&["rooms", "move", "KWDMXB", "--to", "3"])?;
    cluster.kill(3)?;
    let address = cluster.process(1)?.printed("api ")?;
    let token = cluster.run_command(&["token", "api"])?;
    let mut browser = Browser::start(&folder, &[])?;
    browser.open(&format!("{address}/#token={}", token.trim_end()))?;
    browser.until_text("#problems", "Rooms without a majority: KWDMXB.")?;
    browser.until_text("#problems", "Rooms that lack a copy: directory, default.")?;
    browser.click("a[href='#/rooms']")?;
    browser.until_text("#rooms", "no majority")?;
    assert_no_errors(&browser);
    Ok(())
}
