//! The enums of `SyncedNode`.

use godot::prelude::*;

use super::SyncedNode;
use crate::classes::{access, enums::class_enums};

class_enums! {
    SyncedNode {
        Access as AccessValue {
            /// Only the owner.
            ACCESS_OWNER = access::OWNER,
            /// Every player.
            ACCESS_ANYONE = access::ANYONE,
            /// The server, and the player who hosts it.
            ACCESS_SERVER = access::SERVER,
            /// Players with the [member required_role], and the player who hosts.
            ACCESS_ROLE = access::ROLE,
        }
        Transfer as TransferValue {
            /// Ownership is granted to whoever requests it while nobody owns the node.
            TRANSFER_WHEN_FREE = 0,
            /// Ownership is granted to whoever requests it.
            TRANSFER_ALWAYS = 1,
            /// Ownership changes only when the owner gives it.
            TRANSFER_BY_OWNER = 2,
            /// Ownership is granted to whoever requests it and has the [member required_role].
            TRANSFER_ROLE = 3,
        }
        Source as SourceValue {
            /// The XR tracker if there is one, else the root's own movement.
            SOURCE_AUTO = 0,
            /// The XR tracker.
            SOURCE_XR = 1,
            /// A generated trajectory at 1 kHz.
            SOURCE_SYNTHETIC = 2,
            /// A recorded trajectory.
            SOURCE_TRACE = 3,
            /// A hand in front of the camera, moved by the gamepad's stick on its side. The trigger
            /// and shoulder button of that side are its trigger and grip.
            SOURCE_GAMEPAD = 4,
            /// A hand in front of the camera, moved by the mouse, and by its wheel forth and back.
            /// The left button is its trigger, the right button its grip.
            SOURCE_MOUSE = 5,
        }
        Precision as PrecisionValue {
            /// Samples are sent with a precision of 0.05 mm and 0.01°.
            PRECISION_EXACT = 0,
            /// Samples are sent with a precision of 0.1 mm and 0.04°.
            PRECISION_FINE = 1,
            /// Samples are sent with a precision of 1 mm and 0.2°.
            PRECISION_COARSE = 2,
        }
    }
}
