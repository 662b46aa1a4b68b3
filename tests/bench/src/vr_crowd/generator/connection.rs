//! One player of the generator, and its QUIC connection.

use std::time::{Duration, Instant};

use bytes::{Buf as _, BytesMut};
use quinn_proto::{
    Connection, ConnectionEvent, ConnectionHandle, Dir, Endpoint, StreamEvent, StreamId,
};
use synced_harness::{Failure, Outcome, traffic::Traffic};
use synced_protocol::{
    link::{ConnectionId, Event, Logic, Output},
    time::Micros,
};
use synced_transport::clock;

/// The size of the length before each frame.
const PREFIX_BYTES: usize = size_of::<u32>();

pub(super) struct PlayerConnection<L> {
    logic: Box<L>,
    quic: Connection,
    handle: ConnectionHandle,
    /// The id that the logic has chosen.
    id: ConnectionId,
    stream: Option<StreamId>,
    unread: BytesMut,
    unwritten: BytesMut,
}

impl<L: Logic> PlayerConnection<L> {
    pub(super) fn new(logic: Box<L>, handle: ConnectionHandle, quic: Connection) -> Self {
        Self {
            logic,
            quic,
            handle,
            id: ConnectionId(0),
            stream: None,
            unread: BytesMut::new(),
            unwritten: BytesMut::new(),
        }
    }

    pub(super) fn traffic(&self) -> Traffic {
        let stats = self.quic.stats();
        Traffic {
            bytes_sent: stats.udp_tx.bytes,
            bytes_received: stats.udp_rx.bytes,
            datagrams_sent: stats.udp_tx.datagrams,
            datagrams_received: stats.udp_rx.datagrams,
        }
    }

    pub(super) fn receive(&mut self, event: ConnectionEvent) {
        self.quic.handle_event(event);
    }

    /// Does all that is due, and passes each packet to `send`. Returns the time of the next call.
    ///
    /// # Errors
    /// Fails if the connection has ended.
    pub(super) fn drive(
        &mut self,
        endpoint: &mut Endpoint,
        packet: &mut Vec<u8>,
        send: impl Fn(&[u8]),
    ) -> Outcome<Instant> {
        let (instant, now) = (Instant::now(), clock::now());
        self.quic.handle_timeout(instant);
        while let Some(event) = self.quic.poll_endpoint_events() {
            if let Some(reply) = endpoint.handle_event(self.handle, event) {
                self.quic.handle_event(reply);
            }
        }
        self.handle_events(now)?;
        if self.logic.poll_deadline().is_some_and(|at| at <= now) {
            self.logic.handle(now, Event::Woken);
        }
        self.perform_outputs()?;
        packet.clear();
        while self.quic.poll_transmit(instant, 1, packet).is_some() {
            send(packet);
            packet.clear();
        }
        let due_at = self
            .logic
            .poll_deadline()
            .ok_or_else(|| Failure::new("a player's session has ended"))?;
        let due_at = instant + Duration::from_micros(due_at.since(now).0);
        Ok(self.quic.poll_timeout().map_or(due_at, |at| at.min(due_at)))
    }

    fn handle_events(&mut self, now: Micros) -> Outcome {
        let connection = self.id;
        while let Some(event) = self.quic.poll() {
            match event {
                quinn_proto::Event::Connected => {
                    self.stream = self.quic.streams().open(Dir::Bi);
                    let remote = self.quic.remote_address();
                    self.logic
                        .handle(now, Event::Connected { connection, remote });
                }
                quinn_proto::Event::Stream(StreamEvent::Readable { id }) => self.read(now, id)?,
                quinn_proto::Event::ConnectionLost { reason } => return Err(Failure::new(reason)),
                _ => {}
            }
        }
        while let Some(bytes) = self.quic.datagrams().recv() {
            self.logic
                .handle(now, Event::Datagram { connection, bytes });
        }
        Ok(())
    }

    fn read(&mut self, now: Micros, stream: StreamId) -> Outcome {
        let mut stream = self.quic.recv_stream(stream);
        let mut chunks = stream.read(true).map_err(Failure::new)?;
        while let Ok(Some(chunk)) = chunks.next(usize::MAX) {
            self.unread.extend_from_slice(&chunk.bytes);
        }
        // Each call of `drive` transmits anyway.
        let _ = chunks.finalize();
        while let Some(length) = self
            .unread
            .first_chunk()
            .map(|prefix| u32::from_le_bytes(*prefix) as usize)
            && self.unread.len() >= PREFIX_BYTES + length
        {
            self.unread.advance(PREFIX_BYTES);
            let (connection, bytes) = (self.id, self.unread.split_to(length).freeze());
            self.logic.handle(now, Event::Frame { connection, bytes });
        }
        Ok(())
    }

    fn perform_outputs(&mut self) -> Outcome {
        while let Some(output) = self.logic.poll_output() {
            match output {
                Output::Connect { connection, .. } if self.stream.is_none() => self.id = connection,
                Output::Datagram { bytes, .. } => self
                    .quic
                    .datagrams()
                    .send(bytes, true)
                    .map_err(Failure::new)?,
                Output::Frame { bytes, .. } => {
                    self.unwritten.extend((bytes.len() as u32).to_le_bytes());
                    self.unwritten.extend_from_slice(&bytes);
                }
                Output::Connect { .. } | Output::Close { .. } => {
                    return Err(Failure::new("a player has given up its connection"));
                }
            }
        }
        if let Some(stream) = self.stream.filter(|_| !self.unwritten.is_empty())
            && let Ok(written) = self.quic.send_stream(stream).write(&self.unwritten)
        {
            self.unwritten.advance(written);
        }
        Ok(())
    }
}
