//! Which live values a player may get, and how far away they are.

use synced_protocol::{
    id::{NodeId, PlayerId},
    link::ConnectionId,
    push::ValueName,
    view::Observers,
};
use synced_world::World;

use crate::{
    gateway::{Gateway, subscriptions::UnsubscribedNodes},
    room::{
        live::{fanout::Fanout, positions::NodePositions},
        views::{View, Views},
    },
};

/// A required index stays this close to the end of the log, so that 32 bits identify it.
const REQUIRED_AGE_MAX: u64 = 1 << 30;

/// What the room knows about all receivers.
#[derive(Debug, Clone, Copy)]
pub(in crate::room::live) struct Recipients<'a> {
    pub(in crate::room::live) world: &'a World,
    pub(in crate::room::live) views: &'a Views,
    pub(in crate::room::live) positions: &'a NodePositions,
    pub(in crate::room::live) fanout: &'a Fanout,
}

/// What the room knows about one receiver.
#[derive(Debug, Clone, Copy)]
pub(super) struct Recipient<'a> {
    /// `None` unless the player has joined.
    unsubscribed: Option<&'a UnsubscribedNodes>,
    view: View<'a>,
    observers: Observers,
}

impl<'a> Recipients<'a> {
    pub(super) fn recipient(self, id: ConnectionId, gateway: &'a Gateway<'_>) -> Recipient<'a> {
        Recipient {
            unsubscribed: gateway.unsubscribed(id),
            view: self.views.of(id),
            observers: gateway.observers(id),
        }
    }

    /// The low 32 bits of the log index that another server needs for the values from this one.
    pub(super) fn required_index(self) -> u32 {
        let oldest = self.world.log_index().0.saturating_sub(REQUIRED_AGE_MAX);
        self.views.changed_at().0.max(oldest) as u32
    }

    /// Whether this server has not applied a [required index](Self::required_index) yet.
    pub(super) const fn lacks(self, index: u32) -> bool {
        index
            .wrapping_sub(self.world.log_index().0 as u32)
            .cast_signed()
            > 0
    }

    /// Whether a player may get a value, while its sender must not learn where that player is.
    pub(super) fn is_unseen(self, player: PlayerId, name: ValueName) -> bool {
        self.views.permits(player, name.node)
            && !self.fanout.is_seen(player, name.player, self.views)
    }

    pub(super) fn position(self, node: NodeId) -> Option<[f32; 3]> {
        self.positions.get(node)
    }
}

impl Recipient<'_> {
    pub(super) fn gets(&self, name: ValueName) -> bool {
        self.unsubscribed
            .is_some_and(|nodes| !nodes.contains(name.node))
            && self.view.shows_property(name.node, name.property)
    }

    pub(super) fn has_position(&self) -> bool {
        !self.observers.positions().is_empty()
    }

    /// Returns the distance from the nearest observer in meters, if it is known.
    pub(super) fn distance_to(&self, position: Option<[f32; 3]>) -> Option<f32> {
        self.observers.distance_to(position?)
    }
}
