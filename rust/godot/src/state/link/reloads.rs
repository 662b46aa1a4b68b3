//! Pairs each guest's reload of a level with that of the host, which may come earlier or later.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};

/// The longest time between the steps of one restart.
pub(super) const RESTART_PATIENCE: Micros = Micros::from_secs(15);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// Only the guest has reloaded. Its scenes up to this one belong to the old round.
    Ahead(Option<NodeId>),
    /// Only the host has reloaded.
    Behind,
}

/// On the host, the guests in its level whose reload has no counterpart yet.
#[derive(Debug, Default)]
pub(crate) struct Reloads {
    unpaired: BTreeMap<PlayerId, (Progress, Micros)>,
    /// The guests who were ahead of a reload in this frame, with their last old scenes.
    joined: BTreeMap<PlayerId, Option<NodeId>>,
}

impl Reloads {
    /// Returns whether the guest has caught up with a restart.
    pub(crate) fn guest_reloaded(
        &mut self,
        guest: PlayerId,
        last_spawn: Option<NodeId>,
        now: Micros,
    ) -> bool {
        let was_behind = matches!(self.unpaired.remove(&guest), Some((Progress::Behind, _)));
        if !was_behind {
            self.unpaired
                .insert(guest, (Progress::Ahead(last_spawn), now));
        }
        was_behind
    }

    pub(crate) fn host_reloaded(&mut self, guests: impl Iterator<Item = PlayerId>, now: Micros) {
        for guest in guests {
            if let Some((Progress::Ahead(last_spawn), _)) = self.unpaired.remove(&guest) {
                self.joined.insert(guest, last_spawn);
            } else {
                self.unpaired.insert(guest, (Progress::Behind, now));
            }
        }
    }

    /// Whether a guest has spawned this scene for the round that the host is just starting.
    pub(crate) fn is_of_new_round(&self, scene: NodeId) -> bool {
        let last_old = scene.spawner().and_then(|guest| self.joined.get(&guest));
        last_old.is_some_and(|last| Some(scene) > *last)
    }

    pub(crate) fn forget(&mut self, guest: PlayerId) {
        self.unpaired.remove(&guest);
    }

    /// Call it once per frame.
    pub(super) fn expire(&mut self, now: Micros) {
        self.joined.clear();
        self.unpaired
            .retain(|_, (_, at)| now < *at + RESTART_PATIENCE);
    }
}
