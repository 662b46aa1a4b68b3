//! A standalone server or a cluster that runs on golden data.

use std::{
    fmt::Write as _,
    fs,
    net::UdpSocket,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::{Duration, Instant},
};

use serde_json::Value as Json;
use synced_harness::{
    Failure, Outcome,
    cluster::{CLUSTER_TIME_MAX, ClusterOptions, SyncedCluster},
    process::Process,
    server::{self, SyncedServer},
};
use synced_protocol::store::Durability;
use synced_server_core::{read_snapshot, without_players};
use synced_storage::Store;

use crate::{
    dump,
    sets::{self, BACKUP, CLUSTER, SERVERS, WORLD},
};

pub(crate) const GAME: (&str, &str) = ("cups", "1");
/// Passwords and bans are stored as keyed hashes, so they match only under the same secret.
const SECRET: [u8; 32] = [7; 32];
const SECRET_FILE: &str = "resume.key";
/// A cluster stores the addresses of its servers. The harness hands out only higher ports.
const BASE_PORT: u16 = 5_200;
const PORT_TIME_MAX: Duration = Duration::from_secs(300);
const ROOM_SETTINGS: [&str; 11] = [
    "code",
    "name",
    "game",
    "game_version",
    "public",
    "has_password",
    "persistent",
    "data_room",
    "players_max",
    "region",
    "properties",
];

pub(crate) struct Service {
    folder: PathBuf,
    servers: Servers,
}

enum Servers {
    Standalone(Option<Box<SyncedServer>>),
    Cluster {
        cluster: Box<SyncedCluster>,
        /// Keeps other tests away from the ports.
        _reservation: UdpSocket,
    },
}

type Start = fn(&Path) -> Outcome<Service>;

impl Service {
    /// The names in a set from which a service can start.
    pub(crate) const SOURCES: [(&str, Start); 3] = [
        (WORLD, Self::standalone),
        (BACKUP, Self::restored),
        (CLUSTER, Self::cluster),
    ];

    /// Starts a server on the world in `folder`, or on a new one.
    pub(crate) fn standalone(folder: &Path) -> Outcome<Self> {
        sets::write(&folder.join(WORLD).join(SECRET_FILE), SECRET);
        let (folder, servers) = (folder.to_owned(), Servers::Standalone(None));
        let mut service = Self { folder, servers };
        service.start().map(|()| service)
    }

    /// Starts a server on the backup in `folder`.
    pub(crate) fn restored(folder: &Path) -> Outcome<Self> {
        let restored = folder.join("restored");
        fs::create_dir_all(&restored).unwrap();
        let line = format!("rooms restore ../{BACKUP} --without-authority --world-dir {WORLD}");
        run(&restored, &line)?;
        Self::standalone(&restored)
    }

    /// Starts the cluster whose stores are in `folder`, with new certificates.
    pub(crate) fn cluster(folder: &Path) -> Outcome<Self> {
        let store = |server| folder.join(format!("{CLUSTER}/server-{server}"));
        let durability = Store::salvage(&store(1)).unwrap().identity.durability;
        let options = match durability {
            Durability::Disk => cluster_options().on_disk(),
            Durability::Memory => cluster_options(),
        };
        let cluster = SyncedCluster::create(&folder.join("new"), &options)?;
        for server in SERVERS {
            let data = cluster.folder(server).join("data");
            fs::remove_dir_all(&data).unwrap();
            sets::copy(&store(server), &data);
        }
        Self::of_cluster(folder, cluster)
    }

    /// Starts a cluster that was created with [`cluster_options`].
    pub(crate) fn of_cluster(folder: &Path, cluster: SyncedCluster) -> Outcome<Self> {
        for server in SERVERS {
            sets::write(&cluster.folder(server).join(SECRET_FILE), SECRET);
        }
        sets::write(&cluster.directory().join(SECRET_FILE), SECRET);
        let reserve = || UdpSocket::bind(("127.0.0.1", BASE_PORT - 1)).map_err(Failure::new);
        let servers = Servers::Cluster {
            cluster: Box::new(cluster),
            _reservation: await_success(PORT_TIME_MAX, reserve)?,
        };
        let folder = folder.to_owned();
        let mut service = Self { folder, servers };
        service.start().map(|()| service)
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    pub(crate) fn as_cluster(&mut self) -> Option<&mut SyncedCluster> {
        match &mut self.servers {
            Servers::Standalone(_) => None,
            Servers::Cluster { cluster, .. } => Some(cluster),
        }
    }

    pub(crate) fn url(&self) -> String {
        match &self.servers {
            Servers::Standalone(server) => server.as_ref().unwrap().url(),
            Servers::Cluster { cluster, .. } => cluster.url().to_owned(),
        }
    }

    /// Starts all servers, and waits until the service is healthy.
    pub(crate) fn start(&mut self) -> Outcome {
        match &mut self.servers {
            Servers::Standalone(server) => {
                let (mut command, log) = (serve(&self.folder), self.folder.join("server.log"));
                let process = Process::spawn("synced", &mut command, &log)?;
                *server = Some(Box::new(SyncedServer::of(process)?));
            }
            Servers::Cluster { cluster, .. } => {
                SERVERS.iter().try_for_each(|server| cluster.run(*server))?;
            }
        }
        await_success(CLUSTER_TIME_MAX, || self.run("status")).map(drop)
    }

    /// Kills all servers.
    pub(crate) fn kill(&mut self) -> Outcome {
        match &mut self.servers {
            Servers::Standalone(server) => server.take().unwrap().process().kill(),
            Servers::Cluster { cluster, .. } => {
                let mut running = cluster.running().into_iter();
                running.try_for_each(|server| cluster.kill(server).map(drop))
            }
        }
    }

    /// Prepares an admin command, whose files are in the service's folder.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = synced(&self.folder, line);
        if let Servers::Cluster { cluster, .. } = &self.servers {
            command.arg("--directory").arg(cluster.directory());
        }
        command
    }

    pub(crate) fn run(&self, line: &str) -> Outcome<String> {
        output_of(self.command(line))
    }

    /// Waits until all transactions between rooms have ended, and describes what outlasts the
    /// players. The text is the same whenever the service has started.
    pub(crate) fn dump(&self) -> Outcome<String> {
        let mut rooms = await_success(CLUSTER_TIME_MAX, || {
            self.run("rooms backup served.backup --without-authority")?;
            let rooms = dump::rooms_of_backup(&self.folder.join("served.backup"));
            let worlds = rooms.iter().map(|room| read_snapshot(&room.snapshot.parts));
            let open = worlds.map(|world| world.unwrap().intents().open().count());
            match open.sum::<usize>() {
                0 => Ok(rooms),
                open => Err(Failure::new(format!("{open} intents are still open"))),
            }
        })?;
        rooms.sort_by_key(|room| room.group);
        let mut text = self.dump_directory()?;
        for room in rooms {
            let world = without_players(&room.snapshot.parts).unwrap();
            write!(text, "\n{}\n{}", room.group, dump::values(&world)).unwrap();
        }
        Ok(text)
    }

    fn dump_directory(&self) -> Outcome<String> {
        let mut lines = Vec::new();
        let rooms: Vec<Json> = serde_json::from_str(&self.run("rooms list --json")?).unwrap();
        for room in rooms {
            let settings = ROOM_SETTINGS.map(|key| format!("{key} {}", room[key]));
            lines.push(format!("room: {}", settings.join(", ")));
        }
        let status: Json = serde_json::from_str(&self.run("status --json")?).unwrap();
        let server = status.pointer("/servers/0/answer").unwrap_or(&status);
        for ban in server["bans"].as_array().unwrap() {
            lines.push(format!("ban: {}, reason {}", ban["who"], ban["reason"]));
        }
        // The first line of a report has a date, which a restore can shift.
        let reports = self.run("players reports")?;
        let details = reports.lines().filter_map(|line| line.strip_prefix("  "));
        lines.extend(details.map(|line| format!("report: {line}")));
        Ok(lines.join("\n") + "\n")
    }
}

/// The ticks are slow, so that a busy machine causes few elections.
pub(crate) fn cluster_options() -> ClusterOptions {
    ClusterOptions::new(GAME.0, GAME.1)
        .servers(SERVERS.len() as u16)
        .id("golden")
        .on_hosts(Vec::new(), BASE_PORT)
        .set("host_rights", true)
        .set("cluster_tick_us", 20_000)
}

/// Prepares a standalone server for the world in `folder`.
pub(crate) fn serve(folder: &Path) -> Command {
    let (game, version) = GAME;
    let options = format!("--game {game} --game-version {version} --listen 127.0.0.1:0");
    synced(folder, &format!("serve {options} --world-dir {WORLD}"))
}

/// Runs `synced` in a folder, and returns its output.
pub(crate) fn run(folder: &Path, line: &str) -> Outcome<String> {
    output_of(synced(folder, line))
}

/// Polls until an attempt succeeds, and returns the last failure after `time_max`.
pub(crate) fn await_success<T>(
    time_max: Duration,
    mut attempt: impl FnMut() -> Outcome<T>,
) -> Outcome<T> {
    let deadline = Instant::now() + time_max;
    loop {
        match attempt() {
            Err(_) if Instant::now() < deadline => thread::sleep(Duration::from_millis(50)),
            result => return result,
        }
    }
}

fn synced(folder: &Path, line: &str) -> Command {
    let mut command = Command::new(server::program().unwrap());
    command.args(line.split(' ')).current_dir(folder);
    command
}

fn output_of(mut command: Command) -> Outcome<String> {
    let output = command.output().unwrap();
    let [stdout, stderr] =
        [output.stdout, output.stderr].map(|out| String::from_utf8(out).unwrap());
    if output.status.success() {
        Ok(stdout)
    } else {
        Err(Failure::new(format!("{command:?}: {stdout}{stderr}")))
    }
}
