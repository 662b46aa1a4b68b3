//! `SyncedXRTools`: entering and leaving the tree, and the hands that others see.

use godot::{
    classes::{Node, notify::NodeNotification},
    obj::Singleton,
    prelude::*,
};
use synced_protocol::id::PlayerId;

use super::{HANDS, SyncedXrTools};
use crate::{
    classes::{
        driver,
        session::{SyncedSession, with_state},
        spawner::SyncedSpawner,
    },
    features::xr_tools,
    scene::report,
    send::spawn,
    state::Proposal,
    tracker::TrackerTarget,
};

#[godot_api(secondary)]
impl SyncedXrTools {
    /// Returns the node that shows a controller to this player: of `left_hand` and `right_hand` the hand of XR Tools, of `head` the
    /// camera. Returns `null` if there is none.
    #[func]
    fn get_seen_node(&self, tracker: StringName) -> Option<Gd<Node3D>> {
        let target = TrackerTarget::parse(&tracker.to_string())?;
        with_state(|state| state.xr_tools.hands.get(target).cloned())
    }

    // It takes no borrow, since this node itself adds others.
    #[func(gd_self, rename = _on_node_added)]
    fn node_added(_this: Gd<Self>, node: Gd<Node>) {
        xr_tools::share(&node);
    }

    fn entered_tree(&mut self) {
        let this = self.to_gd();
        driver::add_to_tree(&mut SyncedSession::singleton());
        with_state(|state| state.xr_tools.nodes.push(this.clone()));
        let mut tree = self.base().get_tree();
        tree.connect("node_added", &this.callable("_on_node_added"));
        if self.spawner.is_none() {
            let mut spawner = SyncedSpawner::new_alloc();
            spawner.set_name("SyncedSpawner");
            spawner.set(
                "spawnable_scenes",
                &PackedStringArray::from([HANDS.into()]).to_variant(),
            );
            self.spawner = Some(spawner.clone());
            self.base_mut().add_child(&spawner);
        }
        let root = tree.get_root();
        let _this = self.base_mut();
        root.into_iter()
            .for_each(|root| xr_tools::share_all(&root.upcast()));
    }

    fn left_tree(&mut self) {
        let this = self.to_gd();
        with_state(|state| state.xr_tools.nodes.retain(|node| *node != this));
        let mut tree = self.base().get_tree();
        tree.disconnect("node_added", &this.callable("_on_node_added"));
        self.shown_for = PlayerId::SERVER;
        if let Some(shown) = self.shown.take() {
            with_state(|state| {
                if state.replicated.contains(shown) {
                    state.propose(Proposal::despawn(shown));
                }
            });
        }
    }
}

impl SyncedXrTools {
    /// Spawns this player's hands for the others, once in each session.
    pub(crate) fn spawn_hands() {
        let (tools, me) = with_state(|state| {
            let is_shown = state.connection.is_joined() && state.xr_tools.hands.has_hand();
            let tools = state.xr_tools.nodes.first().filter(|_| is_shown).cloned();
            (tools, state.connection.me())
        });
        let Some(mut tools) = tools.filter(Gd::is_instance_valid) else {
            return;
        };
        let spawner = {
            let mut tools = tools.bind_mut();
            let is_first = std::mem::replace(&mut tools.shown_for, me) != me;
            let is_shown = is_first && tools.show_hands;
            let spawner = tools.spawner.as_ref().filter(|_| is_shown);
            spawner.filter(|it| it.is_instance_valid()).cloned()
        };
        let Some(spawner) = spawner else { return };
        match spawn::spawn(&spawner, HANDS, &VarDictionary::new(), true) {
            Ok(hands) => {
                let hands = hands.instance_id_unchecked();
                let shown = with_state(|state| state.directory.id_of(hands));
                if tools.is_instance_valid() {
                    tools.bind_mut().shown = shown;
                }
            }
            Err(fault) => report::error(&tools, &format!("the hands are not shown: {fault}")),
        }
    }
}

#[godot_api]
impl INode for SyncedXrTools {
    // Not `enter_tree` and `exit_tree`: a script's own would replace them.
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
