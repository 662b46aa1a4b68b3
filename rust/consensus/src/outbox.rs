//! Packs outgoing messages into frames, and heartbeats into datagrams.

use std::collections::VecDeque;

use bytes::BytesMut;
use synced_protocol::{id::ServerId, time::Micros};

use crate::{
    codec::{HEARTBEAT_BYTES_MAX, Header, Heartbeat, HeartbeatBatch, MAX_HEARTBEATS, Message},
    output::{FILLED_BYTES_MAX, MAX_HEARTBEAT_BYTES, PeerLane, RaftOutput},
};

/// The number of heartbeats that is guaranteed to fit in a datagram.
const DATAGRAM_HEARTBEATS_MAX: usize =
    (MAX_HEARTBEAT_BYTES - DATAGRAM_HEADER_BYTES) / HEARTBEAT_BYTES_MAX;
/// Bytes before the heartbeats of a datagram: header 9, tag 1, tick or leader stickiness 9, time 8,
/// count 2.
const DATAGRAM_HEADER_BYTES: usize = 9 + 1 + 9 + 8 + 2;
/// The size of the buffer of a [`SendQueue`], which holds the small messages of many rounds.
const SEND_BUFFER_BYTES: usize = 16 * 1024;

const _: () = assert!(DATAGRAM_HEARTBEATS_MAX > 16 && DATAGRAM_HEARTBEATS_MAX <= MAX_HEARTBEATS);

/// Finished frames or datagrams, in order. They share one buffer, which is reused without an
/// allocation once the driver has dropped them.
#[derive(Debug, Default)]
pub(crate) struct SendQueue {
    outputs: VecDeque<RaftOutput>,
    buffer: BytesMut,
}

impl SendQueue {
    pub(crate) fn send(&mut self, to: ServerId, lane: PeerLane, bytes: &[u8]) {
        if !self.buffer.try_reclaim(bytes.len()) {
            self.buffer = BytesMut::with_capacity(bytes.len().max(SEND_BUFFER_BYTES));
        }
        self.buffer.extend_from_slice(bytes);
        let bytes = self.buffer.split().freeze();
        self.push(RaftOutput::Send { to, lane, bytes });
    }

    pub(crate) fn push(&mut self, output: RaftOutput) {
        self.outputs.push_back(output);
    }

    pub(crate) fn pop(&mut self) -> Option<RaftOutput> {
        self.outputs.pop_front()
    }

    /// Takes the next output if it is a message that would fit into a datagram.
    pub(crate) fn pop_small(&mut self) -> Option<RaftOutput> {
        self.outputs.pop_front_if(|output| match output {
            RaftOutput::Send { bytes, .. } => bytes.len() <= MAX_HEARTBEAT_BYTES,
            _ => false,
        })
    }
}

/// Messages to one server on one lane that will share a frame.
#[derive(Debug)]
pub(crate) struct FrameBatch {
    lane: PeerLane,
    header: Option<Header>,
    bytes: Vec<u8>,
}

impl FrameBatch {
    pub(crate) const fn new(lane: PeerLane) -> Self {
        Self {
            lane,
            header: None,
            bytes: Vec::new(),
        }
    }

    /// Adds a message. Finishes the current frame first if its header differs or it would become
    /// too large.
    pub(crate) fn add(
        &mut self,
        to: ServerId,
        header: Header,
        message: &Message,
        out: &mut SendQueue,
    ) {
        let is_first = self.header != Some(header);
        if is_first {
            self.pack(to, out);
            self.start(header);
        }
        let before = self.bytes.len();
        message.put(&mut self.bytes);
        if self.bytes.len() > FILLED_BYTES_MAX && !is_first {
            let tail = self.bytes.split_off(before);
            self.pack(to, out);
            self.start(header);
            self.bytes.extend_from_slice(&tail);
        }
    }

    fn start(&mut self, header: Header) {
        self.header = Some(header);
        header.put(&mut self.bytes);
    }

    /// Finishes the current frame.
    pub(crate) fn pack(&mut self, to: ServerId, out: &mut SendQueue) {
        if self.header.take().is_some() {
            out.send(to, self.lane, &self.bytes);
            self.bytes.clear();
        }
    }
}

/// Heartbeats to one server, or responses to its heartbeats, that will share a datagram.
#[derive(Debug)]
pub(crate) struct HeartbeatDatagram {
    message: fn(Micros, HeartbeatBatch) -> Message,
    header: Option<Header>,
    /// The sender's tick length for heartbeats, or its leader stickiness for responses.
    span: Micros,
    sent_at: Micros,
    heartbeats: Vec<Heartbeat>,
}

impl HeartbeatDatagram {
    pub(crate) const fn of_heartbeats() -> Self {
        Self::new(Message::Heartbeats)
    }

    pub(crate) const fn of_responses() -> Self {
        Self::new(Message::HeartbeatResponses)
    }

    const fn new(message: fn(Micros, HeartbeatBatch) -> Message) -> Self {
        Self {
            message,
            header: None,
            span: Micros::ZERO,
            sent_at: Micros::ZERO,
            heartbeats: Vec::new(),
        }
    }

    /// Adds a heartbeat sent at `sent_at`. Finishes the current datagram first if its time or span
    /// differs.
    pub(crate) fn add(
        &mut self,
        to: ServerId,
        header: Header,
        sent_at: Micros,
        span: Micros,
        heartbeat: Heartbeat,
        out: &mut SendQueue,
    ) {
        let differs = self.header != Some(header) || (self.sent_at, self.span) != (sent_at, span);
        if differs || self.heartbeats.len() >= DATAGRAM_HEARTBEATS_MAX {
            self.pack(to, out);
        }
        self.header = Some(header);
        (self.sent_at, self.span) = (sent_at, span);
        self.heartbeats.push(heartbeat);
    }

    /// Finishes the current datagram.
    pub(crate) fn pack(&mut self, to: ServerId, out: &mut SendQueue) {
        let Some(header) = self.header.take() else {
            return;
        };
        let mut bytes =
            Vec::with_capacity(DATAGRAM_HEADER_BYTES + self.heartbeats.len() * HEARTBEAT_BYTES_MAX);
        header.put(&mut bytes);
        let batch = HeartbeatBatch {
            sent_at: self.sent_at,
            heartbeats: std::mem::take(&mut self.heartbeats),
        };
        (self.message)(self.span, batch).put(&mut bytes);
        out.send(to, PeerLane::Datagram, &bytes);
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use synced_protocol::{
        bytes_io::Reader,
        id::{GroupId, LogIndex, Term},
        limits::PART_BYTES,
        store::{EntryKind, RaftEntry},
    };

    use super::*;
    use crate::codec::{AppendEntries, GroupMessage, INDEX_LIMIT};

    const TO: ServerId = ServerId(2);
    const HEADER: Header = Header {
        version: 1,
        from: 0,
        to: 0,
    };

    fn bytes(output: &RaftOutput) -> &Bytes {
        match output {
            RaftOutput::Send { bytes, .. } => bytes,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn heartbeats_that_do_not_fit_into_one_datagram_are_split() {
        let largest = INDEX_LIMIT - 1;
        let (mut datagram, mut out) = (HeartbeatDatagram::of_responses(), SendQueue::default());
        for group in 0..1_000 {
            let heartbeat = Heartbeat {
                group: GroupId(u32::MAX - group),
                term: largest,
                committed: largest,
            };
            datagram.add(TO, HEADER, Micros(7), Micros(largest), heartbeat, &mut out);
        }
        datagram.pack(TO, &mut out);
        let mut read = 0;
        for output in &out.outputs {
            let bytes = bytes(output);
            assert!(bytes.len() <= MAX_HEARTBEAT_BYTES, "{}", bytes.len());
            let mut reader = Reader::new(&bytes[9..]);
            let Ok(Message::HeartbeatResponses(_, heartbeats)) = Message::read(&mut reader, bytes)
            else {
                panic!()
            };
            read += heartbeats.heartbeats.len();
        }
        assert_eq!(read, 1_000);
    }

    #[test]
    fn messages_share_frames_up_to_the_maximum_size() {
        let (mut frame, mut out) = (FrameBatch::new(PeerLane::Frame), SendQueue::default());
        let entry = RaftEntry {
            index: LogIndex(2),
            term: Term(1),
            kind: EntryKind::Normal,
            data: vec![1; PART_BYTES].into(),
        };
        let append = AppendEntries {
            term: 1,
            previous: (1, 1),
            committed: 1,
            entries: vec![entry],
        };
        let message = Message::Group(GroupId(0), GroupMessage::AppendEntries(append));
        for _ in 0..10 {
            frame.add(TO, HEADER, &message, &mut out);
        }
        frame.pack(TO, &mut out);
        assert_eq!(out.outputs.len(), 4, "three messages per frame");
        assert!(
            out.outputs
                .iter()
                .all(|output| bytes(output).len() <= FILLED_BYTES_MAX)
        );
    }

    #[test]
    fn messages_to_another_incarnation_get_their_own_frame() {
        let (mut frame, mut out) = (FrameBatch::new(PeerLane::Frame), SendQueue::default());
        let message = Message::Group(GroupId(0), GroupMessage::TimeoutNow { term: 1 });
        for to in [0, 0, 9] {
            frame.add(TO, Header { to, ..HEADER }, &message, &mut out);
        }
        frame.pack(TO, &mut out);
        assert_eq!(out.outputs.len(), 2);
    }
}
