//! Decides which live values one receiver gets next, and against which baselines.
//!
//! A sender holds no values. It asks for the newest one when it writes, and forgets a property for
//! which there is none. So a server stores each value once, and nothing is sent, repeated or
//! refreshed after its owner has withdrawn it.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap, VecDeque},
};

use bytes::Bytes;

use super::{
    ack::Ack,
    check::{Comparison, Round, ValueCheck, Values},
    config::PushConfig,
    entry::{EntryHeader, MAX_ALIASES, ValueName, ValueUpdate},
    in_flight::InFlight,
    numbers::Numbers,
    writer::ValueWriter,
};
use crate::{
    id::mix,
    sketch::Epsilon,
    time::{Micros, Now},
};

/// A value that has waited for bandwidth for this long counts as thinned.
const THINNED_AFTER: Micros = Micros::from_millis(50);
/// On a lossy path, an isolated change is sent again after this time, instead of after the two
/// round trips that it takes to notice a loss. A value that keeps changing needs no such copy, and
/// has changed again by then.
const COPY_DELAY: Micros = Micros::from_millis(20);
/// The most copies that can wait at once, which bounds their bandwidth.
const COPIES_MAX: usize = 4;

/// How much of a property a receiver gets. The default is everything.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Detail {
    /// The LOD, from 0 to [`LOD_MAX`](super::LOD_MAX).
    pub lod: u8,
    /// The interval between two values, or zero for every value.
    pub interval: Micros,
}

/// Whether further changes are about to follow those that wait to be sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Batch {
    /// The changes wait for others, up to the maximum age.
    Open,
    /// The changes wait only to keep datagrams one maximum age apart.
    Complete,
}

/// The sending end of one direction of a connection.
#[derive(Debug)]
pub struct ValueSender {
    config: PushConfig,
    aliases: BTreeMap<ValueName, u16>,
    /// Slots are boxed, so that one high alias does not keep the memory of all lower ones.
    slots: Vec<Option<Box<Slot>>>,
    free: BinaryHeap<Reverse<u16>>,
    /// The waiting aliases by the time at which they became due. The one that has waited longest
    /// goes first, so nothing starves when bandwidth is short.
    queue: BinaryHeap<Reverse<(Micros, u16)>>,
    /// The number of changes that became due since the queue was last emptied.
    changes: usize,
    flushed_at: Micros,
    sequence: u32,
    in_flight: InFlight,
    /// The isolated changes that will be sent again, oldest first.
    copies: VecDeque<PlannedCopy>,
    refresh_at: Micros,
    /// How much earlier than one interval after the first value the first refresh is due.
    refresh_lead: Micros,
    /// The current round of the refresh.
    comparison: Option<Comparison>,
    /// The last alias that was considered for reuse.
    reuse_cursor: usize,
    repeated: (usize, usize),
}

#[derive(Debug)]
struct Slot {
    name: ValueName,
    detail: Detail,
    is_queued: bool,
    /// Whether the value has changed since it was last sent.
    has_changed: bool,
    needs_refresh: bool,
    /// Whether a loss is the latest news about the value.
    is_lost: bool,
    /// The time and the datagram of the last entry.
    sent: Option<(Micros, u32)>,
    /// The timestamp of the last entry.
    stamp: Micros,
    /// `None` until the receiver has acknowledged the name.
    baseline: Option<Baseline>,
    /// The next baseline. Only one is in flight, so both ends store two values per alias whatever
    /// the round trip is.
    candidate: Option<Baseline>,
    /// The receiver's bank that holds the baseline.
    bank: bool,
}

#[derive(Debug, Clone, Copy)]
struct PlannedCopy {
    at: Micros,
    alias: u16,
    /// The datagram with the original.
    sequence: u32,
}

#[derive(Debug, Clone, Copy)]
struct Baseline {
    sequence: u32,
    is_refresh: bool,
    /// `None` for a value that is always sent in full.
    numbers: Option<Numbers>,
}

/// The values that were sent before a round began.
struct SentValues<'a> {
    now: Micros,
    round: Round,
    slots: &'a mut [Option<Box<Slot>>],
    queue: &'a mut BinaryHeap<Reverse<(Micros, u16)>>,
}

impl ValueSender {
    /// The memory of one alias with its entry in the index, in bytes.
    pub const ALIAS_BYTES: usize = size_of::<Slot>() + 3 * size_of::<(ValueName, u16)>();

    /// Creates a sender. Its sequence numbers start from the session time, so they are newer than
    /// those of an earlier sender on the same connection.
    #[must_use]
    pub fn new(config: PushConfig, session_time: Micros) -> Self {
        Self {
            config,
            aliases: BTreeMap::new(),
            slots: Vec::new(),
            free: BinaryHeap::new(),
            queue: BinaryHeap::new(),
            changes: 0,
            flushed_at: Micros::ZERO,
            sequence: (session_time.0 >> 8) as u32,
            in_flight: InFlight::default(),
            copies: VecDeque::new(),
            refresh_at: Micros::ZERO,
            refresh_lead: Micros::ZERO,
            comparison: None,
            reuse_cursor: 0,
            repeated: (0, 0),
        }
    }

    /// Moves the refreshes forward by up to half an interval, so that senders with different seeds
    /// do not all work at the same time.
    #[must_use]
    pub fn staggered(self, seed: u64) -> Self {
        let refresh_lead = Micros(mix(seed) % (self.config.refresh_interval().0 / 2));
        Self {
            refresh_lead,
            ..self
        }
    }

    /// Treats the path as lossy until it has proved otherwise. This suits a player, whose lost
    /// value is missed by all receivers, and who may send too little to notice loss early.
    #[must_use]
    pub const fn assuming_loss(mut self) -> Self {
        self.in_flight.assume_loss();
        self
    }

    /// Iterates over the properties that have an alias. Each takes [`Self::ALIAS_BYTES`].
    pub fn names(&self) -> impl ExactSizeIterator<Item = &ValueName> {
        self.aliases.keys()
    }

    /// Whether a property can be [scheduled](Self::changed) without another alias.
    #[must_use]
    pub fn has_alias(&self, name: ValueName) -> bool {
        self.aliases.contains_key(&name)
    }

    /// Returns the number of unchanged values that were written since the last call, and the sum of
    /// their [sizes](super::Packed::heap_bytes).
    pub fn take_repeated(&mut self) -> (usize, usize) {
        std::mem::take(&mut self.repeated)
    }

    /// The memory of the tables and queues, which outlasts the aliases, in bytes.
    #[must_use]
    pub fn table_bytes(&self) -> usize {
        self.slots.capacity() * size_of::<Box<Slot>>()
            + self.free.capacity() * size_of::<u16>()
            + self.queue.capacity() * size_of::<(Micros, u16)>()
            + self.in_flight.memory_bytes()
    }

    /// Whether the receiver would gain from an unchanged value. It does if the property has no
    /// alias, or if the value is more precise than before and has a timestamp that the receiver
    /// accepts.
    #[must_use]
    pub fn is_missing(&self, name: ValueName, stamp: Micros, lod: u8) -> bool {
        let slot = self
            .aliases
            .get(&name)
            .and_then(|alias| self.slots[usize::from(*alias)].as_ref());
        slot.is_none_or(|slot| lod < slot.detail.lod && stamp > slot.stamp)
    }

    /// Schedules the newest value of a property. Does nothing if the property is new and
    /// [`MAX_ALIASES`] others are waiting.
    pub fn changed(&mut self, now: Micros, name: ValueName, detail: Detail) {
        let Some(alias) = self
            .aliases
            .get(&name)
            .copied()
            .or_else(|| self.insert(now, name))
        else {
            return;
        };
        let Some(slot) = &mut self.slots[usize::from(alias)] else {
            return;
        };
        (slot.detail, slot.has_changed) = (detail, true);
        let interval = detail.interval.0;
        let due_at = match slot.sent {
            // Thinned values wait for the same instants, so that they share datagrams.
            Some((at, _)) if now.since(at).0 < interval => {
                Micros((now.0 / interval + 1) * interval)
            }
            _ => now,
        };
        self.changes += usize::from(due_at == now && !slot.is_queued);
        slot.enqueue(due_at, alias, &mut self.queue);
    }

    /// Adopts the baselines that an acknowledgement confirms. A false one harms only its sender,
    /// until the next refresh.
    pub fn on_ack(&mut self, now: Micros, ack: Ack) {
        self.in_flight.on_ack(now, ack, |sequence, alias| {
            let Some(slot) = &mut self.slots[usize::from(alias)] else {
                return;
            };
            slot.is_lost = false;
            if let Some(candidate) = slot
                .candidate
                .take_if(|candidate| candidate.sequence == sequence)
            {
                (slot.baseline, slot.bank) = (Some(candidate), !slot.bank);
            }
        });
    }

    /// Schedules the values whose last datagram counts as lost by now, and the copies that are due.
    pub fn repeat_lost(&mut self, now: Micros) {
        while let Some(copy) = self.copies.pop_front_if(|copy| copy.at <= now) {
            if let Some(slot) = &mut self.slots[usize::from(copy.alias)]
                && slot.sent.is_some_and(|(_, last)| last == copy.sequence)
                && self.in_flight.contains(copy.sequence)
            {
                slot.enqueue(now, copy.alias, &mut self.queue);
            }
        }
        self.in_flight.expire(now, |sequence, alias| {
            let Some(slot) = &mut self.slots[usize::from(alias)] else {
                return;
            };
            slot.is_lost = true;
            let lost = slot
                .candidate
                .take_if(|candidate| candidate.sequence == sequence);
            if lost.is_some_and(|lost| lost.is_refresh) {
                // The receiver may be unable to read other entries, so start over.
                slot.baseline = None;
            }
            if slot.sent.is_some_and(|(_, last)| last == sequence) {
                slot.enqueue(now, alias, &mut self.queue);
            }
        });
    }

    /// Returns the datagram that opens a round of the refresh, if one is due. It misses a
    /// difference with a probability of at most `epsilon`. `is_current` returns whether the
    /// receiver may still get a property; the others are forgotten.
    pub fn refresh(
        &mut self,
        now: Now,
        epsilon: Epsilon,
        writer: &mut ValueWriter,
        mut is_current: impl FnMut(ValueName) -> bool,
    ) -> Option<Bytes> {
        if now.local < self.refresh_at || self.aliases.is_empty() {
            return None;
        }
        self.refresh_at = now.local + self.config.refresh_interval();
        for alias in 0..self.slots.len() as u16 {
            let Some(slot) = &mut self.slots[usize::from(alias)] else {
                continue;
            };
            if !slot.is_queued && !is_current(slot.name) {
                self.remove(alias);
            } else if slot.is_lost && slot.baseline.is_some() {
                // A receiver that lacks the baseline would keep the value in flight forever.
                slot.needs_refresh = true;
                slot.enqueue(now.local, alias, &mut self.queue);
            }
        }
        if self.aliases.is_empty() {
            return None;
        }
        let round = Round {
            salt: now.session.0 as u32,
            in_flight_from: self.in_flight.oldest().unwrap_or(self.sequence),
            epsilon,
        };
        let comparison = self
            .comparison
            .insert(Comparison::new(round, self.slots.len()));
        let (slots, queue) = (&mut self.slots, &mut self.queue);
        Some(comparison.open(
            &mut SentValues {
                now: now.local,
                round,
                slots,
                queue,
            },
            writer,
        ))
    }

    /// Schedules the values that differ according to an [answer](ValueCheck::is_answer), and passes
    /// any replies to `send`. Whatever the receiver claims, it gets each value at most once per
    /// round.
    pub fn on_answer(
        &mut self,
        now: Micros,
        answer: &ValueCheck<'_>,
        writer: &mut ValueWriter,
        send: impl FnMut(Bytes),
    ) {
        if let Some(comparison) = &mut self.comparison {
            let (round, slots, queue) = (answer.round, &mut self.slots, &mut self.queue);
            comparison.compare(
                answer,
                &mut SentValues {
                    now,
                    round,
                    slots,
                    queue,
                },
                writer,
                send,
            );
        }
    }

    /// The next time at which to call [`Self::repeat_lost`] and [`Self::refresh`].
    #[must_use]
    pub fn deadline(&self) -> Option<Micros> {
        let refresh_at = (!self.aliases.is_empty()).then_some(self.refresh_at);
        refresh_at
            .into_iter()
            .chain(self.in_flight.deadline())
            .chain(self.copies.front().map(|copy| copy.at))
            .min()
    }

    /// The time at which the value that has waited longest became due, or becomes due.
    #[must_use]
    pub fn oldest(&self) -> Option<Micros> {
        self.queue.peek().map(|Reverse((due_at, _))| *due_at)
    }

    /// The time at which to [write](Self::write).
    #[must_use]
    pub fn flush_at(&self, batch: Batch) -> Option<Micros> {
        let (oldest, age) = (self.oldest()?, self.config.local_delta_max_age);
        Some(if self.changes >= self.config.local_delta_max_count {
            oldest
        } else if batch == Batch::Complete {
            (self.flushed_at + age).clamp(oldest, oldest + age)
        } else {
            oldest + age
        })
    }

    /// Returns a datagram of at most `bytes_max` bytes with values that are due, if there are any
    /// and the first one fits. `newest` returns a property's value at an LOD, or
    /// `None` if the receiver must not get it.
    pub fn write<'a>(
        &mut self,
        now: Now,
        bytes_max: usize,
        writer: &mut ValueWriter,
        mut newest: impl FnMut(ValueName, u8) -> Option<ValueUpdate<'a>>,
    ) -> Option<Bytes> {
        let sequence = self.sequence;
        writer.begin(sequence, now.session);
        while let Some(&Reverse((due_at, alias))) = self.queue.peek()
            && due_at <= now.local
        {
            if let Some(slot) = &mut self.slots[usize::from(alias)] {
                if let Some(mut update) = newest(slot.name, slot.detail.lod) {
                    update.is_thinned |=
                        now.local.since(due_at) > self.config.local_delta_max_age + THINNED_AFTER;
                    let needs_copy = self.in_flight.is_lossy()
                        && self.copies.len() < COPIES_MAX
                        && slot.is_isolated(now.local, &update);
                    let is_repeat = !slot.has_changed;
                    if !slot.write(now.local, sequence, alias, update, bytes_max, writer) {
                        break;
                    }
                    if is_repeat {
                        let (values, bytes) = self.repeated;
                        self.repeated = (
                            values.saturating_add(1),
                            bytes.saturating_add(update.packed.heap_bytes()),
                        );
                    }
                    self.in_flight.add(now.local, sequence, alias);
                    self.copies.extend(needs_copy.then(|| PlannedCopy {
                        at: now.local + COPY_DELAY,
                        alias,
                        sequence,
                    }));
                } else {
                    self.remove(alias);
                }
            }
            self.queue.pop();
        }
        let datagram = writer.finish();
        self.sequence = sequence.wrapping_add(datagram.is_some().into());
        // The rest of a large frame does not wait just because its first part filled a datagram.
        if datagram.is_some() && self.changes < self.config.local_delta_max_count {
            self.flushed_at = now.local;
        }
        if self.oldest().is_none_or(|due_at| due_at > now.local) {
            self.changes = 0;
        }
        datagram
    }

    fn insert(&mut self, now: Micros, name: ValueName) -> Option<u16> {
        if self.aliases.is_empty() {
            self.refresh_at = now + self.config.refresh_interval() - self.refresh_lead;
        }
        if self.aliases.len() == MAX_ALIASES {
            self.reuse_cursor = (self.reuse_cursor + 1) % MAX_ALIASES;
            self.slots[self.reuse_cursor]
                .as_ref()
                .filter(|slot| !slot.is_queued)?;
            self.remove(self.reuse_cursor as u16);
        }
        let Reverse(alias) = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            Reverse(self.slots.len() as u16 - 1)
        });
        self.slots[usize::from(alias)] = Some(Box::new(Slot {
            name,
            detail: Detail::default(),
            is_queued: false,
            has_changed: false,
            needs_refresh: false,
            is_lost: false,
            stamp: Micros::ZERO,
            sent: None,
            baseline: None,
            candidate: None,
            bank: false,
        }));
        self.aliases.insert(name, alias);
        Some(alias)
    }

    fn remove(&mut self, alias: u16) {
        if let Some(slot) = self.slots[usize::from(alias)].take() {
            self.aliases.remove(&slot.name);
            self.free.push(Reverse(alias));
        }
    }
}

impl Values for SentValues<'_> {
    fn end(&self) -> usize {
        self.slots.len()
    }

    fn get(&mut self, alias: usize) -> Option<(ValueName, Micros)> {
        let slot = self.slots[alias].as_ref()?;
        self.round
            .includes(slot.sent?.1)
            .then_some((slot.name, slot.stamp))
    }

    fn repair(&mut self, alias: usize) {
        if self.get(alias).is_some()
            && let Some(slot) = &mut self.slots[alias]
        {
            slot.needs_refresh = true;
            slot.enqueue(self.now, alias as u16, self.queue);
        }
    }
}

impl Slot {
    fn enqueue(
        &mut self,
        due_at: Micros,
        alias: u16,
        queue: &mut BinaryHeap<Reverse<(Micros, u16)>>,
    ) {
        if !std::mem::replace(&mut self.is_queued, true) {
            queue.push(Reverse((due_at, alias)));
        }
    }

    /// Whether a small value has changed after a rest, and is not held back to save bandwidth. A
    /// value that has rested for long was withdrawn, and is new again.
    fn is_isolated(&self, now: Micros, update: &ValueUpdate<'_>) -> bool {
        let has_rested = |(at, _)| now.since(at) > PushConfig::AGE_MAX;
        self.has_changed
            && self.sent.is_none_or(has_rested)
            && self.detail.interval == Micros::ZERO
            && !update.is_thinned
            && update.packed.numbers().is_some()
    }

    /// Returns `false` if the entry does not fit.
    fn write(
        &mut self,
        now: Micros,
        sequence: u32,
        alias: u16,
        update: ValueUpdate<'_>,
        bytes_max: usize,
        writer: &mut ValueWriter,
    ) -> bool {
        let (numbers, is_refresh) = (update.packed.numbers(), self.needs_refresh);
        let known = self.baseline.filter(|_| !is_refresh);
        let baseline = known.and_then(|known| known.numbers);
        let baseline = baseline.filter(|old| numbers.is_some_and(|new| new.has_shape_of(old)));
        let header = EntryHeader {
            alias,
            name: known.is_none().then_some(self.name),
            stamp: update.stamp,
            is_thinned: update.is_thinned
                || !self.has_changed
                || self.detail.interval > Micros::ZERO,
            bank: self.bank,
            is_delta: baseline.is_some(),
            // A refresh that replaced a first baseline in flight could prevent any on a slow path.
            is_kept: self.candidate.is_none() || is_refresh && self.baseline.is_some(),
        };
        if !writer.add_entry(&header, update.packed, baseline.as_ref(), bytes_max) {
            return false;
        }
        if header.is_kept {
            self.candidate = Some(Baseline {
                sequence,
                is_refresh,
                numbers,
            });
        }
        (self.is_queued, self.has_changed, self.needs_refresh) = (false, false, false);
        (self.sent, self.stamp) = (Some((now, sequence)), update.stamp);
        true
    }
}
