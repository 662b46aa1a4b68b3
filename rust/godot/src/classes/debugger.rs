//! Starts the game's side of the editor's debugger, and gives its scripts access to the session.

use godot::{
    classes::{Engine, Node, ResourceLoader, Script, node::InternalMode},
    prelude::*,
};

use super::{context, node::SyncedNode};
use crate::{
    engine::{hierarchy, math::METERS_PER_PIXEL},
    features::debugger::{DebugFeed, Sweep, overlay_row},
};

const AGENT: &str = "res://addons/synced_node/debugger/agent.gd";

/// The source of the data in the SyncedNode tab of the editor's debugger.
#[derive(GodotClass)]
#[class(init, internal, base = RefCounted)]
struct SyncedDebugSource {
    feed: DebugFeed,
    overlay: Sweep,
}

#[godot_api]
impl SyncedDebugSource {
    /// Collects data until [method stop]. Returns this frame's message for the editor, or `null`.
    #[func]
    fn poll(&mut self) -> Variant {
        let message = context::session().with(|state| self.feed.poll(state));
        message
            .map(|message| message.to_variant())
            .unwrap_or_default()
    }

    /// Stops collecting, and drops the data.
    #[func]
    fn stop(&mut self) {
        self.feed = DebugFeed::default();
        context::session().with(|state| state.set_debugging(false));
    }

    /// Has the next messages list the nodes whose paths contain `filter`, even if they are idle.
    #[func]
    fn list_nodes(&mut self, filter: String) {
        context::session().with(|state| self.feed.list(state, &filter));
    }

    /// Returns the bytes that this session has sent and received.
    #[func]
    fn get_bytes(&self) -> PackedInt64Array {
        let counters = context::session().with(|state| {
            let threads = state.connection.threads();
            threads.map(|threads| threads.transport_stats().counters())
        });
        let bytes = counters.map_or([0; 2], |counters| {
            [counters.bytes_sent, counters.bytes_received]
        });
        bytes.into_iter().map(u64::cast_signed).collect()
    }

    /// Starts visiting the nodes with [method next_node].
    #[func]
    fn begin_sweep(&mut self) {
        self.overlay = context::session().with(|state| Sweep::new(state, usize::MAX));
    }

    /// Returns the root, the owner and the visibility radius of the next node. The result is empty
    /// for a node that is not in the view, and `null` after the last node.
    #[func]
    fn next_node(&mut self) -> Variant {
        let row = |id| context::session().with(|state| overlay_row(state, id));
        let row = self.overlay.next_node().map(row);
        row.map_or_else(Variant::nil, |row| row.unwrap_or_default().to_variant())
    }

    /// Returns whether a `SyncedNode` replicates the node.
    #[func]
    fn is_root(&self, node: Gd<Node>) -> bool {
        context::session().with(|state| state.directory.id_of(node.instance_id()).is_some())
    }

    /// Returns the name that a level or a child of `/root` has in every game. It is empty for any
    /// other node.
    #[func]
    fn get_level_name(&self, node: Gd<Node>) -> String {
        let name = context::session().with(|state| {
            state
                .roots
                .is_root(&node)
                .then(|| state.roots.name_of(&node))
        });
        name.unwrap_or_default()
    }

    /// Returns whether the node is part of a scene that the session has spawned.
    #[func]
    fn is_spawned(&self, synced: Gd<SyncedNode>) -> bool {
        synced.bind().spawned_with().is_some()
    }

    /// Returns the scale of distances in 2D.
    #[func]
    fn get_meters_per_pixel(&self) -> f32 {
        METERS_PER_PIXEL
    }
}

/// Adds the agent to the tree if a debugger is attached. An export may lack its script.
pub(crate) fn start_agent() {
    let engine = Engine::singleton();
    // The bindings lack `EngineDebugger`.
    let is_attached = !engine.is_editor_hint()
        && engine
            .get_singleton("EngineDebugger")
            .is_some_and(|mut debugger| debugger.call("is_active", &[]).booleanize());
    if is_attached
        && ResourceLoader::singleton().exists(AGENT)
        && let Some(mut root) = hierarchy::tree_root()
        && let Ok(mut script) = try_load::<Script>(AGENT)
    {
        let agent = script.call("new", vslice![SyncedDebugSource::new_gd()]);
        root.call_deferred("add_child", vslice![agent, false, InternalMode::FRONT]);
    }
}
