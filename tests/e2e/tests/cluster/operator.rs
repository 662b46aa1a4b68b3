//! The operator commands of a cluster.

use std::process::Command;

use synced_harness::{Outcome, cluster::SyncedCluster, folder, process::Process};

use crate::{CLUSTER_COMMAND_TIME, WRITES, all_caught_up, follower, start_five, start_workload};

#[test]
fn the_status_shows_each_server_and_which_one_does_not_answer() -> Outcome {
    let mut cluster = start_five("status")?;
    let silent = follower(&mut cluster)?;
    cluster.kill(silent)?;
    let leader = cluster.leader()?;
    let output = cluster.command(&["status"]).output().unwrap();
    assert_eq!(
        output.status.code(),
        Some(13),
        "the exit code must signal the failure"
    );
    let shown = String::from_utf8_lossy(&output.stdout);
    for part in [
        format!("server {leader} leads in term "),
        "4 of 5 servers up".to_owned(),
        format!("\n{silent}       no answer"),
        format!("server {silent}: no answer from 127.0.0.1:"),
        "quorum-memory".to_owned(),
    ] {
        assert!(shown.contains(&part), "{part} is not in\n{shown}");
    }
    // Scripts read this output, so the test does not parse it with the program's own types.
    let output = cluster.command(&["status", "--json"]).output().unwrap();
    let status: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(status["servers"].as_array().unwrap().len(), 5);
    assert!(status["leader"].is_u64() && status["term"].is_u64());
    let reply = |server: u16| &status["servers"][usize::from(server) - 1];
    assert_eq!(reply(silent)["peer"]["server"], silent);
    assert!(reply(silent)["answer"].is_null() && reply(silent)["error"].is_string());
    let peers = &reply(leader)["answer"]["server"]["cluster"]["peers"];
    let is_silent = |peer: &serde_json::Value| peer["server"] == silent && peer["up"] == false;
    assert!(peers.as_array().unwrap().iter().any(is_silent), "{peers}");
    cluster.end()
}

#[test]
fn the_operator_can_transfer_leadership() -> Outcome {
    let mut cluster = start_five("transfer")?;
    let wanted = follower(&mut cluster)?;
    let output = cluster.run_command(&["cluster", "transfer", "--to", &wanted.to_string()])?;
    assert_eq!(output, format!("server {wanted} is the leader\n"));
    // On a busy machine the leader may have changed again by the next request.
    let log = cluster.process(wanted)?.output();
    assert!(log.contains("this server is the leader"), "{log}");
    let output = cluster.run_command(&["cluster", "transfer"])?;
    assert!(
        output.starts_with("server ") && output.ends_with(" is the leader\n"),
        "{output}"
    );
    cluster.end()
}

#[test]
fn a_drained_server_has_no_players_and_can_be_stopped_unnoticed() -> Outcome {
    let mut cluster = start_five("drain")?;
    let workload = start_workload(&cluster)?;
    workload.wait_for_more(WRITES)?;
    for server in 1..=5 {
        let server = server.to_string();
        let output = cluster.run_command(&["cluster", "drain", "--server", &server])?;
        assert!(output.contains("has no players"), "{output}");
        workload.wait_for_more(WRITES)?;
        let number = server.parse().unwrap_or_default();
        cluster.stop(number)?;
        cluster.run(number)?;
        all_caught_up(&mut cluster, &[1, 2, 3, 4, 5])?;
    }
    let history = workload.end()?;
    assert_eq!(history.reconnects(), 0);
    cluster.end()
}

#[test]
fn a_transfer_to_an_unknown_server_is_refused_with_a_reason() -> Outcome {
    let cluster = start_five("declined")?;
    let refused = cluster
        .command(&["cluster", "transfer", "--to", "9"])
        .output()
        .unwrap();
    assert_eq!(refused.status.code(), Some(9));
    let output = String::from_utf8_lossy(&refused.stderr);
    assert!(output.contains("server 9"), "{output}");
    cluster.end()
}

#[test]
fn cluster_up_runs_all_servers_and_reports_one_that_died() -> Outcome {
    let (cluster, mut up) = up("up", &[])?;
    let invite = up.wait_for_line("its invitation", CLUSTER_COMMAND_TIME, |line| {
        line.strip_prefix("invite ").map(str::to_owned)
    })?;
    assert_eq!(invite, cluster.url());
    kill_the_server_with(&cluster.folder(3).join("server.toml"));
    let died = |line: &str| {
        line.starts_with("server 3 exited unexpectedly")
            .then(|| line.to_owned())
    };
    let line = up.wait_for_line("the exit of server 3", CLUSTER_COMMAND_TIME, died)?;
    assert!(line.contains("synced serve --config"), "{line}");
    wait_for(&mut up, "4 of 5 servers up")?;
    stop(up)
}

#[test]
fn cluster_up_with_restart_starts_a_dead_server_again() -> Outcome {
    let (cluster, mut up) = up("up-restart", &["--restart"])?;
    kill_the_server_with(&cluster.folder(3).join("server.toml"));
    wait_for(&mut up, "server 3 was restarted")?;
    let is_back = |status: &_| SyncedCluster::takes_part(status, 3, 1).then_some(());
    let mut cluster = cluster;
    cluster.until("server 3 is back", is_back)?;
    stop(up)
}

/// Starts all servers of a cluster with `synced cluster up` and these flags.
fn up(test: &str, flags: &[&str]) -> Outcome<(SyncedCluster, Process)> {
    let folder = folder::fresh(&format!("cluster-{test}"))?;
    let cluster = SyncedCluster::create(&folder, &crate::options())?;
    let mut command: Command = cluster.command(&["cluster", "up"]);
    let log = folder.join("up.log");
    let mut up = Process::spawn("synced cluster up", command.args(flags), &log)?;
    wait_for(&mut up, "5 of 5 servers up")?;
    Ok((cluster, up))
}

fn wait_for(up: &mut Process, text: &str) -> Outcome {
    let has_it = |line: &str| line.contains(text).then_some(());
    up.wait_for_line(text, CLUSTER_COMMAND_TIME, has_it)
}

fn stop(mut up: Process) -> Outcome {
    up.terminate()?;
    let status = up.wait(CLUSTER_COMMAND_TIME)?;
    assert!(status.success(), "{status}\n{}", up.output());
    assert!(!up.output().contains("was killed"), "{}", up.output());
    Ok(())
}

/// Kills the server process that was started with this configuration file.
fn kill_the_server_with(config: &std::path::Path) {
    let config = config.to_string_lossy().into_owned();
    let is_it = |process: &std::path::Path| {
        let line = std::fs::read(process.join("cmdline")).unwrap_or_default();
        line.split(|byte| *byte == 0)
            .any(|word| word == config.as_bytes())
    };
    let all = std::fs::read_dir("/proc")
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let found: Vec<_> = all.filter(|process| is_it(process)).collect();
    assert_eq!(found.len(), 1);
    let number = found[0].file_name().unwrap().to_string_lossy().into_owned();
    assert!(
        Command::new("kill")
            .args(["-9", &number])
            .status()
            .unwrap()
            .success()
    );
}
