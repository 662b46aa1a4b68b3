//! Hides what a hidden player holds or wears, which would otherwise float in the air.

use std::collections::BTreeMap;

use godot::prelude::*;
use synced_protocol::id::NodeId;

use super::{
    attachments::{
        holders,
        mounted::{Holder, Mounted},
    },
    state::HoldingState,
};
use crate::{
    features::blocking::Blocks,
    state::{SessionHandle, SessionState, Shared},
};

/// The roots that this game has hidden with their holders.
#[derive(Debug, Default)]
pub(crate) struct HiddenHolders {
    hidden: BTreeMap<NodeId, Gd<Node3D>>,
}

impl HiddenHolders {
    /// Runs once per frame. May run scripts.
    pub(crate) fn run(&mut self, session: &SessionHandle, blocks: &Shared<Blocks>) {
        let changes = session.with(|state| self.update(state, &blocks.borrow()));
        for (mut root, is_visible) in changes {
            if root.is_instance_valid() {
                root.set_visible(is_visible);
            }
        }
    }

    /// Returns the roots whose visibility must change.
    fn update(&mut self, state: &SessionState, blocks: &Blocks) -> Vec<(Gd<Node3D>, bool)> {
        let is_due = |id: NodeId, mounted: &Mounted| {
            let is_hidden = |holder| self.is_hidden(state, blocks, holder);
            !mounted.holders.is_empty()
                && mounted.holders.iter().all(is_hidden)
                && state
                    .scene
                    .get(id)
                    .is_some_and(|node| node.property_id("visible").is_none())
        };
        let stays = |id: NodeId, root: &Gd<Node3D>| {
            // A node outside the view gets its visibility back as it was.
            state
                .scene
                .get(id)
                .is_some_and(|node| node.concealment().is_some())
                || state
                    .features
                    .attachments()
                    .mounted(id)
                    .is_some_and(|mounted| {
                        mounted.root.instance_id_unchecked() == root.instance_id_unchecked()
                            && is_due(id, mounted)
                    })
        };
        let shown = Vec::from_iter(
            self.hidden
                .iter()
                .filter(|(id, root)| !stays(**id, root))
                .map(|(id, _)| *id),
        );
        let hidden = Vec::from_iter(state.features.attachments().active_mounted().filter(
            |(id, mounted)| {
                is_due(*id, mounted)
                    && !self.hidden.contains_key(id)
                    && mounted.root.is_instance_valid()
                    && mounted.root.is_visible()
            },
        ));
        let shown = shown
            .iter()
            .filter_map(|id| Some((self.hidden.remove(id)?, true)));
        let mut changes = Vec::from_iter(shown);
        for (id, mounted) in hidden {
            self.hidden.insert(id, mounted.root.clone());
            changes.push((mounted.root.clone(), false));
        }
        changes
    }

    fn is_hidden(&self, state: &SessionState, blocks: &Blocks, holder: &Holder) -> bool {
        let (mount, anchor) = (&holder.mount, holder.mount.holder.anchor);
        // A door stays in its frame, and an avatar is no possession of the player who tows it.
        if !mount.has_frame() || mount.is_pulled() || mount.is_loose() && !mount.is_hand() {
            return false;
        }
        if self.hidden.contains_key(&anchor) {
            return true;
        }
        let player = match mount.is_hand() {
            true => Some(mount.player),
            false if anchor == NodeId::ROOT => None,
            false => holders::wearer(state, &mount.holder),
        };
        // A block must not take the game's things away from the player who has set it.
        if player.is_none_or(|player| {
            player == state.connection.me() || blocks.present().contains(&player)
        }) {
            return false;
        }
        // Games hide a hand alone while it holds something, or while it is not tracked.
        match holder.frame() {
            Some(frame) => frame
                .get_parent_node_3d()
                .is_some_and(|body| !body.is_visible_in_tree()),
            None => !state.replicated.contains(anchor),
        }
    }
}
