//! A player with the real transport, which acts at random and reports its observations to the
//! checker.

use std::sync::Arc;

use synced_protocol::{
    link::{Event, Logic, Output},
    time::Micros,
};
use synced_testbed::{Purpose, Random};
use synced_transport::{
    ClientEndpoint, ClientEndpointConfig, Fingerprint, PacketNetwork, ServerAddress, StopSignal,
    Waker,
};

use super::checker::{PlayerView, SharedChecker};
use crate::{
    bug::InjectedBug,
    system::{Op, Player, PlayerBoot, System, is_join_request},
};

/// Mean time between two actions.
const ACT_INTERVAL: Micros = Micros::from_millis(40);

/// A player.
#[derive(Debug)]
pub struct QuicPlayer {
    player: Player,
    number: u64,
    random: Random,
    acts_at: Micros,
    acts: u64,
    checker: SharedChecker,
}

impl QuicPlayer {
    /// A player with a number that is unique in the run.
    #[must_use]
    pub fn new(seed: u64, number: u64, bug: Option<InjectedBug>, checker: SharedChecker) -> Self {
        let mut random = Random::new(seed.wrapping_add(number << 32), Purpose::Players);
        let system = System {
            bug,
            ..System::default()
        };
        let boot = PlayerBoot {
            customer: None,
            number,
            seed: random.next_u64(),
        };
        Self {
            player: system.player(boot),
            number,
            random,
            acts_at: Micros::ZERO,
            acts: 0,
            checker,
        }
    }

    /// Runs until the task is aborted.
    ///
    /// # Errors
    /// Returns an error if the client cannot start.
    pub async fn run(
        self,
        network: Arc<dyn PacketNetwork>,
        servers: ServerAddress,
        authority: Fingerprint,
    ) -> Result<(), String> {
        let config = ClientEndpointConfig {
            network: Some(network),
            ..ClientEndpointConfig::new(servers.pinned(authority))
        };
        let endpoint = ClientEndpoint::new(config).map_err(|error| error.to_string())?;
        let running = endpoint.run(self, Waker::new(), StopSignal::new());
        running.await.map(drop).map_err(|error| error.to_string())
    }

    fn act(&mut self, now: Micros) {
        self.acts_at = now + self.random.exponential(ACT_INTERVAL) + Micros(1);
        if !self.checker.lock().is_playing() {
            return;
        }
        let op = Op(self.number << 32 | (self.acts + 1));
        if self.player.act(now, op, &mut self.random) {
            self.acts += 1;
            self.checker
                .lock()
                .observations_mut()
                .proposed(self.number, op);
        }
    }

    fn check(&mut self) {
        let mut state = self.checker.lock();
        while let Some(observation) = self.player.poll_observation() {
            state.observe(self.number, observation);
        }
        let player = PlayerView {
            view: self.player.view(),
            pending: self.player.pending(),
        };
        state.check_player(self.number, player);
    }
}

impl Logic for QuicPlayer {
    fn handle(&mut self, now: Micros, event: Event) {
        self.player.handle(now, event);
        if now >= self.acts_at {
            self.act(now);
        }
        self.check();
    }

    fn poll_output(&mut self) -> Option<Output> {
        let output = self.player.poll_output()?;
        if let Output::Frame { bytes, .. } = &output
            && is_join_request(bytes)
        {
            // The receiving server is unknown here, so assume that it can accept the request.
            let mut state = self.checker.lock();
            state.observations_mut().join_sent(self.number, 0);
            state.observations_mut().join_received(self.number, 0, true);
        }
        Some(output)
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let deadlines = [self.player.poll_deadline(), Some(self.acts_at)];
        deadlines.into_iter().flatten().min()
    }

    fn is_finished(&self) -> bool {
        self.player.is_finished()
    }
}
