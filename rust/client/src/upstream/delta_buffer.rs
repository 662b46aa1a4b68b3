//! Buffers the newest value of each live property that this player owns, and schedules the values
//! for sending.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{
    id::{NodeId, PropertyId},
    live::{Fit, LiveWriter},
    time::Micros,
    value::Value,
};

use super::node_names::NodeNames;
use crate::{limits::LIVE_VALUES_MAX, teleport::TeleportMark, validation};

type Key = (NodeId, PropertyId);

/// The typical size of a block with a value, to estimate when a datagram is full.
const USUAL_BLOCK_BYTES: usize = 1 + 3 + 12;
/// The number of checks per refresh interval. Values are due after half the interval, so every
/// value is refreshed within the full interval.
const REFRESH_CHECKS: u64 = 4;
/// The default refresh interval, used until the server sets it.
const REFRESH_INTERVAL: Micros = Micros::from_secs(1);

/// The lower limit on the refresh interval that the server sets.
const REFRESH_INTERVAL_MIN: Micros = Micros::from_millis(100);

/// Live values by property, and the order in which to send them.
#[derive(Debug)]
pub(super) struct DeltaBuffer {
    values: BTreeMap<Key, BufferedValue>,
    /// The changed properties, without duplicates, earliest change first.
    changed: VecDeque<Key>,
    refresh_interval: Micros,
    refresh_at: Micros,
}

#[derive(Debug)]
struct BufferedValue {
    value: Value,
    /// The time at which the owner set the value, in session time.
    stamp: Micros,
    /// The local time of the change, if it has not been sent yet.
    changed_at: Option<Micros>,
    sent_at: Micros,
}

impl Default for DeltaBuffer {
    fn default() -> Self {
        Self {
            values: BTreeMap::new(),
            changed: VecDeque::new(),
            refresh_interval: REFRESH_INTERVAL,
            refresh_at: Micros::ZERO,
        }
    }
}

impl DeltaBuffer {
    /// Sets a value. Returns `false` if it is too large or there are too many values.
    pub(super) fn set(&mut self, now: Micros, key: Key, stamp: Micros, value: Value) -> bool {
        if validation::check_value(&value).is_err() {
            return false;
        }
        if let Some(buffered) = self.values.get_mut(&key) {
            // Receivers ignore a value whose stamp is not newer.
            buffered.stamp = stamp.max(TeleportMark::of(stamp).stamp_after(buffered.stamp));
            buffered.value = value;
        } else if self.values.len() < LIVE_VALUES_MAX {
            self.values
                .insert(key, BufferedValue::new(now, stamp, value));
        } else {
            return false;
        }
        self.mark_changed(now, key);
        true
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.retain(|other| other != node);
    }

    /// Keeps only the values of nodes for which `keep` returns true.
    pub(super) fn retain(&mut self, keep: impl Fn(NodeId) -> bool) {
        self.values.retain(|key, _| keep(key.0));
        self.changed.retain(|key| keep(key.0));
    }

    /// Drops a value that is not newer than a confirmed write at session time `at`.
    pub(super) fn superseded(&mut self, key: Key, at: Micros) {
        if self
            .values
            .get(&key)
            .is_some_and(|buffered| buffered.stamp <= at)
        {
            self.remove(key);
        }
    }

    /// Sends all values of a node again.
    pub(super) fn resend(&mut self, now: Micros, node: NodeId) {
        let all = (node, PropertyId(0))..=(node, PropertyId(u8::MAX));
        for (key, buffered) in self.values.range_mut(all) {
            buffered.mark_changed(now, *key, &mut self.changed);
        }
    }

    /// Resends all values that were last sent at or after `since`.
    pub(super) fn resend_since(&mut self, now: Micros, since: Micros) {
        for (key, buffered) in &mut self.values {
            if buffered.sent_at >= since {
                buffered.mark_changed(now, *key, &mut self.changed);
            }
        }
    }

    pub(super) fn set_refresh_interval(&mut self, interval: Micros) {
        self.refresh_interval = interval.max(REFRESH_INTERVAL_MIN);
    }

    /// Schedules the values that are due for a refresh.
    pub(super) fn refresh(&mut self, now: Micros) {
        if now < self.refresh_at {
            return;
        }
        let due = Micros(self.refresh_interval.0 / 2);
        for (key, buffered) in &mut self.values {
            if now.since(buffered.sent_at) >= due {
                buffered.mark_changed(now, *key, &mut self.changed);
            }
        }
        self.refresh_at = now + Micros(self.refresh_interval.0 / REFRESH_CHECKS);
    }

    /// Returns the time of the next [`Self::refresh`].
    pub(super) fn refresh_at(&self) -> Option<Micros> {
        (!self.values.is_empty()).then_some(self.refresh_at)
    }

    /// The time of the oldest unsent change.
    pub(super) fn oldest_change(&self) -> Option<Micros> {
        self.values.get(self.changed.front()?)?.changed_at
    }

    pub(super) fn changed_count(&self) -> usize {
        self.changed.len()
    }

    /// The estimated size of the unsent changes.
    pub(super) fn changed_bytes(&self) -> usize {
        self.changed.len() * USUAL_BLOCK_BYTES
    }

    /// Writes the property that changed first. A value that is too large for any datagram is
    /// dropped.
    pub(super) fn write(
        &mut self,
        now: Micros,
        names: NodeNames<'_>,
        writer: &mut LiveWriter,
    ) -> Fit {
        let Some(key) = self.changed.front().copied() else {
            return Fit::Full;
        };
        let Some(buffered) = self.values.get_mut(&key) else {
            self.changed.pop_front();
            return Fit::Written;
        };
        let fit = writer.value(names.of(key.0), key.1, buffered.stamp, &buffered.value);
        match fit {
            Fit::Written => {
                buffered.changed_at = None;
                buffered.sent_at = now;
                self.changed.pop_front();
            }
            Fit::TooLarge => self.remove(key),
            Fit::Full => {}
        }
        fit
    }

    fn mark_changed(&mut self, now: Micros, key: Key) {
        if let Some(buffered) = self.values.get_mut(&key) {
            buffered.mark_changed(now, key, &mut self.changed);
        }
    }

    fn remove(&mut self, key: Key) {
        let buffered = self.values.remove(&key);
        if buffered.is_some_and(|buffered| buffered.changed_at.is_some()) {
            self.changed.retain(|changed| *changed != key);
        }
    }
}

impl BufferedValue {
    const fn new(now: Micros, stamp: Micros, value: Value) -> Self {
        Self {
            value,
            stamp,
            changed_at: None,
            sent_at: now,
        }
    }

    fn mark_changed(&mut self, now: Micros, key: Key, changed: &mut VecDeque<Key>) {
        if self.changed_at.is_none() {
            self.changed_at = Some(now);
            changed.push_back(key);
        }
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{
        id::PlayerId,
        limits::MAX_LIVE_VALUE_BYTES,
        live::{BlockKind, Datagram},
    };

    use super::*;

    const NOW: Micros = Micros::from_secs(10);
    const CUP: Key = (NodeId(1), PropertyId(0));
    const BALL: Key = (NodeId(2), PropertyId(3));

    /// Sends all unsent changes in one datagram and decodes it.
    fn sent(deltas: &mut DeltaBuffer, now: Micros) -> Vec<(Key, Value)> {
        let mut writer = LiveWriter::default();
        writer.begin(0, now);
        while deltas.oldest_change().is_some() {
            assert_ne!(
                deltas.write(now, NodeNames::default(), &mut writer),
                Fit::Full
            );
        }
        let Ok(Datagram::Up(live)) = Datagram::decode(writer.bytes()) else {
            panic!("not a datagram");
        };
        let blocks = live.blocks().map(|block| {
            let block = block.unwrap();
            match block.kind {
                BlockKind::Value {
                    property, value, ..
                } => {
                    let node = block.node.resolve(PlayerId::SERVER, |_| None);
                    ((node.unwrap(), property), value)
                }
                _ => panic!("expected only value blocks"),
            }
        });
        blocks.collect()
    }

    #[test]
    fn repeated_changes_keep_their_queue_position_and_send_the_newest_value() {
        let mut deltas = DeltaBuffer::default();
        for (key, number) in [(CUP, 1), (BALL, 2), (CUP, 3)] {
            assert!(deltas.set(NOW, key, NOW, Value::Int(number)));
        }
        assert_eq!(deltas.changed_count(), 2);
        assert_eq!(
            sent(&mut deltas, NOW),
            [(CUP, Value::Int(3)), (BALL, Value::Int(2))]
        );
        assert!(sent(&mut deltas, NOW).is_empty());
    }

    #[test]
    fn a_later_change_always_has_a_later_stamp() {
        let mut deltas = DeltaBuffer::default();
        deltas.set(NOW, CUP, NOW, Value::Int(1));
        deltas.set(NOW, CUP, NOW - Micros(5), Value::Int(2));
        deltas.superseded(CUP, NOW);
        assert_eq!(sent(&mut deltas, NOW), [(CUP, Value::Int(2))]);
    }

    #[test]
    fn a_nodes_values_can_be_sent_again() {
        let mut deltas = DeltaBuffer::default();
        deltas.set(NOW, CUP, NOW, Value::Int(1));
        deltas.set(NOW, BALL, NOW, Value::Int(2));
        sent(&mut deltas, NOW);
        deltas.resend(NOW, BALL.0);
        assert_eq!(sent(&mut deltas, NOW), [(BALL, Value::Int(2))]);
    }

    #[test]
    fn recently_sent_values_can_be_resent() {
        let mut deltas = DeltaBuffer::default();
        deltas.set(NOW, CUP, NOW, Value::Int(1));
        sent(&mut deltas, NOW);
        let later = NOW + Micros(5);
        deltas.set(later, BALL, later, Value::Int(2));
        sent(&mut deltas, later);
        deltas.resend_since(later, later);
        assert_eq!(sent(&mut deltas, later), [(BALL, Value::Int(2))]);
    }

    #[test]
    fn every_value_is_refreshed_within_the_interval() {
        let mut deltas = DeltaBuffer::default();
        let interval = Micros::from_secs(1);
        deltas.set_refresh_interval(interval);
        deltas.set(NOW, CUP, NOW, Value::Int(1));
        let mut last = NOW;
        for ms in 0..5_000 {
            let now = NOW + Micros::from_millis(ms);
            deltas.refresh(now);
            if !sent(&mut deltas, now).is_empty() {
                assert!(
                    now - last <= interval,
                    "{:?} after the one before",
                    now - last
                );
                last = now;
            }
        }
        assert!(NOW + Micros::from_secs(5) - last <= interval);
    }

    #[test]
    fn a_value_is_kept_until_it_is_forgotten_or_confirmed() {
        let mut deltas = DeltaBuffer::default();
        deltas.set(NOW, CUP, NOW, Value::Int(1));
        deltas.set(NOW, BALL, NOW, Value::Int(2));
        deltas.superseded(CUP, NOW - Micros(1));
        assert_eq!(deltas.changed_count(), 2, "the confirmed value was older");
        deltas.superseded(CUP, NOW);
        assert_eq!(sent(&mut deltas, NOW), [(BALL, Value::Int(2))]);
        deltas.forget(BALL.0);
        deltas.resend(NOW, BALL.0);
        assert!(sent(&mut deltas, NOW).is_empty());
    }

    #[test]
    fn a_value_too_large_for_a_datagram_is_dropped_and_blocks_nothing() {
        let mut deltas = DeltaBuffer::default();
        let large = Value::PackedByteArray(vec![0; MAX_LIVE_VALUE_BYTES]);
        assert!(deltas.set(NOW, CUP, NOW, large));
        deltas.set(NOW, BALL, NOW, Value::Int(2));
        assert_eq!(sent(&mut deltas, NOW), [(BALL, Value::Int(2))]);
        assert!(!deltas.set(NOW, CUP, NOW, Value::PackedByteArray(vec![0; 1 << 22])));
    }

    #[test]
    fn the_number_of_values_is_limited() {
        let mut deltas = DeltaBuffer::default();
        let mut set = |node| deltas.set(NOW, (NodeId(node), PropertyId(0)), NOW, Value::Nil);
        assert!((0..LIVE_VALUES_MAX as u64).all(&mut set));
        assert!(!set(LIVE_VALUES_MAX as u64));
        assert!(set(0), "an existing value can still change");
    }
}
