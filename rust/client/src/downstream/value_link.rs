//! The end of the connection at which live values arrive.

use bytes::Bytes;
use synced_protocol::{
    live::Loss,
    push::{ValueCheck, ValueName, ValueReceiver, ValueWriter},
    time::Micros,
};

use super::{loss_meter::LossMeter, sequence_window::SequenceWindow};
use crate::stats::Counters;

/// Counts the server's datagrams of values, which have sequence numbers of their own.
#[derive(Debug, Default)]
pub(super) struct ValueLink {
    receiver: ValueReceiver,
    writer: ValueWriter,
    /// `None` before the connection's first datagram.
    window: Option<SequenceWindow>,
    loss: LossMeter,
}

impl ValueLink {
    /// Counts a datagram that arrives at a session time. Returns whether it is the first, and
    /// whether it follows a lost one.
    pub(super) fn count(
        &mut self,
        at: Micros,
        sequence: u32,
        counters: &mut Counters,
    ) -> (bool, bool) {
        let is_first = self.window.is_none();
        let window = self.window.get_or_insert(SequenceWindow::before(sequence));
        let outcome = window.count(sequence, counters);
        self.loss.record(at, outcome.decided, outcome.lost);
        (is_first, outcome.after_gap)
    }

    pub(super) fn on_check(
        &mut self,
        now: Micros,
        check: &ValueCheck<'_>,
        holds: impl FnMut(ValueName, Micros) -> bool,
        send: impl FnMut(Bytes),
    ) {
        self.receiver
            .on_check(now, check, &mut self.writer, holds, send);
    }

    pub(super) fn loss(&mut self, at: Micros) -> Option<Loss> {
        self.loss.loss(at)
    }

    pub(super) const fn receiver(&self) -> &ValueReceiver {
        &self.receiver
    }

    pub(super) const fn receiver_mut(&mut self) -> &mut ValueReceiver {
        &mut self.receiver
    }
}
