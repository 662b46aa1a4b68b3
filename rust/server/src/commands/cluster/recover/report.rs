//! The report that `synced cluster recover` prints.

use synced_protocol::{
    id::{GroupId, ServerId},
    store::StoredGroup,
};
use synced_storage::{Salvage, StorageError};

use super::{
    choose_log::RecoveredLogs,
    folder_exchange::FolderExchange,
    survey::{FolderState, Survey, group, last, listed},
};
use crate::commands::cluster::folder::ClusterFolder;

pub(crate) fn of(
    folder: &ClusterFolder,
    survey: &Survey,

    recovered: &RecoveredLogs,
    swap: &FolderExchange,
) -> String {
    let summaries: String = survey.servers().iter().map(server_line).collect();
    let default_room = recovered
        .groups
        .first()
        .filter(|(_, group)| group.group == GroupId::DEFAULT_ROOM);
    let default_room = default_room.map_or_else(
        || "The default room has no data.".to_owned(),
        |(best, _)| format!("The default room was recovered from {best}."),
    );
    let rooms = rooms(recovered.groups.iter().map(|(_, group)| group));
    format!(
        "{summaries}\n{default_room} {rooms} other rooms were recovered, each from its most \
         up-to-date log.\nAll servers restart as new replicas with incarnation {}.\nChanges that \
         had not reached any disk may be lost, even if they were confirmed. That is usually the \
         last 100 ms before the crash. All remaining changes were kept, confirmed or not.\nEach \
         server's old data is in {}; delete it after you have checked the world.\nStart all \
         servers: `synced cluster up --directory {}`, or each with `synced serve`.\n{}",
        recovered.incarnation,
        swap.previous_name(),
        folder.path().display(),
        elsewhere(survey)
    )
}

fn server_line((server, found): &(ServerId, FolderState)) -> String {
    let words = match found {
        FolderState::Here(_, Ok(salvage)) => summary_of(salvage),
        FolderState::Here(_, Err(StorageError::NotCreated { .. })) => "has no data".to_owned(),
        FolderState::Here(_, Err(error)) => format!("is skipped: {error}"),
        FolderState::Elsewhere => "has no folder here".to_owned(),
    };
    format!("{server} {words}\n")
}

fn summary_of(salvage: &Salvage) -> String {
    if !salvage.has_data() {
        return "has no data".to_owned();
    }
    let default_room =
        group(salvage).map_or_else(|| "lacks the default room".to_owned(), position_of);
    format!(
        "{default_room}, and has {} other rooms",
        rooms(salvage.groups.iter())
    )
}

fn rooms<'a>(groups: impl Iterator<Item = &'a StoredGroup>) -> usize {
    groups
        .filter(|group| group.group >= GroupId::FIRST_ROOM)
        .count()
}

fn position_of(group: &StoredGroup) -> String {
    let (term, index) = last(group);
    let committed = group.hard_state.committed;
    format!("reached {index} of {term}, with {committed} known to be committed")
}

fn elsewhere(survey: &Survey) -> String {
    let servers = survey.remote();
    if servers.is_empty() {
        return String::new();
    }
    format!(
        "Remove the data of {} on their hosts. They then rejoin as new replicas and copy the \
         state from the others.\n",
        listed(&servers)
    )
}
