//! What `synced cluster recover` prints about the servers.

use synced_protocol::id::{GroupId, ServerId};
use synced_storage::StorageError;

use super::{
    folder_exchange::FolderExchange,
    survey::{FolderState, Survey, listed},
};
use crate::commands::cluster::folder::ClusterFolder;

pub(super) fn server_line((server, found): &(ServerId, FolderState)) -> String {
    let words = match found {
        FolderState::Here(_, Ok(salvage)) if salvage.has_data() => {
            let rooms = salvage
                .groups
                .iter()
                .filter(|salvaged| salvaged.group != GroupId::DIRECTORY)
                .count();
            match salvage.standing {
                Ok(_) => format!("has {rooms} rooms, with all of its writes"),
                Err(_) => format!("has {rooms} rooms, but may have lost its last writes"),
            }
        }
        FolderState::Here(_, Ok(_) | Err(StorageError::NotCreated { .. })) => {
            "has no data".to_owned()
        }
        FolderState::Here(_, Err(error)) => format!("is skipped: {error}"),
        FolderState::Elsewhere => "has no folder here".to_owned(),
    };
    format!("{server} {words}\n")
}

pub(super) fn directory_line(unlisted_rooms: usize) -> String {
    let lost = match unlisted_rooms {
        0 => String::new(),
        count => format!(" It lacks {count} rooms that have logs, which are lost."),
    };
    format!("The directory continues from its longest log, without any later room or ban.{lost}\n")
}

pub(super) fn next_steps(folder: &ClusterFolder, survey: &Survey, swap: &FolderExchange) -> String {
    let elsewhere = match &survey.remote()[..] {
        [] => String::new(),
        servers => format!(
            "Remove the data of {} on their hosts. They then rejoin as new replicas and copy the \
             state from the others.\n",
            listed(servers)
        ),
    };
    format!(
        "The cluster is recovered. Each server's old data is in {}; delete it after you have \
         checked the worlds.\n{elsewhere}Start all servers: `synced cluster up --directory {}`, or \
         each with `synced serve`.\n",
        swap.previous_name(),
        folder.path().display(),
    )
}
