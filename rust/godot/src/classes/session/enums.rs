//! The enums of `SyncedSession`.

use godot::prelude::*;

use super::SyncedSession;
use crate::classes::enums::class_enums;

class_enums! {
    SyncedSession {
        State as StateValue {
            /// No session.
            STATE_OFFLINE = 0,
            /// Connecting to a session.
            STATE_CONNECTING = 1,
            /// In a session.
            STATE_JOINED = 2,
            /// In a session, but the connection was lost and is being resumed.
            STATE_RECONNECTING = 3,
        }
    }
}
