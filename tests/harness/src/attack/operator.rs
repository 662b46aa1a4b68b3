//! The operator's commands, which give attackers their accounts and show what a report holds.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use tokio::task::spawn_blocking;

use crate::{Failure, Outcome, server};

/// Runs `synced` in the folder of a [server](crate::server::SyncedServer::start).
#[derive(Debug, Clone)]
pub struct Operator {
    folder: PathBuf,
}

impl Operator {
    /// The server need not be running yet.
    #[must_use]
    pub fn new(folder: &Path) -> Self {
        Self {
            folder: folder.to_owned(),
        }
    }

    /// Creates the key that signs tokens, and returns the file for the server's setting `tokens`.
    ///
    /// # Errors
    /// Fails if `synced` is not built or fails.
    pub fn create_key(&self) -> Outcome<PathBuf> {
        self.run_blocking("token player --player nobody")?;
        Ok(self.folder.join("synced-tokens/public.pem"))
    }

    /// Returns the output of a command. The attacker's connections stay alive meanwhile.
    pub(super) async fn run(&self, arguments: String) -> Outcome<String> {
        let operator = self.clone();
        spawn_blocking(move || operator.run_blocking(&arguments))
            .await
            .map_err(Failure::new)?
    }

    fn run_blocking(&self, arguments: &str) -> Outcome<String> {
        let mut command = Command::new(server::program()?);
        command
            .args(arguments.split_whitespace())
            .current_dir(&self.folder);
        let output = command.output().map_err(Failure::of(arguments))?;
        if !output.status.success() {
            return Err(Failure::new(String::from_utf8_lossy(&output.stderr)));
        }
        Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    }
}
