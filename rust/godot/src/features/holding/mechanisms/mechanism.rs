//! A mechanism while hands hold it, and its hand-over to a simulator afterwards.

use synced_physics::{Grip, HandOver, Pull, Successor};
use synced_protocol::id::{NodeId, PlayerId};

use super::{
    assembly::Assembly,
    hand::{HandKey, PullingHand},
    parts::{claim, is_superseded, seat, unseat},
};
use crate::{
    engine::{joints::NestedParts, math},
    state::SessionState,
};

#[derive(Debug)]
pub(super) struct Mechanism {
    /// The synced parts.
    parts: Vec<NodeId>,
    nested: NestedParts,
    hands: Vec<PullingHand>,
    driver: Option<PlayerId>,
    history: HandOver,
}

impl Mechanism {
    /// Begins without hands. `former` is the same mechanism before a change of its hands or joints.
    pub(super) fn new(state: &SessionState, assembly: &Assembly, former: Option<&Self>) -> Self {
        Self {
            parts: assembly.ids(state),
            nested: assembly.nested(),
            hands: Vec::new(),
            driver: assembly.driver(state),
            history: former.map(|former| former.history).unwrap_or_default(),
        }
    }

    pub(super) fn contains(&self, part: NodeId) -> bool {
        self.parts.contains(&part)
    }

    pub(super) fn hands(&self) -> &[PullingHand] {
        &self.hands
    }

    pub(super) fn add_hand(&mut self, hand: PullingHand) {
        self.hands.push(hand);
    }

    /// Takes all hands, and records the release of those that are not among the `found` ones.
    /// `is_doubtful` tells whether others may have moved a node since this player has lost it.
    pub(super) fn take_hands(
        &mut self,
        state: &SessionState,
        found: &[(HandKey, Grip)],
        is_doubtful: impl Fn(NodeId) -> bool,
    ) -> Vec<PullingHand> {
        let (keys, history) = (self.hands.iter().map(PullingHand::key), &mut self.history);
        for HandKey { player, held, .. } in
            keys.filter(|key| found.iter().all(|(found, _)| found != key))
        {
            if player == state.connection.me() {
                history.release(state.clock.now(), is_doubtful(held));
            } else {
                history.see_release(player, state.clock.shown_at(player).trackers);
            }
        }
        std::mem::take(&mut self.hands)
    }

    /// Hands the parts that are in none of the `held` mechanisms to their vehicle's driver, or
    /// else to the player who has let go last.
    pub(super) fn hand_over(mut self, state: &mut SessionState, held: &[Self]) {
        self.parts
            .retain(|id| held.iter().all(|mechanism| !mechanism.contains(*id)));
        let is_outdated = || self.parts.iter().any(|id| is_superseded(state, *id));
        let successor = match self.driver {
            // Any other game shows the vehicle at an uneven speed, which would move the parts.
            Some(driver) if driver == state.connection.me() => Successor::Me,
            Some(_) => Successor::Unknown,
            None => self.history.successor(is_outdated),
        };
        match successor {
            Successor::Me => claim(state, &self.parts),
            Successor::Other(player) => self
                .parts
                .iter()
                .for_each(|id| state.clock.released(*id, player)),
            Successor::Unknown => {}
        }
        self.parts.iter().for_each(|id| unseat(state, *id));
    }

    /// Records the `found` poses of the hands at the end of a frame of `seconds`. A loose mechanism
    /// jumps with the hands of its only holder.
    pub(super) fn record(&mut self, state: &SessionState, found: &[(HandKey, Grip)], seconds: f32) {
        let players = self.hands.iter().map(|hand| hand.key().player);
        let is_alone = players.clone().min() == players.clone().max();
        let others = players.filter(|player| *player != state.connection.me());
        let shown_at = others
            .map(|player| state.clock.shown_at(player).trackers)
            .min();
        let delay_s = shown_at.map_or(0.0, |at| state.clock.now().since(at).as_secs_f64() as f32);
        let mut has_jumped = false;
        for hand in self.hands.iter_mut().filter(|hand| hand.is_pinned()) {
            if let Some((_, grip)) = found.iter().find(|(key, _)| *key == hand.key())
                && let Some(jump) = hand.record(grip.holder, seconds, delay_s)
                && !std::mem::replace(&mut has_jumped, true)
                && is_alone
            {
                Assembly::around(state, hand.body())
                    .jump(math::transform(jump.position, jump.orientation));
            }
        }
    }

    /// Keeps the parts out of the ordinary replication. A new binding undoes that.
    pub(super) fn maintain(&mut self, state: &mut SessionState) {
        let me = state.connection.me();
        self.nested.leave_to_joints();
        let is_own = self.hands.iter().any(|hand| hand.key().player == me);
        if is_own && self.history.hold() {
            claim(state, &self.parts);
        }
        let is_streamed = self.hands.iter().all(|hand| hand.key().is_streamed);
        for &id in &self.parts {
            if is_streamed {
                unseat(state, id);
            } else {
                seat(state, id);
            }
        }
    }

    /// Sets the forces of the next step. `pulls` is an empty buffer.
    pub(super) fn pull(&mut self, me: PlayerId, seconds: f32, pulls: &mut Vec<Pull>) {
        let own = self.hands.iter().filter(|hand| hand.key().player == me);
        let slack_m = own.map(|hand| hand.slack_m()).fold(0.0, f32::max);
        pulls.extend(self.hands.iter_mut().map_while(|hand| {
            hand.sense(
                seconds,
                if hand.key().player == me {
                    0.0
                } else {
                    slack_m
                },
            )
        }));
        for ((hand, pull), change) in self
            .hands
            .iter_mut()
            .zip(&*pulls)
            .zip(Pull::solve(pulls, seconds))
        {
            hand.apply(pull, change, seconds);
        }
        pulls.clear();
    }
}
