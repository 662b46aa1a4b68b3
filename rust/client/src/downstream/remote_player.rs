//! Loss, jitter and playout delay for one remote player.

use synced_protocol::{input::Lod, live::Loss, time::Micros};

use super::{loss_meter::LossMeter, sequence_window::SequenceWindow};
use crate::{
    config::PlayoutConfig,
    inspection::Waits,
    playout::{PlayoutDelay, PlayoutDelays, WhenLate},
    stats::Counters,
};

/// How long the notice of a coarser LOD holds. Servers repeat it until the LOD changes.
const NOTICE_LIFETIME: Micros = Micros::from_millis(800);
/// The longest network delay that is assumed on the basis of one bundle.
const GUESS_MAX: Micros = Micros::from_millis(100);
/// How long trackers keep the delay of values after a tied value. A short stop changes nothing.
pub(super) const TIE_LIFETIME: Micros = Micros::from_secs(1);
/// The number of records over which waits are averaged.
const AVERAGED_RECORDS: u64 = 24;

/// Statistics of the datagrams received from one player.
#[derive(Debug)]
pub(super) struct RemotePlayer {
    /// `None` before the connection's first datagram.
    window: Option<SequenceWindow>,
    /// Whether the newest datagram is the first on this connection. Its lateness is caused by the
    /// interruption and does not reflect the network.
    is_first: bool,
    loss: LossMeter,
    /// The delay that the network needs for all streams. The LOD of the trackers adds to it.
    delay: PlayoutDelay,
    /// The same for the trackers alone.
    tracker_delay: PlayoutDelay,
    /// The last arrival of a value that must be shown at the same time as the trackers.
    tied_at: Option<Micros>,
    lod: Lod,
    /// The LOD that is about to follow, and the time at which that notice expires.
    notice: (Lod, Micros),
    /// Replaces the network's delay until that has been measured.
    guess: Micros,
    delay_min: Micros,
    reported: Option<PlayoutDelays>,
    waits: Option<Waits>,
}

impl RemotePlayer {
    pub(super) fn new(config: PlayoutConfig) -> Self {
        Self {
            window: None,
            is_first: true,
            loss: LossMeter::default(),
            delay: PlayoutDelay::new(config.delay_max),
            tracker_delay: PlayoutDelay::new(config.delay_max),
            tied_at: None,
            lod: Lod::EXACT,
            notice: (Lod::EXACT, Micros::ZERO),
            guess: Micros::ZERO,
            delay_min: config.delay_min,
            reported: None,
            waits: None,
        }
    }

    /// Counts a datagram, and returns whether earlier datagrams may be missing.
    pub(super) fn count(&mut self, now: Micros, sequence: u32, counters: &mut Counters) -> bool {
        self.is_first = self.window.is_none();
        self.lod = Lod::EXACT;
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

    /// Records the lateness of moving trackers, and returns the playout delays if they changed.
    pub(super) fn arrived(&mut self, now: Micros, lateness: Micros) -> Option<PlayoutDelays> {
        if self.is_first {
            return None;
        }
        for delay in [&mut self.delay, &mut self.tracker_delay] {
            delay.arrived(now, lateness - self.lod.delay(), WhenLate::Continues);
        }
        self.changed_delay(now)
    }

    /// Records that the player's trackers arrive at a reduced LOD, `transit` after they were
    /// sampled. The datagrams that the server omits meanwhile do not count as lost.
    pub(super) fn reduced(&mut self, lod: Lod, transit: Micros) {
        if let Some(waits) = self.waits.as_mut().filter(|_| lod != self.lod) {
            waits.interval = lod.interval();
        }
        (self.lod, self.window, self.is_first) = (lod, None, false);
        if self.reported.is_none() {
            self.guess = self
                .guess
                .max(transit.min(GUESS_MAX) + Lod::FINEST_REDUCED.interval());
        }
    }

    /// Records the waits of an update. Returns the part of its interval that lost updates have
    /// caused. Extrapolation bridges such a gap with less error than a longer delay would cause.
    pub(super) fn measure(&mut self, new: Waits) -> Micros {
        let mean = self.waits.get_or_insert(new);
        let excess = new.interval.since(mean.interval);
        // An LOD that does not divide the sender's frames has uneven intervals without any loss.
        let is_gap =
            excess.0 > mean.interval.0 / 2 && new.interval.0 > self.lod.interval().0 * 7 / 4;
        for (mean, new) in [
            (&mut mean.interval, new.interval),
            (&mut mean.uplink, new.uplink),
            (&mut mean.server, new.server),
            (&mut mean.downlink, new.downlink),
        ] {
            mean.0 = mean.0 - mean.0 / AVERAGED_RECORDS + new.0 / AVERAGED_RECORDS;
        }
        mean.is_reduced = new.is_reduced;
        if is_gap { excess } else { Micros::ZERO }
    }

    pub(super) const fn waits(&self) -> Option<Waits> {
        self.waits
    }

    /// Records that a coarser LOD is about to follow.
    pub(super) fn notice(&mut self, now: Micros, lod: Lod) {
        self.notice = (lod, now + NOTICE_LIFETIME);
    }

    /// Returns the playout delays if they differ from the last ones that were returned.
    pub(super) fn changed_delay(&mut self, now: Micros) -> Option<PlayoutDelays> {
        let (next, until) = self.notice;
        let lod = if now < until {
            self.lod.max(next)
        } else {
            self.lod
        };
        let is_known = lod != Lod::EXACT || self.reported.is_some();
        let values = self.delay.delay().or(is_known.then_some(self.guess))?;
        // Session time can step back after a failover.
        self.tied_at
            .take_if(|at| now.0.abs_diff(at.0) >= TIE_LIFETIME.0);
        let own = self
            .tracker_delay
            .delay()
            .filter(|_| self.tied_at.is_none());
        let total = |delay: Micros| (delay + lod.delay()).max(self.delay_min);
        let delay = PlayoutDelays {
            trackers: total(own.map_or(values, |own| own.min(values))),
            values: total(values),
        };
        (self.reported.replace(delay) != Some(delay)).then_some(delay)
    }

    /// Like [`Self::arrived`], for live values, which have datagrams of their own. If one of them
    /// `is_tied` to the trackers, those get the delay of values.
    pub(super) fn value_arrived(
        &mut self,
        now: Micros,
        lateness: Micros,
        is_tied: bool,
    ) -> Option<PlayoutDelays> {
        if is_tied {
            self.tied_at = Some(now);
        }
        self.delay
            .arrived(now, lateness - self.lod.delay(), WhenLate::Stops);
        self.changed_delay(now)
    }

    pub(super) fn loss(&mut self, now: Micros) -> Option<Loss> {
        self.loss.loss(now)
    }

    /// The longer of the playout delays.
    pub(super) fn delay(&self) -> Option<Micros> {
        self.reported.map(|delay| delay.values)
    }

    pub(super) const fn jitter(&self) -> Micros {
        self.delay.jitter()
    }
}
