//! Queues the outputs of all client connections until the driver takes them.

use std::collections::VecDeque;

use bytes::Bytes;
use synced_protocol::{
    control::Prefaces,
    link::{CloseCode, ConnectionId, Output},
    time::Micros,
};

use crate::{config::BACKLOG_TURN_INTERVAL, stats::SentTraffic};

/// The outputs that wait for the driver.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    /// Frames and pongs, which overtake live data.
    urgent: VecDeque<Output>,
    /// Live data, and closes, which must be the last output of their connection.
    outputs: VecDeque<Output>,
    sent: SentTraffic,
    /// The time of the last turn that was reserved for a client with a backlog.
    last_turn: Micros,
}

impl Outbox {
    pub(super) fn pop(&mut self) -> Option<Output> {
        self.urgent.pop_front().or_else(|| self.outputs.pop_front())
    }

    pub(super) const fn sent(&self) -> SentTraffic {
        self.sent
    }

    pub(super) fn frame(
        &mut self,
        connection: ConnectionId,
        prefaces: &mut Prefaces,
        frame: Bytes,
    ) {
        let Ok(bytes) = prefaces.put(frame) else {
            return;
        };
        self.sent.frames += 1;
        self.sent.frame_bytes += bytes.len() as u64;
        self.urgent.push_back(Output::Frame { connection, bytes });
    }

    pub(super) fn datagram(&mut self, connection: ConnectionId, bytes: Bytes) {
        self.count_datagram(&bytes);
        self.outputs
            .push_back(Output::Datagram { connection, bytes });
    }

    pub(super) fn pong(&mut self, connection: ConnectionId, bytes: Bytes) {
        self.count_datagram(&bytes);
        self.urgent
            .push_back(Output::Datagram { connection, bytes });
    }

    pub(super) fn close(&mut self, connection: ConnectionId, code: CloseCode) {
        self.outputs.push_back(Output::Close { connection, code });
    }

    /// Reserves the next free turn for sending part of a backlog.
    pub(super) fn next_turn(&mut self, now: Micros) -> Micros {
        self.last_turn = self.last_turn.max(now) + BACKLOG_TURN_INTERVAL;
        self.last_turn
    }

    fn count_datagram(&mut self, bytes: &[u8]) {
        self.sent.datagrams += 1;
        self.sent.datagram_bytes += bytes.len() as u64;
    }
}
