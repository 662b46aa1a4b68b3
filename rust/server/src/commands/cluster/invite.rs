//! The invitation: the URL that players connect to.

use synced_transport::{
    Fingerprint, ServerAddress,
    cluster::{Credentials, OPERATOR_FILES},
};

use super::folder::ClusterFolder;
use crate::exit::Failure;

/// The invitation to the cluster of a folder.
pub(crate) fn of(folder: &ClusterFolder) -> Result<ServerAddress, Failure> {
    let operator = Credentials::load(&folder.path, OPERATOR_FILES)?;
    let players = folder
        .file
        .servers
        .0
        .iter()
        .map(|member| member.players.as_str());
    url(players, operator.authority_fingerprint())
}

/// One URL for all servers of a cluster: their addresses for players, and the fingerprint of the authority that signed their certificates.
pub(crate) fn url<'a>(
    players: impl Iterator<Item = &'a str>,
    authority: Fingerprint,
) -> Result<ServerAddress, Failure> {
    let places: Vec<_> = players.collect();
    let address: ServerAddress = places
        .join(",")
        .parse()
        .map_err(|error| Failure::configuration(format_args!("cluster.servers: {error}")))?;
    Ok(address.pinned(authority))
}
