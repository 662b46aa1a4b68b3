//! Converts the inspector's access constants to [`Access`] rules.

use godot::prelude::*;
use synced_protocol::{limits::MAX_ROLE_BYTES, mutation::Access, short_text::Role};

/// Only the owner.
pub(crate) const OWNER: i64 = 0;
/// Every player.
pub(crate) const ANYONE: i64 = 1;
/// The server and the host.
pub(crate) const SERVER: i64 = 2;
/// Players with the required role, and a game that runs the server.
pub(crate) const ROLE: i64 = 3;

/// Converts a `SyncedNode.ACCESS_*` constant. `required_role` applies only to `ACCESS_ROLE`.
pub(crate) fn access(number: i64, required_role: &GString) -> Access {
    match number {
        ANYONE => Access::Anyone,
        SERVER => Access::Server,
        ROLE => Access::Role(Role::new(&required_role.to_string())),
        _ => Access::Owner,
    }
}

/// Returns an error message if `required_role` is empty or too long.
pub(crate) fn role_fault(required_role: &GString) -> Option<String> {
    let role = required_role.to_string();
    if role.is_empty() {
        let fault = "Required Role is empty. Enter the role that players need.";
        return Some(fault.to_owned());
    }
    (role.len() > MAX_ROLE_BYTES)
        .then(|| format!("Required Role is longer than {MAX_ROLE_BYTES} bytes."))
}
