//! Measures how much the backup of a large service delays its players.

use std::{
    fs,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use synced_api::Client;
use synced_harness::{
    Failure, Outcome,
    bot::{
        Bot,
        spawn::{NUMBER, spawn_number},
    },
    cluster::{ClusterOptions, SyncedCluster},
    distribution::Distribution,
    folder, print_uncaptured,
};
use synced_protocol::{
    id::{GroupId, NodeId, PlayerId},
    mutation::{Access, Mutation},
    room::{RoomOptions, RoomRequest},
    value::Value,
};
use synced_server_core::backup::ServiceBackup;
use synced_testbed::builders::{set, steps};
use synced_transport::cluster::{Credentials, OPERATOR_FILES};
use tokio::{runtime::Builder, task::JoinSet};
use ureq::http::Request;

use crate::{CLUSTER_COMMAND_TIME, GAME, WRITE_INTERVAL, options};

const ROOMS: usize = 10_000;
const NODES_PER_ROOM: usize = 10;
const BUILDERS: usize = 8;
const PLAYERS: usize = 5;
const BACKUPS: usize = 2;
const QUIET_TIME: Duration = Duration::from_secs(15);

#[test]
fn a_backup_of_ten_thousand_rooms_at_most_doubles_the_p99_of_players() -> Outcome {
    let folder = folder::fresh("cluster-backup-load")?;
    let options = options()
        .set("cluster_tick_us", 5_000)
        .set("rooms_unload_after_ms", 1_000);
    let cluster = restore(&folder, &options, &seed(&folder, &options)?)?;
    let mut players = (0..PLAYERS)
        .map(|_| build_room(cluster.url()))
        .collect::<Outcome<Vec<_>>>()?;
    let file = folder.join("service.backup");
    let rest = || {
        thread::sleep(QUIET_TIME);
        Ok(())
    };
    let (mut quiet, mut busy) = (
        vec![play_during("no backup", &mut players, rest)?],
        Vec::new(),
    );
    for _ in 0..BACKUPS {
        let mut command = cluster.command(&["rooms", "backup", file.to_str().unwrap()]);
        busy.extend(play_during("backup", &mut players, move || {
            let output = command
                .output()
                .map_err(Failure::of("synced rooms backup"))?;
            let rooms = format!(" {} other rooms", ROOMS + PLAYERS);
            assert!(
                String::from_utf8_lossy(&output.stdout).contains(&rooms),
                "{output:?}"
            );
            Ok(())
        })?);
        quiet.push(play_during("no backup", &mut players, rest)?);
    }
    drop(players);
    cluster.end()?;
    judge(&quiet, &busy)
}

fn judge(quiet: &[Vec<f64>], busy: &[f64]) -> Outcome {
    let phases: Distribution = quiet.iter().map(|phase| p99(phase)).collect();
    let (without, with) = (p99(&quiet.concat()), p99(busy));
    print_uncaptured(&format!(
        "p99: {without:.2} ms without a backup, {with:.2} ms with one"
    ))?;
    if phases.quantile(1.0) > 1.5 * phases.quantile(0.0) {
        return Err(Failure::inconclusive(format!(
            "the p99 without a backup varies: {phases} ms"
        )));
    }
    assert!(with <= 2.0 * without);
    Ok(())
}

fn p99(latencies: &[f64]) -> f64 {
    latencies
        .iter()
        .copied()
        .collect::<Distribution>()
        .quantile(0.99)
}

/// Returns a backup whose rooms all have the same world. Players would need a quarter of an hour to
/// build them on five servers.
fn seed(folder: &Path, options: &ClusterOptions) -> Outcome<PathBuf> {
    let cluster = SyncedCluster::start(&folder.join("seed"), &options.clone().servers(1))?;
    build_room(cluster.url())?.0.leave()?;
    let address = cluster.status()?.servers.remove(0).member.peer.address;
    let credentials = Credentials::load(cluster.directory(), OPERATOR_FILES).unwrap();
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    let client = Client::new(credentials, CLUSTER_COMMAND_TIME);
    let mut calls = JoinSet::new();
    for first in 1..=BUILDERS {
        let (client, address) = (client.clone(), address.clone());
        let create = async move {
            for _ in (first..ROOMS).step_by(BUILDERS) {
                let request = Request::post("/v1/rooms").body(r#"{"persistent": true}"#.into());
                client
                    .call(&address, request.unwrap(), CLUSTER_COMMAND_TIME)
                    .await
                    .unwrap();
            }
        };
        calls.spawn_on(create, runtime.handle());
    }
    runtime.block_on(calls.join_all());
    let file = folder.join("seed.backup");
    cluster.run_command(&["rooms", "backup", file.to_str().unwrap()])?;
    let mut backup = ServiceBackup::decode(fs::read(&file).unwrap().into()).unwrap();
    backup.groups.sort_by_key(|saved| saved.group);
    let mut rooms = backup
        .groups
        .iter_mut()
        .filter(|saved| saved.group >= GroupId::FIRST_ROOM);
    let built = rooms.next().unwrap();
    rooms.for_each(|room| room.snapshot = built.snapshot.clone());
    fs::write(&file, backup.encode()).unwrap();
    Ok(file)
}

fn restore(folder: &Path, options: &ClusterOptions, file: &Path) -> Outcome<SyncedCluster> {
    let (began, bytes) = (Instant::now(), fs::metadata(file).unwrap().len());
    let mut cluster = SyncedCluster::restore(folder, options, file)?;
    print_uncaptured(&format!(
        "restore of {bytes} bytes: {:.1?}",
        began.elapsed()
    ))?;
    (1..=5).try_for_each(|server| cluster.run(server))?;
    cluster.until("each server has all rooms on disk", |status| {
        status.leader?;
        (1..=5).try_for_each(|server| {
            let rooms = status.stats_of(server)?.rooms;
            (rooms.loaded == 0 && rooms.stored == ROOMS).then_some(())
        })
    })?;
    print_uncaptured(&format!("until the cluster runs: {:.1?}", began.elapsed()))?;
    Ok(cluster)
}

/// Returns the only player of a new persistent room, and one of its nodes.
fn build_room(url: &str) -> Outcome<(Bot, NodeId)> {
    let mut config = Bot::config(GAME.0, GAME.1, "builder");
    config.room = RoomRequest::Create(Box::new(RoomOptions {
        is_persistent: true,
        ..RoomOptions::default()
    }));
    config.standby_connections = 0;
    config.retry.first_connect = true;
    let mut bot = Bot::join(url, config)?;
    let nodes = [(); NODES_PER_ROOM].map(|()| bot.new_node());
    bot.confirm(steps(nodes.map(|node| {
        let mut spawn = spawn_number(node, PlayerId::SERVER);
        spawn.policy.write = Access::Anyone;
        Mutation::Spawn(spawn)
    })))?;
    Ok((bot, nodes[0]))
}

/// Returns the latency of each write in milliseconds. The players write in turn without waiting for
/// answers, so a stall counts for all writes that it delays.
fn play_during(
    name: &str,
    players: &mut [(Bot, NodeId)],
    phase: impl FnOnce() -> Outcome + Send + 'static,
) -> Outcome<Vec<f64>> {
    let (began, phase, mut latencies) = (Instant::now(), thread::spawn(phase), Vec::new());
    while !phase.is_finished() {
        for (bot, node) in &mut *players {
            let mut known = bot.proposals().last_confirmation();
            while bot.next_event()?.is_some() {
                let last = bot.proposals().last_confirmation();
                latencies.extend(
                    last.filter(|_| last != known)
                        .map(|commit| commit.latency.0 as f64 / 1e3),
                );
                known = last;
            }
            bot.propose(set(*node, NUMBER, Value::Int(latencies.len() as i64)));
            thread::sleep(WRITE_INTERVAL);
        }
    }
    phase.join().unwrap()?;
    print_uncaptured(&format!(
        "{name}: {:.1?}, {} writes, p99 {:.2} ms",
        began.elapsed(),
        latencies.len(),
        p99(&latencies)
    ))?;
    Ok(latencies)
}
