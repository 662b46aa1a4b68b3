//! `synced cluster renew`: issues new certificates. It contacts no server, so it also works after
//! the old ones have expired.

use std::{fs, path::Path};

use synced_transport::cluster::{
    CertificateAuthority, CertificateFiles, IssuedCertificate, OPERATOR_FILES, SERVER_FILES,
};

use super::{folder::ClusterFolder, init::hosts_of};
use crate::{
    exit::{Exit, Failure},
    files::{cannot_write, replace_private},
    output,
};

/// Replaces the certificates and keys of the operator and of every server in a cluster's folder.
///
/// # Errors
/// Fails if the folder lacks the authority, or cannot be written. The command can be repeated.
pub(super) fn renew(path: &Path) -> Result<(), Failure> {
    let folder = ClusterFolder::open(path)?;
    let authority = CertificateAuthority::load(path).map_err(|error| {
        let advice = "use the folder that `synced cluster init` created";
        Failure::new(Exit::Identity, format_args!("{error}; {advice}"))
    })?;
    replace(&authority.operator()?, path, OPERATOR_FILES)?;
    for member in folder.servers() {
        let server = member.peer.server;
        let issued = authority.server(server, &hosts_of(member))?;
        replace(&issued, &folder.server(server), SERVER_FILES)?;
    }
    output::print(
        "Copy each pair to the machines that use it. A running server needs no restart, and the \
         invite URL stays the same.\n",
    )
}

fn replace(
    issued: &IssuedCertificate,
    folder: &Path,
    names: CertificateFiles,
) -> Result<(), Failure> {
    fs::create_dir_all(folder).map_err(|error| cannot_write(folder, error))?;
    for (name, text) in issued.files(names) {
        replace_private(&folder.join(name), text.as_bytes())?;
    }
    let CertificateFiles { certificate, key } = names;
    output::print(&format!(
        "renewed {certificate} and {key} in {}\n",
        folder.display()
    ))
}
