//! Keeps the contacts of each body while it is in this player's view.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{
    contact::{Contact, ContactClaim, Witness},
    id::{LogIndex, NodeId, PlayerId},
    mutation::Mutation,
};

use super::{
    confirmed::ConfirmedContacts,
    local::LocalContacts,
    report::{ReportedContact, push_recent},
};
use crate::{ownership::Mover, tick::Tick};

#[derive(Debug, Default)]
struct Record {
    confirmed: ConfirmedContacts,
    local: LocalContacts,
    /// How the local copy has last seen each kind of contact with each target.
    seen: Vec<(ReportedContact, ContactClaim)>,
    /// The player whose touch has last been applied to `local`.
    toucher: PlayerId,
}

/// The confirmed and the local contacts of all bodies that confirm them.
#[derive(Debug, Default)]
pub struct ContactRecords {
    bodies: BTreeMap<NodeId, Record>,
    /// The bodies with a report in the current commit.
    reported: BTreeSet<NodeId>,
}

impl ContactRecords {
    /// Whether `mover` has touched a body since it began to move it on the screen of `me`. The log,
    /// which names the `logged` mover, lacks a touch until it is confirmed.
    #[must_use]
    pub fn has_touched(&self, id: NodeId, [me, mover, logged]: [PlayerId; 3]) -> bool {
        if mover != me {
            return mover != logged;
        }
        let record = self.bodies.get(&id);
        record.is_some_and(|record| record.local.has_touched())
    }

    /// Gives the contacts of the commit that has just been applied their log index.
    pub fn commit_ended(&mut self, index: LogIndex) {
        while let Some(id) = self.reported.pop_first() {
            self.bodies
                .entry(id)
                .or_default()
                .confirmed
                .commit_ended(index);
        }
    }

    /// Drops all records, because commits were skipped or the session has ended.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// Drops the record of a body that has left the scene.
    pub fn forget(&mut self, id: NodeId) {
        self.bodies.remove(&id);
        self.reported.remove(&id);
    }

    /// Applies the report of a mover who had applied the log up to `seen`. Returns `false` if it
    /// repeats one of another player.
    pub(crate) fn confirm(&mut self, claim: &ContactClaim, seen: LogIndex, me: PlayerId) -> bool {
        let (id, reporter) = (claim.striker.collider.anchor, claim.striker.player);
        self.reported.insert(id);
        let (record, contact) = (self.bodies.entry(id).or_default(), claim.into());
        if !record.confirmed.accept(reporter, seen, &contact) {
            return false;
        }
        let is_handover = contact == ReportedContact::Touch
            && std::mem::replace(&mut record.toucher, reporter) != reporter;
        match reporter {
            _ if reporter == me => {}
            _ if is_handover => record.local.hand_over(reporter),
            _ => record.local.confirm(&contact),
        }
        true
    }

    /// Records a contact of the local copy. Returns whether it is new to the game.
    pub(crate) fn meet(&mut self, claim: &ContactClaim) -> bool {
        let record = self
            .bodies
            .entry(claim.striker.collider.anchor)
            .or_default();
        let contact = ReportedContact::from(claim);
        let is_new = record.local.meet(contact.clone());
        if is_new {
            record.seen.retain(|(other, _)| *other != contact);
            push_recent(&mut record.seen, (contact, claim.clone()));
        }
        is_new
    }

    /// Ends a body's tick, and returns the steps that this player has to propose.
    pub(crate) fn end_tick(
        &mut self,
        id: NodeId,
        tick: &Tick,
        mover: Mover,
        is_on_course: bool,
    ) -> Vec<Mutation> {
        let Record { local, seen, .. } = self.bodies.entry(id).or_default();
        let witness = Witness::Mover {
            seen: tick.log_index,
        };
        let due = local.end_tick(tick.simulated, mover, is_on_course);
        due.iter()
            .filter_map(|contact| seen.iter().find(|(other, _)| other == contact))
            .map(|(_, claim)| claim.clone())
            .map(|claim| Mutation::Contact(Box::new(Contact { claim, witness })))
            .collect()
    }
}
