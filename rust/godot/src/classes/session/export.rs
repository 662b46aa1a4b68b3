//! `SyncedSession`: internal methods for the addon's `editor/export_scene_rules.gd`.

use godot::{classes::Node, prelude::*};
use synced_protocol::control::PROTOCOL_VERSION;

use super::SyncedSession;
use crate::{classes::context, scene::scene_export};

#[godot_api(secondary)]
impl SyncedSession {
    #[func(rename = _get_protocol_version)]
    fn protocol_version() -> i64 {
        i64::from(PROTOCOL_VERSION)
    }

    /// Returns the scene's description as JSON.
    #[func(rename = _describe_scene)]
    fn describe_scene(root: Gd<Node>) -> GString {
        let described = serde_json::to_string(&scene_export::describe(&context::session(), &root));
        GString::from(&described.unwrap_or_default())
    }
}
