//! `synced maintenance`: announces maintenance, finalizes upgrades and sets the service's time.

use std::time::UNIX_EPOCH;

use synced_server_core::requests::{Announcement, CancelMaintenance, Finalize, GetMaintenance};

use super::{set_time, target::Target};
use crate::{
    cli::{Maintenance, MaintenanceCommand},
    exit::Failure,
    output,
};

/// Changes the announcement if a command is given, and prints it.
///
/// # Errors
/// Fails if the directory has no leader.
pub(crate) fn run(options: Maintenance) -> Result<(), Failure> {
    let target = || Target::find(&options.target_dir);
    let now = UNIX_EPOCH.elapsed().map_err(Failure::internal)?.as_secs();
    let seconds = |count| u32::try_from(count).map_err(Failure::internal);
    let status = match options.command {
        Some(MaintenanceCommand::SetTime { world_dir, flags }) => {
            return set_time::run(world_dir.as_deref(), &options.target_dir, &flags);
        }
        Some(MaintenanceCommand::Finalize) => {
            let format = target()?.client().ask(&Finalize {})?.format;
            return output::print(&format!("the service uses format {format}\n"));
        }
        None => target()?.client().ask(&GetMaintenance {}),
        Some(MaintenanceCommand::Cancel) => target()?.client().ask(&CancelMaintenance {}),
        Some(MaintenanceCommand::Announce {
            starts_in,
            duration,
            message,
        }) => target()?.client().ask(&Announcement {
            starts_at_s: seconds(now + starts_in.0.as_secs())?,
            duration_s: seconds(duration.0.as_secs())?,
            message: message.0,
        }),
    }?;
    let Some(Announcement {
        starts_at_s,
        duration_s,
        message,
    }) = status.announcement
    else {
        return output::print("no maintenance is announced\n");
    };
    let start = match u64::from(starts_at_s) {
        at if at < now => format!("started {} s ago", now - at),
        at => format!("starts in {} s", at - now),
    };
    output::print(&format!(
        "maintenance {start} and lasts {duration_s} s: {message:?}\n"
    ))
}
