//! Attributes the bytes of frames and datagrams to nodes.

use std::{cmp::Reverse, collections::BTreeMap};

use synced_protocol::{id::NodeId, limits::MAX_NODES};

/// The number of nodes in one report.
pub const REPORTED_NODES_MAX: usize = 100;

/// A lane and a direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flow {
    /// This player's live values, samples and messages.
    LiveSent,
    /// Other players' live values, samples and messages.
    LiveReceived,
    /// Proposals.
    ConfirmedSent,
    /// Commits, including this player's own.
    ConfirmedReceived,
}

/// The traffic of one node in one interval.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct NodeTraffic {
    /// The node that the traffic was caused by.
    pub node: NodeId,
    /// The bytes of each [`Flow`], in the order of its variants, without the headers of QUIC.
    pub bytes: [usize; 4],
}

#[derive(Debug, Default, Clone)]
pub(super) struct Traffic {
    nodes: BTreeMap<NodeId, [usize; 4]>,
    /// The parts of the current frame or datagram, each with the bytes that it is known to take.
    parts: Vec<(NodeId, usize)>,
}

impl Traffic {
    pub(super) fn add_part(&mut self, node: Option<NodeId>, known_bytes: usize) {
        self.parts.push((node.unwrap_or(NodeId::ROOT), known_bytes));
    }

    /// Divides `bytes` among the parts. Each gets its known size and an equal share of the rest, so
    /// the codecs need not measure anything. Known sizes shrink if they exceed the whole.
    pub(super) fn share(&mut self, flow: Flow, bytes: usize) {
        let known: usize = self.parts.iter().map(|(_, known)| known).sum();
        let (rest, count) = (bytes.saturating_sub(known), self.parts.len());
        for (index, (node, own)) in self.parts.drain(..).enumerate() {
            let own = (own as u64 * bytes.min(known) as u64 / known.max(1) as u64) as usize;
            let share = own + rest / count + usize::from(index < rest % count);
            if self.nodes.len() < MAX_NODES || self.nodes.contains_key(&node) {
                self.nodes.entry(node).or_default()[flow as usize] += share;
            }
        }
    }

    /// Returns the nodes with the most bytes and the number of all nodes, and starts over.
    pub(super) fn take_busiest(&mut self) -> (Vec<NodeTraffic>, usize) {
        let nodes = std::mem::take(&mut self.nodes).into_iter();
        let mut nodes: Vec<_> = nodes
            .map(|(node, bytes)| NodeTraffic { node, bytes })
            .collect();
        let count = nodes.len();
        nodes.sort_by_cached_key(|traffic| Reverse(traffic.bytes.iter().sum::<usize>()));
        nodes.truncate(REPORTED_NODES_MAX);
        nodes.shrink_to_fit();
        (nodes, count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shares(known: &[usize], bytes: usize) -> Vec<usize> {
        let mut traffic = Traffic::default();
        for (node, known) in (1..).zip(known) {
            traffic.add_part(Some(NodeId(node)), *known);
        }
        traffic.share(Flow::LiveSent, bytes);
        let (nodes, count) = traffic.take_busiest();
        assert_eq!(count, known.len());
        nodes.iter().map(|traffic| traffic.bytes[0]).collect()
    }

    #[test]
    fn a_large_value_is_not_charged_to_its_neighbors() {
        assert_eq!(shares(&[0, 500, 0], 531), [510, 11, 10]);
        assert_eq!(shares(&[100, 300], 40), [30, 10], "sent as edits");
    }

    #[test]
    fn a_report_has_only_the_busiest_nodes() {
        let known: Vec<_> = (0..1_000).collect();
        let busiest = (0..1_000).rev().take(REPORTED_NODES_MAX);
        assert_eq!(shares(&known, known.iter().sum()), Vec::from_iter(busiest));
    }
}
