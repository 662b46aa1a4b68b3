//! Finds the bodies that this player touches, in order to claim their simulation.

use std::collections::HashMap;

use godot::{
    classes::{CharacterBody2D, CharacterBody3D, Node, XrOrigin3D},
    prelude::*,
};
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    simulation::{SimulationClaim, Simulator},
    time::Micros,
};

use crate::state::{BodyRole, SessionState, SharedBody};

/// A player who keeps pressing against a body that it has lost takes it back only when the rival
/// has not touched it for this long.
const RIVALRY: Micros = Micros::from_millis(500);
/// A contact after this pause is a new touch, which always claims the body.
const PRESS_PAUSE: Micros = Micros::from_millis(100);
/// After this long without a touch, a player's next touch starts a new series of touches, which
/// takes precedence over older series.
const SERIES_PAUSE: Micros = Micros::from_secs(2);

/// Collects the contacts of other players' bodies in the last tick.
#[derive(Debug, Default)]
pub(super) struct TouchDetector {
    touched: Vec<TouchedBody>,
    colliders: Vec<InstanceId>,
    /// A cache of classified colliders.
    known: HashMap<InstanceId, Collider>,
    series: TouchSeries,
    presses: HashMap<NodeId, Press>,
}

/// This player's lasting contact with a body that a rival has taken. Both times are local.
#[derive(Debug, Clone, Copy)]
struct Press {
    touched_at: Micros,
    rival_touched_at: Micros,
}

/// A body that this player may have touched.
#[derive(Debug)]
struct TouchedBody {
    id: NodeId,
    /// The end of this body's range in `colliders`.
    end: usize,
    simulator: Simulator,
    /// Whether contact with one of this player's bodies may claim this body too.
    joins: bool,
    /// Whether a contact continues one from before the body was lost.
    is_just_lost: bool,
}

/// A series of touches without a long pause.
#[derive(Debug, Default)]
struct TouchSeries {
    since: LogIndex,
    last: Micros,
}

#[derive(Debug, Clone, Copy)]
enum Collider {
    /// A synced node or one of its descendants.
    Synced(NodeId),
    /// This player's own hand or character, without a `SyncedNode`.
    Own,
    /// A wall, or anything else.
    Other,
}

impl TouchSeries {
    /// Records a touch by this player. Returns the last log index before the series began.
    fn touch(&mut self, now: Micros, log_index: LogIndex) -> LogIndex {
        if now.since(self.last) > SERIES_PAUSE {
            self.since = log_index;
        }
        self.last = now;
        self.since
    }
}

impl TouchDetector {
    /// Clears the collider cache, after nodes were added or removed.
    pub(super) fn forget(&mut self) {
        self.known.clear();
    }

    pub(super) fn begin(&mut self) {
        self.touched.clear();
        self.colliders.clear();
    }

    /// Adds a body that this player does not simulate.
    pub(super) fn add(
        &mut self,
        id: NodeId,
        body: &SharedBody,
        simulator: Simulator,
        has_moved: bool,
        now: Micros,
    ) {
        if !body.is_awake() {
            return;
        }
        let begin = self.colliders.len();
        body.contacts(&mut self.colliders);
        let end = self.colliders.len();
        if end > begin {
            // Do not claim a body that lags behind locally, because that would move it back for
            // everyone.
            let lost_for = now.since(body.lost_at());
            let joins = has_moved && body.is_up_to_date() && lost_for >= RIVALRY;
            self.touched.push(TouchedBody {
                id,
                end,
                simulator,
                joins,
                is_just_lost: lost_for < PRESS_PAUSE && !body.is_hit(),
            });
        }
    }

    /// Adds a body of this player that has had an impact. A stroke needs no takeover, but is
    /// claimed so that its time counts in a conflict.
    pub(super) fn add_own(&mut self, id: NodeId, body: &SharedBody, simulator: Simulator) {
        body.contacts(&mut self.colliders);
        let end = self.colliders.len();
        self.touched.push(TouchedBody {
            id,
            end,
            simulator,
            joins: false,
            is_just_lost: false,
        });
    }

    /// Appends a claim for each body that this player touches.
    pub(super) fn claim(
        &mut self,
        state: &SessionState,
        now: Micros,
        claims: &mut Vec<(NodeId, SimulationClaim)>,
    ) {
        self.presses
            .retain(|_, it| now.since(it.touched_at) < PRESS_PAUSE);
        let mut begin = 0;
        for body in &self.touched {
            let colliders = &self.colliders[begin..body.end];
            begin = body.end;
            let touches = colliders.iter().map(|collider| {
                let known = self.known.entry(*collider);
                match *known.or_insert_with(|| classify(*collider, state)) {
                    Collider::Own => Touch::ByMe,
                    Collider::Other => Touch::None,
                    Collider::Synced(id) => touch_by(id, body.simulator.player, state),
                }
            });
            let mut has_rival = false;
            let strongest = touches
                .inspect(|it| has_rival |= *it == Touch::BySimulator)
                .max();
            // An impact without a contact is a script's.
            let claim = match strongest.unwrap_or(Touch::ByMe) {
                Touch::ByMe if body.simulator.player == state.connection.me() => {
                    SimulationClaim::Touch {
                        since: state.replicated.log_index(),
                    }
                }
                Touch::ByMe => {
                    let earlier = self.presses.remove(&body.id).map(|it| it.rival_touched_at);
                    let rival_at = earlier
                        .or(body.is_just_lost.then_some(now))
                        .map(|at| if has_rival { now } else { at });
                    if let Some(rival_touched_at) = rival_at.filter(|at| now.since(*at) < RIVALRY) {
                        self.presses.insert(
                            body.id,
                            Press {
                                touched_at: now,
                                rival_touched_at,
                            },
                        );
                        continue;
                    }

                    let since = self.series.touch(now, state.replicated.log_index());
                    SimulationClaim::Touch { since }
                }
                Touch::ByBody(mine) if body.joins && mine > body.simulator => {
                    SimulationClaim::Contact { since: mine.since }
                }
                _ => continue,
            };
            claims.push((body.id, claim));
        }
    }
}

/// The kinds of contact with a body, in ascending order of priority.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Touch {
    None,
    /// A body that this player simulates.
    ByBody(Simulator),
    /// The player who simulates the body.
    BySimulator,
    /// This player's hand, or a node that this player holds.
    ByMe,
}

fn touch_by(id: NodeId, simulator: PlayerId, state: &SessionState) -> Touch {
    let me = state.connection.me();
    let node = state.scene.get(id);
    let Some(ownership) = node.and_then(|node| node.ownership()) else {
        return Touch::None;
    };
    if ownership.is_held_by(me) {
        Touch::ByMe
    } else if ownership.is_owned_by(simulator) {
        Touch::BySimulator
    } else if ownership.body_role(me) == BodyRole::Own {
        Touch::ByBody(ownership.simulator())
    } else {
        Touch::None
    }
}

/// The player whose hand, character or held node a collider is.
pub(crate) fn player_of(collider: InstanceId, state: &SessionState) -> Option<PlayerId> {
    let me = state.connection.me();
    match classify(collider, state) {
        Collider::Own => Some(me),
        Collider::Other => None,
        Collider::Synced(id) => match state.scene.get(id)?.ownership()? {
            ownership if ownership.is_held_by(me) => Some(me),
            ownership => Some(ownership.owner()).filter(|it| *it != PlayerId::SERVER),
        },
    }
}

fn classify(collider: InstanceId, state: &SessionState) -> Collider {
    let Ok(collider) = Gd::<Node>::try_from_instance_id(collider) else {
        return Collider::Other;
    };
    let is_character = is::<CharacterBody3D>(&collider) || is::<CharacterBody2D>(&collider);
    let mut above = Some(collider);
    while let Some(node) = above {
        if let Some(id) = state.directory.id_of(node.instance_id()) {
            return Collider::Synced(id);
        }
        if is::<XrOrigin3D>(&node) {
            return Collider::Own;
        }
        above = node.get_parent();
    }
    if is_character {
        Collider::Own
    } else {
        Collider::Other
    }
}

fn is<T: Inherits<Node> + GodotClass>(node: &Gd<Node>) -> bool {
    node.is_class(&T::class_id().to_gstring())
}
