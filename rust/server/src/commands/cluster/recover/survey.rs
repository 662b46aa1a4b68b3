//! Reads the data that is left in each server's folder.

use std::path::PathBuf;

use synced_protocol::{
    id::{GroupId, ServerId},
    store::Durability,
};
use synced_storage::{Salvage, StorageError, Store};

use crate::{
    commands::cluster::folder::ClusterFolder,
    config::settings::Settings,
    exit::{Exit, Failure},
};

/// The data folders of all servers, which stay locked until this value is dropped.
pub(crate) struct Survey {
    servers: Vec<(ServerId, FolderState)>,
}

pub(crate) enum FolderState {
    Here(DataFolder, Result<Salvage, StorageError>),
    /// The folder is not on this machine.
    Elsewhere,
}

#[derive(Debug, Clone)]
pub(crate) struct DataFolder {
    pub(crate) server: ServerId,
    pub(crate) data: PathBuf,
    /// The configured durability, or else the one that a survey has found in the folder.
    pub(crate) durability: Option<Durability>,
}

impl DataFolder {
    /// The data folders on this machine.
    ///
    /// # Errors
    /// Fails if a server's configuration cannot be read.
    pub(crate) fn all(folder: &ClusterFolder) -> Result<Vec<Self>, Failure> {
        let data_folders = servers(folder).map(|server| Self::of(folder, server));
        data_folders.filter_map(Result::transpose).collect()
    }

    fn of(folder: &ClusterFolder, server: ServerId) -> Result<Option<Self>, Failure> {
        let config = folder.server_config(server);
        if !config.exists() {
            return Ok(None);
        }
        let settings = Settings::from_file(&config)?;
        Ok(Some(Self {
            server,
            data: settings.data_dir.0,
            durability: settings.cluster.durability.map(|setting| setting.0),
        }))
    }
}

impl Survey {
    /// Reads every folder.
    pub(crate) fn of(folder: &ClusterFolder) -> Result<Self, Failure> {
        let servers = servers(folder).map(|server| {
            let found = match DataFolder::of(folder, server)? {
                Some(data_folder) => read_folder(folder, data_folder)?,
                None => FolderState::Elsewhere,
            };
            Ok((server, found))
        });
        let servers = servers.collect::<Result<_, Failure>>();
        servers.map(|servers| Self { servers })
    }

    pub(crate) fn servers(&self) -> &[(ServerId, FolderState)] {
        &self.servers
    }

    /// Returns the servers whose folders are not on this machine.
    pub(crate) fn remote(&self) -> Vec<ServerId> {
        let remote = self
            .servers
            .iter()
            .filter(|(_, state)| matches!(state, FolderState::Elsewhere));
        remote.map(|(server, _)| *server).collect()
    }

    /// The folders on this machine.
    pub(crate) fn here(&self) -> impl Iterator<Item = &DataFolder> {
        self.servers.iter().filter_map(|(_, found)| match found {
            FolderState::Here(data_folder, _) => Some(data_folder),
            FolderState::Elsewhere => None,
        })
    }

    /// The data that could be read.
    pub(crate) fn salvages(&self) -> impl Iterator<Item = &Salvage> {
        self.servers.iter().filter_map(|(_, found)| match found {
            FolderState::Here(_, Ok(salvage)) => Some(salvage),
            _ => None,
        })
    }

    /// Checks that a recovery is necessary and possible.
    ///
    /// # Errors
    /// Fails if a quorum may be intact and `forced` is false, or if too few folders are on this
    /// machine.
    pub(crate) fn check(&self, forced: bool) -> Result<(), Failure> {
        let able = self.able_to_lead();
        if !forced && 2 * able.len() > self.servers.len() {
            return Err(self.not_needed(&able));
        }
        let elsewhere = self.remote();
        if 2 * elsewhere.len() > self.servers.len() {
            return Err(Failure::storage(format_args!(
                "{} have no folder here, but a majority must be recovered together; stop those \
                 servers, copy their folders here, and copy them back afterwards",
                listed(&elsewhere)
            )));
        }
        if !self.salvages().any(Salvage::has_data) {
            return Err(Failure::storage(
                "no folder has data to recover; restore a backup with `synced cluster init --from \
                 BACKUP`, or create an empty cluster with `synced cluster init`",
            ));
        }
        Ok(())
    }

    /// Returns the servers that may still vote as their current replicas. Remote servers are
    /// assumed to be intact.
    fn able_to_lead(&self) -> Vec<ServerId> {
        let could = |found: &FolderState| match found {
            FolderState::Elsewhere => true,
            FolderState::Here(_, Ok(salvage)) => salvage.standing.is_ok() && votes(salvage),
            FolderState::Here(_, Err(_)) => false,
        };
        let servers = self.servers.iter().filter(|(_, found)| could(found));
        servers.map(|(server, _)| *server).collect()
    }

    fn not_needed(&self, able: &[ServerId]) -> Failure {
        Failure::new(
            Exit::Declined,
            format_args!(
                "{} of {} servers may have intact state, which is a quorum: {}; start them with \
                 `synced cluster up` or `synced serve`, and nothing is lost. If they cannot \
                 start, repeat this command with --force",
                able.len(),
                self.servers.len(),
                listed(able)
            ),
        )
    }
}

/// Formats servers as a comma-separated list.
pub(crate) fn listed(servers: &[ServerId]) -> String {
    let names: Vec<_> = servers.iter().map(ServerId::to_string).collect();
    names.join(", ")
}

/// A replica that knows of no voters has not caught up yet.
fn votes(salvage: &Salvage) -> bool {
    salvage
        .groups
        .iter()
        .any(|group| group.group < GroupId::FIRST_ROOM && !group.snapshot.members.voters.is_empty())
}

fn servers(folder: &ClusterFolder) -> impl Iterator<Item = ServerId> {
    let servers = folder.servers().iter();
    servers.map(|member| member.peer.server)
}

fn read_folder(
    folder: &ClusterFolder,
    mut data_folder: DataFolder,
) -> Result<FolderState, Failure> {
    match Store::salvage(&data_folder.data) {
        Err(error @ StorageError::InUse { .. }) => Err(Failure::storage(format_args!(
            "{} is running: {error}; all servers must be stopped first",
            data_folder.server
        ))),
        Err(error) if error.needs_other_release() => Err(Failure::storage(error)),
        Ok(salvage) => {
            check_owner(folder, &data_folder, &salvage)?;
            data_folder
                .durability
                .get_or_insert(salvage.identity.durability);
            Ok(FolderState::Here(data_folder, Ok(salvage)))
        }
        Err(error) => Ok(FolderState::Here(data_folder, Err(error))),
    }
}

fn check_owner(
    folder: &ClusterFolder,
    data_folder: &DataFolder,
    salvage: &Salvage,
) -> Result<(), Failure> {
    let (identity, id) = (&salvage.identity, folder.file().id.0.as_str());
    if identity.server == data_folder.server && identity.cluster == id {
        return Ok(());
    }
    Err(Failure::storage(format_args!(
        "{} belongs to {} of cluster {}, not to {} of cluster {id}; replace it with the correct \
         folder, or remove it",
        data_folder.data.display(),
        identity.server,
        identity.cluster,
        data_folder.server
    )))
}
