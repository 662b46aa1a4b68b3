//! Paces proposals per network, so that a player who loads a large level or floods the server
//! causes little delay for others.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use synced_protocol::{
    control,
    id::{ClientSeq, PlayerId},
    link::ConnectionId,
    message::{ClientMessage, NetworkHash},
    mutation::Rejection,
    network::is_fair_share,
    time::Micros,
};

use super::{event::Proposal, network_limits::NetworkBuckets};
use crate::config::{NETWORK_PACE, PACED_BYTES_MAX, WAITING_PROPOSALS_MAX};

/// The memory of a waiting proposal without its frame.
const ENTRY_BYTES: usize = 2 * size_of::<WaitingProposal>();

/// A proposal of a connected player.
#[derive(Debug)]
pub(crate) struct WaitingProposal {
    pub(crate) connection: ConnectionId,
    pub(crate) player: PlayerId,
    pub(crate) seq: ClientSeq,
    /// The cost against [`NETWORK_PACE`], in bytes.
    pub(crate) cost: usize,
    /// An error if the proposal exceeds a limit. Such a proposal is queued only so that its
    /// rejection is sent in order.
    pub(crate) frame: Result<Bytes, Rejection>,
}

/// The result of queuing a proposal.
#[derive(Debug)]
pub(crate) enum Paced {
    /// The proposal exceeds a limit, and its rejection need not wait for earlier proposals.
    Rejected(Rejection),
    /// The proposal is queued. The value is the time at which its site's first queued proposal is
    /// due.
    Waits(Micros),
    /// The connection has too many waiting proposals.
    Flooding,
}

/// A queue of waiting proposals for each [site](NetworkHash::site).
#[derive(Debug)]
pub(crate) struct ProposalPacer {
    buckets: NetworkBuckets,
    /// Contains only the sites that have waiting proposals.
    queues: BTreeMap<NetworkHash, SiteQueue>,
    /// For each connection with waiting proposals: its site, and the number of those proposals.
    connections: BTreeMap<ConnectionId, (NetworkHash, usize)>,
    bytes: usize,
}

#[derive(Debug, Default)]
struct SiteQueue {
    proposals: VecDeque<WaitingProposal>,
    bytes: usize,
}

impl WaitingProposal {
    fn bytes(&self) -> usize {
        ENTRY_BYTES + self.frame.as_ref().map_or(0, Bytes::len)
    }
}

impl ProposalPacer {
    pub(crate) const fn new() -> Self {
        Self {
            buckets: NetworkBuckets::new(NETWORK_PACE),
            queues: BTreeMap::new(),
            connections: BTreeMap::new(),
            bytes: 0,
        }
    }

    /// Returns whether a proposal may pass at once, and charges its cost if so. It may pass if its
    /// site has no queued proposals and is within the rate.
    pub(crate) fn try_pass(&mut self, now: Micros, site: NetworkHash, cost: usize) -> bool {
        site == NetworkHash::UNKNOWN
            || !self.queues.contains_key(&site) && self.buckets.of(now, site).take(now, cost)
    }

    /// Queues a proposal behind the waiting ones of its site.
    pub(crate) fn enqueue(
        &mut self,
        now: Micros,
        site: NetworkHash,
        mut proposal: WaitingProposal,
    ) -> Paced {
        if let Ok(frame) = &proposal.frame {
            let has_room = self.has_room(site, proposal.bytes());
            // The frame is copied, because it is a slice of a larger receive buffer.
            proposal.frame = has_room
                .then(|| Bytes::copy_from_slice(frame))
                .ok_or(Rejection::TooMany);
        }
        let own = self.connections.get(&proposal.connection);
        let own = own.map_or(0, |(_, count)| *count);
        if let Err(reason) = proposal.frame {
            if own == 0 {
                return Paced::Rejected(reason);
            }
            proposal.cost = 0;
        }
        if own >= WAITING_PROPOSALS_MAX {
            return Paced::Flooding;
        }
        self.connections
            .insert(proposal.connection, (site, own + 1));
        let queue = self.queues.entry(site).or_default();
        queue.bytes += proposal.bytes();
        self.bytes += proposal.bytes();
        queue.proposals.push_back(proposal);
        Paced::Waits(self.next_at(now, site).unwrap_or(now))
    }

    /// Drops the waiting proposals of a connection. Its client repeats them if it resumes.
    pub(crate) fn release(&mut self, connection: ConnectionId) {
        let Some((site, _)) = self.connections.remove(&connection) else {
            return;
        };
        let Some(queue) = self.queues.get_mut(&site) else {
            return;
        };
        queue.proposals.retain(|it| it.connection != connection);
        let bytes = queue.proposals.iter().map(WaitingProposal::bytes).sum();
        self.bytes -= queue.bytes - bytes;
        queue.bytes = bytes;
        if queue.proposals.is_empty() {
            self.queues.remove(&site);
        }
    }

    fn has_room(&self, site: NetworkHash, bytes: usize) -> bool {
        let own = bytes + self.queues.get(&site).map_or(0, |queue| queue.bytes);
        let left = PACED_BYTES_MAX.checked_sub(self.bytes + bytes);
        left.is_some_and(|left| is_fair_share(own, left, 0))
    }

    pub(crate) fn bytes_by_site(&self) -> impl Iterator<Item = (NetworkHash, usize)> {
        self.queues.iter().map(|(site, queue)| (*site, queue.bytes))
    }

    /// Returns a site's next proposal with its cost, if it is due.
    pub(crate) fn pop_due(&mut self, now: Micros, site: NetworkHash) -> Option<(Proposal, usize)> {
        let queue = self.queues.get_mut(&site)?;
        let bucket = self.buckets.of(now, site);
        let is_due = |first: &mut WaitingProposal| bucket.take(now, first.cost);
        let due = queue.proposals.pop_front_if(is_due)?;
        queue.bytes -= due.bytes();
        self.bytes -= due.bytes();
        if queue.proposals.is_empty() {
            self.queues.remove(&site);
        }
        match self.connections.get_mut(&due.connection) {
            Some((_, count)) if *count > 1 => *count -= 1,
            _ => drop(self.connections.remove(&due.connection)),
        }
        let content = due.frame.and_then(|frame| match control::decode(&frame) {
            Ok(ClientMessage::Propose { transaction, .. }) => Ok((transaction, frame)),
            _ => Err(Rejection::TooMany),
        });
        let proposal = Proposal {
            connection: due.connection,
            player: due.player,
            seq: due.seq,
            content,
        };
        Some((proposal, due.cost))
    }

    pub(crate) fn next_at(&mut self, now: Micros, site: NetworkHash) -> Option<Micros> {
        let first = self.queues.get(&site)?.proposals.front()?;
        Some(self.buckets.of(now, site).ready_at(first.cost))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Micros = Micros::from_secs(100);
    const FRAME: Bytes = Bytes::from_static(&[0; 32 * 1024]);

    fn proposal(connection: u64, seq: u64) -> WaitingProposal {
        WaitingProposal {
            connection: ConnectionId(connection),
            player: PlayerId(1),
            seq: ClientSeq(seq),
            cost: NETWORK_PACE.burst as usize / 2,
            frame: Ok(FRAME),
        }
    }

    #[test]
    fn excess_proposals_are_queued_in_order_without_delaying_other_sites() {
        let mut pace = ProposalPacer::new();
        let [greedy, other] = [1, 2].map(NetworkHash);
        let mut waits = |site: NetworkHash, seq| {
            let proposal = proposal(site.0, seq);
            !pace.try_pass(NOW, site, proposal.cost)
                && matches!(pace.enqueue(NOW, site, proposal), Paced::Waits(_))
        };
        assert_eq!(
            [1, 2, 3, 4].map(|seq| waits(greedy, seq)),
            [false, false, true, true]
        );
        assert!(!waits(other, 1) && !waits(NetworkHash::UNKNOWN, 1));
        assert!(pace.pop_due(NOW, greedy).is_none());
        for seq in [3, 4] {
            let due = pace.next_at(NOW, greedy).unwrap();
            let (next, _) = pace.pop_due(due, greedy).unwrap();
            assert_eq!(next.seq, ClientSeq(seq));
        }
        assert_eq!(pace.next_at(NOW, greedy), None);
        assert_eq!((pace.bytes, pace.connections.len()), (0, 0));
    }

    #[test]
    fn sites_share_one_queue_limit_and_free_their_share_on_release() {
        let mut pace = ProposalPacer::new();
        for (site, fraction) in [(1, 2), (2, 4), (3, 8)] {
            for seq in 0..1_100 {
                pace.enqueue(NOW, NetworkHash(site), proposal(site, seq));
            }
            let own = pace.queues[&NetworkHash(site)].bytes;
            assert!(
                own.abs_diff(PACED_BYTES_MAX / fraction) < 256 << 10,
                "{own}"
            );
        }
        (1..=3).for_each(|connection| pace.release(ConnectionId(connection)));
        assert_eq!((pace.bytes, pace.queues.len()), (0, 0));
    }
}
