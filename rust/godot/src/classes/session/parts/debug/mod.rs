//! `SyncedSession.debug`: statistics, and the network conditioner.

mod methods;

use godot::prelude::*;

/// Inspects the session, and emulates bad networks. Access it as [member SyncedSession.debug].
/// It also works in release builds.
#[derive(GodotClass)]
#[class(no_init, tool, base = Object)]
pub(crate) struct SyncedSessionDebug {
    base: Base<Object>,
}

#[godot_api]
impl SyncedSessionDebug {}

impl SyncedSessionDebug {
    pub(in crate::classes::session) fn new_gd() -> Gd<Self> {
        Gd::from_init_fn(|base| Self { base })
    }
}
