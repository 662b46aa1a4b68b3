//! Reports a server's versions, and finalizes an upgrade.

use std::collections::BTreeSet;

use synced_protocol::control::PROTOCOL_VERSION;

use super::rooms::submit;
use crate::{
    directory::change::DirectoryChange,
    requests::{RequestError, Versions},
    room_table::io::ServerIo,
};

pub(super) const fn versions(io: &ServerIo<'_>) -> Versions {
    Versions {
        oldest_protocol: PROTOCOL_VERSION,
        newest_protocol: PROTOCOL_VERSION,
        format: io.cluster.format().number(),
        newest_format: io.config.newest_format.number(),
    }
}

/// Changes to the newest format if every server reads it. The request succeeds when it is repeated
/// after the directory has committed an entry in that format.
pub(super) fn finalize(io: &mut ServerIo<'_>) -> Result<Versions, RequestError> {
    let newest = common_format(io)?;
    io.cluster
        .finalize(newest)
        .map_err(|error| error.to_string())?;
    if io.directory.format() < io.cluster.format() {
        return Err(submit(DirectoryChange::RecordTime, io));
    }
    Ok(versions(io))
}

/// Returns the number of the newest format that any server reads, if all of them do.
fn common_format(io: &ServerIo<'_>) -> Result<u8, RequestError> {
    let members = io
        .cluster
        .directory()
        .addresses()
        .iter()
        .map(|member| member.peer.server);
    let listed = io.directory.state().servers().map(|(server, _)| server);
    let servers: BTreeSet<_> = members.chain(listed).collect();
    let formats = servers
        .iter()
        .map(|&server| (server, io.cluster.newest_format_of(server)));
    let newest = formats
        .clone()
        .filter_map(|(_, format)| format)
        .fold(io.config.newest_format.number(), u8::max);
    let obstacles: Vec<_> = formats
        .filter_map(|(server, format)| match format {
            None => Some(format!("{server} is not connected, so start or remove it")),
            Some(format) => {
                (format < newest).then(|| format!("{server} runs an older release, so update it"))
            }
        })
        .collect();
    if obstacles.is_empty() {
        Ok(newest)
    } else {
        Err(format!(
            "finalizing needs the new release on every server: {}",
            obstacles.join("; ")
        )
        .into())
    }
}
