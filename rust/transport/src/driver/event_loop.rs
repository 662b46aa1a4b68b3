//! The event loop that drives a logic and its connections.

use std::{
    future::poll_fn,
    pin::pin,
    task::{Context, Poll},
};

use synced_protocol::{
    link::{Event, Logic, Measurement},
    time::Micros,
};
use tokio::task;

use super::{
    load::LoadMeter,
    signals::{StopSignal, Waker},
};
use crate::{
    clock::{self, NEVER},
    connection::group::{Activity, ConnectionGroup},
    error::TransportError,
    limits,
    timer::PreciseTimer,
    wake_flag::PollGate,
};

/// How often a driver that stops checks whether the connections for HTTP/3 have ended.
const SHUTDOWN_POLL_INTERVAL: Micros = Micros::from_millis(10);

/// Drives one logic with the connections of its endpoints, in one task.
#[derive(Debug)]
pub(crate) struct Driver<L, C, P> {
    logic: L,
    players: C,
    /// The connections with other servers, and the disk.
    peers: P,
    timer: PreciseTimer,
    last_wake: Option<Micros>,
    load: Option<LoadMeter>,
}

impl<L: Logic, C: ConnectionGroup<L>, P: ConnectionGroup<L>> Driver<L, C, P> {
    /// Must be called within a runtime.
    pub(crate) fn new(logic: L, players: C, peers: P) -> Result<Self, TransportError> {
        Ok(Self {
            logic,
            players,
            peers,
            timer: PreciseTimer::new()?,
            last_wake: None,
            load: None,
        })
    }

    /// Reports the thread's load to the logic.
    pub(crate) fn with_load_meter(self) -> Self {
        Self {
            load: LoadMeter::new(),
            ..self
        }
    }

    /// Runs until the logic is finished or a stop is signalled, then closes every connection
    /// gracefully. The logic is returned in a box, because the runtime copies the result of every
    /// poll, also while it is pending.
    pub(crate) async fn run(mut self, waker: Waker, stop: StopSignal) -> Box<L> {
        let (mut stopped, stop_gate) = (pin!(stop.stopped()), PollGate::new());
        self.send();
        poll_fn(|cx| {
            let is_stopped = stop_gate.open(cx).is_some_and(|waker| {
                stopped
                    .as_mut()
                    .poll(&mut Context::from_waker(&waker))
                    .is_ready()
            });
            if is_stopped || self.logic.is_finished() {
                return Poll::Ready(());
            }
            self.receive(cx, &waker);
            let next_turn = self.send().min(self.deadline());
            self.sleep(
                cx,
                if self.logic.is_finished() {
                    Micros::ZERO
                } else {
                    next_turn
                },
            )
        })
        .await;

        // Another thread may have given the logic its last outputs since the last turn.
        self.send();
        self.peers.begin_shutdown(&mut self.logic);
        self.players.begin_shutdown(&mut self.logic);
        // Each connection has a timeout for its queued frames.
        self.wind_down(Activity::Draining, NEVER).await;
        self.players.finish_shutdown();
        self.peers.finish_shutdown();
        let until = clock::quic_deadline(Some(clock::quic_now() + limits::DRAIN_TIMEOUT));
        self.wind_down(Activity::Idle, until).await;
        Box::new(self.logic)
    }

    /// Events come before the deadline. After a stall, the logic would otherwise time out peers
    /// whose messages have already arrived.
    fn receive(&mut self, cx: &mut Context<'_>, waker: &Waker) {
        let began_at = clock::now();
        self.peers.receive(cx, began_at, &mut self.logic);
        self.players.receive(cx, began_at, &mut self.logic);
        let now = clock::now();
        if let Some(busy_percent) = self.load.as_mut().and_then(|load| load.poll(now)) {
            self.logic
                .handle(now, Event::Measured(Measurement::Load { busy_percent }));
        }
        if waker.take(cx) || self.deadline() <= now {
            self.last_wake = Some(now);
            self.logic.handle(now, Event::Woken);
        }
    }

    /// Performs all outputs, and returns the time at which a connection needs its next turn. Peers
    /// are served first, because replies to players depend on them.
    fn send(&mut self) -> Micros {
        self.peers.perform_outputs(&mut self.logic);
        // Performing the outputs of one group can produce new outputs for the other group.
        loop {
            let for_peers = self.peers.transmit();
            self.players.perform_outputs(&mut self.logic);
            if !self.peers.perform_outputs(&mut self.logic) {
                return self.players.transmit().min(for_peers);
            }
        }
    }

    fn deadline(&self) -> Micros {
        let wanted = self.logic.poll_deadline().unwrap_or(NEVER);
        let allowed = self.last_wake.map(|last| last + limits::WAKE_INTERVAL_MIN);
        allowed.map_or(wanted, |allowed| wanted.max(allowed))
    }

    /// Ends a turn. Even if the next one is due, the runtime first polls the sockets and runs the
    /// helper tasks.
    fn sleep(&mut self, cx: &mut Context<'_>, until: Micros) -> Poll<()> {
        if self.timer.poll_until(cx, until).is_ready() {
            return pin!(task::yield_now()).poll(cx);
        }
        Poll::Pending
    }

    /// Runs the connections until they have no more than `goal` to do, or until a local time.
    async fn wind_down(&mut self, goal: Activity, until: Micros) {
        poll_fn(|cx| {
            let now = clock::now();
            self.peers.receive(cx, now, &mut self.logic);
            self.players.receive(cx, now, &mut self.logic);
            let next_turn = self.peers.transmit().min(self.players.transmit());
            if self.peers.activity().max(self.players.activity()) <= goal || until <= now {
                return Poll::Ready(());
            }
            self.sleep(cx, next_turn.min(now + SHUTDOWN_POLL_INTERVAL))
        })
        .await;
    }
}
