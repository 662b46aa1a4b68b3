//! The enums of `SyncedSession`.

use godot::prelude::*;

use super::SyncedSession;
use crate::{classes::enums::class_enums, session::settings};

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
        Precision as PrecisionValue {
            /// Values are sent as they are.
            PRECISION_UNROUNDED = settings::PRECISION_UNROUNDED,
            /// 0.05 mm and 0.01°.
            PRECISION_EXACT = settings::PRECISION_EXACT,
            /// 0.1 mm and 0.04°.
            PRECISION_FINE = settings::PRECISION_FINE,
            /// 1 mm and 0.2°.
            PRECISION_COARSE = settings::PRECISION_COARSE,
        }
    }
}
