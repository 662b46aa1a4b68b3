//! The newest value of each live property that this player owns, and their way to the server.

use std::collections::BTreeMap;

use bytes::Bytes;
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    input::Precision,
    live::MAX_VALUE_AGE,
    push::{
        Ack, Batch, Detail, MAX_VALUES_DATAGRAM_BYTES, Packed, PushConfig, ValueCheck, ValueName,
        ValueSender, ValueUpdate, ValueWriter,
    },
    sketch::Epsilon,
    time::{Micros, Now},
    value::Value,
};

use crate::{
    config::LiveConfig, inspection::Inspector, limits::LIVE_VALUES_MAX, teleport::TeleportMark,
    validation,
};

type Key = (NodeId, PropertyId);

/// This player's live values.
#[derive(Debug)]
pub(super) struct OwnValues {
    config: PushConfig,
    epsilon: Epsilon,
    precision: Option<Precision>,
    values: BTreeMap<Key, OwnValue>,
    sender: ValueSender,
    writer: ValueWriter,
    scratch: Vec<u8>,
    /// The interval between two values that is short enough for every receiver.
    interval: Micros,
    /// Whether the game's frame has ended since the last change.
    batch: Batch,
}

#[derive(Debug)]
struct OwnValue {
    packed: Packed,
    /// The time at which the owner set the value, in session time.
    stamp: Micros,
}

impl OwnValues {
    pub(super) fn new(config: &LiveConfig) -> Self {
        Self {
            config: config.push,
            epsilon: Epsilon::DEFAULT,
            precision: config.precision,
            values: BTreeMap::new(),
            sender: ValueSender::new(config.push, Micros::ZERO),
            writer: ValueWriter::default(),
            scratch: Vec::new(),
            interval: Micros::ZERO,
            batch: Batch::Open,
        }
    }

    /// Sets a value. Returns `false` if it is too large or there are too many values.
    pub(super) fn set(&mut self, now: Micros, key: Key, mut stamp: Micros, value: &Value) -> bool {
        let packed = validation::check_value(value).ok();
        let Some(packed) =
            packed.and_then(|()| Packed::new(value, self.precision, &mut self.scratch))
        else {
            self.values.remove(&key);
            return false;
        };
        if let Some(own) = self.values.get_mut(&key) {
            // Receivers ignore a value whose stamp is not newer.
            stamp = stamp.max(TeleportMark::of(stamp).stamp_after(own.stamp));
            *own = OwnValue { packed, stamp };
        } else if self.values.len() < LIVE_VALUES_MAX {
            self.values.insert(key, OwnValue { packed, stamp });
        } else {
            return false;
        }
        // The physics of other players needs every state of a body, however far away it is.
        let interval = if value.is_body_state() {
            Micros::ZERO
        } else {
            self.interval
        };
        self.sender
            .changed(now, name(key), Detail { lod: 0, interval });
        self.batch = Batch::Open;
        true
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.values
            .extract_if(keys_of(node), |_, _| true)
            .for_each(drop);
    }

    /// Keeps only the values of nodes for which `keep` returns true.
    pub(super) fn retain(&mut self, keep: impl Fn(NodeId) -> bool) {
        self.values.retain(|key, _| keep(key.0));
    }

    /// Drops a value that is not newer than a confirmed write at session time `at`.
    pub(super) fn superseded(&mut self, key: Key, at: Micros) {
        if self.values.get(&key).is_some_and(|own| own.stamp <= at) {
            self.values.remove(&key);
        }
    }

    /// Sends all values of a node again.
    pub(super) fn resend(&mut self, now: Micros, node: NodeId) {
        for (key, _) in self.values.range(keys_of(node)) {
            self.sender.changed(now, name(*key), Detail::default());
        }
    }

    /// Sends all values to a server that has no baselines. It may ask for more frequent refreshes.
    pub(super) fn connected(
        &mut self,
        now: Micros,
        session_time: Micros,
        refresh_interval: Micros,
        epsilon: Epsilon,
    ) {
        let global_data_update_interval =
            refresh_interval.min(self.config.global_data_update_interval);
        self.sender = ValueSender::new(
            PushConfig {
                global_data_update_interval,
                ..self.config
            },
            session_time,
        )
        .assuming_loss();
        (self.interval, self.epsilon) = (Micros::ZERO, epsilon);
        for key in self.values.keys() {
            self.sender.changed(now, name(*key), Detail::default());
        }
    }

    /// Lets the values leave without waiting for further changes.
    pub(super) const fn complete(&mut self) {
        self.batch = Batch::Complete;
    }

    pub(super) fn on_ack(&mut self, now: Micros, ack: Ack) {
        self.interval = Micros::from_millis(ack.interval_ms.into());
        self.sender.on_ack(now, ack);
    }

    pub(super) fn on_answer(
        &mut self,
        now: Micros,
        answer: &ValueCheck<'_>,
        send: impl FnMut(Bytes),
    ) {
        self.sender.on_answer(now, answer, &mut self.writer, send);
    }

    /// Schedules the values that were lost. Returns the datagram that opens a refresh, if one is
    /// due.
    pub(super) fn run_timers(&mut self, now: Micros, session_time: Micros) -> Option<Bytes> {
        self.sender.repeat_lost(now);
        let is_current = |name: ValueName| self.values.contains_key(&(name.node, name.property));
        self.sender.refresh(
            Now {
                local: now,
                session: session_time,
            },
            self.epsilon,
            &mut self.writer,
            is_current,
        )
    }

    /// Returns the time of the next [`Self::run_timers`].
    pub(super) fn deadline(&self) -> Option<Micros> {
        self.sender.deadline()
    }

    /// The time at which the value that has waited longest became due, or becomes due.
    pub(super) fn oldest(&self) -> Option<Micros> {
        self.sender.oldest()
    }

    /// The time at which the waiting values must be sent.
    pub(super) fn flush_at(&self) -> Option<Micros> {
        self.sender.flush_at(self.batch)
    }

    /// Returns the next datagram of values that are due.
    pub(super) fn write(
        &mut self,
        now: Micros,
        session_time: Micros,
        inspector: Option<&mut Inspector>,
    ) -> Option<Bytes> {
        // A value that is still streamed eventually wins over whatever has made receivers drop it,
        // such as a change of owner just after its stamp.
        let oldest = session_time - MAX_VALUE_AGE;
        let (is_inspected, mut offered) = (inspector.is_some(), Vec::new());
        let newest = |name: ValueName, _| {
            let OwnValue { packed, stamp } = self.values.get(&(name.node, name.property))?;
            if is_inspected {
                offered.push((name.node, packed));
            }
            let stamp = TeleportMark::of(*stamp).stamp(oldest).max(*stamp);
            Some(ValueUpdate {
                name,
                stamp,
                is_thinned: false,
                packed,
            })
        };
        let datagram = self.sender.write(
            Now {
                local: now,
                session: session_time,
            },
            MAX_VALUES_DATAGRAM_BYTES,
            &mut self.writer,
            newest,
        )?;
        if let Some(inspector) = inspector {
            // If a value is still due, the last one that was offered did not fit.
            offered.pop_if(|_| self.sender.oldest().is_some_and(|due_at| due_at <= now));
            for (node, packed) in offered {
                inspector.add_value(node, &packed.value().unwrap_or_default());
            }
        }
        Some(datagram)
    }

    /// Encodes an acknowledgement of other players' values.
    pub(super) fn write_ack(&mut self, ack: Ack) -> Bytes {
        self.writer.ack(ack)
    }
}

/// The server knows who sends, and its own id takes the fewest bits.
const fn name((node, property): Key) -> ValueName {
    ValueName {
        node,
        property,
        player: PlayerId::SERVER,
    }
}

const fn keys_of(node: NodeId) -> std::ops::RangeInclusive<Key> {
    (node, PropertyId(0))..=(node, PropertyId(u8::MAX))
}

#[cfg(test)]
mod tests {
    use synced_protocol::{limits::MAX_LIVE_VALUE_BYTES, live::Datagram, push::ValueReceiver};

    use super::*;

    const NOW: Micros = Micros::from_secs(10);
    const CUP: Key = (NodeId(1), PropertyId(0));
    const BALL: Key = (NodeId(2), PropertyId(3));

    fn with(changes: &[(Key, i64)]) -> OwnValues {
        let mut values = OwnValues::new(&LiveConfig::default());
        for (key, number) in changes {
            assert!(values.set(NOW, *key, NOW, &Value::Int(*number)));
        }
        values
    }

    /// Sends the values that are due, and decodes them.
    fn sent(values: &mut OwnValues) -> Vec<(Key, Value)> {
        let mut sent = Vec::new();
        if let Some(bytes) = values.write(NOW, NOW, None) {
            let Ok(Datagram::Values(datagram)) = Datagram::decode(&bytes) else {
                panic!("{bytes:?}")
            };
            let accept = |update: ValueUpdate<'_>, value| {
                sent.push(((update.name.node, update.name.property), value));
                true
            };
            ValueReceiver::default()
                .receive(NOW, &datagram, accept)
                .unwrap();
        }
        sent
    }

    #[test]
    fn repeated_changes_keep_their_queue_position_and_send_the_newest_value() {
        let mut values = with(&[(CUP, 1), (BALL, 2), (CUP, 3)]);
        assert_eq!(
            sent(&mut values),
            [(CUP, Value::Int(3)), (BALL, Value::Int(2))]
        );
        assert!(sent(&mut values).is_empty());
    }

    #[test]
    fn a_later_change_always_has_a_later_stamp() {
        let mut values = with(&[(CUP, 1)]);
        values.set(NOW, CUP, NOW - Micros(5), &Value::Int(2));
        values.superseded(CUP, NOW);
        assert_eq!(sent(&mut values), [(CUP, Value::Int(2))]);
    }

    #[test]
    fn values_are_sent_again_on_request_and_to_a_new_server() {
        let mut values = with(&[(CUP, 1), (BALL, 2)]);
        let all = sent(&mut values);
        values.resend(NOW, BALL.0);
        assert_eq!(sent(&mut values), [(BALL, Value::Int(2))]);
        values.connected(NOW, NOW, Micros::from_secs(1), Epsilon::DEFAULT);
        assert_eq!(sent(&mut values), all);
    }

    #[test]
    fn a_value_is_kept_until_it_is_forgotten_or_confirmed() {
        let mut values = with(&[(CUP, 1), (BALL, 2)]);
        values.superseded(BALL, NOW - Micros(1));
        values.superseded(CUP, NOW);
        assert_eq!(sent(&mut values), [(BALL, Value::Int(2))]);
        values.forget(BALL.0);
        values.resend(NOW, BALL.0);
        assert!(sent(&mut values).is_empty());
    }

    #[test]
    fn a_value_too_large_for_a_datagram_is_dropped_and_blocks_nothing() {
        let mut values = with(&[(CUP, 1), (BALL, 2)]);
        assert!(!values.set(
            NOW,
            CUP,
            NOW,
            &Value::PackedByteArray(vec![0; MAX_LIVE_VALUE_BYTES])
        ));
        assert_eq!(sent(&mut values), [(BALL, Value::Int(2))]);
    }

    #[test]
    fn the_number_of_values_is_limited() {
        let mut values = with(&[]);
        let mut set = |node| values.set(NOW, (NodeId(node), PropertyId(0)), NOW, &Value::Nil);
        assert!((0..LIVE_VALUES_MAX as u64).all(&mut set));
        assert!(!set(LIVE_VALUES_MAX as u64));
        assert!(set(0), "an existing value can still change");
    }
}
