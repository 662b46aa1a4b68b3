//! Reads a service's secret, which among other things signs resume tokens.

use std::{fs, io, path::Path};

use crate::config::cluster::RESUME_KEY_FILE;

/// Reads the key from the folder of a cluster, a server or a world.
///
/// # Errors
/// Fails if the file is unreadable or has the wrong length. The error names the file, and keeps the
/// kind of its cause. The remedy depends on the folder, so the caller adds it.
pub(crate) fn read(folder: &Path) -> io::Result<[u8; 32]> {
    let path = folder.join(RESUME_KEY_FILE);
    let key = fs::read(&path).and_then(|bytes| {
        bytes.try_into().map_err(|bytes: Vec<u8>| {
            let what = format!("it has {} bytes instead of 32", bytes.len());
            io::Error::new(io::ErrorKind::InvalidData, what)
        })
    });
    key.map_err(|error| {
        let what = format!("cannot read {}: {error}", path.display());
        io::Error::new(error.kind(), what)
    })
}
