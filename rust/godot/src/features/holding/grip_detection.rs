//! Attaches the nodes that another toolkit or a script moves rigidly with this player's hands.

use std::collections::BTreeMap;

use synced_protocol::{
    attachment::{Attachment, Coupling, Mount},
    id::NodeId,
    input::Pose,
};
use synced_scene::grips::{Candidate, HANDS_MAX, Hand, HandPose};
use synced_transport::clock;

use super::{attach, attachments::holders, state::HoldingState};
use crate::{
    engine::{math, space},
    state::{SessionHandle, SessionState},
    tracker::CaptureMode,
};

/// Finds out when this player's objects enter and leave its hands. Poses are in shared space.
#[derive(Debug, Default)]
pub(crate) struct GripDetector {
    hands: [Option<Hand>; HANDS_MAX],
    candidates: BTreeMap<NodeId, Candidate>,
}

impl GripDetector {
    /// Runs once per frame, after everything has moved. `streamed` lists the nodes whose live
    /// values have changed.
    pub(crate) fn run(&mut self, session: &SessionHandle, streamed: &[NodeId]) {
        for (id, attachment) in session.with(|state| self.detect(state, streamed)) {
            match attachment {
                Some(attachment) => attach::to_hand(session, id, attachment, false),
                None => attach::let_go(session, id, false),
            }
        }
    }

    fn detect(
        &mut self,
        state: &SessionState,
        streamed: &[NodeId],
    ) -> Vec<(NodeId, Option<Attachment>)> {
        self.follow_hands(state);
        let frame = state.clock.frame_time(clock::now());
        for &id in streamed
            .iter()
            .filter(|id| self.hands[0].is_some() && can_be_held(state, &self.hands, **id))
        {
            self.candidates.entry(id).or_default().streamed(frame.now);
        }
        let mut changes = Vec::new();
        self.candidates.retain(|&id, candidate| {
            // A grab or a script may have taken the node over.
            let is_detected = state
                .features
                .attachments()
                .shown(id)
                .is_some_and(|held| held.mount.is_loose() && !held.travels)
                && state.features.attachments().is_in_hand(id);
            let before = candidate.grip().filter(|_| is_detected);
            let Some(pose) =
                shared_pose(state, id).filter(|_| before.is_some() || is_free(state, id))
            else {
                return false;
            };
            if before.is_none() {
                candidate.release();
            }
            candidate.follow(pose, &self.hands, frame);
            let is_thrown = state
                .scene
                .get(id)
                .and_then(|node| node.body())
                .is_some_and(|body| !body.is_held_still());
            if is_thrown {
                candidate.release();
            }
            if candidate.grip() != before {
                let attached = |(hand, offset)| {
                    Attachment::new(Mount {
                        coupling: Coupling::Loose,
                        ..holders::in_hand(state, id, hand, offset)
                    })
                };
                changes.push((id, candidate.grip().map(attached)));
                candidate.streamed(frame.now);
            }
            candidate.is_watched(frame.now)
        });
        changes
    }

    fn follow_hands(&mut self, state: &SessionState) {
        let mut hands = state
            .scene
            .trackers()
            .filter(|(.., tracker)| tracker.is_hand() && tracker.mode() == CaptureMode::Streamed)
            .filter_map(|(id, ..)| Some((id, holders::root(state, id)?, shared_pose(state, id)?)));
        self.hands = self.hands.map(|before| {
            let (id, root, shared) = hands.next()?;
            let local = math::pose(root.get_transform());
            Some(Hand::after(before, id, HandPose { shared, local }))
        });
    }
}

fn shared_pose(state: &SessionState, id: NodeId) -> Option<Pose> {
    Some(space::root::shared_pose(&holders::root(state, id)?))
}

/// Whether this player's node follows no hand yet, not even through an ancestor.
fn is_free(state: &SessionState, id: NodeId) -> bool {
    let is_hand = |id| {
        state
            .scene
            .get(id)
            .and_then(|node| node.tracker())
            .is_some_and(|tracker| tracker.is_hand())
    };
    state.replicated.is_owned_by(id, state.connection.me())
        && !state.proposals.may_transfer(id)
        && state.scene.get(id).is_some_and(|node| node.is_attachable())
        && state
            .features
            .attachments()
            .chain(id, &state.replicated)
            .next()
            .is_none()
        && !state
            .replicated
            .ancestry(id)
            .any(|above| is_hand(above.spawn().node))
}

/// Whether a node is free and near a hand. A node that contains a hand, such as an avatar's root,
/// cannot be held.
fn can_be_held(state: &SessionState, hands: &[Option<Hand>], id: NodeId) -> bool {
    let hands = || hands.iter().flatten();
    shared_pose(state, id).is_some_and(|pose| hands().any(|hand| hand.reaches(pose)))
        && is_free(state, id)
        && hands()
            .flat_map(|hand| state.replicated.ancestry(hand.id()))
            .all(|above| above.spawn().node != id)
}
