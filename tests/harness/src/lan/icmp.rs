//! Forges ICMP errors, as a stranger who knows only addresses and ports.

use std::{
    fs,
    net::{SocketAddr, SocketAddrV4},
};

use socket2::{Domain, Protocol, Socket, Type};

use crate::{Failure, Outcome};

const PAYLOAD_BYTES: u8 = 40;

/// A raw socket of the test process, for hosts of a [`Lan`](super::Lan).
#[derive(Debug)]
pub struct IcmpForger(Socket);

impl IcmpForger {
    /// Opens the socket.
    ///
    /// # Errors
    /// Fails without `CAP_NET_RAW`.
    pub fn new() -> Outcome<Self> {
        let socket = Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::ICMPV4));
        Ok(Self(socket.map_err(Failure::of(
            "cannot forge ICMP (needs CAP_NET_RAW)",
        ))?))
    }

    /// The ports of this process's UDP sockets, which include those of its bots. See proc_net(5).
    ///
    /// # Errors
    /// Fails if `/proc` cannot be read.
    pub fn own_ports() -> Outcome<Vec<u16>> {
        let files = fs::read_dir("/proc/self/fd").map_err(Failure::of("/proc/self/fd"))?;
        let files = files.filter_map(|file| fs::read_link(file.ok()?.path()).ok());
        let files: Vec<_> = files.map(|file| file.display().to_string()).collect();
        let tables = ["/proc/net/udp", "/proc/net/udp6"].map(fs::read_to_string);
        let sockets = tables.iter().flatten().flat_map(|table| table.lines());
        let ports = sockets.filter_map(|socket| {
            let cells: Vec<_> = socket.split_whitespace().collect();
            let (port, inode) = (cells.get(1)?.split_once(':')?.1, cells.get(9)?);
            let is_own = files.contains(&format!("socket:[{inode}]"));
            u16::from_str_radix(port, 16).ok().filter(|_| is_own)
        });
        Ok(ports.collect())
    }

    /// Tells `victim` that its packet to `closed` has met a closed port (RFC 792). The quoted
    /// payload repeats `guess`.
    ///
    /// # Errors
    /// Fails if the packet cannot be sent.
    pub fn port_unreachable(
        &self,
        victim: SocketAddrV4,
        closed: SocketAddrV4,
        guess: u8,
    ) -> Outcome {
        let mut message = [
            &[3, 3, 0, 0, 0, 0, 0, 0][..],
            &[0x45, 0, 0, 28 + PAYLOAD_BYTES, 0, 0, 0, 0, 64, 17, 0, 0],
            &victim.ip().octets(),
            &closed.ip().octets(),
            &victim.port().to_be_bytes(),
            &closed.port().to_be_bytes(),
            &[0, 8 + PAYLOAD_BYTES, 0, 0],
            &[guess; PAYLOAD_BYTES as usize],
        ]
        .concat();
        let checksum = checksum(&message);
        message[2..4].copy_from_slice(&checksum.to_be_bytes());
        let to = SocketAddr::from((*victim.ip(), 0)).into();
        let sent = self.0.send_to(&message, &to);
        sent.map(drop)
            .map_err(Failure::of("cannot send an ICMP error"))
    }
}

/// The internet checksum (RFC 1071) of a short message of even length.
fn checksum(message: &[u8]) -> u16 {
    let words = message.as_chunks().0.iter();
    let sum: u32 = words.map(|word| u32::from(u16::from_be_bytes(*word))).sum();
    let sum = (sum & 0xffff) + (sum >> 16);
    !((sum + (sum >> 16)) as u16)
}
