//! The life of one connection, from its handshake to its last packet. It does no I/O.

use std::{
    collections::VecDeque,
    mem,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Instant,
};

use bytes::Bytes;
use quinn_proto::{Connection, ConnectionError, ConnectionHandle, Dir, Event, StreamEvent, VarInt};
use synced_protocol::{
    limits::MAX_DATAGRAM_BYTES,
    link::{CloseCode, UNSENT_STEP_BYTES},
    rate_limit::TokenBucket,
    time::Micros,
};

use super::{
    event::{ConnectionEnd, ConnectionEvent, Failure, HandshakeEvent, ServedEvent},
    http_endpoint::{Hello, is_for_http},
    packet_limits::PacketLimits,
    policy::ConnectionPolicy,
    slots::ConnectionSlot,
    stream::{FrameStream, Stream},
};
use crate::{
    congestion::controller::PathCongestion,
    limits::{CONNECTION_MIGRATIONS, HANDSHAKE_FRAMES_MAX},
    stats::{StatsSampler, TransportStats},
};

/// The first bytes of a peer's ordered stream and bulk stream, in each direction.
const STREAM_TYPES: [u8; 2] = [1, 2];

pub(super) type Events<I> = VecDeque<ConnectionEvent<I>>;

/// Each instant is the timeout of its phase.
#[derive(Debug)]
enum Phase {
    /// The client may turn out to want HTTP/3, so nothing is sent to it yet.
    Hello(Instant, Hello),
    Handshake(Instant),
    /// Two peers exchange the types of their streams.
    Opening(Instant),
    Open,
    /// The queued frames are being delivered.
    Closing(Instant, CloseCode),
    /// The owner has yet to receive the last frames, and then this reason.
    Ended(ConnectionEnd),
    /// The owner has forgotten the connection. QUIC still answers late packets.
    Draining,
    /// The connection is removed without a packet. Its hello, if any, is for HTTP/3.
    Abandoned(Hello),
}

/// A QUIC connection with frames on its streams.
#[derive(Debug)]
pub(super) struct FramedConnection<I> {
    quic: Connection,
    handle: ConnectionHandle,
    policy: &'static ConnectionPolicy,
    phase: Phase,
    /// `None` until the owner serves the connection.
    id: Option<I>,
    /// Whether the owner has closed the connection, and wants none of its further data.
    is_muted: bool,
    has_datagrams: bool,
    streams: Vec<FrameStream>,
    /// The current path, unless the window is fixed.
    path: Option<(SocketAddr, Arc<PathCongestion>)>,
    reported_rate: Option<u32>,
    reported_unsent: usize,
    sampler: StatsSampler,
    /// Counts an incoming connection against the server's limit.
    slot: Option<ConnectionSlot>,
    migrations: TokenBucket,
}

// State.
impl<I: Copy> FramedConnection<I> {
    /// Begins a handshake that fails at `until`.
    pub(super) fn new(
        now: Instant,
        (handle, quic): (ConnectionHandle, Connection),
        policy: &'static ConnectionPolicy,
        until: Instant,
        slot: Option<ConnectionSlot>,
        hello: Option<Hello>,
    ) -> Self {
        let stream = |awaited_type| FrameStream::new(policy.frame_bytes_max, awaited_type);
        Self {
            path: path_of(&quic),
            quic,
            handle,
            policy,
            phase: hello.map_or(Phase::Handshake(until), |hello| Phase::Hello(until, hello)),
            id: None,
            is_muted: false,
            has_datagrams: false,
            streams: if policy.has_bulk_stream {
                STREAM_TYPES.map(Some).map(stream).into()
            } else {
                vec![stream(None)]
            },
            reported_rate: None,
            reported_unsent: 0,
            sampler: StatsSampler::new(now),
            slot,
            migrations: TokenBucket::new(CONNECTION_MIGRATIONS, Micros::ZERO),
        }
    }

    pub(super) const fn id(&self) -> Option<I> {
        self.id
    }

    pub(super) const fn quic(&self) -> &Connection {
        &self.quic
    }

    pub(super) const fn quic_mut(&mut self) -> &mut Connection {
        &mut self.quic
    }

    /// The address that the limits of an incoming connection apply to.
    pub(super) fn client(&self) -> Option<IpAddr> {
        self.slot.as_ref().map(ConnectionSlot::client)
    }

    pub(super) const fn is_open(&self) -> bool {
        matches!(self.phase, Phase::Open)
    }

    pub(super) const fn is_handshaking(&self) -> bool {
        matches!(
            self.phase,
            Phase::Hello(..) | Phase::Handshake(_) | Phase::Opening(_)
        )
    }

    /// Returns the packets so far, while the connection must not send any itself.
    pub(super) const fn hello(&mut self) -> Option<&mut Hello> {
        match &mut self.phase {
            Phase::Hello(_, hello) | Phase::Abandoned(hello) => Some(hello),
            _ => None,
        }
    }

    /// Whether the connection can be removed.
    pub(super) fn is_done(&self) -> bool {
        match self.phase {
            Phase::Draining => self.quic.is_drained(),
            Phase::Abandoned(_) => true,
            _ => false,
        }
    }

    /// Whether the owner has data or the end of the connection to receive.
    pub(super) fn has_input(&self) -> bool {
        matches!(self.phase, Phase::Ended(_)) || self.has_data()
    }

    fn has_data(&self) -> bool {
        self.reader().is_some()
            && (self.has_datagrams || self.streams.iter().any(FrameStream::is_readable))
    }

    /// Returns the id if data may be read. Datagrams wait for the first stream.
    fn reader(&self) -> Option<I> {
        let is_broken = matches!(self.phase, Phase::Ended(ConnectionEnd::Violation(_)));
        self.id
            .filter(|_| !is_broken && self.streams[0].id().is_some())
    }

    pub(super) fn timeout(&mut self) -> Option<Instant> {
        let own = match self.phase {
            Phase::Hello(until, _)
            | Phase::Handshake(until)
            | Phase::Opening(until)
            | Phase::Closing(until, _) => Some(until),
            Phase::Open => self
                .stalls_at()
                .into_iter()
                .chain(self.must_close_at())
                .min(),
            Phase::Ended(_) | Phase::Draining | Phase::Abandoned(_) => None,
        };
        own.into_iter().chain(self.quic.poll_timeout()).min()
    }

    fn stalls_at(&self) -> Option<Instant> {
        let since = self
            .streams
            .iter()
            .filter_map(FrameStream::blocked_since)
            .min()?;
        (self.quic.side().is_server() || self.policy.client_detects_stalls)
            .then(|| since + self.policy.stall_timeout)
    }

    /// A graceful close finishes the streams first, and the connection once they are acknowledged.
    fn must_close_at(&self) -> Option<Instant> {
        let since = self
            .streams
            .iter()
            .filter_map(FrameStream::finished_at)
            .min()?;
        Some(since + self.policy.flush_timeout + self.policy.idle_timeout)
    }
}

// The owner's commands.
impl<I: Copy> FramedConnection<I> {
    pub(super) const fn extend_handshake(&mut self, until: Instant) {
        if let Phase::Handshake(timeout) = &mut self.phase {
            *timeout = until;
        }
    }

    /// The connecting side opens both streams. The other side accepts them by echoing their types.
    pub(super) fn open_streams(&mut self, now: Instant) {
        if let Phase::Handshake(_) = self.phase {
            self.phase = Phase::Opening(now + self.policy.handshake_timeout);
            if self.quic.side().is_client() {
                self.send_types();
            }
        }
    }

    pub(super) fn serve(&mut self, id: I) {
        self.id = Some(id);
        if self.is_handshaking() {
            self.phase = Phase::Open;
        }
        self.attach_streams();
    }

    /// Queues a frame, unless the connection is closing. Returns `false` if the queue is full.
    pub(super) fn send_frame(&mut self, stream: Stream, frame: Bytes) -> bool {
        let Phase::Open = self.phase else { return true };
        let stream = &mut self.streams[stream as usize];
        stream.push_frame(frame);
        stream.queued_bytes() <= self.policy.queue_bytes_max
    }

    /// Returns `false` if this datagram was dropped for congestion, or an older one for space.
    pub(super) fn send_datagram(&mut self, datagram: Bytes) -> bool {
        let (bytes, space) = (datagram.len(), self.quic.datagrams().send_buffer_space());
        let queued = self.policy.datagram_send_buffer_bytes.saturating_sub(space);
        self.path
            .as_ref()
            .is_none_or(|(_, path)| path.admit_datagram(bytes, queued))
            && self.quic.datagrams().send(datagram, true).is_ok()
            && bytes <= space
    }

    /// Closes the connection once its queued frames are delivered. Only the first code is used.
    pub(super) fn close(&mut self, now: Instant, code: CloseCode) {
        self.is_muted = !self.policy.receives_while_closing;
        if let Phase::Open = self.phase {
            self.phase = Phase::Closing(now + self.policy.flush_timeout, code);
        }
    }

    /// Closes the connection immediately. Unsent data is lost.
    pub(super) fn close_now(&mut self, now: Instant, code: CloseCode) {
        self.is_muted = !self.policy.receives_while_closing;
        self.close_quic(now, code, code.to_string());
        self.end(ConnectionEnd::Local(code));
    }

    /// Closes the connection immediately, without any further event.
    pub(super) fn abort(&mut self, now: Instant, code: CloseCode, reason: String) {
        self.close_quic(now, code, reason);
        self.forget();
    }

    fn close_quic(&mut self, now: Instant, code: CloseCode, reason: String) {
        self.quic
            .close(now, VarInt::from_u32(code.code()), reason.into());
    }

    fn forget(&mut self) {
        self.phase = match self.hello() {
            Some(_) => Phase::Abandoned(Hello::default()),
            None => Phase::Draining,
        };
        (self.id, self.slot, self.streams) = (None, None, Vec::new());
    }

    /// Keeps only the first reason.
    fn end(&mut self, end: ConnectionEnd) {
        if !matches!(
            self.phase,
            Phase::Ended(_) | Phase::Draining | Phase::Abandoned(_)
        ) {
            self.phase = Phase::Ended(end);
        }
    }

    fn reject(&mut self, now: Instant, violation: String) {
        let (code, reason) = match self.phase {
            Phase::Opening(_) => (
                CloseCode::Refused,
                format!("refused: peer protocol violation: {violation}"),
            ),
            _ => (CloseCode::Malformed, CloseCode::Malformed.to_string()),
        };
        self.close_quic(now, code, reason);
        self.phase = Phase::Ended(ConnectionEnd::Violation(violation));
    }
}

// Progress.
impl<I: Copy> FramedConnection<I> {
    /// Only a completed handshake proves the address that `limits` charges. Until then, the work is
    /// bounded by a count.
    pub(super) fn on_packet(
        &mut self,
        now: Instant,
        (sender, packet): (SocketAddr, quinn_proto::ConnectionEvent),
        limits: &mut PacketLimits,
    ) {
        match self.client() {
            Some(_) if self.quic.is_handshaking() => {
                self.quic.handle_event(packet);
                if self.quic.stats().frame_rx.crypto > HANDSHAKE_FRAMES_MAX {
                    self.reject(now, "split its handshake into too many frames".to_owned());
                }
            }
            Some(client) if self.policy.is_public && !self.quic.is_closed() => limits.deliver(
                now,
                (sender, packet),
                (&mut self.quic, &mut self.migrations),
                client,
            ),
            _ => self.quic.handle_event(packet),
        }
    }

    pub(super) fn on_timeout(&mut self, now: Instant) {
        self.quic.handle_timeout(now);
        let is_due = |at: Option<Instant>| at.is_some_and(|at| at <= now);
        match self.phase {
            Phase::Hello(until, _) if until <= now => self.forget(),
            Phase::Handshake(until) if until <= now && self.quic.side().is_client() => {
                self.close_quic(now, CloseCode::Done, String::new());
                self.end(ConnectionEnd::Lost(ConnectionError::TimedOut));
            }
            Phase::Handshake(until) | Phase::Opening(until) if until <= now => {
                self.reject(now, "let the handshake time out".to_owned())
            }
            Phase::Closing(until, code) if until <= now => self.close_now(now, code),
            Phase::Open if is_due(self.stalls_at()) => self.close_now(now, CloseCode::TooSlow),
            Phase::Open if is_due(self.must_close_at()) => {
                self.reject(now, "closed a stream but not the connection".to_owned())
            }
            _ => {}
        }
    }

    /// Handles what packets, timeouts and commands have caused, and hands QUIC the queued frames.
    pub(super) fn advance(&mut self, now: Instant, events: &mut Events<I>) {
        while let Some(event) = self.quic.poll() {
            if let Some(event) = self.on_event(now, event) {
                events.push_back(ConnectionEvent::Handshake(self.handle, event));
            }
        }
        if let Phase::Opening(_) = self.phase {
            match self.exchange_types() {
                Ok(true) => {
                    self.phase = Phase::Open;
                    events.push_back(ConnectionEvent::Handshake(
                        self.handle,
                        HandshakeEvent::Opened,
                    ));
                }
                Ok(false) => {}
                Err(violation) => self.reject(now, violation),
            }
        }
        self.write(now);
        if let (Some(id), Phase::Open) = (self.id, &self.phase) {
            self.report_changes(|event| events.push_back(ConnectionEvent::Served(id, event)));
        }
    }

    fn on_event(&mut self, now: Instant, event: Event) -> Option<HandshakeEvent> {
        match (event, &mut self.phase) {
            (Event::HandshakeDataReady, Phase::Hello(until, _)) => {
                self.phase = Phase::Handshake(*until)
            }
            (Event::HandshakeDataReady, Phase::Handshake(_)) if self.quic.side().is_client() => {
                return Some(HandshakeEvent::Responded);
            }
            (Event::Connected, Phase::Handshake(until)) => {
                *until = now + self.policy.handshake_timeout;
                match self.quic.datagrams().max_size().unwrap_or(0) {
                    MAX_DATAGRAM_BYTES.. => return Some(HandshakeEvent::Secured),
                    bytes => self.reject(
                        now,
                        format!(
                            "accepts datagrams of only {bytes} bytes, but {MAX_DATAGRAM_BYTES} \
                             are required"
                        ),
                    ),
                }
            }
            (Event::ConnectionLost { reason }, Phase::Hello(_, hello)) if is_for_http(&reason) => {
                self.phase = Phase::Abandoned(mem::take(hello))
            }
            (Event::ConnectionLost { reason }, _) => self.end(ConnectionEnd::Lost(reason)),
            (Event::DatagramReceived, _) => self.has_datagrams = true,
            (Event::Stream(event), _) => self.on_stream_event(event),
            _ => {}
        }
        None
    }

    fn on_stream_event(&mut self, event: StreamEvent) {
        if self.id.is_some() {
            self.attach_streams();
        }
        for stream in &mut self.streams {
            match event {
                StreamEvent::Readable { id } if stream.id() == Some(id) => stream.on_readable(),
                StreamEvent::Finished { id } if stream.id() == Some(id) => stream.on_delivered(),
                _ => {}
            }
        }
    }

    /// Streams are accepted in the order in which the remote side opened them.
    fn attach_streams(&mut self) {
        for (stream, priority) in self
            .streams
            .iter_mut()
            .zip([1, 0])
            .filter(|(stream, _)| stream.id().is_none())
        {
            let id = if self.quic.side().is_client() {
                self.quic.streams().open(Dir::Bi)
            } else {
                self.quic.streams().accept(Dir::Bi)
            };
            if let Some(id) = id {
                stream.open(id);
                // This fails only for a closed stream, which the next write reports.
                let _ = self.quic.send_stream(id).set_priority(priority);
            }
        }
    }

    /// Returns whether the types of all streams have arrived.
    fn exchange_types(&mut self) -> Result<bool, String> {
        self.attach_streams();
        for stream in &mut self.streams {
            if !stream.read_type(&mut self.quic)? {
                return Ok(false);
            }
        }
        if self.quic.side().is_server() {
            self.send_types();
        }
        Ok(true)
    }

    fn send_types(&mut self) {
        for (stream, stream_type) in self.streams.iter_mut().zip(STREAM_TYPES) {
            stream.push(vec![stream_type].into());
        }
    }

    fn write(&mut self, now: Instant) {
        let close_code = match self.phase {
            Phase::Opening(_) | Phase::Open => None,
            Phase::Closing(_, code) => Some(code),
            _ => return,
        };
        let write =
            |stream: &mut FrameStream| stream.write(now, &mut self.quic, close_code.is_some());
        if self.streams.iter_mut().try_for_each(write).is_err() {
            self.reject(now, "stopped reading a stream".to_owned());
        } else if let Some(code) = close_code
            && self.streams.iter().all(FrameStream::is_flushed)
        {
            self.close_now(now, code);
        }
    }

    fn report_changes(&mut self, mut report: impl FnMut(ServedEvent)) {
        if self
            .path
            .as_ref()
            .is_some_and(|(remote, _)| *remote != self.quic.remote_address())
        {
            self.path = path_of(&self.quic);
        }
        let rate = self
            .path
            .as_ref()
            .and_then(|(_, path)| path.datagram_rate());
        if mem::replace(&mut self.reported_rate, rate) != rate {
            report(ServedEvent::Bandwidth(rate));
        }
        let unsent = self.streams[0].queued_bytes() / UNSENT_STEP_BYTES * UNSENT_STEP_BYTES;
        if mem::replace(&mut self.reported_unsent, unsent) != unsent && self.quic.side().is_server()
        {
            report(ServedEvent::Unsent(unsent));
        }
    }
}

// Input for the owner.
impl<I: Copy> FramedConnection<I> {
    pub(super) fn read_datagrams(
        &mut self,
        now: Instant,
        count_max: usize,
        events: &mut Events<I>,
    ) {
        let Some(id) = self.reader() else { return };
        for _ in 0..count_max {
            let Some(datagram) = self.quic.datagrams().recv() else {
                self.has_datagrams = false;
                return;
            };
            let bytes = datagram.len();
            if bytes > MAX_DATAGRAM_BYTES {
                let limit = MAX_DATAGRAM_BYTES;
                return self.reject(
                    now,
                    format!("sent a datagram of {bytes} bytes, but the limit is {limit}"),
                );
            }
            if !self.is_muted {
                events.push_back(ConnectionEvent::Served(id, ServedEvent::Datagram(datagram)));
            }
        }
    }

    pub(super) fn read_frames(
        &mut self,
        now: Instant,
        stream: Stream,
        count_max: usize,
        events: &mut Events<I>,
    ) {
        let Some(id) = self.reader() else { return };
        let wrap = match stream {
            Stream::Ordered => ServedEvent::Frame,
            Stream::Bulk => ServedEvent::Bulk,
        };
        let deliver = |frame| {
            if !self.is_muted {
                events.push_back(ConnectionEvent::Served(id, wrap(frame)));
            }
        };
        if let Err(violation) =
            self.streams[stream as usize].read(now, &mut self.quic, count_max, deliver)
        {
            self.reject(now, violation);
        }
    }

    /// Queues the last event of a connection that has ended and whose data has been read.
    pub(super) fn report_end(&mut self, totals: &TransportStats, events: &mut Events<I>) {
        let Phase::Ended(end) = &self.phase else {
            return;
        };
        // The owner may answer a queued step of the handshake by serving the connection.
        let is_own = |event: &ConnectionEvent<I>| event.handle() == Some(self.handle);
        if self.has_data() || events.iter().any(is_own) {
            return;
        }
        let end = end.clone();
        let event = if let Some(id) = self.id {
            self.sampler.sample(&self.quic, totals);
            ConnectionEvent::Served(id, ServedEvent::Closed(Box::new(end)))
        } else {
            let remote = self.quic.remote_address();
            ConnectionEvent::Handshake(
                self.handle,
                HandshakeEvent::Failed(Box::new(Failure { remote, end })),
            )
        };
        self.forget();
        events.push_back(event);
    }

    /// Adds the connection's counters to `totals`, and returns its path's statistics if due.
    pub(super) fn sample(
        &mut self,
        now: Instant,
        totals: &TransportStats,
    ) -> Option<ConnectionEvent<I>> {
        let id = self.id?;
        self.sampler.sample(&self.quic, totals);
        // QUIC restarts its idle timer with the first packet that it sends (RFC 9000 section 10.1),
        // so a quiet room could take twice as long to notice a crash.
        if matches!(self.phase, Phase::Open)
            && self.policy.is_public
            && self.quic.side().is_server()
            && self.sampler.silence() >= self.policy.idle_timeout
        {
            self.close_quic(now, CloseCode::Suspended, String::new());
            self.end(ConnectionEnd::Lost(ConnectionError::TimedOut));
        }
        let stats = self.sampler.poll_path(now)?;
        (self.quic.side().is_server() && !self.is_muted)
            .then_some(ConnectionEvent::Served(id, ServedEvent::Path(stats)))
    }
}

fn path_of(quic: &Connection) -> Option<(SocketAddr, Arc<PathCongestion>)> {
    Some((quic.remote_address(), PathCongestion::of(quic)?))
}
