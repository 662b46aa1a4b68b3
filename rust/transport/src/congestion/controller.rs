//! Connects the [`Estimator`] to quinn, and to the driver.

use std::{
    any::Any,
    mem,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use quinn_proto::{
    Connection, RttEstimator,
    congestion::{Controller, ControllerFactory},
};
use synced_protocol::{limits::MAX_DATAGRAM_BYTES, time::Micros};

use super::estimator::Estimator;
use crate::limits::{
    CARRIER_STALL_MIN, CARRIER_STALL_WINDOW_BYTES, INITIAL_WINDOW_BYTES, URGENT_DATAGRAM_BYTES_MAX,
};

/// The kind of congestion control of a connection.
#[derive(Debug, Clone, Copy)]
pub(crate) enum CongestionControl {
    /// Follows queueing delay and loss.
    Adaptive,
    /// The same, for a path that holds all packets back for seconds at times. See [`Flow`].
    AdaptiveWithStalls,
    /// A window of this many bytes, for networks that the operator has sized for their traffic.
    FixedWindow(u64),
}

impl ControllerFactory for CongestionControl {
    fn build(self: Arc<Self>, now: Instant, _: u16) -> Box<dyn Controller> {
        match *self {
            Self::Adaptive => Box::new(Adaptive::new(now)),
            Self::AdaptiveWithStalls => Box::new(Adaptive {
                flow: Some(Flow::Steady(now)),
                ..Adaptive::new(now)
            }),
            Self::FixedWindow(bytes) => Box::new(FixedWindow(bytes)),
        }
    }
}

/// What a path's controller shares with its connection. quinn owns the controller, and lends it
/// only as a trait object.
#[derive(Debug, Default)]
pub(crate) struct PathCongestion {
    /// The unused part of the window, in bytes.
    free_bytes: AtomicUsize,
    /// Zero stands for no limit.
    datagram_rate: AtomicU32,
    /// The size of the admitted datagrams that the controller has not counted yet.
    datagram_bytes: AtomicUsize,
    is_stalled: AtomicBool,
}

impl PathCongestion {
    /// Returns the state of the current path, or `None` if the connection has a fixed window.
    pub(crate) fn of(connection: &Connection) -> Option<Arc<Self>> {
        let controller = connection.congestion_state().clone_box().into_any();
        Some(controller.downcast_ref::<Adaptive>()?.path.clone())
    }

    /// Returns the rate for the contents of datagrams in bytes per second, if it is limited.
    pub(crate) fn datagram_rate(&self) -> Option<u32> {
        Some(self.datagram_rate.load(Relaxed)).filter(|rate| *rate > 0)
    }

    /// Returns whether a datagram may join the `queued` bytes in quinn's buffer, and records it.
    ///
    /// quinn sends all datagrams before any frame, so those that waited for the window would keep
    /// frames waiting too. Two may wait nevertheless, or a long transfer would silence them.
    pub(crate) fn admit_datagram(&self, bytes: usize, queued: usize) -> bool {
        let free = self.free_bytes.load(Relaxed);
        if self.is_stalled.load(Relaxed) {
            return false;
        }
        let is_admitted = bytes <= URGENT_DATAGRAM_BYTES_MAX
            || queued + bytes <= free.max(2 * MAX_DATAGRAM_BYTES);
        if is_admitted {
            self.datagram_bytes.fetch_add(bytes, Relaxed);
        }
        is_admitted
    }
}

/// quinn sends no acknowledgement while data waits for the window. If a stall has filled both
/// windows, each side would wait for the other's probe, whose timer the stall has inflated. So the
/// window opens until the path has recovered, and datagrams must not fill it again meanwhile.
///
/// Each instant is that of the last acknowledgement.
#[derive(Debug, Clone, Copy)]
enum Flow {
    Steady(Instant),
    Stalled,
    Recovering(Instant),
}

#[derive(Debug, Clone)]
struct Adaptive {
    path: Arc<PathCongestion>,
    estimator: Estimator,
    /// Until the next acknowledgement, this includes packets that quinn does not count.
    in_flight: u64,
    origin: Instant,
    /// quinn's smoothed round-trip time at the previous acknowledgement.
    smoothed: Option<Duration>,
    is_in_batch: bool,
    /// `None` if a connection does not outlast a long stall.
    flow: Option<Flow>,
}

impl Adaptive {
    fn new(origin: Instant) -> Self {
        let controller = Self {
            path: Arc::default(),
            estimator: Estimator::default(),
            in_flight: 0,
            origin,
            smoothed: None,
            is_in_batch: false,
            flow: None,
        };
        controller.publish();
        controller
    }

    fn publish(&self) {
        self.path
            .is_stalled
            .store(matches!(self.flow, Some(Flow::Stalled)), Relaxed);
        let free = self.estimator.window().saturating_sub(self.in_flight);
        self.path.free_bytes.store(free as usize, Relaxed);
        self.path
            .datagram_rate
            .store(self.estimator.datagram_rate().unwrap_or(0), Relaxed);
    }

    fn time(&self, at: Instant) -> Micros {
        Micros(at.saturating_duration_since(self.origin).as_micros() as u64)
    }
}

impl Controller for Adaptive {
    fn on_sent(&mut self, now: Instant, bytes: u64, _: u64) {
        self.in_flight += bytes;
        if let Some(Flow::Steady(acked_at) | Flow::Recovering(acked_at)) = self.flow
            && now > acked_at + CARRIER_STALL_MIN
            && self.in_flight >= self.estimator.window() / 2
        {
            self.flow = Some(Flow::Stalled);
        }

        self.estimator.on_sent(bytes);
        self.publish();
    }

    fn on_ack(&mut self, _: Instant, _: Instant, bytes: u64, _: bool, rtt: &RttEstimator) {
        let estimator = &mut self.estimator;
        estimator.on_acked(bytes);
        if !mem::replace(&mut self.is_in_batch, true)
            && let Some(before) = self.smoothed.replace(rtt.get())
        {
            // quinn reveals its samples, from which it has subtracted the receiver's delay, only as
            // a moving average with a weight of 1/8 (RFC 9002 section 5.3). This undoes the average
            // for the previous batch.
            let sample = (8 * rtt.get()).saturating_sub(7 * before);
            estimator.on_round_trip(sample.max(rtt.min()).as_secs_f32());
        }
    }

    fn on_end_acks(&mut self, now: Instant, in_flight: u64, _: bool, _: Option<u64>) {
        self.estimator
            .on_datagram(self.path.datagram_bytes.swap(0, Relaxed));
        (self.in_flight, self.is_in_batch) = (in_flight, false);
        self.estimator.on_batch_end(self.time(now), in_flight);
        self.flow = self.flow.map(|flow| match flow {
            Flow::Stalled | Flow::Recovering(_) if in_flight >= self.estimator.window() / 2 => {
                Flow::Recovering(now)
            }
            _ => Flow::Steady(now),
        });
        self.publish();
    }

    fn on_congestion_event(&mut self, _: Instant, sent: Instant, _: bool, lost_bytes: u64) {
        self.in_flight = self.in_flight.saturating_sub(lost_bytes);
        self.estimator.on_lost(self.time(sent), lost_bytes);
        self.publish();
    }

    fn on_mtu_update(&mut self, _: u16) {}

    fn window(&self) -> u64 {
        match self.flow {
            Some(Flow::Stalled | Flow::Recovering(_)) => CARRIER_STALL_WINDOW_BYTES,
            _ => self.estimator.window(),
        }
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(self.clone())
    }

    fn initial_window(&self) -> u64 {
        INITIAL_WINDOW_BYTES
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}

#[derive(Debug, Clone, Copy)]
struct FixedWindow(u64);

impl Controller for FixedWindow {
    fn on_congestion_event(&mut self, _: Instant, _: Instant, _: bool, _: u64) {}

    fn on_mtu_update(&mut self, _: u16) {}

    fn window(&self) -> u64 {
        self.0
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(*self)
    }

    fn initial_window(&self) -> u64 {
        self.0
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}
