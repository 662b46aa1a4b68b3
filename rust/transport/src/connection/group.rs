//! The driver's interface to a source of events.

use std::task::Context;

use synced_protocol::time::Micros;

use crate::clock::NEVER;

/// What a group of connections still has to do, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Activity {
    Idle,
    /// Closed connections still answer late packets.
    Draining,
    /// The logic knows an open connection.
    Serving,
}

/// The player connections or the peer connections of a logic `L`.
pub(crate) trait ConnectionGroup<L> {
    /// Passes a bounded number of events to the logic. Later ones wake `cx`. `now` is the local
    /// time at which the turn began.
    fn receive(&mut self, cx: &mut Context<'_>, now: Micros, logic: &mut L);

    /// Performs the logic's outputs for this group, and returns whether there were any.
    fn perform_outputs(&mut self, logic: &mut L) -> bool;

    /// Sends the packets that are due, and returns the local time of the next turn.
    fn transmit(&mut self) -> Micros;

    /// Stops accepting connections, and closes each connection once its frames are delivered.
    fn begin_shutdown(&mut self, logic: &mut L);

    /// Releases the remaining resources, after the last connection has closed.
    fn finish_shutdown(&mut self) {}

    fn activity(&self) -> Activity;
}

/// An empty group, for clients and for servers that are embedded in a game.
#[derive(Debug)]
pub(crate) struct NoPeers;

impl<L> ConnectionGroup<L> for NoPeers {
    fn receive(&mut self, _: &mut Context<'_>, _: Micros, _: &mut L) {}

    fn perform_outputs(&mut self, _: &mut L) -> bool {
        false
    }

    fn transmit(&mut self) -> Micros {
        NEVER
    }

    fn begin_shutdown(&mut self, _: &mut L) {}

    fn activity(&self) -> Activity {
        Activity::Idle
    }
}
