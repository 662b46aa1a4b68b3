//! Groups the pulling hands by their mechanisms, and runs those.

use godot::{classes::RigidBody3D, prelude::*};
use synced_physics::{Grip, Pull, Role};
use synced_protocol::{attachment::Coupling, id::NodeId, time::Micros};
use synced_transport::clock;

use super::{
    assembly::{Assembly, is_pulled},
    carried::CarriedParts,
    hand::{HandKey, PullingHand},
    mechanism::Mechanism,
};
use crate::{
    engine::{error_log, joints, raw::tick_length},
    features::holding::{
        attachments::{
            self,
            mounted::{Holder, HolderChange},
        },
        state::HoldingState,
    },
    scene::report,
    state::{SessionHandle, SessionState},
};

/// Jolt begins a step with the impulses of the last one. Without the hand, a joint's limit would
/// then kick the body away, so the force fades over this many ticks.
const LOOSENING_TICKS: u8 = 8;

/// The mechanisms that hands are holding.
#[derive(Debug, Default)]
pub(crate) struct Mechanisms {
    held: Vec<Mechanism>,
    /// Those that hands have left, while this game does not know what has happened to them.
    ending: Vec<Mechanism>,
    /// The nodes that the log has taken from this player since the last tick.
    lost: Vec<NodeId>,
    /// Whether this game was behind the log in the last tick, in which it last saw its hands.
    was_behind: bool,
    carried: CarriedParts,
    /// The hands that have let go, with the number of ticks for which they stay pinned.
    loosening: Vec<(PullingHand, u8)>,
    ticks_since_search: u32,
    /// The local time at which the hands were last recorded.
    recorded_at: Micros,
    found: Vec<(HandKey, Grip)>,
    pulls: Vec<Pull>,
}

/// Reports another player's grab that has found other joints than this game has.
pub(crate) fn check_joints(session: &SessionHandle, change: &HolderChange) {
    let is_remote = |holder: &&Holder| holder.mount.is_hand() && !holder.is_own;
    let Some(holder) = change
        .added()
        .find(is_remote)
        .filter(|_| change.root.is_instance_valid())
    else {
        return;
    };
    let fault = match holder.mount.coupling {
        Coupling::Pulled if joints::neighbors(&change.root).is_empty() => {
            "pulls this body on a joint that this game lacks"
        }
        Coupling::Rigid
            if holder.mount.has_frame() && session.with(|state| is_pulled(state, &change.root)) =>
        {
            "carries this body, and lacks the joint that it has in this game"
        }
        _ => return,
    };
    let message = format!("another player {fault}. Create and free the joint in every game");
    if error_log::admits_remote((change.id, fault)) {
        report::warning(&change.root.clone().upcast::<Node>(), &message);
    }
}

impl Mechanisms {
    /// Takes note of a change of holders, for the next tick.
    pub(crate) fn record_change(&mut self, change: &HolderChange) {
        if !change.is_requested && change.removed().any(|holder| holder.is_own) {
            self.lost.push(change.id);
        }
    }

    /// Follows the changes of holders. Runs in each tick, before the bodies' state machines. A game
    /// that `is_behind` the log claims nothing yet.
    pub(crate) fn update(&mut self, state: &mut SessionState, is_behind: bool) {
        let was_behind = std::mem::replace(&mut self.was_behind, is_behind);
        self.update_held(state, is_behind || was_behind);
        if is_behind {
            return;
        }
        for former in self.ending.drain(..) {
            former.hand_over(state, &self.held);
        }
        self.carried.update(state, &self.lost, |id| {
            self.held.iter().any(|mechanism| mechanism.contains(id))
        });
        self.lost.clear();
    }

    fn update_held(&mut self, state: &mut SessionState, is_behind: bool) {
        self.find_hands(state);
        if self.found.is_empty() && self.held.is_empty() {
            return;
        }
        let hands = || self.held.iter().flat_map(Mechanism::hands);
        let is_current = hands().count() == self.found.len()
            && hands().all(|hand| {
                hand.is_pinned() && self.found.iter().any(|(key, _)| *key == hand.key())
            });
        self.ticks_since_search += 1;
        if !is_current || self.ticks_since_search >= joints::SEARCH_INTERVAL_TICKS {
            self.regroup(state, is_behind);
        }
        self.held
            .iter_mut()
            .for_each(|mechanism| mechanism.maintain(state));
    }

    fn find_hands(&mut self, state: &SessionState) {
        self.found.clear();
        for (held, mounted) in state.features.attachments().active_mounted() {
            let root = &mounted.root;
            let is_simulated = || {
                root.clone()
                    .try_cast()
                    .is_ok_and(|body| joints::is_simulated(&body))
            };
            if !(matches!(mounted.role, Role::Pulled) && root.is_instance_valid() && is_simulated())
            {
                continue;
            }
            for holder in mounted
                .holders
                .iter()
                .filter(|holder| holder.is_own || !holder.mount.is_streamed)
            {
                let grips = attachments::grips(holder).into_iter().zip([false, true]);
                self.found.extend(grips.filter_map(|(grip, is_second)| {
                    let key = HandKey {
                        held,
                        body: root.instance_id(),
                        player: holder.mount.player,
                        offset: grip?.offset,
                        is_streamed: holder.mount.is_streamed,
                        is_second,
                    };
                    Some((key, grip?))
                }));
            }
        }
    }

    fn regroup(&mut self, state: &SessionState, is_behind: bool) {
        self.ticks_since_search = 0;
        let (mut before, mut known) = (std::mem::take(&mut self.held), Vec::new());
        for former in &mut before {
            known.extend(former.take_hands(state, &self.found, |id| {
                is_behind || self.lost.contains(&id)
            }));
        }
        known.retain(PullingHand::is_pinned);
        let mut assemblies = Vec::<Assembly>::new();
        for &(key, grip) in &self.found {
            let Ok(body) = Gd::<RigidBody3D>::try_from_instance_id(key.body) else {
                continue;
            };
            let index = assemblies
                .iter()
                .position(|assembly| assembly.contains(&body));
            let index = index.unwrap_or_else(|| {
                let assembly = Assembly::around(state, &body);
                let former = before.iter().find(|former| former.contains(key.held));
                if former.is_none() {
                    assembly.stiffen();
                }
                self.held.push(Mechanism::new(state, &assembly, former));
                assemblies.push(assembly);
                assemblies.len() - 1
            });
            let (arm, anchor) = (assemblies[index].arm(&body), assemblies[index].anchor());
            let same = known
                .iter()
                .position(|hand| (hand.key(), hand.arm(), hand.anchor()) == (key, arm, &anchor));
            self.held[index].add_hand(match same {
                Some(same) => known.swap_remove(same),
                None => PullingHand::new(key, &body, grip, arm, anchor),
            });
        }
        known.retain(|hand| {
            hand.arm().is_anchored()
                && self
                    .found
                    .iter()
                    .all(|(key, _)| key.body != hand.key().body)
        });
        self.loosening
            .extend(known.into_iter().map(|hand| (hand, LOOSENING_TICKS)));
        self.ending.append(&mut before);
    }

    /// Records the hands' poses. Runs once per frame, after all hands have moved.
    pub(crate) fn record(&mut self, state: &SessionState) {
        let now = clock::now();
        let seconds = now
            .since(std::mem::replace(&mut self.recorded_at, now))
            .as_secs_f64() as f32;
        if self.held.is_empty() {
            return;
        }
        self.find_hands(state);
        for mechanism in &mut self.held {
            mechanism.record(state, &self.found, seconds);
        }
    }

    /// Sets the forces of the next step. Runs in each tick, after the game's scripts.
    pub(crate) fn pull(&mut self, state: &SessionState) {
        if self.held.is_empty() && self.loosening.is_empty() {
            return;
        }
        let seconds = tick_length().as_secs_f64() as f32;
        self.loosening.retain(|(_, ticks)| *ticks > 0);
        for (hand, ticks) in &mut self.loosening {
            hand.loosen(seconds);
            *ticks -= 1;
        }
        for mechanism in &mut self.held {
            mechanism.pull(state.connection.me(), seconds, &mut self.pulls);
        }
    }
}
