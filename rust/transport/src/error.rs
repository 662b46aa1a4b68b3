//! Errors from setting up an endpoint.
//!
//! Connection errors are reported to the logic as a
//! [`CloseReason`](synced_protocol::link::CloseReason) instead.

use std::{fmt, io, net::SocketAddr, path::PathBuf};

/// An error from setting up an endpoint.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TransportError {
    /// The address cannot be bound.
    #[error(fmt = cannot_bind)]
    Bind {
        /// The address at which the endpoint was to listen.
        listen: SocketAddr,
        /// The system's error.
        source: io::Error,
    },
    /// The configured TCP address cannot be bound.
    #[error(
        "cannot listen on TCP {listen}: {source}; choose a port that is free and that this user \
         may bind"
    )]
    BindTcp {
        /// The address at which TCP connections were to be accepted.
        listen: SocketAddr,
        /// The system's error.
        source: io::Error,
    },
    /// A certificate or key file cannot be used.
    #[error("{path}: {problem}")]
    File {
        /// The file or folder.
        path: PathBuf,
        /// A description of the problem and its remedy.
        problem: String,
    },
    /// A system resource, such as a thread, a socket poller or a key, cannot be created.
    #[error("cannot create {what}: {problem}")]
    System {
        /// The requested resource.
        what: &'static str,
        /// The system's message.
        problem: String,
    },
    /// A server was given an operator's credentials.
    #[error("expected a server's credentials, but found the credentials of an operator")]
    NotAServer,
    /// A second endpoint was given the same carrier.
    #[error("a carrier leads only to the session of its host, and that session has ended")]
    CarrierUsed,
    /// The endpoint's thread panicked. This is a bug, and the log has the location.
    #[error("the network thread panicked; this is a bug, please report it and attach the log")]
    Panicked,
}

impl TransportError {
    pub(crate) fn file(path: impl Into<PathBuf>, problem: impl fmt::Display) -> Self {
        Self::File {
            path: path.into(),
            problem: problem.to_string(),
        }
    }

    pub(crate) fn system(what: &'static str, problem: impl fmt::Display) -> Self {
        Self::System {
            what,
            problem: problem.to_string(),
        }
    }
}

fn cannot_bind(listen: &SocketAddr, source: &io::Error, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    if source.kind() != io::ErrorKind::AddrInUse {
        return write!(f, "cannot listen on UDP {listen}: {source}");
    }
    write!(
        f,
        "UDP port {} is already in use (listening on {listen}); \
         stop the other server or hosting game, or choose another port",
        listen.port()
    )
}
