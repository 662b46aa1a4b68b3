//! Finds free local ports. A port is released before it is returned, so another process may take it
//! first.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket},
};

use crate::{Failure, Outcome};

/// A free UDP port of the loopback interface.
///
/// # Errors
/// Fails if no port is free.
pub fn free_udp_port() -> Outcome<u16> {
    port(UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|socket| socket.local_addr()))
}

/// A TCP port that is free on every interface.
///
/// # Errors
/// Fails if no port is free.
pub fn free_tcp_port() -> Outcome<u16> {
    port(TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0)).and_then(|socket| socket.local_addr()))
}

fn port(address: io::Result<SocketAddr>) -> Outcome<u16> {
    let port = address.map(|address| address.port());
    port.map_err(Failure::of("cannot find a free port"))
}
