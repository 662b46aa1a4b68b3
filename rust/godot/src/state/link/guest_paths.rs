//! Passes the addresses and round-trip times of a hosting game's guests to the main thread.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
        mpsc::{self, Receiver, Sender},
    },
};

use synced_protocol::{
    id::PlayerId,
    link::{ConnectionId, Event, Logic, Measurement, Output},
    time::Micros,
};
use synced_server_core::Server;
use synced_transport::stopwatch;

#[derive(Debug)]
struct GuestPath {
    address: SocketAddr,
    round_trip_us: AtomicU64,
}

type Paths<K> = BTreeMap<K, Arc<GuestPath>>;

/// A server that reports to [`GuestPaths`]. A guest is reported before its welcome is sent, so its
/// address precedes all of its messages.
#[derive(Debug)]
pub(crate) struct ObservedServer {
    server: Server,
    version: u64,
    connections: Paths<ConnectionId>,
    /// Includes the players who are reconnecting.
    players: Paths<PlayerId>,
    reports: Sender<Paths<PlayerId>>,
}

/// The main thread's copy of the paths.
#[derive(Debug)]
pub(crate) struct GuestPaths {
    players: Paths<PlayerId>,
    reports: Receiver<Paths<PlayerId>>,
}

impl ObservedServer {
    pub(crate) fn new(mut server: Server) -> (Self, GuestPaths) {
        server.observe_tasks(stopwatch::switch);
        let (sender, receiver) = mpsc::channel();
        let observed = Self {
            server,
            version: 0,
            connections: Paths::new(),
            players: Paths::new(),
            reports: sender,
        };
        (
            observed,
            GuestPaths {
                players: Paths::new(),
                reports: receiver,
            },
        )
    }

    fn report(&mut self) {
        let mut known = std::mem::take(&mut self.connections);
        self.players
            .retain(|player, _| self.server.world().player(*player).is_some());
        for (player, connection, address) in self.server.connected_players() {
            let path = known.remove(&connection).unwrap_or_else(|| {
                Arc::new(GuestPath {
                    address,
                    round_trip_us: AtomicU64::new(0),
                })
            });
            self.connections.insert(connection, path.clone());
            self.players.insert(player, path);
        }
        _ = self.reports.send(self.players.clone());
    }
}

impl Logic for ObservedServer {
    fn handle(&mut self, now: Micros, event: Event) {
        if let Event::Measured(Measurement::Path { connection, stats }) = &event
            && let Some(path) = self.connections.get(connection)
        {
            path.round_trip_us.store(stats.round_trip.0, Relaxed);
        }
        self.server.handle(now, event);
        stopwatch::deliver(now, &mut self.server);
        let version = self.server.connected_players_version();
        if std::mem::replace(&mut self.version, version) != version {
            self.report();
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.server.poll_output()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        self.server.poll_deadline()
    }

    fn is_finished(&self) -> bool {
        self.server.is_finished()
    }
}

impl GuestPaths {
    /// Takes the server's reports.
    pub(super) fn update(&mut self) {
        if let Some(players) = self.reports.try_iter().last() {
            self.players = players;
        }
    }

    /// The address and the round-trip time, which is zero until it has been measured.
    pub(super) fn get(&mut self, player: PlayerId) -> Option<(SocketAddr, Micros)> {
        self.update();
        let path = self.players.get(&player)?;
        Some((path.address, Micros(path.round_trip_us.load(Relaxed))))
    }
}
