//! Compares what all rooms know of their transactions with each other.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{
    id::GroupId,
    intent::{Abort, Intent, Outcome, TransactionId, Vote},
    mutation::Rejection,
    room_part::RoomFault,
};
use synced_world::{Intents, World};

use super::report::PartialTransaction;
use crate::directory::{record::RoomRecord, state::DirectoryState};

/// The transactions of every room that has a copy.
#[derive(Debug, Default, Clone)]
pub(super) struct Settlement(BTreeMap<GroupId, Intents>);

/// The rooms of a partial transaction.
#[derive(Debug, Default)]
pub(super) struct Split {
    pub(super) kept_in: BTreeSet<GroupId>,
    pub(super) lost_in: BTreeSet<GroupId>,
}

impl Split {
    pub(super) fn report(
        &self,
        id: TransactionId,
        directory: &DirectoryState,
    ) -> PartialTransaction {
        let names = |rooms: &BTreeSet<GroupId>| {
            rooms
                .iter()
                .filter_map(|room| directory.room(*room))
                .map(RoomRecord::name)
                .collect()
        };
        PartialTransaction {
            id,
            kept_in: names(&self.kept_in),
            lost_in: names(&self.lost_in),
        }
    }
}

impl Settlement {
    pub(super) fn set(&mut self, room: GroupId, world: &World) {
        self.0.insert(room, world.intents().clone());
    }

    /// Returns the transactions that one room has run and another has lost.
    pub(super) fn partial(&self, directory: &DirectoryState) -> BTreeMap<TransactionId, Split> {
        let mut partial = BTreeMap::<_, Split>::new();
        for (&room, intents) in &self.0 {
            // Closing a home by force gives up its transactions, which the operator has accepted.
            for (partner, id) in intents.shared_commits() {
                let lacks = self.0.get(&partner).map_or_else(
                    || is_unlisted(partner, directory),
                    |history| history.lacks(partner, room, id),
                );
                if lacks && !directory.was_removed(id.home) {
                    let split = partial.entry(id).or_default();
                    split.kept_in.insert(room);
                    split.lost_in.insert(partner);
                }
            }
        }
        partial
    }

    /// Returns the rooms in which a transaction is open.
    pub(super) fn waiting_for(&self, id: TransactionId) -> Vec<GroupId> {
        let waiting = self
            .0
            .iter()
            .filter(|(_, intents)| intents.get(id).is_some());
        waiting.map(|(room, _)| *room).collect()
    }

    /// Whether another room has run the transaction of this room's open intent.
    pub(super) fn has_run(&self, room: GroupId, intent: &Intent) -> bool {
        self.rooms_of(intent)
            .flatten()
            .any(|other| other.has_run(room, intent.id))
    }

    /// Decides an open intent. All rooms of its transaction get the same decision. If every intent
    /// exists, the player may have been told of the commit.
    pub(super) fn outcome(&self, room: GroupId, intent: &Intent) -> Outcome {
        let (mut arrived, mut is_prepared) = (Vec::new(), true);
        for other in self.rooms_of(intent) {
            match other.and_then(|other| other.vote(intent.id)) {
                Some(Vote::Yes(scenes)) => arrived.extend(scenes),
                _ => is_prepared = false,
            }
        }
        if is_prepared {
            Outcome::Committed { arrived }
        } else if self.has_run(room, intent) {
            // A room that has run its part no longer knows the ids of its arrivals.
            Outcome::Committed {
                arrived: Vec::new(),
            }
        } else {
            Outcome::Aborted(Abort {
                part: None,
                reason: Rejection::Room(RoomFault::Unavailable),
            })
        }
    }

    fn rooms_of(&self, intent: &Intent) -> impl Iterator<Item = Option<&Intents>> {
        let rooms = intent.participants().into_iter().chain([intent.id.home]);
        rooms.map(|room| self.0.get(&room))
    }
}

/// Whether the directory has lost the entry that created a room.
pub(super) fn is_unlisted(room: GroupId, directory: &DirectoryState) -> bool {
    directory.room(room).is_none() && !directory.was_removed(room)
}
