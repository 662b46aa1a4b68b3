//! `synced cluster recover`: rebuilds a cluster from the remaining data after a majority of the
//! servers lost their state at the same time.
//!
//! The old replicas' agreements can no longer be trusted. Each group's most up-to-date remaining
//! log is therefore given to new replicas on the same servers, which are not bound by earlier
//! votes.

mod choose_log;
mod folder_exchange;
mod report;
mod survey;

use synced_storage::{Store, StoreIdentity};
use synced_transport::clock;

pub(crate) use self::folder_exchange::complete;
use self::{choose_log::RecoveredLogs, folder_exchange::FolderExchange, survey::Survey};
use super::folder::ClusterFolder;
use crate::{cli::Recover, exit::Failure, output};

/// Recreates every server's store from the most up-to-date logs among them.
///
/// # Errors
/// Fails without changing anything if a server is running, recovery is unnecessary, no data is
/// left, or a file operation fails.
pub(crate) fn recover(options: &Recover) -> Result<(), Failure> {
    let folder = ClusterFolder::open(&options.directory.directory)?;
    complete(&folder)?;
    let survey = Survey::of(&folder)?;
    survey.check(options.force)?;
    let recovered = RecoveredLogs::of(folder.servers(), &survey, clock::unix_now())?;
    let swap = FolderExchange::new(&survey);
    for data_folder in survey.here() {
        let identity = StoreIdentity {
            cluster: folder.file().id.0.to_string(),
            server: data_folder.server,
            incarnation: recovered.incarnation,
            durability: data_folder.durability,
        };
        swap.draft(&data_folder.data, |draft| {
            Store::create(draft, &identity, &recovered.held_by(data_folder.server))
        })?;
    }
    let report = report::of(&folder, &survey, &recovered, &swap);
    // Some systems cannot rename a folder with open files.
    let data_folders: Vec<_> = survey
        .here()
        .map(|data_folder| data_folder.data.clone())
        .collect();
    drop(survey);
    swap.exchange(&data_folders)?;
    output::print(&report)
}
