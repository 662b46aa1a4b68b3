//! Collects the packets of many connections, so that they share system calls.

use std::{collections::VecDeque, mem};

use quinn::udp::{self, EcnCodepoint};
use quinn_proto::Transmit;
use smallvec::SmallVec;

use super::udp::{Socket, TRANSMITS_MAX};

/// The packets that the socket has not taken yet.
#[derive(Debug, Default)]
pub(crate) struct SendBatch {
    queued: VecDeque<(Transmit, Vec<u8>)>,
    next: Vec<u8>,
    spare: Vec<Vec<u8>>,
}

impl SendBatch {
    pub(crate) fn is_empty(&self) -> bool {
        self.queued.is_empty()
    }

    pub(crate) fn is_full(&self) -> bool {
        self.queued.len() >= TRANSMITS_MAX
    }

    /// Returns an empty buffer for the contents of the next transmit.
    pub(crate) fn buffer(&mut self) -> &mut Vec<u8> {
        self.next.clear();
        &mut self.next
    }

    /// Queues what was written to the [buffer](Self::buffer), and sends a batch that this has
    /// filled. The transmit is lost if the batch [is full](Self::is_full) already.
    pub(crate) fn push(&mut self, transmit: Transmit, socket: &dyn Socket) {
        if self.is_full() {
            return;
        }
        let contents = mem::replace(&mut self.next, self.spare.pop().unwrap_or_default());
        self.queued.push_back((transmit, contents));
        if self.is_full() {
            self.flush(socket);
        }
    }

    /// Sends as much as the socket takes.
    pub(crate) fn flush(&mut self, socket: &dyn Socket) {
        while !self.queued.is_empty() {
            let sent = {
                let mut transmits = SmallVec::<_, TRANSMITS_MAX>::new();
                transmits.extend(self.queued.iter().map(view));
                socket.send(&transmits)
            };
            if sent == 0 {
                return;
            }
            self.spare
                .extend(self.queued.drain(..sent).map(|(_, contents)| contents));
        }
    }
}

fn view((transmit, contents): &(Transmit, Vec<u8>)) -> udp::Transmit<'_> {
    udp::Transmit {
        destination: transmit.destination,
        ecn: transmit
            .ecn
            .and_then(|ecn| EcnCodepoint::from_bits(ecn as u8)),
        contents: &contents[..transmit.size],
        segment_size: transmit.segment_size,
        src_ip: transmit.src_ip,
    }
}
