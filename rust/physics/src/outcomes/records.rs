//! Keeps the contacts of each body while it is in this player's view.

use std::collections::{BTreeMap, BTreeSet};

use synced_client::event::MethodCall;
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    time::Micros,
};

use super::{
    confirmed::ConfirmedContacts,
    local::LocalContacts,
    report::{ContactReport, ReportedContact},
};
use crate::{
    ownership::Mover,
    thresholds::{ANSWER_INTERVAL, WITNESSES},
    tick::Tick,
};

#[derive(Debug, Default)]
struct Record {
    confirmed: ConfirmedContacts,
    local: LocalContacts,
}

/// The confirmed and the local contacts of all bodies that confirm them.
#[derive(Debug, Default)]
pub struct ContactRecords {
    bodies: BTreeMap<NodeId, Record>,
    /// The bodies with a report in the current commit.
    reported: BTreeSet<NodeId>,
    /// The bodies whose last toucher another player has asked for.
    asked: BTreeSet<NodeId>,
    answered_at: Micros,
}

impl ContactRecords {
    /// Returns `None` if the body has no record yet, and [`PlayerId::SERVER`] before any touch.
    #[must_use]
    pub fn last_toucher(&self, id: NodeId) -> Option<PlayerId> {
        Some(self.bodies.get(&id)?.confirmed.last_toucher())
    }

    /// Handles a call of [`ContactReport::METHOD`]. Returns its report if the caller is the body's
    /// `sender` at this position of the log. `players` is in the order of takeovers.
    ///
    /// A refusal is silent, because an honest player can lose a body while a report is under way.
    pub fn admit(
        &mut self,
        call: &MethodCall,
        me: PlayerId,
        sender: PlayerId,
        players: impl Iterator<Item = PlayerId>,
    ) -> Option<ContactReport> {
        let mut witnesses = players.take(WITNESSES).chain([sender]);
        if call.arguments.is_empty() {
            self.asked
                .extend(witnesses.any(|player| player == me).then_some(call.node));
            return None;
        }
        witnesses.find(|player| *player == call.caller)?;
        let report = ContactReport::parse(&call.arguments)?;
        self.bodies
            .entry(call.node)
            .or_default()
            .confirmed
            .learn(report.last_toucher);
        (call.caller == sender).then_some(report)
    }

    /// Applies one contact of an admitted report. Returns the last toucher, or `None` if the
    /// contact repeats one that another player has reported.
    pub fn confirm(
        &mut self,
        call: &MethodCall,
        me: PlayerId,
        report: &ContactReport,
        contact: &ReportedContact,
    ) -> Option<PlayerId> {
        self.reported.insert(call.node);
        let Record { confirmed, local } = self.bodies.entry(call.node).or_default();
        let is_handover = report.contacts.contains(&ReportedContact::Touch)
            && confirmed.last_toucher() != call.caller;
        if !confirmed.accept(call.caller, report.seen, contact) {
            return None;
        }
        match call.caller {
            caller if caller == me => {}
            caller if is_handover => local.hand_over(caller),
            _ => local.confirm(contact),
        }
        Some(confirmed.last_toucher())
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
        self.asked.remove(&id);
    }

    /// Records a contact of the local copy.
    pub(crate) fn meet(&mut self, id: NodeId, contact: ReportedContact) {
        self.bodies.entry(id).or_default().local.meet(contact);
    }

    /// Ends a body's tick, and returns what this player has to report.
    pub(crate) fn end_tick(
        &mut self,
        id: NodeId,
        tick: &Tick,
        mover: Mover,
        is_on_course: bool,
    ) -> Option<ContactReport> {
        let Record { confirmed, local } = self.bodies.entry(id).or_default();
        let last_toucher = if local.has_touched() {
            tick.me
        } else {
            confirmed.last_toucher()
        };
        let contacts = local.end_tick(tick.simulated, mover, is_on_course);
        (!contacts.is_empty()).then_some(ContactReport {
            seen: tick.log_index,
            last_toucher,
            contacts,
        })
    }

    /// Returns the next answer to a question for a last toucher, if one is due.
    pub(crate) fn take_answer(&mut self, tick: &Tick) -> Option<(NodeId, ContactReport)> {
        while tick.now.since(self.answered_at) >= ANSWER_INTERVAL {
            let id = self.asked.pop_first()?;
            if let Some(last_toucher) = self
                .last_toucher(id)
                .filter(|player| *player != PlayerId::SERVER)
            {
                self.answered_at = tick.now;
                return Some((
                    id,
                    ContactReport {
                        seen: tick.log_index,
                        last_toucher,
                        contacts: Vec::new(),
                    },
                ));
            }
        }
        None
    }
}
