//! `synced cluster recover`: rebuilds a cluster from the remaining data after a majority of the
//! servers lost their state at the same time.
//!
//! The old replicas' agreements can no longer be trusted. Each group's most up-to-date remaining
//! log is therefore given to new replicas on the same servers, which are not bound by earlier
//! votes.

mod folder_exchange;
mod report;
mod survey;

use std::path::Path;

use synced_protocol::{id::ReplicaId, store::StoredGroup};
use synced_server_core::recovery::{NewReplicas, Recovery};
use synced_storage::{Store, StoreIdentity};

pub(crate) use self::folder_exchange::complete;
use self::{folder_exchange::FolderExchange, survey::Survey};
use super::folder::ClusterFolder;
use crate::{
    cli::{Recover, RecoveryFlags},
    commands::recovery_report::present,
    commands::stopped_world::remains,
    config::cluster::DEFAULT_DURABILITY,
    config::{checks::VOTERS_MAX, cluster::initial_members},
    exit::{Exit, Failure},
    output,
    runtime::cluster_store::{is_recovery_interrupted, new_incarnation},
};

/// Recreates every server's store from the most up-to-date logs among them.
///
/// # Errors
/// Fails without changing anything if a server is running, recovery is unnecessary, no data is
/// left, or a file operation fails.
pub(crate) fn recover(options: &Recover) -> Result<(), Failure> {
    let folder = ClusterFolder::open(&options.directory.directory)?;
    rebuild(
        &folder,
        &options.flags,
        |survey| survey.check(options.force),
        Ok,
    )
}

/// Recreates the stores of an intact cluster, with a `change` to their content.
///
/// # Errors
/// As for [`recover`]. A missing folder may hold the latest changes, and counts as a loss.
pub(crate) fn rewrite(
    folder: &ClusterFolder,
    flags: &RecoveryFlags,
    change: impl FnOnce(Recovery) -> Result<Recovery, Failure>,
) -> Result<(), Failure> {
    let check = |survey: &Survey| {
        if survey.remote().is_empty() || flags.accept_loss {
            return survey.check(true);
        }
        Err(Failure::new(
            Exit::Declined,
            format_args!(
                "nothing was changed, because there is no folder of {}; stop all servers, copy \
                 their folders here and back afterwards, or pass --accept-loss",
                survey::listed(&survey.remote())
            ),
        ))
    };
    rebuild(folder, flags, check, change)
}

fn rebuild(
    folder: &ClusterFolder,
    flags: &RecoveryFlags,
    check: impl FnOnce(&Survey) -> Result<(), Failure>,
    change: impl FnOnce(Recovery) -> Result<Recovery, Failure>,
) -> Result<(), Failure> {
    if !flags.dry_run && complete(folder)? {
        return output::print("The interrupted recovery is now complete. Start all servers.\n");
    }
    let survey = Survey::of(folder)?;
    if flags.dry_run
        && survey
            .here()
            .any(|local| is_recovery_interrupted(&local.data))
    {
        return output::print("A recovery was interrupted. Repeat it without --dry-run.\n");
    }
    check(&survey)?;
    let incarnation = new_incarnation()?;
    let recovered = change(plan(folder, &survey, incarnation)?)?;
    output::print(
        &survey
            .servers()
            .iter()
            .map(report::server_line)
            .collect::<String>(),
    )?;
    output::print(&report::directory_line(recovered.unlisted_rooms()))?;
    if !confirm(&recovered, flags)? {
        return Ok(());
    }
    let swap = FolderExchange::new(&survey);
    for data_folder in survey.here() {
        let identity = StoreIdentity {
            cluster: folder.file().id.0.to_string(),
            server: data_folder.server,
            incarnation,
            durability: data_folder.durability.unwrap_or(DEFAULT_DURABILITY),
            format: recovered.format(),
        };
        swap.draft(&data_folder.data, |draft| {
            write_checked(draft, &identity, &recovered.held_by(data_folder.server))
        })?;
    }
    let report = report::next_steps(folder, &survey, &swap);
    // Some systems cannot rename a folder with open files.
    let data_folders: Vec<_> = survey
        .here()
        .map(|data_folder| data_folder.data.clone())
        .collect();
    drop(survey);
    swap.exchange(&data_folders)?;
    output::print(&report)
}

/// Prints what each room keeps, and returns whether the new stores should be written.
///
/// # Errors
/// Fails if something would be lost that the operator has not accepted.
pub(crate) fn confirm(recovered: &Recovery, flags: &RecoveryFlags) -> Result<bool, Failure> {
    let goes_on = present(recovered.rooms(), recovered.partial(), flags)?;
    let lacks_room = recovered.rooms().iter().any(|room| room.source.is_none());
    if goes_on && (lacks_room || recovered.unlisted_rooms() > 0) && !flags.accept_loss {
        return Err(Failure::new(
            Exit::Declined,
            "nothing was changed, because whole rooms would be lost; copy the folders of the \
             other servers here, or pass --accept-loss",
        ));
    }
    Ok(goes_on)
}

fn plan(folder: &ClusterFolder, survey: &Survey, incarnation: u32) -> Result<Recovery, Failure> {
    let (mut servers, remote) = (folder.servers().to_vec(), survey.remote());
    if servers.len() > VOTERS_MAX {
        // A majority of the voters must be among the recovered servers.
        servers.sort_by_key(|member| remote.contains(&member.peer.server));
    }
    let new = NewReplicas {
        members: initial_members(&servers, incarnation),
        stored: survey
            .here()
            .map(|local| ReplicaId::new(local.server, incarnation))
            .collect(),
    };
    let remains = survey.salvages().map(remains);
    Recovery::of(&remains.collect::<Vec<_>>(), &new).map_err(Failure::storage)
}

/// Creates a store, and reads it back.
fn write_checked(
    folder: &Path,
    identity: &StoreIdentity,
    groups: &[StoredGroup],
) -> Result<(), Failure> {
    Store::create(folder, identity, groups).map_err(Failure::storage)?;
    if Store::salvage(folder).map_err(Failure::storage)?.groups == groups {
        return Ok(());
    }
    Err(Failure::storage(format_args!(
        "{} does not hold what was written; check the disk. The old data is unchanged",
        folder.display()
    )))
}
