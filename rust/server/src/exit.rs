//! Exit codes, and the error type that carries them.

use std::{fmt, path::Path, process::ExitCode};

use synced_transport::TransportError;

/// The exit codes. They are documented in [`HELP`], and their meanings never change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Exit {
    Internal = 1,
    Configuration = 3,
    Address = 4,
    Identity = 5,
    Stats = 6,
    Storage = 7,
    Unanswered = 8,
    Declined = 9,
    ServerEnded = 10,
    Mod = 12,
    Degraded = 13,
    RoomUnavailable = 14,
    CannotStop = 15,
}

/// The help section that lists the exit codes.
pub(crate) const HELP: &str = "\
Exit codes:
  0  success, including a server stopped by SIGTERM or SIGINT
  1  internal error; see the log
  2  invalid command line
  3  invalid or incomplete configuration
  4  cannot listen on the address
  5  unusable certificate or private key
  6  cannot write the statistics file
  7  unusable data folder or log
  8  no server responds, or there is no leader
  9  the server rejected the request
 10  the servers of `synced cluster up` exited unexpectedly
 12  a mod failed to compile or run
 13  the cluster serves players, but a server is down or has failed, or a room lacks a copy
 14  a room has no majority
 15  it is not safe to stop the server of `synced status --can-stop`";

/// An error that ends the program with an exit code.
#[derive(Debug)]
pub(crate) struct Failure {
    exit: Exit,
    message: String,
}

impl Failure {
    pub(crate) fn new(exit: Exit, message: impl fmt::Display) -> Self {
        Self {
            exit,
            message: message.to_string(),
        }
    }

    /// An invalid setting or flag.
    pub(crate) fn configuration(message: impl fmt::Display) -> Self {
        Self::new(Exit::Configuration, message)
    }

    /// An unusable folder, file or log.
    pub(crate) fn storage(message: impl fmt::Display) -> Self {
        Self::new(Exit::Storage, message)
    }

    /// An error in a mod, or in one of its files.
    pub(crate) fn in_mod(file: &Path, error: impl fmt::Display) -> Self {
        Self::new(Exit::Mod, format_args!("{}: {error}", file.display()))
    }

    pub(crate) const fn exit(&self) -> Exit {
        self.exit
    }

    pub(crate) fn internal(error: impl fmt::Display) -> Self {
        Self::new(Exit::Internal, error)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl From<TransportError> for Failure {
    fn from(error: TransportError) -> Self {
        let exit = match error {
            TransportError::Bind { .. } | TransportError::BindTcp { .. } => Exit::Address,
            TransportError::File { .. } | TransportError::NotAServer => Exit::Identity,
            _ => Exit::Internal,
        };
        Self::new(exit, error)
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}
