//! The warnings that `synced status` prints to standard error. They do not change its exit code.

use std::time::SystemTime;

use synced_protocol::id::ServerId;
use synced_server_core::requests::{ServerReply, ServerStatus};

use super::cluster::folder::ClusterFolder;
use crate::{exit::Failure, runtime::certificates::expiry::CertificateKind};

pub(super) fn of_server(server: ServerId, status: &ServerStatus) {
    for warning in &status.warnings {
        eprintln!("warning: {server}: {warning}");
    }
}

pub(super) fn of_cluster(folder: &ClusterFolder, replies: &[ServerReply]) -> Result<(), Failure> {
    if let Some(expiry) = folder.operator()?.identity().expiry()
        && let Some(warning) = CertificateKind::Operator.warning(expiry, SystemTime::now())
    {
        eprintln!("warning: {warning}");
    }
    for reply in replies {
        if let Some(status) = &reply.answer {
            of_server(reply.member.peer.server, status);
        }
    }
    of_addresses(folder, replies);
    Ok(())
}

/// Servers find each other by the addresses in their logs, whatever the files say.
fn of_addresses(folder: &ClusterFolder, replies: &[ServerReply]) {
    let views = replies
        .iter()
        .filter_map(|reply| reply.answer.as_ref()?.server.cluster.as_ref());
    for member in folder.servers() {
        let server = member.peer.server;
        let mut known = views.clone().filter_map(|view| view.peer(server.0));
        if let Some(other) =
            known.find(|seen| seen.peer != member.peer.address || seen.players != member.players)
        {
            eprintln!(
                "warning: {server} is known to other servers at {} and {}, unlike in \
                 cluster.toml; run `synced cluster move`, or if most servers have moved, stop all \
                 and run `synced cluster recover --force`",
                other.peer, other.players
            );
        }
    }
}
