//! Reports where this player's streamed nodes are, so that distant players receive less detail.

use godot::classes::Node3D;
use synced_client::limits::POSITION_INTERVAL;
use synced_protocol::{id::PlayerId, time::Micros};

use crate::{
    engine::viewpoint,
    state::{SceneNode, SessionState, SyncedProperty},
    tracker::CaptureMode,
};

/// The pass that reads the positions. It calls the engine only a few times per second and node.
#[derive(Debug, Default)]
pub(crate) struct PositionPass {
    due_at: Micros,
}

impl PositionPass {
    pub(crate) fn run(&mut self, state: &mut SessionState, now: Micros) {
        if now < self.due_at {
            return;
        }
        self.due_at = now + POSITION_INTERVAL;
        let me = state.connection.me();
        let Some(channel) = state.connection.channel() else {
            return;
        };
        let bodies = state.scene.active_bodies().iter();
        let bodies = bodies.filter_map(|id| Some((*id, state.scene.get(*id)?)));
        let trackers = state.scene.trackers().map(|(id, node, _)| (id, node));
        for (id, node) in trackers
            .chain(bodies)
            .filter(|(_, node)| is_streaming(node, me))
        {
            if node.root().is_instance_valid()
                && node.root().clone().try_cast::<Node3D>().is_ok()
                && let Some(position) = viewpoint::position(node.root())
            {
                channel.set_position(id, position);
            }
        }
    }
}

fn is_streaming(node: &SceneNode, me: PlayerId) -> bool {
    if node
        .body()
        .is_some_and(|body| body.logic().is_simulated_by_me())
    {
        return node.is_body_awake();
    }
    let mut properties = node
        .binding()
        .into_iter()
        .flat_map(|binding| binding.properties());
    node.is_streamed_by(me)
        && (node
            .tracker()
            .is_some_and(|tracker| tracker.mode() == CaptureMode::Streamed)
            || properties.any(SyncedProperty::is_moving))
}
