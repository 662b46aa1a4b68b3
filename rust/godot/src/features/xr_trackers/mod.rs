//! Registers each player's hands, body, face and eyes with Godot's `XRServer`.

mod hand;
mod head;
mod output;
mod shape;

use std::collections::BTreeMap;

use synced_protocol::id::{NodeId, PlayerId};
use synced_scene::SessionQueries;

pub(crate) use self::shape::hand_shape;
use self::{hand::HandTracker, head::HeadTrackers, output::Output};
use super::blocking::Blocks;
use crate::{
    state::{SessionHandle, SessionState, Shared},
    tracker::{Tracker, TrackerTarget},
};

/// The id that scripts see for this player without a session.
const ONLY_PLAYER: PlayerId = PlayerId(1);

/// The trackers of either this player or the others, which move at different points of a frame.
///
/// They are derived from the scene in each frame, so no event can leave one behind.
#[derive(Debug, Default)]
pub(crate) struct XrTrackerPass {
    players: BTreeMap<PlayerId, PlayerTrackers>,
    output: Output,
}

#[derive(Debug, Default)]
struct PlayerTrackers {
    /// Whether a node has supplied the left hand, the right hand and the head in this frame.
    is_supplied: [bool; 3],
    hands: [Option<Box<HandTracker>>; 2],
    head: HeadTrackers,
}

impl XrTrackerPass {
    /// Runs after the other players' nodes have moved.
    pub(crate) fn show_others(&mut self, session: &SessionHandle, blocks: &Shared<Blocks>) {
        session.with(|state| self.update(state, &blocks.borrow(), false));
        self.output.flush();
    }

    /// Runs after this player's controllers have been captured.
    pub(crate) fn show_own(&mut self, session: &SessionHandle, blocks: &Shared<Blocks>) {
        session.with(|state| self.update(state, &blocks.borrow(), true));
        self.output.flush();
    }

    fn update(&mut self, state: &SessionState, blocks: &Blocks, is_own: bool) {
        if !self.players.is_empty() || state.scene.trackers().next().is_some() {
            self.output.follow_viewer();
        }
        let me = if state.is_alone() {
            ONLY_PLAYER
        } else {
            state.connection.me()
        };
        let is_shown = |player| {
            player != me
                && state.roster.players().contains_key(&player)
                && (state.roster.shares_level(me, player) || state.roster.is_game_server(me))
                && !blocks.present().contains(&player)
        };
        for (id, _, tracker) in state.scene.trackers() {
            if tracker.is_capturing() != is_own || tracker.displayed().is_none() {
                continue;
            }
            let player = match state.accepted_owner(id) {
                _ if is_own && me != PlayerId::SERVER => me,
                Some(owner) if !is_own && is_shown(owner) => owner,
                _ => continue,
            };
            let trackers = self.players.entry(player).or_default();
            trackers.supply(player, id, tracker, &mut self.output);
        }
        self.players
            .retain(|_, trackers| trackers.finish(&mut self.output));
    }
}

impl PlayerTrackers {
    /// The first node of a kind counts. Others follow the same device.
    fn supply(&mut self, player: PlayerId, node: NodeId, source: &Tracker, output: &mut Output) {
        let index = match source.target() {
            TrackerTarget::LeftHand => 0,
            TrackerTarget::RightHand => 1,
            TrackerTarget::Head => 2,
        };
        if std::mem::replace(&mut self.is_supplied[index], true) {
            return;
        }
        match self.hands.get_mut(index) {
            Some(hand) => hand
                .get_or_insert_with(|| Box::new(HandTracker::new(player, index == 0, output)))
                .update(node, source, output),
            None => self.head.update(player, node, source, output),
        }
    }

    /// Removes the trackers that no node has supplied. Returns whether any node has.
    fn finish(&mut self, output: &mut Output) -> bool {
        let is_supplied = std::mem::take(&mut self.is_supplied);
        if !is_supplied[2] {
            std::mem::take(&mut self.head).remove(output);
        }
        for (side, slot) in self.hands.iter_mut().enumerate() {
            if let Some(hand) = slot.take_if(|_| !is_supplied[side]) {
                hand.remove(output);
            } else if let Some(hand) = slot {
                self.head.attach_fingers(side, hand.joints());
            }
        }
        is_supplied.contains(&true)
    }
}
