//! Loss, jitter and playout delay for one remote player.

use synced_protocol::{live::Loss, time::Micros};

use super::{loss_meter::LossMeter, sequence_window::SequenceWindow};
use crate::{config::PlayoutConfig, playout::PlayoutDelay, stats::Counters};

/// Statistics of the datagrams received from one player.
#[derive(Debug)]
pub(super) struct RemotePlayer {
    /// `None` before the connection's first datagram.
    window: Option<SequenceWindow>,
    /// Whether the newest datagram is the first on this connection. Its lateness is caused by the
    /// interruption and does not reflect the network.
    is_first: bool,
    loss: LossMeter,
    delay: PlayoutDelay,
}

impl RemotePlayer {
    pub(super) fn new(config: PlayoutConfig) -> Self {
        Self {
            window: None,
            is_first: true,
            loss: LossMeter::default(),
            delay: PlayoutDelay::new(config),
        }
    }

    /// Counts a datagram, and returns whether earlier datagrams may be missing.
    pub(super) fn count(&mut self, now: Micros, sequence: u32, counters: &mut Counters) -> bool {
        self.is_first = self.window.is_none();
        let window = self
            .window
            .get_or_insert_with(|| SequenceWindow::before(sequence));
        let outcome = window.count(sequence, counters);
        self.loss.record(now, outcome.decided, outcome.lost);
        self.is_first || outcome.after_gap
    }

    /// Records an interruption, during which an unknown number of datagrams was missed.
    pub(super) const fn interrupted(&mut self) {
        self.window = None;
    }

    /// Records that the latest gap lost no samples.
    pub(super) fn heal(&mut self, counters: &mut Counters) {
        if let Some(window) = &mut self.window {
            window.heal(counters);
        }
    }

    /// Records the lateness of a moving stream, and returns the playout delay if it has changed.
    pub(super) fn arrived(&mut self, now: Micros, lateness: Micros) -> Option<Micros> {
        if self.is_first {
            return None;
        }
        self.delay.arrived(now, lateness)
    }

    /// Like [`Self::arrived`], for live values, which have datagrams of their own.
    pub(super) fn value_arrived(&mut self, now: Micros, lateness: Micros) -> Option<Micros> {
        self.delay.arrived(now, lateness)
    }

    pub(super) fn loss(&mut self, now: Micros) -> Option<Loss> {
        self.loss.loss(now)
    }

    pub(super) const fn delay(&self) -> Option<Micros> {
        self.delay.delay()
    }

    pub(super) const fn jitter(&self) -> Micros {
        self.delay.jitter()
    }
}
