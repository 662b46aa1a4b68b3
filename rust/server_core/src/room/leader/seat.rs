//! What the leader remembers about the place of a room's game server.

use synced_protocol::{id::ServerId, time::Micros};
use synced_world::World;

use super::applicant::Applicant;

#[derive(Debug, Default)]
pub(super) struct GameServerSeat {
    /// The first players, who wait until `held_until` for the game server to connect. It would not
    /// receive the calls and messages that they send before that.
    pub(super) held: Vec<(ServerId, Applicant)>,
    pub(super) held_until: Micros,
    /// From when on a disconnected game server is no longer expected to resume.
    pub(super) missing_at: Option<Micros>,
    pub(super) empty_since: Option<Micros>,
    pub(super) review_at: Option<Micros>,
}

impl GameServerSeat {
    pub(super) fn new(world: &World, now: Micros) -> Self {
        Self {
            review_at: (world.players().len() > 0).then_some(now),
            ..Self::default()
        }
    }

    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.review_at
    }
}
