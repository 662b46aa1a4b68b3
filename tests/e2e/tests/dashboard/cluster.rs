//! The dashboard of `synced cluster up`.

use std::{path::Path, process::Command};

use synced_e2e::browser::Browser;
use synced_harness::{
    Outcome,
    bot::Bot,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    process::Process,
    server,
};
use synced_protocol::room::{Password, RoomRequest};

use crate::{GAME, TIME_MAX, assert_no_errors, choose, confirm, go_to, wait_for_polls};

/// Starts three servers with a room on some of them, and opens the first one's page.
fn open_with_room(folder: &Path, servers: &str) -> Outcome<(SyncedCluster, Browser)> {
    let options = ClusterOptions::new(GAME.0, GAME.1).servers(3);
    let mut cluster = SyncedCluster::start(folder, &options.set("api_listen", "127.0.0.1:0"))?;
    cluster.run_command(&["rooms", "create", "--code", "KWDMXB", "--persistent"])?;
    if !servers.is_empty() {
        cluster.run_command(&["rooms", "move", "KWDMXB", "--to", servers])?;
    }
    let address = cluster.process(1)?.printed("api ")?;
    let token = cluster.run_command(&["token", "api"])?;
    let mut browser = Browser::start(folder, &[])?;
    browser.open(&format!("{address}/#token={}", token.trim_end()))?;
    browser.until_text(".tiles", "3 of 3")?;
    Ok((cluster, browser))
}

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
    let (mut cluster, mut browser) = open_with_room(&folder, "3")?;
    cluster.kill(3)?;
    browser.until_text("#problems", "Rooms without a majority: KWDMXB.")?;
    browser.until_text("#problems", "Rooms that lack a copy: directory, default.")?;
    browser.click("a[href='#/rooms']")?;
    browser.until_text("#rooms", "no majority")?;
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn the_leadership_of_an_occupied_room_stays_where_it_was_transferred() -> Outcome {
    let (cluster, mut browser) = open_with_room(&folder::fresh("dashboard-transfer")?, "")?;
    let mut config = Bot::config(GAME.0, GAME.1, "Ann");
    config.room = RoomRequest::Code {
        code: "KWDMXB".parse().unwrap(),
        password: Password::default(),
    };
    let _ann = Bot::join(cluster.url(), config)?;
    go_to(&mut browser, "rooms/kwdmxb")?;
    browser.until_text("#players", "Ann")?;
    browser.until_text(".title", "led by server")?;
    let first: u16 = browser.get("+/led by server (\\d)/.exec(document.body.innerText)[1]")?;
    let (second, third) = (first % 3 + 1, (first + 1) % 3 + 1);

    browser.click(".heading .actions button")?;
    choose(&mut browser, "to", second)?;
    confirm(
        &mut browser,
        &format!("Server {second} now leads room KWDMXB"),
    )?;
    wait_for_polls(&mut browser, 4)?;
    browser.until_text(".title", &format!("led by server {second}"))?;

    let transfer = [
        "cluster",
        "transfer",
        "--room",
        "KWDMXB",
        "--to",
        &third.to_string(),
    ];
    assert_eq!(
        cluster.run_command(&transfer)?.trim(),
        format!("server {third} leads room KWDMXB")
    );
    wait_for_polls(&mut browser, 4)?;
    assert!(cluster.run_command(&transfer)?.contains("already leads"));

    let empty = cluster.run_command(&["rooms", "create", "--persistent"])?;
    for order in ["1,2,3", "2,3,1"] {
        cluster.run_command(&["rooms", "move", empty.trim(), "--to", order])?;
        let transfer = [
            "cluster",
            "transfer",
            "--room",
            empty.trim(),
            "--to",
            &order[..1],
        ];
        assert!(cluster.run_command(&transfer)?.contains("already leads"));
    }
    assert_no_errors(&browser);
    Ok(())
}

#[test]
fn values_are_marked_before_a_lost_server_is_known_to_be_down() -> Outcome {
    let (mut cluster, mut browser) = open_with_room(&folder::fresh("dashboard-stale")?, "3")?;
    go_to(&mut browser, "rooms/KWDMXB")?;
    browser.until_text(".title", "led by server 3")?;
    wait_for_polls(&mut browser, 2)?;
    browser.get::<()>(
        "window.notices = '', new MutationObserver(() => notices += document.body.innerText)
           .observe(document.body, {subtree: true, childList: true})",
    )?;
    cluster.kill(3)?;
    browser.until("notices.includes('server is silent')")?;
    assert!(browser.get::<bool>("document.querySelector('.panes').matches('.stale')")?);
    cluster.kill(1)?;
    browser.until_text("#offline", "shows the same cluster: server 2")?;
    assert_no_errors(&browser);
    Ok(())
}
