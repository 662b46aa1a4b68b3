//! The paths between all hosts, and the random times at which packets cross them.

use synced_protocol::time::Micros;

use super::config::TransportConfig;
use crate::{
    host::{HostId, PLAYERS_FROM, Path},
    path::NetworkPath,
    random::{Purpose, Random},
};

/// Each host has a path to and from each server. Players have no paths to each other.
const PATHS_PER_HOST: usize = 2 * PLAYERS_FROM as usize;
/// The longest time between two packets to a peer, which is one tick.
const PEER_KEEP_ALIVE: Micros = Micros::from_millis(1);
const PLAYER_KEEP_ALIVE: Micros = Micros::from_millis(500);

#[derive(Debug)]
pub(super) struct Paths {
    config: TransportConfig,
    paths: Vec<NetworkPath>,
    random: Random,
}

fn index((from, to): Path) -> usize {
    let (server, host) = (from.min(to), from.max(to));
    host.index() * PATHS_PER_HOST + 2 * server.index() + usize::from(from == host)
}

impl Paths {
    pub(super) const fn new(config: TransportConfig, seed: u64) -> Self {
        Self {
            config,
            paths: Vec::new(),
            random: Random::new(seed, Purpose::Network),
        }
    }

    /// Adds the paths of the next host.
    pub(super) fn add_host(&mut self, host: HostId) {
        let path = NetworkPath::new(self.config.link((host, host)).delay_us);
        self.paths.resize(self.paths.len() + PATHS_PER_HOST, path);
    }

    pub(super) const fn config(&self) -> &TransportConfig {
        &self.config
    }

    pub(super) const fn config_mut(&mut self) -> &mut TransportConfig {
        &mut self.config
    }

    pub(super) fn get(&self, path: Path) -> &NetworkPath {
        &self.paths[index(path)]
    }

    pub(super) fn get_mut(&mut self, path: Path) -> &mut NetworkPath {
        &mut self.paths[index(path)]
    }

    pub(super) fn frame_arrival(&mut self, sent_at: Micros, path: Path) -> Micros {
        let (link, random) = (self.config.link(path), &mut self.random);
        let path = &self.paths[index(path)];
        path.arrival_of_frame(sent_at, link.conditions, link.retransmission, random)
    }

    pub(super) fn datagram_arrivals(&mut self, sent_at: Micros, path: Path) -> [Option<Micros>; 2] {
        let conditions = self.config.link(path).conditions;
        self.paths[index(path)].arrivals_of_datagram(sent_at, conditions, &mut self.random)
    }

    /// Returns the time at which a host gets the response to its next packet on a path.
    pub(super) fn next_response(&mut self, now: Micros, (from, to): Path) -> Micros {
        let keep_alive = if from.is_server() && to.is_server() {
            PEER_KEEP_ALIVE
        } else {
            PLAYER_KEEP_ALIVE
        };
        let conditions = self.config.link((from, to)).conditions;
        let sent_at = now + Micros(self.random.below(keep_alive.0));
        [(from, to), (to, from)].iter().fold(sent_at, |at, path| {
            self.paths[index(*path)].arrival(at, conditions, &mut self.random)
        })
    }

    /// Returns 50 to 100 % of the idle timeout, because the last packet has arrived earlier.
    pub(super) fn time_until_timeout(&mut self, path: Path) -> Micros {
        let idle = self.config.link(path).idle_timeout.0;
        Micros(self.random.between([idle / 2, idle]))
    }
}
