//! A cluster of real servers on this machine. A test can kill, stop and restart each process.

use std::{
    collections::BTreeMap,
    env, fs,
    net::{SocketAddr, UdpSocket},
    ops::Range,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::{Duration, Instant},
};

use synced_protocol::limits::MAX_SERVERS;
use synced_server_core::requests::ClusterStatus;
use synced_transport::ServerAddress;
use tempfile::TempDir;

use crate::{
    Failure, Outcome,
    process::{Process, Signal},
    server::{self, STOP_TIME_MAX, Stats, read_stats},
};

/// The timeout for an election or another change of the cluster's state. Allows for a busy machine.
pub const CLUSTER_TIME_MAX: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(100);
/// The beginnings of the environment variables that would override a server's own settings.
const PER_SERVER_VARIABLES: [&str; 7] = [
    "SYNCED_LISTEN",
    "SYNCED_DATA_DIR",
    "SYNCED_STATS_FILE",
    "SYNCED_CERTIFICATE_FILE",
    "SYNCED_KEY_FILE",
    "SYNCED_GAME",
    "SYNCED_CLUSTER_",
];

/// The options of `synced cluster init`, and settings for every server.
#[derive(Debug, Clone)]
pub struct ClusterOptions {
    /// `None` for [`server::program`].
    program: Option<PathBuf>,
    game: (String, String),
    servers: u16,
    id: Option<String>,
    durability: &'static str,
    has_all_cores: bool,
    hosts: Vec<String>,
    base_port: u16,
    settings: Vec<(String, String)>,
}

impl ClusterOptions {
    /// Five servers for this game and version, on free local ports. They confirm from memory unless
    /// [`on_disk`](Self::on_disk) is called, so that a test's timing does not depend on the disk.
    #[must_use]
    pub fn new(game: &str, version: &str) -> Self {
        Self {
            program: None,
            game: (game.to_owned(), version.to_owned()),
            servers: 5,
            id: None,
            durability: "quorum-memory",
            has_all_cores: false,
            hosts: Vec::new(),
            base_port: 0,
            settings: Vec::new(),
        }
    }

    /// Runs this program instead of the `synced` that was built with the running program.
    #[must_use]
    pub fn program(mut self, program: PathBuf) -> Self {
        self.program = Some(program);
        self
    }

    /// Sets the number of servers.
    #[must_use]
    pub const fn servers(mut self, servers: u16) -> Self {
        self.servers = servers;
        self
    }

    /// Runs one server per core, as `--all-cores` sets them up.
    #[must_use]
    pub fn all_cores(mut self) -> Self {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        (self.servers, self.has_all_cores) = (cores.min(MAX_SERVERS) as u16, true);
        self
    }

    /// The number of servers.
    #[must_use]
    pub const fn count(&self) -> u16 {
        self.servers
    }

    /// Runs one server on each of these hosts, with `port` as the client port.
    #[must_use]
    pub fn on_hosts(mut self, hosts: Vec<String>, port: u16) -> Self {
        self.hosts = hosts;
        self.base_port = port;
        self
    }

    /// Sets the cluster's id, which is random otherwise.
    #[must_use]
    pub fn id(mut self, id: &str) -> Self {
        self.id = Some(id.to_owned());
        self
    }

    /// Makes commits wait until a majority of the servers has written them to disk (`quorum-disk`).
    #[must_use]
    pub const fn on_disk(mut self) -> Self {
        self.durability = "quorum-disk";
        self
    }

    /// Sets a configuration key for every server; keys of the section `cluster` begin with
    /// `cluster_`.
    #[must_use]
    pub fn set(mut self, key: &str, value: impl ToString) -> Self {
        self.settings.push((key.to_owned(), value.to_string()));
        self
    }
}

/// Makes the folder of a killed server's replica look as if its machine had been restarted.
///
/// # Errors
/// Fails if the `mark` file has unexpected contents.
pub fn forge_boot_id(replica: &Path) -> Outcome {
    let file = replica.join("mark");
    let mut mark = fs::read(&file).map_err(Failure::of(format!("{}", file.display())))?;
    let state = b"opened in boot ";
    let found = mark.windows(state.len()).position(|part| part == state);
    let found =
        found.ok_or_else(|| Failure::new(format!("{} is not a mark file", file.display())))?;
    mark[found + state.len()..].fill(b'x');
    let checksum = crc32fast::hash(&mark[4..]);
    mark[..4].copy_from_slice(&checksum.to_le_bytes());
    fs::write(&file, mark).map_err(Failure::of(format!("{}", file.display())))
}

/// Finds a block of free ports, and returns its base port and a socket on its last port. The random
/// ports of `--base-port 0` may be those of a parallel test whose server is not running yet.
#[must_use]
pub fn reserve_ports() -> Option<(u16, UdpSocket)> {
    /// These lie between the default ports and those of `--base-port 0`.
    const PORTS: Range<u16> = 5_400..10_000;
    /// A server's peer port is 100 above its port for players.
    const BLOCK: u16 = 200;
    let bind = |port| UdpSocket::bind(("127.0.0.1", port)).ok();
    PORTS.step_by(BLOCK.into()).find_map(|base| {
        let last = base + BLOCK - 1;
        let reservation = bind(last)?;
        (base..last)
            .all(|port| bind(port).is_some())
            .then_some((base, reservation))
    })
}

/// A cluster of server processes. Dropping it kills the running servers.
#[derive(Debug)]
pub struct SyncedCluster {
    program: PathBuf,
    directory: PathBuf,
    logs: PathBuf,
    invite: String,
    settings: Vec<(String, String)>,
    running: BTreeMap<u16, Process>,
    /// The servers that were killed without waiting for their exit.
    crashed: BTreeMap<u16, Process>,
    starts: u32,
    /// Fields are dropped in order, so the folder outlives the processes that use it.
    temporary: Option<TempDir>,
    /// Keeps other clusters away from the ports, also while a server is down.
    _reservation: Option<UdpSocket>,
}

impl SyncedCluster {
    /// Creates a cluster in `folder`, starts all servers and waits for a leader.
    ///
    /// # Errors
    /// Fails if `synced` is not built or the cluster does not start.
    pub fn start(folder: &Path, options: &ClusterOptions) -> Outcome<Self> {
        let mut cluster = Self::create(folder, options)?;
        for server in 1..=options.servers {
            cluster.run(server)?;
        }
        cluster.leader()?;
        Ok(cluster)
    }

    /// Like [`start`](Self::start), in a temporary folder that is deleted with the cluster.
    ///
    /// # Errors
    /// Fails like [`start`](Self::start), or if the folder cannot be created.
    pub fn start_temporary(options: &ClusterOptions) -> Outcome<Self> {
        let folder = TempDir::with_prefix("synced-cluster-");
        let folder = folder.map_err(Failure::of("cannot create a temporary folder"))?;
        let mut cluster = Self::start(folder.path(), options)?;
        cluster.temporary = Some(folder);
        Ok(cluster)
    }

    /// Creates a cluster without starting a server.
    ///
    /// # Errors
    /// Fails if `synced` is not built or `synced cluster init` fails.
    pub fn create(folder: &Path, options: &ClusterOptions) -> Outcome<Self> {
        Self::create_with(&[], folder, options)
    }

    /// Like [`create`](Self::create), with the content and the authority of a backup.
    ///
    /// # Errors
    /// Fails if `synced` is not built or `synced cluster init --from` fails.
    pub fn restore(folder: &Path, options: &ClusterOptions, backup: &Path) -> Outcome<Self> {
        Self::create_with(&["--from", &backup.to_string_lossy()], folder, options)
    }

    /// Like [`restore`](Self::restore), with new keys.
    ///
    /// # Errors
    /// Fails like [`restore`](Self::restore).
    pub fn restore_without_keys(
        folder: &Path,
        options: &ClusterOptions,
        backup: &Path,
    ) -> Outcome<Self> {
        let flags = ["--from", &backup.to_string_lossy(), "--without-authority"];
        Self::create_with(&flags, folder, options)
    }

    fn create_with(flags: &[&str], folder: &Path, options: &ClusterOptions) -> Outcome<Self> {
        let directory = folder.join("cluster");
        let (base_port, reservation) = (options.base_port == 0)
            .then(reserve_ports)
            .flatten()
            .unzip();
        let mut cluster = Self {
            program: options.program.clone().map_or_else(server::program, Ok)?,
            invite: String::new(),
            directory,
            logs: folder.to_path_buf(),
            settings: options.settings.clone(),
            running: BTreeMap::new(),
            crashed: BTreeMap::new(),
            starts: 0,
            temporary: None,
            _reservation: reservation,
        };
        let count = options.servers.to_string();
        let (game, version) = &options.game;
        let port = base_port.unwrap_or(options.base_port).to_string();
        let hosts = options.hosts.join(",");
        let mut arguments = [&["cluster", "init"], flags].concat();
        arguments.extend(["--base-port", &port]);
        if options.has_all_cores {
            arguments.push("--all-cores");
        } else {
            arguments.extend(["--servers", &count, "--durability", options.durability]);
        }
        if !hosts.is_empty() {
            arguments.extend(["--hosts", &hosts]);
        }
        arguments.extend(["--game", game, "--game-version", version]);
        arguments.extend(options.id.iter().flat_map(|id| ["--id", id]));
        let output = cluster.run_command(&arguments)?;
        let invite = output.lines().find_map(|line| line.strip_prefix("invite "));
        cluster.invite = invite
            .ok_or_else(|| Failure::new(format!("no invite URL in {output:?}")))?
            .to_owned();
        Ok(cluster)
    }

    /// Starts a server and waits until it listens.
    ///
    /// # Errors
    /// Fails if the server is already running or does not start.
    pub fn run(&mut self, server: u16) -> Outcome {
        let command = self.serve(server);
        self.run_with(server, command)
    }

    /// Like [`run`](Self::run), with a command derived from [`serve`](Self::serve).
    ///
    /// # Errors
    /// See [`run`](Self::run).
    pub fn run_with(&mut self, server: u16, command: Command) -> Outcome {
        let mut process = self.spawn(server, command)?;
        server::await_listening(&mut process)?;
        self.running.insert(server, process);
        Ok(())
    }

    /// Starts a server and returns at once, so that the caller's players keep running.
    ///
    /// # Errors
    /// Fails if the server is already running or its process cannot be created.
    pub fn launch(&mut self, server: u16) -> Outcome {
        // The file of the previous process must not be mistaken for that of the new one.
        let _ = fs::remove_file(self.stats_file(server));
        let process = self.spawn(server, self.serve(server))?;
        self.running.insert(server, process);
        Ok(())
    }

    fn spawn(&mut self, server: u16, mut command: Command) -> Outcome<Process> {
        self.check_stopped(server)?;
        // Dropping a process waits for its exit, which frees its ports and its data.
        self.crashed.remove(&server);
        self.starts += 1;
        let log = self
            .logs
            .join(format!("server-{server}-start-{}.log", self.starts));
        Process::spawn_tethered(&format!("server {server}"), &mut command, &log)
    }

    /// Sets a configuration key for the servers that start from now on.
    pub fn set(&mut self, key: &str, value: impl ToString) {
        self.settings.push((key.to_owned(), value.to_string()));
    }

    /// Uses another `synced` for all later starts and commands.
    pub fn set_program(&mut self, program: PathBuf) {
        self.program = program;
    }

    /// Returns the command that runs a server, for [`run_with`](Self::run_with).
    #[must_use]
    pub fn serve(&self, server: u16) -> Command {
        let mut command = Command::new(&self.program);
        command
            .args(["serve", "--until-input-ends", "--config"])
            .arg(self.folder(server).join("server.toml"));
        for (name, _) in env::vars_os() {
            let text = name.to_string_lossy();
            if PER_SERVER_VARIABLES
                .iter()
                .any(|prefix| text.starts_with(prefix))
            {
                command.env_remove(name);
            }
        }
        server::configure(&mut command, &self.settings);
        command
    }

    /// Kills a server (SIGKILL) and returns the time just before the signal.
    ///
    /// # Errors
    /// Fails if the server is not running or cannot be killed.
    pub fn kill(&mut self, server: u16) -> Outcome<Instant> {
        let mut process = self.take_process(server)?;
        let before = Instant::now();
        process.kill()?;
        Ok(before)
    }

    /// Kills a server (SIGKILL) and returns at once, so that the caller can time what follows.
    ///
    /// # Errors
    /// Fails if the server is not running or cannot be killed.
    pub fn crash(&mut self, server: u16) -> Outcome {
        let mut process = self.take_process(server)?;
        process.signal(Signal::KILL)?;
        self.crashed.insert(server, process);
        Ok(())
    }

    /// Stops a server (SIGTERM) and waits for it to exit.
    ///
    /// # Errors
    /// Fails if the server is not running or does not exit cleanly in time.
    pub fn stop(&mut self, server: u16) -> Outcome {
        self.take_process(server)?.stop(STOP_TIME_MAX)
    }

    /// The process of a running server.
    ///
    /// # Errors
    /// Fails if the server is not running.
    pub fn process(&mut self, server: u16) -> Outcome<&mut Process> {
        let missing = || Failure::new(format!("server {server} is not running"));
        self.running.get_mut(&server).ok_or_else(missing)
    }

    /// The running servers.
    #[must_use]
    pub fn running(&self) -> Vec<u16> {
        self.running.keys().copied().collect()
    }

    /// Deletes the data of a stopped server, as if its disk had been replaced.
    ///
    /// # Errors
    /// Fails if the server is running or its data cannot be deleted.
    pub fn lose_disk(&self, server: u16) -> Outcome {
        self.check_stopped(server)?;
        let data = self.folder(server).join("data");
        fs::remove_dir_all(&data).map_err(Failure::of(format!("cannot remove {}", data.display())))
    }

    /// Simulates a power loss of a stopped server by changing the boot id in its `mark` file.
    ///
    /// # Errors
    /// Fails if the server is running or the `mark` file has unexpected contents.
    pub fn lose_power(&self, server: u16) -> Outcome {
        self.check_stopped(server)?;
        forge_boot_id(&self.replica(server)?)
    }

    /// The folder of a server's latest replica.
    ///
    /// # Errors
    /// Fails if the server has no replica.
    pub fn replica(&self, server: u16) -> Outcome<PathBuf> {
        let data = self.folder(server).join("data");
        let files = fs::read_dir(&data).map_err(Failure::of(format!("{}", data.display())))?;
        let serial = |path: &PathBuf| {
            let name = path.file_name()?.to_str()?;
            name.strip_prefix("replica-")?.parse::<u32>().ok()
        };
        let files = files.filter_map(|file| Some(file.ok()?.path()));
        let latest = files.max_by_key(serial);
        latest.ok_or_else(|| Failure::new(format!("{} is empty", data.display())))
    }

    /// The folder of the cluster.
    #[must_use]
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// The folder of one server.
    #[must_use]
    pub fn folder(&self, server: u16) -> PathBuf {
        self.directory.join(format!("server-{server}"))
    }

    /// The invite URL, with all servers that the cluster was created with.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.invite
    }

    /// The invite URL in the form that a client connects to.
    ///
    /// # Errors
    /// Fails if `synced cluster init` has printed an invalid URL.
    pub fn address(&self) -> Outcome<ServerAddress> {
        self.invite.parse().map_err(Failure::new)
    }

    /// Returns an invite URL that lists only one server.
    ///
    /// # Errors
    /// Fails if the invite URL does not list that server.
    pub fn url_of(&self, server: u16) -> Outcome<String> {
        let index = usize::from(server).checked_sub(1);
        let parts = self
            .invite
            .strip_prefix("synced://")
            .and_then(|rest| rest.split_once('#'));
        let address = parts.and_then(|(hosts, pin)| Some((hosts.split(',').nth(index?)?, pin)));
        let (address, pin) = address.ok_or_else(|| {
            Failure::new(format!("{} does not list server {server}", self.invite))
        })?;
        Ok(format!("synced://{address}#{pin}"))
    }

    /// Returns the address under which the other servers know a server.
    ///
    /// # Errors
    /// Fails if the server's configuration file does not have one.
    pub fn peer_address(&self, server: u16) -> Outcome<SocketAddr> {
        let file = self.folder(server).join("server.toml");
        let text = fs::read_to_string(&file).map_err(Failure::of(file.display()))?;
        let address = text.lines().find_map(|line| {
            let quoted = line.strip_prefix("peer_listen = ")?;
            quoted.trim_matches('"').parse().ok()
        });
        address.ok_or_else(|| Failure::new(format!("{} has no peer_listen", file.display())))
    }

    /// Waits for a leader that serves players, and returns its number.
    ///
    /// # Errors
    /// Fails on timeout. The error includes the status and the logs of all servers.
    pub fn leader(&mut self) -> Outcome<u16> {
        self.until("a leader is elected", |status| status.leader)
    }

    /// Polls `synced status --json` until `find` returns a value for its output.
    ///
    /// # Errors
    /// Fails on timeout, with the last status, or if a server exits unexpectedly.
    pub fn until<T>(
        &mut self,
        what: &str,
        find: impl Fn(&ClusterStatus) -> Option<T>,
    ) -> Outcome<T> {
        let deadline = Instant::now() + CLUSTER_TIME_MAX;
        loop {
            let status = self.status()?;
            if let Some(found) = find(&status) {
                return Ok(found);
            }
            self.all_run()?;
            if Instant::now() > deadline {
                let text = format!("not after {} s: {what}", CLUSTER_TIME_MAX.as_secs());
                return Err(self.with_logs(Failure::new(text), &status));
            }
            thread::sleep(POLL);
        }
    }

    /// Returns the output of `synced status --json`.
    ///
    /// # Errors
    /// Fails if the output is not a status.
    pub fn status(&self) -> Outcome<ClusterStatus> {
        let output = self.command(&["status", "--json"]).output();
        let output = output.map_err(Failure::of("synced status"))?;
        serde_json::from_slice(&output.stdout).map_err(|error| {
            let stderr = String::from_utf8_lossy(&output.stderr);
            Failure::new(format!("the output of synced status is invalid: {error}"))
                .with("output", &stderr)
        })
    }

    /// Returns whether a server is follower or leader in term `since` or later. On a busy machine a
    /// former leader may be elected again.
    #[must_use]
    pub fn takes_part(status: &ClusterStatus, server: u16, since: u64) -> bool {
        status.view_of(server).is_some_and(|view| {
            view.term >= since && matches!(view.role.as_str(), "follower" | "leader")
        })
    }

    /// The latest statistics file of a server.
    ///
    /// # Errors
    /// Fails if the file cannot be read.
    pub fn stats(&self, server: u16) -> Outcome<Stats> {
        read_stats(&self.stats_file(server))
    }

    fn stats_file(&self, server: u16) -> PathBuf {
        self.folder(server).join("stats.json")
    }

    /// Runs `synced` with these arguments for this cluster, and returns its output.
    ///
    /// # Errors
    /// Fails if the command exits with an error. The error includes its standard error.
    pub fn run_command(&self, arguments: &[&str]) -> Outcome<String> {
        let output = self.command(arguments).output();
        let output = output.map_err(Failure::of(format!(
            "cannot run {}",
            self.program.display()
        )))?;
        if output.status.success() {
            return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
        }
        let stderr = String::from_utf8_lossy(&output.stderr);
        let text = format!(
            "synced {} ended with {}",
            arguments.join(" "),
            output.status
        );
        Err(Failure::new(text).with(
            "output",
            &(String::from_utf8_lossy(&output.stdout) + stderr),
        ))
    }

    /// A `synced` command for this cluster, not started yet.
    #[must_use]
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command
            .args(arguments)
            .arg("--directory")
            .arg(&self.directory);
        command
    }

    /// Stops all running servers, the leader last.
    ///
    /// # Errors
    /// Fails if a process does not exit cleanly.
    pub fn end(mut self) -> Outcome {
        let leader = self.status()?.leader;
        let mut all = self.running();
        all.sort_by_key(|server| Some(*server) == leader);
        all.into_iter().try_for_each(|server| self.stop(server))
    }

    fn check_stopped(&self, server: u16) -> Outcome {
        if self.running.contains_key(&server) {
            return Err(Failure::new(format!("server {server} runs already")));
        }
        Ok(())
    }

    fn take_process(&mut self, server: u16) -> Outcome<Process> {
        let missing = || Failure::new(format!("server {server} is not running"));
        self.running.remove(&server).ok_or_else(missing)
    }

    /// Checks that no server has exited by itself.
    ///
    /// # Errors
    /// Fails with the end of that server's log.
    pub fn all_run(&mut self) -> Outcome {
        for process in self.running.values_mut() {
            if let Some(status) = process.try_wait()? {
                return Err(process.failure(&format!("exited unexpectedly ({status})")));
            }
        }
        Ok(())
    }

    fn with_logs(&self, failure: Failure, status: &ClusterStatus) -> Failure {
        let status = serde_json::to_string_pretty(status).unwrap_or_default();
        let logs = self.running.values().map(|process| {
            format!(
                "{}\n{}\n",
                process.name(),
                crate::process::tail(&process.output())
            )
        });
        let logs: String = logs.collect();
        failure.with("status", &status).with("logs", &logs)
    }
}
