//! The sans-I/O interface between client or server logic and its driver, for client connections.
//!
//! The logic uses no sockets and no clock. A driver passes each event to [`Logic::handle`], drains
//! [`Logic::poll_output`], then sleeps until [`Logic::poll_deadline`] or the next event. The driver
//! is the QUIC transport or a simulator.

use std::{fmt, net::SocketAddr};

use bytes::Bytes;

use crate::{live::Loss, network::NetworkHash, time::Micros};

/// The id of a connection. It is chosen by the driver on a server and by the logic on a client, and
/// is never reused within a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u64);

impl fmt::Display for ConnectionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "connection {}", self.0)
    }
}

/// An event that the driver passes to the logic.
#[derive(Debug)]
pub enum Event {
    /// A connection was established and has completed its TLS handshake.
    Connected {
        /// The new connection.
        connection: ConnectionId,
        /// The peer's address.
        remote: SocketAddr,
    },
    /// A frame from the reliable stream, without its length prefix.
    Frame {
        /// The connection that received the data.
        connection: ConnectionId,
        /// The frame, at most [`MAX_FRAME_BYTES`](crate::limits::MAX_FRAME_BYTES).
        bytes: Bytes,
    },
    /// An unreliable datagram.
    Datagram {
        /// The connection that received the data.
        connection: ConnectionId,
        /// The datagram, at most [`MAX_DATAGRAM_BYTES`](crate::limits::MAX_DATAGRAM_BYTES).
        bytes: Bytes,
    },
    /// A connection was closed or could not be established.
    Closed {
        /// The connection that has ended.
        connection: ConnectionId,
        /// Who closed the connection, or what failed.
        reason: CloseReason,
    },
    /// The deadline has passed, or another thread has queued work.
    Woken,
    /// The driver has measured a path or itself.
    Measured(Measurement),
}

/// The precision of [`Measurement::Unsent`], in bytes.
pub const UNSENT_STEP_BYTES: usize = 64 * 1024;

/// What the driver has measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Measurement {
    /// Congestion control has changed a connection's limit. A new connection has none.
    Bandwidth {
        /// The connection whose limit has changed.
        connection: ConnectionId,
        /// The bytes per second that are left for datagrams after frames and headers, or `None` if
        /// the path has shown no limit.
        limit: Option<u32>,
    },
    /// The load of a server's thread, about ten times per second while it has work.
    Load {
        /// The part of the time since the previous measurement in which the thread did not sleep.
        busy_percent: u8,
    },
    /// The quality of a connection, about once per second (servers only).
    Path {
        /// The connection that was measured.
        connection: ConnectionId,
        /// The values since the previous measurement.
        stats: PathStats,
    },
    /// The size of the frames that wait for the peer to read has changed. A new connection has
    /// none.
    Unsent {
        /// The connection whose frames wait.
        connection: ConnectionId,
        /// The size in bytes, rounded down to a multiple of [`UNSENT_STEP_BYTES`].
        bytes: usize,
    },
    /// The processor time that a server's logic has spent on one uninterrupted task.
    Work {
        /// The task, as the logic has announced it to its [`TaskObserver`].
        task: Task,
        /// The time, without that in which the thread did not run.
        time: Micros,
    },
    /// The server's machine has answered a recent packet with "port unreachable", so the server has
    /// probably crashed (clients only). The connection stays open.
    PortClosed {
        /// The connection that has sent the packet.
        connection: ConnectionId,
    },
    /// The process has not run for so long that its connections have timed out (clients only).
    /// Local time may have stood still meanwhile.
    Slept,
}

/// For whom a server's logic is working.
///
/// The driver cannot tell that from an event, because a request may wait for a timer, arrive from
/// another server, or be applied once the disk has stored it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Task {
    /// A frame from this network, or what follows from it, such as a log entry or a snapshot.
    Request(NetworkHash),
    /// A datagram from this network.
    Datagram(NetworkHash),
}

impl Task {
    /// The network that pays for the task.
    #[must_use]
    pub const fn network(self) -> NetworkHash {
        let (Self::Request(network) | Self::Datagram(network)) = self;
        network
    }
}

/// A function of the driver that a server's logic calls whenever its task changes. `None` is work
/// that nobody pays for. The function returns nothing, so the logic stays deterministic: the times
/// arrive later, as [`Measurement::Work`].
pub type TaskObserver = fn(Option<Task>);

/// The recent quality and traffic of a connection, as QUIC has measured them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PathStats {
    /// The smoothed round-trip time.
    pub round_trip: Micros,
    /// The loss of the packets that this side has sent.
    pub loss: Loss,
    /// The UDP payload sent, in bytes per second.
    pub send_rate: u32,
    /// The UDP payload received, in bytes per second.
    pub receive_rate: u32,
}

/// An action that the logic requests.
#[derive(Debug, PartialEq, Eq)]
pub enum Output {
    /// Open a connection (clients only). The driver responds with [`Event::Connected`] or
    /// [`Event::Closed`].
    Connect {
        /// The id of the new connection, chosen by the client's logic.
        connection: ConnectionId,
        /// Where the server is, and how it is recognized.
        to: Target,
    },
    /// Send a frame on the reliable stream.
    Frame {
        /// The connection to send on.
        connection: ConnectionId,
        /// The frame, at most [`MAX_FRAME_BYTES`](crate::limits::MAX_FRAME_BYTES).
        bytes: Bytes,
    },
    /// Send a datagram. It is dropped if the path is congested or the send buffer is full.
    Datagram {
        /// The connection to send on.
        connection: ConnectionId,
        /// The datagram, at most [`MAX_DATAGRAM_BYTES`](crate::limits::MAX_DATAGRAM_BYTES).
        bytes: Bytes,
    },
    /// Close the connection after all queued frames have been sent.
    Close {
        /// The connection to close.
        connection: ConnectionId,
        /// The reason that is sent to the peer.
        code: CloseCode,
    },
}

/// The server that a client connects to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// Any server in the driver's configuration.
    Configured,
    /// The server at this `host:port` address. It is authenticated in the same way as the
    /// configured servers.
    At(String),
}

/// A sans-I/O state machine.
pub trait Logic {
    /// Handles an event at local time `now`.
    fn handle(&mut self, now: Micros, event: Event);

    /// Returns the next pending action, if any.
    fn poll_output(&mut self) -> Option<Output>;

    /// Returns the local time by which the driver must deliver the next [`Event::Woken`].
    fn poll_deadline(&self) -> Option<Micros>;

    /// Whether the driver should stop after the remaining outputs.
    fn is_finished(&self) -> bool;
}

/// Why a connection ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CloseReason {
    /// The peer closed the connection.
    ByPeer(CloseCode),
    /// This endpoint closed the connection.
    ByUs(CloseCode),
    /// The idle timeout expired.
    TimedOut,
    /// The server was unreachable or refused the connection. The string describes the cause.
    Unreachable(String),
    /// The peer's certificate is not trusted. The string describes the cause.
    Untrusted(String),
    /// The peer violated the QUIC protocol or the framing. The string describes the cause.
    Broken(String),
}

impl fmt::Display for CloseReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ByPeer(code) => write!(f, "the peer closed the connection: {code}"),
            Self::ByUs(code) => write!(f, "the connection was closed locally: {code}"),
            Self::TimedOut => f.write_str("the connection timed out"),
            Self::Unreachable(what) => write!(f, "the server could not be reached: {what}"),
            Self::Untrusted(what) => write!(f, "the server's certificate is not trusted: {what}"),
            Self::Broken(what) => write!(f, "the peer violated the protocol: {what}"),
        }
    }
}

macro_rules! close_codes {
    ($($(#[$doc:meta])* $name:ident = $code:literal, $text:literal;)+) => {
        /// The QUIC application error code of a closed connection.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        pub enum CloseCode {
            $($(#[$doc])* $name,)+
            /// An unknown code.
            Other(u32),
        }

        impl CloseCode {
            /// Returns the numeric code.
            #[must_use]
            pub const fn code(self) -> u32 {
                match self { $(Self::$name => $code,)+ Self::Other(code) => code }
            }

            /// Converts a numeric code.
            #[must_use]
            pub const fn from_code(code: u32) -> Self {
                match code { $($code => Self::$name,)+ other => Self::Other(other) }
            }
        }

        impl fmt::Display for CloseCode {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self {
                    $(Self::$name => f.write_str($text),)+
                    Self::Other(code) => write!(f, "code {code}"),
                }
            }
        }
    };
}

close_codes! {
    /// Closed normally.
    Done = 0, "done";
    /// The handshake was refused. The reason is sent in a frame.
    Refused = 1, "handshake refused";
    /// A frame or datagram could not be decoded.
    Malformed = 2, "malformed message";
    /// The peer exceeded a rate limit.
    Flooding = 3, "rate limit exceeded";
    /// The peer is reading too slowly.
    TooSlow = 4, "the receiver is too slow";
    /// The server is stopping.
    ServerStopping = 5, "the server is stopping";
    /// The handshake timed out.
    HandshakeTimeout = 6, "handshake timed out";
    /// The player has reconnected on a newer connection.
    Superseded = 7, "the player reconnected on another connection";
    /// The player who hosted the server has ended the session.
    HostLeft = 8, "the host has ended the session";
    /// The player's game is suspended or has fallen silent, and may resume later.
    Suspended = 9, "the game was suspended";
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_close_code_round_trips() {
        for code in 0..20 {
            assert_eq!(CloseCode::from_code(code).code(), code);
        }
    }
}
