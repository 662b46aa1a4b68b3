//! The report that `synced cluster recover` prints.

use synced_protocol::{id::ServerId, store::StoredGroup};
use synced_storage::{Salvage, StorageError};

use super::{
    choose_log::RecoveredLog,
    folder_exchange::FolderExchange,
    survey::{FolderState, Survey, group, last, listed},
};
use crate::commands::cluster::folder::ClusterFolder;

pub(crate) fn of(
    folder: &ClusterFolder,
    survey: &Survey,
    best: ServerId,
    recovered: &RecoveredLog,
    swap: &FolderExchange,
) -> String {
    let standings: String = survey.servers().iter().map(standing).collect();
    let at = last(&recovered.group);
    format!(
        "{standings}\nrecovered from {best}. All servers begin anew as replicas of incarnation {}, at {} of {}.\n\
         Lost may be what players did in the last moments before the servers went down, even if it was confirmed to them: whatever \
         was on no disk yet, as a rule the last 100 ms or so. All that is left was kept, whether it had been confirmed or not.\n\
         What each folder held before is in {} beside its data; remove it once the world is as it should be.\n\
         Start all servers: `synced cluster up --directory {}`, or each with `synced serve`.\n{}",
        recovered.incarnation,
        at.1,
        at.0,
        swap.previous_name(),
        folder.path().display(),
        elsewhere(survey)
    )
}

fn standing((server, found): &(ServerId, FolderState)) -> String {
    let words = match found {
        FolderState::Here(_, Ok(salvage)) => summary_of(salvage),
        FolderState::Here(_, Err(StorageError::NotCreated { .. })) => "holds nothing".to_owned(),
        FolderState::Here(_, Err(error)) => format!("is left out: {error}"),
        FolderState::Elsewhere => "has no folder here".to_owned(),
    };
    format!("{server} {words}\n")
}

fn summary_of(salvage: &Salvage) -> String {
    let log = group(salvage).filter(|_| salvage.has_data());
    log.map_or_else(|| "holds nothing".to_owned(), position_of)
}

fn position_of(group: &StoredGroup) -> String {
    let (term, index) = last(group);
    let committed = group.hard_state.committed;
    format!("came to {index} of {term}, and knew of {committed} as committed")
}

fn elsewhere(survey: &Survey) -> String {
    let servers = survey.remote();
    if servers.is_empty() {
        return String::new();
    }
    format!(
        "Remove the data of {} where they run: they come back as new replicas then, and get everything from the others.\n",
        listed(&servers)
    )
}
