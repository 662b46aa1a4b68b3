//! The SyncedNode tab of the editor's debugger, with real games attached.

use std::{io, net::TcpListener, thread, time::Duration};

use synced_harness::{
    Failure, Outcome, folder,
    godot::Godot,
    godot_log,
    ports::{free_tcp_port, free_udp_port},
    print_uncaptured,
    process::Process,
};

/// Allows for a busy machine.
const TIME_MAX: Duration = Duration::from_secs(240);
const PROJECT: &str = "tests/godot/debugger";

/// The project's plugin starts the games, and reads the tabs.
#[test]
fn the_tab_shows_a_flood_a_refused_write_a_lossy_player_and_what_is_not_shared() -> Outcome {
    let folder = folder::fresh("debugger")?;
    let address = format!("tcp://127.0.0.1:{}", free_tcp_port()?);
    let project = folder::repository().join(PROJECT);
    let mut command = Godot::find()?.headless(&project, &folder.join("home"))?;
    command
        .args(["--editor", "--debug-server", &address, "--", "--diagnose"])
        .env("DEBUG_ADDRESS", &address)
        .env("GAME_PORT", free_udp_port()?.to_string());
    let mut editor = Process::spawn("the editor", &mut command, &folder.join("editor.log"))?;
    let status = editor.wait(TIME_MAX)?;
    let output = editor.output();
    let faults = godot_log::faults(
        &output,
        &[
            "\"score\" was changed locally",
            "a live value can have at most",
        ],
    );
    if status.success() && output.contains("the faults were found") && faults.is_empty() {
        return Ok(());
    }
    let failure = editor.failure(&format!("ended with {status}"));
    Err(failure.with("errors and leaks", &faults.join("\n")))
}

#[test]
#[ignore = "a measurement that takes one or two minutes"]
fn the_cost_of_the_debugger_with_ten_thousand_nodes_is_measured() -> Outcome {
    let folder = folder::fresh("debugger-cost")?;
    let failed = || Failure::of("cannot listen for the game's debugger".to_owned());
    let listener = TcpListener::bind("127.0.0.1:0").map_err(failed())?;
    let address = format!("tcp://{}", listener.local_addr().map_err(failed())?);
    // An editor would compete with the game for the processor.
    thread::spawn(move || io::copy(&mut listener.accept()?.0, &mut io::sink()));

    let port = free_udp_port()?.to_string();
    let start = |name: &str, arguments: &[&str]| {
        let project = folder::repository().join(PROJECT);
        let mut command = Godot::find()?.headless(&project, &folder.join(name))?;
        command
            .args(arguments)
            .arg("res://crowd.tscn")
            .env("GAME_PORT", &port);
        Process::spawn(name, &mut command, &folder.join(format!("{name}.log")))
    };
    let mut host = start("host", &[])?;
    host.wait_for_line("the crowd", TIME_MAX, |line| {
        line.contains("the crowd is ready").then_some(())
    })?;
    let mut guest = start("guest", &["--remote-debug", &address])?;
    guest.wait(TIME_MAX)?;
    let output = guest.output();
    let costs = Vec::from_iter(output.lines().filter(|line| line.starts_with("cost: ")));
    assert_eq!(costs.len(), 3, "{output}");
    print_uncaptured(&costs.join("\n"))
}
