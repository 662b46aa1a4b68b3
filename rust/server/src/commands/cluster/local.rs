//! The servers of a cluster that run on this machine, as child processes.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use synced_protocol::{id::ServerId, store::MemberAddress};

use super::{
    child::ServerChild,
    folder::{ClusterFolder, STATS_FILE},
    invite,
};
use crate::{
    commands::{
        server_status::ServerStatus,
        status_line::{self, LastStatus},
    },
    exit::Failure,
};

/// How long one server may take to stop.
const STOP_TIME_MAX: Duration = Duration::from_secs(10);

/// Those with a folder here. They are killed when this is dropped.
pub(crate) struct LocalServers {
    folder: ClusterFolder,
    pub(crate) children: Vec<ServerChild>,
}

impl LocalServers {
    pub(crate) fn start(folder: ClusterFolder) -> Result<Self, Failure> {
        let (here, elsewhere): (Vec<_>, Vec<_>) =
            servers_of(&folder).partition(|server| folder.server_config(*server).exists());
        for server in elsewhere {
            eprintln!(
                "{server} is not run here: it has no folder in {}",
                folder.path.display()
            );
        }
        let children = here
            .into_iter()
            .map(|server| ServerChild::start(&folder, server));
        Ok(Self {
            children: children.collect::<Result<_, _>>()?,
            folder,
        })
    }

    /// The URL that players connect to.
    pub(crate) fn invitation(&self) -> Result<String, Failure> {
        invite::of(&self.folder).map(|url| url.to_string())
    }

    /// The last statistics of each server.
    pub(crate) fn last_statuses(&self) -> Vec<LastStatus> {
        let last = |child: &ServerChild| LastStatus {
            server: child.server,
            answer: child
                .is_running()
                .then(|| answer_of(&self.folder, child.server))
                .flatten(),
        };
        self.children.iter().map(last).collect()
    }

    /// Stops them, the leader last, so that there is a quorum for as long as possible.
    pub(crate) fn stop(&mut self) {
        let leader = status_line::leader(&self.last_statuses());
        self.children
            .sort_by_key(|child| Some(child.server) == leader);
        for child in &mut self.children {
            child.ask_to_stop();
            if !child.wait(STOP_TIME_MAX) {
                let seconds = STOP_TIME_MAX.as_secs();
                eprintln!(
                    "{} was ended, since it did not stop within {seconds} s",
                    child.server
                );
            }
        }
    }
}

fn servers_of(folder: &ClusterFolder) -> impl Iterator<Item = ServerId> {
    let servers = folder.file.servers.0.iter();
    servers.map(|member: &MemberAddress| member.peer.server)
}

/// Reads the statistics file of a server on this machine.
fn answer_of(folder: &ClusterFolder, server: ServerId) -> Option<ServerStatus> {
    let text = fs::read(stats_file(&folder.server(server))).ok()?;
    serde_json::from_slice(&text).ok()
}

fn stats_file(server_folder: &Path) -> PathBuf {
    server_folder.join(STATS_FILE)
}
