//! Emulates the networks between the servers of a cluster.

use std::{
    io,
    net::{SocketAddr, UdpSocket},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
};

use synced_transport::NetworkConditions;

use super::{
    PACKET_BYTES_MAX,
    direction::{Direction, POLL},
};
use crate::{Failure, Outcome};

/// The two addresses of a server in a [`Mesh`].
#[derive(Debug, Clone, Copy)]
pub struct MeshServer {
    /// The address under which its peers know it. The mesh binds it.
    pub public: SocketAddr,
    /// The address at which it listens for peers.
    pub private: SocketAddr,
}

/// Relays the packets between each pair of servers, and drops those of any other sender, such as an
/// operator. Dropping it closes its ports.
#[derive(Debug)]
pub struct Mesh {
    is_stopped: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl Mesh {
    /// Starts to relay. `network` returns the conditions between the servers with two indices.
    ///
    /// # Errors
    /// Fails if a public address cannot be bound.
    pub fn start(
        servers: &[MeshServer],
        network: impl Fn(usize, usize) -> NetworkConditions,
    ) -> Outcome<Self> {
        let mut mesh = Self {
            is_stopped: Arc::default(),
            threads: Vec::new(),
        };
        let connected = mesh.connect(servers, network);
        connected.map_err(Failure::of("cannot create the sockets between the servers"))?;
        Ok(mesh)
    }

    fn connect(
        &mut self,
        servers: &[MeshServer],
        network: impl Fn(usize, usize) -> NetworkConditions,
    ) -> io::Result<()> {
        let sockets = servers.iter().map(|server| UdpSocket::bind(server.public));
        let sockets: Vec<_> = sockets.collect::<io::Result<_>>()?;
        for (to, receiver) in servers.iter().enumerate() {
            let mut routes = Vec::new();
            for (from, sender) in servers.iter().enumerate().filter(|(from, _)| *from != to) {
                // A packet must come from its sender's public address, or the reply would not.
                let (socket, seed) = (sockets[from].try_clone()?, from * servers.len() + to);
                let direction = Arc::new(Direction::new(socket, network(from, to), seed as u64));
                direction.set_destination(receiver.private);
                routes.push((sender.private, Arc::clone(&direction)));
                self.repeat(move || direction.deliver());
            }
            let (socket, mut buffer) = (sockets[to].try_clone()?, vec![0; PACKET_BYTES_MAX]);
            socket.set_read_timeout(Some(POLL))?;
            self.repeat(move || {
                if let Ok((length, source)) = socket.recv_from(&mut buffer)
                    && let Some((_, direction)) =
                        routes.iter().find(|(address, _)| *address == source)
                {
                    direction.push(&buffer[..length]);
                }
            });
        }
        Ok(())
    }

    fn repeat(&mut self, mut step: impl FnMut() + Send + 'static) {
        let is_stopped = Arc::clone(&self.is_stopped);
        self.threads.push(thread::spawn(move || {
            while !is_stopped.load(Ordering::Relaxed) {
                step();
            }
        }));
    }
}

impl Drop for Mesh {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}
