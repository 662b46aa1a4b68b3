//! Finds the connections whose remote port is closed, from ICMP errors.
//!
//! Anyone can forge such an error. It therefore counts only if it quotes a recent packet, and only
//! once (RFC 9000 section 14.2.1 asks for the same validation).

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt,
    task::{Context, Poll},
    time::Instant,
};

use futures_util::StreamExt;

use crate::{
    clock,
    limits::{ICMP_ERRORS_PER_TURN, QUOTED_PACKET_AGE_MAX, QUOTED_PACKETS_MAX},
    socket::udp::{IcmpErrors, PacketMark},
    wake_flag::PollGate,
};

/// The ICMP errors of a socket, and the packets that they may quote.
pub(super) struct ClosedPorts<I> {
    errors: IcmpErrors,
    gate: PollGate,
    /// The last packets of each connection, oldest first.
    sent: BTreeMap<I, VecDeque<(PacketMark, Instant)>>,
    /// The connections with a valid error that has not been reported yet.
    closed: BTreeSet<I>,
}

impl<I> fmt::Debug for ClosedPorts<I> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClosedPorts").finish_non_exhaustive()
    }
}

impl<I: Copy + Ord> ClosedPorts<I> {
    pub(super) fn new(errors: IcmpErrors) -> Self {
        Self {
            errors,
            gate: PollGate::new(),
            sent: BTreeMap::new(),
            closed: BTreeSet::new(),
        }
    }

    pub(super) fn record(&mut self, now: Instant, id: I, packet: &[u8]) {
        let sent =
            (self.sent.entry(id)).or_insert_with(|| VecDeque::with_capacity(QUOTED_PACKETS_MAX));
        if sent.len() == QUOTED_PACKETS_MAX {
            sent.pop_front();
        }
        sent.extend(PacketMark::of(packet).map(|mark| (mark, now)));
    }

    pub(super) fn forget(&mut self, id: I) {
        self.sent.remove(&id);
        self.closed.remove(&id);
    }

    /// Reads a bounded number of errors.
    pub(super) fn poll(&mut self, cx: &Context<'_>) {
        let Some(waker) = self.gate.open(cx) else {
            return;
        };
        for _ in 0..ICMP_ERRORS_PER_TURN {
            let next = self
                .errors
                .poll_next_unpin(&mut Context::from_waker(&waker));
            let Poll::Ready(Some(mark)) = next else {
                return;
            };
            let id = mark.and_then(|mark| self.take(clock::quic_now(), mark));
            self.closed.extend(id);
        }
        waker.wake();
    }

    /// Offers each connection with a closed port to `report`, until that returns `true` for it.
    pub(super) fn report(&mut self, mut report: impl FnMut(I) -> bool) {
        self.closed.retain(|id| !report(*id));
    }

    fn take(&mut self, now: Instant, quoted: PacketMark) -> Option<I> {
        self.sent.iter_mut().find_map(|(id, sent)| {
            let (_, at) = sent.remove(sent.iter().position(|(mark, _)| *mark == quoted)?)?;
            (now.saturating_duration_since(at) <= QUOTED_PACKET_AGE_MAX).then_some(*id)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use futures_util::stream;

    use super::*;

    const fn packet(number: usize) -> [u8; 40] {
        [number as u8; 40]
    }

    fn quoting(numbers: Vec<usize>) -> ClosedPorts<char> {
        let marks = numbers
            .into_iter()
            .map(|number| PacketMark::of(&packet(number)));
        ClosedPorts::new(stream::iter(marks).boxed())
    }

    fn turn(ports: &mut ClosedPorts<char>) -> String {
        let mut closed = String::new();
        ports.poll(&Context::from_waker(Waker::noop()));
        ports.report(|_| false);
        ports.report(|id| {
            closed.push(id);
            true
        });
        closed
    }

    /// The time of a packet that stays recent, however slowly the test runs.
    fn recently() -> Instant {
        clock::quic_now() + 1_000 * QUOTED_PACKET_AGE_MAX
    }

    #[test]
    fn an_error_counts_once_and_only_for_a_packet_that_was_sent() {
        let mut ports = quoting(vec![9, 2, 2, 1, 3]);
        for (id, number) in [('a', 1), ('b', 2), ('c', 3)] {
            ports.record(recently(), id, &packet(number));
        }
        ports.forget('c');
        assert_eq!(turn(&mut ports), "ab");
    }

    #[test]
    fn old_packets_do_not_count() {
        let mut ports = quoting(vec![0, 1]);
        for number in 0..=QUOTED_PACKETS_MAX {
            ports.record(recently(), 'a', &packet(number));
        }
        assert_eq!(turn(&mut ports), "a");
        let (now, mark) = (clock::quic_now(), PacketMark::of(&packet(200)).unwrap());
        ports.record(now, 'a', &packet(200));
        assert_eq!(ports.take(now + 2 * QUOTED_PACKET_AGE_MAX, mark), None);
    }

    #[test]
    fn a_flood_is_read_over_several_turns() {
        let mut ports = quoting([vec![9; ICMP_ERRORS_PER_TURN], vec![1]].concat());
        ports.record(recently(), 'a', &packet(1));
        assert_eq!([turn(&mut ports), turn(&mut ports)], ["", "a"]);
    }
}
