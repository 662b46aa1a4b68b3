//! The progress of `SyncedSession.change_room()`, or of a return to the same room.

use synced_protocol::{
    id::{ClientSeq, NodeId},
    message::SignedToken,
    room::Password,
    time::Micros,
};

use super::route::Route;

/// The stages of a room change, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ChangeStage {
    /// The transaction that moves the nodes and reserves a player slot is pending.
    Proposed(ClientSeq),
    Committed,
    Leaving,
    /// The game has until this time to renew its token for a return to the same room.
    AwaitingToken(Micros),
    Left,
    Joining,
    /// The player has joined, and waits until this time for the ownership of the nodes. The game
    /// has not been told yet.
    Claiming(Micros),
    /// The game has been told, and has until this time to open the nodes' spawners and parents.
    Arriving(Micros),
    Failed,
}

/// The arguments of a room change.
#[derive(Debug, Clone)]
pub(crate) struct Itinerary {
    pub room: String,
    pub password: Password,
    pub parent: String,
    pub nodes: Vec<NodeId>,
}

/// A room change in progress.
#[derive(Debug)]
pub(crate) struct RoomChange {
    stage: ChangeStage,
    /// The route to the new room.
    route: Route,
    /// Whether the player owned each carried scene.
    were_owned: Vec<bool>,
    /// The new id of each carried scene, once the transaction is committed.
    arrived: Vec<NodeId>,
    /// What to try if the transaction fails.
    fallback: Option<Itinerary>,
    /// `None` unless the player returns to the room in which it has lost its place.
    rejoin: Option<Rejoin>,
}

#[derive(Debug, Clone, Copy)]
struct Rejoin {
    was_displaced: bool,
    has_asked_for_token: bool,
}

impl RoomChange {
    pub(crate) const fn new(
        seq: ClientSeq,
        route: Route,
        were_owned: Vec<bool>,
        fallback: Option<Itinerary>,
    ) -> Self {
        Self {
            stage: ChangeStage::Proposed(seq),
            route,
            were_owned,
            arrived: Vec::new(),
            fallback,
            rejoin: None,
        }
    }

    /// Returns the change of a player whose session has ended without its consent.
    pub(crate) const fn rejoin(route: Route, was_displaced: bool) -> Self {
        Self {
            stage: ChangeStage::Left,
            route,
            were_owned: Vec::new(),
            arrived: Vec::new(),
            fallback: None,
            rejoin: Some(Rejoin {
                was_displaced,
                has_asked_for_token: false,
            }),
        }
    }

    pub(crate) fn was_displaced(&self) -> bool {
        self.rejoin.is_some_and(|rejoin| rejoin.was_displaced)
    }

    /// The game is asked only once, so that a wrong token causes no endless series of attempts.
    pub(crate) fn may_renew_token(&self) -> bool {
        self.stage == ChangeStage::Joining
            && self
                .rejoin
                .is_some_and(|rejoin| !rejoin.has_asked_for_token)
    }

    pub(crate) const fn move_on(&mut self) {
        self.stage = ChangeStage::Left;
    }

    pub(crate) const fn await_token(&mut self, until: Micros) {
        self.stage = ChangeStage::AwaitingToken(until);
        if let Some(rejoin) = &mut self.rejoin {
            rejoin.has_asked_for_token = true;
        }
    }

    pub(crate) const fn stage(&self) -> ChangeStage {
        self.stage
    }

    pub(crate) const fn set_stage(&mut self, stage: ChangeStage) {
        self.stage = stage;
    }

    pub(crate) const fn route(&self) -> &Route {
        &self.route
    }

    pub(crate) fn set_token(&mut self, token: SignedToken) {
        self.route.config.token = token;
        if matches!(self.stage, ChangeStage::AwaitingToken(_)) {
            self.stage = ChangeStage::Left;
        }
    }

    pub(crate) fn arrived(&self) -> &[NodeId] {
        &self.arrived
    }

    /// The arrived scenes that the new room gives to the player.
    pub(crate) fn reserved(&self) -> impl Iterator<Item = NodeId> {
        let scenes = self.arrived.iter().zip(&self.were_owned);
        scenes.filter_map(|(id, was_owned)| was_owned.then_some(*id))
    }

    pub(crate) fn into_fallback(self) -> Option<Itinerary> {
        self.fallback.filter(|_| self.arrived.is_empty())
    }

    pub(crate) fn committed(&mut self, arrived: Vec<NodeId>) {
        (self.stage, self.arrived) = (ChangeStage::Committed, arrived);
    }

    pub(crate) const fn session_ended(&mut self) {
        self.stage = match self.stage {
            ChangeStage::Committed | ChangeStage::Leaving => ChangeStage::Left,
            _ => ChangeStage::Failed,
        };
    }
}
