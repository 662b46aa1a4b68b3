//! `SyncedSession.invitations`: joining a friend by one string.

mod methods;

use godot::prelude::*;

/// Creates and accepts invitations. Access it as [member SyncedSession.invitations].
#[derive(GodotClass)]
#[class(no_init, tool, base = Object)]
pub(crate) struct SyncedSessionInvitations {
    base: Base<Object>,
}

#[godot_api]
impl SyncedSessionInvitations {
    pub(in crate::classes::session) fn new_gd() -> Gd<Self> {
        Gd::from_init_fn(|base| Self { base })
    }
}
