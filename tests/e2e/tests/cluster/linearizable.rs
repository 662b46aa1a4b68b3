//! Concurrent writes to the same properties are linearizable while servers are killed and frozen.

use std::{
    collections::BTreeMap,
    thread,
    time::{Duration, Instant},
};

use ServerRole::{Follower, Leader};
use synced_harness::{
    Outcome,
    bot::{Bot, spawn::spawn_number},
    cluster::SyncedCluster,
    linearizability::{Histories, HistoryRecorder, Register, RegisterResponse, Verdict, check},
    workload::spawns::Spawns,
};
use synced_protocol::{
    id::NodeId,
    mutation::{Access, Mutation, OnOwnerLeft, Policy, Spawn, Transfer},
    room::{Password, RoomRequest},
};

use crate::{GAME, WRITE_INTERVAL, assert_same_worlds, rounds, start_five};

const PLAYERS: usize = 6;
const PROPERTIES: u32 = 3;
const ROOMS: usize = 3;
const ROOM_PLAYERS: usize = 2;
/// The default number of rounds with several rooms. Each has a move of every room, and one fault.
const ROOM_ROUNDS: usize = 2;
/// The faults to inject, in order. At most two of the five servers are affected at once.
const FAULTS: [ServerFault; 7] = [
    ServerFault::Kill(&[Leader]),
    ServerFault::Freeze(&[Leader]),
    ServerFault::Kill(&[Follower, Follower]),
    ServerFault::Freeze(&[Follower, Follower]),
    ServerFault::KillAndFreeze(Leader, Follower),
    ServerFault::HandOver,
    ServerFault::Kill(&[Leader, Follower]),
];
/// The time between two faults, and the delay before a killed server is restarted.
const PAUSE: Duration = Duration::from_millis(900);
/// How long a server stays frozen: longer than an election.
const FREEZE: Duration = Duration::from_millis(300);
/// The step limit for the linearizability search, well above its normal cost.
const STEPS_MAX: usize = 5_000_000;

#[test]
fn writes_are_linearizable_while_servers_are_killed_and_frozen() -> Outcome {
    let mut cluster = start_five("linearizable")?;
    let room = RoomHistory::begin(&cluster, &RoomRequest::Default, PLAYERS)?;
    let spawning = Spawns::start(cluster.url(), GAME, WRITE_INTERVAL)?;
    for round in FAULTS.iter().cycle().take(rounds(FAULTS.len())) {
        thread::sleep(PAUSE);
        println!("{round:?}");
        round.inject(&mut cluster)?;
    }
    thread::sleep(PAUSE);
    room.check()?;
    println!("{} nodes created", spawning.end()?.confirmed());
    assert_same_worlds(cluster)
}

#[test]
fn rooms_stay_linearizable_while_they_move_and_servers_are_killed_and_frozen() -> Outcome {
    let mut cluster = start_five("linearizable-rooms")?;
    let mut rooms = Vec::new();
    for _ in 0..ROOMS {
        let code = cluster
            .run_command(&["rooms", "create", "--replicas", "3"])?
            .trim_end()
            .to_owned();
        let request = RoomRequest::Code {
            code: code.parse().unwrap(),
            password: Password::default(),
        };
        rooms.push((code, RoomHistory::begin(&cluster, &request, ROOM_PLAYERS)?));
    }
    for round in 0..rounds(ROOM_ROUNDS) {
        // A room can move only to servers that are connected.
        cluster.until("all servers are connected", |status| {
            let is_connected = |server| {
                let view = status.view_of(server);
                view.is_some_and(|view| view.peers.iter().all(|peer| peer.up))
            };
            (1..=5).all(is_connected).then_some(())
        })?;
        let server = |offset: usize| ((round + offset) % 5 + 1) as u16;
        // Each room gets other servers, and the fault hits the new leader of the first room.
        for (index, (code, _)) in rooms.iter().enumerate() {
            let to = [0, 2, 4]
                .map(|offset| server(index + offset).to_string())
                .join(",");
            println!("moving {code} to {to}");
            cluster.run_command(&["rooms", "move", code, "--to", &to])?;
        }
        let hit = [server(0)];
        if round % 2 == 0 {
            kill_and_restart(&mut cluster, &hit)?;
        } else {
            freeze(&mut cluster, &hit)?;
            thread::sleep(FREEZE);
            unfreeze(&mut cluster, &hit)?;
        }
        thread::sleep(PAUSE);
    }
    rooms.into_iter().try_for_each(|(_, room)| room.check())?;
    cluster.end()
}

/// The players of one room, who write to the same properties and record the results.
struct RoomHistory {
    owner: Bot,
    versions: BTreeMap<NodeId, u64>,
    recorders: Vec<HistoryRecorder>,
}

impl RoomHistory {
    fn begin(cluster: &SyncedCluster, room: &RoomRequest, players: usize) -> Outcome<Self> {
        let mut owner = join(cluster, room, "owner")?;
        let versions = spawn_all(&mut owner)?;
        let origin = Instant::now();
        let recorders: Outcome<Vec<_>> = (0..players)
            .map(|index| {
                let player = join(cluster, room, &format!("player {index}"))?;
                let seed = 0x9E37_79B9_7F4A_7C15_u64.wrapping_mul(index as u64 + 1);
                Ok(HistoryRecorder::start(
                    player,
                    versions.clone(),
                    origin,
                    seed,
                ))
            })
            .collect();
        Ok(Self {
            recorders: recorders?,
            owner,
            versions,
        })
    }

    /// Stops the players, and checks the history of each property.
    fn check(self) -> Outcome {
        let mut histories = Histories::new();
        for recorder in self.recorders {
            for (node, mut operations) in recorder.end()? {
                histories.entry(node).or_default().append(&mut operations);
            }
        }
        for (node, operations) in &histories {
            let responses = || {
                operations
                    .iter()
                    .filter_map(|operation| Some(operation.response?.1))
            };
            let written = responses()
                .filter(|response| matches!(response, RegisterResponse::Written(_)))
                .count();
            let refused = responses()
                .filter(|response| *response == RegisterResponse::Refused)
                .count();
            let open = operations.len() - responses().count();
            println!("{node}: {written} written, {refused} refused, {open} unanswered");
            assert!(
                written > 100 && refused > 10,
                "too few operations completed"
            );
            let verdict = check(
                &Register::of(self.versions[node], operations),
                operations,
                STEPS_MAX,
            );
            assert_eq!(verdict, Verdict::Linearizable, "{node}");
        }
        self.owner.leave().map(drop)
    }
}

fn join(cluster: &SyncedCluster, room: &RoomRequest, name: &str) -> Outcome<Bot> {
    let mut config = Bot::config(GAME.0, GAME.1, name);
    config.room = room.clone();
    Bot::join(cluster.url(), config)
}

/// Spawns the nodes that all players write to, and returns the versions of their properties.
fn spawn_all(owner: &mut Bot) -> Outcome<BTreeMap<NodeId, u64>> {
    let mut versions = BTreeMap::new();
    for _ in 0..PROPERTIES {
        let node = owner.new_node();
        let confirmation = owner.confirm(Mutation::Spawn(spawn(node, owner)))?;
        versions.insert(node, confirmation.log_index.0);
    }
    Ok(versions)
}

fn spawn(node: NodeId, owner: &Bot) -> Spawn {
    Spawn {
        policy: Policy {
            write: Access::Anyone,
            call: Access::Anyone,
            transfer: Transfer::Always,
            on_owner_left: OnOwnerLeft::Release,
            players_can_despawn: false,
            sticks: false,
            visibility: Default::default(),
            saved: 0,
        },
        ..spawn_number(node, owner.player())
    }
}

/// The role of an affected server when the fault begins.
#[derive(Debug, Clone, Copy, PartialEq)]
enum ServerRole {
    Leader,
    Follower,
}

#[derive(Debug, Clone, Copy)]
enum ServerFault {
    /// These servers are killed, and restarted after a while.
    Kill(&'static [ServerRole]),
    /// These servers are frozen for a while.
    Freeze(&'static [ServerRole]),
    /// The first is killed while the second is frozen.
    KillAndFreeze(ServerRole, ServerRole),
    /// The leader transfers its leadership.
    HandOver,
}

impl ServerFault {
    fn inject(self, cluster: &mut SyncedCluster) -> Outcome {
        match self {
            Self::Kill(some) => {
                let killed = find(cluster, some)?;
                kill_and_restart(cluster, &killed)
            }
            Self::Freeze(some) => {
                let frozen = find(cluster, some)?;
                freeze(cluster, &frozen)?;
                thread::sleep(FREEZE);
                unfreeze(cluster, &frozen)
            }
            Self::KillAndFreeze(killed, frozen) => {
                let found = find(cluster, &[killed, frozen])?;
                freeze(cluster, &found[1..])?;
                kill_and_restart(cluster, &found[..1])?;
                unfreeze(cluster, &found[1..])
            }
            Self::HandOver => cluster.run_command(&["cluster", "transfer"]).map(drop),
        }
    }
}

/// Finds a different server for each role.
fn find(cluster: &mut SyncedCluster, some: &[ServerRole]) -> Outcome<Vec<u16>> {
    let leader = cluster.leader()?;
    let mut followers = cluster.running();
    followers.retain(|server| *server != leader);
    let server = |who: &ServerRole| match who {
        Leader => leader,
        Follower => followers.pop().unwrap(),
    };
    Ok(some.iter().map(server).collect())
}

fn kill_and_restart(cluster: &mut SyncedCluster, servers: &[u16]) -> Outcome {
    for server in servers {
        cluster.kill(*server)?;
    }
    thread::sleep(PAUSE);
    servers.iter().try_for_each(|server| cluster.run(*server))
}

fn freeze(cluster: &mut SyncedCluster, servers: &[u16]) -> Outcome {
    let mut servers = servers.iter();
    servers.try_for_each(|server| cluster.process(*server)?.freeze())
}

fn unfreeze(cluster: &mut SyncedCluster, servers: &[u16]) -> Outcome {
    let mut servers = servers.iter();
    servers.try_for_each(|server| cluster.process(*server)?.unfreeze())
}
