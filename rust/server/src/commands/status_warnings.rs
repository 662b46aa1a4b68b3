//! The warnings that `synced status` prints to standard error. They do not change its exit code.

use std::time::SystemTime;

use synced_protocol::id::ServerId;
use synced_server_core::requests::{ServerReply, ServerStatus};

use super::cluster::folder::ClusterFolder;
use crate::{exit::Failure, runtime::certificates::expiry::CertificateKind};

pub(super) fn of_server(server: ServerId, status: &ServerStatus) {
    for warning in &status.certificate_warnings {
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
    Ok(())
}
