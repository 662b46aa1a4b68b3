//! The operator's folder of a cluster, and its file `cluster.toml`.

use std::{
    fs,
    path::{Path, PathBuf},
};

use serde::Deserialize;
use synced_protocol::{id::ServerId, store::MemberAddress};

use crate::{
    config::{
        server_list::{ClusterName, ServerList},
        values::DurabilitySetting,
    },
    exit::{Exit, Failure},
};

const CLUSTER_FILE: &str = "cluster.toml";
/// A server's data, in its folder.
pub(crate) const DATA_DIR: &str = "data";
/// A server's statistics, in its folder.
pub(crate) const STATS_FILE: &str = "stats.json";

#[derive(Debug, Clone)]
pub(crate) struct ClusterFolder {
    pub(crate) path: PathBuf,
    pub(crate) file: ClusterFile,
}

/// The content of `cluster.toml`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClusterFile {
    pub(crate) id: ClusterName,
    pub(crate) game: String,
    pub(crate) game_version: String,
    pub(crate) durability: DurabilitySetting,
    pub(crate) servers: ServerList,
}

impl ClusterFolder {
    /// Opens a folder that `synced cluster init` created.
    ///
    /// # Errors
    /// When it holds no cluster, or its file is wrong.
    pub(crate) fn open(path: &Path) -> Result<Self, Failure> {
        let file = path.join(CLUSTER_FILE);
        let text = fs::read_to_string(&file).map_err(|error| {
            Failure::configuration(format_args!(
                "{}: cannot be read: {error}; name the folder of a cluster with --directory, or make one with `synced cluster init`",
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

    /// Whether a folder holds a cluster.
    pub(crate) fn is_at(path: &Path) -> bool {
        path.join(CLUSTER_FILE).exists()
    }

    /// Writes `cluster.toml`.
    pub(crate) fn write_file(&self) -> Result<(), Failure> {
        write(&self.path.join(CLUSTER_FILE), &self.file.to_toml())
    }

    /// The current servers, as far as the operator knows.
    pub(crate) fn servers(&self) -> &[MemberAddress] {
        &self.file.servers.0
    }

    /// The folder of one server.
    pub(crate) fn server(&self, server: ServerId) -> PathBuf {
        server_folder(&self.path, server)
    }

    /// The configuration of one server.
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
            servers,
        } = self;
        format!(
            "# A cluster as its operator knows it: `synced cluster` and `synced status` read this, and keep the list of servers.\n\
             id = {}\ngame = {}\ngame_version = {}\ndurability = \"{durability}\"\n\
             # Number, where the other servers reach it, where players do.\nservers = {}\n",
            quoted(id.0.as_str()),
            quoted(game),
            quoted(game_version),
            servers.to_toml()
        )
    }
}

/// The folder of one server within that of its cluster.
pub(crate) fn server_folder(cluster: &Path, server: ServerId) -> PathBuf {
    cluster.join(format!("server-{}", server.0))
}

/// Text as a TOML string.
pub(crate) fn quoted(text: &str) -> String {
    toml::Value::String(text.to_owned()).to_string()
}

/// Replaces a file atomically.
pub(crate) fn write(path: &Path, text: &str) -> Result<(), Failure> {
    let draft = path.with_extension("draft");
    let written = fs::write(&draft, text).and_then(|()| fs::rename(&draft, path));
    written.map_err(|error| cannot_write(path, error))
}

pub(crate) fn cannot_write(path: &Path, error: std::io::Error) -> Failure {
    Failure::new(
        Exit::Storage,
        format_args!("{}: cannot be written: {error}", path.display()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_file_reads_back_whatever_the_game_is_called() {
        let file = ClusterFile {
            id: "cups".parse().unwrap(),
            game: "a \"game\"\n".to_owned(),
            game_version: String::new(),
            durability: "quorum-disk".parse().unwrap(),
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
