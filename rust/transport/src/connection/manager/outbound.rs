//! Lets the active connections write their packets in turn, and sends them together.

use std::{fmt::Display, time::Instant};

use quinn_proto::{ConnectionHandle, EndpointEvent};
use synced_protocol::time::Micros;

use super::ConnectionManager;
use crate::{clock, limits};

/// The most packets of one transmit. More would save little, and enlarge every buffer.
const SEGMENTS_MAX: usize = 10;

impl<I: Copy + Ord + Display> ConnectionManager<I> {
    /// Sends the packets that are due, and returns the local time of the next turn.
    pub(crate) fn transmit(&mut self) -> Micros {
        if self.batch.is_full() {
            self.batch.flush(&*self.socket);
        }
        if self.table.active_count() > 0 {
            let now = clock::quic_now();
            for _ in 0..self.table.active_count() {
                // While the socket is full, the connections keep their places in the queue.
                if !self.batch.is_full()
                    && let Some(handle) = self.table.pop_active()
                {
                    self.take_turn(now, handle);
                }
            }
            self.timeout_at = self.table.next_timeout();
        }
        self.batch.flush(&*self.socket);
        if !self.batch.is_empty() {
            clock::quic_deadline(Some(clock::quic_now() + limits::SOCKET_RETRY_INTERVAL))
        } else if self.table.active_count() > 0 || !self.events.is_empty() {
            Micros::ZERO
        } else {
            self.timeout_at
        }
    }

    fn take_turn(&mut self, now: Instant, handle: ConnectionHandle) {
        let Some(connection) = self.table.get_mut(handle) else {
            return;
        };
        connection.advance(now, &mut self.events);
        if connection.is_done() {
            if let Some((http, hello)) = self.http.as_ref().zip(connection.hello()) {
                http.take_over(hello);
            }
            self.endpoint.handle_event(handle, EndpointEvent::drained());
            return self.table.remove(handle);
        }
        let mut may_send = connection.hello().is_none();
        let id = connection.id().filter(|_| connection.is_open());
        let quic = connection.quic_mut();
        while let Some(event) = quic.poll_endpoint_events() {
            // A drained connection keeps its handle until the owner has read its frames.
            if !event.is_drained()
                && let Some(answer) = self.endpoint.handle_event(handle, event)
            {
                quic.handle_event(answer);
            }
        }
        let (segments, mut packets) = (self.socket.max_transmit_segments().min(SEGMENTS_MAX), 0);
        while may_send && packets < limits::PACKETS_SENT_PER_TURN && !self.batch.is_full() {
            let buffer = self.batch.buffer();
            match quic.poll_transmit(now, segments, buffer) {
                Some(transmit) => {
                    if let Some((ports, id)) = self.closed_ports.as_mut().zip(id) {
                        ports.record(now, id, buffer);
                    }
                    packets += transmit
                        .segment_size
                        .map_or(1, |size| transmit.size.div_ceil(size));
                    self.batch.push(transmit, &*self.socket);
                }
                None => may_send = false,
            }
        }
        let (timeout, has_work) = (connection.timeout(), may_send || connection.has_input());
        self.table.set_timeout(handle, timeout);
        if has_work {
            self.table.activate(handle);
        }
    }
}
