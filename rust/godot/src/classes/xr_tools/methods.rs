//! `SyncedXRTools`: entering and leaving the tree, and spawning the hands that other players see.

use godot::{
    classes::{Node, notify::NodeNotification},
    obj::Singleton,
    prelude::*,
};

use super::SyncedXrTools;
use crate::{
    classes::{context, driver, handles, session::SyncedSession, spawner::SyncedSpawner},
    features::xr_tools::{self, HANDS},
    state::Proposal,
    tracker::TrackerTarget,
};

#[godot_api(secondary)]
impl SyncedXrTools {
    /// Returns the node that represents a tracker for this player: the XR Tools hand for
    /// `left_hand` and `right_hand`, or the camera for `head`. Returns `null` if there is none.
    #[func(rename = _get_seen_node)]
    fn get_seen_node(&self, tracker: StringName) -> Option<Gd<Node3D>> {
        let target = TrackerTarget::parse(&tracker.to_string())?;
        context::features()
            .xr_tools
            .with(|tools| tools.hands().get(target).cloned())
    }

    // Must not borrow `self`: this node adds nodes too, which calls this method reentrantly.
    #[func(gd_self, rename = _on_node_added)]
    fn node_added(this: Gd<Self>, node: Gd<Node>) {
        if !xr_tools::is_shareable(&node) {
            return;
        }
        xr_tools::share(
            &context::session(),
            &context::features().xr_tools,
            &this,
            &node,
        );
    }

    fn entered_tree(&mut self) {
        let this = self.to_gd();
        driver::add_to_tree(&mut SyncedSession::singleton());
        let tools = context::features().xr_tools;
        tools.with(|tools| tools.entered(handles::xr_tools(&this)));
        let mut tree = self.base().get_tree();
        tree.connect("node_added", &this.callable("_on_node_added"));
        self.add_spawner();
        let root = tree.get_root();
        let _this = self.base_mut();
        if let Some(root) = root {
            xr_tools::share_all(&context::session(), &tools, &this, &root.upcast());
        }
    }

    /// Adds the spawner of the hands, unless the node has it already.
    pub(crate) fn add_spawner(&mut self) {
        if self.spawner.is_some() {
            return;
        }
        let mut spawner = SyncedSpawner::new_alloc();
        spawner.set_name("SyncedSpawner");
        spawner.set(
            "spawnable_scenes",
            &PackedStringArray::from([HANDS.into()]).to_variant(),
        );
        spawner.set("limit_per_player", &1.to_variant());
        self.spawner = Some(spawner.clone());
        self.base_mut().add_child(&spawner);
    }

    fn left_tree(&mut self) {
        let this = self.to_gd();
        context::features()
            .xr_tools
            .with(|tools| tools.left(this.instance_id()));
        let mut tree = self.base().get_tree();
        tree.disconnect("node_added", &this.callable("_on_node_added"));
        if let Some(shown) = self.forget_hands() {
            context::session().with(|state| {
                if state.replicated.contains(shown) {
                    state.propose(Proposal::despawn(shown));
                }
            });
        }
    }
}

#[godot_api]
impl INode for SyncedXrTools {
    // An attached script would override `enter_tree` and `exit_tree`, so use notifications.
    fn on_notification(&mut self, what: NodeNotification) {
        if godot::init::is_editor_hint() {
            return;
        }
        match what {
            NodeNotification::ENTER_TREE => self.entered_tree(),
            NodeNotification::EXIT_TREE => self.left_tree(),
            _ => {}
        }
    }

    fn get_configuration_warnings(&self) -> PackedStringArray {
        xr_tools::warning().into_iter().map(GString::from).collect()
    }
}
