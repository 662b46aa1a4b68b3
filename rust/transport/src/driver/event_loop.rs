//! The event loop that drives a logic.

use std::sync::Arc;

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
    clock, connection::group::ConnectionGroup, error::TransportError, limits,
    players::connections::PlayerConnections, stats::TransportStats, timer::PreciseTimer,
};

/// Drives one logic with the connections of its endpoints, in one task.
#[derive(Debug)]
pub(crate) struct Driver<L, P> {
    logic: L,
    players: PlayerConnections,
    /// The connections with other servers, and the disk.
    peers: P,
    timer: PreciseTimer,
    last_wake: Option<Micros>,
    /// Only servers measure their load.
    load: Option<LoadMeter>,
}

impl<L: Logic + Send, P: ConnectionGroup<L>> Driver<L, P> {
    /// Must be called within a runtime.
    pub(crate) fn new(
        logic: L,
        players: PlayerConnections,
        peers: P,
    ) -> Result<Self, TransportError> {
        Ok(Self {
            load: players.is_server().then(LoadMeter::new).flatten(),
            logic,
            players,
            peers,
            timer: PreciseTimer::new()?,
            last_wake: None,
        })
    }

    pub(crate) const fn is_server(&self) -> bool {
        self.players.is_server()
    }

    /// Returns the counters of the player endpoint.
    pub(crate) fn stats(&self) -> Arc<TransportStats> {
        self.players.stats()
    }

    /// Runs until the logic is finished or a stop is signalled, then closes every connection
    /// gracefully.
    pub(crate) async fn run(mut self, waker: Waker, stop: StopSignal) -> L {
        self.perform_outputs().await;
        while !self.logic.is_finished() && self.run_once(&waker, &stop).await {
            self.perform_outputs().await;
        }
        self.shut_down().await;
        self.logic
    }

    /// Waits for events and passes them all to the logic. Returns false if a stop is signalled.
    async fn run_once(&mut self, waker: &Waker, stop: &StopSignal) -> bool {
        let (deadline, mut woken) = (self.deadline(), false);
        tokio::select! {
            biased;
            () = stop.stopped() => return false,
            () = waker.woken() => woken = true,
            event = self.peers.next_event() => if let Some(event) = event {
                self.peers.handle_event(&mut self.logic, event);
            },
            event = ConnectionGroup::<L>::next_event(&mut self.players) => {
                if let Some(event) = event {
                    self.players.handle_event(&mut self.logic, event);
                }
            }
            // Handle queued events before the deadline. Otherwise, after a stall, the logic would
            // time out peers whose messages have already arrived.
            () = self.timer.until(deadline) => task::yield_now().await,
        }
        self.peers.handle_pending(&mut self.logic);
        self.players.handle_pending(&mut self.logic);
        let now = clock::now();
        if let Some(busy_percent) = self.load.as_mut().and_then(|load| load.poll(now)) {
            self.logic
                .handle(now, Event::Measured(Measurement::Load { busy_percent }));
        }
        if woken || self.deadline() <= now {
            self.wake();
        }
        true
    }

    fn deadline(&self) -> Micros {
        let wanted = self.logic.poll_deadline().unwrap_or(Micros(u64::MAX));
        let allowed = self.last_wake.map(|last| last + limits::WAKE_INTERVAL_MIN);
        allowed.map_or(wanted, |allowed| wanted.max(allowed))
    }

    fn wake(&mut self) {
        let now = clock::now();
        self.last_wake = Some(now);
        self.logic.handle(now, Event::Woken);
    }

    /// Peers are served first, because replies to players depend on them. Performing the outputs of
    /// one group can produce new outputs for the other group.
    async fn perform_outputs(&mut self) {
        loop {
            let for_peers = self.peers.perform_outputs(&mut self.logic);
            let for_players = self.players.perform_outputs(&mut self.logic);
            match for_peers.max(for_players) {
                0 => return,
                limits::OUTPUTS_MAX.. => task::yield_now().await,
                _ => {}
            }
        }
    }

    async fn shut_down(&mut self) {
        self.peers.begin_shutdown(&mut self.logic);
        self.players.begin_shutdown(&mut self.logic);
        self.players.finish_shutdown(&mut self.logic).await;
        self.peers.finish_shutdown(&mut self.logic).await;
    }
}
