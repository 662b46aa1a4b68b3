//! `SyncedSession`: observers and teams.

use godot::{classes::Node, prelude::*};
use synced_protocol::limits::MAX_OBSERVERS;

use super::{SyncedSession, players::read_player};
use crate::{
    classes::context,
    engine::error_log,
    scene::report,
    send::{propose, visibility},
};

#[godot_api(secondary)]
impl SyncedSession {
    /// Sets the nodes from which distance is measured for this player: at most four [Node3D] or
    /// [Node2D] nodes. Distance determines which nodes with a
    /// [member SyncedNode.visibility_radius] this player receives, and the level of detail of
    /// streams. While none of the nodes is in the tree, as by default, the observer is the player's
    /// head: the camera that the [SyncedAvatar] follows, that of the headset, or the current one.
    /// ```gdscript
    /// SyncedSession.set_observers([$Head, $Drone])
    /// ```
    /// It can be called at any time, and also applies to later sessions. If the list is invalid,
    /// prints an error and keeps the previous observers.
    #[func]
    fn set_observers(&self, nodes: AnyArray) {
        match observers(&nodes) {
            Ok(nodes) => self
                .state
                .with(|state| state.view.set_observer_nodes(nodes)),
            Err(fault) => error_log::error("SyncedSession.set_observers", &fault),
        }
    }

    /// Assigns a player to a team from `1` to `255`, or to none with `0`. The members of a team see
    /// the nodes with that [member SyncedNode.visibility_team]. Only the host can call this.
    /// Returns the proposal's sequence number, and [signal player_team_changed] is emitted once it
    /// is confirmed. If the call is invalid, prints an error and returns `0`.
    #[func(gd_self)]
    fn set_player_team(_this: Gd<Self>, player_id: i64, team: i64) -> i64 {
        propose::for_session(&context::session(), "set_player_team", |session| {
            visibility::set_team(session, player_id, team)
        })
    }

    /// Returns a player's team, or `0` for an unknown player and for a player without a team. A
    /// `player_id` of `0` means this player.
    #[func]
    fn get_player_team(&self, #[opt(default = 0)] player_id: i64) -> i64 {
        read_player(&self.state.borrow(), player_id, |player| {
            player.team.0.into()
        })
    }
}

fn observers(nodes: &AnyArray) -> Result<Vec<Gd<Node>>, String> {
    if nodes.len() > MAX_OBSERVERS {
        return Err(format!(
            "{} nodes are listed, but a player has at most {MAX_OBSERVERS} observers",
            nodes.len()
        ));
    }
    let nodes =
        nodes
            .iter_shared()
            .enumerate()
            .map(|(index, node)| match node.try_to::<Gd<Node>>() {
                Ok(node) if node.is_class("Node3D") || node.is_class("Node2D") => Ok(node),
                Ok(node) => Err(format!(
                    "{} has no position. Use a Node3D or a Node2D",
                    report::path(&node)
                )),
                Err(_) => Err(format!("element {index} is not a node, or was freed")),
            });
    nodes.collect()
}
