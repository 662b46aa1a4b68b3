//! The operator's folder of a cluster, and its file `cluster.toml`.

use std::path::{Path, PathBuf};

use serde::Deserialize;
use synced_protocol::{id::ServerId, store::MemberAddress};
use synced_transport::{
    ServerAddress,
    cluster::{Credentials, OPERATOR_FILES},
};

use crate::{
    commands::admin_client::AdminClient,
    config::{
        server_list::{ClusterName, ServerList, invitation_url},
        values::{DurabilitySetting, Replicas},
    },
    exit::Failure,
    files::replace_file,
};

const CLUSTER_FILE: &str = "cluster.toml";
/// The name of the data folder inside a server's folder.
pub(crate) const DATA_DIR: &str = "data";
/// The name of the statistics file inside a server's folder.
pub(crate) const STATS_FILE: &str = "stats.json";

#[derive(Debug, Clone)]
pub(crate) struct ClusterFolder {
    path: PathBuf,
    file: ClusterFile,
}

/// The content of `cluster.toml`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClusterFile {
    pub(crate) id: ClusterName,
    pub(crate) game: String,
    pub(crate) game_version: String,
    pub(crate) durability: DurabilitySetting,
    /// The `rooms.replicas` of new servers, if it is not the default.
    pub(crate) replicas: Option<Replicas>,
    pub(crate) servers: ServerList,
}

impl ClusterFolder {
    pub(crate) const fn new(path: PathBuf, file: ClusterFile) -> Self {
        Self { path, file }
    }

    /// Opens a folder that `synced cluster init` created.
    ///
    /// # Errors
    /// Fails if `cluster.toml` is missing or invalid.
    pub(crate) fn open(path: &Path) -> Result<Self, Failure> {
        let file = path.join(CLUSTER_FILE);
        let text = synced_transport::read_text(&file).map_err(|error| {
            Failure::configuration(format_args!(
                "cannot read {}: {error}; pass the cluster's folder with --directory, or create \
                 a cluster with `synced cluster init`",
                file.display()
            ))
        })?;
        let file = toml::from_str(&text)
            .map_err(|error| Failure::configuration(format_args!("{}: {error}", file.display())))?;
        Ok(Self {
            path: path.to_owned(),
            file,
        })
    }

    /// Returns whether `path` is a cluster's folder.
    pub(crate) fn is_at(path: &Path) -> bool {
        path.join(CLUSTER_FILE).exists()
    }

    /// Writes `cluster.toml`.
    pub(crate) fn write_file(&self) -> Result<(), Failure> {
        replace_file(&self.path.join(CLUSTER_FILE), &self.file.to_toml())
    }

    /// Replaces the list of servers in `cluster.toml`.
    pub(crate) fn save_servers(&mut self, servers: ServerList) -> Result<(), Failure> {
        self.file.servers = servers;
        self.write_file()
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) const fn file(&self) -> &ClusterFile {
        &self.file
    }

    /// Loads the operator's certificate.
    pub(crate) fn operator(&self) -> Result<Credentials, Failure> {
        Ok(Credentials::load(&self.path, OPERATOR_FILES)?)
    }

    /// Returns a client that authenticates with the operator's certificate in this folder.
    pub(crate) fn admin_client(&self) -> Result<AdminClient, Failure> {
        let credentials = self.operator()?;
        let servers = self.servers().iter().map(|member| member.peer.clone());
        AdminClient::new(credentials, servers.collect())
    }

    /// Returns the URL that players connect to.
    pub(crate) fn invitation(&self) -> Result<ServerAddress, Failure> {
        let operator = self.operator()?;
        invitation_url(self.servers(), operator.authority_fingerprint())
    }

    /// Returns the servers listed in `cluster.toml`.
    pub(crate) fn servers(&self) -> &[MemberAddress] {
        &self.file.servers.0
    }

    /// The folder of one server.
    pub(crate) fn server(&self, server: ServerId) -> PathBuf {
        self.path.join(format!("server-{}", server.0))
    }

    /// The path of one server's configuration file.
    pub(crate) fn server_config(&self, server: ServerId) -> PathBuf {
        self.server(server).join("server.toml")
    }
}

impl ClusterFile {
    fn to_toml(&self) -> String {
        let Self {
            id,
            game,
            game_version,
            durability,
            replicas,
            servers,
        } = self;
        let replicas = replicas.map_or_else(String::new, |Replicas(count)| {
            format!("replicas = {count}\n")
        });
        format!(
            "# Read by the admin commands. `synced cluster` keeps the server list up to date.\n\
             id = {}\ngame = {}\ngame_version = {}\ndurability = \"{durability}\"\n\
             {replicas}# Each entry: id, peer address, address for players.\nservers = {}\n",
            quoted(id.0.as_str()),
            quoted(game),
            quoted(game_version),
            servers.to_toml()
        )
    }
}

/// Formats text as a TOML string.
pub(crate) fn quoted(text: &str) -> String {
    toml::Value::String(text.to_owned()).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_file_round_trips_with_any_game_name() {
        let file = ClusterFile {
            id: "cups".parse().unwrap(),
            game: "a \"game\"\n".to_owned(),
            game_version: String::new(),
            durability: "quorum-disk".parse().unwrap(),
            replicas: Some(Replicas(1)),
            servers: "1 a:1 a:2, 2 b:1 b:2, 3 c:1 c:2".parse().unwrap(),
        };
        let read: ClusterFile = toml::from_str(&file.to_toml()).unwrap();
        assert_eq!(
            (read.id, read.game, read.game_version),
            (file.id, file.game, file.game_version)
        );
        assert_eq!(
            (read.durability, read.servers),
            (file.durability, file.servers)
        );
    }
}
