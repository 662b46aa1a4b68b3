//! The server that visitors join: in virtual time, or as a real process.

use std::{
    net::Ipv4Addr,
    thread,
    time::{Duration, Instant},
};

use synced_client::{Session, SessionConfig};
use synced_harness::{
    Failure, Outcome,
    cluster::SyncedCluster,
    traffic::{IP_UDP_HEADER_BYTES, Traffic},
};
use synced_protocol::{
    link::Logic,
    message::{Game, JoinKey},
    sketch::Epsilon,
    time::Micros,
};
use synced_server_core::{Server, ServerConfig, config::SKETCH_LIFETIME};
use synced_testbed::{EventLoop, NetworkConditions, Timeouts};
use synced_transport::{ClientEndpoint, ClientEndpointConfig, Waker};
use synced_world::World;

use super::visitor::{Visit, Visitor, Work, cpu_s};
use crate::setup::Setup;

/// The one-way delay in virtual time.
const DELAY: Micros = Micros::from_millis(10);
const TIMEOUTS: Timeouts = Timeouts {
    idle: Micros::from_secs(5),
    connect: Micros::from_secs(1),
};
/// The time in which a server handles a departure.
const PAUSE: Micros = Micros::from_secs(1);
const VISIT_TIME_MAX: Micros = Micros::from_secs(300);
const POLL: Duration = Duration::from_millis(10);

fn new_session(game: &Game, number: usize, offered: Option<World>) -> Session {
    let key = JoinKey((number as u128 + 1).to_le_bytes());
    let mut session = Session::new(SessionConfig::new(game.clone(), "visitor"), key, 1);
    offered
        .into_iter()
        .for_each(|world| session.offer_world(world));
    session
}

pub(super) struct VirtualStage {
    event_loop: EventLoop<Server, Visitor>,
    game: Game,
}

impl VirtualStage {
    pub(super) fn start(setup: &Setup, epsilon: Epsilon) -> Outcome<Self> {
        let conditions = NetworkConditions {
            delay: DELAY,
            ..NetworkConditions::CALM
        };
        let mut event_loop = EventLoop::new(1, conditions, TIMEOUTS);
        let config = ServerConfig {
            epsilon,
            ..ServerConfig::new(setup.game())
        };
        let server = Server::new(config, [7; 32]).map_err(Failure::new)?;
        let id = event_loop.add_server(Vec::new());
        event_loop.start_with(id, |_, _| server);
        Ok(Self {
            event_loop,
            game: setup.game(),
        })
    }

    /// Waits until the server has dropped its sketch, so that the next visitor gets a new key.
    pub(super) fn outlive_key(&mut self) {
        self.event_loop.run(SKETCH_LIFETIME + PAUSE);
    }

    pub(super) fn visit(&mut self, offered: Option<World>, work: Work) -> Outcome<Visit> {
        let event_loop = &mut self.event_loop;
        let session = new_session(&self.game, event_loop.clients().len(), offered);
        let client = event_loop.add_client(
            Visitor::new(session, work),
            Ipv4Addr::LOCALHOST,
            Micros::ZERO,
        );
        let end = event_loop.now() + VISIT_TIME_MAX;
        let (mut server_cpu_s, mut step_max_s) = (0.0, 0.0_f64);
        while !event_loop.client(client).is_finished() {
            let (steps, began_s) = (event_loop.client(client).steps(), cpu_s());
            if !event_loop.step(end) {
                break;
            }
            let (visitor, spent_s) = (event_loop.client(client), cpu_s() - began_s);
            // Each step belongs to either the visitor or the server.
            if visitor.is_joining() && visitor.steps() == steps {
                server_cpu_s += spent_s;
                step_max_s = step_max_s.max(spent_s);
            }
        }
        event_loop.run(PAUSE);
        let mut visit = event_loop.client_mut(client).take_visit()?;
        (visit.cost.server_cpu_s, visit.cost.server_step_max_s) = (server_cpu_s, step_max_s);
        Ok(visit)
    }
}

pub(super) struct RealStage {
    cluster: SyncedCluster,
    game: Game,
    visits: usize,
}

impl RealStage {
    pub(super) fn start(setup: &Setup) -> Outcome<Self> {
        Ok(Self {
            cluster: SyncedCluster::start_temporary(&setup.cluster_for_rooms()?.servers(1))?,
            game: setup.game(),
            visits: 0,
        })
    }

    pub(super) fn visit(&mut self, offered: Option<World>, work: Work) -> Outcome<Visit> {
        self.visits += 1;
        let config = ClientEndpointConfig::new(self.cluster.address()?);
        let endpoint = ClientEndpoint::new(config).map_err(Failure::new)?;
        let session = new_session(&self.game, self.visits, offered);
        let (visitor, stats) = (Visitor::new(session, work), endpoint.stats());
        let network = endpoint
            .spawn(visitor, Waker::new())
            .map_err(Failure::new)?;
        let deadline = Instant::now() + Duration::from_micros(VISIT_TIME_MAX.0);
        while !network.is_finished() && Instant::now() < deadline {
            thread::sleep(POLL);
        }
        if !network.is_finished() {
            network.stop();
        }
        let mut visit = network.join().map_err(Failure::new)?.take_visit()?;
        let traffic = Traffic::from(stats.counters());
        let packets = traffic.datagrams_sent + traffic.datagrams_received;
        visit.cost.ip_bytes =
            traffic.bytes_sent + traffic.bytes_received + packets * IP_UDP_HEADER_BYTES;
        Ok(visit)
    }
}
