//! A server whose disk is full.

use std::{process::Command, thread, time::Duration};

use synced_harness::{
    Outcome,
    bot::{
        Bot,
        spawn::{NUMBER, spawn_number},
    },
    cluster::SyncedCluster,
};
use synced_protocol::{mutation::Mutation, value::Value};
use synced_testbed::builders::set;

use crate::{
    CLUSTER_COMMAND_TIME, GAME, WRITES, all_caught_up, monitoring::until_probes, start_five,
    start_workload,
};

/// The server's file size limit in KiB, which is enough to start.
const FILE_KIB_MAX: u32 = 4_096;
/// The size of the writes that fill the disk.
const VALUE_BYTES: usize = 16_000;
const FILLING_WRITES: u32 = 2 * FILE_KIB_MAX * 1_024 / VALUE_BYTES as u32;
const WRITE_INTERVAL: Duration = Duration::from_millis(10);

#[test]
fn a_leader_whose_disk_is_full_reports_it_and_steps_down() -> Outcome {
    let mut cluster = start_five("full-disk")?;
    let workload = start_workload(&cluster)?;
    let server = 1;
    cluster.stop(server)?;
    let mut command = with_little_space(&cluster.serve(server));
    command.env("SYNCED_API_LISTEN", "127.0.0.1:0");
    cluster.run_with(server, command)?;
    all_caught_up(&mut cluster, &[1, 2, 3, 4, 5])?;
    cluster.run_command(&["cluster", "transfer", "--to", "1"])?;
    fill_disks(&cluster)?;
    cluster.until("the server reports its disk failure", |status| {
        let state = status.view_of(server)?;
        (state.role == "failed" && state.failure.is_some()).then_some(())
    })?;
    until_probes(&mut cluster, server, [503, 503])?;
    assert_ne!(cluster.leader()?, server);
    cluster.process(server)?.wait_for_line(
        "the failure in its log",
        CLUSTER_COMMAND_TIME,
        |line| line.contains("File too large").then_some(()),
    )?;
    workload.wait_for_more(WRITES)?;
    workload.end().map(drop)
}

/// Writes more than the server has disk space for.
fn fill_disks(cluster: &SyncedCluster) -> Outcome {
    let config = Bot::config(GAME.0, GAME.1, "filler");
    let mut player = Bot::join(cluster.url(), config)?;
    let node = player.new_node();
    player.propose(Mutation::Spawn(spawn_number(node, player.player())));
    for _ in 0..FILLING_WRITES {
        let value = Value::PackedByteArray(vec![7; VALUE_BYTES]);
        // On a busy machine, unconfirmed writes would pile up, and be dropped by leaving.
        player.confirm(set(node, NUMBER, value))?;
        thread::sleep(WRITE_INTERVAL);
    }
    player.leave().map(drop)
}

/// Wraps a command with a file size limit. Exceeding the limit causes a write error instead of a
/// signal.
fn with_little_space(command: &Command) -> Command {
    let mut limited = Command::new("sh");
    let script = format!("trap '' XFSZ; ulimit -f {}; exec \"$@\"", 2 * FILE_KIB_MAX);
    limited
        .args(["-c", &script, "sh"])
        .arg(command.get_program())
        .args(command.get_args());
    limited
}
