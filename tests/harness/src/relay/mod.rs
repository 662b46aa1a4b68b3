//! A UDP relay that emulates a bad network: packet loss, delay, jitter and reordering, repeatable
//! by seed.

mod counts;
mod delay_queue;
mod network;

use std::{
    io,
    net::{Ipv4Addr, SocketAddr, UdpSocket},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use crate::{Failure, Outcome};

pub use counts::PacketCounts;
pub use network::{Loss, Network};

use counts::PacketCounters;
use delay_queue::{DelayQueue, POLL};
use network::PacketFates;

/// The largest packet that is relayed.
const PACKET_BYTES_MAX: usize = 64 * 1024;

/// Relays packets between one client and a server. Dropping it stops the relay.
#[derive(Debug)]
pub struct Relay {
    address: SocketAddr,
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

/// The traffic through a relay, by direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Traffic {
    /// Sent by the client.
    pub up: PacketCounts,
    /// Sent by the server.
    pub down: PacketCounts,
}

/// The state that all threads share.
#[derive(Debug)]
struct Shared {
    network: Mutex<Network>,
    /// The client's address, from its latest packet.
    client: Mutex<Option<SocketAddr>>,
    stop: AtomicBool,
    up: Direction,
    down: Direction,
}

/// The state of one direction.
#[derive(Debug)]
struct Direction {
    delay_queue: DelayQueue,
    counters: PacketCounters,
}

/// One thread of one direction.
struct DirectionThread {
    from: UdpSocket,
    to: UdpSocket,
    is_up: bool,
    shared: Arc<Shared>,
}

impl Relay {
    /// Starts a relay in front of `server`.
    ///
    /// # Errors
    /// Fails if the sockets cannot be created.
    pub fn start(server: SocketAddr, network: Network, seed: u64) -> Outcome<Self> {
        Self::run(server, network, seed).map_err(Failure::of("cannot create the relay's sockets"))
    }

    /// Returns the address that the client connects to.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Changes the network conditions for later packets.
    pub fn set_network(&self, network: Network) {
        *lock(&self.shared.network) = network;
    }

    /// The traffic so far.
    #[must_use]
    pub fn traffic(&self) -> Traffic {
        Traffic {
            up: self.shared.up.counters.read(),
            down: self.shared.down.counters.read(),
        }
    }

    fn run(server: SocketAddr, network: Network, seed: u64) -> io::Result<Self> {
        let near = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        let far = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        far.connect(server)?;
        for socket in [&near, &far] {
            socket.set_read_timeout(Some(POLL))?;
        }
        let shared = Arc::new(Shared {
            network: Mutex::new(network),
            client: Mutex::default(),
            stop: AtomicBool::default(),
            up: Direction::new(),
            down: Direction::new(),
        });
        let mut threads = Vec::new();
        for (from, to, is_up) in [(&near, &far, true), (&far, &near, false)] {
            let direction_thread = || -> io::Result<DirectionThread> {
                Ok(DirectionThread {
                    from: from.try_clone()?,
                    to: to.try_clone()?,
                    is_up,
                    shared: Arc::clone(&shared),
                })
            };
            let fates = PacketFates::new(seed.wrapping_mul(2).wrapping_add(is_up.into()));
            let (receiving, delivering) = (direction_thread()?, direction_thread()?);
            threads.push(thread::spawn(move || receiving.receive(fates)));
            threads.push(thread::spawn(move || delivering.deliver()));
        }
        Ok(Self {
            address: near.local_addr()?,
            shared,
            threads,
        })
    }
}

impl Traffic {
    /// The traffic since an earlier reading.
    #[must_use]
    pub const fn since(self, earlier: Self) -> Self {
        Self {
            up: self.up.since(earlier.up),
            down: self.down.since(earlier.down),
        }
    }
}

impl Direction {
    fn new() -> Self {
        Self {
            delay_queue: DelayQueue::new(),
            counters: PacketCounters::default(),
        }
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.shared.stop.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

impl DirectionThread {
    fn receive(self, mut fates: PacketFates) {
        let mut buffer = vec![0; PACKET_BYTES_MAX];
        while !self.is_over() {
            // Either the read timed out or the other side is gone. Its peer detects the latter by
            // itself.
            let Ok((length, sender)) = self.from.recv_from(&mut buffer) else {
                continue;
            };
            if self.is_up {
                *lock(&self.shared.client) = Some(sender);
            }
            let fate = fates.next(&lock(&self.shared.network));
            self.direction().counters.count(length, fate.is_none());
            match fate {
                None => {}
                Some(Duration::ZERO) => self.pass(&buffer[..length]),
                Some(delay) => self.direction().delay_queue.push(delay, &buffer[..length]),
            }
        }
    }

    fn deliver(self) {
        while !self.is_over() {
            if let Some(packet) = self.direction().delay_queue.pop() {
                self.pass(&packet);
            }
        }
    }

    /// A packet that cannot be sent is lost, as on any network.
    fn pass(&self, packet: &[u8]) {
        let client = *lock(&self.shared.client);
        let _ = match (self.is_up, client) {
            (true, _) => self.to.send(packet),
            (false, Some(client)) => self.to.send_to(packet, client),
            (false, None) => Ok(0),
        };
    }

    fn direction(&self) -> &Direction {
        if self.is_up {
            &self.shared.up
        } else {
            &self.shared.down
        }
    }

    fn is_over(&self) -> bool {
        self.shared.stop.load(Ordering::Relaxed)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates a server, a relay in front of it, and a client whose first packet has arrived.
    fn connected(network: Network) -> (UdpSocket, Relay, UdpSocket, SocketAddr) {
        let server = UdpSocket::bind("127.0.0.1:0").unwrap();
        let relay = Relay::start(server.local_addr().unwrap(), network, 1).unwrap();
        let client = UdpSocket::bind("127.0.0.1:0").unwrap();
        client.send_to(b"question", relay.address()).unwrap();
        let mut buffer = [0; 20];
        let (length, from) = server.recv_from(&mut buffer).unwrap();
        assert_eq!(&buffer[..length], b"question");
        (server, relay, client, from)
    }

    #[test]
    fn packets_pass_both_ways_and_are_counted_with_their_headers() {
        let (server, relay, client, from) = connected(Network::default());
        server.send_to(b"answer", from).unwrap();
        let mut buffer = [0; 20];
        let length = client.recv(&mut buffer).unwrap();
        assert_eq!(&buffer[..length], b"answer");
        let counts = |payload_bytes: u64| PacketCounts {
            packets: 1,
            bytes: payload_bytes + 28,
            lost: 0,
            largest_bytes: payload_bytes + 28,
        };
        let expected = Traffic {
            up: counts(8),
            down: counts(6),
        };
        assert_eq!(relay.traffic(), expected);
        assert_eq!(relay.traffic().since(expected).up.bytes, 0);
    }

    #[test]
    fn with_jitter_packets_overtake_one_another_and_all_arrive() {
        let network = Network::default().with_jitter(Duration::from_millis(20));
        let (server, relay, client, _) = connected(network);
        for number in 0..100 {
            client.send_to(&[number], relay.address()).unwrap();
        }
        let mut buffer = [0; 20];
        let mut order: Vec<u8> = (0..100)
            .map(|_| server.recv(&mut buffer).map(|_| buffer[0]).unwrap())
            .collect();
        assert!(!order.is_sorted());
        order.sort_unstable();
        assert_eq!(order, (0..100).collect::<Vec<_>>());
    }

    #[test]
    fn network_conditions_can_change() {
        let (server, relay, client, _) = connected(Network::default());
        server.set_read_timeout(Some(POLL)).unwrap();
        let arrives = |permille: u16| {
            relay.set_network(Network::losing(permille));
            client.send_to(b"x", relay.address()).unwrap();
            server.recv(&mut [0; 20]).is_ok()
        };
        assert!(!arrives(1_000));
        assert!(arrives(0));
        assert_eq!(relay.traffic().up.lost, 1);
    }
}
