//! Turns received packets and timeouts into events.

use std::{
    array,
    fmt::Display,
    io::IoSliceMut,
    mem,
    task::{Context, Poll},
    time::Instant,
};

use quinn::udp::{BATCH_SIZE, RecvMeta};
use quinn_proto::{ConnectionHandle, DatagramEvent, EcnCodepoint, Incoming, Transmit};
use synced_protocol::{limits::MAX_UDP_PAYLOAD_BYTES, link::CloseCode, time::Micros};

use super::ConnectionManager;
use crate::{
    carrier::alias::is_alias,
    clock,
    connection::{
        accept::Admission,
        event::{ConnectionEnd, ConnectionEvent, Failure, ServedEvent},
        framed::FramedConnection,
        http_endpoint::{Hello, is_for_http},
        policy::CARRIER_POLICY,
        slots::ConnectionSlot,
        stream::Stream,
    },
    limits,
};

impl<I: Copy + Ord + Display> ConnectionManager<I> {
    /// Reads a batch of packets, and queues a bounded number of events: datagrams first, and bulk
    /// frames last. `local` is the local time at which the turn began.
    pub(crate) fn receive(&mut self, cx: &Context<'_>, local: Micros) {
        if let Some(ports) = &mut self.closed_ports {
            ports.poll(cx);
        }
        let is_drained = self.receive_packets(cx, local);
        if self.table.active_count() > 0 {
            self.read_connections(local);
        }
        if is_drained {
            self.report_closed_ports();
        }
    }

    /// A notice follows all data of its connection, because later data would refute it.
    fn report_closed_ports(&mut self) {
        let Some(ports) = &mut self.closed_ports else {
            return;
        };
        ports.report(|id| {
            let handle = self.served.get(&id);
            match handle.and_then(|handle| self.table.get_mut(*handle)) {
                Some(connection) if connection.has_input() => return false,
                Some(_) => {
                    (self.events).push_back(ConnectionEvent::Served(id, ServedEvent::PortClosed))
                }
                None => {}
            }
            true
        });
    }

    fn read_connections(&mut self, local: Micros) {
        let now = clock::quic_now();
        let (table, events, stats, mut readers) =
            (&mut self.table, &mut self.events, &*self.stats, 0);
        table.for_each_active(|connection| {
            connection.advance(now, events);
            readers += usize::from(connection.has_input());
        });
        if readers > 0 {
            // With equal shares, a flood leaves every other connection its turn.
            let share = |total: usize| total.div_ceil(readers);
            table.for_each_active(|connection| {
                connection.read_datagrams(now, share(limits::DATAGRAMS_PER_TURN), events)
            });
            table.for_each_active(|connection| {
                connection.read_frames(now, Stream::Ordered, share(limits::FRAMES_PER_TURN), events)
            });
            table.for_each_active(|connection| {
                if self.policy.has_bulk_stream {
                    connection.read_frames(
                        now,
                        Stream::Bulk,
                        share(limits::PEER_BULK_FRAMES_PER_TURN),
                        events,
                    );
                }
                connection.report_end(stats, events);
            });
        }
        // Keep-alive packets cause enough turns, so the counters need no timer.
        if self.sample_at <= local {
            self.sample_at = clock::quic_deadline(Some(now + limits::STATS_INTERVAL));
            events.extend(
                table
                    .handles()
                    .filter_map(|handle| table.get_mut(handle)?.sample(now, stats)),
            );
        }
    }

    /// Takes a turn without the owner, whose events stay queued. What exceeds one turn's frames
    /// waits in the bounded buffers of QUIC.
    pub(crate) fn keep_alive(&mut self, cx: &Context<'_>) {
        self.receive_packets(cx, clock::now());
        self.table.for_each_active(|connection| {
            let count_max = limits::FRAMES_PER_TURN.saturating_sub(self.events.len());
            connection.read_frames(
                clock::quic_now(),
                Stream::Ordered,
                count_max,
                &mut self.events,
            );
        });
        self.transmit();
    }

    /// Returns whether no packet is left in the socket.
    fn receive_packets(&mut self, cx: &Context<'_>, local: Micros) -> bool {
        let packets_max = if local.since(self.timeout_at) < limits::STALL_MIN {
            limits::PACKETS_RECEIVED_PER_TURN
        } else {
            limits::PACKETS_RECEIVED_AFTER_STALL
        };
        let mut is_drained = true;
        if let Some(waker) = self.socket_gate.open(cx)
            && self
                .read_socket(&mut Context::from_waker(&waker), packets_max)
                .is_ready()
        {
            waker.wake();
            is_drained = false;
        }
        // After a stall, the packets that have just been read renew the idle timeouts.
        if self.timeout_at <= local {
            self.table
                .expire(local, clock::quic_now(), &mut self.events);
        }
        is_drained
    }

    /// Returns `Ready` if packets are left for the next turn.
    fn read_socket(&mut self, cx: &mut Context<'_>, packets_max: usize) -> Poll<()> {
        let (mut memory, mut metas) = mem::take(&mut self.receive_buffer);
        if memory.is_empty() {
            metas = vec![RecvMeta::default(); BATCH_SIZE];
            memory =
                vec![0; BATCH_SIZE * self.socket.max_receive_segments() * MAX_UDP_PAYLOAD_BYTES];
        }
        let size = memory.len() / BATCH_SIZE;
        let mut chunks = memory.chunks_mut(size);
        let mut buffers: [_; BATCH_SIZE] =
            array::from_fn(|_| IoSliceMut::new(chunks.next().unwrap_or_default()));
        let mut packets = 0;
        let result = loop {
            if packets >= packets_max {
                break Poll::Ready(());
            }
            let count = match self.socket.poll_recv(cx, &mut buffers, &mut metas) {
                Poll::Ready(Ok(count)) => count,
                Poll::Ready(Err(error)) => {
                    tracing::error!("the socket has failed, so its connections will end: {error}");
                    break Poll::Pending;
                }
                Poll::Pending => break Poll::Pending,
            };
            let now = clock::quic_now();
            for (buffer, meta) in buffers.iter().zip(&metas[..count]) {
                let segments = buffer[..meta.len].chunks(meta.stride.max(1));
                packets += segments.len().max(1);
                segments.for_each(|packet| self.on_packet(now, meta, packet));
            }
        };
        self.receive_buffer = (memory, metas);
        result
    }

    fn on_packet(&mut self, now: Instant, meta: &RecvMeta, packet: &[u8]) {
        // Only the packets of a handshake have a long header (RFC 8999 section 5).
        if let ([0x80..=0xff, ..], Some(acceptor)) = (packet, &mut self.acceptor)
            && !acceptor.admits_packet(meta.addr)
        {
            return;
        }
        if self
            .http
            .as_ref()
            .is_some_and(|http| http.takes(meta, packet))
        {
            return;
        }
        let ecn = meta.ecn.and_then(|ecn| EcnCodepoint::from_bits(ecn as u8));
        let response = match self.endpoint.handle(
            now,
            meta.addr,
            meta.dst_ip,
            ecn,
            packet.into(),
            self.batch.buffer(),
        ) {
            Some(DatagramEvent::ConnectionEvent(handle, event)) => {
                // A packet could revive a drained connection, which no timer would then end.
                if let Some(connection) = self.table.activate(handle)
                    && !connection.quic().is_drained()
                {
                    if let Some(hello) = connection.hello() {
                        hello.push(meta, packet);
                    }
                    connection.on_packet(now, (meta.addr, event), &mut self.packet_limits);
                }
                None
            }
            Some(DatagramEvent::NewConnection(incoming)) => {
                self.on_incoming(now, incoming, meta, packet)
            }
            Some(DatagramEvent::Response(response)) => Some(response),
            None => None,
        };
        if let Some(response) = response {
            self.batch.push(response, &*self.socket);
        }
    }

    /// Returns the response if the connection is not accepted.
    fn on_incoming(
        &mut self,
        now: Instant,
        incoming: Incoming,
        meta: &RecvMeta,
        packet: &[u8],
    ) -> Option<Transmit> {
        let (endpoint, buffer, remote) = (&mut self.endpoint, self.batch.buffer(), meta.addr);
        let Some(acceptor) = &mut self.acceptor else {
            return Some(endpoint.refuse(incoming, buffer));
        };
        acceptor.retain(|handle| {
            self.table.get(*handle).is_some_and(|connection| {
                connection.is_handshaking() && connection.client().is_some()
            })
        });
        let open = self.served.values().rev().filter_map(|handle| {
            let connection = self
                .table
                .get(*handle)
                .filter(|connection| connection.is_open())?;
            Some((*handle, connection.client()?))
        });
        match acceptor.admit(remote, incoming.remote_address_validated(), open) {
            Admission::Accept(slot, displaced) => {
                if let Some(handle) = displaced {
                    self.displace(now, handle);
                }
                self.accept(now, incoming, slot, meta, packet)
            }
            Admission::Retry => {
                let retry = endpoint.retry(incoming, buffer);
                Some(retry.unwrap_or_else(|error| endpoint.refuse(error.into_incoming(), buffer)))
            }
            Admission::Refuse => Some(endpoint.refuse(incoming, buffer)),
        }
    }

    fn displace(&mut self, now: Instant, handle: ConnectionHandle) {
        match self.table.activate(handle) {
            Some(served) if served.id().is_some() => served.close_now(now, CloseCode::Flooding),
            _ => self.abort_handshake(handle, CloseCode::Done, ""),
        }
    }

    /// Returns the response if the handshake fails at once.
    fn accept(
        &mut self,
        now: Instant,
        incoming: Incoming,
        slot: ConnectionSlot,
        meta: &RecvMeta,
        packet: &[u8],
    ) -> Option<Transmit> {
        let (endpoint, buffer, remote) = (&mut self.endpoint, self.batch.buffer(), meta.addr);
        let hello = self.http.is_some().then(|| Hello::new(meta, packet));
        let (policy, config) = match &self.carrier_config {
            Some(config) if is_alias(remote) => (&CARRIER_POLICY, Some(config.clone())),
            _ => (self.policy, None),
        };
        match endpoint.accept(incoming, now, buffer, config) {
            Ok((handle, quic)) => {
                let acceptor = self.acceptor.as_mut();
                let displaced = acceptor.and_then(|acceptor| acceptor.begin(handle, slot.client()));
                let until = now + self.policy.handshake_timeout;
                self.table.insert(
                    handle,
                    FramedConnection::new(now, (handle, quic), policy, until, Some(slot), hello),
                );
                if let Some(oldest) = displaced {
                    self.displace(now, oldest);
                }
                None
            }
            Err(error) => {
                if let Some((http, mut hello)) = self.http.as_ref().zip(hello)
                    && is_for_http(&error.cause)
                {
                    http.take_over(&mut hello);
                    return None;
                }
                let end = ConnectionEnd::Lost(error.cause);
                self.events
                    .push_back(ConnectionEvent::Rejected(Box::new(Failure { remote, end })));
                error.response
            }
        }
    }
}
