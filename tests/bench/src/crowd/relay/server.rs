//! The relay's loop: `quinn-proto`, `sendmmsg` and segmentation offload.

use std::{
    collections::VecDeque,
    io::{self, IoSlice},
    mem,
    net::UdpSocket,
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use bytes::{Bytes, BytesMut};
use nix::sys::socket::{setsockopt, sockopt::UdpGsoSegment};
use quinn_proto::{
    Connection, ConnectionHandle, DatagramEvent, Dir, Endpoint, Event, ServerConfig, StreamId,
};
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    net::{MMsgHdr, SendAncillaryBuffer, SendFlags, SocketAddrAny, sendmmsg},
};
use socket2::SockRef;
use synced_protocol::limits::MAX_UDP_PAYLOAD_BYTES;
use synced_transport::limits::SOCKET_BUFFER_BYTES;

const SLEEP_MAX: Duration = Duration::from_millis(50);
const SEGMENTS_MAX: usize = 10;

enum Operation {
    Datagram(Bytes),
    Frame(Bytes),
}

/// Connections are never removed, so a client's index is its handle.
struct Client {
    quic: Connection,
    incoming: Option<StreamId>,
    outgoing: Option<StreamId>,
    received: BytesMut,
    unsent: VecDeque<Bytes>,
    timeout: Option<Instant>,
    is_active: bool,
}

/// The messages of one turn, each with its part of `bytes`.
#[derive(Default)]
struct Batch {
    messages: Vec<(SocketAddrAny, Range<usize>)>,
    bytes: Vec<u8>,
    scratch: Vec<u8>,
}

/// Passes each datagram, and each `frame_bytes` of a stream, to all other clients.
pub(super) fn run(
    socket: UdpSocket,
    config: ServerConfig,
    frame_bytes: usize,
    is_done: &AtomicBool,
) -> io::Result<()> {
    socket.set_nonblocking(true)?;
    SockRef::from(&socket).set_recv_buffer_size(SOCKET_BUFFER_BYTES)?;
    setsockopt(&socket, UdpGsoSegment, &(MAX_UDP_PAYLOAD_BYTES as i32))?;
    let mut endpoint = Endpoint::new(Arc::default(), Some(Arc::new(config)), false, None);
    let (mut clients, mut operations, mut batch) =
        (Vec::<Client>::new(), Vec::new(), Batch::default());
    while !is_done.load(Relaxed) {
        let timeouts = clients.iter().filter_map(|client| client.timeout);
        let sleep = timeouts
            .min()
            .map_or(SLEEP_MAX, |at| (at - Instant::now()).min(SLEEP_MAX));
        // Whole milliseconds let timeouts share a wake-up.
        let sleep = Timespec {
            tv_sec: 0,
            tv_nsec: sleep.subsec_nanos().next_multiple_of(1_000_000).into(),
        };
        poll(&mut [PollFd::new(&socket, PollFlags::IN)], Some(&sleep))?;

        let now = Instant::now();
        receive(now, &socket, &mut endpoint, &mut clients);
        for (index, client) in clients.iter_mut().enumerate() {
            client.advance(now, ConnectionHandle(index), &mut endpoint);
            if client.is_active {
                client.read(frame_bytes, |operation| operations.push((index, operation)));
            }
        }
        for (index, client) in clients.iter_mut().enumerate() {
            for (_, operation) in operations.iter().filter(|(from, _)| *from != index) {
                client.queue(operation);
            }
            if mem::take(&mut client.is_active) {
                client.write(now, &mut batch);
            }
        }
        operations.clear();
        batch.send(&socket);
    }
    Ok(())
}

fn receive(now: Instant, socket: &UdpSocket, endpoint: &mut Endpoint, clients: &mut Vec<Client>) {
    let (mut packet, response) = ([0; MAX_UDP_PAYLOAD_BYTES], &mut Vec::new());
    while let Ok((length, from)) = socket.recv_from(&mut packet) {
        match endpoint.handle(now, from, None, None, packet[..length].into(), response) {
            Some(DatagramEvent::ConnectionEvent(handle, event)) => {
                clients[handle.0].quic.handle_event(event);
                clients[handle.0].is_active = true;
            }
            Some(DatagramEvent::NewConnection(incoming)) => {
                if let Ok((_, quic)) = endpoint.accept(incoming, now, response, None) {
                    clients.push(Client {
                        quic,
                        incoming: None,
                        outgoing: None,
                        received: BytesMut::new(),
                        unsent: VecDeque::new(),
                        timeout: None,
                        is_active: true,
                    });
                }
            }
            Some(DatagramEvent::Response(_)) | None => {}
        }
    }
}

impl Client {
    fn advance(&mut self, now: Instant, handle: ConnectionHandle, endpoint: &mut Endpoint) {
        if self.timeout.is_some_and(|at| at <= now) {
            self.quic.handle_timeout(now);
            self.is_active = true;
        }
        while self.is_active
            && let Some(event) = self.quic.poll_endpoint_events()
        {
            if !event.is_drained()
                && let Some(answer) = endpoint.handle_event(handle, event)
            {
                self.quic.handle_event(answer);
            }
        }
    }

    fn read(&mut self, frame_bytes: usize, mut relay: impl FnMut(Operation)) {
        while let Some(event) = self.quic.poll() {
            match event {
                Event::Connected => self.outgoing = self.quic.streams().open(Dir::Uni),
                Event::Stream(_) => self.read_stream(),
                _ => {}
            }
        }
        while let Some(datagram) = self.quic.datagrams().recv() {
            relay(Operation::Datagram(datagram));
        }
        while self.received.len() >= frame_bytes {
            relay(Operation::Frame(
                self.received.split_to(frame_bytes).freeze(),
            ));
        }
    }

    fn read_stream(&mut self) {
        self.incoming = self
            .incoming
            .or_else(|| self.quic.streams().accept(Dir::Uni));
        if let Some(id) = self.incoming
            && let Ok(mut chunks) = self.quic.recv_stream(id).read(true)
        {
            while let Ok(Some(chunk)) = chunks.next(usize::MAX) {
                self.received.extend_from_slice(&chunk.bytes);
            }
        }
    }

    fn queue(&mut self, operation: &Operation) {
        self.is_active = true;
        match operation {
            // A datagram that fails is missing from the deliveries.
            Operation::Datagram(bytes) => drop(self.quic.datagrams().send(bytes.clone(), true)),
            Operation::Frame(bytes) => self.unsent.push_back(bytes.clone()),
        }
    }

    fn write(&mut self, now: Instant, batch: &mut Batch) {
        if let Some(id) = self.outgoing.filter(|_| !self.unsent.is_empty())
            && let Ok(written) = self
                .quic
                .send_stream(id)
                .write_chunks(self.unsent.make_contiguous())
        {
            self.unsent.drain(..written.chunks);
        }
        while let Some(transmit) = self
            .quic
            .poll_transmit(now, SEGMENTS_MAX, &mut batch.scratch)
        {
            // The socket splits messages only into full packets.
            let size = transmit
                .segment_size
                .filter(|size| *size != MAX_UDP_PAYLOAD_BYTES);
            for message in batch.scratch.chunks(size.unwrap_or(transmit.size)) {
                let start = batch.bytes.len();
                batch.bytes.extend_from_slice(message);
                batch
                    .messages
                    .push((transmit.destination.into(), start..batch.bytes.len()));
            }
            batch.scratch.clear();
        }
        self.timeout = self.quic.poll_timeout();
    }
}

impl Batch {
    fn send(&mut self, socket: &UdpSocket) {
        let mut parts: Vec<_> = self
            .messages
            .iter()
            .map(|(to, range)| {
                (
                    to,
                    [IoSlice::new(&self.bytes[range.clone()])],
                    SendAncillaryBuffer::default(),
                )
            })
            .collect();
        let mut headers: Vec<_> = parts
            .iter_mut()
            .map(|(to, contents, control)| MMsgHdr::new_with_addr(to, contents, control))
            .collect();
        let mut sent = 0;
        while sent < headers.len() {
            // A message that fails is lost.
            sent += sendmmsg(socket, &mut headers[sent..], SendFlags::empty()).unwrap_or(1);
        }
        self.messages.clear();
        self.bytes.clear();
    }
}
