//! `SyncedSession.lan`: finding games on the local network.

mod methods;

use godot::prelude::*;

/// Finds and verifies games on the local network. Access it as [member SyncedSession.lan].
#[derive(GodotClass)]
#[class(no_init, tool, base = Object, rename = SyncedSessionLAN)]
pub(crate) struct SyncedSessionLan {
    base: Base<Object>,
}

#[godot_api]
impl SyncedSessionLan {
    /// Emitted when the result of [method get_games] has changed.
    #[signal]
    fn games_changed();
}

impl SyncedSessionLan {
    pub(in crate::classes::session) fn new_gd() -> Gd<Self> {
        Gd::from_init_fn(|base| Self { base })
    }
}
