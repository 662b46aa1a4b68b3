//! A UDP relay between a client and a server that can drop packets and simulate outages.

use std::{
    io,
    net::{SocketAddr, UdpSocket},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst},
    },
    thread,
    time::Duration,
};

use super::loopback;

/// Forwards the packets of one client in both directions.
pub(crate) struct UdpRelay {
    pub(crate) address: SocketAddr,
    path: Arc<RelayPath>,
}

struct RelayPath {
    server: Mutex<SocketAddr>,
    open: AtomicBool,
    blocked: AtomicBool,
    /// Zero disables packet loss.
    drop_one_in: AtomicUsize,
    packets: AtomicUsize,
    largest_bytes: AtomicUsize,
}

impl UdpRelay {
    pub(crate) fn to(server: SocketAddr) -> Self {
        let (front, back) = (socket(), socket());
        let address = front.local_addr().unwrap();
        let path = Arc::new(RelayPath {
            server: Mutex::new(server),
            open: AtomicBool::new(true),
            blocked: AtomicBool::new(false),
            drop_one_in: AtomicUsize::new(0),
            packets: AtomicUsize::new(0),
            largest_bytes: AtomicUsize::new(0),
        });
        let relay = Self {
            address,
            path: path.clone(),
        };
        thread::spawn(move || path.pass_on(&front, &back));
        relay
    }

    /// Forwards to another server from now on, as if it had taken over the address.
    pub(crate) fn forward_to(&self, server: SocketAddr) {
        *self.path.server.lock().unwrap() = server;
    }

    /// Drops one in every `packets` packets from now on.
    pub(crate) fn drop_one_in(&self, packets: usize) {
        self.path.drop_one_in.store(packets, SeqCst);
    }

    /// Drops all packets while blocked, like an unplugged cable.
    pub(crate) fn block(&self, blocked: bool) {
        self.path.blocked.store(blocked, SeqCst);
    }

    /// Stops permanently, like a failed machine.
    pub(crate) fn cut(&self) {
        self.path.open.store(false, SeqCst);
    }

    /// Returns the number of packets and the size of the largest UDP payload.
    pub(crate) fn packet_stats(&self) -> (usize, usize) {
        (
            self.path.packets.load(SeqCst),
            self.path.largest_bytes.load(SeqCst),
        )
    }
}

impl RelayPath {
    fn pass_on(&self, front: &UdpSocket, back: &UdpSocket) {
        let mut client = None;
        while self.open.load(SeqCst) {
            while let Ok((packet, from)) = self.receive(front) {
                client = Some(from);
                if !self.is_lost() {
                    let _ = back.send_to(&packet, *self.server.lock().unwrap());
                }
            }
            while let (Some(client), Ok((packet, _))) = (client, self.receive(back)) {
                if !self.is_lost() {
                    let _ = front.send_to(&packet, client);
                }
            }
        }
    }

    /// Returns whether to drop the last received packet.
    fn is_lost(&self) -> bool {
        if self.blocked.load(SeqCst) {
            return true;
        }
        match self.drop_one_in.load(SeqCst) {
            0 => false,
            of => self.packets.load(SeqCst).is_multiple_of(of),
        }
    }

    fn receive(&self, socket: &UdpSocket) -> io::Result<(Vec<u8>, SocketAddr)> {
        let mut packet = vec![0; 65_536];
        let (length, from) = socket.recv_from(&mut packet)?;
        packet.truncate(length);
        self.packets.fetch_add(1, SeqCst);
        self.largest_bytes.fetch_max(length, SeqCst);
        Ok((packet, from))
    }
}

impl Drop for UdpRelay {
    fn drop(&mut self) {
        self.cut();
    }
}

fn socket() -> UdpSocket {
    let socket = UdpSocket::bind(loopback()).unwrap();
    socket
        .set_read_timeout(Some(Duration::from_millis(1)))
        .unwrap();
    socket
}
