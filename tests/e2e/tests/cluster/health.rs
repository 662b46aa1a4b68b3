//! The health of rooms in the operator's tools, and the replacement of disks.

use std::{fs, time::Instant};

use serde_json::{Value, json};
use synced_harness::{Outcome, cluster::SyncedCluster, folder};

use crate::{
    CLUSTER_COMMAND_TIME, follower,
    monitoring::{READ_TOKEN, api_address, until_probes, with_api},
    options, until,
};

const ROOMS: usize = 300;

/// Repeats a command until it exits with `code`, and returns all that it has printed then.
fn until_exit(cluster: &SyncedCluster, arguments: &[&str], code: i32) -> Outcome<String> {
    let mut text = String::new();
    let waited = until(&format!("{arguments:?} exits with {code}"), || {
        let output = cluster.command(arguments).output().unwrap();
        text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        Ok(output.status.code() == Some(code))
    });
    waited.map_err(|failure| failure.with("output", &text))?;
    Ok(text)
}

fn replace_disk(cluster: &mut SyncedCluster, server: u16) -> Outcome {
    cluster.kill(server)?;
    cluster.lose_disk(server)?;
    cluster.run(server)
}

#[test]
fn every_tool_names_a_room_without_a_majority() -> Outcome {
    let folder = folder::fresh("cluster-dead-room")?;
    let mut cluster = SyncedCluster::start(&folder, &with_api(&folder).servers(3))?;
    cluster.run_command(&["rooms", "create", "--code", "KWDMXB", "--persistent"])?;
    cluster.run_command(&["rooms", "move", "KWDMXB", "--to", "1,2"])?;
    until_exit(&cluster, &["status", "--can-stop", "3"], 0)?;
    until_exit(&cluster, &["status", "--can-stop", "2"], 15)?;
    until_exit(&cluster, &["status", "--can-stop", "4"], 3)?;

    replace_disk(&mut cluster, 2)?;
    until_probes(&mut cluster, 2, [200, 200])?;
    let status = until_exit(&cluster, &["status"], 14)?;
    assert!(status.contains("synced rooms recover KWDMXB"), "{status}");
    let rooms = cluster.run_command(&["rooms"])?;
    assert!(rooms.contains("NO MAJORITY, no current copy on"), "{rooms}");
    let address = api_address(&mut cluster, 2)?;
    let get = |path: &str, token: &str| {
        let request = ureq::get(format!("http://{address}{path}"));
        let request = request.header("Authorization", format!("Bearer {token}"));
        let response = request.config().http_status_as_error(false).build().call();
        response.unwrap().body_mut().read_to_string().unwrap()
    };
    for (path, field) in [("/ready", ""), ("/v1/servers", "/health")] {
        until(&format!("{path} names the room"), || {
            let answer: Value = serde_json::from_str(&get(path, READ_TOKEN)).unwrap();
            Ok(answer.pointer(&format!("{field}/unavailable/rooms")) == Some(&json!(["KWDMXB"])))
        })?;
    }
    assert_eq!(get("/ready", "wrong"), "");
    let metrics = get("/metrics", READ_TOKEN);
    assert!(
        metrics.contains("synced_room_health{room=\"KWDMXB\"} 2"),
        "{metrics}"
    );

    cluster.run_command(&["rooms", "close", "KWDMXB", "--force"])?;
    until_exit(&cluster, &["status"], 0).map(drop)
}

#[test]
fn disks_that_are_old_copies_are_logged_and_serve_no_room() -> Outcome {
    let folder = folder::fresh("cluster-old-disk")?;
    // Only a leader that has stayed in office remembers what the server has acknowledged.
    let options = options().servers(3).set("cluster_tick_us", 20_000);
    let mut cluster = SyncedCluster::start(&folder, &options)?;
    let server = follower(&mut cluster)?;
    let (data, copy) = (cluster.folder(server).join("data"), folder.join("copy"));
    cluster.stop(server)?;
    folder::copy_changed(&data, &copy).unwrap();
    cluster.run(server)?;
    cluster.run_command(&["rooms", "create", "--persistent"])?;
    until_exit(&cluster, &["status"], 0)?;
    cluster.stop(server)?;
    cluster.lose_disk(server)?;
    fs::rename(copy, data).unwrap();
    cluster.run(server)?;
    cluster
        .process(server)?
        .wait_for_line("the failure", CLUSTER_COMMAND_TIME, |line| {
            line.contains("this replica has lost data").then_some(())
        })?;
    cluster.until("the default room has stopped too", |status| {
        (status.view_of(server)?.role == "failed").then_some(())
    })
}

#[test]
fn disks_are_replaced_as_soon_as_the_status_allows_at_every_tick() -> Outcome {
    [1, 5, 10].into_iter().try_for_each(replace_all_disks)
}

fn replace_all_disks(tick_ms: u32) -> Outcome {
    let folder = folder::fresh(&format!("cluster-new-disks-{tick_ms}"))?;
    let options = options().set("cluster_tick_us", 1_000 * tick_ms);
    let mut cluster = SyncedCluster::start(&folder, &options)?;
    let mut codes = Vec::new();
    for replicas in ["3", "5"].into_iter().cycle().take(ROOMS) {
        let create = ["rooms", "create", "--persistent", "--replicas", replicas];
        codes.push(cluster.run_command(&create)?);
    }
    until_unloaded_with_all_copies(&cluster)?;
    let began = Instant::now();
    for server in 1..=5 {
        until_exit(&cluster, &["status", "--can-stop", &server.to_string()], 0)?;
        replace_disk(&mut cluster, server)?;
    }
    until_exit(&cluster, &["status"], 0)?;
    eprintln!("at a tick of {tick_ms} ms: {:?}", began.elapsed());
    until_unloaded_with_all_copies(&cluster)?;
    let listed = cluster.run_command(&["rooms"])?;
    assert!(codes.iter().all(|code| listed.contains(code.trim_end())));
    cluster.end()
}

fn until_unloaded_with_all_copies(cluster: &SyncedCluster) -> Outcome {
    until("all rooms are unloaded, with all their copies", || {
        let status = cluster.status()?;
        let mut rooms = (1..=5).filter_map(|server| Some(status.stats_of(server)?.rooms));
        let stored: usize = rooms.clone().map(|rooms| rooms.stored).sum();
        Ok(stored == ROOMS / 2 * (3 + 5)
            && rooms.all(|rooms| rooms.loaded == 0)
            && status.health == Default::default())
    })
}
