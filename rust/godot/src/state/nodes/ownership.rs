//! Tracks a node's owner, and the simulator of its body.

use synced_protocol::{
    id::{ClientSeq, LogIndex, PlayerId},
    simulation::{SimulationClaim, Simulator},
};

/// The ownership of a node in the session.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NodeOwnership {
    owner: PlayerId,
    /// This player's pending ownership request. It counts as granted.
    requested: Option<ClientSeq>,
    /// The simulator of an unowned physics body.
    simulator: Simulator,
    /// This player's pending claim to simulate the body, and the resulting simulator. The claim is
    /// treated as granted.
    claimed: Option<(ClientSeq, Simulator)>,
    /// The player who has announced a touch. It counts as the simulator until its claim arrives.
    announcer: Option<PlayerId>,
    /// Whether this player, as the host, streams the node's live properties while it is unowned.
    stands_in: bool,
}

/// The player who moves a physics body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BodyRole {
    /// This player, as the owner or as the simulator of an unowned body.
    Own,
    /// Another player, as the owner.
    Owned(PlayerId),
    /// Another player, as the simulator of an unowned body.
    Simulated(PlayerId),
    /// Nobody, because the body is at rest.
    Free,
}

impl BodyRole {
    /// The other player who streams the body, or [`PlayerId::SERVER`] if there is none.
    pub(crate) const fn sender(self) -> PlayerId {
        match self {
            Self::Owned(player) | Self::Simulated(player) => player,
            Self::Own | Self::Free => PlayerId::SERVER,
        }
    }
}

impl NodeOwnership {
    pub(crate) const fn new(owner: PlayerId, simulator: Simulator) -> Self {
        Self {
            owner,
            requested: None,
            simulator,
            claimed: None,
            announcer: None,
            stands_in: false,
        }
    }

    /// The confirmed owner, or [`PlayerId::SERVER`] if the node is unowned.
    pub(crate) const fn owner(&self) -> PlayerId {
        self.owner
    }

    pub(crate) fn set_owner(&mut self, owner: PlayerId) {
        self.announcer.take_if(|it| *it == owner);
        self.owner = owner;
    }

    /// The body's simulator while it is unowned.
    pub(crate) fn simulator(&self) -> Simulator {
        self.claimed.map_or(self.simulator, |(_, claimed)| claimed)
    }

    pub(crate) fn set_simulator(&mut self, simulator: Simulator) {
        self.announcer.take_if(|it| *it == simulator.player);
        self.simulator = simulator;
    }

    /// The player who streams the node: its owner, or else the simulator of its body.
    pub(crate) fn sender(&self) -> PlayerId {
        if self.owner == PlayerId::SERVER {
            self.simulator.player
        } else {
            self.owner
        }
    }

    pub(crate) const fn announcer(&self) -> Option<PlayerId> {
        self.announcer
    }

    pub(crate) const fn set_announcer(&mut self, announcer: Option<PlayerId>) {
        self.announcer = announcer;
    }

    /// The player who moves the body, with this player's pending requests but without a notice.
    pub(crate) fn mover(&self, me: PlayerId) -> PlayerId {
        match self.logged_role(me) {
            BodyRole::Own => me,
            role => role.sender(),
        }
    }

    pub(crate) fn body_role(&self, me: PlayerId) -> BodyRole {
        self.announcer
            .map_or_else(|| self.logged_role(me), BodyRole::Simulated)
    }

    fn logged_role(&self, me: PlayerId) -> BodyRole {
        let is_free = self.owner == PlayerId::SERVER;
        if self.is_held_by(me) || (is_free && self.claimed.is_some()) {
            return BodyRole::Own;
        }
        match self.sender() {
            PlayerId::SERVER => BodyRole::Free,
            player if player == me => BodyRole::Own,
            player if is_free => BodyRole::Simulated(player),
            player => BodyRole::Owned(player),
        }
    }

    /// Whether `player` is the confirmed owner. Always false for an unowned node, even before this
    /// player has an id.
    pub(crate) fn is_owned_by(&self, player: PlayerId) -> bool {
        player != PlayerId::SERVER && self.owner == player
    }

    /// Whether this player owns the node or has requested it.
    pub(crate) fn is_held_by(&self, me: PlayerId) -> bool {
        self.is_owned_by(me) || self.requested.is_some()
    }

    /// Whether this player streams the unowned node in place of an owner.
    pub(crate) fn stands_in(&self) -> bool {
        self.stands_in && self.owner == PlayerId::SERVER
    }

    pub(crate) const fn set_stands_in(&mut self, stands_in: bool) {
        self.stands_in = stands_in;
    }

    pub(crate) const fn is_requested(&self) -> bool {
        self.requested.is_some()
    }

    pub(crate) const fn request(&mut self, seq: ClientSeq) {
        self.requested = Some(seq);
        self.announcer = None;
    }

    /// Records this player's claim to simulate the body.
    pub(crate) fn claim(&mut self, seq: ClientSeq, claim: SimulationClaim, me: PlayerId) {
        let granted = claim.decide(self.simulator, me, LogIndex(u64::MAX));
        self.claimed = Some((seq, granted));
        self.announcer = None;
    }

    /// Clears the request or claim that proposal `seq` made.
    pub(crate) fn resolve(&mut self, seq: ClientSeq) {
        self.requested.take_if(|requested| *requested == seq);
        self.claimed.take_if(|(claimed, _)| *claimed == seq);
    }

    /// Whether the unowned body is waiting for a player to resume its simulation.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.simulator() == Simulator::INTERRUPTED
    }

    /// The owner once this player's pending request is granted.
    pub(crate) fn expected_owner(&self, me: PlayerId) -> PlayerId {
        if self.is_held_by(me) { me } else { self.owner }
    }
}
