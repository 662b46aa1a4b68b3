//! Simulates a server and its players in virtual time, over links with latency, jitter and loss.

use std::{
    cell::RefCell,
    net::Ipv4Addr,
    ops::{Deref, DerefMut},
    rc::Rc,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use synced_client::{NetworkSession, Session, SessionChannel, SessionConfig, session_channel};
use synced_protocol::{
    id::{PlayerId, ServerId},
    link::{Event, Logic, Output},
    live::Datagram,
    message::JoinKey,
    time::Micros,
};
use synced_server_core::{Server, ServerConfig};
use synced_testbed::{EventLoop, NetworkConditions, Purpose, Random, Timeouts};
use synced_world::World;

use super::{game, mirror::Mirror, ms};

pub const GOOD: NetworkConditions = NetworkConditions {
    delay: Micros::from_millis(5),
    ..NetworkConditions::CALM
};
pub const BAD: NetworkConditions = NetworkConditions {
    delay: Micros::from_millis(20),
    jitter: Micros::from_millis(15),
    loss_ppm: 100_000,
    ..NetworkConditions::CALM
};
pub const EPOCH_OFFSET: Micros = Micros::from_secs(1_700_000_000);
const SERVER: ServerId = ServerId(1);
const TIMEOUTS: Timeouts = Timeouts {
    idle: Micros::from_millis(300),
    connect: Micros::ZERO,
};
const UP: usize = 0;
const DOWN: usize = 1;

/// Decides whether a datagram is delivered. The first argument is the player's index.
pub type Filter = Box<dyn FnMut(usize, &Datagram<'_>) -> bool>;

pub struct Network {
    event_loop: EventLoop<Server, Player>,
    filters: Rc<RefCell<[Filter; 2]>>,
    pub random: Random,
}

impl Deref for Network {
    type Target = EventLoop<Server, Player>;

    fn deref(&self) -> &Self::Target {
        &self.event_loop
    }
}

impl DerefMut for Network {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.event_loop
    }
}

impl Network {
    pub fn new(conditions: NetworkConditions, seed: u64) -> Self {
        Self::with_server(conditions, seed, server_config())
    }

    pub fn with_server(conditions: NetworkConditions, seed: u64, config: ServerConfig) -> Self {
        let mut event_loop = EventLoop::new(seed, conditions, TIMEOUTS);
        event_loop.add_server(Vec::new());
        event_loop.start_with(SERVER, |_, _| Server::new(config, [1; 32]).unwrap());
        let pass_all = || -> Filter { Box::new(|_, _| true) };
        Self {
            event_loop,
            filters: Rc::new(RefCell::new([pass_all(), pass_all()])),
            random: Random::new(seed, Purpose::Players),
        }
    }

    /// Filters the datagrams that players send.
    pub fn set_filter(&self, filter: Filter) {
        self.filters.borrow_mut()[UP] = filter;
    }

    /// Filters the datagrams that players receive.
    pub fn set_filter_down(&self, filter: Filter) {
        self.filters.borrow_mut()[DOWN] = filter;
    }

    pub fn set_server_reachable(&mut self, is_reachable: bool) {
        self.machine_mut(SERVER).is_reachable = is_reachable;
    }

    pub fn server_world(&self) -> &World {
        self.server(SERVER).world()
    }

    /// Adds a player who connects at once.
    pub fn join(&mut self, name: &str) -> usize {
        self.join_with(SessionConfig::new(game(), name))
    }

    pub fn join_with(&mut self, config: SessionConfig) -> usize {
        let (index, woken) = (self.clients().len(), Arc::new(AtomicBool::new(false)));
        let wake = woken.clone();
        let session = Session::new(config, JoinKey([index as u8; 16]), self.random.next_u64());
        let (channel, session) =
            session_channel(session, move || wake.store(true, Ordering::Relaxed));
        let player = Player {
            channel,
            session,
            game: Mirror::default(),
            reads: true,
            index,
            woken,
            filters: self.filters.clone(),
        };
        let ahead = Micros(self.random.below(1_000_000_000));
        self.add_client(player, Ipv4Addr::LOCALHOST, ahead)
    }

    /// Adds players and waits until they have joined.
    pub fn joined<const N: usize>(&mut self, names: [&str; N]) -> [PlayerId; N] {
        let indices = names.map(|name| self.join(name));
        self.run_for(ms(1_500));
        indices.map(|index| self.client(index).game.player())
    }

    /// Ends the current frame of every game, then advances virtual time.
    pub fn run_for(&mut self, span: Micros) {
        let players = self.clients().len();
        for index in 0..players {
            self.act_as_client(index, |player, _| player.run_frame());
        }
        self.run(span);
    }

    /// Breaks all connections of a player. Both ends notice after the idle timeout.
    pub fn break_connections(&mut self, player: usize) {
        self.break_connections_after(player, TIMEOUTS.idle);
    }

    /// Replaces the server with one that has an empty world.
    pub fn restart_server(&mut self) {
        self.kill(SERVER);
        self.start_with(SERVER, |_, _| {
            Server::new(server_config(), [2; 32]).unwrap()
        });
    }

    /// Asserts that the replica and the game of every player equal the server's world.
    pub fn assert_all_agree(&self) {
        let world = self.server_world();
        for player in self.clients().filter(|player| player.game.ended.is_none()) {
            assert_eq!(
                player.session.session().world().map(World::digest),
                Some(world.digest())
            );
            player.game.assert_equals(world);
        }
    }
}

/// A session, and a game that uses it through a channel.
pub struct Player {
    pub channel: SessionChannel,
    pub session: NetworkSession,
    pub game: Mirror,
    /// Whether the game reads its events.
    pub reads: bool,
    index: usize,
    woken: Arc<AtomicBool>,
    filters: Rc<RefCell<[Filter; 2]>>,
}

impl Player {
    fn run_frame(&mut self) {
        while self.reads
            && let Some(event) = self.channel.next_event()
        {
            self.game.apply(event);
        }
        self.channel.flush();
    }

    fn passes(&self, direction: usize, bytes: &[u8]) -> bool {
        self.filters.borrow_mut()[direction](self.index, &Datagram::decode(bytes).unwrap())
    }
}

impl Logic for Player {
    fn handle(&mut self, now: Micros, event: Event) {
        if !matches!(&event, Event::Datagram { bytes, .. } if !self.passes(DOWN, bytes)) {
            self.woken.store(false, Ordering::Relaxed);
            self.session.handle(now, event);
            self.run_frame();
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        loop {
            match self.session.poll_output()? {
                Output::Datagram { bytes, .. } if !self.passes(UP, &bytes) => {}
                output => return Some(output),
            }
        }
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let woken = self.woken.load(Ordering::Relaxed).then_some(Micros::ZERO);
        woken.or_else(|| self.session.poll_deadline())
    }

    fn is_finished(&self) -> bool {
        self.session.is_finished()
    }
}

pub fn server_config() -> ServerConfig {
    ServerConfig {
        epoch_offset: EPOCH_OFFSET,
        ..ServerConfig::new(game())
    }
}
