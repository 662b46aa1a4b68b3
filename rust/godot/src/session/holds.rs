//! Hands the events of this player's holds to the features that have begun them.

use crate::{
    features::{Features, grab, xr_tools},
    state::SessionHandle,
};

/// Tells `SyncedGrab` and XR Tools what has become of this player's holds.
pub(super) fn announce(session: &SessionHandle, features: &Features) {
    // A handler may grab again whenever it is denied, so new events wait for the next call.
    let events =
        session.with(|state| Vec::from_iter(std::iter::from_fn(|| state.attachments.next_event())));
    for (id, event) in events {
        grab::react(session, &features.grabs, id, event);
        xr_tools::react(session, &features.xr_tools, id, event);
    }
}
