//! Persists bans across restarts.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use synced_server_core::{Ban, Server};

use crate::files::replace_file;

const FILE: &str = "bans.json";

#[derive(Debug)]
pub(crate) struct BanFile {
    path: PathBuf,
    /// The file's current content.
    written: Vec<Ban>,
}

impl BanFile {
    /// Loads the bans saved in `folder` into the server.
    pub(crate) fn of(folder: &Path, server: &mut Server) -> Self {
        let path = folder.join(FILE);
        let read = fs::read(&path).and_then(|text| Ok(serde_json::from_slice(&text)?));
        let written: Vec<Ban> = read.unwrap_or_else(|error: io::Error| {
            if error.kind() != io::ErrorKind::NotFound {
                tracing::warn!("cannot load bans from {}: {error}", path.display());
            }
            Vec::new()
        });
        server.restore_bans(written.clone());
        Self { path, written }
    }

    /// Rewrites the file if the bans have changed.
    pub(crate) fn keep(&mut self, bans: Vec<Ban>) {
        if bans == self.written {
            return;
        }
        let text = serde_json::to_string_pretty(&bans).unwrap_or_default();
        if let Err(failure) = replace_file(&self.path, &text) {
            tracing::warn!("{failure}; bans will be lost on restart");
        }
        self.written = bans;
    }
}
