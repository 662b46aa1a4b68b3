//! Reports the global positions of streamed nodes, from which servers choose the level of detail.

use std::collections::BTreeMap;

use bytes::Bytes;
use glam::Vec3;
use synced_protocol::{id::NodeId, live::Positions, time::Micros};

use super::node_names::NodeNames;
use crate::limits::{LIVE_VALUES_MAX, POSITION_INTERVAL};

/// A node is reported again once it has moved this far, in meters.
const MOVE_M: f32 = 0.25;
/// The number of intervals after which a node is reported if it has moved, and if it has not. The
/// latter repairs losses and informs servers that have joined the room.
const MOVED_INTERVALS: u8 = 2;
const REFRESH_INTERVALS: u8 = 8;
/// A node that has moved this far, in meters, is reported at the next interval. That report is
/// repeated soon, because its loss would be visible.
const LEAP_M: f32 = 2.0;
/// The maximum number of datagrams per interval, each with at least 40 nodes.
const DATAGRAMS_MAX: usize = 8;
/// A position that the game no longer sets is reported for this long. Servers keep the last one.
const LIFETIME: Micros = Micros::from_secs(3);

#[derive(Debug, Default)]
pub(super) struct PositionReports {
    nodes: BTreeMap<NodeId, Report>,
    due_at: Micros,
    /// The node at which the next round begins, so that none starves.
    next: Option<NodeId>,
    out: Vec<u8>,
}

#[derive(Debug)]
struct Report {
    position: Vec3,
    set_at: Micros,
    sent: Vec3,
    /// The intervals until the position is sent even if it is unchanged.
    wait: u8,
}

impl PositionReports {
    pub(super) fn set(&mut self, now: Micros, node: NodeId, position: Vec3) {
        if let Some(report) = self.nodes.get_mut(&node) {
            (report.position, report.set_at) = (position, now);
        } else if self.nodes.len() < LIVE_VALUES_MAX {
            self.nodes.insert(
                node,
                Report {
                    position,
                    set_at: now,
                    sent: Vec3::INFINITY,
                    wait: 0,
                },
            );
        }
    }

    pub(super) fn remove(&mut self, node: NodeId) {
        self.nodes.remove(&node);
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        (!self.nodes.is_empty()).then_some(self.due_at)
    }

    /// Passes the datagrams that are due to `send`.
    pub(super) fn poll(&mut self, now: Micros, names: NodeNames<'_>, mut send: impl FnMut(Bytes)) {
        if self.deadline().is_none_or(|at| now < at) {
            return;
        }
        self.due_at = now + POSITION_INTERVAL;

        Positions::begin(names.player, &mut self.out);
        let (empty, mut datagrams) = (self.out.len(), 0);
        let from = self.next.take().unwrap_or(NodeId(0));
        for (&node, report) in self.nodes.range_mut(from..) {
            if !report.advance() {
                continue;
            }
            let (name, position) = (names.of(node), report.position.to_array());
            while !Positions::put(name, position, &mut self.out) {
                send(Bytes::copy_from_slice(&self.out));
                self.out.truncate(empty);
                datagrams += 1;
            }
            if datagrams + 1 >= DATAGRAMS_MAX {
                self.next = Some(node);
                break;
            }
        }
        if self.out.len() > empty {
            send(Bytes::copy_from_slice(&self.out));
        }
        self.nodes
            .retain(|_, report| now.since(report.set_at) < LIFETIME);
    }
}

impl Report {
    /// Counts an interval, and returns whether the position must be sent.
    fn advance(&mut self) -> bool {
        self.wait = self.wait.saturating_sub(1);
        let moved = self.position.distance(self.sent);
        let may_move = self.wait <= REFRESH_INTERVALS - MOVED_INTERVALS;
        let is_due = self.wait == 0 || moved > LEAP_M || (may_move && moved > MOVE_M);
        if is_due {
            self.sent = self.position;
            self.wait = if moved > LEAP_M {
                MOVED_INTERVALS
            } else {
                REFRESH_INTERVALS
            };
        }
        is_due
    }
}
