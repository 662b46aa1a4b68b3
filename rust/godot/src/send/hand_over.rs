//! Sends this player's last changes before it gives up the right to make them.

use super::{propose, written};
use crate::state::{AwayReason, SessionHandle};

/// Sends all writes, and confirms the live values that no turn has noticed yet. Runs getters, which
/// may free any node.
pub(crate) fn run(session: &SessionHandle) {
    for id in written::flush(session) {
        propose::settle(session, id);
    }
}

/// Changes whether this player is away, which may cost it the host's role. Runs getters.
pub(crate) fn set_away(session: &SessionHandle, reason: AwayReason, applies: bool) {
    if applies && !session.with(|state| state.connection.is_away()) {
        run(session);
    }
    session.with(|state| state.connection.set_away(reason, applies));
}
