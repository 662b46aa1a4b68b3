//! How an attack ends for the attacker.

use synced_protocol::{link::CloseCode, message::Refusal, mutation::Rejection};

/// The server's reaction to an attack.
#[derive(Debug, Clone, PartialEq)]
pub enum Ending {
    /// The server accepted no further connection from the address.
    NotAccepted,
    /// The server refused a hello.
    Refused(Refusal),
    /// The server closed the connection.
    CutOff(CloseCode),
    /// The server rejected the last proposal.
    Rejected(Rejection),
    /// The server confirmed the last proposal. The attack is harmless until it exceeds a quota.
    Confirmed,
    /// The attack needs no reaction. Only the other players can tell whether it did harm.
    Completed,
}
