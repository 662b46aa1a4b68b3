//! Looks up the session singleton. Each class method that the engine calls gets the session here,
//! and passes it to the lower layers.

use godot::prelude::*;

use super::{handles, session::SyncedSession};
use crate::{
    features::{Features, hooks::FeatureHooks},
    session::commands,
    state::{SessionHandle, SessionState, Shared},
};

/// A handle to the session.
pub(super) fn session() -> SessionHandle {
    let singleton = SyncedSession::singleton();
    let session = singleton.bind();
    SessionHandle::new(
        session.state().clone(),
        // `upcast()` would ask the engine for the class, by name.
        session.base().clone(),
        handles::CASTS,
        SyncedSession::ensure_session,
        commands::execute,
        &FeatureHooks,
    )
}

/// The session's state, for a method that runs no script.
pub(super) fn state() -> Shared<SessionState> {
    SyncedSession::singleton().bind().state().clone()
}

/// The state of the features.
pub(super) fn features() -> Features {
    SyncedSession::singleton().bind().features().clone()
}
