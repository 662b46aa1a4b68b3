//! A UDP relay that emulates a bad network with the addon's own [`Link`](synced_transport::Link):
//! loss, delay, jitter, reordering and limited bandwidth, repeatable by seed.

mod counts;
mod direction;
mod mesh;

use std::{
    io,
    net::{Ipv4Addr, SocketAddr, UdpSocket},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
};

use synced_transport::NetworkConditions;

use crate::{Failure, Outcome};

pub use counts::{PacketCounts, Traffic};
pub use mesh::{Mesh, MeshServer};

use direction::{Direction, POLL};

/// The largest packet that is relayed.
const PACKET_BYTES_MAX: usize = 64 * 1024;

/// Relays packets between one client and a server. Dropping it closes its ports, like a machine
/// that fails. It ignores the repeating outages of [`NetworkConditions`].
#[derive(Debug)]
pub struct Relay {
    address: SocketAddr,
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

/// The state that the relay's threads share.
#[derive(Debug)]
struct Shared {
    up: Direction,
    down: Direction,
    is_stopped: AtomicBool,
}

impl Relay {
    /// Starts a relay in front of `server`.
    ///
    /// # Errors
    /// Fails if the sockets cannot be created.
    pub fn start(server: SocketAddr, network: NetworkConditions, seed: u64) -> Outcome<Self> {
        let relay = Self::bind(network, seed);
        let relay = relay.map_err(Failure::of("cannot create the relay's sockets"))?;
        relay.forward_to(server);
        Ok(relay)
    }

    /// Returns the address that the client connects to.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Forwards to another server from now on, as if that server had taken over the address.
    pub fn forward_to(&self, server: SocketAddr) {
        self.shared.up.set_destination(server);
    }

    /// Changes the network conditions for later packets.
    pub fn set_network(&self, network: NetworkConditions) {
        self.shared.up.set_conditions(network);
        self.shared.down.set_conditions(network);
    }

    /// The traffic so far.
    #[must_use]
    pub fn traffic(&self) -> Traffic {
        Traffic {
            up: self.shared.up.counts(),
            down: self.shared.down.counts(),
        }
    }

    fn bind(network: NetworkConditions, seed: u64) -> io::Result<Self> {
        let direction = |number: u64| -> io::Result<Direction> {
            let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
            socket.set_read_timeout(Some(POLL))?;
            let seed = seed.wrapping_mul(2).wrapping_add(number);
            Ok(Direction::new(socket, network, seed))
        };
        let shared = Arc::new(Shared {
            up: direction(1)?,
            down: direction(0)?,
            is_stopped: AtomicBool::new(false),
        });
        let address = shared.down.socket().local_addr()?;
        let steps: [fn(&Shared, &mut [u8]); 4] = [
            Shared::receive_from_client,
            Shared::receive_from_server,
            |shared, _| shared.up.deliver(),
            |shared, _| shared.down.deliver(),
        ];
        let threads = steps.map(|step| {
            let shared = Arc::clone(&shared);
            thread::spawn(move || {
                let mut buffer = vec![0; PACKET_BYTES_MAX];
                while !shared.is_stopped.load(Ordering::Relaxed) {
                    step(&shared, &mut buffer);
                }
            })
        });
        Ok(Self {
            address,
            shared,
            threads: threads.into(),
        })
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.shared.is_stopped.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

/// A failed read has timed out, or the other side is gone. Its peer detects the latter by itself.
impl Shared {
    fn receive_from_client(&self, buffer: &mut [u8]) {
        if let Ok((length, client)) = self.down.socket().recv_from(buffer) {
            self.down.set_destination(client);
            self.up.push(&buffer[..length]);
        }
    }

    fn receive_from_server(&self, buffer: &mut [u8]) {
        if let Ok(length) = self.up.socket().recv(buffer) {
            self.down.push(&buffer[..length]);
        }
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::time::Micros;

    use super::*;

    /// Creates a server, a relay in front of it, and a client whose first packet has arrived.
    fn connected(network: NetworkConditions) -> (UdpSocket, Relay, UdpSocket, SocketAddr) {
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
        let (server, relay, client, from) = connected(NetworkConditions::default());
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
        let network = NetworkConditions::default().with_jitter(Micros::from_millis(20));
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
        let (server, relay, client, _) = connected(NetworkConditions::default());
        server.set_read_timeout(Some(POLL)).unwrap();
        let arrives = |loss: f64| {
            relay.set_network(NetworkConditions::losing(loss));
            client.send_to(b"x", relay.address()).unwrap();
            server.recv(&mut [0; 20]).is_ok()
        };
        assert!(!arrives(1.0));
        assert!(arrives(0.0));
        assert_eq!(relay.traffic().up.lost, 1);
    }
}
