//! The loose parts of a body that a player carries or wears, such as the slide of a pistol.
//!
//! Every game lets the body drag them. A stream of theirs would be older than the holder's hand.

use synced_protocol::id::{NodeId, PlayerId};

use super::parts::{claim, is_superseded, seat, unseat};
use crate::{features::holding::state::HoldingState, state::SessionState};

#[derive(Debug, Default)]
pub(super) struct CarriedParts {
    /// Each part with the body that drags it and its player, in this tick and in the last one.
    now: Vec<(NodeId, NodeId, PlayerId)>,
    before: Vec<(NodeId, NodeId, PlayerId)>,
}

impl CarriedParts {
    /// Runs in each tick. A part that is let go goes to its player, unless it `is_pulled`. The log
    /// has taken the `lost` bodies from this player.
    pub(super) fn update(
        &mut self,
        state: &mut SessionState,
        lost: &[NodeId],
        is_pulled: impl Fn(NodeId) -> bool,
    ) {
        std::mem::swap(&mut self.now, &mut self.before);
        self.now.clear();
        let dragging = state
            .features
            .attachments()
            .active_mounted()
            .filter(|(_, mounted)| !mounted.dragged.parts().is_empty());
        for (id, mounted) in dragging {
            let held = state
                .features
                .attachments()
                .shown(id)
                .filter(|held| held.mount.is_hand() || held.travels);
            let Some(mount) = held
                .map(|held| &held.mount)
                .filter(|mount| !mount.is_streamed)
            else {
                continue;
            };
            let parts = mounted
                .dragged
                .parts()
                .iter()
                .filter_map(|part| state.directory.id_of(part.instance_id_unchecked()));
            let is_loose = |id: &NodeId| state.features.attachments().mounted(*id).is_none();
            self.now
                .extend(parts.filter(is_loose).map(|part| (part, id, mount.player)));
        }
        for &(id, body, player) in &self.before {
            if is_pulled(id) || self.now.iter().any(|(known, ..)| *known == id) {
                continue;
            }
            if player != state.connection.me() {
                state.clock.released(id, player);
            } else if !(lost.contains(&body) && is_superseded(state, id)) {
                claim(state, &[id]);
            }
            unseat(state, id);
        }
        self.now.iter().for_each(|(id, ..)| seat(state, *id));
    }
}
