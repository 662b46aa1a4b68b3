//! The file through which admin commands find a standalone server and authenticate to it.
//!
//! The first line is the address of the admin endpoint. The operator's certificate chain and
//! private key follow in PEM format. Only the owner can read the file, and each start replaces it.

use std::{
    fs,
    net::{SocketAddr, UdpSocket},
    path::Path,
};

use synced_transport::cluster::{CertificateFiles, Credentials, IssuedCertificate};

use crate::{
    exit::{Exit, Failure},
    files::replace_private,
};

const FILE: &str = "operator";

/// Replaces the file in `data_dir` atomically.
pub(super) fn write(
    data_dir: &Path,
    address: SocketAddr,
    operator: &IssuedCertificate,
) -> Result<(), Failure> {
    let path = data_dir.join(FILE);
    let text = format!("{address}\n{}", operator.to_pem());
    replace_private(&path, text.as_bytes())
}

/// Returns whether a standalone server has used `folder` as its `data_dir`.
pub(crate) fn exists_in(folder: &Path) -> bool {
    // If the folder cannot be searched, reading the file reports the reason.
    folder.join(FILE).try_exists().unwrap_or(folder.is_dir())
}

/// Returns the address of the admin endpoint and the operator's credentials.
///
/// # Errors
/// Fails if the file is unreadable or invalid, or if the server is not running.
pub(crate) fn read(data_dir: &Path) -> Result<(SocketAddr, Credentials), Failure> {
    let path = data_dir.join(FILE);
    let text = fs::read_to_string(&path).map_err(|error| {
        Failure::configuration(format_args!(
            "cannot read {}: {error}; run the command as the user who runs the server",
            path.display()
        ))
    })?;
    let address = text.lines().next().and_then(|line| line.parse().ok());
    let address: SocketAddr = address.ok_or_else(|| {
        Failure::configuration(format_args!(
            "{} is damaged; restart the server to replace it",
            path.display()
        ))
    })?;
    // QUIC would detect a closed port only by a timeout, whereas binding it answers at once.
    if UdpSocket::bind(address).is_ok() {
        return Err(Failure::new(
            Exit::Unanswered,
            format_args!("the server that uses {} is not running", data_dir.display()),
        ));
    }
    let files = CertificateFiles {
        certificate: FILE,
        key: FILE,
    };
    Ok((address, Credentials::load(data_dir, files)?))
}
