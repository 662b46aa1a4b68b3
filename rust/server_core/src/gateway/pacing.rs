//! Paces proposals per network, so that a player who loads a large level or floods the server
//! causes little delay for others.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use synced_protocol::{
    control,
    id::{ClientSeq, PlayerId},
    link::{CloseCode, ConnectionId},
    message::{ClientMessage, NetworkHash},
    mutation::Rejection,
    network::is_fair_share,
};

use super::event::Proposal;
use crate::config::{PACED_BYTES_MAX, WAITING_PROPOSALS_MAX};

/// The memory of a waiting proposal without its frame.
const ENTRY_BYTES: usize = 2 * size_of::<WaitingProposal>();

/// A proposal of a connected player.
#[derive(Debug)]
pub(crate) struct WaitingProposal {
    pub(crate) connection: ConnectionId,
    pub(crate) player: PlayerId,
    pub(crate) seq: ClientSeq,
    /// See [`Proposal::count`].
    pub(crate) count: u64,
    /// The cost against [`NETWORK_PACE`](crate::config::NETWORK_PACE), in bytes.
    pub(crate) cost: usize,
    /// An error if the proposal exceeds a limit. Such a proposal is queued only so that its
    /// rejection is sent in order.
    pub(crate) frame: Result<Bytes, Rejection>,
}

/// The answer of the gateway's limits to a proposal.
#[derive(Debug, PartialEq)]
pub(crate) enum Admitted {
    Pass,
    /// The proposal, or its rejection, is queued behind the earlier ones of its site.
    Wait,
    Refuse(Rejection),
}

/// A queue of waiting proposals for each [site](NetworkHash::site). The ledger has their pace.
#[derive(Debug, Default)]
pub(crate) struct ProposalPacer {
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
    /// Queues a proposal behind the waiting ones of its site. Fails if its connection has too many.
    pub(crate) fn enqueue(
        &mut self,
        site: NetworkHash,
        mut proposal: WaitingProposal,
    ) -> Result<Admitted, CloseCode> {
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
                return Ok(Admitted::Refuse(reason));
            }
            proposal.cost = 0;
        }
        if own >= WAITING_PROPOSALS_MAX {
            return Err(CloseCode::Flooding);
        }
        self.connections
            .insert(proposal.connection, (site, own + 1));
        let queue = self.queues.entry(site).or_default();
        queue.bytes += proposal.bytes();
        self.bytes += proposal.bytes();
        queue.proposals.push_back(proposal);
        Ok(Admitted::Wait)
    }

    /// Drops the waiting proposals of a connection. Its client repeats them if it resumes.
    pub(crate) fn release(&mut self, connection: ConnectionId) {
        let Some((site, _)) = self.connections.remove(&connection) else {
            return;
        };
        let Some(queue) = self.queues.get_mut(&site) else {
            return;
        };
        queue
            .proposals
            .retain(|proposal| proposal.connection != connection);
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

    /// Removes a site's next proposal.
    pub(crate) fn pop(&mut self, site: NetworkHash) -> Option<Proposal> {
        let queue = self.queues.get_mut(&site)?;
        let due = queue.proposals.pop_front()?;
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
        Some(Proposal {
            connection: due.connection,
            player: due.player,
            seq: due.seq,
            count: due.count,
            content,
        })
    }

    /// Returns the cost of a site's next proposal, or `None` if none waits.
    pub(crate) fn next_cost(&self, site: NetworkHash) -> Option<usize> {
        Some(self.queues.get(&site)?.proposals.front()?.cost)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FRAME: Bytes = Bytes::from_static(&[0; 32 * 1024]);

    fn proposal(connection: u64, seq: u64) -> WaitingProposal {
        WaitingProposal {
            connection: ConnectionId(connection),
            player: PlayerId(1),
            seq: ClientSeq(seq),
            count: 1,
            cost: FRAME.len(),
            frame: Ok(FRAME),
        }
    }

    #[test]
    fn excess_proposals_are_queued_in_order_without_delaying_other_sites() {
        let mut pace = ProposalPacer::default();
        let [greedy, other] = [1, 2].map(NetworkHash);
        for seq in [3, 4] {
            assert_eq!(pace.enqueue(greedy, proposal(1, seq)), Ok(Admitted::Wait));
        }
        assert_eq!(
            [greedy, other].map(|site| pace.next_cost(site)),
            [Some(FRAME.len()), None]
        );
        for seq in [3, 4] {
            assert_eq!(pace.pop(greedy).unwrap().seq, ClientSeq(seq));
        }
        assert_eq!(pace.next_cost(greedy), None);
        assert_eq!((pace.bytes, pace.connections.len()), (0, 0));
    }

    #[test]
    fn sites_share_one_queue_limit_and_free_their_share_on_release() {
        let mut pace = ProposalPacer::default();
        for (site, fraction) in [(1, 2), (2, 4), (3, 8)] {
            for seq in 0..1_100 {
                pace.enqueue(NetworkHash(site), proposal(site, seq))
                    .unwrap();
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
