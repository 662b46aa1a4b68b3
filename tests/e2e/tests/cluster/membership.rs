//! Servers join and leave a running cluster.

use synced_harness::{Outcome, cluster::SyncedCluster, ports::free_udp_port};

use crate::{WRITES, all_caught_up, assert_same_worlds, start_five, start_workload};

#[test]
fn two_servers_join_take_a_room_and_leave_without_errors_for_players() -> Outcome {
    let mut cluster = start_five("membership")?;
    let workload = start_workload(&cluster)?;
    workload.wait_for_more(WRITES)?;
    let room = cluster.run_command(&["rooms", "create", "--persistent", "--replicas", "3"])?;
    cluster.run_command(&["players", "kick", "--address", "203.0.113.7", "--ban", "1h"])?;
    add(&mut cluster, &[6, 7])?;
    workload.wait_for_more(WRITES)?;
    let status = cluster.status()?;
    let bans = status.servers[6]
        .answer
        .as_ref()
        .map(|answer| answer.bans.len());
    assert_eq!(bans, Some(1), "{status:?}");
    cluster.run_command(&["rooms", "move", room.trim_end(), "--to", "6,7,1"])?;
    assert_eq!(servers_of_room(&cluster)?, [1, 6, 7]);
    cluster.run_command(&["cluster", "drain", "--server", "7"])?;
    assert!(!servers_of_room(&cluster)?.contains(&7));
    workload.wait_for_more(WRITES)?;
    cluster.run_command(&["cluster", "remove", "--server", "6,7"])?;
    workload.wait_for_more(WRITES)?;
    all_caught_up(&mut cluster, &[1, 2, 3, 4, 5])?;
    let servers = servers_of_room(&cluster)?;
    assert!(servers.len() == 3 && servers[2] <= 5, "{servers:?}");
    cluster.stop(6)?;
    cluster.stop(7)?;
    workload.wait_for_more(WRITES)?;
    workload.end()?;
    assert_same_worlds(cluster)
}

/// Returns the servers that hold the only room, in ascending order.
fn servers_of_room(cluster: &SyncedCluster) -> Outcome<Vec<u16>> {
    let rooms: serde_json::Value =
        serde_json::from_str(&cluster.run_command(&["rooms", "list", "--json"])?).unwrap();
    let mut servers: Vec<u16> = serde_json::from_value(rooms[0]["servers"].clone()).unwrap();
    servers.sort_unstable();
    Ok(servers)
}

/// The first call creates the servers' folders and prints how to start them; the second adds them
/// to the cluster.
fn add(cluster: &mut SyncedCluster, servers: &[u16]) -> Outcome {
    let numbers: Vec<_> = servers.iter().map(u16::to_string).collect();
    let [peers, players] = [(); 2].map(|()| {
        servers
            .iter()
            .map(|_| format!("127.0.0.1:{}", free_udp_port().unwrap()))
            .collect::<Vec<_>>()
            .join(",")
    });
    let numbers = numbers.join(",");
    let arguments = [
        "cluster",
        "add",
        "--server",
        &numbers,
        "--peer-address",
        &peers,
        "--players-address",
        &players,
    ];
    let early = cluster.command(&arguments).output().unwrap();
    assert_eq!(early.status.code(), Some(8));
    let output = String::from_utf8_lossy(&early.stderr);
    assert!(output.contains("synced serve --config"), "{output}");
    servers.iter().try_for_each(|server| cluster.run(*server))?;
    cluster.run_command(&arguments).map(drop)
}
