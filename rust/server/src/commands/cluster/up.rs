//! `synced cluster up`: runs all servers of a cluster on this machine.

use std::{
    fs,
    time::{Duration, Instant},
};

use synced_server_core::StatsReport;
use synced_transport::TransportCounters;
use tokio::{runtime, time};

use super::{
    child::{ChildEvent, ServerChild},
    dashboard_link::DashboardLink,
    folder::{ClusterFolder, STATS_FILE},
    init, recover,
};
use crate::{
    cli::{NewCluster, Up},
    commands::status_line::{self, LastStatus},
    config::values::Text,
    exit::{Exit, Failure},
    output,
    runtime::signals::Signals,
};

/// How often the servers are checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// The maximum interval between status lines.
const LINE_INTERVAL: Duration = Duration::from_secs(30);
/// The timeout for stopping one server.
const STOP_TIME_MAX: Duration = Duration::from_secs(10);

/// Runs the servers until a signal arrives.
///
/// # Errors
/// Fails if the cluster cannot be created, a server cannot be started, or all servers exit
/// unexpectedly.
pub(crate) fn up(options: &Up) -> Result<(), Failure> {
    let folder = folder(options)?;
    let runtime = runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(Failure::internal)?;
    runtime.block_on(async {
        // Listen before the first child starts, so that an early signal leaves no orphan.
        let mut signals = Signals::listen().map_err(Failure::internal)?;
        let mut all = SupervisedServers::start(folder, options)?;
        let watched = all.watch(&mut signals).await;
        if let Ok(signal) = &watched {
            eprintln!("{signal}: stopping");
        }
        all.stop();
        watched.map(drop)
    })
}

fn folder(options: &Up) -> Result<ClusterFolder, Failure> {
    let path = &options.directory.directory;
    if !ClusterFolder::is_at(path) {
        let folder = init::init(path, &options.new_cluster)?;
        eprintln!(
            "created {} with {} servers",
            path.display(),
            folder.servers().len()
        );
        return Ok(folder);
    }
    let folder = ClusterFolder::open(path)?;
    check_game(&folder, &options.new_cluster)?;
    if options.new_cluster.all_cores && folder.file().replicas.is_none() {
        return Err(Failure::configuration(format_args!(
            "--all-cores: the cluster in {} was created without it; omit the flag, or choose \
             another folder with --directory",
            path.display()
        )));
    }
    let there = folder.servers().len();
    match options.new_cluster.servers {
        Some(wanted) if usize::from(wanted) != there => Err(Failure::configuration(format_args!(
            "--servers {wanted}: the cluster in {} has {there} servers; omit the flag, or \
             resize the running cluster with `synced cluster add` and `synced cluster remove`",
            path.display()
        ))),
        _ => {
            recover::complete(&folder)?;
            Ok(folder)
        }
    }
}

/// Rejects flags that name a different game than the existing cluster serves.
fn check_game(folder: &ClusterFolder, wanted: &NewCluster) -> Result<(), Failure> {
    let settings = [
        ("game", &wanted.game, &folder.file().game),
        (
            "game_version",
            &wanted.game_version,
            &folder.file().game_version,
        ),
    ];
    for (key, wanted, there) in settings {
        if let Some(Text(wanted)) = wanted
            && wanted != there
        {
            return Err(Failure::configuration(format_args!(
                "--{} {wanted:?}: the cluster in {path} serves {there:?}; omit the flag, or \
                 change `{key}` in {path}/cluster.toml and in the server.toml of each server",
                key.replace('_', "-"),
                path = folder.path().display()
            )));
        }
    }
    Ok(())
}

struct SupervisedServers {
    folder: ClusterFolder,
    /// The servers that have a folder on this machine.
    children: Vec<ServerChild>,
    restarts: bool,
    dashboard: Option<DashboardLink>,
    line: String,
    line_at: Instant,
    invited: bool,
}

impl SupervisedServers {
    fn start(folder: ClusterFolder, options: &Up) -> Result<Self, Failure> {
        let mut children = Vec::new();
        for server in folder.servers().iter().map(|member| member.peer.server) {
            if folder.server_config(server).exists() {
                children.push(ServerChild::start(&folder, server, options.dashboard)?);
            } else {
                eprintln!(
                    "skipping {server}, which has no folder in {}",
                    folder.path().display()
                );
            }
        }
        Ok(Self {
            folder,
            children,
            restarts: options.restart || options.new_cluster.all_cores,
            dashboard: options.dashboard.then(DashboardLink::default),
            line: String::new(),
            line_at: Instant::now(),
            invited: false,
        })
    }

    /// Supervises the servers until a signal arrives, and returns the signal's name.
    async fn watch(&mut self, signals: &mut Signals) -> Result<&'static str, Failure> {
        let mut ticks = time::interval(CHECK_INTERVAL);
        loop {
            tokio::select! {
                signal = signals.next() => return Ok(signal),
                _ = ticks.tick() => self.check()?,
            }
        }
    }

    fn check(&mut self) -> Result<(), Failure> {
        for child in &mut self.children {
            match child.poll(self.restarts)? {
                Some(ChildEvent::Ended(status)) => eprintln!("{}", end_message(child, status)),
                Some(ChildEvent::Restarted) => eprintln!("{} was restarted", child.server()),
                None => {}
            }
        }
        if !self
            .children
            .iter()
            .any(|child| child.is_running() || child.will_restart())
        {
            return Err(Failure::new(
                Exit::ServerEnded,
                "all servers exited unexpectedly; see their logs",
            ));
        }
        self.print_status()
    }

    /// Reads the statistics file of each running server.
    fn last_statuses(&self) -> Vec<LastStatus> {
        let read = |server| {
            let text = fs::read(self.folder.server(server).join(STATS_FILE)).ok()?;
            let report: StatsReport<TransportCounters> = serde_json::from_slice(&text).ok()?;
            Some(report.server)
        };
        let last = |child: &ServerChild| LastStatus {
            server: child.server(),
            stats: child.is_running().then(|| read(child.server())).flatten(),
        };
        self.children.iter().map(last).collect()
    }

    /// Stops the servers, the leader last, so that the quorum lasts as long as possible.
    fn stop(&mut self) {
        let leader = status_line::leader(&self.last_statuses());
        self.children
            .sort_by_key(|child| Some(child.server()) == leader);
        for child in &mut self.children {
            child.ask_to_stop();
            if !child.wait(STOP_TIME_MAX) {
                let seconds = STOP_TIME_MAX.as_secs();
                eprintln!(
                    "{} was killed, since it did not stop within {seconds} s",
                    child.server()
                );
            }
        }
    }

    fn print_status(&mut self) -> Result<(), Failure> {
        let last_statuses = self.last_statuses();
        if !self.invited && status_line::leader(&last_statuses).is_some() {
            self.invited = true;
            output::print(&format!("invite {}\n", self.folder.invitation()?))?;
        }
        if let Some(dashboard) = self.dashboard.as_mut().filter(|_| self.invited) {
            dashboard.update(&self.folder, &self.children)?;
        }
        // Print nothing before the first election, unless the election takes long.
        if !self.invited && self.line_at.elapsed() < LINE_INTERVAL {
            return Ok(());
        }
        let line = status_line::line(&last_statuses);
        if status_line::differs(&line, &self.line) || self.line_at.elapsed() > LINE_INTERVAL {
            eprintln!("{line}");
            (self.line, self.line_at) = (line, Instant::now());
        }
        Ok(())
    }
}

fn end_message(child: &ServerChild, status: std::process::ExitStatus) -> String {
    let then = if child.will_restart() {
        "it will be restarted".to_owned()
    } else {
        format!("restart it with `{}`", child.command_line())
    };
    format!(
        "{} exited unexpectedly ({status}); see {}; {then}",
        child.server(),
        child.log()
    )
}
