//! The operator's commands for players' own data, and what absent players cost.

use std::{
    collections::BTreeMap,
    fs,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use ring::digest::{SHA256, digest};
use synced_client::{SessionConfig, player_data::Mirrors};
use synced_harness::{bot::Bot, meter::CpuTime, server::SyncedServer};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId, PropertyId},
    identity::PlayerIdentity,
    message::{Change, DeviceKey, LogEntry},
    mutation::{Access, Lane, Mutation, Origin, ParentRef, Policy, PropertySpec, Spawn},
    player_data::{mirror_id, record_id},
    room::RoomCode,
    value::Value::{self, Int},
};
use synced_server_core::{
    BackupFile,
    requests::{Backup, Room},
};
use synced_world::World;

use crate::{
    rooms::done,
    support::{
        folder,
        joining::{ann, join},
        serve, stop,
    },
};

pub(crate) fn identity(device: u128) -> PlayerIdentity {
    let hash = digest(&SHA256, &[b"device:", &device.to_le_bytes()[..]].concat());
    PlayerIdentity(hash.as_ref()[..16].try_into().unwrap())
}

pub(crate) fn enter(server: &SyncedServer, device: u128) -> Bot {
    let device = Some(DeviceKey(device.to_le_bytes()));
    join(server.invitation(), SessionConfig { device, ..ann() }).unwrap()
}

/// Opens the player's data, and returns its coins.
fn load(bot: &mut Bot) -> Value {
    let (player, mut mirrors) = (bot.player(), Mirrors::default());
    let coins = [("coins".to_owned(), Int(0))].into_iter();
    bot.propose(Mutation::Spawn(Spawn::mirror(
        player,
        "progress",
        Access::Owner,
        coins,
    )));
    let loaded = bot.wait_for("the player's data", |event| {
        mirrors.apply(event);
        let mirror = mirrors
            .get(player, "progress")
            .filter(|mirror| mirror.is_loaded())?;
        Some(mirror.property("coins")?.1.clone())
    });
    loaded.unwrap()
}

pub(crate) fn set_coins(server: &SyncedServer, coins: i64) {
    store(server, Int(coins));
}

/// Has the player with device 1 save a value.
pub(crate) fn store(server: &SyncedServer, value: Value) {
    let mut bot = enter(server, 1);
    load(&mut bot);
    let (node, properties) = (
        mirror_id(bot.player(), "progress"),
        vec![(PropertyId(0), value)],
    );
    bot.propose(Mutation::SetProperties { node, properties });
    bot.settle().unwrap();
    bot.leave().unwrap();
}

pub(crate) fn coins(server: &SyncedServer) -> Value {
    let mut bot = enter(server, 1);
    let coins = load(&mut bot);
    bot.leave().unwrap();
    coins
}

#[test]
fn the_data_is_exported_deleted_and_restored() {
    let (folder, identity) = (folder("player-data"), identity(1));
    let server = serve(&folder, &["--world-dir", "world"]);
    assert_eq!(coins(&server), Int(0));
    set_coins(&server, 42);
    done(&folder, "rooms backup saved");
    assert!(done(&folder, "rooms").contains("rooms with players' data: 1,"));
    let export = done(&folder, &format!("players export-data {identity}"));
    let export: serde_json::Value = export.parse().unwrap();
    assert_eq!(
        export[0]["entries"][0]["value"]["progress:coins"], 42,
        "{export}"
    );

    let room = export[0]["room"].as_str().unwrap();
    done(&folder, &format!("rooms close {room} --force"));
    done(&folder, &format!("rooms restore saved --room {room}"));
    assert_eq!(coins(&server), Int(42));
    done(&folder, &format!("players delete-data {identity}"));
    assert_eq!(coins(&server), Int(0));
    stop(server);
}

/// Restores data rooms in which each player has as many coins as its number, and some items.
fn populate(folder: &Path, players: u32) {
    let mut worlds = BTreeMap::<u16, World>::new();
    for player in 0..players {
        let identity = identity(player.into());
        let world = worlds
            .entry(u16::from_le_bytes([identity.0[0], identity.0[1]]) % 1_024)
            .or_default();
        let entries = [
            ("progress:coins", Int(player.into())),
            ("progress:items", Value::PackedInt32Array(vec![7; 100])),
        ];
        let value = Value::Dictionary(
            entries
                .map(|(key, value)| (Value::String(key.to_owned()), value))
                .into(),
        );
        let record = Spawn {
            node: record_id(&identity.to_string()),
            origin: Origin::Authored,
            parent: ParentRef::at(NodeId::ROOT),
            name: identity.to_string(),
            policy: Policy::PRIVATE,
            owner: PlayerId::SERVER,
            properties: vec![PropertySpec {
                path: "data".to_owned(),
                lane: Lane::Confirmed,
                value,
            }],
        };
        let change = Change::Transaction {
            player: PlayerId::SERVER,
            seq: ClientSeq(0),
            transaction: Mutation::Spawn(record).into(),
        };
        let entry = LogEntry::new(HlcTimestamp::ZERO, change);
        _ = world
            .apply(world.log_index().next(), &entry, &mut Vec::new())
            .unwrap();
    }
    for (number, world) in worlds {
        let BackupFile {
            game,
            log_index,
            parts,
        } = BackupFile::of("cups".to_owned(), world).unwrap();
        let room = Some(Room {
            code: RoomCode::from(u32::from(number)).to_string(),
            game: game.clone(),
            data_room: Some(number),
            ..Room::default()
        });
        let file = serde_json::to_vec(&Backup {
            game,
            log_index,
            parts,
            room,
        })
        .unwrap();
        fs::write(folder.join("room.json"), file).unwrap();
        done(folder, "rooms restore room.json");
    }
}

/// Returns an idle server's memory in bytes, and its share of a core in percent.
fn idle_cost(server: &SyncedServer) -> (u64, f64) {
    let (process, span) = (server.process_id(), Duration::from_secs(10));
    thread::sleep(span);
    let before = CpuTime::of_process(process).unwrap();
    thread::sleep(span);
    let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap();
    let kilobytes = status
        .split_once("RssAnon:")
        .unwrap()
        .1
        .split_whitespace()
        .next();
    let cpu = CpuTime::of_process(process)
        .unwrap()
        .percent_since(before, span);
    (kilobytes.unwrap().parse::<u64>().unwrap() * 1_024, cpu)
}

#[test]
#[ignore = "stores 100,000 players, which takes minutes"]
fn an_absent_player_costs_at_most_200_bytes() {
    const PLAYERS: u32 = 100_000;
    let folder = folder("absent-players");
    let server = serve(&folder, &["--world-dir", "world"]);
    let empty = idle_cost(&server);
    populate(&folder, PLAYERS);
    let filled = idle_cost(&server);
    stop(server);
    let server = serve(&folder, &["--world-dir", "world"]);
    let restarted = idle_cost(&server);
    println!("bytes and % of a core: {empty:?} empty, {filled:?} filled, {restarted:?} restarted");

    let (mut loads, mut commits): (Vec<_>, Vec<_>) = (0..101_u8)
        .map(|player| {
            let mut bot = enter(&server, player.into());
            let start = Instant::now();
            assert_eq!(load(&mut bot), Int(player.into()));
            let loaded = start.elapsed();
            bot.confirm(Mutation::Locate { nodes: Vec::new() }).unwrap();
            let times = (loaded, start.elapsed() - loaded);
            bot.leave().unwrap();
            times
        })
        .unzip();
    let [load, commit] = [&mut loads, &mut commits].map(|times| *times.select_nth_unstable(50).1);
    println!("medians after a join: {load:?} for the data, {commit:?} for a commit");
    assert!(filled.0.max(restarted.0) <= empty.0 + 200 * u64::from(PLAYERS));
    stop(server);
}
