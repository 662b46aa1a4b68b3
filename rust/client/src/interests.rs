//! Interest management: tracks the nodes whose live data this player has unsubscribed from.

use std::collections::BTreeSet;

use bytes::Bytes;
use synced_protocol::{
    control::encode,
    id::NodeId,
    limits::MAX_UNSUBSCRIBED_NODES,
    message::ClientMessage,
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
};

use crate::limits::{INTEREST_BURST_MAX, INTERESTS_PER_SECOND_MAX};

/// The unsubscribed nodes, and the changes that have not been sent to the server yet. The whole set
/// is resent on each new connection.
#[derive(Debug)]
pub(crate) struct Interests {
    unsubscribed: BTreeSet<NodeId>,
    /// Nodes whose latest state was not sent.
    unsent: BTreeSet<NodeId>,
    rate_limit: TokenBucket,
}

impl Default for Interests {
    fn default() -> Self {
        Self {
            unsubscribed: BTreeSet::new(),
            unsent: BTreeSet::new(),
            rate_limit: new_rate_limit(),
        }
    }
}

impl Interests {
    /// Once [`MAX_UNSUBSCRIBED_NODES`] is reached, further nodes stay subscribed, because the
    /// server would ignore the message.
    pub(crate) fn set(&mut self, node: NodeId, wanted: bool) {
        let changed = if wanted {
            self.unsubscribed.remove(&node)
        } else {
            self.unsubscribed.len() < MAX_UNSUBSCRIBED_NODES && self.unsubscribed.insert(node)
        };
        if changed {
            self.unsent.insert(node);
        }
    }

    /// Removes a despawned node. The server does the same.
    pub(crate) fn forget(&mut self, node: NodeId) {
        self.unsubscribed.remove(&node);
        self.unsent.remove(&node);
    }

    pub(crate) fn retain(&mut self, keep: impl Fn(NodeId) -> bool) {
        self.unsubscribed.retain(|node| keep(*node));
        self.unsent.retain(|node| keep(*node));
    }

    /// Handles a new connection, on which all nodes start out subscribed.
    pub(crate) fn connected(&mut self) {
        self.unsent.clone_from(&self.unsubscribed);
        self.rate_limit = new_rate_limit();
    }

    /// Returns the next message for the server.
    pub(crate) fn poll_frame(&mut self, now: Micros) -> Option<Bytes> {
        if self.unsent.is_empty() || !self.rate_limit.has(now, 1) {
            return None;
        }
        let node = self.unsent.pop_first()?;
        self.rate_limit.take(now, 1);
        let wanted = !self.unsubscribed.contains(&node);
        encode(&ClientMessage::Interest { node, wanted }).ok()
    }

    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        (!self.unsent.is_empty()).then(|| self.rate_limit.ready_at(1))
    }
}

fn new_rate_limit() -> TokenBucket {
    TokenBucket::new(
        RateLimit::new(INTERESTS_PER_SECOND_MAX, INTEREST_BURST_MAX),
        Micros::ZERO,
    )
}

#[cfg(test)]
mod tests {
    use synced_protocol::control::decode;

    use super::*;

    const NOW: Micros = Micros::from_secs(9);

    fn sent(interests: &mut Interests, now: Micros) -> Vec<(u64, bool)> {
        let frames = std::iter::from_fn(|| interests.poll_frame(now));
        frames
            .map(|frame| match decode(&frame) {
                Ok(ClientMessage::Interest { node, wanted }) => (node.0, wanted),
                other => panic!("{other:?}"),
            })
            .collect()
    }

    #[test]
    fn changes_are_sent_once_and_the_full_state_is_sent_on_each_connection() {
        let mut interests = Interests::default();
        interests.set(NodeId(1), false);
        interests.set(NodeId(1), false);
        interests.set(NodeId(2), true);
        interests.set(NodeId(3), false);
        assert_eq!(sent(&mut interests, NOW), [(1, false), (3, false)]);
        interests.set(NodeId(1), true);
        assert_eq!(sent(&mut interests, NOW), [(1, true)]);
        interests.connected();
        assert_eq!(sent(&mut interests, NOW), [(3, false)]);
        interests.forget(NodeId(3));
        interests.connected();
        assert_eq!(interests.poll_deadline(), None);
    }

    #[test]
    fn frequent_changes_stay_within_the_servers_rate_limit() {
        let mut interests = Interests::default();
        let mut count = 0;
        for ms in 0..10_000 {
            let now = NOW + Micros::from_millis(ms);
            for node in 0..10 {
                interests.set(NodeId(node), ms % 2 == 0);
            }
            count += sent(&mut interests, now).len();
        }
        let max = 10 * INTERESTS_PER_SECOND_MAX + INTEREST_BURST_MAX;
        assert!(count <= max as usize && count > max as usize / 2, "{count}");
    }

    #[test]
    fn the_maximum_number_of_unsubscriptions_fits_in_one_burst() {
        let mut interests = Interests::default();
        (0..2 * MAX_UNSUBSCRIBED_NODES as u64).for_each(|node| interests.set(NodeId(node), false));
        assert_eq!(sent(&mut interests, NOW).len(), MAX_UNSUBSCRIBED_NODES);
        interests.connected();
        assert_eq!(sent(&mut interests, NOW).len(), MAX_UNSUBSCRIBED_NODES);
    }
}
