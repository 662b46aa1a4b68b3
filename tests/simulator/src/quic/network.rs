//! A simulated UDP network below the real transport, in tokio's paused time.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt, io,
    net::{IpAddr, SocketAddr},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, Waker},
};

use synced_protocol::{id::mix, time::Micros};
use synced_testbed::{
    Bottleneck, Due, EventQueue, NetworkConditions, NetworkPath, Purpose, Random,
};
use synced_transport::{PacketNetwork, PacketSocket};
use tokio::{
    sync::Notify,
    time::{Duration, Instant, sleep_until},
};

/// Sockets that bind to port 0 get ports above this number.
const EPHEMERAL_PORTS_FROM: u16 = 40_000;

/// The network of one run.
#[derive(Debug)]
pub struct SimulatedPacketNetwork {
    seed: u64,
    started_at: Instant,
    path: NetworkPath,
    state: Mutex<NetworkState>,
    /// Wakes [`run`](Self::run) after a packet was sent.
    packet_sent: Notify,
}

#[derive(Debug)]
struct NetworkState {
    inboxes: BTreeMap<SocketAddr, Inbox>,
    /// A random stream for each path, so that the order of packets on different paths does not
    /// matter.
    random_streams: BTreeMap<(SocketAddr, SocketAddr), Random>,
    last_ports: BTreeMap<IpAddr, u16>,
    /// The number of the last created socket.
    last_socket: u64,
    /// Hosts that can neither send nor receive.
    isolated: BTreeSet<IpAddr>,
    conditions: NetworkConditions,
    /// The links through which hosts receive.
    bottlenecks: BTreeMap<IpAddr, Bottleneck>,
    in_flight: EventQueue<InFlightPacket>,
    packets: Vec<SentPacket>,
}

#[derive(Debug, Default)]
struct Inbox {
    /// The socket's number.
    socket: u64,
    arrived: VecDeque<(SocketAddr, Vec<u8>)>,
    reader: Option<Waker>,
}

#[derive(Debug)]
struct InFlightPacket {
    from: SocketAddr,
    to: SocketAddr,
    packet: Vec<u8>,
}

/// A sent packet, without its contents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SentPacket {
    /// Virtual time.
    pub at: Micros,
    /// The sender.
    pub from: SocketAddr,
    /// The receiver.
    pub to: SocketAddr,
    /// Size in bytes.
    pub bytes: usize,
}

impl SentPacket {
    /// Returns a hash of the sender and the receiver.
    #[must_use]
    pub fn path_hash(&self, seed: u64) -> u64 {
        path_hash(seed, self.from, self.to)
    }
}

impl SimulatedPacketNetwork {
    /// A network with the same path between all hosts.
    #[must_use]
    pub fn new(seed: u64, path: NetworkPath, conditions: NetworkConditions) -> Arc<Self> {
        Arc::new(Self {
            seed,
            started_at: Instant::now(),
            path,
            state: Mutex::new(NetworkState {
                inboxes: BTreeMap::new(),
                random_streams: BTreeMap::new(),
                last_ports: BTreeMap::new(),
                last_socket: 0,
                isolated: BTreeSet::new(),
                conditions,
                bottlenecks: BTreeMap::new(),
                in_flight: EventQueue::new(),
                packets: Vec::new(),
            }),
            packet_sent: Notify::new(),
        })
    }

    /// Returns one host's view of the network.
    #[must_use]
    pub fn host(self: &Arc<Self>, ip: IpAddr) -> Arc<dyn PacketNetwork> {
        let network = self.clone();
        Arc::new(HostNetwork { network, ip })
    }

    /// Isolates a host, or reconnects it.
    pub fn isolate(&self, ip: IpAddr, is_isolated: bool) {
        let mut state = self.state();
        if is_isolated {
            state.isolated.insert(ip);
        } else {
            state.isolated.remove(&ip);
        }
    }

    /// Changes the conditions for later packets.
    pub fn set_conditions(&self, conditions: NetworkConditions) {
        self.state().conditions = conditions;
    }

    /// Makes all later packets to a host pass through a bottleneck.
    pub fn limit(&self, ip: IpAddr, bottleneck: Bottleneck) {
        self.state().bottlenecks.insert(ip, bottleneck);
    }

    /// Kills a host's process: its sockets no longer work.
    pub fn kill(&self, ip: IpAddr) {
        self.state().inboxes.retain(|address, _| address.ip() != ip);
    }

    /// Returns all sent packets, sorted by time, sender and receiver. The order of simultaneous
    /// packets depends on the clients' threads and is irrelevant.
    #[must_use]
    pub fn packets(&self) -> Vec<SentPacket> {
        let mut packets = self.state().packets.clone();
        packets.sort_by_key(|packet| (packet.at, packet.from, packet.to));
        packets
    }

    /// Delivers packets until the task is aborted.
    pub async fn run(self: Arc<Self>) {
        loop {
            let next = self.deliver();
            let at = self.started_at + Duration::from_micros(next.0);
            tokio::select! {
                biased;
                () = self.packet_sent.notified() => {}
                () = sleep_until(at) => {}
            }
        }
    }

    /// Delivers the packets that are due, and returns the time of the next delivery.
    fn deliver(&self) -> Micros {
        let now = self.now();
        let mut state = self.state();
        while let Some((_, due)) = state.in_flight.pop(now) {
            if let Due::Event(packet) = due {
                state.deliver(packet);
            }
        }
        state.in_flight.next().unwrap_or(now + Micros::from_secs(1))
    }

    fn send(&self, socket: &SimulatedSocket, to: SocketAddr, packet: &[u8]) {
        let (now, from) = (self.now(), socket.address);
        let mut state = self.state();
        if state.inbox_of(socket).is_none() {
            return;
        }
        state.packets.push(SentPacket {
            at: now,
            from,
            to,
            bytes: packet.len(),
        });
        if state.isolated.contains(&from.ip()) {
            return;
        }
        let bottleneck = state.bottlenecks.get_mut(&to.ip());
        let Some(now) = bottleneck.map_or(Some(now), |link| link.transmit(now, packet.len()))
        else {
            return;
        };
        let (seed, conditions) = (self.seed, state.conditions);
        let random = state.random_streams.entry((from, to));
        let random =
            random.or_insert_with(|| Random::new(path_hash(seed, from, to), Purpose::Network));
        let arrivals = self.path.arrivals_of_datagram(now, conditions, random);
        for at in arrivals.into_iter().flatten() {
            let packet = packet.to_vec();
            state
                .in_flight
                .schedule(at, InFlightPacket { from, to, packet });
        }
        self.packet_sent.notify_one();
    }

    fn now(&self) -> Micros {
        let passed = Instant::now().duration_since(self.started_at);
        Micros(u64::try_from(passed.as_micros()).unwrap_or(u64::MAX))
    }

    fn state(&self) -> MutexGuard<'_, NetworkState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn path_hash(seed: u64, from: SocketAddr, to: SocketAddr) -> u64 {
    [from, to].into_iter().fold(seed, |hash, address| {
        let ip = match address.ip() {
            IpAddr::V4(ip) => u64::from(ip.to_bits()),
            IpAddr::V6(ip) => ip.to_bits() as u64,
        };
        mix(mix(hash ^ ip) ^ u64::from(address.port()))
    })
}

impl NetworkState {
    fn inbox_of(&mut self, socket: &SimulatedSocket) -> Option<&mut Inbox> {
        let inbox = self.inboxes.get_mut(&socket.address);
        inbox.filter(|inbox| inbox.socket == socket.number)
    }

    fn deliver(&mut self, packet: InFlightPacket) {
        let InFlightPacket { from, to, packet } = packet;
        if self.isolated.contains(&to.ip()) {
            return;
        }
        if let Some(inbox) = self.inboxes.get_mut(&to) {
            inbox.arrived.push_back((from, packet));
            if let Some(reader) = inbox.reader.take() {
                reader.wake();
            }
        }
    }
}

#[derive(Debug)]
struct HostNetwork {
    network: Arc<SimulatedPacketNetwork>,
    ip: IpAddr,
}

impl PacketNetwork for HostNetwork {
    fn bind(&self, address: SocketAddr) -> io::Result<Arc<dyn PacketSocket>> {
        let mut state = self.network.state();
        let port = match address.port() {
            0 => {
                let last = state
                    .last_ports
                    .entry(self.ip)
                    .or_insert(EPHEMERAL_PORTS_FROM);
                *last += 1;
                *last
            }
            port => port,
        };
        let address = SocketAddr::new(self.ip, port);
        if state.inboxes.contains_key(&address) {
            return Err(io::ErrorKind::AddrInUse.into());
        }
        state.last_socket += 1;
        let number = state.last_socket;
        let inbox = Inbox {
            socket: number,
            ..Inbox::default()
        };
        state.inboxes.insert(address, inbox);
        let network = self.network.clone();
        Ok(Arc::new(SimulatedSocket {
            network,
            address,
            number,
        }))
    }

    fn seed(&self) -> [u8; 32] {
        let address = SocketAddr::new(self.ip, 0);
        let mut random = Random::new(
            path_hash(self.network.seed, address, address),
            Purpose::Logic,
        );
        let mut seed = [0; 32];
        for word in seed.chunks_mut(8) {
            word.copy_from_slice(&random.next_u64().to_le_bytes());
        }
        seed
    }
}

struct SimulatedSocket {
    network: Arc<SimulatedPacketNetwork>,
    address: SocketAddr,
    number: u64,
}

impl fmt::Debug for SimulatedSocket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SimulatedSocket({})", self.address)
    }
}

impl PacketSocket for SimulatedSocket {
    fn local_addr(&self) -> SocketAddr {
        self.address
    }

    fn send(&self, to: SocketAddr, packet: &[u8]) {
        self.network.send(self, to, packet);
    }

    fn poll_receive(&self, cx: &mut Context<'_>) -> Poll<(SocketAddr, Vec<u8>)> {
        let mut state = self.network.state();
        let Some(inbox) = state.inbox_of(self) else {
            return Poll::Pending;
        };
        match inbox.arrived.pop_front() {
            Some(arrived) => Poll::Ready(arrived),
            None => {
                inbox.reader = Some(cx.waker().clone());
                Poll::Pending
            }
        }
    }
}

impl Drop for SimulatedSocket {
    fn drop(&mut self) {
        let mut state = self.network.state();
        if state.inbox_of(self).is_some() {
            state.inboxes.remove(&self.address);
        }
    }
}
