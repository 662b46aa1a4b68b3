//! Runs many players of one server on one thread, at a fraction of the cost of real clients.
//!
//! A client has a socket, a timer and several tasks, and would cost more CPU time than its server.
//! Here one loop drives the same QUIC connections. It polls its sockets, so the server does not pay
//! for waking it, as it would not for players on other machines.

mod connection;

use std::{
    net::{Ipv4Addr, SocketAddr, UdpSocket},
    sync::{
        Arc,
        mpsc::{self, RecvTimeoutError},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use quinn_proto::{
    ClientConfig, DatagramEvent, Endpoint, EndpointConfig, RandomConnectionIdGenerator,
};
use socket2::SockRef;
use synced_harness::{Failure, Outcome, traffic::Traffic};
use synced_protocol::{limits::MAX_UDP_PAYLOAD_BYTES, link::Logic};
use synced_transport::{
    ClientEndpoint, ClientEndpointConfig, ServerAddress, limits::SOCKET_BUFFER_BYTES,
};

use self::connection::PlayerConnection;

/// So few players share a socket that connection IDs of one byte tell them apart. Those of real
/// clients are empty.
const PLAYERS_PER_SOCKET: usize = 16;
const SLEEP_MAX: Duration = Duration::from_micros(700);
/// The loop sleeps at least this long, so that each wake-up serves several players.
const SLEEP_MIN: Duration = Duration::from_micros(200);

/// The thread ends when this is dropped.
pub(super) struct Generator<L> {
    commands: mpsc::Sender<Command<L>>,
    thread: Option<JoinHandle<Outcome>>,
}

enum Command<L> {
    Add(Box<L>),
    Report(mpsc::Sender<Vec<Traffic>>),
}

impl<L: Logic + Send + 'static> Generator<L> {
    /// Starts a thread with this name for the players of a server on this machine.
    pub(super) fn start(name: &str, address: ServerAddress) -> Outcome<Self> {
        let server = SocketAddr::from((Ipv4Addr::LOCALHOST, address.hosts()[0].port()));
        let client = ClientEndpoint::new(ClientEndpointConfig::new(address));
        let config = client
            .and_then(|client| client.quic_config(server.ip()))
            .map_err(Failure::new)?;
        let (commands, received) = mpsc::channel();
        let thread = thread::Builder::new()
            .name(name.to_owned())
            .spawn(move || run(&received, server, &config));
        Ok(Self {
            commands,
            thread: Some(thread.map_err(Failure::new)?),
        })
    }

    pub(super) fn add(&mut self, player: L) -> Outcome {
        self.commands
            .send(Command::Add(Box::new(player)))
            .map_err(|_| self.failure())
    }

    /// Returns the traffic of each player, in the order in which they were added.
    pub(super) fn traffic(&mut self) -> Outcome<Vec<Traffic>> {
        let (sender, report) = mpsc::channel();
        let sent = self.commands.send(Command::Report(sender)).ok();
        sent.and_then(|()| report.recv().ok())
            .ok_or_else(|| self.failure())
    }

    fn failure(&mut self) -> Failure {
        let failure = self
            .thread
            .take()
            .and_then(|thread| thread.join().ok()?.err());
        failure.unwrap_or_else(|| Failure::new("the load generator has stopped"))
    }
}

fn run<L: Logic>(
    commands: &mpsc::Receiver<Command<L>>,
    server: SocketAddr,
    config: &ClientConfig,
) -> Outcome {
    let (mut sockets, mut packet) = (Vec::<SharedSocket<L>>::new(), Vec::new());
    loop {
        sockets
            .iter_mut()
            .try_for_each(|socket| socket.run_timers(&mut packet))?;
        sockets
            .iter_mut()
            .try_for_each(|socket| socket.receive(&mut packet))?;
        let due_at = sockets.iter().flat_map(|socket| &socket.due_at).min();
        let sleep = due_at.map_or(SLEEP_MAX, |at| at.saturating_duration_since(Instant::now()));
        match commands.recv_timeout(sleep.clamp(SLEEP_MIN, SLEEP_MAX)) {
            Ok(Command::Add(player)) => {
                let open = sockets.pop_if(|socket| socket.players.len() < PLAYERS_PER_SOCKET);
                let mut socket = open
                    .map_or_else(|| SharedSocket::open(server), Ok)
                    .map_err(Failure::new)?;
                socket.connect(player, config.clone())?;
                sockets.push(socket);
            }
            Ok(Command::Report(sender)) => {
                let players = sockets.iter().flat_map(|socket| &socket.players);
                sender
                    .send(players.map(PlayerConnection::traffic).collect())
                    .map_err(Failure::new)?;
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        }
    }
}

struct SharedSocket<L> {
    socket: UdpSocket,
    server: SocketAddr,
    endpoint: Endpoint,
    /// No connection is removed, so its handle is its index.
    players: Vec<PlayerConnection<L>>,
    due_at: Vec<Instant>,
}

impl<L: Logic> SharedSocket<L> {
    fn open(server: SocketAddr) -> std::io::Result<Self> {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        socket.connect(server)?;
        socket.set_nonblocking(true)?;
        SockRef::from(&socket).set_recv_buffer_size(SOCKET_BUFFER_BYTES)?;
        let mut config = EndpointConfig::default();
        config.cid_generator(|| Box::new(RandomConnectionIdGenerator::new(1)));
        Ok(Self {
            socket,
            server,
            endpoint: Endpoint::new(Arc::new(config), None, false, None),
            players: Vec::new(),
            due_at: Vec::new(),
        })
    }

    fn connect(&mut self, player: Box<L>, config: ClientConfig) -> Outcome {
        let (now, name) = (Instant::now(), self.server.ip().to_string());
        let (handle, quic) = self
            .endpoint
            .connect(now, config, self.server, &name)
            .map_err(Failure::new)?;
        self.players
            .push(PlayerConnection::new(player, handle, quic));
        self.due_at.push(now);
        Ok(())
    }

    fn run_timers(&mut self, packet: &mut Vec<u8>) -> Outcome {
        let now = Instant::now();
        for index in 0..self.players.len() {
            if self.due_at[index] <= now {
                self.drive(index, packet)?;
            }
        }
        Ok(())
    }

    fn receive(&mut self, packet: &mut Vec<u8>) -> Outcome {
        let mut buffer = [0; MAX_UDP_PAYLOAD_BYTES];
        while let Ok(size) = self.socket.recv(&mut buffer) {
            let event = self.endpoint.handle(
                Instant::now(),
                self.server,
                None,
                None,
                buffer[..size].into(),
                packet,
            );
            if let Some(DatagramEvent::ConnectionEvent(handle, event)) = event {
                self.players[handle.0].receive(event);
                self.drive(handle.0, packet)?;
            }
        }
        Ok(())
    }

    fn drive(&mut self, index: usize, packet: &mut Vec<u8>) -> Outcome {
        // QUIC treats a packet that the system refuses as lost.
        let send = |packet: &[u8]| drop(self.socket.send(packet));
        self.due_at[index] = self.players[index].drive(&mut self.endpoint, packet, send)?;
        Ok(())
    }
}
