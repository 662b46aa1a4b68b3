//! Tracks a node's owner, and the simulator of its body.

use synced_protocol::{
    id::{ClientSeq, LogIndex, PlayerId},
    simulation::{SimulationClaim, Simulator, TouchTime},
    time::Micros,
};

/// The ownership of a node in the session.
#[derive(Debug, Clone, Copy)]
pub struct NodeOwnership {
    owner: PlayerId,
    /// This player's pending ownership request. It counts as granted.
    requested: Option<ClientSeq>,
    /// The simulator of an unowned physics body.
    simulator: Simulator,
    /// This player's pending claim to simulate the body, and the resulting simulator. The claim is
    /// treated as granted, unless the log has already decided against it.
    claimed: Option<(ClientSeq, SimulationClaim, Simulator)>,
    /// The player who has announced a touch. It counts as the simulator until its claim arrives.
    announcer: Option<PlayerId>,
    /// Whether this player streams the node's live properties while it is unowned.
    stands_in: bool,
    /// Whether this player's script has moved the frozen body since physics or another player did.
    carries: bool,
}

/// The player who moves a physics body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mover {
    /// This player, as the owner or as the simulator of an unowned body.
    Me,
    /// Another player, as the owner.
    Owner(PlayerId),
    /// Another player, as the simulator of an unowned body.
    Simulator(PlayerId),
    /// Nobody. The body rests, or has not been claimed yet.
    Nobody,
}

impl Mover {
    /// The mover's id, or [`PlayerId::SERVER`] for nobody.
    pub fn player(self, me: PlayerId) -> PlayerId {
        if self == Self::Me { me } else { self.sender() }
    }

    pub(crate) const fn can_be_claimed(self) -> bool {
        matches!(self, Self::Nobody | Self::Simulator(_))
    }

    /// The other player who streams the body, or [`PlayerId::SERVER`] if there is none.
    pub const fn sender(self) -> PlayerId {
        match self {
            Self::Owner(player) | Self::Simulator(player) => player,
            Self::Me | Self::Nobody => PlayerId::SERVER,
        }
    }
}

impl NodeOwnership {
    /// Begins with the owner and the simulator that the log has.
    pub const fn new(owner: PlayerId, simulator: Simulator) -> Self {
        Self {
            owner,
            requested: None,
            simulator,
            claimed: None,
            announcer: None,
            stands_in: false,
            carries: false,
        }
    }

    /// The confirmed owner, or [`PlayerId::SERVER`] if the node is unowned.
    pub const fn owner(&self) -> PlayerId {
        self.owner
    }

    /// Applies the log's change of the owner.
    pub fn set_owner(&mut self, owner: PlayerId) {
        self.announcer.take_if(|announcer| *announcer == owner);
        self.owner = owner;
    }

    /// The body's simulator while it is unowned.
    pub fn simulator(&self) -> Simulator {
        self.claimed.map_or(self.simulator, |(.., claimed)| claimed)
    }

    /// Applies the log's change of the simulator.
    pub fn set_simulator(&mut self, simulator: Simulator) {
        self.announcer
            .take_if(|announcer| *announcer == simulator.player);
        // The silent player was only late, and its resting pose must replace the stale copy.
        self.claimed.take_if(|(_, claim, _)| {
            matches!(claim, SimulationClaim::Takeover { from } if *from != simulator.player)
        });
        self.simulator = simulator;
    }

    /// The player whose stream servers relay: the confirmed owner, or else the simulator.
    pub fn sender(&self) -> PlayerId {
        if self.owner == PlayerId::SERVER {
            self.simulator.player
        } else {
            self.owner
        }
    }

    /// The player whose touch is shown although its claim has not arrived.
    pub const fn announcer(&self) -> Option<PlayerId> {
        self.announcer
    }

    pub(crate) const fn set_announcer(&mut self, announcer: Option<PlayerId>) {
        self.announcer = announcer;
    }

    /// Who moves the body on this screen. A notice counts first, then a pending request or claim of
    /// this player, and then the log.
    pub fn mover(&self, me: PlayerId) -> Mover {
        let is_unowned = self.owner == PlayerId::SERVER;
        match (self.announcer, self.sender()) {
            (Some(announcer), _) => Mover::Simulator(announcer),
            _ if self.is_claimed_by(me) || (is_unowned && self.claimed.is_some()) => Mover::Me,
            (_, PlayerId::SERVER) => Mover::Nobody,
            (_, player) if player == me => Mover::Me,
            (_, player) if is_unowned => Mover::Simulator(player),
            (_, player) => Mover::Owner(player),
        }
    }

    /// The simulator against which this player's claim would have to win.
    pub(crate) fn rival(&self, me: PlayerId) -> Option<Simulator> {
        matches!(self.mover(me), Mover::Simulator(_)).then(|| self.simulator())
    }

    /// Dates this player's touch or grab, from its session time and the last applied log entry.
    pub const fn touch_time(&self, at: Micros, log_index: LogIndex) -> TouchTime {
        // A touch that answers an announced one does not conflict with it.
        let seen = if self.announcer.is_some() {
            LogIndex(u64::MAX)
        } else {
            log_index
        };
        TouchTime { at, seen }
    }

    /// Whether `player` is the confirmed owner. Always false for an unowned node, even before this
    /// player has an id.
    pub fn is_owned_by(&self, player: PlayerId) -> bool {
        player != PlayerId::SERVER && self.owner == player
    }

    /// Whether this player owns the node or has requested it.
    pub fn is_claimed_by(&self, me: PlayerId) -> bool {
        self.is_owned_by(me) || self.requested.is_some()
    }

    /// Whether this player streams the unowned node in place of an owner.
    pub fn stands_in(&self) -> bool {
        self.stands_in && self.owner == PlayerId::SERVER
    }

    /// Sets whether this player streams the node whenever it is unowned.
    pub const fn set_stands_in(&mut self, stands_in: bool) {
        self.stands_in = stands_in;
    }

    /// Whether this player is the authority of the unowned body, and moves it while it is frozen.
    /// It then streams and confirms the pose as an owner would, and claims the body to be relayed.
    pub fn carries(&self, me: PlayerId) -> bool {
        self.carries && self.stands_in() && matches!(self.mover(me), Mover::Me | Mover::Nobody)
    }

    /// Records that this player's script has moved the frozen body.
    pub const fn carry(&mut self) {
        self.carries = true;
    }

    /// Forgets [`Self::carry`] once physics or another player moves the body.
    pub(crate) fn check_carrying(&mut self, me: PlayerId, is_dynamic: bool) {
        self.carries = self.carries(me) && !is_dynamic;
    }

    /// Whether this player's request for the ownership is pending.
    pub const fn is_requested(&self) -> bool {
        self.requested.is_some()
    }

    /// Whether this player's claim to simulate the body is pending.
    pub const fn is_claiming(&self) -> bool {
        self.claimed.is_some()
    }

    /// Records this player's request for the ownership.
    pub const fn request(&mut self, seq: ClientSeq) {
        self.requested = Some(seq);
        self.announcer = None;
    }

    /// Records this player's claim to simulate the body.
    pub fn claim(&mut self, seq: ClientSeq, claim: SimulationClaim, me: PlayerId) {
        let granted = claim.decide(self.simulator, me, LogIndex(u64::MAX));
        self.claimed = Some((seq, claim, granted));
        self.announcer = None;
    }

    /// Clears the request or claim that proposal `seq` made.
    pub fn resolve(&mut self, seq: ClientSeq) {
        self.requested.take_if(|requested| *requested == seq);
        self.claimed.take_if(|(claimed, ..)| *claimed == seq);
    }

    /// Whether the unowned body is waiting for a player to resume its simulation.
    pub fn is_interrupted(&self) -> bool {
        self.simulator() == Simulator::INTERRUPTED
    }

    /// The owner once this player's pending request is granted.
    pub fn expected_owner(&self, me: PlayerId) -> PlayerId {
        if self.is_claimed_by(me) {
            me
        } else {
            self.owner
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resting_pose_ends_a_pending_takeover_but_not_a_pending_touch() {
        let (silent, me, since) = (PlayerId(1), PlayerId(2), LogIndex(3));
        for (claim, expected) in [
            (SimulationClaim::Takeover { from: silent }, Mover::Nobody),
            (SimulationClaim::Touch { since }, Mover::Me),
        ] {
            let player = silent;
            let mut ownership = NodeOwnership::new(PlayerId::SERVER, Simulator { since, player });
            ownership.claim(ClientSeq(1), claim, me);
            assert_eq!(ownership.mover(me), Mover::Me);
            ownership.set_simulator(Simulator::default());
            assert_eq!(ownership.mover(me), expected, "{claim:?}");
        }
    }
}
