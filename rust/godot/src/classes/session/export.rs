//! `SyncedSession`: internal methods for the addon's `editor/export_scene_rules.gd`.

use godot::{classes::Node, prelude::*};
use synced_protocol::control::PROTOCOL_VERSION;

use super::SyncedSession;
use crate::{
    classes::{context, player_data::SyncedPlayerData, xr_tools::SyncedXrTools},
    engine::level_list,
    scene::scene_export,
};

#[godot_api(secondary)]
impl SyncedSession {
    #[func(rename = _get_protocol_version)]
    fn protocol_version() -> i64 {
        i64::from(PROTOCOL_VERSION)
    }

    /// For the port mapping: from now on, the hosted session admits a player from the internet
    /// only with the returned key. The first `key` of a session stays.
    #[func(rename = _require_invitation)]
    fn require_invitation(key: GString) -> GString {
        context::state().with(|state| {
            let world = state.connection.hosted_world();
            world.map_or_default(|world| {
                GString::from(world.invitation_key.get_or_init(|| key.to_string()))
            })
        })
    }

    /// Returns the first name of the session's paths at a scene's root, or at a node inside of it.
    /// Returns an empty string for an inner node at which no paths start.
    #[func(rename = _get_root_name)]
    fn root_name(node: Gd<Node>) -> GString {
        let is_root = node.get_parent().is_none()
            || level_list::is_level(&node)
            || level_list::is_wrapped(&node);
        let name = is_root.then(|| level_list::name_of(&node));
        GString::from(&name.unwrap_or_default())
    }

    /// Returns the scene's description as JSON.
    #[func(rename = _describe_scene)]
    fn describe_scene(root: Gd<Node>) -> GString {
        // The scene never enters the tree, where these nodes would add their spawners.
        let found = root
            .find_children_ex("*")
            .type_("SyncedXRTools")
            .owned(false)
            .done();
        for node in found.iter_shared().chain([root.clone()]) {
            if let Ok(mut tools) = node.try_cast::<SyncedXrTools>() {
                tools.bind_mut().add_spawner();
            }
        }
        let mut entry = scene_export::describe(&context::session(), &root);
        let data = root
            .find_children_ex("*")
            .type_("SyncedPlayerData")
            .owned(false)
            .done();
        entry.player_data.extend(
            data.iter_shared()
                .filter_map(|node| SyncedPlayerData::rules(&node.cast())),
        );
        let described = serde_json::to_string(&entry);
        GString::from(&described.unwrap_or_default())
    }
}
