//! Who owns a node, who simulates its body, and who may write it.

use synced_protocol::{
    id::{ClientSeq, LogIndex, PlayerId},
    mutation::{Access, Policy, Transfer},
    short_text::Role,
    simulation::{SimulationClaim, Simulator},
};

/// The ownership of a node in the session.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NodeOwnership {
    owner: PlayerId,
    /// This player's request for ownership without an answer. It counts as granted.
    requested: Option<ClientSeq>,
    /// Who simulates a physics body that nobody owns.
    simulator: Simulator,
    /// This player's claim to simulate the body, without an answer, and who does if it is granted. It counts as such.
    claimed: Option<(ClientSeq, Simulator)>,
}

/// What this player is in the session.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Myself<'a> {
    pub(crate) id: PlayerId,
    /// Whether the session's server runs in this game.
    pub(crate) is_host: bool,
    pub(crate) roles: &'a [Role],
}

/// Who moves a physics body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BodyRole {
    /// This player, as its owner or since nobody owns it.
    Own,
    /// Another player, who owns it.
    Owned(PlayerId),
    /// Another player, who simulates it while nobody owns it.
    Simulated(PlayerId),
    /// Nobody: it rests.
    Free,
}

impl BodyRole {
    /// The other player who streams the body; [`PlayerId::SERVER`] is none.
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
        }
    }

    /// The confirmed owner; [`PlayerId::SERVER`] is nobody.
    pub(crate) const fn owner(&self) -> PlayerId {
        self.owner
    }

    pub(crate) const fn set_owner(&mut self, owner: PlayerId) {
        self.owner = owner;
    }

    /// Who simulates the body while nobody owns it.
    pub(crate) fn simulator(&self) -> Simulator {
        self.claimed.map_or(self.simulator, |(_, claimed)| claimed)
    }

    pub(crate) const fn set_simulator(&mut self, simulator: Simulator) {
        self.simulator = simulator;
    }

    /// Who streams the node: its owner, or who simulates its body.
    pub(crate) fn sender(&self) -> PlayerId {
        if self.owner == PlayerId::SERVER {
            self.simulator.player
        } else {
            self.owner
        }
    }

    pub(crate) fn body_role(&self, me: PlayerId) -> BodyRole {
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

    /// Whether the session has confirmed the player as the owner. Never true for nobody, even before this player has an id.
    pub(crate) fn is_owned_by(&self, player: PlayerId) -> bool {
        player != PlayerId::SERVER && self.owner == player
    }

    /// Whether this player controls the node: as its owner, or having requested it.
    pub(crate) fn is_held_by(&self, me: PlayerId) -> bool {
        self.is_owned_by(me) || self.requested.is_some()
    }

    pub(crate) const fn is_requested(&self) -> bool {
        self.requested.is_some()
    }

    pub(crate) const fn request(&mut self, seq: ClientSeq) {
        self.requested = Some(seq);
    }

    /// This player has proposed to simulate the body.
    pub(crate) fn claim(&mut self, seq: ClientSeq, claim: SimulationClaim, me: PlayerId) {
        let granted = claim.decide(self.simulator, me, LogIndex(u64::MAX));
        self.claimed = Some((seq, granted));
    }

    /// The proposal `seq` has its answer.
    pub(crate) fn resolve(&mut self, seq: ClientSeq) {
        self.requested.take_if(|requested| *requested == seq);
        self.claimed.take_if(|(claimed, _)| *claimed == seq);
    }

    /// Whether any player could take the node now, and would then be allowed to write it.
    pub(crate) fn could_take_and_write(&self, policy: Policy) -> bool {
        self.owner == PlayerId::SERVER
            && policy.write == Access::Owner
            && matches!(policy.transfer, Transfer::WhenFree | Transfer::Always)
    }

    /// Whether a node's policy lets this player write it.
    pub(crate) fn may_write(&self, access: Access, me: Myself<'_>) -> bool {
        let is_free = self.owner == PlayerId::SERVER;
        match access {
            Access::Owner => self.is_held_by(me.id) || (me.is_host && is_free),
            Access::Anyone => true,
            Access::Server => me.is_host,
            Access::Role(role) => me.is_host || me.roles.contains(&role),
        }
    }
}
