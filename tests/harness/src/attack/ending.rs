//! How an attack ends for the attacker.

use synced_protocol::{
    link::CloseCode, message::Refusal, mutation::Rejection, player_report::ReportOutcome,
};

use crate::{Failure, Outcome};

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
    /// The server answered a report.
    Reported(ReportOutcome),
    /// The attack needs no reaction. Only the other players can tell whether it did harm.
    Completed,
}

impl Ending {
    /// Checks the answer to a step before the last one.
    pub(super) fn require(&self, expected: &Self) -> Outcome {
        if self == expected {
            return Ok(());
        }
        Err(Failure::new(format_args!(
            "a step ended with {self:?} instead of {expected:?}"
        )))
    }
}
