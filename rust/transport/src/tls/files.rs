//! Reads and writes certificate and key files.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write},
    path::{Path, PathBuf},
};

use crate::error::TransportError;

/// Reads a file that a person may have saved: UTF-8, or what its byte order mark says.
///
/// # Errors
/// Fails if the file cannot be read, or is not text.
pub fn read_text(path: &Path) -> io::Result<String> {
    match encoding_rs::UTF_8.decode(&fs::read(path)?) {
        (text, _, false) => Ok(text.into_owned()),
        _ => Err(io::Error::other("it is not valid text: save it as UTF-8")),
    }
}

pub(crate) fn read(path: &Path) -> Result<String, TransportError> {
    read_text(path).map_err(|error| TransportError::file(path, format!("cannot be read: {error}")))
}

/// Atomically creates a file that only its owner can read. An existing file is left unchanged.
pub(crate) fn write_new(path: &Path, text: &str) -> Result<(), TransportError> {
    let draft = draft_of(path);
    let written = write_private(&draft, text).and_then(|()| publish(&draft, path));
    // The temporary file is no longer needed, whether or not publishing succeeded.
    let _ = fs::remove_file(&draft);
    written.map_err(|error| TransportError::file(path, format!("cannot be written: {error}")))
}

fn draft_of(path: &Path) -> PathBuf {
    path.with_extension(format!("{}.draft", std::process::id()))
}

fn write_private(path: &Path, text: &str) -> io::Result<()> {
    let _ = fs::remove_file(path);
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.open(path)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

/// Renames the temporary file to `path`, unless `path` exists. On file systems without hard links,
/// the last of two concurrent writers wins.
fn publish(draft: &Path, path: &Path) -> io::Result<()> {
    match fs::hard_link(draft, path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        Err(_) => fs::rename(draft, path),
        Ok(()) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    #[test]
    fn an_existing_file_is_not_replaced() {
        let dir = TempDir::new().unwrap();
        let key = dir.path().join("key.pem");
        write_new(&key, "first").unwrap();
        write_new(&key, "second").unwrap();
        assert_eq!(read(&key).unwrap(), "first");
    }
}
