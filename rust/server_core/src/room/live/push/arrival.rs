//! The values that are about to be passed on, and those that wait until their sender can pay.

use std::{collections::BTreeMap, ops::Bound};

use synced_protocol::{
    push::{Packed, ValueName, ValueUpdate},
    time::Micros,
};

use super::{detail::Subject, recipients::Recipients, sources::Sources};

#[derive(Debug)]
pub(super) struct Arrival {
    pub(super) name: ValueName,
    pub(super) stamp: Micros,
    pub(super) is_thinned: bool,
    pub(super) subject: Subject,
    /// Whether the value has changed. Otherwise only those get it who lack it.
    pub(super) is_new: bool,
    pub(super) position: Option<[f32; 3]>,
    pub(super) packed: Packed,
}

impl Arrival {
    pub(super) fn new(
        update: ValueUpdate<'_>,
        subject: Subject,
        recipients: Recipients<'_>,
    ) -> Self {
        Self {
            name: update.name,
            stamp: update.stamp,
            is_thinned: update.is_thinned,
            subject,
            is_new: false,
            position: recipients.position(update.name.node),
            packed: update.packed.clone(),
        }
    }

    pub(super) const fn update(&self) -> ValueUpdate<'_> {
        ValueUpdate {
            name: self.name,
            stamp: self.stamp,
            is_thinned: self.is_thinned,
            packed: &self.packed,
        }
    }
}

/// The properties of one site whose newest values have not been passed on. They take turns, so all
/// of them lose the same share of their rate, and the last value of each arrives.
#[derive(Debug)]
pub(super) struct Deferred {
    /// The subject of each value that has changed.
    names: BTreeMap<ValueName, Option<Subject>>,
    /// The property that had the last turn.
    last: Option<ValueName>,
    /// When the current round of turns began, and how long the previous one took.
    round_from: Micros,
    last_round: Micros,
}

impl Deferred {
    pub(super) const fn new(now: Micros) -> Self {
        Self {
            names: BTreeMap::new(),
            last: None,
            round_from: now,
            last_round: Micros::ZERO,
        }
    }

    /// The time between two turns of a property.
    pub(super) fn interval(&self, now: Micros) -> Micros {
        self.last_round.max(now.since(self.round_from))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// Returns whether the value has replaced one that never had its turn.
    pub(super) fn add(&mut self, arrival: &Arrival, sources: &mut Sources) -> bool {
        let changed = self.names.entry(arrival.name).or_default();
        let replaces = arrival.is_new && changed.replace(arrival.subject).is_some();
        if replaces {
            sources.mark_thinned(arrival.name);
        }
        replaces
    }

    /// Returns the next value that is still streamed.
    pub(super) fn pop(
        &mut self,
        now: Micros,
        sources: &Sources,
        recipients: Recipients<'_>,
    ) -> Option<Arrival> {
        loop {
            let after = self.last.map_or(Bound::Unbounded, Bound::Excluded);
            let (&name, &changed) = self
                .names
                .range((after, Bound::Unbounded))
                .chain(&self.names)
                .next()?;
            self.names.remove(&name);
            if self.last.replace(name) >= Some(name) {
                (self.last_round, self.round_from) = (now.since(self.round_from), now);
            }
            if let Some(update) = sources.get(name, 0, recipients.world) {
                let arrival = Arrival::new(update, changed.unwrap_or(Subject::Other), recipients);
                return Some(Arrival {
                    is_new: changed.is_some(),
                    ..arrival
                });
            }
        }
    }

    /// Drops the properties that are no longer streamed, whose memory nobody pays for.
    pub(super) fn prune(&mut self, sources: &Sources, recipients: Recipients<'_>) {
        self.names
            .retain(|name, _| sources.get(*name, 0, recipients.world).is_some());
    }
}
