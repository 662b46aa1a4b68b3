//! Decides conflicting claims to a body by the session times of the touches.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    mutation::{Mutation, Rejection, Transaction},
    short_text::Reason,
    simulation::{SimulationClaim, TouchTime},
    time::Micros,
};
use synced_world::{Node, World};

use crate::{config::TOUCH_AGE_MAX, room::context::LeaderContext};

/// The number of touches that are remembered per body.
const TOUCHES_MAX: usize = 4;
/// A contact names only the start of its interaction, not what its player has seen since. A touch
/// counts as seen after this time, so that colliding bodies soon get one simulator.
const CONTACT_CONFLICT_TIME: Micros = Micros::from_millis(500);

/// The timed touches that this leader has appended recently, per body and oldest first.
#[derive(Debug, Default)]
pub(super) struct RecentTouches {
    bodies: BTreeMap<NodeId, Vec<Touch>>,
    /// The local time at which expired bodies are next removed.
    prune_at: Micros,
}

#[derive(Debug, Clone, Copy)]
struct Touch {
    player: PlayerId,
    /// The session time of the touch.
    at: Micros,
    index: LogIndex,
    /// The local time at which the claim was appended.
    appended_at: Micros,
}

impl RecentTouches {
    /// Removes from each claim the bodies for which it loses a conflict.
    ///
    /// # Errors
    /// Fails if a claim loses all of its bodies.
    pub(super) fn decide(
        &self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Result<(), Rejection> {
        for step in &mut transaction.steps {
            if let Mutation::Simulate { nodes, claim } = step
                && !nodes.is_empty()
            {
                // The answer must not reveal that a hidden body was touched.
                nodes.retain(|node| {
                    let mut touches = self.bodies.get(node).into_iter().flatten();
                    !(touches.any(|touch| touch.beats(now, player, *claim))
                        && world.may_simulate(player, *node))
                });
                if nodes.is_empty() {
                    let reason = Reason::new("another player touched the body first");
                    return Err(Rejection::AgainstRules(reason));
                }
            }
        }
        Ok(())
    }

    /// Remembers the timed touches of the transaction that is appended next.
    pub(super) fn record(
        &mut self,
        player: PlayerId,
        transaction: &Transaction,
        context: &LeaderContext<'_, '_>,
    ) {
        let (now, world) = (context.io.now, context.latest());
        if now >= self.prune_at {
            self.prune_at = now + TOUCH_AGE_MAX;
            self.bodies
                .retain(|_, touches| touches.iter().any(|touch| touch.is_recent(now)));
        }
        for step in &transaction.steps {
            let Mutation::Simulate {
                nodes,
                claim: SimulationClaim::TimedTouch { time, since },
            } = step
            else {
                continue;
            };
            let touch = Touch {
                player,
                at: time.at,
                index: context.log.next_index(),
                appended_at: now,
            };
            for &node in nodes
                .iter()
                .filter(|node| world.may_simulate(player, **node))
            {
                let touches = self.bodies.entry(node).or_default();
                let count = touches.len();
                // The touches that have lost against this one must not decide further conflicts.
                touches.retain(|other| !other.is_unseen(player, time.seen));
                // A claim by the simulator may change nothing, and then no rival would ever see it.
                let simulator = world.node(node).map(Node::simulator);
                if touches.len() == count
                    && simulator.is_some_and(|simulator| {
                        simulator.player == player && simulator.since == *since
                    })
                {
                    continue;
                }
                if touches.len() == TOUCHES_MAX {
                    touches.remove(0);
                }
                touches.push(touch);
            }
        }
    }
}

impl Touch {
    fn is_recent(&self, now: Micros) -> bool {
        now.since(self.appended_at) <= TOUCH_AGE_MAX
    }

    fn is_unseen(&self, player: PlayerId, seen: LogIndex) -> bool {
        self.player != player && self.index > seen
    }

    fn beats(&self, now: Micros, player: PlayerId, claim: SimulationClaim) -> bool {
        let (seen, has_priority) = match claim {
            SimulationClaim::TimedTouch { time, .. } | SimulationClaim::Grab { time } => {
                let TouchTime { at, seen } = time;
                (seen, (self.at, self.player) < (at, player))
            }
            SimulationClaim::Touch { since } => (since, true),
            SimulationClaim::Contact { since } => {
                (since, now.since(self.appended_at) <= CONTACT_CONFLICT_TIME)
            }
            // A takeover fails by itself if the simulator has changed.
            SimulationClaim::Takeover { .. } => return false,
        };
        has_priority && self.is_recent(now) && self.is_unseen(player, seen)
    }
}
