//! The servers that a command is for: those of a cluster, or one alone.

use std::{path::Path, thread, time::Instant};

use serde_json::Value;

use super::{
    admin_client::{CommandReply, LEADER_TIME_MAX, Operator, RETRY_INTERVAL},
    cluster::folder::ClusterFolder,
};
use crate::{
    cli::Place,
    exit::{Exit, Failure},
    runtime::admin_file::LocalServer,
};

const CLUSTER_DIR: &str = "synced-cluster";
const DATA_DIR: &str = "synced-data";

/// The name of a server, if there are several, and what it has answered.
pub(crate) type NamedAnswer = (String, Result<Value, String>);

pub(crate) enum Operated {
    Cluster(Box<(ClusterFolder, Operator)>),
    Alone(LocalServer),
}

impl Operated {
    /// The servers of the folder that is given, or else of those that `synced` itself makes here.
    ///
    /// # Errors
    /// When there is no such folder, or its server does not run.
    pub(crate) fn of(place: &Place) -> Result<Self, Failure> {
        let given = place.directory.as_deref();
        let cluster = given.unwrap_or(Path::new(CLUSTER_DIR));
        let alone = given.unwrap_or(Path::new(DATA_DIR));
        if LocalServer::is_at(alone) {
            let reached = LocalServer::reach(alone).map(Self::Alone);
            if !ClusterFolder::is_at(cluster) {
                return reached;
            }
            // The cluster may have been a trial, and what plays now a server alone.
            if reached.is_ok() {
                eprintln!(
                    "asking the server of {DATA_DIR}; for the cluster: --directory {CLUSTER_DIR}"
                );
                return reached;
            }
        }
        if given.is_none() && !ClusterFolder::is_at(cluster) {
            return Err(Failure::configuration(format_args!(
                "neither {DATA_DIR} nor {CLUSTER_DIR} is here: name the data_dir of a server alone or the folder of a cluster with --directory, or make a \
                 cluster with `synced cluster init`"
            )));
        }
        let folder = ClusterFolder::open(cluster)?;
        let operator = Operator::of(&folder)?;
        Ok(Self::Cluster(Box::new((folder, operator))))
    }

    /// Asks every server. Each answer or error comes with the server that it is from, if there are several.
    ///
    /// # Errors
    /// When the server alone has ended.
    pub(crate) fn ask_all(&mut self, request: &Value) -> Result<Vec<NamedAnswer>, Failure> {
        match self {
            Self::Alone(server) => Ok(vec![(String::new(), ask_alone(server, request)?)]),
            Self::Cluster(cluster) => {
                let (folder, operator) = &mut **cluster;
                let servers = folder.servers().iter();
                let addresses: Vec<_> = servers
                    .clone()
                    .map(|member| member.peer.address.clone())
                    .collect();
                let names = servers.map(|member| format!("{}: ", member.peer.server));
                Ok(names.zip(operator.ask_all(&addresses, request)).collect())
            }
        }
    }

    /// Asks the server that leads.
    ///
    /// # Errors
    /// When there is none, or it declines.
    pub(crate) fn ask_leader(&mut self, request: &Value) -> Result<Value, Failure> {
        match self {
            Self::Cluster(cluster) => {
                let (folder, operator) = &mut **cluster;
                operator.ask_leader(folder.servers(), request)
            }
            Self::Alone(_) => {
                let answer = self.ask_all(request)?.pop().map(|(_, answer)| answer);
                let answer = answer.unwrap_or_else(|| Err("nobody was asked".to_owned()));
                answer.map_err(|why| Failure::new(Exit::Declined, why))
            }
        }
    }
}

/// A server that has just started reads its log before it leads.
fn ask_alone(server: &mut LocalServer, request: &Value) -> Result<Result<Value, String>, Failure> {
    let deadline = Instant::now() + LEADER_TIME_MAX;
    loop {
        match CommandReply::of(Some(Ok(server.ask(request)?))) {
            CommandReply::Done(answer) => return Ok(Ok(answer)),
            CommandReply::Nowhere(_) if Instant::now() < deadline => thread::sleep(RETRY_INTERVAL),
            CommandReply::Declined(why)
            | CommandReply::Elsewhere(_, why)
            | CommandReply::Nowhere(why) => return Ok(Err(why)),
        }
    }
}
