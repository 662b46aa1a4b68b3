//! Helpers for the tests of sockets.

use std::{future::poll_fn, io::IoSliceMut, net::UdpSocket};

use quinn::udp::RecvMeta;

use super::udp::Socket;

pub(crate) fn loopback_socket() -> UdpSocket {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.set_nonblocking(true).unwrap();
    socket
}

/// Receives packets in batches of four, until they add up to `bytes`.
pub(crate) async fn receive_packets(socket: &dyn Socket, bytes: usize) -> Vec<RecvMeta> {
    let mut received = Vec::<RecvMeta>::new();
    while received.iter().map(|meta| meta.len).sum::<usize>() < bytes {
        let (mut buffers, mut metas) = ([[0; 1_200]; 4], [RecvMeta::default(); 4]);
        let mut slices = buffers.each_mut().map(|buffer| IoSliceMut::new(buffer));
        let count = poll_fn(|cx| socket.poll_recv(cx, &mut slices, &mut metas)).await;
        received.extend(&metas[..count.unwrap()]);
    }
    received
}
