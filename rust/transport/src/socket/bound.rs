//! The UDP socket of an endpoint.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
    sync::Arc,
};

use quinn::{EndpointConfig, Side};
use socket2::{Domain, Protocol, Type};

#[cfg(target_os = "linux")]
use super::linux::wrap;
use super::{
    simulated::{PacketNetwork, PacketSocket, QuicPacketSocket},
    udp::Socket,
};
use crate::{limits::SOCKET_BUFFER_BYTES, lockstep::participant};

/// A bound UDP socket of the system or of a simulated network.
#[derive(Debug)]
pub(crate) enum BoundSocket {
    System(UdpSocket),
    /// A simulated socket, and the seed for the endpoint's random number generator.
    Simulated(Arc<dyn PacketSocket>, [u8; 32]),
}

impl BoundSocket {
    /// Binds `address` on the system's network, or on `network`.
    pub(crate) fn at(
        address: SocketAddr,
        network: Option<&Arc<dyn PacketNetwork>>,
    ) -> io::Result<Self> {
        match network {
            None => bind(address).map(Self::System),
            Some(network) => Ok(Self::Simulated(network.bind(address)?, network.seed())),
        }
    }

    /// Binds any free port from which `remote` can be reached.
    pub(crate) fn to_reach(
        remote: IpAddr,
        network: Option<&Arc<dyn PacketNetwork>>,
    ) -> io::Result<Self> {
        let local: IpAddr = match remote {
            IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
            IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
        };
        Self::at((local, 0).into(), network)
    }

    pub(crate) fn local_addr(&self) -> io::Result<SocketAddr> {
        match self {
            Self::System(socket) => socket.local_addr(),
            Self::Simulated(simulated, _) => Ok(simulated.local_addr()),
        }
    }

    /// Registers the socket with the current runtime. A simulated socket seeds `config`.
    pub(crate) fn register(
        self,
        side: Side,
        config: &mut EndpointConfig,
    ) -> io::Result<Arc<dyn Socket>> {
        match self {
            Self::System(socket) => wrap(socket, side),
            Self::Simulated(simulated, seed) => {
                config.rng_seed(Some(seed));
                Ok(Arc::new(QuicPacketSocket::new(simulated)))
            }
        }
    }
}

/// Only a server needs options: with several addresses, it must answer from the one that was
/// called. A headset has one, and some of Android's kernels refuse the options.
#[cfg(not(target_os = "linux"))]
fn wrap(socket: UdpSocket, side: Side) -> io::Result<Arc<dyn Socket>> {
    let has_options = side.is_server() && !cfg!(target_os = "android");
    let state = has_options
        .then(|| super::portable::configure(&socket))
        .flatten();
    super::portable::wrap(socket, state)
}

/// Binds a socket to `address`. The unspecified IPv6 address receives IPv4 as well, if the system
/// supports it.
pub(crate) fn bind(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = socket2::Socket::new(
        Domain::for_address(address),
        Type::DGRAM,
        Some(Protocol::UDP),
    )?;
    if address.is_ipv6() && address.ip().is_unspecified() && socket.set_only_v6(false).is_err() {
        tracing::debug!("dual-stack sockets are unavailable: {address} accepts only IPv6");
    }
    enlarge_buffers(&socket);
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    Ok(socket.into())
}

/// Whether another UDP socket has this address.
#[must_use]
pub fn is_port_taken(address: SocketAddr) -> bool {
    BoundSocket::at(address, participant::network().as_ref())
        .is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse)
}

/// Binds a server's address. On a machine without IPv6, `0.0.0.0` takes the place of `[::]`.
pub(crate) fn bind_or_ipv4<T>(
    address: SocketAddr,
    bind: impl Fn(SocketAddr) -> io::Result<T>,
) -> io::Result<T> {
    bind(address).or_else(|error| {
        // Systems report the lack of IPv6 in different ways, most of which have no `ErrorKind`.
        if address.ip() != Ipv6Addr::UNSPECIFIED || error.kind() == io::ErrorKind::AddrInUse {
            return Err(error);
        }
        bind((Ipv4Addr::UNSPECIFIED, address.port()).into())
    })
}

/// Enlarges the socket's buffers. Packets from many clients can arrive before the thread wakes up,
/// and packets that overflow the buffer are lost.
fn enlarge_buffers(socket: &socket2::Socket) {
    // A failure is logged below.
    let _ = socket.set_recv_buffer_size(SOCKET_BUFFER_BYTES);
    let _ = socket.set_send_buffer_size(SOCKET_BUFFER_BYTES);
    let granted = socket.recv_buffer_size().unwrap_or(0);
    if granted < SOCKET_BUFFER_BYTES {
        tracing::debug!(
            granted,
            wanted = SOCKET_BUFFER_BYTES,
            "the socket buffer is smaller than requested; on Linux, raise net.core.rmem_max and \
             wmem_max"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_in_use_is_an_error() {
        let first = bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let again = bind(first.local_addr().unwrap());
        assert_eq!(again.unwrap_err().kind(), io::ErrorKind::AddrInUse);
    }

    #[test]
    fn only_the_unspecified_ipv6_address_falls_back_to_ipv4() {
        let bound = |address: &str, error: io::ErrorKind| {
            let bind = |local: SocketAddr| {
                local
                    .is_ipv4()
                    .then(|| local.to_string())
                    .ok_or(error.into())
            };
            bind_or_ipv4(address.parse().unwrap(), bind).ok()
        };
        let fallback = bound("[::]:7", io::ErrorKind::Unsupported);
        assert_eq!(fallback.as_deref(), Some("0.0.0.0:7"));
        assert_eq!(bound("[::]:7", io::ErrorKind::AddrInUse), None);
        assert_eq!(bound("[::1]:7", io::ErrorKind::Unsupported), None);
    }

    #[test]
    fn the_unspecified_ipv6_address_receives_ipv4() {
        let Ok(both) = bind((Ipv6Addr::UNSPECIFIED, 0).into()) else {
            eprintln!("this machine has no IPv6");
            return;
        };
        both.set_nonblocking(false).unwrap();
        let port = both.local_addr().unwrap().port();
        let sender = UdpSocket::bind("127.0.0.1:0").unwrap();
        sender.send_to(b"x", ("127.0.0.1", port)).unwrap();
        assert_eq!(both.recv(&mut [0; 8]).unwrap(), 1);
    }
}
